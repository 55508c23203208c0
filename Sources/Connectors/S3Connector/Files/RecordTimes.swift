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
            guard let time = record.timestamp else {
                throw DataError("the record has no timestamp")
            }
            return time
        case .field:
            let value = try record.field(field)
            if case .date(let time) = value { return time }
            if let time = value.integer { return time }
            if case .float64(let time) = value, let whole = Int64(exactly: time) { return whole }
            guard let text = value.string, let time = Int64(text) ?? Self.time(text) else {
                throw DataError(
                    "the field \(field) is not a timestamp; expected epoch milliseconds or an ISO "
                        + "8601 string"
                )
            }
            return time
        }
    }

    /// Parses a time such as `2024-02-29T12:30:00.5+01:00`, in which everything after the year is
    /// optional.
    static func time(_ text: String) -> Int64? {
        ISOInstant(text, .partial)?.milliseconds
    }
}
