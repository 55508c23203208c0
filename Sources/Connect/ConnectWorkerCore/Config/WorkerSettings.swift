package import ConnectCore
public import KafkaConfig

/// The settings in a worker's properties file.
public struct WorkerSettings: Sendable {
    /// Whether the worker runs alone or shares connectors with a group.
    public enum Mode: Sendable {
        case standalone
        case distributed

        /// The keys of a worker in this mode.
        package var keys: [PluginKey] {
            let common: [[PluginKey]] = [
                WorkerSettings.keys, WorkerSettings.restSecurityKeys, CrossOriginPolicy.keys,
                ClientOverridePolicy.keys, WorkerSettings.pluginKeys, WorkerSettings.clientKeys,
            ]
            return common.flatMap { $0 }
                + (self == .standalone ? Self.standaloneKeys : Self.clusterKeys)
        }
    }

    private static let keys: [PluginKey] = [
        .init(
            required: "bootstrap.servers", .list, allowed: .list(of: [], allowsEmpty: false),
            "The host:port pairs used for the initial connection to the Kafka cluster."),
        .init(
            required: "key.converter", .class,
            "The default converter for record keys. A connector can override it."),
        .init(
            required: "value.converter", .class,
            "The default converter for record values. A connector can override it."),
        .init(
            "offset.flush.interval.ms", .long, default: "60000", allowed: .atLeast(1),
            "The interval in milliseconds at which task offsets are committed."),
        .init(
            "offset.flush.timeout.ms", .long, default: "5000", allowed: .atLeast(0),
            "The maximum time in milliseconds that a stopping task waits for Kafka to acknowledge "
                + "its outstanding records."
        ),
        .init(
            "task.shutdown.graceful.timeout.ms", .long, default: "5000", allowed: .atLeast(0),
            "The maximum time in milliseconds to wait for tasks to stop before they "
                + "are abandoned."),
        .init(
            "listeners", .list, default: "http://localhost:8083",
            allowed: .list(of: [], allowsEmpty: false),
            "The URLs on which the REST API listens."),
        .init(
            "rest.advertised.host.name", .string, default: nil,
            "The host name that the worker advertises to other workers and in status responses."),
        .init(
            "rest.advertised.port", .int, default: nil,
            "The port that the worker advertises to other workers and in status responses."),
        .init(
            "rest.advertised.listener", .string, default: nil,
            allowed: .oneOfIgnoringCase(["HTTP", "HTTPS"]),
            "The protocol of the listener that other workers connect to. Defaults to http if there "
                + "is an HTTP listener."
        ),
        .init(
            "ssl.client.auth", .string, default: "none",
            allowed: .oneOf(["required", "requested", "none"]),
            "Whether HTTPS clients of the REST API must present a certificate."),
        .init(
            "topic.creation.enable", .boolean, default: "true",
            "Whether source connectors create topics according to their "
                + "topic.creation.* settings."),
        .init(
            "topic.tracking.enable", .boolean, default: "true",
            "Whether the worker tracks the topics that each connector uses."),
        .init(
            "topic.tracking.allow.reset", .boolean, default: "true",
            "Whether a connector's tracked topics can be reset through the REST API."),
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
        let keys = mode.keys
        values = try PluginConfig(properties, keys)
        unused = properties.keys.filter { keys.key(for: $0) == nil }.sorted()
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
