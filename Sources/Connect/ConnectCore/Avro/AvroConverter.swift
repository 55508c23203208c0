import KafkaConfig
import KafkaText
import SchemaLanguages

/// The equivalent of Confluent's Avro converter. Each message starts with the registry id of its
/// schema.
struct AvroConverter: Converter {
    private var link: RegistryCache
    private var texts = BoundedCache<ConnectSchema?, String>(limit: RegistryCache.limit)
    private var sources = BoundedCache<Int32, RegistryCache.Source>(limit: RegistryCache.limit)
    private var readers = BoundedCache<TopicSchema, AvroReader>(limit: RegistryCache.limit)
    private var substitutes = BoundedCache<[UTF8Key], Substitute>(limit: RegistryCache.limit)
    /// The schema of the record that is waiting for its ID.
    private var waiting: ConnectSchema?
    private let options: AvroOptions

    /// A registered schema that is used instead of one that the registry rejected.
    private struct Substitute {
        let id: Int32
        let writer: RegisteredAvroWriter
        /// The step after which the generated schema is accepted.
        let remedy: String
    }

    /// A registered schema in a topic, whose subject determines the schema's version.
    private struct TopicSchema: Hashable {
        let id: Int32
        let topic: UTF8Key
    }

    static let keys: [PluginKey] =
        RegistryKeys.all + AvroOptions.keys + [
            PluginKey(
                "use.latest.version", .boolean, default: "false", importance: .low,
                "Whether to use the subject's latest schema."
            ).restricted(to: ["false"], instead: "Avro records always use their own schema")
        ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        options = AvroOptions(config)
        link = RegistryCache(config, .avro)
    }

    // MARK: Serialization

    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? {
        // A null value stays a tombstone, even if it has a schema.
        if data.value.isNull { return nil }
        let text = try texts.value(data.schema) { [options] schema throws(DataError) in
            try AvroSchemaGenerator.text(schema, options)
        }
        // Only Avro records (structs) have a name that a subject naming strategy can use. Other
        // types always use the topic's subject.
        let subject =
            data.schema?.type == .struct
            ? try link.subject(topic, record: data.schema?.name ?? AvroSchemaGenerator.unnamed)
            : link.subject(ofTopic: topic)
        if substitutes.last != nil, let substitute = substitutes[[UTF8Key(subject), UTF8Key(text)]]
        {
            return try write(data.value, with: substitute, of: subject)
        }
        waiting = data.schema
        var bytes = MessagePrefix(schemaID: try link.target(of: text, under: subject).id).bytes
        // A top-level `bytes` value is written without Avro's length prefix; it fills the rest of
        // the message.
        if let schema = data.schema, schema.type == .bytes, !schema.isOptional,
            schema.avroFixedSize == nil
        {
            switch data.value {
            case .bytes(let data): return bytes + data
            case .decimal(let value): return bytes + (try schema.unscaled(value))
            default: break
            }
        }
        try AvroWriter.write(data.value, data.schema, options, to: &bytes)
        return bytes
    }

    private func write(
        _ value: ConnectValue, with substitute: Substitute, of subject: String
    ) throws(DataError) -> [UInt8] {
        var bytes = MessagePrefix(schemaID: substitute.id).bytes
        do throws(DataError) { try substitute.writer.write(value, to: &bytes) } catch {
            throw DataError(error, substitute: substitute.id, of: subject, substitute.remedy)
        }
        return bytes
    }

    /// Chooses the newest of a subject's schemas that can hold all of the data or, failing that,
    /// the newest that has its fields.
    private mutating func substitute(
        for new: SchemaLookup.NewSchema, from schemas: [SchemaLookupResult], reason: String
    ) throws(DataError) {
        let remedy = new.remedy
        let fitting = schemas.reversed().compactMap { found -> Substitute? in
            // A version in another schema language does not parse, and is not a candidate.
            guard let waiting, case .avro(let schema)? = try? link.parse(found) else { return nil }
            return RegisteredAvroWriter(waiting, as: schema, options).map {
                Substitute(id: found.id, writer: $0, remedy: remedy)
            }
        }
        guard let chosen = fitting.first(where: \.writer.isComplete) ?? fitting.first else {
            throw DataError(
                "\(reason). No schema of the subject has the record's fields and types. \(remedy)")
        }
        substitutes[[UTF8Key(new.subject), UTF8Key(new.text)]] = chosen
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
        let key = TopicSchema(id: prefix.schemaID, topic: UTF8Key(topic))
        if let reader = readers[key] { return try reader.read(bytes, from: start) }
        guard let source = sources[prefix.schemaID], case .avro(let schema) = source.schema else {
            throw link.requestLookup(.schema(id: prefix.schemaID, withVersions: true))
        }
        let subject = try link.subject(topic, record: schema.root.name)
        let reader = try AvroReader(schema, options, version: source.versions[subject])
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
        guard case .avro = source.schema else { throw DataError("schema \(id) is not Avro") }
        sources[id] = source
    }
}
