import KafkaProtocol
import KafkaWire

/// A group's position in one partition of a linked topic (ADR 66).
package struct CopiedOffset: Equatable, Sendable {
    package var group: String
    package var partition: TopicPartition
    package var offset: Int64
    /// -1 if it is unknown.
    package var leaderEpoch: Int32
    package var metadata: String

    package init(
        group: String, partition: TopicPartition, offset: Int64, leaderEpoch: Int32 = -1,
        metadata: String = ""
    ) {
        self.group = group
        self.partition = partition
        self.offset = offset
        self.leaderEpoch = leaderEpoch
        self.metadata = metadata
    }
}

/// The offsets that links copy from other clusters.
extension GroupMachine {
    /// Returns the committed offsets in some topics, in order of group, topic and partition.
    ///
    /// - Parameter limitMs: omits those committed at or after this time, in ms since 1970.
    package func offsets(in topics: Set<String>, before limitMs: Int64 = .max) -> [CopiedOffset] {
        var found: [CopiedOffset] = []
        for group in offsets.committed.sortedGroups {
            for (topic, partitions) in offsets.committed.sorted(group) where topics.contains(topic)
            {
                for (index, commit) in partitions where commit.commitMs < limitMs {
                    found.append(
                        CopiedOffset(
                            group: group, partition: TopicPartition(topic: topic, partition: index),
                            offset: commit.offset, leaderEpoch: commit.leaderEpoch,
                            metadata: commit.metadata))
                }
            }
        }
        return found
    }

    /// Commits offsets like a client outside their groups, so a group with members rejects them.
    /// Returns the first error of each group that had one.
    package func commit(
        _ copies: [CopiedOffset], _ now: ClockReading
    ) -> [(group: String, error: KafkaError)] {
        let committer = OffsetCommitter(
            memberID: "", instanceID: nil, generationOrEpoch: -1, isTransactional: false,
            apiVersion: 9)
        var errors: [(group: String, error: KafkaError)] = []
        var rest = copies[...]
        while let group = rest.first?.group {
            let own = rest.prefix { $0.group.utf8.elementsEqual(group.utf8) }
            rest = rest.dropFirst(own.count)
            var plan = OffsetCommitPlan(self, group, committer, now)
            for copy in own {
                let target = CommitTarget(
                    copy.partition.topic, .zero, hasID: false, environment.metadata
                ) { _ in true }
                plan.add(
                    target, copy.partition.partition, copy.offset, leaderEpoch: copy.leaderEpoch,
                    metadata: copy.metadata)
            }
            write(plan.records)
            if let error = plan.errors.first(where: { $0 != .none }) {
                errors.append((group, error))
            }
        }
        return errors
    }

    /// Returns whether a group has no members, and offsets in a topic that a link has copied. Its
    /// members may still have their state from the source cluster.
    func isCopied(_ group: ClassicGroup) -> Bool {
        group.isEmpty
            && offsets.committed.sorted(group.groupID).contains { topic, _ in
                environment.metadata.wasLinked(topic)
            }
    }
}
