public import KafkaWire

/// Events of the group and transaction coordinators.
public enum CoordinatorEvent: Sendable {
    case notLoaded(TopicPartition, reason: String)
    case recordsSkipped(TopicPartition, count: Int, first: String)
    case deadLettersFailed(TopicPartition, group: String, reason: String)
    case shareStateFailed(broker: Int32, reason: String)
    case markersFailed(broker: Int32, reason: String)

    var message: EventMessage {
        switch self {
        case .notLoaded(let partition, let reason):
            EventMessage(
                "coordinator-not-loaded", .coordinators, .error,
                "cannot load coordinator state from \(partition); its groups or transactions are "
                    + "unavailable: \(reason)", [("partition", "\(partition)"), ("reason", reason)])
        case .recordsSkipped(let partition, let count, let first):
            EventMessage(
                "coordinator-records-skipped", .coordinators, .warn,
                "skipped \(count) unreadable records while loading \(partition), the first at "
                    + "\(first)",
                [("partition", "\(partition)"), ("count", "\(count)"), ("first", first)])
        case .deadLettersFailed(let partition, let group, let reason):
            EventMessage(
                "dead-letters-failed", .coordinators, .warn,
                "share group \(group) keeps its dead letters from \(partition) and retries, "
                    + "because \(reason)",
                [("partition", "\(partition)"), ("group", group), ("reason", reason)])
        case .markersFailed(let broker, let reason):
            EventMessage(
                "transaction-markers-failed", .coordinators, .warn,
                "transaction markers cannot be sent to broker \(broker) and will be retried: "
                    + reason, [("broker", "\(broker)"), ("reason", reason)])
        case .shareStateFailed(let broker, let reason):
            EventMessage(
                "share-state-requests-failed", .coordinators, .warn,
                "requests to the share coordinator on broker \(broker) are failing and will be "
                    + "retried: \(reason)", [("broker", "\(broker)"), ("reason", reason)])
        }
    }
}
