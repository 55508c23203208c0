public import KafkaWire

/// Events about a node's work on partition logs.
public enum LogEvent: Sendable {
    case filesNotRemoved(reason: String)
    case retentionFailed(TopicPartition, reason: String)
    case compactionFailed(TopicPartition, reason: String)
    case logUncleanable(path: String, reason: String)
    case replicaMoved(TopicPartition, from: String, to: String)
    case replicaNotMoved(TopicPartition, from: String, to: String, reason: String)
    case readAheadFailed(reason: String)
    /// This node was assigned a replica of a topic whose remote store it does not have.
    case tieredReplicaOffline(topic: String)
    /// A replica's records are damaged or missing. The reason names the file.
    case damaged(TopicPartition, reason: String)
    case repair(RepairEvent)
    /// Retention has deleted local segments. The reason names the config or the request.
    case segmentsDeleted(TopicPartition, count: Int, bytes: Int, start: Offset, reason: String)
    /// The wall clock is ahead of the time by which data expires.
    case clockAhead(ms: Int64)

    var message: EventMessage {
        switch self {
        case .damaged(let partition, let reason): Self.damage(partition, reason)
        case .repair(let event): event.message
        case .segmentsDeleted(let partition, let count, let bytes, let start, let reason):
            EventMessage(
                "segments-deleted", .storage, .info,
                "retention deleted \(count) segments of \(partition) (\(bytes) bytes) because of "
                    + "\(reason); the local log starts at offset \(start)",
                [("partition", "\(partition)"), ("start", "\(start)"), ("reason", reason)]
            ).unlimited
        case .clockAhead(let ms):
            EventMessage(
                "clock-ahead", .storage, .warn,
                "this node's clock is \(ms / 1000) s ahead of its followers' clocks or has jumped, "
                    + "so retention ignores the difference; check the time on all nodes",
                [("ms", "\(ms)")])
        case .tieredReplicaOffline(let topic):
            EventMessage(
                "tiered-replica-offline", .storage, .error,
                "the replicas of \(topic) on this node are offline because it lacks the "
                    + "topic's remote store; set martlet.remote.storage (for a read-only topic, "
                    + "martlet.remote.source) and restart the node",
                [("topic", topic)])
        case .filesNotRemoved(let reason):
            EventMessage(
                "files-not-removed", .storage, .warn,
                "cannot remove the files of deleted logs, which still use disk space: \(reason)",
                [("reason", reason)])
        case .retentionFailed(let partition, let reason):
            EventMessage(
                "retention-failed", .storage, .warn,
                "cannot apply retention to \(partition), so its old records were not deleted: "
                    + "\(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .compactionFailed(let partition, let reason):
            EventMessage(
                "compaction-failed", .storage, .warn, "\(partition) cannot be compacted: \(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .logUncleanable(let path, let reason):
            EventMessage(
                "compaction-ended", .storage, .error,
                "\(path) is corrupt: \(reason); the log is marked uncleanable and grows without "
                    + "compaction until it is repaired",
                [("path", path), ("reason", reason)])
        case .replicaMoved(let partition, let source, let target):
            EventMessage(
                "replica-moved", .storage, .info,
                "moved \(partition) from \(source) to \(target)",
                [("partition", "\(partition)"), ("from", source), ("to", target)])
        case .replicaNotMoved(let partition, let source, let target, let reason):
            EventMessage(
                "replica-not-moved", .storage, .warn,
                "cannot move \(partition) from \(source) to \(target): \(reason)",
                [
                    ("partition", "\(partition)"), ("from", source), ("to", target),
                    ("reason", reason),
                ])
        case .readAheadFailed(let reason):
            EventMessage(
                "read-ahead-failed", .storage, .debug,
                "cannot prefetch records from disk: \(reason)",
                [("reason", reason)])
        }
    }

    private static func damage(_ partition: TopicPartition, _ reason: String) -> EventMessage {
        EventMessage(
            "log-damaged", .storage, .error,
            "this replica of \(partition) is damaged: \(reason). Reads there fail with "
                + "CORRUPT_MESSAGE until the broker has repaired it from another copy; martlet "
                + "scrub status shows the progress. Check the disk",
            [("partition", "\(partition)"), ("reason", reason)])
    }
}
