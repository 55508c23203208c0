import KafkaProtocol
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

    /// Applies the leading records in place, as long as they change only the leaders and ISRs of
    /// this topic's partitions and elect no unclean leader.
    ///
    /// - Returns: The partition number of each record that was applied.
    mutating func applyInline(_ records: ArraySlice<MetadataRecord>) -> [Int32] {
        var numbers: [Int32] = []
        var counts = leaders
        for index in records.indices {
            guard case .partitionChangeRecord(let change) = records[index], change.topicID == id
            else { break }
            let isApplied = partitions.update(change.partitionID) { partition in
                guard !partition.isUncleanElection(of: change.leader) else { return false }
                counts.count(partition, as: -1)
                let isApplied = partition.applyInline(change)
                counts.count(partition, as: 1)
                return isApplied
            }
            guard isApplied else { break }
            numbers.append(change.partitionID)
        }
        leaders = counts
        return numbers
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
        guard let old, old.isUncleanElection(of: new.leader) else { return false }
        // A leader that is being removed can add its successor to the ISR in the same record.
        return new.isRecovering || !old.lists.removing.contains(old.leader)
    }
}

/// The numbers of partitions that may need an election, or whose replicas are changing.
public struct LeaderCounts: Equatable, Sendable {
    /// The number of partitions without a leader.
    public private(set) var leaderless = 0
    /// The number of partitions that their preferred leader does not lead.
    public private(set) var imbalanced = 0
    /// The number of partitions that are being reassigned.
    package private(set) var reassigning = 0

    mutating func apply(_ transition: PartitionTransition) {
        if let old = transition.old { count(old, as: -1) }
        count(transition.new, as: 1)
    }

    mutating func add(_ other: LeaderCounts) {
        leaderless += other.leaderless
        imbalanced += other.imbalanced
        reassigning += other.reassigning
    }

    mutating func subtract(_ other: LeaderCounts) {
        leaderless -= other.leaderless
        imbalanced -= other.imbalanced
        reassigning -= other.reassigning
    }

    fileprivate mutating func count(_ partition: PartitionImage, as step: Int) {
        if partition.leader == PartitionImage.noLeader { leaderless += step }
        if partition.leader != partition.preferredLeader { imbalanced += step }
        if partition.isReassigning { reassigning += step }
    }
}
