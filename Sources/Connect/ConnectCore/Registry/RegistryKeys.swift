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

    static let all: [PluginKey] = [
        .converterType,
        PluginKey(
            required: "schema.registry.url", .list, importance: .high,
            "The URLs of the schema registry."),
        PluginKey(
            "basic.auth.credentials.source", .string, default: "URL",
            allowed: .oneOf(["URL", "USER_INFO", "SASL_INHERIT"]), importance: .medium,
            "Where the registry's basic authentication credentials come from: the URL or "
                + "basic.auth.user.info."
        ),
        PluginKey(
            "basic.auth.user.info", .password, default: nil, importance: .medium, "user:password"),
        PluginKey(
            "auto.register.schemas", .boolean, default: "true", importance: .medium,
            "Whether to register new schemas automatically."),
        PluginKey(
            "normalize.schemas", .boolean, default: "false", importance: .medium,
            "Whether the registry normalizes schemas, so that insignificant differences in "
                + "ordering are ignored."
        ),
        PluginKey(
            "key.subject.name.strategy", .string, default: SubjectNames.classes[0],
            allowed: .oneOf(SubjectNames.classes), importance: .low,
            "The strategy that derives the subject name for record keys."),
        PluginKey(
            "value.subject.name.strategy", .string, default: SubjectNames.classes[0],
            allowed: .oneOf(SubjectNames.classes), importance: .low,
            "The strategy that derives the subject name for record values."),
    ]

    /// The keys of converters that can use a subject's latest registered schema.
    static let latest: [PluginKey] = [
        PluginKey(
            "use.latest.version", .boolean, default: "false", importance: .low,
            "Whether to deserialize with the subject's latest schema and, if auto.register.schemas "
                + "is false, also to serialize with it."
        ),
        PluginKey(
            "latest.compatibility.strict", .boolean, default: "true", importance: .low,
            "Whether to reject records whose schema is not backward compatible with the latest "
                + "schema."
        ),
    ]

    /// The keys that control how converters map data types.
    static let data: [PluginKey] = [
        flag(
            "generalized.sum.type.support", false,
            "Whether enums and unions use the representation that all schema formats share."),
        flag(
            "ignore.default.for.nullables", false,
            "Whether a null field is serialized as null instead of its default value."),
    ]

    static func flag(_ name: String, _ isOn: Bool, _ documentation: String) -> PluginKey {
        PluginKey(name, .boolean, default: "\(isOn)", importance: .medium, documentation)
    }

    /// The keys of Confluent's converters that are not supported here, each with its no-op value.
    private static let missing = [
        "use.schema.id": "-1", "use.schema.guid": "", "use.latest.with.metadata": "",
        "schema.format": "", "propagate.schema.tags": "false", "schema.backup.enabled": "false",
        "rule.executors": "", "rule.actions": "", "validation.rules.execution": "disabled",
        "context.name.strategy": "", "key.schema.id.serializer": "",
        "value.schema.id.serializer": "", "reference.lookup.only": "false",
        "skip.known.types": "true", "json.fail.invalid.schema": "false",
        "json.indent.output": "false", "ignore.modern.dialects": "false",
        "preserve.additional.properties": "false",
    ]

    /// - Throws: `ConfigError` for the first unsupported key that is not set to its no-op value.
    static func rejectUnsupported(_ properties: [String: String]) throws(ConfigError) {
        for (key, idle) in missing.sorted(by: { $0.key < $1.key }) {
            guard let value = properties[key], value.lowercased() != idle else { continue }
            throw .notAllowed(name: key, reason: "\(key) is not supported; remove it")
        }
    }
}
