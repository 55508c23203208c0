import KafkaText
import KafkaWire

/// A group's committed offset or start offset in one partition of a topic. It is pending if an open
/// transaction has it.
package typealias TopicPosition = (
    group: String, partition: Int32, offset: Int64, metadata: String, isPending: Bool
)

extension GroupMachine {
    /// Returns the offsets that the deletion of a topic would remove, in a deterministic order.
    package func positions(in topic: String, _ id: KafkaUUID) -> [TopicPosition] {
        let readers = offsets.groupsByTopic[UTF8Key(topic)].sorted().map(\.string)
        return offsets.committed.positions(of: readers, in: topic, id, isPending: false)
            + offsets.pending.sorted { $0.key < $1.key }.flatMap {
                $0.value.positions(of: $0.value.sortedGroups, in: topic, id, isPending: true)
            }
    }

    /// Returns one group's committed offsets in a topic, by partition.
    package func offsets(of group: String, in topic: String, _ id: KafkaUUID) -> [Int32: Int64] {
        (offsets.committed.partitions(group, topic) ?? [:])
            .filter { $0.value.belongs(to: id) }.mapValues(\.offset)
    }
}

extension GroupPartitionMap<CommittedOffset> {
    fileprivate func positions(
        of groups: [String], in topic: String, _ id: KafkaUUID, isPending: Bool
    )
        -> [TopicPosition]
    {
        var found: [TopicPosition] = []
        for group in groups {
            let commits = partitions(group, topic) ?? [:]
            for (partition, commit) in commits.sorted(by: { $0.key < $1.key })
            where commit.offset >= 0 && commit.belongs(to: id) {
                found.append((group, partition, commit.offset, commit.metadata, isPending))
            }
        }
        return found
    }
}

extension ShareMachine {
    /// Returns the start offsets of the share groups in a topic, in a deterministic order.
    package func positions(in id: KafkaUUID) -> [TopicPosition] {
        keysByTopic[id].sorted().compactMap { key in
            guard let start = states[key]?.state.startOffset, start >= 0 else { return nil }
            return (key.groupID, key.partition, start, "", false)
        }
    }
}
