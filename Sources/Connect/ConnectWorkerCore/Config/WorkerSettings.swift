import ConnectCore
public import KafkaConfig

/// The settings in a worker's properties file.
public struct WorkerSettings: Sendable {
    /// Whether the worker runs alone or shares connectors with a group.
    public enum Mode: Sendable {
        case standalone
        case distributed

        var keys: [PluginKey] {
            switch self {
            case .standalone: Self.standaloneKeys
            case .distributed: Self.clusterKeys
            }
        }
    }

    private static let keys: [PluginKey] = [
        .init(
            required: "bootstrap.servers", .list, allowed: .list(of: [], allowsEmpty: false),
            "Brokers to connect to first."),
        .init(
            required: "key.converter", .class, "Converter of keys, where a connector names none."),
        .init(
            required: "value.converter", .class,
            "Converter of values, where a connector names none."),
        .init(
            "offset.flush.interval.ms", .long, default: "60000", allowed: .atLeast(1),
            "Milliseconds from one storing of offsets to the next."),
        .init(
            "offset.flush.timeout.ms", .long, default: "5000", allowed: .atLeast(0),
            "How long a task that ends waits for Kafka to take its last records."),
        .init(
            "task.shutdown.graceful.timeout.ms", .long, default: "5000", allowed: .atLeast(0),
            "How long the worker waits for tasks to end before it goes on without them."),
        .init(
            "listeners", .list, default: "http://localhost:8083",
            allowed: .list(of: [], allowsEmpty: false),
            "Addresses of the REST API."),
        .init(
            "rest.advertised.host.name", .string, default: nil,
            "Host that the worker is known by in states."),
        .init("rest.advertised.port", .int, default: nil, "Port that it is known by."),
        .init(
            "rest.advertised.listener", .string, default: nil,
            allowed: .oneOfIgnoringCase(["HTTP", "HTTPS"]),
            "Which of the listeners other workers use: http, where there is one."),
        .init(
            "ssl.client.auth", .string, default: "none",
            allowed: .oneOf(["required", "requested", "none"]),
            "Whether who uses the REST API by HTTPS has to show a certificate."),
        .init(
            "topic.creation.enable", .boolean, default: "true",
            "Whether sources create topics by their topic.creation rules."),
        .init(
            "topic.tracking.enable", .boolean, default: "true",
            "Whether the worker notes which topics a connector uses."),
        .init(
            "topic.tracking.allow.reset", .boolean, default: "true",
            "Whether those notes can be reset."),
    ]
    /// Kafka keys that are accepted but have no effect in these settings.
    private static let idle: Set<String> = [
        "plugin.path", "plugin.discovery", "client.dns.lookup", "metric.reporters",
        "metrics.num.samples", "metrics.recording.level", "metrics.sample.window.ms",
        "header.converter", "config.providers", "client.id",
        "group.id", "offset.storage.file.filename",
    ]
    private static let prefixes = [
        "key.converter.", "value.converter.", "header.converter.", "config.providers.",
        "producer.", "consumer.", "admin.", "security.", "ssl.", "sasl.", "config.storage.",
        "offset.storage.", "status.storage.", "listeners.https.",
    ]

    /// All properties, with their variables resolved.
    public let properties: [String: String]
    let values: PluginConfig
    /// The unrecognized keys, sorted.
    public let unused: [String]
    /// The client settings that connectors may override.
    public let overridePolicy: ClientOverridePolicy
    /// The headers to add to every REST response.
    public let responseHeaders: [ResponseHeaderRule]

    /// - Throws: `ConfigError` for the first invalid key.
    public init(
        _ properties: [String: String], _ mode: Mode = .standalone
    ) throws(ConfigError) {
        self.properties = properties
        let keys = Self.keys + Self.restSecurityKeys + ClientOverridePolicy.keys + mode.keys
        values = try PluginConfig(properties, keys)
        let known = Set(keys.map(\.definition.name)).union(Self.idle)
        unused = properties.keys.filter { name in
            !known.contains(name) && !Self.prefixes.contains { name.hasPrefix($0) }
        }.sorted()
        overridePolicy = try ClientOverridePolicy(worker: properties)
        responseHeaders = try ResponseHeaderRule.list(values.text(ResponseHeaderRule.key) ?? "")
        try checkInternalRequestsAreSigned()
    }

    public var offsetsFile: String { values.text("offset.storage.file.filename") ?? "" }
    public var flushInterval: Duration { .milliseconds(values.number("offset.flush.interval.ms")) }
    public var flushTimeout: Duration { .milliseconds(values.number("offset.flush.timeout.ms")) }
    public var stopTimeout: Duration {
        .milliseconds(values.number("task.shutdown.graceful.timeout.ms"))
    }
    public var createsTopics: Bool { values.flag("topic.creation.enable") }
    public var tracksTopics: Bool { values.flag("topic.tracking.enable") }
    public var resetsTopics: Bool { values.flag("topic.tracking.allow.reset") }
}
