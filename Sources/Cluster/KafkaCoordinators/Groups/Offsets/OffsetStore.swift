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

    /// Returns `false` if the offset was committed for another topic of the same name than `id`.
    /// `nil` stands for a name that has no topic.
    func belongs(to id: KafkaUUID?) -> Bool { topicID == .zero || topicID == id ?? topicID }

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
    /// The groups that have committed offsets in each topic.
    private(set) var groupsByTopic = TopicIndex<UTF8Key, UTF8Key>()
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
        case .coordinator: store(commit, key.group, key.topic, key.partition)
        case .producer where PlantedBug.earlyOffsets.isPlanted:
            store(commit, key.group, key.topic, key.partition)
        case .producer(let id, _):
            pending[id, default: GroupPartitionMap()][key.group, key.topic, key.partition] = commit
            open.update(key.group, key.topic, key.partition, initial: []) { $0.insert(id) }
        }
    }

    private mutating func store(
        _ commit: CommittedOffset, _ group: String, _ topic: String, _ partition: Int32
    ) {
        guard committed.insert(commit, group, topic, partition) else { return }
        groupsByTopic.insert(UTF8Key(group), in: UTF8Key(topic))
    }

    /// Removes a partition's committed offset and its pending transactional offsets.
    private mutating func remove(_ group: String, _ topic: String, _ partition: Int32) {
        committed[group, topic, partition] = nil
        if committed.partitions(group, topic) == nil {
            groupsByTopic.remove(UTF8Key(group), from: UTF8Key(topic))
        }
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
                        store(commit, group, topic, partition)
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

    /// Returns the groups that have committed or pending offsets in a topic.
    func groups(in topic: String) -> Set<UTF8Key> {
        let pendingGroups = open.groupIDs.filter { open.partitions($0, topic) != nil }
        return groupsByTopic[UTF8Key(topic)].union(pendingGroups.map { UTF8Key($0) })
    }

    /// Returns the tombstones for a group's offsets in a deleted topic.
    ///
    /// Offsets of another topic id with the same name are kept.
    func tombstones(of group: String, inDeletedTopic name: String, _ id: KafkaUUID) -> [GroupRecord]
    {
        var commits = Array(committed.partitions(group, name) ?? [:])
        for producer in Set((open.partitions(group, name) ?? [:]).values.joined()) {
            commits += pending[producer]?.partitions(group, name) ?? [:]
        }
        // A tombstone would also remove the partition's offsets in a later topic of that name.
        let kept = commits.filter { !$0.value.belongs(to: id) }
        return Set(commits.map(\.key)).subtracting(kept.map(\.key)).sorted().map {
            .tombstone(group, name, $0)
        }
    }
}

extension GroupRecord {
    /// Returns the tombstone for a committed offset.
    static func tombstone(_ group: String, _ topic: String, _ partition: Int32) -> GroupRecord {
        .offsetCommit(OffsetCommitKey(group: group, topic: topic, partition: partition), nil)
    }
}
