import KafkaRecords
import KafkaWire

/// Identifies one opened log for as long as it is referenced.
final class LogIdentity: Sendable {}

/// The state that a log keeps while it is being moved to another log directory.
struct MovingState: Sendable {
    /// Whether the log takes part in a move. Otherwise nothing is recorded.
    private(set) var isActive = false
    /// The lowest offset that the log was truncated to since the move last checked.
    private var truncatedTo: Offset?
    /// While set, flushes advance this offset instead of `flushedOffset`, so that no record is
    /// acknowledged as durable while the log is switching to another log directory.
    private var heldFlush: Offset?

    /// Whether the log was truncated since `takeTruncation` last ran.
    var wasTruncated: Bool { truncatedTo != nil }

    /// Starts the log's part in a move.
    mutating func start() {
        precondition(!isActive, "the log is already being moved")
        isActive = true
    }

    /// Ends the log's part in a move. Returns the offset that the held flushes have reached.
    @discardableResult
    mutating func end() -> Offset? {
        defer { self = MovingState() }
        return heldFlush
    }

    /// Holds later flushes until `end`, so that records on disk only in this log do not count as
    /// durable.
    mutating func holdFlushes(from flushed: Offset) {
        if isActive, heldFlush == nil { heldFlush = flushed }
    }

    /// Returns whether a completed flush is held, in which case it must not take effect yet.
    mutating func holdFlush(upTo end: Offset) -> Bool {
        guard let held = heldFlush else { return false }
        heldFlush = max(held, end)
        return true
    }

    /// Records a truncation, which also limits the held flushes.
    mutating func truncated(to end: Offset) {
        guard isActive else { return }
        truncatedTo = min(truncatedTo ?? end, end)
        if let held = heldFlush { heldFlush = min(held, end) }
    }

    /// Returns the lowest offset that the log was truncated to since the previous call, if any.
    mutating func takeTruncation() -> Offset? { truncatedTo.take() }
}

extension PartitionLog {
    /// Whether a move to another log directory is in progress, or has swapped this log in and not
    /// ended yet. Such a log is not compacted, because a tombstone must not be removed before it is
    /// copied.
    public var isMoving: Bool { moving.isActive }

    /// Ends the log's part in a move. Flushes take effect again, including those completed in the
    /// meantime.
    public func endMoving() {
        if let held = moving.end() { offsets.raiseFlushed(to: held) }
    }

    /// Returns the header of the batch that contains `offset`, or of the next batch if compaction
    /// removed it.
    func header(at offset: Offset) throws(LogError) -> RecordBatchHeader? {
        try reading { () throws(FileError) in
            let index = segmentIndex(of: offset)
            return try segments[index].batch(holding: offset, order(ofSegment: index))?.header
        }
    }

    /// Whether the log contains no batches.
    var hasNoBatches: Bool { segments.count == 1 && active.size == 0 }

    /// The state that a copy of the log cannot derive from its batches alone.
    struct Handover {
        var end: Offset
        var producers: ProducerTable
        var epochs: LeaderEpochCache
    }

    var handover: Handover {
        Handover(end: logEndOffset, producers: producers, epochs: epochs.cache)
    }

    /// Adopts the original's state. This log must contain all of the original's batches; trailing
    /// offsets may be missing if the original is compacted.
    ///
    /// - Parameter rolls: whether to roll a segment at the end, so that recovery finds the
    ///   producers in a snapshot. Some may have no records left to rebuild their state from.
    func take(_ handover: Handover, rolls: Bool, now: Int64) throws(LogError) {
        try failingLog { () throws(FileError) in
            let isShort = handover.end > logEndOffset
            producers = handover.producers
            if epochs.cache != handover.epochs { epochs.replace(with: handover.epochs) }
            offsets.skip(to: handover.end)
            if isShort { manifest.allowGaps(below: handover.end) }
            if isShort, gapLimit != nil { try setGapLimit(handover.end) }
            if isShort || rolls && active.size > 0 {
                try rollSegment(at: handover.end, now: now)
            }
        }
    }
}
