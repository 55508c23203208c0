import KafkaWire

/// Partitions by topic id. Each list is sorted and non-empty.
typealias PartitionsByTopic = [KafkaUUID: [Int32]]

/// The input of an assignor: the group's members and the partitions to assign.
struct AssignmentTask {
    struct Member {
        var id: String
        var instanceID: String?
        /// The existing topics that the member subscribes to, sorted.
        var topics: [KafkaUUID]
        /// The member's previous target assignment.
        var previous: PartitionsByTopic
    }
    /// The members, sorted by id.
    var members: [Member]
    /// The number of partitions of each topic that a member is subscribed to.
    var partitionCounts: [KafkaUUID: Int32]

    /// Whether all members are subscribed to the same topics.
    var isHomogeneous: Bool {
        guard let first = members.first else { return true }
        return members.allSatisfy { $0.topics == first.topics }
    }
}

/// A server-side assignor (KIP-848), which assigns each partition of a subscribed topic to exactly
/// one subscriber.
public enum PartitionAssignor: String, CaseIterable, Sendable {
    /// Balances all partitions evenly, moving as few as possible.
    case uniform
    /// Assigns each member a range of each topic, so that topics of equal size are co-partitioned.
    case range

    /// Returns the partitions of each member, in the order of the task's members.
    func assign(_ task: AssignmentTask) -> [PartitionsByTopic] {
        guard !task.members.isEmpty else { return [] }
        switch self {
        case .uniform where task.isHomogeneous: return HomogeneousUniformAssignor(task).assign()
        case .uniform: return HeterogeneousUniformAssignor(task).assign()
        case .range: return RangeAssignor(task).assign()
        }
    }
}
