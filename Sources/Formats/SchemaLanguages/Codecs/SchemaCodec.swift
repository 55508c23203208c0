import KafkaText

/// Converts between JSON and a record's key or value using a registered schema, including the
/// schema ID prefix.
package struct SchemaCodec: Sendable {
    private enum Form: Sendable {
        case avro(AvroCodec)
        case json(JSONSchema)
        case protobuf(ProtobufCodec, ProtobufSchema)
    }

    /// The schema's ID in the registry.
    package let id: Int32
    package let language: SchemaLanguage
    /// The schema's name for the record name strategies, if it has one.
    package let recordName: String?
    private let form: Form
    /// Whether the schema is Avro's `bytes`, whose values Confluent's serializers write without
    /// the length.
    private let omitsLength: Bool

    package init(id: Int32, _ schema: ParsedSchema) {
        self.id = id
        language = schema.language
        recordName = schema.recordName
        if case .avro(let avro) = schema, case .primitive(.bytes, _) = avro.root {
            omitsLength = true
        } else {
            omitsLength = false
        }
        form =
            switch schema {
            case .avro(let schema): .avro(AvroCodec(schema, namesBranches: true))
            case .json(let schema): .json(schema)
            case .protobuf(let schema): .protobuf(ProtobufCodec(schema), schema)
            }
    }

    /// Encodes JSON as a key or value. Pass one budget for all records of a request.
    ///
    /// - Throws: `DataError` that names the mismatched field or the exceeded limit.
    package func encode(_ json: [UInt8], budget: SchemaBudget = SchemaBudget()) throws(DataError)
        -> [UInt8]
    {
        budget.addRecord()
        let value = try JSONValue(parsing: json)
        switch form {
        case .avro(let codec):
            var cursor = AvroCursor(try codec.encode(value, budget: budget))
            if omitsLength { _ = try cursor.long() }
            return MessagePrefix(schemaID: id).bytes + cursor.bytes[cursor.rest]
        case .json(let schema):
            try schema.check(value, budget: budget)
            return MessagePrefix(schemaID: id).bytes + json
        case .protobuf(let codec, let schema):
            guard let message = schema.message(at: [0]) else {
                throw DataError("the schema defines no message")
            }
            return MessagePrefix(schemaID: id, messageIndexes: [0]).bytes
                + (try codec.encode(value, as: message, budget: budget))
        }
    }

    /// Decodes data that `encode` or another serializer wrote with this schema to JSON.
    package func decode(_ bytes: [UInt8], budget: SchemaBudget = SchemaBudget()) throws(DataError)
        -> [UInt8]
    {
        budget.addRecord()
        let isProtobuf = language == .protobuf
        guard let (prefix, count) = MessagePrefix.read(bytes, hasIndexes: isProtobuf) else {
            throw DataError("the data does not start with the magic byte and a schema ID")
        }
        var data: [UInt8] = []
        if omitsLength { data.append(zigZag: Int64(bytes.count - count)) }
        data += bytes[count...]
        switch form {
        case .avro(let codec): return try codec.decode(data, budget: budget).bytes
        case .json: return data
        case .protobuf(let codec, let schema):
            guard let message = schema.message(at: prefix.messageIndexes) else {
                throw DataError("the schema has no message at the indexes \(prefix.messageIndexes)")
            }
            return try codec.decode(data, as: message, budget: budget).bytes
        }
    }

    /// Returns the ID of the data's writer schema, or nil if it has no prefix.
    package static func id(of bytes: [UInt8]) -> Int32? {
        MessagePrefix.read(bytes, hasIndexes: false)?.prefix.schemaID
    }
}
