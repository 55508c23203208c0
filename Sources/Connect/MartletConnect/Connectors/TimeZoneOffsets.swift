import Foundation

/// Converts between instants and the local times of a time zone. A local time is expressed as if it
/// were UTC.
package struct TimeZoneOffsets: Sendable {
    private let zone: TimeZone
    private let isUTC: Bool
    /// A quarter hour in milliseconds. A zone's UTC offset changes only on such boundaries, so one
    /// lookup serves all records in a quarter hour.
    private static let quarter: Int64 = 900_000
    private var cached: (quarter: Int64, offset: Int64)?

    /// Returns nil for an unknown zone name. `Z` and offsets such as `+01:00` are also accepted.
    package init?(_ name: String) {
        let zone: TimeZone?
        if let sign = name.first, sign == "+" || sign == "-" {
            let parts = name.dropFirst().split(separator: ":").map { Int(UInt8($0) ?? 99) }
            guard (1...2).contains(parts.count), parts[0] < 19, parts.count == 1 || parts[1] < 60
            else { return nil }
            let seconds = parts[0] * 3600 + (parts.count > 1 ? parts[1] * 60 : 0)
            zone = TimeZone(secondsFromGMT: sign == "-" ? -seconds : seconds)
        } else {
            zone = TimeZone(identifier: name == "Z" ? "UTC" : name)
        }
        guard let zone else { return nil }
        self.zone = zone
        isUTC = ["UTC", "GMT", "Z"].contains(name)
    }

    /// Returns the offset from UTC in seconds, at an instant in seconds since 1970.
    private func offset(atSecond second: Int64) -> Int64 {
        isUTC ? 0 : Int64(zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(second))))
    }

    /// Returns the local time of an instant, both in milliseconds since 1970.
    package mutating func local(milliseconds time: Int64) -> Int64 {
        let quarter = time.roundedDown(to: Self.quarter)
        if let cached, cached.quarter == quarter { return time + cached.offset }
        let offset = offset(atSecond: quarter / 1000) * 1000
        cached = (quarter, offset)
        return time + offset
    }

    /// Returns the local time of an instant and its offset from UTC, all in microseconds.
    package func local(microseconds time: Int64) -> (time: Int64, offset: Int64) {
        let offset = offset(atSecond: Self.second(of: time)) * 1_000_000
        // Use wrapping arithmetic, because infinite times are near the limits of `Int64`.
        return (time &+ offset, offset)
    }

    /// Returns the instant of a local time, both in microseconds since 1970. As in PostgreSQL and
    /// JDBC, an ambiguous time resolves to the later instant, and a skipped time uses the offset
    /// from before the transition.
    package func instant(localMicroseconds local: Int64) -> Int64 {
        let second = Self.second(of: local)
        // Look up the UTC offset one day later. Offsets are less than a day, so this is the offset
        // after any daylight saving transition near `local`.
        let later = offset(atSecond: second + 86_400)
        return local &- offset(atSecond: second - later) * 1_000_000
    }

    private static func second(of microseconds: Int64) -> Int64 {
        microseconds / 1_000_000 - (microseconds % 1_000_000 < 0 ? 1 : 0)
    }
}

extension Int64 {
    /// Rounds down to a multiple of `step`.
    package func roundedDown(to step: Int64) -> Int64 {
        let rest = self % step
        return self &- (rest < 0 ? rest + step : rest)
    }
}
