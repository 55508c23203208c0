import ConsoleCore
import KafkaRecords
import KafkaText
import MartletClient
import RESTCore
import RecordDecoding

/// A key or value decoded to JSON.
struct DecodedData: Sendable {
    let json: [UInt8]
    /// A schema language such as `AVRO`, a `FixedWidthFormat`, or `internal`.
    let format: String
    var schemaID: Int32?
    /// The full name of a Protobuf message.
    var message: String?
}

/// Decodes the keys and values of one topic, for display and for filters.
struct RecordFormats: Sendable {
    /// How the user wants keys or values decoded.
    enum Choice: Sendable {
        /// By the topic, the schema ID or the look of the bytes.
        case automatic
        case raw
        case fixed(FixedWidthFormat)

        /// Parses the request parameter `name`. Throws `ConsoleError` 400 for an unknown format.
        init(_ text: String?, _ name: String) throws(ConsoleError) {
            switch text ?? "auto" {
            case "auto": self = .automatic
            case "raw": self = .raw
            case let other:
                guard let format = FixedWidthFormat(rawValue: other) else {
                    throw ConsoleError(
                        400, "\(name) must be auto, raw, int, long, double or uuid, got '\(other)'")
                }
                self = .fixed(format)
            }
        }
    }

    /// Selects the part of a value that a list shows.
    let preview: RecordPreview
    private let topic: String
    private let hidesSecrets: Bool
    private let choices: (key: Choice, value: Choice)
    private let schemas: SchemaCodecs?
    /// The decoder of one of Kafka's internal topics.
    private let parser: RecordText.Parser?

    init(
        _ topic: String, key: Choice, value: Choice, _ schemas: SchemaCodecs?,
        preview: RecordPreview = .payload, hidesSecrets: Bool
    ) {
        self.hidesSecrets = hidesSecrets
        self.preview = preview
        self.topic = topic
        choices = (key, value)
        self.schemas = schemas
        switch topic {
        case "__consumer_offsets": parser = RecordText.offsets
        case "__transaction_state": parser = RecordText.transactions
        case "__share_group_state": parser = RecordText.shareState
        default: parser = nil
        }
    }

    /// Returns what replaces a value with secrets, both on the page and for filters.
    func hiddenValue(_ record: ConsumerRecord) -> [UInt8]? {
        hidesSecrets ? ConnectSecrets.hiddenValue(key: record.key, value: record.value) : nil
    }

    /// Returns the decoded key, or nil if it is shown as it is.
    func key(_ record: ConsumerRecord) -> DecodedData? {
        decode(record.key, choices.key, "key") { bytes, parser in
            try parser(Record(key: bytes, value: nil)).key
        }
    }

    /// Returns the decoded value, or nil if it is shown as it is.
    func value(_ record: ConsumerRecord) -> DecodedData? {
        decode(record.value, choices.value, "value") { bytes, parser in
            try parser(Record(key: record.key, value: bytes)).value
        }
    }

    /// Returns whether a record matches a filter after decoding.
    func record(_ record: ConsumerRecord, matches filter: RecordFilter) -> Bool {
        filter.matches(
            record, key: { key(record).map { .json($0.json) } ?? .raw },
            value: { (hiddenValue(record) ?? value(record)?.json).map { .json($0) } ?? .raw })
    }

    private func decode(
        _ bytes: [UInt8]?, _ choice: Choice, _ part: String,
        internal parse: ([UInt8], RecordText.Parser) throws -> String?
    ) -> DecodedData? {
        guard let bytes else { return nil }
        switch choice {
        case .raw: return nil
        case .fixed(let format): return Self.decode(bytes, format)
        case .automatic: break
        }
        if let parser {
            // A record of an unknown type or version yields a message instead of JSON.
            guard let text = try? parse(bytes, parser),
                let data = (try? JSONValue(parsing: text))?["data"]
            else { return nil }
            return DecodedData(json: data.bytes, format: "internal")
        }
        if let data = schemas?.decode(bytes, subject: "\(topic)-\(part)") { return data }
        guard let format = FixedWidthFormat(guessing: bytes),
            DisplayedRecord.text(bytes[...]) == nil
        else { return nil }
        return Self.decode(bytes, format)
    }

    private static func decode(_ bytes: [UInt8], _ format: FixedWidthFormat) -> DecodedData? {
        format.decode(bytes).map { DecodedData(json: $0.bytes, format: format.rawValue) }
    }
}
