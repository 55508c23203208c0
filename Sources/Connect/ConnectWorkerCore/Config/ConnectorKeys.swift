import ConnectCore
import KafkaConfig
import KafkaText

/// The config keys common to all connectors, all sources, or all sinks.
struct ConnectorKeys {
    private static let common = "Common"
    private static let errors = "Error Handling"

    let catalog: PluginCatalog
    /// The worker's properties, which provide the default converters.
    let worker: [String: String]

    func keys(_ kind: ConnectorKind) -> [ShownKey] {
        Self.connector + converters + Self.shared + (kind == .source ? Self.source : Self.sink)
    }

    private static let connector: [ShownKey] = [
        ShownKey(
            .init(
                required: "name", .string, group: common, displayName: "Connector name",
                check: checkName, "Name of the connector, unique among all of the cluster."),
            order: 1, width: .medium),
        ShownKey(
            .init(
                required: "connector.class", .string, group: common,
                displayName: "Connector class",
                "Class of the connector: its full name in Java, the name without the package, or "
                    + "that without Connector at its end."),
            order: 2, width: .long),
        ShownKey(
            .init(
                "connector.plugin.version", .string, default: nil, group: common,
                displayName: "Connector version", "No effect: there is one version of each."),
            order: 3, width: .medium),
        ShownKey(
            .init(
                "tasks.max", .int, default: "1", allowed: .atLeast(1), importance: .high,
                group: common,
                displayName: "Tasks max", "The most tasks that the connector may have."),
            order: 4, width: .short),
        ShownKey(
            .init(
                "tasks.max.enforce", .boolean, default: "true", importance: .low, group: common,
                displayName: "Enforce tasks max",
                "No effect: no connector has more tasks than tasks.max."),
            order: 5, width: .short),
    ]

    private var converters: [ShownKey] {
        let classes = catalog.converters.plugins.map(\.className)
        let headers = catalog.headerConverters.plugins.map(\.className)
        return converter("key", "Key", 6, classes) { catalog.converters[$0]?.className }
            + converter("value", "Value", 8, classes) { catalog.converters[$0]?.className }
            + converter("header", "Header", 10, headers) {
                catalog.headerConverters[$0]?.className
            }
    }

    private func converter(
        _ kind: String, _ title: String, _ order: Int, _ classes: [String],
        _ find: @escaping @Sendable (String) -> String?
    ) -> [ShownKey] {
        let name = "\(kind).converter"
        let ours = kind == "header" ? "SimpleHeaderConverter" : nil
        let all = classes.map { $0.split(separator: ".").last ?? "" }.joined(separator: ", ")
        return [
            ShownKey(
                .init(
                    name, .class, default: (worker[name] ?? ours).flatMap { find($0) },
                    importance: .low,
                    group: Self.common, displayName: "\(title) converter class",
                    check: { value in
                        find(value.text ?? "") == nil
                            ? "There is no such class here; there are \(all)" : nil
                    }, "What turns \(kind)s into bytes and back; the worker's without it."),
                order: order, width: .short, recommended: classes),
            ShownKey(
                .init(
                    "\(name).plugin.version", .string, default: nil, importance: .low,
                    group: Self.common, displayName: "\(title) converter version",
                    "No effect: there is one version of each."),
                order: order + 1, width: .short),
        ]
    }

    private static let shared: [ShownKey] = [
        ShownKey(
            .init(
                "transforms", .list, default: "", importance: .low, group: "Transforms",
                displayName: "Transforms", check: checkAliases,
                "Names of the transforms that each record passes, in their order."),
            order: 12, width: .long),
        ShownKey(
            .init(
                "predicates", .list, default: "", importance: .low, group: "Predicates",
                displayName: "Predicates", check: checkAliases,
                "Names of the predicates that transforms refer to."),
            order: 13, width: .long),
        ShownKey(
            .init(
                "config.action.reload", .string, default: "restart",
                allowed: .oneOf(["none", "restart"]), importance: .low, group: common,
                displayName: "Reload Action",
                "No effect: values of config providers are read when the connector starts."),
            order: 14, width: .medium),
        ShownKey(
            .init(
                "errors.retry.timeout", .long, default: "0", group: errors,
                displayName: "Retry Timeout for Errors",
                "Milliseconds for which a converter or transform is tried again; -1 for ever. "
                    + "Those of Martlet have nothing that another attempt would change."),
            order: 1, width: .medium),
        ShownKey(
            .init(
                "errors.retry.delay.max.ms", .long, default: "60000", group: errors,
                displayName: "Maximum Delay Between Retries for Errors",
                "The longest wait between two attempts, in milliseconds."),
            order: 2, width: .medium),
        ShownKey(
            .init(
                "errors.tolerance", .string, default: "none", allowed: .oneOf(["none", "all"]),
                group: errors, displayName: "Error Tolerance",
                "What a record that fails does: none ends the task, all leaves the record out."),
            order: 3, width: .short),
        ShownKey(
            .init(
                "errors.log.enable", .boolean, default: "false", group: errors,
                displayName: "Log Errors", "Whether the log has the records that are left out."),
            order: 4, width: .short),
        ShownKey(
            .init(
                "errors.log.include.messages", .boolean, default: "false", group: errors,
                displayName: "Log Error Details",
                "Whether it has their topic, partition, offset and time, too."),
            order: 5, width: .short),
    ]

    private static let source: [ShownKey] = [
        ShownKey(
            .init(
                "topic.creation.groups", .list, default: "", importance: .low,
                group: "Topic Creation",
                displayName: "Topic Creation Groups", check: checkAliases,
                "Names of the groups of rules for topics that the connector creates."),
            order: 1, width: .long),
        ShownKey(
            .init(
                "exactly.once.support", .string, default: "requested",
                allowed: .oneOfIgnoringCase(["REQUESTED", "REQUIRED"]),
                group: "Exactly Once Support",
                displayName: "Exactly once support",
                "required refuses the connector where records may come twice: in workers without "
                    + "exactly.once.source.support=enabled, and from sources that cannot "
                    + "avoid it."),
            order: 2, width: .short),
        ShownKey(
            .init(
                "transaction.boundary", .string, default: "poll",
                allowed: .oneOfIgnoringCase(["INTERVAL", "POLL", "CONNECTOR"]),
                group: "Exactly Once Support", displayName: "Transaction Boundary",
                "When the transactions of an exactly-once source end: with each batch, or after an "
                    + "interval."),
            order: 3, width: .short),
        ShownKey(
            .init(
                "transaction.boundary.interval.ms", .long, default: nil, allowed: .atLeast(0),
                importance: .low,
                group: "Exactly Once Support", displayName: "Transaction boundary interval",
                "How many milliseconds a transaction lasts, with transaction.boundary=interval; "
                    + "offset.flush.interval.ms of the worker without it."
            ), order: 4, width: .short),
        ShownKey(
            .init(
                "offsets.storage.topic", .string, default: nil, allowed: .nonEmptyString,
                importance: .low,
                group: "offsets.topic", displayName: "Offsets topic",
                "A topic of the connector's own for its offsets. No effect in a standalone worker."),
            order: 1, width: .long),
    ]

    private static let sink: [ShownKey] = [
        ShownKey(
            .init(
                "topics", .list, default: "", allowed: .list(of: [], allowsEmpty: true),
                importance: .high,
                group: common, displayName: "Topics", "The topics to read."),
            order: 4, width: .long),
        ShownKey(
            .init(
                "topics.regex", .string, default: "", importance: .high, group: common,
                displayName: "Topics regex", check: checkPattern,
                "A regular expression for the whole names of the topics to read, in the place of "
                    + "topics."),
            order: 4, width: .long),
        ShownKey(
            .init(
                "errors.deadletterqueue.topic.name", .string, default: "", group: errors,
                displayName: "Dead Letter Queue Topic Name",
                "The topic that gets the records which fail; none without a name."),
            order: 6, width: .medium),
        ShownKey(
            .init(
                "errors.deadletterqueue.topic.replication.factor", .short, default: "3",
                group: errors, displayName: "Dead Letter Queue Topic Replication Factor",
                "Copies of that topic, where the connector creates it."),
            order: 7, width: .medium),
        ShownKey(
            .init(
                "errors.deadletterqueue.context.headers.enable", .boolean, default: "false",
                group: errors, displayName: "Enable Error Context Headers",
                "Whether its records have headers that say what went wrong, and where."),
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
