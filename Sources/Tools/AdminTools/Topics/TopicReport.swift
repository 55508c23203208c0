import KafkaText
import MartletClient
import ToolSupport

/// A topic as `topics --describe` shows it.
struct TopicReport {
    var topic: TopicDescription
    /// The configs that differ from their defaults, and `min.insync.replicas`.
    var configs: [ConfigEntry] = []
    /// The reassignments in progress, for all topics.
    var reassignments: [TopicPartition: OngoingReassignment] = [:]

    private var changedConfigs: [ConfigEntry] { configs.filter { !$0.isDefault } }

    private var replicationFactor: Int {
        topic.partitions.first.map(replicationFactor(of:)) ?? 0
    }

    private static func list(_ ids: [some CustomStringConvertible]) -> String {
        ids.map(\.description).joined(separator: ",")
    }

    /// The topic's summary line in `topics --describe`: name, ID, partition count, replication
    /// factor and non-default configs.
    var line: String {
        var line = "Topic: \(topic.name)"
        if topic.id != .zero { line += "\tTopicId: \(topic.id)" }
        line += "\tPartitionCount: \(topic.partitions.count)"
        line += "\tReplicationFactor: \(replicationFactor)"
        return line + "\tConfigs: "
            + changedConfigs.map { "\($0.name)=\($0.value ?? "null")" }.joined(separator: ",")
    }

    /// `min.insync.replicas`, or 1 if the broker does not report it.
    var minInSyncReplicas: Int {
        configs.first { $0.name == "min.insync.replicas" }?.value.flatMap { Int($0) } ?? 1
    }

    private func reassignment(of partition: TopicDescription.Partition) -> OngoingReassignment? {
        reassignments[TopicPartition(topic: topic.name, partition: partition.partition)]
    }

    /// Returns the partition's replica count, excluding replicas that a reassignment is adding.
    func replicationFactor(of partition: TopicDescription.Partition) -> Int {
        let count = partition.replicas.count
        guard let move = reassignment(of: partition) else { return count }
        let changing = Set(move.adding + move.removing)
        return partition.replicas.contains { changing.contains($0.rawValue) }
            ? count - move.adding.count : count
    }

    /// Returns a partition's line in `topics --describe`: leader, replicas, ISR, reassignment and
    /// ELR.
    func line(of partition: TopicDescription.Partition) -> String {
        var line = "\tTopic: \(topic.name)\tPartition: \(partition.partition)"
        line += "\tLeader: \(partition.leader?.description ?? "none")"
        line += "\tReplicas: \(Self.list(partition.replicas))"
        line += "\tIsr: \(Self.list(partition.inSyncReplicas))"
        if let move = reassignment(of: partition) {
            line += "\tAdding Replicas: \(Self.list(move.adding))"
            line += "\tRemoving Replicas: \(Self.list(move.removing))"
        }
        line += "\tElr: \(partition.eligibleLeaders.map(Self.list) ?? "N/A")"
        return line
            + "\tLastKnownElr: \(partition.lastKnownEligibleLeaders.map(Self.list) ?? "N/A")"
    }

    var json: JSONValue {
        [
            "topic": .string(topic.name), "topicId": .string(topic.id.description),
            "partitionCount": .integer(topic.partitions.count),
            "replicationFactor": .integer(replicationFactor),
            "configs": .object(
                JSONObject(changedConfigs.map { ($0.name, .stringOrNull($0.value)) })),
            "partitions": .array(topic.partitions.map(Self.json)),
        ]
    }

    private static func json(_ partition: TopicDescription.Partition) -> JSONValue {
        func list(_ ids: [BrokerID]) -> JSONValue { .array(ids.map { .integer($0.rawValue) }) }
        return [
            "partition": .integer(partition.partition),
            "leader": .integer(partition.leader?.rawValue ?? -1),
            "replicas": list(partition.replicas), "isr": list(partition.inSyncReplicas),
            "elr": partition.eligibleLeaders.map(list) ?? .null,
            "lastKnownElr": partition.lastKnownEligibleLeaders.map(list) ?? .null,
        ]
    }
}
