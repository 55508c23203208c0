package import ClientCore
package import KafkaWire

/// The state machine of a sink task. It decides when to read, write and commit, and which records
/// and offsets.
///
///     receive ──► backlog ──► startWrite ──► finishWrite ──► flushed ──► finishCommit
///
/// The I/O shell performs one step at a time, and handles rebalances between steps.
///
/// Invariants: a write has at most `max.poll.records` records, in offset order for each partition;
/// a failed write is repeated with the same records, less those of revoked partitions; an offset is
/// committed only after the connector has flushed the records before it.
package struct SinkCore: Sendable {
    /// The next action of the I/O shell.
    package enum Step: Sendable, Equatable {
        /// Poll while `wantsInput`, waiting for the first batch until this time. Then call
        /// `finishRead`.
        case read(until: ClientInstant)
        /// Call `startWrite`, write, and call `finishWrite` or `failWrite`.
        case write
        /// Flush if `unflushed` has offsets, commit `committable`, and call `finishCommit`.
        case commit
        /// Stay in the group without reading, until this time or the end of a pause.
        case wait(until: ClientInstant)
    }

    /// Returns whether the consumer still owns the partition and topic that input was read from.
    package typealias Ownership = (ConsumedInput) -> Bool

    /// Consecutive records of one batch.
    private struct Part {
        let batch: ConsumerBatch
        var range: Range<Int>

        var end: ConsumedInput {
            range.upperBound == batch.records.count
                ? ConsumedInput(after: batch)
                : ConsumedInput(after: batch.records[range.upperBound - 1])
        }
    }

    /// A write that has not succeeded yet.
    private struct Write {
        var parts: [Part]
        /// When to repeat it; nil during the first attempt.
        var retryAt: ClientInstant?
    }

    /// The shortest time between two commits, so that commits leave time for writes.
    private static let minCommitInterval = Duration.milliseconds(10)

    private let commitInterval: Duration
    private var size: WriteSize
    private var writeDelays: Backoff
    private var commitDelays: Backoff
    private var progress: TaskProgress
    private var nextCommit: ClientInstant
    /// The records that were read and are in no write yet.
    private var backlog: [Part] = []
    private var backlogCount = 0
    /// Whether the last read has taken all the input that was available.
    private var hasRead = false
    private var write: Write?
    private var offsets = SinkOffsets()
    /// The end of the last write of each partition.
    private var written: [TopicPartition: ConsumedInput] = [:]
    /// The partitions that were written since the last flush.
    private var dirty: Set<TopicPartition> = []
    /// The offsets that the connector has flushed, and that are not committed yet.
    private var flushedOffsets: [TopicPartition: Int64] = [:]
    /// Whether the task has reported a pause, after which it must not call the connector.
    private var isDrained = false

    /// - Parameter maxBackoffMs: the longest delay before a retry.
    package init(
        size: WriteSize, commitInterval: Duration, maxBackoffMs: Int64, now: ClientInstant
    ) {
        self.size = size
        self.commitInterval = max(commitInterval, Self.minCommitInterval)
        writeDelays = .connect(longest: maxBackoffMs)
        commitDelays = writeDelays
        progress = TaskProgress(commitInterval: commitInterval)
        nextCommit = now + self.commitInterval
    }

    /// Returns the next step.
    package mutating func next(isPaused: Bool, now: ClientInstant) -> Step {
        if !isPaused { isDrained = false }
        let hasRecords = write != nil || !backlog.isEmpty || !dirty.isEmpty
        progress.observe(hasInput: hasRecords && !isPaused || !flushedOffsets.isEmpty, now: now)
        if now >= nextCommit { return .commit }
        if isPaused { return .wait(until: nextCommit) }
        if let write {
            guard let due = write.retryAt, due > now else { return .write }
            return .wait(until: min(due, nextCommit))
        }
        if backlog.isEmpty { return .read(until: nextCommit) }
        return wantsInput && !hasRead ? .read(until: now) : .write
    }

    /// Returns why the task is stalled, or nil if it is not.
    package func stall(at now: ClientInstant) -> String? { progress.stall(at: now) }

    // MARK: Reading

    /// Whether the next write has room for more records.
    package var wantsInput: Bool { backlogCount < size.records }

    /// Adds a batch to the backlog.
    package mutating func receive(_ batch: ConsumerBatch) {
        guard !batch.records.isEmpty else { return }
        backlog.append(Part(batch: batch, range: batch.records.indices))
        backlogCount += batch.records.count
    }

    /// Ends a `read` step.
    package mutating func finishRead() { hasRead = true }

    // MARK: Writing

    /// Returns the records of a new write, or nil if the last write is to be repeated.
    package mutating func startWrite(owns: Ownership) -> [Slice<ConsumerBatch.Records>]? {
        guard write == nil else { return nil }
        var parts: [Part] = []
        var room = size.records
        var finished = 0
        var ends: [TopicPartition: Offset] = [:]
        while room > 0, finished < backlog.count {
            let rest = backlog[finished]
            // The partition may have been lost just now, and its next owner writes these records.
            let isOwned = owns(rest.end)
            let range = isOwned ? rest.range.prefix(room) : rest.range
            if isOwned {
                // After a truncation, lower offsets start a write of their own.
                let first = rest.batch.records[range.lowerBound].offset
                let end = ends.updateValue(rest.batch.nextOffset, forKey: rest.batch.partition)
                if let end, first < end { break }
                parts.append(Part(batch: rest.batch, range: range))
                room -= range.count
            }
            backlogCount -= range.count
            backlog[finished].range = range.upperBound..<rest.range.upperBound
            if backlog[finished].range.isEmpty { finished += 1 }
        }
        backlog.removeFirst(finished)
        hasRead = false
        write = Write(parts: parts)
        return parts.map { $0.batch.records[$0.range] }
    }

    /// Records that the write has succeeded, with an attempt of this duration.
    package mutating func finishWrite(took: Duration, owns: Ownership) {
        guard let write = write.take() else { preconditionFailure("no write is in progress") }
        writeDelays.reset()
        if write.retryAt == nil {
            size.measure(write.parts.reduce(0) { $0 + $1.range.count }, took: took)
        }
        for part in write.parts {
            let end = part.end
            let first = part.batch.records[part.range.lowerBound].offset.rawValue
            forgetDeletedTopic(of: end.partition, owns)
            // After a truncation, the flushed offset is ahead of records that are not flushed.
            if first < flushedOffsets[end.partition] ?? 0 { flushedOffsets[end.partition] = nil }
            offsets.assign([end.partition])
            offsets.deliver(end.partition, from: first, to: end.next.offset.rawValue)
            written[end.partition] = end
            dirty.insert(end.partition)
        }
    }

    /// Records that the write has failed and can be retried. Returns the delay until then.
    package mutating func failWrite(
        now: ClientInstant, using random: inout some RandomNumberGenerator
    ) -> Duration {
        let delay = Duration.milliseconds(writeDelays.next(using: &random))
        write?.retryAt = now + delay
        return delay
    }

    // MARK: Committing

    /// The offsets to pass to the connector after a flush. Empty if no flush is needed or allowed.
    package var unflushed: [TopicPartition: Int64] { isDrained ? [:] : offsets.uncommitted() }

    /// Records a flush, and the connector's `reply` to the offsets of `unflushed`.
    package mutating func flushed(_ reply: [TopicPartition: Int64], now: ClientInstant) {
        flushedOffsets.merge(offsets.committable(reply, of: offsets.uncommitted())) { max($0, $1) }
        // A connector may hold records back until a file is full, which is not a stall.
        if flushedOffsets.isEmpty, !dirty.isEmpty { progress.observe(hasInput: false, now: now) }
        dirty = []
    }

    /// Records a failed flush, which may have lost any uncommitted record. Returns the offsets to
    /// read again from. The write in progress loses the records of these partitions.
    package mutating func failFlush(
        now: ClientInstant, owns: Ownership
    ) -> [TopicPartition: Int64] {
        for partition in offsets.partitions { forgetDeletedTopic(of: partition, owns) }
        let starts = offsets.rewind()
        discard(Set(starts.keys))
        progress.restart(now: now)
        nextCommit = now + commitInterval
        return starts
    }

    /// Returns the offsets to commit.
    package mutating func committable(owns: Ownership) -> [TopicPartition: Int64] {
        for partition in offsets.partitions { forgetDeletedTopic(of: partition, owns) }
        return flushedOffsets
    }

    /// Ends a commit of the offsets of `committable`, which may be none. A failed commit is
    /// repeated after a backoff.
    package mutating func finishCommit(succeeded: Bool, now: ClientInstant) {
        guard succeeded else {
            nextCommit = now + min(.milliseconds(commitDelays.next()), commitInterval)
            return
        }
        if !flushedOffsets.isEmpty { progress.commit() }
        offsets.commit(flushedOffsets)
        flushedOffsets = [:]
        if !isDrained { dirty = [] }
        commitDelays.reset()
        nextCommit = now + commitInterval
    }

    /// Records that the task is paused or stopping, and has tried to commit. Until it resumes,
    /// commits no longer flush, since a flush may write.
    package mutating func finishPause() { isDrained = true }

    // MARK: Rebalances

    /// Forgets partitions that the task no longer owns. The write in progress loses their records.
    package mutating func revoke(_ partitions: [TopicPartition], now: ClientInstant) {
        if partitions.contains(where: { dirty.contains($0) || flushedOffsets[$0] != nil }) {
            progress.restart(now: now)
        }
        discard(Set(partitions))
        offsets.revoke(partitions)
        for partition in partitions { written[partition] = nil }
    }

    private mutating func discard(_ partitions: Set<TopicPartition>) {
        backlog.removeAll { partitions.contains($0.batch.partition) }
        backlogCount = backlog.reduce(0) { $0 + $1.range.count }
        write?.parts.removeAll { partitions.contains($0.batch.partition) }
        if write?.parts.isEmpty == true { write = nil }
        dirty.subtract(partitions)
        for partition in partitions { flushedOffsets[partition] = nil }
    }

    /// Drops a partition's offsets if they belong to a deleted topic with the same name, or to an
    /// assignment that was lost.
    private mutating func forgetDeletedTopic(of partition: TopicPartition, _ owns: Ownership) {
        guard let last = written[partition], !owns(last) else { return }
        written[partition] = nil
        flushedOffsets[partition] = nil
        offsets.revoke([partition])
    }
}
