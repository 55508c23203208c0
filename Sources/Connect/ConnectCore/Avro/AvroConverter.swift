import KafkaConfig
import KafkaText
import SchemaLanguages

/// The equivalent of Confluent's Avro converter. Each message starts with the registry id of its
/// schema.
struct AvroConverter: Converter {
    private var link: RegistryCache
    private var texts = BoundedCache<ConnectSchema?, String>(limit: RegistryCache.limit)
    private var readers = BoundedCache<Int32, AvroReader>(limit: RegistryCache.limit)

    static let keys: [PluginKey] =
        RegistryKeys.all + [
            PluginKey(
                "use.latest.version", .boolean, default: "false", importance: .low,
                "Not supported: records are always serialized with their own schema.")
        ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        guard !config.flag("use.latest.version") else {
            throw .invalidValue(
                name: "use.latest.version", value: "true",
                reason:
                    "The Avro converter always serializes records with their own schema; set it to "
                    + "false"
            )
        }
        link = try RegistryCache(properties, config, .avro)
    }

    // MARK: Serialization

    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? {
        // A null value stays a tombstone, even if it has a schema.
        if data.value.isNull { return nil }
        let text = try texts.value(data.schema) { schema throws(DataError) in
            try AvroSchemaGenerator.text(schema)
        }
        // Only Avro records (structs) have a name that a subject naming strategy can use. Other
        // types always use the topic's subject.
        let subject =
            data.schema?.type == .struct
            ? try link.subject(topic, record: data.schema?.name ?? AvroSchemaGenerator.unnamed)
            : link.subject(ofTopic: topic)
        var bytes = MessagePrefix(schemaID: try link.target(of: text, under: subject).id).bytes
        // A top-level `bytes` value is written without Avro's length prefix; it fills the rest of
        // the message.
        if let schema = data.schema, schema.type == .bytes, !schema.isOptional {
            switch data.value {
            case .bytes(let data): return bytes + data
            case .decimal(let value): return bytes + (try schema.unscaled(value))
            default: break
            }
        }
        try AvroWriter.write(data.value, data.schema, to: &bytes)
        return bytes
    }

    // MARK: Deserialization

    mutating func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return .null }
        guard let (prefix, start) = MessagePrefix.read(bytes, hasIndexes: false) else {
            throw DataError(
                "a record in topic \(topic) does not start with a Schema Registry id, so it was "
                    + "not written by an Avro serializer; check the converter setting"
            )
        }
        guard let reader = readers[prefix.schemaID] else {
            throw link.requestLookup(.schema(id: prefix.schemaID, withVersions: false))
        }
        return try reader.read(bytes, from: start)
    }

    // MARK: Schema Registry

    mutating func takeLookup() -> SchemaLookup? { link.takeLookup() }

    mutating func applyLookup(_ lookup: SchemaLookup, _ answer: SchemaLookupResult)
        throws(DataError)
    {
        guard let (id, source) = try link.applyLookup(lookup, answer),
            case .avro(let schema) = source.schema
        else { return }
        readers[id] = try AvroReader(schema)
    }
}
