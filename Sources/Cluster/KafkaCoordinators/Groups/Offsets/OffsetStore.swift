import KafkaProtocol
import KafkaText
import KafkaWire

/// An offset that a group has committed for a partition.
struct CommittedOffset: Equatable {
    var offset: Int64
    /// The leader epoch of the last consumed record, or -1 if unknown.
    var leaderEpoch: Int32
    var metadata: String
    /// The commit time in milliseconds since 1970.
    var commitMs: Int64
    /// The expiration time set by old clients that choose their own retention, or -1 to use the
    /// broker's.
    var expireMs: Int64
    /// The topic id, or `zero` for commits that predate topic ids.
    var topicID: KafkaUUID
    /// See `CopiedOffset.origin`.
    var linkOrigin: Int32
    /// The offset of the commit record in the log.
    var recordOffset: Offset

    init(_ value: OffsetCommitValue, at recordOffset: Offset) {
        offset = value.offset
        leaderEpoch = value.leaderEpoch
        metadata = value.metadata
        commitMs = value.commitTimestamp
        expireMs = value.expireTimestamp
        topicID = value.topicID
        linkOrigin = value.linkOrigin
        self.recordOffset = recordOffset
    }
}

/// The committed offsets of a shard's groups, and the pending offsets of open transactions.
///
/// Invariant: `open` lists a producer for a partition exactly when that producer's `pending`
/// contains the partition, except for offsets deleted in the meantime.
struct OffsetStore {
    private(set) var committed = GroupPartitionMap<CommittedOffset>()
    /// The pending offsets of each producer, until its transaction ends.
    private(set) var pending: [ProducerID: GroupPartitionMap<CommittedOffset>] = [:]
    /// The producers whose open transactions include an offset for each partition.
    private(set) var open = GroupPartitionMap<Set<ProducerID>>()
    /// The groups that have committed offsets, and have committed any in a transaction.
    private(set) var transactionalGroups: UTF8Set = []

    /// Returns whether an open transaction includes an offset for the partition.
    func isPending(_ group: String, _ topic: String, _ partition: Int32) -> Bool {
        open[group, topic, partition] != nil
    }

    // MARK: Replay

    mutating func replay(
        _ key: OffsetCommitKey, _ value: OffsetCommitValue?, at offset: Offset,
        by writer: RecordWriter
    ) {
        guard let value else { return remove(key.group, key.topic, key.partition) }
        let commit = CommittedOffset(value, at: offset)
        switch writer {
        case .coordinator:
            committed[key.group, key.topic, key.partition] = commit
        case .producer where PlantedBug.earlyOffsets.isPlanted:
            committed[key.group, key.topic, key.partition] = commit
        case .producer(let id, _):
            pending[id, default: GroupPartitionMap()][key.group, key.topic, key.partition] = commit
            open.update(key.group, key.topic, key.partition, initial: []) { $0.insert(id) }
        }
    }

    /// Removes a partition's committed offset and its pending transactional offsets.
    private mutating func remove(_ group: String, _ topic: String, _ partition: Int32) {
        committed[group, topic, partition] = nil
        if !committed.contains(group: group) { transactionalGroups.remove(group) }
        for producer in open[group, topic, partition] ?? [] {
            pending[producer]?[group, topic, partition] = nil
        }
        open[group, topic, partition] = nil
    }

    /// Ends a producer's transaction, committing or dropping its pending offsets.
    ///
    /// A commit that is later in the log overrides a pending one, so that compaction cannot change
    /// the outcome.
    mutating func end(_ producer: ProducerID, isCommit: Bool) {
        guard let offsets = pending.removeValue(forKey: producer) else { return }
        for group in offsets.sortedGroups {
            for (topic, partitions) in offsets.sorted(group) {
                for (partition, commit) in partitions {
                    close(group, topic, partition, producer)
                    let current = committed[group, topic, partition]?.recordOffset
                    if isCommit, !PlantedBug.droppedOffsets.isPlanted,
                        current.map({ $0 < commit.recordOffset }) ?? true
                    {
                        committed[group, topic, partition] = commit
                    }
                }
            }
            if isCommit, committed.contains(group: group) { transactionalGroups.insert(group) }
        }
    }

    private mutating func close(
        _ group: String, _ topic: String, _ partition: Int32, _ producer: ProducerID
    ) {
        guard var producers = open[group, topic, partition] else { return }
        producers.remove(producer)
        open[group, topic, partition] = producers.isEmpty ? nil : producers
    }

    // MARK: Removal

    /// Returns the tombstones for all offsets of a group.
    func tombstones(of group: String) -> [GroupRecord] {
        var records: [GroupRecord] = []
        for (topic, partitions) in committed.sorted(group) {
            for (partition, _) in partitions {
                records.append(.tombstone(group, topic, partition))
            }
        }
        for (topic, partitions) in open.sorted(group) {
            for (partition, _) in partitions where committed[group, topic, partition] == nil {
                records.append(.tombstone(group, topic, partition))
            }
        }
        return records
    }

    /// Returns the tombstones for all offsets of a deleted topic.
    ///
    /// Offsets of another topic id with the same name are kept.
    func tombstones(ofDeletedTopic name: String, _ id: KafkaUUID) -> [GroupRecord] {
        func isSelected(_ commit: CommittedOffset) -> Bool {
            commit.topicID == .zero || commit.topicID == id
        }
        var keys = Set<OffsetCommitKeyParts>()
        for map in [committed] + pending.values {
            for group in map.sortedGroups {
                for (partition, commit) in map.partitions(group, name) ?? [:]
                where isSelected(commit) {
                    keys.insert(OffsetCommitKeyParts(group: UTF8Key(group), partition: partition))
                }
            }
        }
        return keys.sorted().map { .tombstone($0.group.string, name, $0.partition) }
    }
}

private struct OffsetCommitKeyParts: Hashable, Comparable {
    var group: UTF8Key
    var partition: Int32
    static func < (a: Self, b: Self) -> Bool { (a.group, a.partition) < (b.group, b.partition) }
}

extension GroupRecord {
    /// Returns the tombstone for a committed offset.
    static func tombstone(_ group: String, _ topic: String, _ partition: Int32) -> GroupRecord {
        .offsetCommit(OffsetCommitKey(group: group, topic: topic, partition: partition), nil)
    }
}
