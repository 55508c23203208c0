public import KafkaWire

/// Events about read-only topics, which serve another cluster's remote store.
public enum SourceEvent: Sendable {
    /// The active controller has found a read-only topic's source.
    case resolved(topic: String, source: String, partitions: Int)
    /// A read-only topic's source is missing or cannot be used. The reason includes the remedy.
    case unusable(topic: String, reason: String)
    /// The check of a partition for new records failed.
    case pollFailed(TopicPartition, reason: String)
    /// The source no longer has records that the partition has served.
    case truncated(TopicPartition, end: Offset)

    var message: EventMessage {
        switch self {
        case .resolved(let topic, let source, let partitions):
            EventMessage(
                "source-topic-resolved", .storage, .info,
                "the read-only topic \(topic) serves \(source), which has \(partitions) partitions",
                [("topic", topic), ("source", source), ("partitions", "\(partitions)")])
        case .unusable(let topic, let reason):
            EventMessage(
                "source-topic-unusable", .storage, .error,
                "the read-only topic \(topic) cannot follow its source: \(reason)",
                [("topic", topic), ("reason", reason)])
        case .pollFailed(let partition, let reason):
            EventMessage(
                "source-poll-failed", .storage, .warn,
                "cannot check the read-only partition \(partition) for new records: \(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .truncated(let partition, let end):
            EventMessage(
                "source-truncated", .storage, .error,
                "the source of the read-only partition \(partition) has lost records below offset "
                    + "\(end) in an unclean election or a restore, or because its tiered storage "
                    + "was turned off. Those offsets now hold other records, or none yet; reset "
                    + "the consumers that have read them",
                [("partition", "\(partition)"), ("end", "\(end)")])
        }
    }
}
