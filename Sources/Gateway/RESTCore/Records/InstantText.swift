import ConnectCore
import KafkaText

/// Parses and formats ISO 8601 timestamps in UTC, such as `2021-02-05T19:14:42.5Z`.
public enum InstantText {
    /// Returns milliseconds since the epoch, or nil unless `text` is a valid timestamp ending in
    /// `Z`.
    public static func milliseconds(_ text: String) -> Int64? {
        var rest = Array(text.utf8)[...]
        func number(_ digits: Int, before separator: Character) -> Int? {
            guard rest.count > digits, rest[rest.startIndex + digits] == separator.asciiValue else {
                return nil
            }
            var value = 0
            for byte in rest.prefix(digits) {
                guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
                value = value * 10 + Int(byte - UInt8(ascii: "0"))
            }
            rest = rest.dropFirst(digits + 1)
            return value
        }
        guard let year = number(4, before: "-"), let month = number(2, before: "-"),
            let day = number(2, before: "T"), let hour = number(2, before: ":"),
            let minute = number(2, before: ":"), (1...12).contains(month), day > 0, hour < 24,
            minute < 60
        else { return nil }
        var fraction = 0
        let seconds: Int
        if let whole = number(2, before: "Z") {
            seconds = whole
        } else {
            guard let whole = number(2, before: ".") else { return nil }
            seconds = whole
            let digits = rest.count - 1
            guard (1...9).contains(digits), let parts = number(digits, before: "Z") else {
                return nil
            }
            fraction = parts * [0, 100, 10, 1][min(digits, 3)]
            for _ in 3..<max(digits, 3) { fraction /= 10 }
        }
        let days = CalendarDate.days(year, month, day)
        // A day past the end of the month would roll over into the next month.
        guard rest.isEmpty, seconds < 60, CalendarDate.days(year, month, 1) + 31 > days,
            CalendarDate(milliseconds: Int64(days) * 86_400_000).month == month
        else { return nil }
        return Int64(days) * 86_400_000
            + Int64(((hour * 60 + minute) * 60 + seconds) * 1000 + fraction)
    }

    /// Appends a timestamp, omitting the fraction if it is zero.
    static func append(_ milliseconds: Int64, to bytes: inout [UInt8]) {
        let date = CalendarDate(milliseconds: milliseconds)
        func append(_ value: Int, _ digits: Int, _ separator: Character) {
            var unit = 1
            for _ in 1..<digits { unit *= 10 }
            while unit > 0 {
                bytes.append(UInt8(ascii: "0") + UInt8(value / unit % 10))
                unit /= 10
            }
            bytes.append(separator.asciiValue ?? 0)
        }
        append(date.year, 4, "-")
        append(date.month, 2, "-")
        append(date.day, 2, "T")
        append(date.hour, 2, ":")
        append(date.minute, 2, ":")
        append(date.second, 2, date.millisecond == 0 ? "Z" : ".")
        if date.millisecond > 0 { append(date.millisecond, 3, "Z") }
    }
}
