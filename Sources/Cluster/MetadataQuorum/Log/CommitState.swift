import KafkaWire

/// The state that a member derives from its log: the committed part, the batches after it, and the
/// voters.
///
/// The high watermark never decreases, each batch is committed once and in log order, and the
/// voters change together with the batches that define them.
struct CommitState {
    /// One past the last record known to be committed.
    private(set) var highWatermark = Offset.zero
    /// The decoded batches above the high watermark.
    private(set) var uncommitted: [MetadataBatch] = []
    private(set) var controls: ControlHistory
    /// The size in bytes of the records committed since the newest snapshot.
    private(set) var bytesSinceSnapshot = 0
    /// The largest timestamp of the committed batches, in milliseconds since 1970.
    private(set) var lastTimestamp: Int64 = 0
    private(set) var latency = CommitLatency()

    init(staticVoters: VoterSet) { controls = ControlHistory(staticVoters: staticVoters) }

    /// Starts with the voters and the `kraft.version` that formatting has written.
    mutating func bootstrap(from contents: SnapshotContents) {
        precondition(
            highWatermark == .zero && uncommitted.isEmpty,
            "the initial voters must precede all records")
        controls.replace(with: contents, at: ControlHistory.formatted)
    }

    /// Replaces the state with a snapshot of the records below `end`.
    mutating func install(_ contents: SnapshotContents, upTo end: Offset) {
        controls.replace(with: contents, at: end - 1)
        uncommitted = []
        highWatermark = max(highWatermark, end)
        bytesSinceSnapshot = 0
        lastTimestamp = contents.lastTimestamp
    }

    /// Adds the log's next batch.
    mutating func append(_ batch: MetadataBatch) {
        controls.apply(batch)
        uncommitted.append(batch)
    }

    /// Removes the uncommitted batches that a log ending at `end` no longer has.
    mutating func truncate(to end: Offset) {
        uncommitted.removeAll { $0.lastOffset >= end }
        controls.truncate(to: end)
    }

    /// Advances the high watermark, and returns the newly committed batches.
    ///
    /// - Parameter epoch: the epoch that this member leads, whose batches count toward `latency`.
    mutating func commit(
        upTo offset: Offset, leading epoch: LeaderEpoch?, now: ClockReading
    ) -> [MetadataBatch] {
        precondition(offset > highWatermark, "the high watermark must advance")
        highWatermark = offset
        let batches = Array(uncommitted.prefix { $0.lastOffset < offset })
        uncommitted.removeFirst(batches.count)
        for batch in batches {
            bytesSinceSnapshot += batch.byteCount
            lastTimestamp = max(lastTimestamp, batch.timestamp)
            if batch.epoch == epoch {
                latency.count += 1
                latency.waitedMs += max(0, now.wallMs - batch.timestamp)
            }
        }
        return batches
    }

    /// Records a new snapshot that covers `bytes` of the records since the previous one.
    mutating func snapshotWritten(covering bytes: Int) {
        bytesSinceSnapshot = max(0, bytesSinceSnapshot - bytes)
    }

    /// Drops the voter sets and levels that were superseded before the log's start.
    mutating func trim(before start: Offset) { controls.trim(before: start) }
}
