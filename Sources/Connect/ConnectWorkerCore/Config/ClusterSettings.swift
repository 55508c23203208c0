import ConnectCore
import KafkaConfig

extension WorkerSettings.Mode {
    /// `offset.storage.file.filename`
    static let offsetsFileKey = TypedKey(
        required: "offset.storage.file.filename", .string, allowed: .nonEmptyString,
        "The file in which source connector offsets are stored.")

    static let standaloneKeys: [PluginKey] =
        [
            offsetsFileKey.untyped,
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

    fileprivate static let groupIDKey = TypedKey(
        required: "group.id", .string, allowed: .nonEmptyString,
        "The id of the Connect cluster that this worker joins. It must differ from all "
            + "consumer group ids."
    )
    fileprivate static let sessionTimeoutMsKey = TypedKey(
        "session.timeout.ms", .int, default: 10_000, allowed: .atLeast(1),
        "The time in milliseconds without a heartbeat after which a worker is removed from "
            + "the group."
    )
    fileprivate static let heartbeatIntervalMsKey = TypedKey(
        "heartbeat.interval.ms", .int, default: 3000, allowed: .atLeast(1),
        "The interval in milliseconds between heartbeats to the group coordinator.")
    fileprivate static let rebalanceTimeoutMsKey = TypedKey(
        "rebalance.timeout.ms", .int, default: 60_000, allowed: .atLeast(1),
        "The maximum time in milliseconds for each worker to stop its revoked tasks and "
            + "rejoin during a rebalance."
    )
    fileprivate static let scheduledRebalanceMaxDelayMsKey = TypedKey(
        "scheduled.rebalance.max.delay.ms", .int, default: 300_000, allowed: .atLeast(0),
        "The maximum time in milliseconds to wait for a departed worker to return before "
            + "its connectors and tasks are reassigned."
    )
    fileprivate static let workerSyncTimeoutMsKey = TypedKey(
        "worker.sync.timeout.ms", .int, default: 3000, allowed: .atLeast(0),
        "The maximum time in milliseconds that the leader waits to read to the end of the "
            + "config topic."
    )
    fileprivate static let interWorkerKeyTTLMsKey = TypedKey(
        "inter.worker.key.ttl.ms", .int, default: 3_600_000, allowed: .atLeast(1),
        "The lifetime in milliseconds of the session key with which workers sign internal "
            + "requests."
    )
    fileprivate static let interWorkerKeySizeKey = TypedKey(
        "inter.worker.key.size", .int, default: 256, allowed: .between(40, 65_536),
        "The size in bits of the session key that signs internal requests.")
    fileprivate static let topicCreationKey = TypedKey(
        StorageTopic.creationKey, .boolean, default: true,
        "Whether to create missing internal topics, including the offsets topics of "
            + "connectors. If false, a missing topic is an error."
    )
    /// `connect.protocol`
    static let connectProtocolKey = TypedKey(
        "connect.protocol", .string, default: "sessioned",
        allowed: .oneOf(["eager", "compatible", "sessioned"]),
        "The rebalance protocol. All workers of the cluster must support it.")
    /// `exactly.once.source.support`. Standalone workers declare it with only its default.
    static let exactlyOnceKey = TypedKey(
        ExactlyOnceSources.key, .choice(ExactlyOnceSources.self), default: .disabled,
        "Whether source connectors write with exactly-once semantics. To turn it on in a "
            + "running cluster, set all workers to preparing, then to enabled."
    )

    static let clusterKeys: [PluginKey] =
        [
            groupIDKey.untyped, sessionTimeoutMsKey.untyped, heartbeatIntervalMsKey.untyped,
            rebalanceTimeoutMsKey.untyped, scheduledRebalanceMaxDelayMsKey.untyped,
            workerSyncTimeoutMsKey.untyped, connectProtocolKey.untyped,
            interWorkerKeyTTLMsKey.untyped, interWorkerKeySizeKey.untyped,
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
            exactlyOnceKey.untyped, topicCreationKey.untyped,
            .irrelevant(
                "worker.unsync.backoff.ms",
                "A worker that is behind the config topic rejoins when "
                    + "it has caught up."),
            .irrelevant("offset.storage.file.filename", "Only standalone workers use it."),
        ] + ["config", "offset", "status"].flatMap { StorageTopicKeys($0).all }
}

/// The keys of one internal topic.
private struct StorageTopicKeys {
    let prefix: String
    let topic: TypedKey<String>
    let replicationFactor: TypedKey<Int64>
    /// Nil for the config topic, which has one partition.
    let partitions: TypedKey<Int64>?
    private let configs: PluginKey

    /// - Parameter kind: `config`, `offset` or `status`.
    init(_ kind: String) {
        let prefix = "\(kind).storage."
        self.prefix = prefix
        topic = TypedKey(
            required: "\(prefix)topic", .string, allowed: .nonEmptyString,
            "The topic that stores the cluster's \(kind) data. It is created if it does not exist.")
        replicationFactor = TypedKey(
            "\(prefix)replication.factor", .int, default: 3, allowed: .atLeast(-1),
            "The replication factor used to create the \(kind) topic; -1 for the broker's default.")
        configs = PluginKey(
            "\(prefix)*", .string, default: nil,
            "The topic configs used to create the \(kind) topic.")
        let defaultPartitions: [String: Int64] = ["offset": 25, "status": 5]
        partitions = defaultPartitions[kind].map {
            TypedKey(
                "\(prefix)partitions", .int, default: $0, allowed: .atLeast(-1),
                "The number of partitions used to create the \(kind) topic; -1 for the broker's "
                    + "default.")
        }
    }

    var all: [PluginKey] {
        [topic.untyped, replicationFactor.untyped, configs, partitions?.untyped].compactMap { $0 }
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
    public var groupID: String {
        values.ifOffered(Mode.groupIDKey) ?? Mode.groupIDKey.verbatim(in: properties)
    }
    public var sessionTimeout: Duration { .milliseconds(values[Mode.sessionTimeoutMsKey]) }
    public var heartbeatInterval: Duration {
        .milliseconds(values[Mode.heartbeatIntervalMsKey])
    }
    public var rebalanceTimeout: Duration { .milliseconds(values[Mode.rebalanceTimeoutMsKey]) }
    public var maxDelay: Duration {
        .milliseconds(values[Mode.scheduledRebalanceMaxDelayMsKey])
    }
    public var syncTimeout: Duration { .milliseconds(values[Mode.workerSyncTimeoutMsKey]) }
    public var keyLifetime: Duration { .milliseconds(values[Mode.interWorkerKeyTTLMsKey]) }
    /// The length in bytes of the session key with which workers sign their requests.
    public var keyLength: Int { Int(values[Mode.interWorkerKeySizeKey] + 7) / 8 }
    /// Whether workers sign their requests to each other.
    public var signsRequests: Bool { workerProtocol == .sessioned }
    package var workerProtocol: WorkerProtocol {
        values.ifOffered(Mode.connectProtocolKey).flatMap(WorkerProtocol.init(rawValue:))
            ?? .sessioned
    }

    /// Returns the topic configured by `config.storage.*`, `offset.storage.*` or
    /// `status.storage.*`.
    public func storageTopic(_ kind: String) -> StorageTopic {
        let keys = StorageTopicKeys(kind)
        var configs = properties.under(keys.prefix)
        for own in ["topic", "partitions", "replication.factor", "file.filename"] {
            configs[own] = nil
        }
        configs["cleanup.policy"] = "compact"
        let partitions = keys.partitions.map { values[$0] } ?? 1
        let replicationFactor = values[keys.replicationFactor]
        var topic = StorageTopic(
            name: values[keys.topic],
            partitions: partitions == -1 ? nil : Int32(clamping: partitions),
            replicationFactor: replicationFactor == -1 ? nil : Int16(clamping: replicationFactor),
            configs: configs,
            replicationFactorKey: keys.replicationFactor.name)
        topic.isCreated = values[Mode.topicCreationKey]
        return topic
    }
}
