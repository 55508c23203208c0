package import KafkaWire

/// Records whose offsets are consecutive in both the source and the remote partition.
struct OffsetRun: Sendable {
    /// The first record's offsets.
    let upstream: Int64
    let downstream: Int64
    var count: Int64

    /// The offsets after the last record.
    var upstreamEnd: Int64 { upstream + count }
    var downstreamEnd: Int64 { downstream + count }

    /// Returns whether `next` starts where this run ends.
    func precedes(_ next: OffsetRun) -> Bool {
        upstreamEnd == next.upstream && downstreamEnd == next.downstream
    }
}

/// The known runs of one partition, in the order of both offsets.
private struct OffsetHistory: Sendable {
    /// The number of runs above which old ones are dropped. Fewer than 400 then remain.
    static let maxRuns = 512

    private(set) var runs: [OffsetRun] = []

    /// Appends a run, which replaces everything that is known from its first offsets on.
    mutating func add(_ run: OffsetRun) {
        while var last = runs.popLast() {
            last.count = min(
                last.count, run.upstream - last.upstream, run.downstream - last.downstream)
            guard last.count > 0 else { continue }
            runs.append(last)
            break
        }
        if runs.last?.precedes(run) == true {
            runs[runs.count - 1].count += run.count
        } else {
            runs.append(run)
        }
        if runs.count > Self.maxRuns { thin() }
    }

    /// Drops each run that leaves a gap of at most a quarter of the gap's distance from the newest
    /// record. That bounds the records which a group in the gap repeats.
    private mutating func thin() {
        var newer = runs[runs.count - 1]
        let end = newer.upstreamEnd
        var kept = [newer]
        for index in runs.indices.dropLast().reversed() {
            let allowed = (end - newer.upstream) / 4
            guard index == 0 || newer.upstream - runs[index - 1].upstreamEnd > allowed else {
                continue
            }
            newer = runs[index]
            kept.append(newer)
        }
        runs = kept.reversed()
    }

    /// Returns the remote offset for a committed offset, or nil if it is before all runs.
    func downstream(_ offset: Int64) -> Int64? {
        // After a run, either partition may have gaps. Only the next remote offset is sure not to
        // skip records.
        runs.last { $0.upstream <= offset }
            .map { $0.downstream + min(offset - $0.upstream, $0.count) }
    }
}

/// Selects the offset syncs of one partition: for its first record, at the end of each run, and
/// after every `offset.lag.max` records.
struct OffsetSyncWriter: Sendable {
    /// The number of queued syncs above which they are merged into runs.
    private static let maxQueued = 2 * OffsetHistory.maxRuns

    private let maxLag: Int64
    /// The run of the last record.
    private var current: OffsetRun?
    /// The records of `current` that no queued or taken sync covers.
    private var unsynced: Int64 = 0
    private var queued: [OffsetRun] = []
    /// Whether no record was added since the last `take`.
    private var isIdle = true

    /// - Parameter maxLag: `offset.lag.max`, in records.
    init(maxLag: Int64) { self.maxLag = maxLag }

    /// Adds the offsets of an acknowledged record.
    mutating func add(upstream: Int64, downstream: Int64) {
        let record = OffsetRun(upstream: upstream, downstream: downstream, count: 1)
        let isFirst = current == nil
        if current?.precedes(record) == true {
            current?.count += 1
        } else {
            queueCurrent()
            current = record
        }
        unsynced += 1
        isIdle = false
        if isFirst || unsynced > maxLag { queueCurrent() }
    }

    /// Returns the runs to write as syncs, in order. They include the last record if `all` is set,
    /// or if no record was added since the last call.
    mutating func take(all: Bool) -> [OffsetRun] {
        if all || isIdle { queueCurrent() }
        isIdle = true
        defer { queued = [] }
        return queued
    }

    private mutating func queueCurrent() {
        guard let current, unsynced > 0 else { return }
        unsynced = 0
        queued.append(current)
        guard queued.count > Self.maxQueued else { return }
        var history = OffsetHistory()
        for run in queued { history.add(run) }
        queued = history.runs
    }
}

/// Translates source offsets to remote offsets from which a consumer misses no records.
///
/// A sync stays true for as long as its remote topic exists (see `PartitionCopy`), so one that is
/// lost, repeated or late only makes a translation earlier. That also holds after the source topic
/// is recreated, because the new records are copied after the old ones.
package struct OffsetTranslation: Sendable {
    private struct Partition {
        var history = OffsetHistory()
        var remote: TopicIdentity?
        /// Whether `remote` was read from the last sync, and not from the cluster.
        var isRecorded = false
    }

    private var partitions: [TopicPartition: Partition] = [:]

    package init() {}

    /// Applies a sync. Syncs must be applied in the order in which they were written.
    package mutating func read(_ sync: OffsetSync) {
        var known = partitions.removeValue(forKey: sync.partition) ?? Partition()
        // Without identities, a lower remote offset is the only sign of a recreated topic.
        let wentBack = known.history.runs.last.map { sync.downstream + 1 < $0.downstreamEnd }
        let isSameTopic = known.isRecorded && sync.remote == known.remote
        if sync.remote.differs(from: known.remote) || (wentBack == true && !isSameTopic) {
            known.history = OffsetHistory()
        }
        known.remote = sync.remote ?? known.remote
        known.isRecorded = sync.remote != nil
        known.history.add(
            OffsetRun(
                upstream: sync.upstream - (sync.runLength - 1),
                downstream: sync.downstream - (sync.runLength - 1), count: sync.runLength))
        partitions[sync.partition] = known
    }

    /// Returns the offset in `log` for a committed offset, or nil if no sync covers it. Syncs
    /// without the identity of a topic are from now on attributed to `log`.
    ///
    /// - Parameter log: the remote partition, inspected after the syncs were read.
    package mutating func downstream(
        _ offset: Int64, of partition: TopicPartition, in log: PartitionLog
    ) -> Int64? {
        guard var known = partitions[partition], let last = known.history.runs.last else {
            return nil
        }
        // The syncs may be in the source cluster, and outlive a target that was not migrated but
        // replaced. They are kept, because it may be `log` that is out of date.
        if known.isRecorded, log.topic.differs(from: known.remote) { return nil }
        if !log.accepts(last.downstreamEnd, of: known.remote) { known.history = OffsetHistory() }
        known.isRecorded = known.isRecorded && known.remote == log.topic
        known.remote = log.topic
        partitions[partition] = known
        return known.history.downstream(offset)
    }
}
