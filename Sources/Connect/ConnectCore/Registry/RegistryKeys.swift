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
            required: "schema.registry.url", .list, importance: .high, "Addresses of it."),
        PluginKey(
            "basic.auth.credentials.source", .string, default: "URL",
            allowed: .oneOf(["URL", "USER_INFO", "SASL_INHERIT"]), importance: .medium,
            "Where user and password are: in the address, or in basic.auth.user.info."),
        PluginKey(
            "basic.auth.user.info", .password, default: nil, importance: .medium, "user:password"),
        PluginKey(
            "auto.register.schemas", .boolean, default: "true", importance: .medium,
            "Schemas that are new are registered."),
        PluginKey(
            "normalize.schemas", .boolean, default: "false", importance: .medium,
            "Schemas that differ in an order without a meaning are the same."),
        PluginKey(
            "key.subject.name.strategy", .string, default: SubjectNames.classes[0],
            allowed: .oneOf(SubjectNames.classes), importance: .low,
            "How the subjects of keys are called."),
        PluginKey(
            "value.subject.name.strategy", .string, default: SubjectNames.classes[0],
            allowed: .oneOf(SubjectNames.classes), importance: .low,
            "How those of values are called."),
    ]

    /// The keys of converters that can use a subject's latest registered schema.
    static let latest: [PluginKey] = [
        PluginKey(
            "use.latest.version", .boolean, default: "false", importance: .low,
            "Data are read, and without auto.register.schemas written, by the subject's latest "
                + "schema."),
        PluginKey(
            "latest.compatibility.strict", .boolean, default: "true", importance: .low,
            "Data that the latest schema cannot read are refused."),
    ]

    /// The keys that control how converters map data types.
    static let data: [PluginKey] = [
        flag(
            "generalized.sum.type.support", false,
            "Enums and unions have the same form as in the other schema languages."),
        flag(
            "ignore.default.for.nullables", false,
            "Null is written as null, and not as the field's default."),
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
    static func refuseMissing(_ properties: [String: String]) throws(ConfigError) {
        for (key, idle) in missing.sorted(by: { $0.key < $1.key }) {
            guard let value = properties[key], value.lowercased() != idle else { continue }
            throw .notAllowed(name: key, reason: "\(key) is not supported: leave it out")
        }
    }
}
