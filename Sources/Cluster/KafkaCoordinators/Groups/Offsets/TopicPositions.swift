import KafkaWire

/// A group's committed offset or start offset in one partition of a topic.
package typealias TopicPosition = (group: String, partition: Int32, offset: Int64, metadata: String)

extension GroupMachine {
    /// Returns the committed offsets that the deletion of a topic would remove, in a deterministic
    /// order.
    package func positions(in topic: String, _ id: KafkaUUID) -> [TopicPosition] {
        var found: [TopicPosition] = []
        for group in offsets.committed.sortedGroups {
            let commits = offsets.committed.partitions(group, topic) ?? [:]
            for (partition, commit) in commits.sorted(by: { $0.key < $1.key })
            where commit.offset >= 0 && (commit.topicID == .zero || commit.topicID == id) {
                found.append((group, partition, commit.offset, commit.metadata))
            }
        }
        return found
    }
}

extension ShareMachine {
    /// Returns the start offsets of the share groups in a topic, in a deterministic order.
    package func positions(in id: KafkaUUID) -> [TopicPosition] {
        states.filter { $0.key.topicID == id && $0.value.state.startOffset >= 0 }
            .sorted { $0.key < $1.key }
            .map { ($0.key.groupID, $0.key.partition, $0.value.state.startOffset, "") }
    }
}
