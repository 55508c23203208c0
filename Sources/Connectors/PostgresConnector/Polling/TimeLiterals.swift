import MartletConnect

/// Times in SQL statements. All are in µs since 1970.
extension TimeZoneOffsets {
    /// Returns an instant as an SQL literal that is valid for columns with and without a time zone.
    func literal(_ instant: Int64) -> String {
        let (time, offset) = local(microseconds: instant)
        let seconds = abs(offset) / 1_000_000
        let sign = offset < 0 ? "-" : "+"
        let distance = ISOTime.text(ofDay: seconds * 1_000_000, digits: 0)
        let text = Self.text(time, separator: " ", digits: 6).drop { $0 == "+" }
        return (text + sign + distance).asText
    }

    /// Formats a local time.
    static func text(_ local: Int64, separator: String, digits: Int) -> String {
        let day = ISOTime.microsecondsPerDay
        let rest = (local % day + day) % day
        let date = ISOTime.text(epochDay: (local - rest) / day)
        return date + separator + ISOTime.text(ofDay: rest, digits: digits)
    }
}
