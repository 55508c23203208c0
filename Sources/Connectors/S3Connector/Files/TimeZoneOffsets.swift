import Foundation

/// Looks up and caches a time zone's offset from UTC.
struct TimeZoneOffsets {
    private let zone: TimeZone
    /// Offsets change only on quarter-hour boundaries, so one lookup serves all records in a
    /// quarter hour.
    private static let quarter: Int64 = 900_000
    private var known: (quarter: Int64, offset: Int64)?

    /// Returns nil for an unknown zone name. Offsets such as `+01:00` are also accepted.
    init?(_ name: String) {
        if let first = name.first, first == "+" || first == "-" {
            let parts = name.dropFirst().split(separator: ":").compactMap { Int($0) }
            guard parts.count == 2, parts[0] < 24, parts[1] < 60 else { return nil }
            let seconds = (parts[0] * 60 + parts[1]) * 60
            guard let zone = TimeZone(secondsFromGMT: first == "-" ? -seconds : seconds) else {
                return nil
            }
            self.zone = zone
        } else if let zone = TimeZone(identifier: name) {
            self.zone = zone
        } else {
            return nil
        }
    }

    /// Returns the zone's local time, expressed as if it were UTC.
    ///
    /// - Parameter time: milliseconds since 1970-01-01 UTC.
    mutating func local(_ time: Int64) -> Int64 {
        let quarter = time.roundedDown(to: Self.quarter)
        if let known, known.quarter == quarter { return time + known.offset }
        let date = Date(timeIntervalSince1970: Double(quarter) / 1000)
        let offset = Int64(zone.secondsFromGMT(for: date)) * 1000
        known = (quarter, offset)
        return time + offset
    }
}

extension Int64 {
    /// Rounds down to a multiple of `step`.
    func roundedDown(to step: Int64) -> Int64 {
        let rest = self % step
        return self - (rest < 0 ? rest + step : rest)
    }
}
