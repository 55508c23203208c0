public import KafkaWire

/// Follower events about fetching from leaders.
public enum ReplicationEvent: Sendable {
    case fetchFailed(leader: Int32, partitions: Int, reason: String)
    case fetchResumed(leader: Int32)
    case cannotFollow(TopicPartition, leader: Int32, reason: String)
    /// A follower has restarted its log after records that are in the remote store.
    case rebuilt(TopicPartition, offset: Offset, logStartOffset: Offset)
    /// The ISR of a partition that this broker leads has lost replicas.
    ///
    /// - Parameter isLagging: whether one of them is still running, and so was too slow.
    case isrShrank(TopicPartition, from: [Int32], to: [Int32], isLagging: Bool)
    case isrExpanded(TopicPartition, from: [Int32], to: [Int32])
    /// A follower has moved records that its leader lacks to the directory `kept`.
    case recordsSetAside(
        TopicPartition, leader: Int32, offsets: Range<Offset>, highWatermark: Offset, kept: String)
    /// A follower copies a compacted log again, and has moved its old one to `kept` or deleted it.
    case outdated(TopicPartition, leader: Int32, kept: String?)
    /// A replica has violated an invariant and is offline.
    case inconsistent(TopicPartition, reason: String)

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
        case .rebuilt(let partition, let offset, let start):
            EventMessage(
                "replica-rebuilt", .replication, .info,
                "replicating \(partition) from offset \(offset); the records from offset \(start) "
                    + "are in the remote store",
                [("partition", "\(partition)"), ("offset", "\(offset)"), ("start", "\(start)")])
        case .recordsSetAside(let partition, let leader, let offsets, let highWatermark, let kept):
            Self.setAsideMessage(partition, leader, offsets, highWatermark, kept)
        case .outdated(let partition, let leader, let kept):
            Self.outdatedMessage(partition, leader, kept)
        case .inconsistent(let partition, let reason):
            EventMessage(
                "replica-inconsistent", .replication, .error,
                "this replica of \(partition) is offline, because \(reason). Let an intact replica "
                    + "lead and replace this one",
                [("partition", "\(partition)"), ("reason", reason)])
        case .isrShrank(let partition, let old, let new, let isLagging):
            Self.isrMessage(
                "isr-shrank", isLagging ? .warn : .info, partition, "shrank", old, new,
                isLagging ? ", because a follower lagged or withdrew; check its log" : "")
        case .isrExpanded(let partition, let old, let new):
            Self.isrMessage("isr-expanded", .info, partition, "expanded", old, new, "")
        }
    }

    private static func setAsideMessage(
        _ partition: TopicPartition, _ leader: Int32, _ offsets: Range<Offset>,
        _ highWatermark: Offset, _ kept: String
    ) -> EventMessage {
        let start = offsets.lowerBound
        let end = offsets.upperBound
        let isCommitted = start < highWatermark
        let state =
            isCommitted
            ? "Those below offset \(highWatermark) were committed"
            : "If the election was unclean, they may have been committed"
        return EventMessage(
            "records-set-aside", .replication, isCommitted ? .error : .warn,
            "truncated \(partition) from offset \(end) to \(start), because its leader, broker "
                + "\(leader), lacks these records or has others. \(state). They were set aside in "
                + "\(kept): export or remove them with martlet set-aside",
            [
                ("partition", "\(partition)"), ("start", "\(start)"), ("end", "\(end)"),
                ("kept", kept),
            ]
        ).unlimited
    }

    private static func outdatedMessage(
        _ partition: TopicPartition, _ leader: Int32, _ kept: String?
    ) -> EventMessage {
        let oldLog = kept.map {
            ". The old log is in \($0): remove it with martlet set-aside once this one is in sync"
        }
        return EventMessage(
            "replica-outdated", .replication, .warn,
            "copying \(partition) again from broker \(leader), whose compaction may have removed "
                + "tombstones or transaction markers that this replica lacks\(oldLog ?? "")",
            [("partition", "\(partition)"), ("leader", "\(leader)")]
                + (kept.map { [("kept", $0)] } ?? [])
        ).unlimited
    }

    private static func isrMessage(
        _ name: String, _ level: EventLevel, _ partition: TopicPartition, _ verb: String,
        _ old: [Int32], _ new: [Int32], _ cause: String
    ) -> EventMessage {
        // An array's own description uses reflection, which is slow for a failover's many events.
        let from = list(old)
        let to = list(new)
        return EventMessage(
            name, .replication, level,
            "the ISR of \(partition) \(verb) from \(from) to \(to)\(cause)",
            [("partition", "\(partition)"), ("from", from), ("to", to)])
    }

    private static func list(_ brokers: [Int32]) -> String {
        "[" + brokers.map { String($0) }.joined(separator: ", ") + "]"
    }
}
