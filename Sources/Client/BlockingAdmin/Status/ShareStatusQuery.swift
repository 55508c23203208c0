import KafkaWire
import MartletClient
import NodeStatus

extension Admin {
    /// Returns the state of a share group's partitions, as their leaders hold it in memory. Apache
    /// nodes report none, and neither does a leader that has not loaded the partition.
    ///
    /// - Returns: the states, and the first error of a leader that could not be queried.
    package func shareStatus(
        _ group: String, of partitions: some Collection<TopicPartition>
    ) async -> (statuses: [TopicPartition: SharePartitionStatus], error: ClientError?) {
        guard !partitions.isEmpty else { return ([:], nil) }
        let known: [TopicPartition: TopicDescription.Partition]
        do {
            known = try await describeTopics(Set(partitions.map(\.topic)).sorted())
                .compactMapValues { try? $0.get() }.byPartition
        } catch { return ([:], error) }
        var statuses: [TopicPartition: SharePartitionStatus] = [:]
        let leaders = Set(partitions.compactMap { known[$0]?.leader }).sorted()
        let found = await status(.shares(of: group), of: leaders)
        for (leader, reported) in found.statuses {
            for status in reported {
                let id = TopicPartition(topic: status.topic, partition: status.partition)
                if known[id]?.leader == leader { statuses[id] = status }
            }
        }
        return (statuses, found.errors.min { $0.key < $1.key }?.value)
    }
}

extension SharePartitionStatus {
    /// Describes the record that holds up later ones, as a clause; `nil` if there is none.
    package var blockage: String? {
        guard let offset = blockingOffset else { return nil }
        var effects: [String] = []
        if blockedByKey > 0 {
            effects.append("key order holds up \(Formatting.count(blockedByKey, "record"))")
        }
        if let limit { effects.append("the partition has reached \(limit.name)") }
        if let deadLetterError { effects.append("dead letters fail: \(deadLetterError)") }
        let deliveries = "\(oldestDeliveryCount) deliver\(oldestDeliveryCount == 1 ? "y" : "ies")"
        return "the oldest unfinished record, offset \(offset), "
            + "\(oldestState?.predicate ?? "is finished") (\(deliveries), written "
            + "\(Formatting.duration(oldestAgeMs)) ago); " + effects.joined(separator: "; ")
    }
}

extension SharePartitionStatus.RecordState {
    fileprivate var predicate: String {
        switch self {
        case .ready: "waits for a consumer"
        case .acquired: "is held by a consumer"
        case .backoff: "waits for its retry"
        case .delayed: "is not due yet"
        case .deadLetter: "waits to be written to the dead-letter topic"
        }
    }
}

extension SharePartitionStatus.Limit {
    fileprivate var name: String {
        switch self {
        case .recordLocks: "share.partition.max.record.locks"
        case .lookAhead: "martlet.share.look.ahead.records"
        case .storedRanges: "the limit of stored offset ranges"
        case .memory: "the broker's martlet.share.memory.max"
        }
    }
}
