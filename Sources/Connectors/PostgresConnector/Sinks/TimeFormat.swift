import KafkaText
import MartletConnect

/// Formats dates and times in PostgreSQL's text format. All times are in microseconds.
struct TimeFormat: Sendable {
    /// The zone in which instants are written; nil writes them as local times, without an offset.
    var zone: TimeZoneOffsets?
    var calendar = DateCalendar.proleptic

    private static let day = ISOTime.microsecondsPerDay

    /// Returns the date of an instant.
    func date(_ instant: Int64) -> [UInt8] {
        let local = zone?.local(microseconds: instant).time ?? instant
        return date(epochDay: local.roundedDown(to: Self.day) / Self.day)
    }

    /// Returns the date of a day since 1970-01-01, with `time` before the era.
    func date(epochDay: Int64, time: [UInt8] = []) -> [UInt8] {
        let date = calendar.date(epochDay: epochDay)
        var text: [UInt8] = []
        text.reserveCapacity(16 + time.count)
        text.append(digits: Int64(date.year > 0 ? date.year : 1 - date.year), atLeast: 4)
        for part in [date.month, date.day] {
            text.append(UInt8(ascii: "-"))
            text.append(digits: Int64(part), atLeast: 2)
        }
        if !time.isEmpty {
            text.append(UInt8(ascii: " "))
            text += time
        }
        if date.year <= 0 { text += " BC".utf8 }
        return text
    }

    /// Returns the time of day of an instant. Columns without a time zone ignore its UTC offset.
    func time(_ instant: Int64) -> [UInt8] {
        guard let (local, offset) = zone?.local(microseconds: instant) else {
            return Self.duration(instant &- instant.roundedDown(to: Self.day))
        }
        return Self.time(local, offset)
    }

    /// Returns the date and time of an instant.
    func timestamp(_ instant: Int64) -> [UInt8] {
        let zoned = zone?.local(microseconds: instant)
        let local = zoned?.time ?? instant
        return date(
            epochDay: local.roundedDown(to: Self.day) / Self.day,
            time: zoned.map { Self.time($0.time, $0.offset) } ?? time(local))
    }

    private static func time(_ local: Int64, _ offset: Int64) -> [UInt8] {
        let distance = duration(abs(offset))
        let isWholeHours = offset % 3_600_000_000 == 0
        return duration(local &- local.roundedDown(to: day)) + [
            UInt8(ascii: offset < 0 ? "-" : "+")
        ]
            + distance.prefix(isWholeHours ? 2 : distance.count)
    }

    /// Returns hours, minutes, seconds and any fraction. The hours may exceed 23.
    static func duration(_ microseconds: Int64) -> [UInt8] {
        var text: [UInt8] = microseconds < 0 ? [UInt8(ascii: "-")] : []
        text.reserveCapacity(24)
        let seconds = abs(microseconds / 1_000_000)
        text.append(digits: seconds / 3600, atLeast: 2)
        for part in [seconds / 60 % 60, seconds % 60] {
            text.append(UInt8(ascii: ":"))
            text.append(digits: part, atLeast: 2)
        }
        let fraction = abs(microseconds % 1_000_000)
        guard fraction > 0 else { return text }
        text.append(UInt8(ascii: "."))
        text.append(digits: fraction, atLeast: 6)
        while text.last == UInt8(ascii: "0") { text.removeLast() }
        return text
    }
}

/// The unit of a numeric time.
enum TimeUnit: String, Sendable {
    case milliseconds, microseconds, nanoseconds

    /// Converts a number of this unit, rounding nanoseconds. Returns nil on overflow.
    func microseconds(_ count: Int64) -> Int64? {
        switch self {
        case .microseconds: return count
        case .nanoseconds:
            let (whole, rest) = count.quotientAndRemainder(dividingBy: 1000)
            return whole + (rest >= 500 ? 1 : rest < -500 ? -1 : 0)
        case .milliseconds:
            let (product, overflow) = count.multipliedReportingOverflow(by: 1000)
            return overflow ? nil : product
        }
    }

    /// Returns the text of a timestamp in this unit: an infinity, or else the result of `format`.
    /// Returns nil if it is out of range.
    func text(_ count: Int64, _ format: (Int64) -> [UInt8]) -> [UInt8]? {
        let time = self == .milliseconds ? microseconds(count) ?? count : count
        if time == InfiniteTimestamp.positive { return Array("infinity".utf8) }
        if time == InfiniteTimestamp.negative { return Array("-infinity".utf8) }
        // Leave room for a UTC offset and for rounding to days.
        guard let time = microseconds(count), time.magnitude < 9_223_000_000_000_000_000 else {
            return nil
        }
        return format(time)
    }
}

extension [UInt8] {
    /// Appends a number that is not negative, with leading zeros.
    fileprivate mutating func append(digits number: Int64, atLeast width: Int) {
        let start = count
        var rest = number
        while rest > 0 || count - start < width {
            append(UInt8(ascii: "0") + UInt8(rest % 10))
            rest /= 10
        }
        self[start...].reverse()
    }
}
