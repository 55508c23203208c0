public import KafkaWire

/// Follower events about fetching from leaders.
public enum ReplicationEvent: Sendable {
    case fetchFailed(leader: Int32, partitions: Int, reason: String)
    case fetchResumed(leader: Int32)
    case cannotFollow(TopicPartition, leader: Int32, reason: String)

    var message: EventMessage {
        switch self {
        case .fetchFailed(let leader, let partitions, let reason):
            EventMessage(
                "fetch-failed", .replication, .warn,
                "fetch from broker \(leader) failed (\(partitions) partitions), retrying: "
                    + reason,
                [("leader", "\(leader)"), ("partitions", "\(partitions)"), ("reason", reason)])
        case .fetchResumed(let leader):
            EventMessage(
                "fetch-resumed", .replication, .info, "resumed fetching from broker \(leader)",
                [("leader", "\(leader)")])
        case .cannotFollow(let partition, let leader, let reason):
            EventMessage(
                "replica-cannot-follow", .replication, .warn,
                "cannot replicate \(partition) from broker \(leader), retrying: \(reason)",
                [("partition", "\(partition)"), ("leader", "\(leader)"), ("reason", reason)])
        }
    }
}
