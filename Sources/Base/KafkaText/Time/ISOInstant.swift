/// An instant that is parsed from and formatted as ISO 8601, such as `2021-02-05T19:14:42.5Z`.
package struct ISOInstant: Sendable, Equatable {
    /// Whole seconds since 1970-01-01 UTC, rounded down.
    package let seconds: Int64
    /// The fraction of a second, in 0..<1,000,000,000.
    package let nanoseconds: Int32

    package init(seconds: Int64, nanoseconds: Int32) {
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    /// - Parameter milliseconds: since 1970-01-01 UTC.
    package init(milliseconds: Int64) {
        let (whole, fraction) = milliseconds.quotientAndRemainder(dividingBy: 1000)
        seconds = fraction < 0 ? whole - 1 : whole
        nanoseconds = Int32(fraction < 0 ? fraction + 1000 : fraction) * 1_000_000
    }

    /// Milliseconds since 1970-01-01 UTC, rounded down.
    package var milliseconds: Int64 { seconds &* 1000 &+ Int64(nanoseconds / 1_000_000) }
}

// MARK: Formatting

extension ISOInstant {
    /// The number of digits to write for the fraction of a second.
    package enum Fraction: Sendable {
        /// Always three fractional digits; finer precision is truncated.
        case milliseconds
        /// 0, 3, 6 or 9 fractional digits, the fewest that are exact, as in Java and Protobuf.
        case groupsOfThree
        /// All fractional digits except trailing zeros.
        case shortest

        /// Returns the decimal point and the digits, or an empty string if there are no digits.
        package func text(nanoseconds: Int32) -> String {
            if nanoseconds == 0, self != .milliseconds { return "" }
            var digits = String(nanoseconds.magnitude).zeroPadded(to: 9)
            switch self {
            case .milliseconds: digits.removeLast(6)
            case .groupsOfThree: while digits.hasSuffix("000") { digits.removeLast(3) }
            case .shortest: while digits.hasSuffix("0") { digits.removeLast() }
            }
            return "." + digits
        }
    }

    /// Returns `yyyy-MM-ddTHH:mm:ss[.S…]Z`.
    package func text(_ fraction: Fraction = .groupsOfThree) -> String {
        var bytes: [UInt8] = []
        append(to: &bytes, fraction)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Appends `yyyy-MM-ddTHH:mm:ss[.S…]Z` to `bytes`, in ASCII.
    package func append(to bytes: inout [UInt8], _ fraction: Fraction = .groupsOfThree) {
        let date = CalendarDate(milliseconds: milliseconds)
        func append(_ separator: Unicode.Scalar, _ value: Int) {
            bytes.append(UInt8(ascii: separator))
            bytes.append(UInt8(ascii: "0") + UInt8(value / 10))
            bytes.append(UInt8(ascii: "0") + UInt8(value % 10))
        }
        if date.year < 0 { bytes.append(UInt8(ascii: "-")) }
        bytes += String(date.year.magnitude).zeroPadded(to: 4).utf8
        append("-", date.month)
        append("-", date.day)
        append("T", date.hour)
        append(":", date.minute)
        append(":", date.second)
        bytes += fraction.text(nanoseconds: nanoseconds).utf8
        bytes.append(UInt8(ascii: "Z"))
    }
}

// MARK: Parsing

extension ISOInstant {
    /// The forms of ISO 8601 to accept.
    package enum Syntax: Sendable {
        /// `yyyy-MM-ddTHH:mm:ss[.S…]Z` with up to nine fractional digits, as in the REST API.
        case utc
        /// Like `utc`, but `Z` may be `±hh:mm` and letters may be lowercase, as in Protobuf's JSON.
        /// A day past the end of its month, up to 31, rolls over.
        case rfc3339
        /// `yyyy-M-dTH:m:s[.SSS]` with an optional `Z`, `±hh`, `±hhmm` or `±hh:mm`, as in Kafka's
        /// tools. The default is UTC.
        case commandLine
        /// Everything after the year is optional, a space may replace `T`, and a comma the decimal
        /// point. The default is UTC. A day past the end of its month, up to 31, rolls over.
        case partial
    }

    /// Parses an instant. Returns `nil` if it is malformed or a field is out of range.
    package init?(_ text: String, _ syntax: Syntax) {
        var parser = InstantParser(rest: Array(text.utf8)[...], syntax: syntax)
        guard let days = parser.date() else { return nil }
        if syntax == .partial, parser.rest.isEmpty {
            self.init(seconds: Int64(days) * 86_400, nanoseconds: 0)
            return
        }
        guard let time = parser.time(), let offset = parser.offset(), parser.rest.isEmpty else {
            return nil
        }
        self.init(
            seconds: Int64(days * 86_400 + time.seconds - offset), nanoseconds: time.nanoseconds)
    }
}

/// A parser for an ISO 8601 timestamp. Each method returns `nil` if its part is invalid.
private struct InstantParser {
    var rest: ArraySlice<UInt8>
    let syntax: ISOInstant.Syntax

    /// Parses the date, and returns it as days since 1970-01-01.
    mutating func date() -> Int? {
        guard let year = number(digits: 4...4), let month = field(after: "-", default: 1),
            let day = field(after: "-", default: 1), (1...12).contains(month),
            (1...31).contains(day)
        else { return nil }
        let rollsOver = syntax == .rfc3339 || syntax == .partial
        guard rollsOver || day <= CalendarDate.length(ofMonth: month, in: year) else { return nil }
        return CalendarDate.days(year, month, day)
    }

    /// Parses `T` and the time, and returns it as seconds and nanoseconds since midnight.
    mutating func time() -> (seconds: Int, nanoseconds: Int32)? {
        guard take(syntax == .rfc3339 ? "Tt" : syntax == .partial ? "T " : "T"),
            let hour = number(digits: fieldDigits), let minute = field(after: ":", default: 0)
        else { return nil }
        let hasSeconds = rest.first == UInt8(ascii: ":")
        guard let second = field(after: ":", default: 0), hour < 24, minute < 60, second < 60 else {
            return nil
        }
        let seconds = (hour * 60 + minute) * 60 + second
        guard hasSeconds, take(syntax == .partial ? ".," : ".") else { return (seconds, 0) }
        let digits = takeDigits(.max)
        let counts = syntax == .commandLine ? 3...3 : 1...(syntax == .partial ? Int.max : 9)
        guard counts.contains(digits.count) else { return nil }
        let nanoseconds = (digits + repeatElement(UInt8(ascii: "0"), count: 9)).prefix(9)
        return (seconds, Int32(Self.value(nanoseconds)))
    }

    /// Returns the offset from UTC in seconds.
    mutating func offset() -> Int? {
        if take(syntax == .rfc3339 ? "Zz" : "Z") { return 0 }
        if rest.isEmpty { return syntax == .commandLine || syntax == .partial ? 0 : nil }
        let sign = rest.first == UInt8(ascii: "-") ? -1 : 1
        guard syntax != .utc, take("+-"), let hours = number(digits: 2...2) else { return nil }
        let hasColon = take(":")
        guard hasColon || syntax != .rfc3339 else { return nil }
        let omitsMinutes = rest.isEmpty && (!hasColon || syntax == .commandLine)
        guard let minutes = omitsMinutes ? 0 : number(digits: 2...2),
            syntax != .commandLine || hours < 24 && minutes < 60
        else { return nil }
        return sign * (hours * 60 + minutes) * 60
    }

    private var fieldDigits: ClosedRange<Int> { syntax == .commandLine ? 1...2 : 2...2 }

    private mutating func field(after separator: String, default missing: Int) -> Int? {
        take(separator) ? number(digits: fieldDigits) : syntax == .partial ? missing : nil
    }

    /// Consumes the next character if it is one of `characters`.
    private mutating func take(_ characters: String) -> Bool {
        guard let next = rest.first, characters.utf8.contains(next) else { return false }
        rest.removeFirst()
        return true
    }

    private mutating func number(digits counts: ClosedRange<Int>) -> Int? {
        let digits = takeDigits(counts.upperBound)
        return counts.contains(digits.count) ? Self.value(digits) : nil
    }

    private mutating func takeDigits(_ maxCount: Int) -> ArraySlice<UInt8> {
        let digits = rest.prefix(maxCount).prefix { $0 &- UInt8(ascii: "0") < 10 }
        rest.removeFirst(digits.count)
        return digits
    }

    private static func value(_ digits: ArraySlice<UInt8>) -> Int {
        digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }
}
