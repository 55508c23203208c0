import KafkaText
import KafkaWire

/// The metrics of one group.
public struct GroupMetrics: Sendable {
    /// A group's committed offset in one partition, which is the next record to consume, or
    /// the start offset of a share group.
    public struct Position: Sendable {
        public var partition: TopicPartition
        public var offset: Int64
        /// The number of records from `offset` on that a share group has finished.
        public var finished: Int64

        public init(partition: TopicPartition, offset: Int64, finished: Int64 = 0) {
            self.partition = partition
            self.offset = offset
            self.finished = finished
        }
    }

    public var groupID: String
    /// The state as ListGroups reports it, such as `Stable`.
    public var state: String
    public var memberCount: Int
    public var isShare: Bool
    /// The committed offsets, in order of topic and partition.
    public var positions: [Position]
}

extension GroupMachine {
    /// Returns the metrics of all groups in this shard, sorted by id. Has no side effects.
    public func measures() -> [GroupMetrics] {
        groups.sortedByKey().map { name, group in
            let share = ShareGroupDetails.unwrap(group)
            return GroupMetrics(
                groupID: name, state: group.common.stateName, memberCount: group.common.memberCount,
                isShare: share != nil,
                positions: share?.transient.positions
                    ?? offsets.committed.sorted(name).flatMap { topic, partitions in
                        partitions.map {
                            .init(
                                partition: TopicPartition(topic: topic, partition: $0.number),
                                offset: $0.value.offset)
                        }
                    })
        }
    }
}
