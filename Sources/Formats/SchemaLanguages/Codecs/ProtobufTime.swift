import KafkaText

/// A Protobuf `Timestamp` (since the epoch) or `Duration`.
struct ProtobufTime {
    let seconds: Int64
    /// Has the sign of `seconds` in a duration, and is never negative in a timestamp.
    let nanoseconds: Int32

    init(seconds: Int64, nanoseconds: Int32) {
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    /// Parses a duration such as `1.5s`.
    init(duration text: String) throws(DataError) {
        let isNegative = text.hasPrefix("-")
        let parts = text.drop { $0 == "-" }.split(separator: ".", maxSplits: 1)
        let digits = parts.count > 1 ? parts[1].dropLast() : ""
        guard text.hasSuffix("s"), let first = parts.first,
            let seconds = Int64(parts.count > 1 ? first : first.dropLast()), seconds >= 0,
            let nanoseconds = Self.nanoseconds(digits)
        else { throw DataError("\"\(text)\" is no duration such as \"1.5s\"") }
        self.init(
            seconds: isNegative ? -seconds : seconds,
            nanoseconds: isNegative ? -nanoseconds : nanoseconds)
    }

    /// Parses a timestamp such as `2026-08-01T12:30:00.5Z`, or one with an offset such as `+02:00`.
    init(timestamp text: String) throws(DataError) {
        let pattern =
            #/
            (\d{4})-(\d\d)-(\d\d) [Tt] (\d\d):(\d\d):(\d\d) (?:\.(\d{1,9}))?
            (?: [Zz] | ([+-])(\d\d):(\d\d) )
            /#
        let parts = text.wholeMatch(of: pattern)?.output
        guard let parts, let year = Int(parts.1), let month = Int(parts.2), let day = Int(parts.3),
            let hour = Int(parts.4), let minute = Int(parts.5), let second = Int(parts.6),
            (1...12).contains(month), (1...31).contains(day), hour < 24, minute < 60, second < 60,
            let nanoseconds = Self.nanoseconds(parts.7 ?? "")
        else {
            throw DataError("\"\(text)\" is no moment such as \"2026-08-01T12:30:00.5Z\"")
        }
        let offset = (parts.9.flatMap { Int($0) } ?? 0) * 60 + (parts.10.flatMap { Int($0) } ?? 0)
        let ofDay = hour * 3600 + minute * 60 + second - (parts.8 == "-" ? -offset : offset) * 60
        self.init(
            seconds: Int64(CalendarDate.days(year, month, day) * 86_400 + ofDay),
            nanoseconds: nanoseconds)
    }

    private static func nanoseconds(_ digits: Substring) -> Int32? {
        guard digits.count <= 9, digits.allSatisfy(\.isNumber) else { return nil }
        return Int32(digits + String(repeating: "0", count: 9 - digits.count))
    }

    /// The fractional seconds with 0, 3, 6 or 9 digits, as Protobuf's libraries write them.
    private var fraction: String {
        guard nanoseconds != 0 else { return "" }
        var digits = String(nanoseconds.magnitude)
        digits = String(repeating: "0", count: max(0, 9 - digits.count)) + digits
        while digits.hasSuffix("000") { digits.removeLast(3) }
        return ".\(digits)"
    }

    var duration: String {
        let sign = seconds < 0 || nanoseconds < 0 ? "-" : ""
        return "\(sign)\(seconds.magnitude)\(fraction)s"
    }

    var timestamp: String {
        get throws(DataError) {
            // The valid range is the years 1 to 9999.
            guard (-62_135_596_800...253_402_300_799).contains(seconds) else {
                throw DataError("\(seconds) seconds since 1970 are out of range")
            }
            let date = CalendarDate(milliseconds: seconds * 1000)
            func text(_ number: Int, _ width: Int = 2) -> String {
                let digits = String(number)
                return String(repeating: "0", count: max(0, width - digits.count)) + digits
            }
            return "\(text(date.year, 4))-\(text(date.month))-\(text(date.day))"
                + "T\(text(date.hour)):\(text(date.minute)):\(text(date.second))\(fraction)Z"
        }
    }
}
