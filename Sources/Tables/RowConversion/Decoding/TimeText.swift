import KafkaText

/// A date, a time or a timestamp in ISO 8601, as the number that a column stores.
struct TimeText {
    /// Days for a date, and otherwise microseconds, rounded down. The default zone is UTC.
    let number: Int64
    /// Whether the number keeps the whole fraction and, in a column without a zone, the local time.
    let isExact: Bool

    private static let microsecondsPerDay: Int64 = 86_400_000_000

    /// Returns nil unless the text has the parts of the column's type.
    init?(_ text: String, for kind: RowPlan.Column.Kind) {
        guard text.utf8.count < 64 else { return nil }
        if kind == .timestamp || kind == .timestamptz, text == "infinity" || text == "-infinity" {
            number = text == "infinity" ? .max : -.max
            isExact = true
            return
        }
        let full = kind == .time ? "1970-01-01T" + text : text
        guard let instant = Self.instant(full, isDate: kind == .date) else { return nil }
        let clock = full.utf8.drop { !"Tt ".utf8.contains($0) }
        let zone = clock.drop { $0 != UInt8(ascii: "+") && $0 != UInt8(ascii: "-") }
        let isShifted = zone.contains { (UInt8(ascii: "1")...UInt8(ascii: "9")).contains($0) }
        guard kind != .time || !isShifted else { return nil }
        let time = instant.seconds * 1_000_000 + Int64(instant.nanoseconds / 1000)
        number = kind == .date ? time / Self.microsecondsPerDay : time
        isExact = instant.nanoseconds % 1000 == 0 && (kind == .timestamptz || !isShifted)
    }

    private static func instant(_ original: String, isDate: Bool) -> ISOInstant? {
        var text = original
        // The calendar repeats every 400 years, which extends the parser to years with a sign.
        var cycles = 0
        if text.first == "+" || text.first == "-" {
            let end = text.dropFirst().firstIndex(of: "-") ?? text.endIndex
            guard let year = Int(text[..<end]), year.magnitude < 290_000 else { return nil }
            cycles = year / 400 - 5
            text = "\(2000 + year % 400)\(text[end...])"
        }
        guard isDate ? text.utf8.count == 10 : text.utf8.count >= 16,
            let instant = ISOInstant(text, .partial) ?? ISOInstant(text, .rfc3339),
            let year = Int(text.prefix(4)), let month = Int(text.dropFirst(5).prefix(2)),
            let day = Int(text.dropFirst(8).prefix(2)), (1...12).contains(month),
            day <= CalendarDate.length(ofMonth: month, in: year)
        else { return nil }
        return ISOInstant(
            seconds: instant.seconds + Int64(cycles) * 146_097 * 86_400,
            nanoseconds: instant.nanoseconds)
    }

    /// Returns the text of an interpreted date or time; nil for other values.
    static func text(of value: Value) -> String? {
        let factor = value.kind == .date ? microsecondsPerDay : 1
        let (time, overflows) = value.bits.multipliedReportingOverflow(by: factor)
        let fraction = (time % 1_000_000 + 1_000_000) % 1_000_000
        // The years 1 to 9999.
        guard !overflows, (-62_135_596_800_000_000..<253_402_300_800_000_000).contains(time) else {
            return nil
        }
        let instant = ISOInstant(
            seconds: (time - fraction) / 1_000_000, nanoseconds: Int32(fraction * 1000))
        return switch value.kind {
        case .date: String(instant.text().prefix(10))
        case .time where (0..<microsecondsPerDay).contains(time):
            String(instant.text().dropFirst(11).dropLast())
        case .timestamp: String(instant.text().dropLast())
        case .timestamptz: instant.text()
        default: nil
        }
    }
}
