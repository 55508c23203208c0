import KafkaText

/// Formats dates and times as Java's ISO formatters do.
package enum ISOTime {
    package static let microsecondsPerDay: Int64 = 86_400_000_000

    /// Formats an instant, given in µs since 1970, in UTC.
    ///
    /// - Parameter digits: the number of fractional digits; nil for as many as needed.
    package static func text(instant: Int64, digits: Int?) -> String {
        let (days, rest) = instant.quotientAndRemainder(dividingBy: microsecondsPerDay)
        return rest < 0
            ? text(epochDay: days - 1, ofDay: rest + microsecondsPerDay, digits: digits)
            : text(epochDay: days, ofDay: rest, digits: digits)
    }

    /// Formats a date and a time of day in UTC.
    package static func text(epochDay: Int64, ofDay microseconds: Int64, digits: Int?) -> String {
        "\(text(epochDay: epochDay))T\(text(ofDay: microseconds, digits: digits))Z"
    }

    /// Formats a time of day.
    ///
    /// - Parameter digits: the number of fractional digits; nil for as many as needed.
    package static func text(ofDay microseconds: Int64, digits: Int?) -> String {
        let seconds = microseconds / 1_000_000
        let text =
            "\(padded(seconds / 3600, 2)):\(padded(seconds / 60 % 60, 2)):"
            + padded(seconds % 60, 2)
        var fraction = padded(microseconds % 1_000_000, 6)
        if let digits {
            if digits < 6 { fraction = String(fraction.prefix(digits)) }
        } else {
            while fraction.utf8.last == UInt8(ascii: "0") { fraction.removeLast() }
        }
        return fraction.isEmpty ? text : text + "." + fraction
    }

    /// Formats a date, given in days since 1970-01-01.
    package static func text(epochDay: Int64) -> String {
        let date = CalendarDate(epochDay: Int(epochDay))
        return text(year: date.year, month: date.month, day: date.day)
    }

    /// Formats a date of the proleptic Gregorian calendar.
    package static func text(year: Int, month: Int, day: Int) -> String {
        let sign = year < 0 ? "-" : year > 9999 ? "+" : ""
        return "\(sign)\(padded(abs(year), 4))-\(padded(month, 2))-\(padded(day, 2))"
    }

    private static func padded(_ number: some BinaryInteger, _ count: Int) -> String {
        String(number).zeroPadded(to: count)
    }
}
