public import KafkaWire

/// Follower events about fetching from leaders.
public enum ReplicationEvent: Sendable {
    case fetchFailed(leader: Int32, partitions: Int, reason: String)
    case fetchResumed(leader: Int32)
    case cannotFollow(TopicPartition, leader: Int32, reason: String)

    var words: EventWords {
        switch self {
        case .fetchFailed(let leader, let partitions, let reason):
            EventWords(
                "fetch-failed", .replication, .warn,
                "fetch from broker \(leader) failed (\(partitions) partitions), retrying: \(reason)",
                [("leader", "\(leader)"), ("partitions", "\(partitions)"), ("reason", reason)])
        case .fetchResumed(let leader):
            EventWords(
                "fetch-resumed", .replication, .info, "resumed fetching from broker \(leader)",
                [("leader", "\(leader)")])
        case .cannotFollow(let partition, let leader, let reason):
            EventWords(
                "replica-cannot-follow", .replication, .warn,
                "cannot replicate \(partition) from broker \(leader), retrying: \(reason)",
                [("partition", "\(partition)"), ("leader", "\(leader)"), ("reason", reason)])
        }
    }
}
