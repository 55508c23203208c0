import KafkaConfig
import KafkaProtocol
import KafkaWire

/// A topic in which a coordinator stores its state. It is created on first use, according to the
/// broker's configs.
public enum InternalTopic: CaseIterable, Sendable {
    /// `__consumer_offsets`
    case groups
    /// `__transaction_state`
    case transactions
    /// `__share_group_state`
    case shareGroups

    /// Creates the topic with that name, or returns `nil` if it is not internal.
    public init?(named name: String) {
        guard let topic = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = topic
    }

    public var name: String {
        switch self {
        case .groups: TopicName.consumerOffsets
        case .transactions: TopicName.transactionState
        case .shareGroups: TopicName.shareGroupState
        }
    }

    /// The broker configs of an internal topic.
    fileprivate struct Keys {
        let partitions: ConfigKey<Int64>
        let replicationFactor: ConfigKey<Int64>
        let segmentBytes: ConfigKey<Int64>
        let minISR: ConfigKey<Int64>?
    }

    fileprivate var keys: Keys {
        switch self {
        case .groups:
            Keys(
                partitions: .offsetsTopicNumPartitions,
                replicationFactor: .offsetsTopicReplicationFactor,
                segmentBytes: .offsetsTopicSegmentBytes, minISR: nil)
        case .transactions:
            Keys(
                partitions: .transactionStateLogNumPartitions,
                replicationFactor: .transactionStateLogReplicationFactor,
                segmentBytes: .transactionStateLogSegmentBytes, minISR: .transactionStateLogMinISR)
        case .shareGroups:
            Keys(
                partitions: .shareCoordinatorStateTopicNumPartitions,
                replicationFactor: .shareCoordinatorStateTopicReplicationFactor,
                segmentBytes: .shareCoordinatorStateTopicSegmentBytes,
                minISR: .shareCoordinatorStateTopicMinISR)
        }
    }
}

extension ConfigKey<Int64> {
    /// The feature whose maximum version is a broker's configured value of this key.
    fileprivate var feature: String { "martlet." + name }
}

extension Controller {
    /// The supported features with which a broker registers its configured replication of internal
    /// topics. These are broker configs, but the controller adds the replicas. Never finalized.
    package var internalTopicFeatures: [(name: String, min: Int16, max: Int16)] {
        var features: [(name: String, min: Int16, max: Int16)] = []
        for topic in InternalTopic.allCases {
            for case let key? in [topic.keys.replicationFactor, topic.keys.minISR] {
                guard let value = ownValue(key) else { continue }
                features.append((key.feature, 0, Int16(clamping: value)))
            }
        }
        return features
    }

    /// Returns the value that this node's configuration sets, if the node is a broker.
    private func ownValue(_ key: ConfigKey<Int64>) -> Int? {
        guard let value = settings.staticConfigs.numberIfSet(key),
            settings.staticConfigs.listIfSet(.processRoles)?.contains("broker") != false
        else { return nil }
        return Int(value)
    }

    /// Returns the value that this broker sets, or else the highest that a broker has registered.
    private func configured(_ key: ConfigKey<Int64>) -> Int? {
        ownValue(key)
            ?? image.brokers.maxVersion(of: key.feature).map { max(1, Int($0)) }
    }

    private func number(_ key: ConfigKey<Int64>) -> Int {
        configured(key) ?? Int(brokerConfigs.number(key))
    }

    /// Returns the topic's partition count, or the configured count if it does not exist yet.
    public func partitionCount(of topic: InternalTopic) -> Int32 {
        let count = image.topics[topic.name]?.partitions.count ?? 0
        return Int32(clamping: count > 0 ? count : number(topic.keys.partitions))
    }

    /// Returns whether the topic's replication factor is explicitly configured on a broker.
    ///
    /// If so, the topic is created with that factor or not at all, as in Kafka. Otherwise it is
    /// created on the available brokers and gains replicas as others join (`growInternalTopics`).
    func isReplicationConfigured(of topic: InternalTopic) -> Bool {
        configured(topic.keys.replicationFactor) != nil
    }

    /// Returns the topic's replication factor in a cluster of `brokers` brokers.
    func replicationFactor(of topic: InternalTopic, brokers: Int) -> Int {
        let factor = number(topic.keys.replicationFactor)
        return isReplicationConfigured(of: topic) ? factor : min(factor, max(1, brokers))
    }

    /// Returns the topic's `min.insync.replicas` for a replica count, or `nil` if it uses the
    /// broker default.
    func minInSyncReplicas(of topic: InternalTopic, replicas: Int) -> Int? {
        topic.keys.minISR.map { min(number($0), replicas) }
    }

    /// Returns the CreateTopics entry with which this broker auto-creates a topic. As in Kafka, the
    /// controller's defaults apply only where the broker's configuration sets none.
    package func autoCreation(of name: String) -> CreateTopicsRequest.CreatableTopic {
        if let topic = InternalTopic(named: name) { return creation(of: topic) }
        let own = settings.staticConfigs
        return .init(
            name: name, numPartitions: Int32(clamping: own.numberIfSet(.numPartitions) ?? -1),
            replicationFactor: Int16(clamping: own.numberIfSet(.defaultReplicationFactor) ?? -1))
    }

    /// Returns the CreateTopics entry for the topic, with the configs that Kafka uses.
    public func creation(of topic: InternalTopic) -> CreateTopicsRequest.CreatableTopic {
        let factor = replicationFactor(of: topic, brokers: image.brokers.unfencedCount)
        // Use `internal.segment.bytes` for a small size: the topic config `segment.bytes` has a
        // minimum that the broker configs for internal topics do not have.
        let segmentBytes = number(topic.keys.segmentBytes)
        let isSmall = TopicConfigs.definition("segment.bytes")?.allows(Int64(segmentBytes)) == false
        var configs = [
            ("cleanup.policy", topic == .shareGroups ? "delete" : "compact"),
            (isSmall ? "internal.segment.bytes" : "segment.bytes", "\(segmentBytes)"),
            ("compression.type", topic == .transactions ? "uncompressed" : "producer"),
        ]
        if topic == .transactions { configs.append(("unclean.leader.election.enable", "false")) }
        if topic == .shareGroups { configs.append(("retention.ms", "-1")) }
        if let minimum = minInSyncReplicas(of: topic, replicas: factor) {
            configs.append(("min.insync.replicas", "\(minimum)"))
        }
        return .init(
            name: topic.name, numPartitions: partitionCount(of: topic),
            replicationFactor: Int16(clamping: factor),
            configs: configs.map { .init(name: $0.0, value: $0.1) })
    }
}
