import ConnectCore
import KafkaConfig
import KafkaText

/// The config keys common to all connectors, all sources, or all sinks.
struct ConnectorKeys {
    private static let common = CommonKeys.commonGroup
    private static let errors = CommonKeys.errorGroup

    let catalog: RecordPlugins
    /// The worker's properties, which provide the default converters.
    let worker: [String: String]

    func keys(_ kind: ConnectorKind) -> [ConfigKeyInfo] {
        Self.connector + converters + Self.shared + (kind == .source ? Self.source : Self.sink)
    }

    /// Returns the families of keys that configure a connector's clients and topics.
    static func families(_ kind: ConnectorKind) -> [PluginKey] {
        let clients = [
            ("producer", ClientKeys.producer), ("consumer", ClientKeys.consumer),
            ("admin", ClientKeys.admin),
        ].map { name, definitions in
            PluginKey.clients(
                "\(name).override.*", definitions,
                "The connector's own \(name) settings, which replace the worker's.")
        }
        let creation = PluginKey(
            "topic.creation.*", .string, default: nil,
            "The settings of a group of new topics: GROUP.partitions, GROUP.replication.factor, "
                + "GROUP.include, GROUP.exclude and topic configs. The group `default` is required."
        )
        return kind == .source ? clients + [creation] : clients
    }

    private static let connector: [ConfigKeyInfo] = [
        ConfigKeyInfo(
            .init(
                required: "name", .string, group: common, displayName: "Connector name",
                check: checkName,
                "The name of the connector, which must be unique in "
                    + "the cluster."),
            order: 1, width: .medium),
        ConfigKeyInfo(
            .init(
                required: "connector.class", .string, group: common,
                displayName: "Connector class",
                "The connector class: its fully qualified Java name, its simple name, or the "
                    + "simple name without the suffix Connector."
            ),
            order: 2, width: .long),
        ConfigKeyInfo(
            .init(
                "connector.plugin.version", .string, default: nil, group: common,
                displayName: "Connector version",
                PluginKey.oneVersion
            ).withoutEffect(),
            order: 3, width: .medium),
        ConfigKeyInfo(
            .init(
                "tasks.max", .int, default: "1", allowed: .atLeast(1), importance: .high,
                group: common,
                displayName: "Tasks max", "The maximum number of tasks for this connector."),
            order: 4, width: .short),
        ConfigKeyInfo(
            .init(
                "tasks.max.enforce", .boolean, default: "true", importance: .low, group: common,
                displayName: "Enforce tasks max",
                "No connector creates more tasks than tasks.max."
            ).withoutEffect(),
            order: 5, width: .short),
    ]

    private var converters: [ConfigKeyInfo] {
        let classes = catalog.converters.plugins.map(\.className)
        let headers = catalog.headerConverters.plugins.map(\.className)
        let reason = catalog.converters.unknownClassReason
        let ofHeaders = catalog.headerConverters.unknownClassReason
        return converter("key", "Key", 6, classes, reason) { catalog.converters[$0]?.className }
            + converter("value", "Value", 8, classes, reason) { catalog.converters[$0]?.className }
            + converter("header", "Header", 10, headers, ofHeaders) {
                catalog.headerConverters[$0]?.className
            }
    }

    private func converter(
        _ kind: String, _ title: String, _ order: Int, _ classes: [String], _ unknown: String,
        _ find: @escaping @Sendable (String) -> String?
    ) -> [ConfigKeyInfo] {
        let name = "\(kind).converter"
        let ours = kind == "header" ? "SimpleHeaderConverter" : nil
        return [
            ConfigKeyInfo(
                .init(
                    name, .class, default: (worker[name] ?? ours).flatMap { find($0) },
                    importance: .low,
                    group: Self.common, displayName: "\(title) converter class",
                    check: { find($0.text ?? "") == nil ? unknown : nil },
                    "The converter that serializes and deserializes record \(kind)s. Defaults to "
                        + "the worker's converter."
                ),
                order: order, width: .short, recommended: classes),
            ConfigKeyInfo(
                .init(
                    "\(name).plugin.version", .string, default: nil, importance: .low,
                    group: Self.common, displayName: "\(title) converter version",
                    PluginKey.oneVersion
                ).withoutEffect(),
                order: order + 1, width: .short),
        ]
    }

    private static let shared: [ConfigKeyInfo] = [
        ConfigKeyInfo(
            .init(
                "transforms", .list, default: "", importance: .low, group: "Transforms",
                displayName: "Transforms", check: checkAliases,
                "The aliases of the transforms to apply to each record, in order."),
            order: 12, width: .long),
        ConfigKeyInfo(
            .init(
                "predicates", .list, default: "", importance: .low, group: "Predicates",
                displayName: "Predicates", check: checkAliases,
                "The aliases of the predicates that transforms refer to."),
            order: 13, width: .long),
        ConfigKeyInfo(
            .init(
                "config.action.reload", .string, default: "restart",
                allowed: .oneOf(["none", "restart"]), importance: .low, group: common,
                displayName: "Reload Action",
                "Values from config providers do not expire; they are read when a task starts."
            ).withoutEffect(),
            order: 14, width: .medium),
        ConfigKeyInfo(
            .init(
                "errors.retry.timeout", .long, default: "0", group: errors,
                displayName: "Retry Timeout for Errors",
                "Converters and transforms fail only for reasons that a retry cannot fix, and an "
                    + "unavailable schema registry is always retried."
            ).withoutEffect(),
            order: 1, width: .medium),
        ConfigKeyInfo(
            .init(
                "errors.retry.delay.max.ms", .long, default: "60000", group: errors,
                displayName: "Maximum Delay Between Retries for Errors",
                "The maximum delay in milliseconds between retries."),
            order: 2, width: .medium),
        ConfigKeyInfo(
            CommonKeys.errorTolerance.untyped,
            order: 3, width: .short),
        ConfigKeyInfo(
            .init(
                "errors.log.enable", .boolean, default: "false", group: errors,
                displayName: "Log Errors",
                "Whether to log each error that causes a record to be skipped."),
            order: 4, width: .short),
        ConfigKeyInfo(
            .init(
                "errors.log.include.messages", .boolean, default: "false", group: errors,
                displayName: "Log Error Details",
                "Whether logged errors include the record's topic, partition, offset and timestamp."
            ),
            order: 5, width: .short),
    ]

    private static let source: [ConfigKeyInfo] = [
        ConfigKeyInfo(
            .init(
                "topic.creation.groups", .list, default: "", importance: .low,
                group: "Topic Creation",
                displayName: "Topic Creation Groups", check: checkAliases,
                "The aliases of the groups of settings for topics that the connector creates."),
            order: 1, width: .long),
        ConfigKeyInfo(
            .init(
                "exactly.once.support", .string, default: "requested",
                allowed: .oneOfIgnoringCase(["REQUESTED", "REQUIRED"]),
                group: "Exactly Once Support",
                displayName: "Exactly once support",
                "If set to required, the connector is rejected unless it supports exactly-once "
                    + "delivery and the worker has exactly.once.source.support=enabled."
            ),
            order: 2, width: .short),
        ConfigKeyInfo(
            .init(
                "transaction.boundary", .string, default: "poll",
                allowed: .oneOfIgnoringCase(["INTERVAL", "POLL", "CONNECTOR"]),
                group: "Exactly Once Support", displayName: "Transaction Boundary",
                "When an exactly-once source commits its transactions: after each batch (poll), "
                    + "periodically (interval), or when a Java connector asks (connector)."
            ),
            order: 3, width: .short),
        ConfigKeyInfo(
            .init(
                "transaction.boundary.interval.ms", .long, default: nil, allowed: .atLeast(0),
                importance: .low,
                group: "Exactly Once Support", displayName: "Transaction boundary interval",
                "The interval in milliseconds between commits with transaction.boundary=interval. "
                    + "Defaults to the worker's offset.flush.interval.ms."
            ), order: 4, width: .short),
        ConfigKeyInfo(
            .init(
                "offsets.storage.topic", .string, default: nil, allowed: .nonEmptyString,
                importance: .low,
                group: "offsets.topic", displayName: "Offsets topic",
                "A separate topic for this connector's offsets. Has no effect in standalone mode."),
            order: 1, width: .long),
    ]

    private static let sink: [ConfigKeyInfo] = [
        ConfigKeyInfo(
            CommonKeys.topics.untyped,
            order: 4, width: .long),
        ConfigKeyInfo(
            .init(
                "topics.regex", .string, default: "", importance: .high, group: common,
                displayName: "Topics regex", check: checkPattern,
                "A regular expression that matches the entire names of the topics to consume. An "
                    + "alternative to `topics`."
            ),
            order: 4, width: .long),
        ConfigKeyInfo(
            CommonKeys.deadLetterTopic.untyped,
            order: 6, width: .medium),
        ConfigKeyInfo(
            .init(
                "errors.deadletterqueue.topic.replication.factor", .short, default: "3",
                group: errors, displayName: "Dead Letter Queue Topic Replication Factor",
                "The replication factor used to create the dead letter queue topic."),
            order: 7, width: .medium),
        ConfigKeyInfo(
            .init(
                "errors.deadletterqueue.context.headers.enable", .boolean, default: "false",
                group: errors, displayName: "Enable Error Context Headers",
                "Whether records in the dead letter queue have headers that describe the error and "
                    + "the record's origin."
            ),
            order: 8, width: .medium),
    ]
}

private func checkName(_ value: ConfigValue) -> String? {
    guard let text = value.text, !text.isEmpty else { return "String may not be empty" }
    let controls = text.unicodeScalars.filter { $0.value < 0x20 || 0x7F...0x9F ~= $0.value }
    guard !controls.isEmpty else { return nil }
    return "String may not contain control sequences but had the following ASCII chars: "
        + controls.map { String($0.value) }.joined(separator: ", ")
}

private func checkAliases(_ value: ConfigValue) -> String? {
    let names = value.list ?? []
    return Set(names).count == names.count ? nil : "Duplicate alias provided."
}

private func checkPattern(_ value: ConfigValue) -> String? {
    JavaPattern.problem(in: value.text ?? "").map { "Must be a valid regex: \($0)" }
}
