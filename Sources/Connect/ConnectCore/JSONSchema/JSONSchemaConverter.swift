import KafkaConfig
import KafkaText
import SchemaLanguages

/// The equivalent of Confluent's JSON Schema converter. Messages are JSON, with a schema stored in
/// a registry.
struct JSONSchemaConverter: Converter {
    private let settings: JSONSchemaSettings
    private var link: RegistryCache
    private var texts = BoundedCache<ConnectSchema, String>(limit: RegistryCache.limit)
    private var sources = BoundedCache<Int32, RegistryCache.Source>(limit: RegistryCache.limit)
    /// The converted schemas, by schema id and subject.
    private var schemas = BoundedCache<UTF8Key, ConnectSchema>(limit: RegistryCache.limit)

    static let keys = RegistryKeys.all + RegistryKeys.latest + JSONSchemaSettings.keys

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        settings = JSONSchemaSettings(config)
        link = RegistryCache(properties, config, .json)
    }

    // MARK: Serialization

    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? {
        guard let schema = data.schema else {
            if data.value.isNull { return nil }
            throw DataError("cannot serialize a value without a schema with JsonSchemaConverter")
        }
        var writer = JSONSchemaDataWriter(settings)
        guard try writer.append(data.value, schema) else { return nil }
        let settings = settings
        let text = try texts.value(schema) { schema throws(DataError) in
            try JSONSchemaGenerator.text(schema, settings)
        }
        // Optionals and unions become a `oneOf`, which has no title.
        let hasTitle = !schema.isOptional && !JSONSchemaNames.isUnion(schema)
        let subject = try link.subject(topic, record: hasTitle ? schema.name : nil)
        let target = try link.target(of: text, under: subject)
        return MessagePrefix(schemaID: target.id).bytes + writer.bytes
    }

    // MARK: Deserialization

    mutating func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return .null }
        guard let (prefix, start) = MessagePrefix.read(bytes, hasIndexes: false) else {
            throw DataError(
                "a record in topic \(topic) does not start with a Schema Registry id, so it was "
                    + "not written by a JSON Schema serializer; check the converter setting"
            )
        }
        guard let source = sources[prefix.schemaID], case .json(var schema) = source.schema else {
            throw link.requestLookup(.schema(id: prefix.schemaID, withVersions: true))
        }
        let json = try JSONValue(parsing: Array(bytes[start...]))
        let subject = try link.subject(topic, record: schema.json["title"]?.string)
        let key = UTF8Key("\(prefix.schemaID) \(subject)")
        if let generated = schemas[key] {
            return SchemaAndValue(
                generated, try JSONSchemaDataReader.read(json, generated, byteCount: bytes.count))
        }
        if link.readsLatest, case .json(let latest) = try link.latest(under: subject) {
            schema = latest
        }
        let generated = try JSONSchemaStructs.make(
            schema, settings, version: source.versions[subject])
        schemas[key] = generated
        return SchemaAndValue(
            generated, try JSONSchemaDataReader.read(json, generated, byteCount: bytes.count))
    }

    // MARK: Schema Registry

    mutating func takeLookup() -> SchemaLookup? { link.takeLookup() }

    mutating func applyLookup(_ lookup: SchemaLookup, _ answer: SchemaLookupResult)
        throws(DataError)
    {
        guard let (id, source) = try link.applyLookup(lookup, answer) else { return }
        sources[id] = source
    }
}
