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

    private static let offsetFlushIntervalMsKey = TypedKey(
        "offset.flush.interval.ms", .long, default: 60_000, allowed: .atLeast(1),
        "The interval in milliseconds at which task offsets are committed.")
    private static let offsetFlushTimeoutMsKey = TypedKey(
        "offset.flush.timeout.ms", .long, default: 5000, allowed: .atLeast(0),
        "The maximum time in milliseconds that a stopping task waits for Kafka to acknowledge "
            + "its outstanding records."
    )
    private static let taskShutdownGracefulTimeoutMsKey = TypedKey(
        "task.shutdown.graceful.timeout.ms", .long, default: 5000, allowed: .atLeast(0),
        "The maximum time in milliseconds to wait for tasks to stop before they "
            + "are abandoned.")
    private static let topicCreationEnableKey = TypedKey(
        "topic.creation.enable", .boolean, default: true,
        "Whether source connectors create topics according to their "
            + "topic.creation.* settings.")
    private static let topicTrackingEnableKey = TypedKey(
        "topic.tracking.enable", .boolean, default: true,
        "Whether the worker tracks the topics that each connector uses.")
    private static let topicTrackingAllowResetKey = TypedKey(
        "topic.tracking.allow.reset", .boolean, default: true,
        "Whether a connector's tracked topics can be reset through the REST API.")

    /// `listeners`
    static let listenersKey = TypedKey(
        "listeners", .list, default: ["http://localhost:8083"],
        allowed: .list(of: [], allowsEmpty: false),
        "The URLs on which the REST API listens.")
    /// `rest.advertised.host.name`
    static let restAdvertisedHostNameKey = TypedKey(
        optional: "rest.advertised.host.name", .string,
        "The host name that the worker advertises to other workers and in status responses.")
    /// `rest.advertised.port`
    static let restAdvertisedPortKey = TypedKey(
        optional: "rest.advertised.port", .int,
        "The port that the worker advertises to other workers and in status responses.")
    /// `rest.advertised.listener`
    static let restAdvertisedListenerKey = TypedKey(
        optional: "rest.advertised.listener", .string,
        allowed: .oneOfIgnoringCase(["HTTP", "HTTPS"]),
        "The protocol of the listener that other workers connect to. Defaults to http if there "
            + "is an HTTP listener."
    )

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
        offsetFlushIntervalMsKey.untyped, offsetFlushTimeoutMsKey.untyped,
        taskShutdownGracefulTimeoutMsKey.untyped, listenersKey.untyped,
        restAdvertisedHostNameKey.untyped, restAdvertisedPortKey.untyped,
        restAdvertisedListenerKey.untyped,
        .init(
            "ssl.client.auth", .string, default: "none",
            allowed: .oneOf(["required", "requested", "none"]),
            "Whether HTTPS clients of the REST API must present a certificate."),
        topicCreationEnableKey.untyped, topicTrackingEnableKey.untyped,
        topicTrackingAllowResetKey.untyped,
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
        responseHeaders = try ResponseHeaderRule.list(values[Self.responseHeadersKey])
        try checkInternalRequestsAreSigned()
    }

    public var offsetsFile: String { values.ifOffered(Mode.offsetsFileKey) ?? "" }
    public var flushInterval: Duration { .milliseconds(values[Self.offsetFlushIntervalMsKey]) }
    public var flushTimeout: Duration { .milliseconds(values[Self.offsetFlushTimeoutMsKey]) }
    public var stopTimeout: Duration {
        .milliseconds(values[Self.taskShutdownGracefulTimeoutMsKey])
    }
    public var createsTopics: Bool { values[Self.topicCreationEnableKey] }
    public var tracksTopics: Bool { values[Self.topicTrackingEnableKey] }
    public var resetsTopics: Bool { values[Self.topicTrackingAllowResetKey] }
}
