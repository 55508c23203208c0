import KafkaConfig

/// The config keys shared by converters that use a schema registry.
enum RegistryKeys {
    /// The subject naming strategies.
    enum SubjectNames: String, CaseIterable {
        case topic = "TopicNameStrategy"
        case record = "RecordNameStrategy"
        case topicRecord = "TopicRecordNameStrategy"

        private static let prefix = "io.confluent.kafka.serializers.subject."
        static let classes = allCases.map { prefix + $0.rawValue }

        init?(class name: String) {
            self.init(rawValue: String(name.dropFirst(Self.prefix.count)))
        }
    }

    static let all = schemas + RegistryClientKeys.all + others

    /// `auto.register.schemas`
    static let autoRegisterSchemas = TypedKey(
        "auto.register.schemas", .boolean, default: true, importance: .medium,
        "Whether to register new schemas automatically.")
    /// `normalize.schemas`
    static let normalizeSchemas = TypedKey(
        "normalize.schemas", .boolean, default: false, importance: .medium,
        "Whether the registry normalizes schemas, so that insignificant differences in "
            + "ordering are ignored."
    )
    /// `key.subject.name.strategy`
    static let keySubjectNameStrategy = TypedKey(
        "key.subject.name.strategy", .string, default: SubjectNames.classes[0],
        allowed: .oneOf(SubjectNames.classes), importance: .low,
        "The strategy that derives the subject name for record keys.")
    /// `value.subject.name.strategy`
    static let valueSubjectNameStrategy = TypedKey(
        "value.subject.name.strategy", .string, default: SubjectNames.classes[0],
        allowed: .oneOf(SubjectNames.classes), importance: .low,
        "The strategy that derives the subject name for record values.")

    private static let schemas: [PluginKey] = [
        ConverterKeys.type.untyped, autoRegisterSchemas.untyped, normalizeSchemas.untyped,
        keySubjectNameStrategy.untyped, valueSubjectNameStrategy.untyped,
    ]

    /// `use.latest.version`
    static let useLatestVersion = TypedKey(
        "use.latest.version", .boolean, default: false, importance: .low,
        "Whether to deserialize with the subject's latest schema and, if auto.register.schemas "
            + "is false, also to serialize with it."
    )
    /// `latest.compatibility.strict`
    static let latestCompatibilityStrict = TypedKey(
        "latest.compatibility.strict", .boolean, default: true, importance: .low,
        "Whether to reject records whose schema is not backward compatible with the latest "
            + "schema."
    )

    /// The keys of converters that can use a subject's latest registered schema.
    static let latest: [PluginKey] = [useLatestVersion.untyped, latestCompatibilityStrict.untyped]

    /// `generalized.sum.type.support`
    static let generalizedSumTypeSupport = flag(
        "generalized.sum.type.support", false,
        "Whether enums and unions use the representation that all schema formats share.")
    /// `ignore.default.for.nullables`
    static let ignoreDefaultForNullables = flag(
        "ignore.default.for.nullables", false,
        "Whether a null field is serialized as null instead of its default value.")

    /// The keys that control how converters map data types.
    static let data: [PluginKey] = [
        generalizedSumTypeSupport.untyped, ignoreDefaultForNullables.untyped,
    ]

    static func flag(_ name: String, _ isOn: Bool, _ documentation: String) -> TypedKey<Bool> {
        TypedKey(name, .boolean, default: isOn, documentation)
    }

    /// Returns irrelevant keys that share a reason.
    static func irrelevant(_ names: [String], _ reason: String) -> [PluginKey] {
        names.map { .irrelevant($0, reason) }
    }

    /// The reason for the keys that map schemas to Java classes.
    static let javaClasses = "It concerns Java classes, which converters do not use."

    /// The keys of Confluent's serializers that have no effect here or are not supported.
    private static let others: [PluginKey] = {
        let own = "Records are serialized with the id of their own schema"
        let rules = "Apply rules with transforms"
        let ids = "io.confluent.kafka.serializers.schema.id."
        var keys: [PluginKey] = [
            .unsupported("use.schema.id", accepts: ["-1"], instead: own),
            .unsupported("use.schema.guid", instead: own),
            .unsupported("use.latest.with.metadata", instead: own),
            .unsupported("schema.format", instead: "Schemas are read in the registry's own format"),
            .unsupported(
                "propagate.schema.tags", accepts: ["false"], instead: "Tag schemas in the registry"),
            .unsupported(
                "schema.backup.enabled", accepts: ["false"], instead: "Back up the registry's topic"
            ),
            .unsupported("rule.executors", instead: rules),
            .unsupported("rule.actions", instead: rules),
            .unsupported("validation.rules.execution", accepts: ["disabled"], instead: rules),
            .unsupported(
                "context.name.strategy",
                accepts: ["io.confluent.kafka.serializers.context.NullContextNameStrategy"],
                instead: "Subjects are in the default context"),
        ]
        for part in ["key", "value"] {
            let instead = "The schema id is a prefix of the data"
            keys += [
                .unsupported(
                    "\(part).schema.id.serializer", accepts: [ids + "PrefixSchemaIdSerializer"],
                    instead: instead),
                .unsupported(
                    "\(part).schema.id.deserializer",
                    accepts: [
                        ids + "DualSchemaIdDeserializer", ids + "PrefixSchemaIdDeserializer",
                    ],
                    instead: instead),
            ]
        }
        keys += irrelevant(
            [
                "rule.executors.*", "rule.actions.*", "rule.service.loader.enable",
                "rule.metrics.enable", "validation.rules.executor.class",
                "validation.rules.fail.fast", "execution.environment",
            ], "It applies only to rules, which are not run.")
        keys += irrelevant(
            ["max.schemas.per.subject", "schemas.cache.config", "latest.cache.size"],
            "The caches have a fixed size.")
        return keys + [
            .irrelevant("id.compatibility.strict", "It applies only with use.schema.id."),
            .irrelevant("schema.reflection", javaClasses),
        ]
    }()
}
