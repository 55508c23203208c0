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
    private var substitutes = BoundedCache<[UTF8Key], Substitute>(limit: RegistryCache.limit)
    /// The schema of the record that is waiting for its ID.
    private var waiting: ConnectSchema?

    /// A registered schema that is used instead of one that the registry rejected. It differs only
    /// in that the elements of its enum arrays are required.
    private struct Substitute {
        let id: Int32
        let remedy: String
    }

    private var substituteSettings: JSONSchemaSettings {
        var settings = settings
        settings.requiresEnumElements = true
        return settings
    }

    static let keys = RegistryKeys.all + RegistryKeys.latest + JSONSchemaSettings.keys

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        settings = JSONSchemaSettings(config)
        link = RegistryCache(config, .json)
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
        if substitutes.last != nil, let substitute = substitutes[[UTF8Key(subject), UTF8Key(text)]]
        {
            writer = JSONSchemaDataWriter(substituteSettings)
            do throws(DataError) { _ = try writer.append(data.value, schema) } catch {
                throw DataError(error, substitute: substitute.id, of: subject, substitute.remedy)
            }
            return MessagePrefix(schemaID: substitute.id).bytes + writer.bytes
        }
        waiting = schema
        let target = try link.target(of: text, under: subject)
        return MessagePrefix(schemaID: target.id).bytes + writer.bytes
    }

    private mutating func substitute(
        for new: SchemaLookup.NewSchema, from schemas: [SchemaLookupResult], reason: String
    ) throws(DataError) {
        guard let waiting else { throw DataError(reason) }
        let text = try JSONSchemaGenerator.text(waiting, substituteSettings)
        let wanted = try JSONValue(parsing: Array(text.utf8))
        // A version in another schema language may not parse, and is not a candidate.
        let found = schemas.last { (try? JSONValue(parsing: Array($0.text.utf8))) == wanted }
        guard let found else { throw DataError("\(reason). \(new.remedy)") }
        substitutes[[UTF8Key(new.subject), UTF8Key(new.text)]] = Substitute(
            id: found.id, remedy: new.remedy)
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
        if case .id(let new) = lookup.query, let (reason, schemas) = answer.rejection {
            return try substitute(for: new, from: schemas, reason: reason)
        }
        guard let (id, source) = try link.applyLookup(lookup, answer) else { return }
        sources[id] = source
    }
}
