import KafkaText
import MartletConnect

/// Extracts record timestamps (`timestamp.extractor`), in milliseconds since 1970-01-01 UTC.
struct RecordTimes {
    enum Source: String, CaseIterable {
        case wallclock = "Wallclock"
        case record = "Record"
        case field = "RecordField"

        /// Accepts the short names and the class names of Confluent's connector.
        init?(name: String) {
            let short = name.split(whereSeparator: { $0 == "." || $0 == "$" }).last ?? ""
            let bare = short.replacing("TimestampExtractor", with: "")
            guard let source = Self(rawValue: String(bare)) else { return nil }
            self = source
        }
    }

    let source: Source
    let field: String

    func time(_ record: ConnectRecord, now: Int64) throws(DataError) -> Int64 {
        switch source {
        case .wallclock: return now
        case .record:
            guard let time = record.timestamp else { throw DataError("the record has no time") }
            return time
        case .field:
            let value = try record.field(field)
            if case .date(let time) = value { return time }
            if let time = value.integer { return time }
            if case .float64(let time) = value, let whole = Int64(exactly: time) { return whole }
            guard let text = value.string, let time = Self.time(text) else {
                throw DataError(
                    "the field \(field) is no time: neither milliseconds nor ISO 8601 text")
            }
            return time
        }
    }

    /// Parses a time such as `2024-02-29T12:30:00.5+01:00`, in which everything after the year is
    /// optional.
    static func time(_ text: String) -> Int64? {
        let pattern =
            #/
            (\d{4}) (?: -(\d\d) (?: -(\d\d) )? )?
            (?:
                [T\ ] (\d\d) (?: :(\d\d) (?: :(\d\d) (?: [.,](\d+) )? )? )?
                (Z | [+-]\d\d (?: :?\d\d )? )?
            )?
            /#
        guard let parts = text.wholeMatch(of: pattern)?.output, let year = Int(parts.1) else {
            return nil
        }
        func number(_ part: Substring?, _ missing: Int) -> Int {
            part.flatMap { Int($0) } ?? missing
        }
        let (month, day) = (number(parts.2, 1), number(parts.3, 1))
        let (hour, minute, second) = (number(parts.4, 0), number(parts.5, 0), number(parts.6, 0))
        guard (1...12).contains(month), (1...31).contains(day), hour < 24, minute < 60, second < 60
        else { return nil }
        var offset = 0
        if let zone = parts.8, zone != "Z" {
            let digits = zone.dropFirst().filter { $0 != ":" }
            let minutes = number(digits.prefix(2), 0) * 60 + number(digits.dropFirst(2), 0)
            offset = zone.first == "-" ? -minutes : minutes
        }
        let fraction = number((parts.7.map { $0 + "00" } ?? "0").prefix(3), 0)
        let days = CalendarDate.days(year, month, day)
        let minutes = (days * 24 + hour) * 60 + minute - offset
        return Int64(minutes * 60 + second) * 1000 + Int64(fraction)
    }
}
