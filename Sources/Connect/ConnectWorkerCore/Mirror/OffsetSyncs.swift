public import KafkaWire

/// Selects the offset syncs to write: one every `offset.lag.max` records, and one whenever the
/// upstream offset skips or the downstream offset goes back.
public struct OffsetSyncWriter: Sendable {
    private struct Partition {
        var last: OffsetSync
        /// The downstream offset of the last sync selected for writing.
        var written: Int64
    }

    private let maxLag: Int64
    private var partitions: [TopicPartition: Partition] = [:]
    private var due: [OffsetSync] = []
    private var delayed: [TopicPartition: OffsetSync] = [:]

    /// - Parameter maxLag: `offset.lag.max`, in records.
    public init(maxLag: Int64) { self.maxLag = maxLag }

    /// Tracks the source and target offsets of a replicated record, and queues them as an offset
    /// sync if one is due.
    public mutating func note(_ sync: OffsetSync) {
        let known = partitions[sync.partition]
        var isDue = true
        if let known {
            isDue =
                sync.downstream - (known.written + 1) >= maxLag
                || sync.upstream - known.last.upstream != 1
                || sync.downstream < known.last.downstream
        }
        partitions[sync.partition] = Partition(
            last: sync, written: isDue ? sync.downstream : known?.written ?? sync.downstream)
        if isDue {
            delayed[sync.partition] = nil
            due.append(sync)
        } else {
            delayed[sync.partition] = sync
        }
    }

    /// Returns the syncs to write, in order.
    ///
    /// - Parameter all: whether to include each partition's latest sync, for groups that have
    ///   consumed everything.
    public mutating func take(all: Bool) -> [OffsetSync] {
        if all {
            due += delayed.values.sorted { $0.partition < $1.partition }
            delayed = [:]
        }
        defer { due = [] }
        return due
    }
}

/// Translates a source cluster offset to a target cluster offset from which a consumer misses no
/// records.
///
/// Syncs whose source and target offsets both increase by one form a run, within which translation
/// is exact. For each partition it keeps the newest run, and increasingly sparse older ones.
public struct OffsetTranslation: Sendable {
    private struct Run {
        var first: OffsetSync
        /// The number of syncs after the first.
        var more: Int64 = 0

        var upstreamEnd: Int64 { first.upstream + more }
        var downstreamEnd: Int64 { first.downstream + more }
    }

    /// Each partition's runs (ranges of consecutive source and target offsets), newest first.
    private var runs: [TopicPartition: [Run]] = [:]

    public init() {}

    /// Applies a sync. Syncs must be applied in the order in which they were written.
    public mutating func read(_ sync: OffsetSync) {
        guard let newest = runs[sync.partition]?.first, newest.upstreamEnd < sync.upstream else {
            // Start the partition's history with this sync. Either it is the first, or the source
            // offset did not advance because the topic was recreated or replication restarted
            // earlier.
            runs[sync.partition] = [Run(first: sync)]
            return
        }
        if newest.upstreamEnd + 1 == sync.upstream, newest.downstreamEnd + 1 == sync.downstream {
            runs[sync.partition]?[0].more += 1
            return
        }
        runs[sync.partition]?.insert(Run(first: sync), at: 0)
        thin(sync.partition)
    }

    /// Bounds memory by dropping older offset ranges (runs). A run is dropped if the resulting gap
    /// in source offsets is no larger than the gap's distance from the newest run.
    private mutating func thin(_ partition: TopicPartition) {
        let old = runs[partition] ?? []
        guard let newest = old.first else { return }
        var kept = [newest]
        var last = newest
        for (index, run) in old.enumerated().dropFirst() {
            let isOldest = index == old.count - 1
            let distance = newest.first.upstream - last.first.upstream
            if isOldest || last.first.upstream - old[index + 1].upstreamEnd > distance {
                kept.append(run)
                last = run
            }
        }
        runs[partition] = kept
    }

    /// Returns the target cluster offset for a committed offset, or nil if no sync covers it.
    public func downstream(_ offset: Int64, of partition: TopicPartition) -> Int64? {
        guard let run = runs[partition]?.first(where: { $0.first.upstream <= offset }) else {
            return nil
        }
        if offset <= run.upstreamEnd { return run.first.downstream + offset - run.first.upstream }
        // The offset is past the last known mapping, and either partition may have offset gaps
        // after it. Only the next target offset is sure not to skip records.
        return run.downstreamEnd + 1
    }
}
