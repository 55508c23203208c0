public import ClientCore
import KafkaRecords
import KafkaSecurity
import KafkaText

/// A record in the v3 format:
/// `{"partition_id":0,"headers":[…],"key":{"type":"STRING","data":"…"},"value":{…}}`.
public struct RecordDocument: Sendable, Equatable {
    public var record: ProducerRecord
    /// The `type` of the key; nil if the document has no key or omits its type. `valueFormat` is
    /// the same for the value.
    public var keyFormat: DataFormat?
    public var valueFormat: DataFormat?
    /// The schema of a key that has not been encoded from JSON yet. `valueSchema` is analogous.
    public var keySchema: SchemaChoice?
    public var valueSchema: SchemaChoice?

    /// - Throws: 400 for invalid JSON or a wrong type; 422 for invalid content.
    public init(_ bytes: [UInt8], to topic: String) throws(RESTError) {
        var reader = JSONReader(bytes.span)
        try self.init(&reader, to: topic, hasID: false, "")
        try reader.finish()
    }

    /// Parses a batch, `{"entries":[{"id":"1","value":…}]}`. Returns each entry's record or error.
    ///
    /// - Throws: 422, 42208 for missing or duplicate IDs, and for an empty or oversized batch.
    public static func batch(
        _ bytes: [UInt8], to topic: String
    ) throws(RESTError) -> [(id: String, document: Result<RecordDocument, RESTError>)] {
        var reader = JSONReader(bytes.span)
        var entries: [(id: String, document: Result<RecordDocument, RESTError>)] = []
        var count = 0
        try reader.members { reader, name throws(RESTError) in
            guard name == "entries" else {
                throw RESTError(422, "Unrecognized field \(name): expected entries")
            }
            try reader.elements { reader, index throws(RESTError) in
                count += 1
                guard count <= batchLimit else { return try reader.ignore() }
                entries.append(try entry(&reader, to: topic, "entries[\(index)]"))
            }
        }
        try reader.finish()
        let problem: String? =
            if entries.isEmpty {
                "Empty batch: entries must contain at least one record"
            } else if count > batchLimit {
                "Too many entries in batch: \(count); the limit is \(batchLimit)"
            } else if UTF8Set(entries.map(\.id)).count < entries.count {
                "Batch entry IDs are not distinct: each entry needs a unique id"
            } else {
                nil
            }
        if let problem { throw RESTError(422, 42208, problem) }
        return entries
    }

    /// The maximum number of entries in a batch.
    static let batchLimit = 10_000

    private static func entry(
        _ reader: inout JSONReader, to topic: String, _ path: String
    ) throws(RESTError) -> (id: String, document: Result<RecordDocument, RESTError>) {
        _ = reader.peek()
        let start = reader.position
        try reader.ignore()
        let end = reader.position
        reader.position = start
        var id = ""
        try reader.members { reader, name throws(RESTError) in
            if name == "id" {
                id = try reader.text("\(path).id") ?? ""
            } else {
                try reader.ignore()
            }
        }
        guard !id.isEmpty, id.utf8.count <= 80 else {
            throw RESTError(
                422, 42208,
                "\(path): Batch entry identifier is not a valid string: id must have 1 to 80 "
                    + "bytes"
            )
        }
        reader.position = start
        defer { reader.position = end }
        do throws(RESTError) {
            return (id, .success(try RecordDocument(&reader, to: topic, hasID: true, path)))
        } catch { return (id, .failure(error)) }
    }

    private init(
        _ reader: inout JSONReader, to topic: String, hasID: Bool, _ path: String
    ) throws(RESTError) {
        var record = ProducerRecord(topic: topic, value: nil)
        var formats: (key: DataFormat?, value: DataFormat?) = (nil, nil)
        var schemas: (key: SchemaChoice?, value: SchemaChoice?) = (nil, nil)
        try reader.members { reader, name throws(RESTError) in
            let path = Shape.join(path, name)
            switch name {
            case "partition_id": record.partition = try reader.id(path)
            case "key":
                (formats.key, schemas.key, record.key) = try Self.data(&reader, path)
            case "value":
                (formats.value, schemas.value, record.value) = try Self.data(&reader, path)
            case "headers": record.headers = try Self.headers(&reader, path)
            case "timestamp": record.timestamp = try Self.timestamp(&reader, path)
            case "id" where hasID: try reader.ignore()
            // Ignore `original_size`, in which clients may send the document's length.
            case "original_size": try reader.ignore()
            default:
                throw RESTError(
                    422,
                    "Unrecognized field \(path): expected partition_id, headers, key, value or "
                        + "timestamp"
                )
            }
        }
        self.record = record
        (keyFormat, valueFormat) = formats
        (keySchema, valueSchema) = schemas
    }

    // MARK: Parts

    /// Parses `{"type":"JSON","data":…}`, in any order. Without a type, the data uses a schema: the
    /// one specified in the body, or the topic's latest.
    private static func data(
        _ reader: inout JSONReader, _ path: String
    ) throws(RESTError) -> (DataFormat?, SchemaChoice?, [UInt8]?) {
        if reader.null() { return (nil, nil, nil) }
        var format: DataFormat?
        var schema: SchemaChoice?
        var data: Int?
        try reader.members { reader, name throws(RESTError) in
            switch name {
            case "type": format = try self.format(&reader, "\(path).type")
            case "data":
                _ = reader.peek()
                data = reader.position
                try reader.ignore()
            case "schema", "schema_id", "schema_version", "subject", "subject_name_strategy":
                try SchemaChoice.read(&reader, name, into: &schema)
            default:
                throw RESTError(422, "Unrecognized field \(path).\(name): expected type or data")
            }
        }
        if format?.hasSchema ?? true {
            schema = schema ?? SchemaChoice()
            try schema?.checkStrategy(path)
        } else if schema != nil {
            throw RESTError(
                400,
                "\(path): type \(format?.rawValue ?? "") does not use a schema. Remove the type "
                    + "or the schema fields")
        }
        guard let data else { return (format, schema, nil) }
        let end = reader.position
        defer { reader.position = end }
        reader.position = data
        do throws(RESTError) {
            return (format, schema, try (format ?? .json).read(&reader, path))
        } catch { throw RESTError(400, "Bad Request: \(error.message)") }
    }

    private static func format(
        _ reader: inout JSONReader, _ path: String
    ) throws(RESTError) -> DataFormat? {
        let start = reader.position
        if reader.peek() == .quote, let word = try reader.text(path),
            let format = DataFormat(rawValue: word.uppercased())
        {
            return format
        }
        // Read the value again, to accept null or describe the mismatch.
        reader.position = start
        let words = DataFormat.allCases.map(\.rawValue)
        _ = try reader.plain(.nullable(.choice(words)), path)
        return nil
    }

    private static func headers(
        _ reader: inout JSONReader, _ path: String
    ) throws(RESTError) -> [RecordHeader] {
        var headers: [RecordHeader] = []
        if reader.null() { return headers }
        try reader.elements { reader, index throws(RESTError) in
            let path = "\(path)[\(index)]"
            var header = RecordHeader(key: "", value: nil)
            var isNamed = false
            try reader.members { reader, name throws(RESTError) in
                switch name {
                case "name":
                    header.key = try reader.text("\(path).name") ?? ""
                    isNamed = true
                case "value": header.value = try DataFormat.binary.read(&reader, "\(path).value")
                default:
                    throw RESTError(
                        422, "Unrecognized field \(path).\(name): expected name or value")
                }
            }
            guard isNamed else {
                throw RESTError(422, "\(path).name is missing: expected a string")
            }
            headers.append(header)
        }
        return headers
    }

    private static func timestamp(
        _ reader: inout JSONReader, _ path: String
    ) throws(RESTError) -> Int64? {
        if let number = reader.integer(in: 0...Int64.max) { return number }
        guard let text = try reader.text(path, isNullable: true) else { return nil }
        if let number = Int64(text), number >= 0 { return number }
        guard let time = ISOInstant(text, .utc)?.milliseconds else {
            let found = JSONValue.string(text).excerpt
            throw RESTError(
                400, "\(path) must be an ISO 8601 time such as 2021-02-05T19:14:42Z, got \(found)")
        }
        return time
    }
}
