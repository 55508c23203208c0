import KafkaText

/// A Protobuf `Timestamp` (since the epoch) or `Duration`.
struct ProtobufTime {
    let seconds: Int64
    /// The fraction of a second. It has the sign of `seconds` in a duration, and is never negative
    /// in a valid timestamp.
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
        else { throw DataError("\"\(text)\" is not a valid duration, such as \"1.5s\"") }
        self.init(
            seconds: isNegative ? -seconds : seconds,
            nanoseconds: isNegative ? -nanoseconds : nanoseconds)
    }

    /// Parses a timestamp such as `2026-08-01T12:30:00.5Z`, or one with an offset such as `+02:00`.
    init(timestamp text: String) throws(DataError) {
        guard let instant = ISOInstant(text, .rfc3339) else {
            throw DataError(
                "\"\(text)\" is not a valid timestamp, such as \"2026-08-01T12:30:00.5Z\"")
        }
        self.init(seconds: instant.seconds, nanoseconds: instant.nanoseconds)
    }

    private static func nanoseconds(_ digits: Substring) -> Int32? {
        guard digits.count <= 9, digits.allSatisfy(\.isNumber) else { return nil }
        return Int32(digits + String(repeating: "0", count: 9 - digits.count))
    }

    var duration: String {
        let sign = seconds < 0 || nanoseconds < 0 ? "-" : ""
        let fraction = ISOInstant.Fraction.groupsOfThree.text(nanoseconds: nanoseconds)
        return "\(sign)\(seconds.magnitude)\(fraction)s"
    }

    var timestamp: String {
        get throws(DataError) {
            // The valid range is the years 1 to 9999.
            guard (-62_135_596_800...253_402_300_799).contains(seconds) else {
                throw DataError(
                    "a timestamp of \(seconds) seconds since 1970 is outside the years 1 to 9999")
            }
            // Format the fraction separately: a producer may have sent nanoseconds outside the
            // range that `ISOInstant` requires.
            let fraction = ISOInstant.Fraction.groupsOfThree.text(nanoseconds: nanoseconds)
            return "\(ISOInstant(seconds: seconds, nanoseconds: 0).text().dropLast())\(fraction)Z"
        }
    }
}
