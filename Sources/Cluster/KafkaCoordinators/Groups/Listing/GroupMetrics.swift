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

/// The groups of one shard at one moment. It shares the committed offsets with the shard instead of
/// copying them, and can be read without the shard's lock.
package struct GroupMetricsSnapshot {
    /// The groups in no defined order. Only share groups have their positions.
    fileprivate let groups: [GroupMetrics]
    fileprivate let committed: GroupPartitionMap<CommittedOffset>

    /// Returns the metrics of all groups, sorted by id.
    package func measures() -> [GroupMetrics] {
        groups.sorted { UTF8Key($0.groupID) < UTF8Key($1.groupID) }.map { group in
            guard !group.isShare else { return group }
            var group = group
            group.positions = committed.sorted(group.groupID).flatMap { topic, partitions in
                partitions.map {
                    .init(
                        partition: TopicPartition(topic: topic, partition: $0.number),
                        offset: $0.value.offset)
                }
            }
            return group
        }
    }
}

extension GroupMachine {
    /// Returns a snapshot for the metrics, without visiting any committed offset.
    package func metricsSnapshot() -> GroupMetricsSnapshot {
        GroupMetricsSnapshot(
            groups: groups.values.map { group in
                let share = ShareGroupDetails.unwrap(group)
                return GroupMetrics(
                    groupID: group.common.groupID, state: group.common.stateName,
                    memberCount: group.common.memberCount, isShare: share != nil,
                    positions: share?.transient.positions ?? [])
            }, committed: offsets.committed)
    }

    /// Returns the ids of the share groups in this shard, sorted.
    package func shareGroupIDs() -> [String] {
        groups.values.compactMap { ShareGroupDetails.unwrap($0)?.groupID }.sortedByBytes()
    }
}
