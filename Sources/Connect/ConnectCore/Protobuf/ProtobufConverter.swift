import KafkaConfig
import KafkaText
import SchemaLanguages

/// The equivalent of Confluent's Protobuf converter. Messages are defined in a `.proto` file stored
/// in a registry.
struct ProtobufConverter: Converter {
    /// Identifies a message type within a registered schema.
    private struct Message: Hashable {
        let schemaID: Int32
        let indexes: [Int]
        let subject: String
    }

    /// A registered schema that is used instead of one that the registry rejected. It differs only
    /// in that the elements of its enum arrays have no wrappers.
    private struct Substitute {
        let id: Int32
        let form: ProtobufSchemaGenerator.GeneratedSchema
    }

    private let settings: ProtobufSettings
    private var link: RegistryCache
    private var forms: BoundedCache<ConnectSchema, ProtobufSchemaGenerator.GeneratedSchema>
    private var sources = BoundedCache<Int32, RegistryCache.Source>(limit: RegistryCache.limit)
    private var readers = BoundedCache<Message, ProtobufDataReader>(limit: RegistryCache.limit)
    private var substitutes = BoundedCache<[UTF8Key], Substitute>(limit: RegistryCache.limit)
    /// The schema of the record that is waiting for its ID.
    private var waiting: ConnectSchema?

    static let keys = RegistryKeys.all + RegistryKeys.latest + ProtobufSettings.keys

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        settings = ProtobufSettings(config)
        link = RegistryCache(config, .protobuf)
        forms = BoundedCache(limit: RegistryCache.limit)
    }

    // MARK: Serialization

    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? {
        if data.value.isNull { return nil }
        guard let schema = data.schema else {
            throw DataError("cannot serialize a value without a schema with ProtobufConverter")
        }
        let settings = settings
        var form = try forms.value(schema) { schema throws(DataError) in
            try ProtobufSchemaGenerator.make(schema, settings)
        }
        let subject = try link.subject(topic, record: form.name)
        let target: RegistryCache.Target
        if substitutes.last != nil, let found = substitutes[[UTF8Key(subject), UTF8Key(form.text)]]
        {
            target = RegistryCache.Target(id: found.id)
            form = found.form
        } else {
            waiting = schema
            target = try link.target(of: form.text, under: subject)
        }
        var indexes = form.indexes
        if case .protobuf(let latest)? = target.latest {
            guard let found = latest.indexes(of: form.name) else {
                throw DataError(
                    "the latest schema for topic \(topic) does not define the message \(form.name)")
            }
            indexes = found
        }
        let message = try ProtobufDataWriter(ignoresDefaults: settings.ignoresDefaults)
            .message(data.value, schema, form.plan)
        return MessagePrefix(schemaID: target.id, messageIndexes: indexes).bytes + message.bytes
    }

    // MARK: Deserialization

    mutating func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return .null }
        guard let (prefix, start) = MessagePrefix.read(bytes, hasIndexes: true) else {
            throw DataError(
                "a record in topic \(topic) does not start with a Schema Registry id, so it was "
                    + "not written by a Protobuf serializer; check the converter setting"
            )
        }
        guard let source = sources[prefix.schemaID], case .protobuf(var schema) = source.schema
        else {
            throw link.requestLookup(.schema(id: prefix.schemaID, withVersions: true))
        }
        guard let name = schema.message(at: prefix.messageIndexes) else {
            throw DataError(
                "a record in topic \(topic) refers to the message at index "
                    + "\(prefix.messageIndexes), which its Protobuf schema does not define"
            )
        }
        let subject = try link.subject(topic, record: name)
        let key = Message(
            schemaID: prefix.schemaID, indexes: prefix.messageIndexes, subject: subject)
        if let reader = readers[key] { return try reader.read(bytes, from: start) }
        if link.readsLatest, case .protobuf(let latest) = try link.latest(under: subject) {
            schema = latest
        }
        var builder = ProtobufStructBuilder(schema, settings)
        let (node, generated) = try builder.root(name, version: source.versions[subject])
        let reader = ProtobufDataReader(
            node: node, schema: generated, fillsMessages: settings.fillsMessages)
        readers[key] = reader
        return try reader.read(bytes, from: start)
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

    private mutating func substitute(
        for new: SchemaLookup.NewSchema, from schemas: [SchemaLookupResult], reason: String
    ) throws(DataError) {
        guard let waiting else { throw DataError(reason) }
        var settings = settings
        settings.requiresEnumElements = true
        let form = try ProtobufSchemaGenerator.make(waiting, settings)
        // A registry may lay out the text differently.
        let wanted = form.text.filter { !$0.isWhitespace }
        let found = schemas.last { $0.text.filter { !$0.isWhitespace } == wanted }
        guard let found else { throw DataError("\(reason). \(new.remedy)") }
        substitutes[[UTF8Key(new.subject), UTF8Key(new.text)]] = Substitute(
            id: found.id, form: form)
    }
}
