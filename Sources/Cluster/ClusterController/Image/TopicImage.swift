import KafkaWire

/// One topic with its partitions.
public struct TopicImage: Equatable, Sendable {
    public let name: String
    public let id: KafkaUUID
    /// The partitions in ascending order. A complete topic has 0, 1, 2, … without gaps.
    public private(set) var partitions: PartitionList = []
    /// The numbers of this topic's partitions that may need an election.
    private(set) var leaders = LeaderCounts()

    init(name: String, id: KafkaUUID) {
        self.name = name
        self.id = id
    }

    /// The partition with this number, or `nil`.
    public subscript(partition: Int32) -> PartitionImage? { partitions.partition(partition) }

    /// Adds a partition, or replaces the one with its number.
    mutating func put(_ partition: PartitionImage) -> PartitionTransition {
        let transition = PartitionTransition(old: partitions.put(partition), new: partition)
        leaders.apply(transition)
        return transition
    }
}

/// The state of a partition before and after a record.
struct PartitionTransition {
    /// `nil` if the record added the partition.
    let old: PartitionImage?
    let new: PartitionImage

    /// Whether the partition was added, or has other replicas than before.
    var changesReplicas: Bool { old?.lists.hasSameReplicas(as: new.lists) != true }

    /// Whether a leader was elected that is not known to have all committed records.
    var isUncleanElection: Bool {
        guard let old, new.leader != old.leader, new.leader != PartitionImage.noLeader else {
            return false
        }
        return !old.lists.isr.contains(new.leader) && !old.lists.eligible.contains(new.leader)
    }
}

/// The numbers of partitions that may need an election.
public struct LeaderCounts: Equatable, Sendable {
    /// The number of partitions without a leader.
    public private(set) var leaderless = 0
    /// The number of partitions that their preferred leader does not lead.
    public private(set) var imbalanced = 0

    mutating func apply(_ transition: PartitionTransition) {
        if let old = transition.old { count(old, as: -1) }
        count(transition.new, as: 1)
    }

    mutating func subtract(_ other: LeaderCounts) {
        leaderless -= other.leaderless
        imbalanced -= other.imbalanced
    }

    private mutating func count(_ partition: PartitionImage, as step: Int) {
        if partition.leader == PartitionImage.noLeader { leaderless += step }
        if partition.leader != partition.preferredLeader { imbalanced += step }
    }
}
