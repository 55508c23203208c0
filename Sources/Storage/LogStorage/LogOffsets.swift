public import KafkaWire

/// The offsets that bound a log.
///
/// They only rise, except in a truncation, and `flushed` never passes `end`. A damaged segment can
/// put the others out of order, so `PartitionReplica` checks them and fails only its partition.
@usableFromInline
struct LogOffsets {
    @usableFromInline private(set) var start: Offset
    /// The later of `start` and the first segment. It is stored because every fetch needs it.
    @usableFromInline private(set) var localStart: Offset
    @usableFromInline private(set) var end: Offset
    @usableFromInline private(set) var flushed: Offset
    @usableFromInline private(set) var appendedBytes = 0
    private var firstSegment: Offset

    init(start: Offset, firstSegment: Offset, flushed: Offset, end: Offset) {
        self.start = start
        self.firstSegment = firstSegment
        self.flushed = flushed
        self.end = end
        localStart = max(start, firstSegment)
    }

    /// Advances the end past batches whose offsets have been validated.
    mutating func appended(bytes: Int, upTo offset: Offset) {
        end = offset
        appendedBytes += bytes
    }

    /// Advances the end of a copy past offsets that compaction has removed from its source.
    mutating func skip(to offset: Offset) {
        precondition(offset >= end, "a copy cannot end below its last batch")
        end = offset
    }

    /// Advances the start. Returns `false` if it has already reached `offset`.
    mutating func raiseStart(to offset: Offset) -> Bool {
        guard offset > start else { return false }
        start = offset
        localStart = max(offset, firstSegment)
        return true
    }

    /// Derives the local start from the base offset of the first segment.
    mutating func segmentsChanged(first: Offset) {
        firstSegment = first
        localStart = max(start, first)
    }

    /// Records that the log's records below `offset` are synced.
    mutating func raiseFlushed(to offset: Offset) { flushed = max(flushed, min(offset, end)) }

    /// Stops counting the records from `offset` as synced.
    mutating func lowerFlushed(to offset: Offset) { flushed = min(flushed, offset) }

    /// Applies a truncation or a restart. No other offset stays above the new end.
    mutating func reset(start: Offset, end: Offset) {
        self.start = min(start, end)
        self.end = end
        localStart = max(self.start, firstSegment)
        lowerFlushed(to: end)
    }
}

/// Inlinable, so that appends and fetches in other modules read the offsets without a call.
extension PartitionLog {
    /// The earliest offset that clients can read, from either tier (`localStartOffset`).
    @inlinable public var logStartOffset: Offset { offsets.start }
    /// The earliest offset that can be read from local disk.
    @inlinable package var localStartOffset: Offset { offsets.localStart }
    /// The offset of the next record to be appended.
    @inlinable public var logEndOffset: Offset { offsets.end }
    /// All lower offsets are synced in their segments. Crash recovery starts here.
    @inlinable public var flushedOffset: Offset { offsets.flushed }
    /// Bytes appended since the log was opened.
    @inlinable public var appendedBytes: Int { offsets.appendedBytes }
}
