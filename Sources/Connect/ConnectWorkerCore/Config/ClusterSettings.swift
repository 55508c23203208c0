import ConnectCore
import KafkaConfig

extension WorkerSettings.Mode {
    static let standaloneKeys: [PluginKey] =
        [
            .init(
                required: "offset.storage.file.filename", .string, allowed: .nonEmptyString,
                "The file in which source connector offsets are stored."),
            .init(
                ExactlyOnceSources.key, .string, default: "disabled",
                check: { value in
                    (value.text ?? "").lowercased() == "disabled"
                        ? nil
                        : "Standalone workers cannot provide exactly-once semantics: use "
                            + "connect-distributed, or leave it disabled"
                },
                "Must be disabled: standalone workers do not support exactly-once source connectors."
            ),
        ]
        + ["group.id", "config.storage.*", "offset.storage.*", "status.storage.*"].map {
            PluginKey.irrelevant($0, "Only distributed workers use it.")
        }

    private static let signatureAlgorithm = "HmacSHA256"

    static let clusterKeys: [PluginKey] =
        [
            .init(
                required: "group.id", .string, allowed: .nonEmptyString,
                "The id of the Connect cluster that this worker joins. It must differ from all "
                    + "consumer group ids."
            ),
            .init(
                "session.timeout.ms", .int, default: "10000", allowed: .atLeast(1),
                "The time in milliseconds without a heartbeat after which a worker is removed from "
                    + "the group."
            ),
            .init(
                "heartbeat.interval.ms", .int, default: "3000", allowed: .atLeast(1),
                "The interval in milliseconds between heartbeats to the group coordinator."),
            .init(
                "rebalance.timeout.ms", .int, default: "60000", allowed: .atLeast(1),
                "The maximum time in milliseconds for each worker to stop its revoked tasks and "
                    + "rejoin during a rebalance."
            ),
            .init(
                "scheduled.rebalance.max.delay.ms", .int, default: "300000", allowed: .atLeast(0),
                "The maximum time in milliseconds to wait for a departed worker to return before "
                    + "its connectors and tasks are reassigned."
            ),
            .init(
                "worker.sync.timeout.ms", .int, default: "3000", allowed: .atLeast(0),
                "The maximum time in milliseconds that the leader waits to read to the end of the "
                    + "config topic."
            ),
            .init(
                "connect.protocol", .string, default: "sessioned",
                allowed: .oneOf(["eager", "compatible", "sessioned"]),
                "The rebalance protocol. All workers of the cluster must support it."),
            .init(
                "inter.worker.key.ttl.ms", .int, default: "3600000", allowed: .atLeast(1),
                "The lifetime in milliseconds of the session key with which workers sign internal "
                    + "requests."
            ),
            .init(
                "inter.worker.key.size", .int, default: "256", allowed: .between(40, 65_536),
                "The size in bits of the session key that signs internal requests."),
            .init(
                "inter.worker.key.generation.algorithm", .string, default: signatureAlgorithm,
                allowed: .oneOf([signatureAlgorithm]),
                "The algorithm used to generate the session key that signs internal requests."),
            .init(
                "inter.worker.signature.algorithm", .string, default: signatureAlgorithm,
                allowed: .oneOf([signatureAlgorithm]),
                "The algorithm used to sign internal requests."),
            .init(
                "inter.worker.verification.algorithms", .list, default: signatureAlgorithm,
                check: { value in
                    value.list?.contains(signatureAlgorithm) == true
                        ? nil : "Must include \(signatureAlgorithm), the only supported algorithm"
                }, "The signature algorithms that are accepted for internal requests."),
            .init(
                ExactlyOnceSources.key, .string, default: "disabled",
                allowed: .oneOfIgnoringCase(
                    ExactlyOnceSources.allCases.map { $0.rawValue.uppercased() }),
                "Whether source connectors write with exactly-once semantics. To turn it on in a "
                    + "running cluster, set all workers to preparing, then to enabled."
            ),
            .init(
                StorageTopic.creationKey, .boolean, default: "true",
                "Whether to create missing internal topics, including the offsets topics of "
                    + "connectors. If false, a missing topic is an error."
            ),
            .irrelevant(
                "worker.unsync.backoff.ms",
                "A worker that is behind the config topic rejoins when "
                    + "it has caught up."),
            .irrelevant("offset.storage.file.filename", "Only standalone workers use it."),
        ] + topic("config", partitions: nil) + topic("offset", partitions: "25")
        + topic("status", partitions: "5")

    private static func topic(_ name: String, partitions: String?) -> [PluginKey] {
        let prefix = "\(name).storage."
        let common: [PluginKey] = [
            .init(
                required: "\(prefix)topic", .string, allowed: .nonEmptyString,
                "The topic that stores the cluster's \(name) data. It is created if it does not "
                    + "exist."
            ),
            .init(
                "\(prefix)replication.factor", .int, default: "3", allowed: .atLeast(-1),
                "The replication factor used to create the \(name) topic; -1 for the broker's "
                    + "default."
            ),
            .init(
                "\(prefix)*", .string, default: nil,
                "The topic configs used to create the \(name) topic."),
        ]
        guard let partitions else { return common }
        return common + [
            .init(
                "\(prefix)partitions", .int, default: partitions, allowed: .atLeast(-1),
                "The number of partitions used to create the \(name) topic; -1 for the broker's "
                    + "default."
            )
        ]
    }
}

/// An internal topic that stores state shared by a group's workers.
public struct StorageTopic: Sendable, Equatable {
    public var name: String
    /// The partition count, or nil for the broker's default. The same applies to
    /// `replicationFactor`.
    public let partitions: Int32?
    public let replicationFactor: Int16?
    /// The topic configs to create it with.
    public let configs: [String: String]
    /// The config key that sets the replication factor.
    public let replicationFactorKey: String
    /// Whether the topic is created if it does not exist.
    package var isCreated = true

    /// The worker config key that sets `isCreated`.
    package static let creationKey = "internal.topics.automatic.creation.enable"

    public init(
        name: String, partitions: Int32?, replicationFactor: Int16?, configs: [String: String],
        replicationFactorKey: String
    ) {
        self.replicationFactorKey = replicationFactorKey
        self.name = name
        self.partitions = partitions
        self.replicationFactor = replicationFactor
        self.configs = configs
    }
}

extension WorkerSettings {
    public var groupID: String { values.text("group.id") ?? properties["group.id"] ?? "" }
    public var sessionTimeout: Duration { .milliseconds(values.number("session.timeout.ms")) }
    public var heartbeatInterval: Duration {
        .milliseconds(values.number("heartbeat.interval.ms"))
    }
    public var rebalanceTimeout: Duration { .milliseconds(values.number("rebalance.timeout.ms")) }
    public var maxDelay: Duration {
        .milliseconds(values.number("scheduled.rebalance.max.delay.ms"))
    }
    public var syncTimeout: Duration { .milliseconds(values.number("worker.sync.timeout.ms")) }
    public var keyLifetime: Duration { .milliseconds(values.number("inter.worker.key.ttl.ms")) }
    /// The length in bytes of the session key with which workers sign their requests.
    public var keyLength: Int { Int(values.number("inter.worker.key.size") + 7) / 8 }
    /// Whether workers sign their requests to each other.
    public var signsRequests: Bool { workerProtocol == .sessioned }
    package var workerProtocol: WorkerProtocol {
        values.text("connect.protocol").flatMap(WorkerProtocol.init(rawValue:)) ?? .sessioned
    }

    /// Returns the topic configured by `config.storage.*`, `offset.storage.*` or
    /// `status.storage.*`.
    public func storageTopic(_ kind: String) -> StorageTopic {
        let prefix = "\(kind).storage."
        var configs = properties.under(prefix)
        for own in ["topic", "partitions", "replication.factor", "file.filename"] {
            configs[own] = nil
        }
        configs["cleanup.policy"] = "compact"
        let partitions = kind == "config" ? 1 : values.number("\(prefix)partitions")
        let replicationFactor = values.number("\(prefix)replication.factor")
        var topic = StorageTopic(
            name: values.text("\(prefix)topic") ?? "",
            partitions: partitions == -1 ? nil : Int32(clamping: partitions),
            replicationFactor: replicationFactor == -1 ? nil : Int16(clamping: replicationFactor),
            configs: configs,
            replicationFactorKey: "\(prefix)replication.factor")
        topic.isCreated = values.value(StorageTopic.creationKey) != .boolean(false)
        return topic
    }
}
