import KafkaConfig
import KafkaText
import SchemaLanguages

/// Tracks a converter's schema registry lookups and caches their results.
struct RegistryCache: Sendable {
    /// The registered schema that records are serialized with.
    struct Target: Sendable {
        let id: Int32
        /// The subject's latest schema, or nil if the converter's own schema is used.
        var latest: ParsedSchema?
    }

    /// The schema that consumed data was written with.
    struct Source: Sendable {
        let schema: ParsedSchema
        let versions: [String: Int32]
    }

    private typealias NewSchema = SchemaLookup.NewSchema

    private let address: [String: String]
    private let language: SchemaLanguage
    private let isKey: Bool
    private let registers: Bool
    private let normalizes: Bool
    private let isStrict: Bool
    private let subjects: RegistryKeys.SubjectNames
    /// Whether data is read with its subject's latest schema instead of the writer's schema.
    let readsLatest: Bool
    private var targets = BoundedCache<NewSchema, Target>(limit: limit)
    private var latestSchemas = BoundedCache<UTF8Key, ParsedSchema>(limit: limit)
    private var lookup: SchemaLookup?
    /// The converter's own schema for the record that is waiting for its subject's latest schema
    /// (`use.latest.version`). Nil if the pending lookup is for deserialization.
    private var wanted: NewSchema?
    /// The capacity of each cache. A full cache is cleared.
    static let limit = 1000

    init(_ config: PluginConfig, _ language: SchemaLanguage) {
        self.language = language
        isKey = config[ConverterKeys.type] == "key"
        registers = config[RegistryKeys.autoRegisterSchemas]
        normalizes = config[RegistryKeys.normalizeSchemas]
        readsLatest = config.ifOffered(RegistryKeys.useLatestVersion) ?? false
        isStrict = config.ifOffered(RegistryKeys.latestCompatibilityStrict) ?? false
        let strategy = config[
            isKey ? RegistryKeys.keySubjectNameStrategy : RegistryKeys.valueSubjectNameStrategy]
        subjects = .init(class: strategy) ?? .topic
        address = RegistryClientKeys.properties(in: config.properties)
    }

    /// Returns the subject for a topic's data.
    ///
    /// - Parameter record: the schema's name, if it has one.
    /// - Throws: `DataError` if the naming strategy needs a name and the schema has none.
    func subject(_ topic: String, record: String?) throws(DataError) -> String {
        if subjects == .topic { return subject(ofTopic: topic) }
        guard let record else {
            throw DataError(
                "\(subjects.rawValue) requires a named schema, but the schema for topic \(topic) "
                    + "has no name; set one with the SetSchemaMetadata transform"
            )
        }
        return subjects == .record ? record : "\(topic)-\(record)"
    }

    func subject(ofTopic topic: String) -> String { "\(topic)-\(isKey ? "key" : "value")" }

    // MARK: Queries

    /// Returns the registry id to serialize records of this schema with. On a cache miss, requests
    /// a registry lookup and throws; the caller retries after the lookup.
    mutating func target(of text: String, under subject: String) throws(DataError) -> Target {
        let new = NewSchema(
            subject: subject, text: text, language: language.rawValue, isRegistered: registers,
            isNormalized: normalizes)
        if let target = targets[new] { return target }
        if readsLatest, !registers {
            wanted = new
            throw requestLookup(.latest(subject: subject))
        }
        throw requestLookup(.id(new))
    }

    /// Returns a subject's latest schema. On a cache miss, requests a registry lookup and throws;
    /// the caller retries after the lookup.
    mutating func latest(under subject: String) throws(DataError) -> ParsedSchema {
        if let schema = latestSchemas[UTF8Key(subject)] { return schema }
        wanted = nil
        throw requestLookup(.latest(subject: subject))
    }

    /// Records a pending lookup, and returns the error that aborts the conversion.
    mutating func requestLookup(_ query: SchemaLookup.Query) -> DataError {
        lookup = SchemaLookup(registry: address, query: query)
        return DataError("the conversion requires a schema registry lookup that has not completed")
    }

    mutating func takeLookup() -> SchemaLookup? { lookup.take() }

    // MARK: Responses

    /// Applies the result of a lookup.
    ///
    /// - Returns: the schema fetched by id, for the converter to cache, or nil for other lookups.
    /// - Throws: `DataError` for a schema that is invalid or incompatible with the data.
    mutating func applyLookup(
        _ lookup: SchemaLookup, _ answer: SchemaLookupResult
    ) throws(DataError) -> (id: Int32, source: Source)? {
        guard lookup.registry == address else { return nil }
        switch lookup.query {
        case .schema(let id, _):
            return (id, Source(schema: try parse(answer), versions: answer.versions))
        case .id(let new):
            targets[new] = Target(id: answer.id)
        case .latest(let subject):
            let schema = try parse(answer)
            latestSchemas[UTF8Key(subject)] = schema
            guard let new = wanted.take(), new.subject == subject else { return nil }
            if isStrict { try check(new, by: schema) }
            targets[new] = Target(id: answer.id, latest: schema)
        }
        return nil
    }

    /// Parses the schema in a result.
    func parse(_ answer: SchemaLookupResult) throws(DataError) -> ParsedSchema {
        try ParsedSchema(
            language, answer.text,
            imports: answer.imports.map { SchemaImport(name: $0.name, text: $0.text) },
            checks: .structure)
    }

    private func check(_ new: NewSchema, by latest: ParsedSchema) throws(DataError) {
        let own = try ParsedSchema(language, new.text, checks: .structure)
        guard let difference = try latest.differences(reading: own, .backward).first else { return }
        throw DataError(
            "the record's schema is not compatible with the latest schema of subject "
                + "\(new.subject): \(difference.reason). Set latest.compatibility.strict=false to "
                + "skip this check"
        )
    }
}
