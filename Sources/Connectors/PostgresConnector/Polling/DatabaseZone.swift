import Foundation

/// The time zone assumed for a database's timestamps without time zone. All times are in µs since
/// 1970.
struct DatabaseZone: Sendable {
    private let zone: TimeZone
    private let isUTC: Bool

    /// Returns nil for an unknown zone name. Offsets such as `+01:00` are also accepted.
    init?(_ name: String) {
        if let first = name.first, first == "+" || first == "-" {
            let parts = name.dropFirst().split(separator: ":").map { Int($0) ?? 99 }
            guard (1...2).contains(parts.count), parts[0] < 19, parts.count == 1 || parts[1] < 60
            else { return nil }
            let seconds = parts[0] * 3600 + (parts.count > 1 ? parts[1] * 60 : 0)
            guard let zone = TimeZone(secondsFromGMT: first == "-" ? -seconds : seconds) else {
                return nil
            }
            self.zone = zone
        } else if let zone = TimeZone(identifier: name == "Z" ? "UTC" : name) {
            self.zone = zone
        } else {
            return nil
        }
        isUTC = ["UTC", "GMT", "Z"].contains(name)
    }

    private func offset(at time: Int64) -> Int64 {
        let date = Date(timeIntervalSince1970: (Double(time) / 1_000_000).rounded(.down))
        return Int64(zone.secondsFromGMT(for: date)) * 1_000_000
    }

    /// Converts a local time to an instant. East of UTC, an ambiguous time resolves to the later
    /// instant and a skipped time uses the offset from before the transition; west of UTC, it can
    /// be the opposite.
    func moment(local: Int64) -> Int64 {
        if isUTC { return local }
        // Use wrapping arithmetic, because infinite times are near the limits of `Int64`.
        let near = local &- offset(at: local)
        return local &- offset(at: near)
    }

    /// Returns the local time of an instant, and its offset from UTC.
    func local(_ moment: Int64) -> (time: Int64, offset: Int64) {
        let offset = isUTC ? 0 : offset(at: moment)
        return (moment &+ offset, offset)
    }

    /// Returns an instant as an SQL literal that is valid for columns with and without a time zone.
    func literal(_ moment: Int64) -> String {
        let (time, offset) = local(moment)
        let seconds = abs(offset) / 1_000_000
        let sign = offset < 0 ? "-" : "+"
        let distance = ISOTime.text(ofDay: seconds * 1_000_000, digits: 0)
        let text = Self.text(time, separator: " ", digits: 6).drop { $0 == "+" }
        return (text + sign + distance).asText
    }

    /// Formats a local time.
    static func text(_ local: Int64, separator: String, digits: Int) -> String {
        let day = TimeText.microsecondsPerDay
        let rest = (local % day + day) % day
        let date = CivilDate(days: (local - rest) / day)
        return ISOTime.text(date) + separator + ISOTime.text(ofDay: rest, digits: digits)
    }
}
