package import ClientCore
import KafkaText
package import KafkaWire

/// Decides which checkpoints to emit for consumer groups, and which offsets to commit for them in
/// the target cluster (ADR 79). All partitions have their names in the target cluster.
///
/// Invariant: a checkpoint skips no record for a group that is at or after its source offset. It
/// therefore only moves back if the group has, or if the remote topic was recreated.
///
/// Each round must first read the syncs, then the groups' offsets, then the remote logs. In
/// another order, an offset of a deleted topic could be translated with the syncs of the new one.
package struct GroupCheckpoints: Sendable {
    private struct Entry {
        var checkpoint: Checkpoint
        /// Whether the checkpoint may be committed: the group had an offset in the source cluster
        /// when this task last read it, or the remote topic was recreated since.
        var isCurrent: Bool
    }

    private let sourceAlias: String
    private var translation = OffsetTranslation()
    private var groups = UTF8Dictionary<[TopicPartition: Entry]>()

    package init(sourceAlias: String) { self.sourceAlias = sourceAlias }

    /// Applies a record of the offset-syncs topic.
    package mutating func read(_ sync: OffsetSync) { translation.read(sync) }

    /// Applies a record of the checkpoints topic, unless this task has a newer checkpoint.
    package mutating func restore(_ checkpoint: Checkpoint) {
        guard groups[checkpoint.group]?[checkpoint.partition]?.isCurrent != true else { return }
        groups[checkpoint.group, default: [:]][checkpoint.partition] = Entry(
            checkpoint: checkpoint, isCurrent: false)
    }

    /// Drops all checkpoints, so that those which were written can be restored.
    package mutating func forgetCheckpoints() { groups = [:] }

    /// Returns the partitions for which a group has a checkpoint, sorted.
    package func partitions(of group: String) -> [TopicPartition] {
        groups[group]?.keys.sorted() ?? []
    }

    // MARK: Checkpoints

    /// Returns a group's checkpoints that have changed.
    ///
    /// - Parameters:
    ///   - committed: the group's offsets in the source cluster; nil if they could not be read.
    ///   - logs: the remote partitions. One that is missing keeps its checkpoint.
    package mutating func update(
        _ group: String, committed: [TopicPartition: CommittedOffset]?,
        logs: [TopicPartition: PartitionLog]
    ) -> [Checkpoint] {
        var changed: [Checkpoint] = []
        for partition in Set(partitions(of: group)).union((committed ?? [:]).keys).sorted() {
            guard let log = logs[partition] else { continue }
            let entry = groups[group]?[partition]
            let old = entry?.checkpoint
            let valid = old.flatMap { log.accepts($0.downstream, of: $0.remote) ? $0 : nil }
            let offset = committed?[partition]
            guard let upstream = offset?.offset.rawValue ?? old?.upstream else { continue }
            let floor = valid.flatMap { $0.upstream <= upstream ? $0.downstream : nil }
            // An old offset is not translated again, because its topic may have been recreated.
            let found =
                offset == nil ? nil : translation.downstream(upstream, of: partition, in: log)
            // An offset outside the log would leave the position to `auto.offset.reset`.
            let shared = offset == nil ? 0 : min(upstream, log.sharedEnd)
            let downstream = min(max(found ?? 0, shared, floor ?? 0, log.start), log.end)
            var new = Checkpoint(
                group: group, partition, upstream: upstream, downstream: downstream,
                metadata: offset?.metadata ?? old?.metadata ?? "")
            new.remote = log.topic
            if let valid, floor == downstream, valid.remote == log.topic {
                new = valid
            } else {
                changed.append(new)
            }
            // The start of a recreated topic skips nothing, wherever the group is in the source.
            let isCurrent =
                committed == nil ? entry?.isCurrent == true || valid == nil : offset != nil
            groups[group, default: [:]][partition] = Entry(checkpoint: new, isCurrent: isCurrent)
        }
        return changed
    }

    // MARK: Group offsets

    /// Returns the offsets to commit in the target cluster, for a group without members there.
    /// Only an offset that the mirror has committed is ever lowered.
    ///
    /// - Parameter existing: the group's offsets in the target cluster.
    package func commits(
        for group: String, existing: [TopicPartition: CommittedOffset],
        logs: [TopicPartition: PartitionLog]
    ) -> [TopicPartition: CommittedOffset] {
        var commits: [TopicPartition: CommittedOffset] = [:]
        for (partition, entry) in groups[group] ?? [:] where entry.isCurrent {
            let checkpoint = entry.checkpoint
            guard let log = logs[partition], checkpoint.remote == log.topic,
                checkpoint.downstream <= log.end
            else { continue }
            if let old = existing[partition], !supersedes(checkpoint, old, in: log) { continue }
            commits[partition] = CommittedOffset(
                Offset(checkpoint.downstream),
                metadata: prefix(at: checkpoint.downstream) + "\(checkpoint.upstream):\(tag(log))")
        }
        return commits
    }

    private func supersedes(
        _ checkpoint: Checkpoint, _ old: CommittedOffset, in log: PartitionLog
    ) -> Bool {
        let offset = old.offset.rawValue
        guard checkpoint.downstream < offset else { return checkpoint.downstream > offset }
        // The prefix has the offset, because some consumers keep the metadata when they commit.
        let prefix = prefix(at: offset)
        guard old.metadata.hasPrefix(prefix) else { return false }
        let fields = old.metadata.dropFirst(prefix.count).split(separator: ":")
        guard fields.count == 2, let upstream = Int64(fields[0]) else { return false }
        return checkpoint.upstream < upstream || String(fields[1]) != tag(log) || offset > log.end
    }

    /// Returns the start of the metadata that marks an offset as the mirror's.
    private func prefix(at offset: Int64) -> String { "martlet.mirror:\(sourceAlias):\(offset):" }

    private func tag(_ log: PartitionLog) -> String { "\(log.topic?.topicID ?? .zero)" }
}
