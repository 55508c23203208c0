import KafkaRecords
import KafkaWire

/// Identifies one opened log for as long as it is referenced.
final class LogIdentity: Sendable {}

/// The state that a log keeps while it is being moved to another log directory.
struct MovingState: Sendable {
    /// The lowest offset that the log was truncated to since the move last checked.
    var truncatedTo: Offset?
    /// While set, flushes advance this offset instead of `flushedOffset`, so that no record is
    /// acknowledged as durable while the log is switching to another log directory.
    var heldFlush: Offset?

    mutating func truncated(to end: Offset) {
        truncatedTo = min(truncatedTo ?? end, end)
        if let held = heldFlush { heldFlush = min(held, end) }
    }
}

extension PartitionLog {
    /// Whether a move to another log directory is in progress, or has swapped this log in and not
    /// ended yet. Such a log is not compacted, because a tombstone must not be removed before it is
    /// copied.
    public var isMoving: Bool { moving != nil }

    /// Ends the log's part in a move. Flushes take effect again, including those completed in the
    /// meantime.
    public func endMoving() {
        guard let state = moving else { return }
        moving = nil
        if let held = state.heldFlush {
            flushedOffset = max(flushedOffset, min(held, logEndOffset))
        }
    }

    /// Stops flushes from advancing `flushedOffset` until `endMoving`, so that records on disk only
    /// in this log do not count as durable.
    func holdFlushes() {
        if moving?.heldFlush == nil { moving?.heldFlush = flushedOffset }
    }

    /// Renames the partition directory without syncing.
    func rename(to newDirectory: String) throws(LogError) {
        try failingLog { () throws(FileError) in
            try fileSystem.rename(directory, to: newDirectory)
            directory = newDirectory
            for segment in segments { segment.moved(to: newDirectory) }
        }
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

    var handover: Handover { Handover(end: logEndOffset, producers: producers, epochs: epochs) }

    /// Adopts the original's state. This log must contain all of the original's batches; trailing
    /// offsets may be missing if the original is compacted.
    ///
    /// - Parameter rolls: whether to roll a segment at the end, so that recovery finds the
    ///   producers in a snapshot. Some may have no records left to rebuild their state from.
    func take(_ handover: Handover, rolls: Bool, now: Int64) throws(LogError) {
        precondition(handover.end >= logEndOffset, "the copy is longer than the source log")
        try failingLog { () throws(FileError) in
            let isShort = handover.end > logEndOffset
            producers = handover.producers
            if epochs != handover.epochs {
                epochs = handover.epochs
                unsynced.epochs = true
            }
            logEndOffset = handover.end
            if isShort { allowGaps(below: handover.end) }
            if isShort, gapLimit != nil { try setGapLimit(handover.end) }
            if isShort || rolls && active.size > 0 {
                try rollSegment(at: handover.end, now: now)
            }
        }
    }
}
