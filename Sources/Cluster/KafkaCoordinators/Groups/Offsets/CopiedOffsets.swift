import KafkaProtocol
import KafkaText
import KafkaWire

/// A group's position in one partition of a linked topic (ADR 66).
package struct CopiedOffset: Equatable, Sendable {
    package var group: String
    package var partition: TopicPartition
    package var offset: Int64
    /// -1 if it is unknown.
    package var leaderEpoch: Int32
    package var metadata: String
    /// The topic's generation if the link has copied the offset, and the negated generation if a
    /// client has committed it here while the topic was linked. Otherwise 0 (ADR 83).
    package var origin: Int32

    package init(
        group: String, partition: TopicPartition, offset: Int64, leaderEpoch: Int32 = -1,
        metadata: String = "", origin: Int32 = 0
    ) {
        self.group = group
        self.partition = partition
        self.offset = offset
        self.leaderEpoch = leaderEpoch
        self.metadata = metadata
        self.origin = origin
    }
}

/// The reason why a group has not taken an offset from a link's source.
package enum CopyObstacle: Equatable, Sendable {
    /// A client has committed an offset for the partition in this cluster.
    case committedHere
    /// An open transaction in this cluster has an offset for the partition.
    case transaction
    /// The group has members in this cluster.
    case members
    case rejected(KafkaError)
}

/// The offsets that links copy from other clusters.
extension GroupMachine {
    /// Returns the committed offsets in some topics, in order of group, topic and partition.
    ///
    /// - Parameter limitMs: omits those committed at or after this time, in ms since 1970.
    package func offsets(in topics: Set<String>, before limitMs: Int64 = .max) -> [CopiedOffset] {
        var found: [CopiedOffset] = []
        let readers = Set(topics.flatMap { offsets.groupsByTopic[UTF8Key($0)] })
        for group in readers.sorted().map(\.string) {
            for (topic, partitions) in offsets.committed.sorted(group) where topics.contains(topic)
            {
                for (index, commit) in partitions where commit.commitMs < limitMs {
                    found.append(
                        CopiedOffset(
                            group: group, partition: TopicPartition(topic: topic, partition: index),
                            offset: commit.offset, leaderEpoch: commit.leaderEpoch,
                            metadata: commit.metadata, origin: commit.linkOrigin))
                }
            }
        }
        return found
    }

    /// Commits offsets, with their origins, like a client outside their groups, so a group with
    /// members rejects them. Returns the first error of each group that had one.
    package func commit(
        _ copies: [CopiedOffset], _ now: ClockReading
    ) -> [(group: String, error: KafkaError)] {
        Self.runs(of: copies).compactMap { own in
            commit(run: own, now).first { $0 != .none }.map { (own[0].group, $0) }
        }
    }

    /// Commits the offsets in some topics again if they are older than `limitMs`, in ms since 1970.
    /// A group with members rejects this, and its offsets do not expire.
    package func renewOffsets(in topics: Set<String>, before limitMs: Int64, _ now: ClockReading) {
        // A later commit would override that of an open transaction.
        _ = commit(offsets(in: topics, before: limitMs).filter { !isPending($0) }, now)
    }

    /// Applies the offsets of a link's source, except where clients have committed in this cluster.
    /// Returns the obstacle for each, or `nil`.
    ///
    /// - Parameter copies: their origin is the topic's generation. An offset of -1 deletes one that
    ///   the link has copied, unless the group has moved here, which then owns the offset.
    package func copy(_ copies: [CopiedOffset], _ now: ClockReading) -> [CopyObstacle?] {
        Self.runs(of: copies).flatMap { own -> [CopyObstacle?] in
            var obstacles = own.map(obstacle)
            let free = own.indices.filter { obstacles[$0] == nil }
            let kept = free.filter { own[$0].offset >= 0 }
            for (index, error) in zip(kept, commit(run: kept.map { own[$0] }, now))
            where error != .none {
                obstacles[index] = error == .unknownMemberID ? .members : .rejected(error)
            }
            withdraw(free.map { own[$0] }.filter { $0.offset < 0 })
            return obstacles
        }
    }

    private func obstacle(to copy: CopiedOffset) -> CopyObstacle? {
        guard environment.metadata.linkGeneration(of: copy.partition.topic) == copy.origin else {
            return .rejected(.coordinatorNotAvailable)
        }
        if stored(copy)?.linkOrigin == 0 &- copy.origin { return .committedHere }
        return isPending(copy) ? .transaction : nil
    }

    /// Removes copied offsets of one group, and then the group if nothing is left of it.
    private func withdraw(_ copies: [CopiedOffset]) {
        guard let name = copies.first?.group, let group = groups[name]?.common else { return }
        // Consumers need not commit for an idle partition, whose offset expires at the source.
        let hasMoved = !group.isEmpty || hasCommittedHere(name)
        write(
            copies.compactMap { copy -> GroupRecord? in
                guard let old = stored(copy), old.linkOrigin == copy.origin else { return nil }
                let key = OffsetCommitKey(
                    group: name, topic: copy.partition.topic, partition: copy.partition.partition)
                let owned = OffsetCommitValue(
                    offset: old.offset, leaderEpoch: old.leaderEpoch, metadata: old.metadata,
                    commitTimestamp: old.commitMs, topicID: old.topicID,
                    linkOrigin: 0 &- copy.origin)
                return .offsetCommit(key, hasMoved ? owned : nil)
            })
        let isUsed = offsets.committed.contains(group: name) || offsets.open.contains(group: name)
        if !isUsed, !isShareGroup(name), group.deletionError == .none { write(group.tombstones()) }
    }

    private func hasCommittedHere(_ group: String) -> Bool {
        offsets.committed.sorted(group).contains { topic, partitions in
            guard let generation = environment.metadata.linkGeneration(of: topic) else {
                return false
            }
            return partitions.contains { $0.value.linkOrigin == 0 &- generation }
        }
    }

    private func stored(_ copy: CopiedOffset) -> CommittedOffset? {
        offsets.committed[copy.group, copy.partition.topic, copy.partition.partition]
    }

    private func isPending(_ copy: CopiedOffset) -> Bool {
        offsets.isPending(copy.group, copy.partition.topic, copy.partition.partition)
    }

    /// Splits offsets wherever the group changes.
    private static func runs(of copies: [CopiedOffset]) -> [[CopiedOffset]] {
        var runs: [[CopiedOffset]] = []
        for copy in copies {
            if runs.last?[0].group.utf8.elementsEqual(copy.group.utf8) != true { runs.append([]) }
            runs[runs.count - 1].append(copy)
        }
        return runs
    }

    /// Commits offsets of one group, and returns the error of each.
    private func commit(run copies: [CopiedOffset], _ now: ClockReading) -> [KafkaError] {
        guard let group = copies.first?.group else { return [] }
        let committer = OffsetCommitter(
            memberID: "", instanceID: nil, generationOrEpoch: -1, isTransactional: false,
            apiVersion: 9)
        var plan = OffsetCommitPlan(self, group, committer, now)
        for copy in copies {
            var target = CommitTarget(
                copy.partition.topic, .zero, hasID: false, environment.metadata
            ) { _ in true }
            target.linkOrigin = copy.origin
            plan.add(
                target, copy.partition.partition, copy.offset, leaderEpoch: copy.leaderEpoch,
                metadata: copy.metadata)
        }
        write(plan.records)
        return plan.errors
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
