import KafkaText
import KafkaConfig
import SchemaLanguages

/// What a converter asks a schema registry, and what it remembers of the answers.
struct RegistryLink: Sendable {
    /// A schema by which data are written.
    struct Target: Sendable {
        let id: Int32
        /// Nil where it is the converter's own.
        var latest: ParsedSchema?
    }

    /// A schema by which data were written.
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
    /// Data are read by the latest schema of their subject, whatever they were written by.
    let readsLatest: Bool
    private var targets = RecentItems<NewSchema, Target>(limit: limit)
    private var latestSchemas = RecentItems<UTF8Key, ParsedSchema>(limit: limit)
    private var lookup: SchemaLookup?
    /// What the latest schema was asked for.
    private var wanted: NewSchema?
    /// Answers that are kept; more begin anew.
    static let limit = 1000

    /// - Throws: `ConfigError` for a key of Confluent's converters that has no effect here.
    init(
        _ properties: [String: String], _ config: PluginConfig, _ language: SchemaLanguage
    ) throws(ConfigError) {
        try RegistryKeys.refuseMissing(properties)
        self.language = language
        isKey = config.text("converter.type") == "key"
        registers = config.flag("auto.register.schemas")
        normalizes = config.flag("normalize.schemas")
        readsLatest = config.value("use.latest.version") != nil && config.flag("use.latest.version")
        isStrict =
            config.value("latest.compatibility.strict") != nil
            && config.flag("latest.compatibility.strict")
        let strategy = config.text("\(isKey ? "key" : "value").subject.name.strategy") ?? ""
        subjects = .init(class: strategy) ?? .topic
        address = properties.filter {
            $0.key.hasPrefix("schema.registry.") || $0.key.hasPrefix("basic.auth.")
                || $0.key.hasPrefix("bearer.auth.")
        }
    }

    /// Where schemas of a topic's data are registered.
    ///
    /// - Parameter record: the schema's own name, if it has one.
    /// - Throws: `DataError` for a schema without the name that its subject should have.
    func subject(_ topic: String, record: String?) throws(DataError) -> String {
        if subjects == .topic { return subject(ofTopic: topic) }
        guard let record else {
            throw DataError(
                "the schema of \(topic) has no name, which \(subjects.rawValue) needs: "
                    + "SetSchemaMetadata gives it one")
        }
        return subjects == .record ? record : "\(topic)-\(record)"
    }

    func subject(ofTopic topic: String) -> String { "\(topic)-\(isKey ? "key" : "value")" }

    // MARK: Questions

    /// The id to write data of a schema by. Fails until the registry has answered.
    mutating func target(of text: String, under subject: String) throws(DataError) -> Target {
        let new = NewSchema(
            subject: subject, text: text, language: language.rawValue, isRegistered: registers,
            isNormalized: normalizes)
        if let target = targets[new] { return target }
        if readsLatest, !registers {
            wanted = new
            throw ask(.latest(subject: subject))
        }
        throw ask(.id(new))
    }

    /// The latest schema of a subject. Fails until the registry has answered.
    mutating func latest(under subject: String) throws(DataError) -> ParsedSchema {
        if let schema = latestSchemas[UTF8Key(subject)] { return schema }
        wanted = nil
        throw ask(.latest(subject: subject))
    }

    /// Notes what has to be asked.
    mutating func ask(_ question: SchemaLookup.Question) -> DataError {
        lookup = SchemaLookup(registry: address, question: question)
        return DataError("the schema registry was not asked")
    }

    mutating func takeLookup() -> SchemaLookup? { lookup.take() }

    // MARK: Answers

    /// Takes an answer in.
    ///
    /// - Returns: the schema of an id, for the converter to remember; nil for other answers.
    /// - Throws: `DataError` for a schema that is none, or does not fit the data.
    mutating func learn(
        _ lookup: SchemaLookup, _ answer: SchemaAnswer
    ) throws(DataError) -> (id: Int32, source: Source)? {
        guard lookup.registry == address else { return nil }
        switch lookup.question {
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

    private func parse(_ answer: SchemaAnswer) throws(DataError) -> ParsedSchema {
        try ParsedSchema(
            language, answer.text,
            imports: answer.imports.map { SchemaImport(name: $0.name, text: $0.text) },
            checks: .structure)
    }

    private func check(_ new: NewSchema, by latest: ParsedSchema) throws(DataError) {
        let own = try ParsedSchema(language, new.text, checks: .structure)
        guard let difference = try latest.differences(reading: own, .backward).first else { return }
        throw DataError(
            "the latest schema of \(new.subject) cannot read these data: \(difference.reason). "
                + "latest.compatibility.strict=false writes them all the same")
    }
}
