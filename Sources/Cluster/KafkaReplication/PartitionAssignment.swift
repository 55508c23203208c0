public import KafkaWire

/// The state of one partition in the cluster metadata.
public struct PartitionAssignment: Equatable, Sendable {
    /// The leader's broker id, or `none` while the partition has no leader.
    public var leader: BrokerID
    public var leaderEpoch: LeaderEpoch
    /// Incremented by each change to the partition.
    public var partitionEpoch: Int32
    /// The assigned replicas, the preferred leader first.
    public var replicas: [BrokerID]
    /// The in-sync replicas, which have every committed record.
    public var isr: [BrokerID]

    public init(
        leader: BrokerID, leaderEpoch: LeaderEpoch, partitionEpoch: Int32, replicas: [BrokerID],
        isr: [BrokerID]
    ) {
        self.leader = leader
        self.leaderEpoch = leaderEpoch
        self.partitionEpoch = partitionEpoch
        self.replicas = replicas
        self.isr = isr
    }
}

/// An ISR that a leader proposes to the controller (AlterPartition, KIP-497).
public struct IsrProposal: Equatable, Sendable {
    /// An ISR member with the broker epoch from its fetch. The epoch is -1 if unknown, as for the
    /// leader itself.
    public struct Member: Equatable, Sendable {
        public var broker: BrokerID
        public var brokerEpoch: Int64
        public init(broker: BrokerID, brokerEpoch: Int64) {
            self.broker = broker
            self.brokerEpoch = brokerEpoch
        }
    }
    public var topicID: KafkaUUID
    public var partition: Int32
    public var leaderEpoch: LeaderEpoch
    public var partitionEpoch: Int32
    public var isr: [Member]

    public init(
        topicID: KafkaUUID, partition: Int32, leaderEpoch: LeaderEpoch, partitionEpoch: Int32,
        isr: [Member]
    ) {
        self.topicID = topicID
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.partitionEpoch = partitionEpoch
        self.isr = isr
    }
}

/// The outcome of an `IsrProposal`.
public enum IsrProposalResult: Equatable, Sendable {
    /// The proposal was accepted, resulting in this partition state.
    case accepted(leaderEpoch: LeaderEpoch, partitionEpoch: Int32, isr: [BrokerID])
    /// The controller's error for the partition, or an error that represents a lost request.
    case refused(KafkaErrorCode)

    /// A Kafka error code (`KafkaError.rawValue`).
    public typealias KafkaErrorCode = Int16
}
