import KafkaText

/// What a converter has to know of a schema registry before it can go on. Whoever runs it asks, and
/// tells it by `learn`.
public struct SchemaLookup: Sendable, Hashable {
    public enum Question: Sendable, Hashable {
        /// The schema that has an id, and under which subjects it is if `withVersions` is set.
        case schema(id: Int32, withVersions: Bool)
        /// The id of a schema under a subject.
        case id(NewSchema)
        /// The latest schema of a subject.
        case latest(subject: String)
    }

    /// A schema as a converter makes it.
    public struct NewSchema: Sendable, Hashable {
        public let subject: String
        public let text: String
        /// As registries name it: `AVRO`, `JSON` or `PROTOBUF`.
        public let language: String
        /// Whether it gets an id where it is new.
        public let isRegistered: Bool
        /// Whether order counts only where it has a meaning (`normalize.schemas`).
        public let isNormalized: Bool

        public static func == (a: NewSchema, b: NewSchema) -> Bool {
            a.subject.hasSameBytes(as: b.subject) && a.text.hasSameBytes(as: b.text)
                && (a.language, a.isRegistered, a.isNormalized) == (
                    b.language, b.isRegistered, b.isNormalized
                )
        }

        public func hash(into hasher: inout Hasher) {
            hasher.combine(UTF8Key(subject))
            hasher.combine(UTF8Key(text))
        }
    }

    /// Where the registry is: the converter's `schema.registry.*` and `basic.auth.*`.
    public let registry: [String: String]
    public let question: Question
}

/// What the registry says.
public struct SchemaAnswer: Sendable {
    public let id: Int32
    /// Of the schema; empty where only its id was asked for.
    public let text: String
    /// Schemas that it uses, by the names it has for them, each after those that it uses itself.
    public let imports: [(name: String, text: String)]
    /// Its version under each subject that has it.
    public let versions: [String: Int32]

    public init(
        id: Int32, text: String = "", imports: [(name: String, text: String)] = [],
        versions: [String: Int32] = [:]
    ) {
        self.id = id
        self.text = text
        self.imports = imports
        self.versions = versions
    }
}
