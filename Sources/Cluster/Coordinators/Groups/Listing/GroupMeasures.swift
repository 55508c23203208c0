import KafkaText
import KafkaWire

/// What metrics tell of one group.
public struct GroupMeasures: Sendable {
    /// Where a group is in one partition: the offset of the record that it reads next.
    public struct Position: Sendable {
        public var partition: TopicPartition
        public var offset: Int64
    }

    public var groupID: String
    /// As ListGroups names it: `Stable`.
    public var state: String
    public var memberCount: Int
    /// The committed offsets, in order of topic and partition.
    public var positions: [Position]
}

extension GroupMachine {
    /// All groups of this shard, in order of their ids. Changes nothing.
    public func measures() -> [GroupMeasures] {
        groups.sortedByKey().map { name, group in
            GroupMeasures(
                groupID: name, state: group.common.stateName, memberCount: group.memberCount,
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

extension Group {
    fileprivate var memberCount: Int {
        switch self {
        case .classic(let group): group.members.count
        case .consumer(let group): group.state.members.count
        case .streams(let group): group.state.members.count
        }
    }
}
