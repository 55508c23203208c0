import KafkaText
import SchemaLanguages

/// Converts between a key or value in the registry's wire format and the JSON that the console
/// shows and accepts.
package struct ReadableCodec: Sendable {
    /// The schema's ID in the registry.
    package let id: Int32
    /// The parsed schema.
    package let schema: ParsedSchema
    private let codec: SchemaCodec

    /// Creates the codec of a registered schema.
    package init(id: Int32, _ schema: ParsedSchema) {
        self.id = id
        self.schema = schema
        codec = SchemaCodec(id: id, schema)
    }

    /// Decodes data that was written with this schema.
    ///
    /// - Throws: `DataError` if the data does not match the schema or exceeds the budget.
    package func decode(
        _ bytes: [UInt8], budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [UInt8] {
        let json = try codec.decode(bytes, budget: budget)
        guard case .avro(let avro) = schema else { return json }
        return ReadableAvro(schema: avro).readable(try JSONValue(parsing: json), avro.root).bytes
    }

    /// Returns the full name of the Protobuf message in `bytes`; nil for other languages.
    package func message(in bytes: [UInt8]) -> String? {
        guard case .protobuf(let protobuf) = schema,
            let (prefix, _) = MessagePrefix.read(bytes, hasIndexes: true)
        else { return nil }
        return protobuf.message(at: prefix.messageIndexes)
    }

    /// The full names of the top-level Protobuf messages; empty for other languages.
    package var messages: [String] {
        guard case .protobuf(let protobuf) = schema else { return [] }
        return protobuf.file.messages.indices.compactMap { protobuf.message(at: [$0]) }
    }

    /// Encodes JSON.
    ///
    /// - Parameter message: the Protobuf message's full name; nil for the schema's first.
    /// - Throws: `DataError` that names the mismatched field or the exceeded limit.
    package func encode(_ json: [UInt8], message: String? = nil) throws(DataError) -> [UInt8] {
        switch (schema, message) {
        case (.avro(let avro), _):
            let budget = SchemaBudget(steps: SchemaLimits.baseSteps + 8 * json.count)
            let value = try ReadableAvro(schema: avro)
                .underlying(try JSONValue(parsing: json), avro.root, budget)
            return try codec.encode(value.bytes)
        case (.protobuf(let protobuf), let message?):
            guard let indexes = protobuf.indexes(of: message), !indexes.isEmpty else {
                throw DataError("the schema has no message \(message)")
            }
            let body = try ProtobufCodec(protobuf).encode(try JSONValue(parsing: json), as: message)
            return MessagePrefix(schemaID: id, messageIndexes: indexes).bytes + body
        default: return try codec.encode(json)
        }
    }

    /// Returns a value to start editing from. Patterns, references to other JSON Schemas and very
    /// large schemas can make it invalid.
    ///
    /// - Parameter now: the time for dates and timestamps, in milliseconds since 1970.
    package func example(message: String? = nil, now: Int64) -> JSONValue {
        var example = SchemaExample(now: ISOInstant(seconds: now / 1000, nanoseconds: 0))
        switch schema {
        case .avro(let avro): return example.avro(avro.root, avro, name: "text")
        case .json(let schema): return example.json(schema.json, schema.json, name: "text")
        case .protobuf(let protobuf):
            return example.message(message ?? messages.first ?? "", protobuf) ?? [:]
        }
    }
}
