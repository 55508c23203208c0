import KafkaText
import KafkaWire

/// The metrics of one group.
public struct GroupMetrics: Sendable {
    /// A group's committed offset in one partition, which is the next record to consume.
    public struct Position: Sendable {
        public var partition: TopicPartition
        public var offset: Int64
    }

    public var groupID: String
    /// The state as ListGroups reports it, such as `Stable`.
    public var state: String
    public var memberCount: Int
    /// The committed offsets, in order of topic and partition.
    public var positions: [Position]
}

extension GroupMachine {
    /// Returns the metrics of all groups in this shard, sorted by id. Has no side effects.
    public func measures() -> [GroupMetrics] {
        groups.sortedByKey().map { name, group in
            GroupMetrics(
                groupID: name, state: group.common.stateName, memberCount: group.common.memberCount,
                positions: offsets.committed.sorted(name).flatMap { topic, partitions in
                    partitions.map {
                        .init(
                            partition: TopicPartition(topic: topic, partition: $0.number),
                            offset: $0.value.offset)
                    }
                })
        }
    }
}
