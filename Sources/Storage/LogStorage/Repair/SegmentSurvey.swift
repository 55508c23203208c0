import KafkaRecords
import KafkaWire

/// A batch whose CRC is correct.
struct VerifiedBatch {
    let header: RecordBatchHeader
    let bytes: [UInt8]

    /// Returns `nil` unless a whole and intact batch starts at `position`.
    init?(_ source: [UInt8], at position: Int = 0) {
        // Bytes have no padding.
        let span = unsafe source.span.bytes
        guard let header = try? RecordBatchHeader(span, at: position), header.lastOffsetDelta >= 0,
            header.sizeInBytes <= source.count - position,
            (try? RecordBatchHeader.verifyCRC(span, at: position, header: header)) != nil
        else { return nil }
        self.header = header
        bytes = Array(source[position..<position + header.sizeInBytes])
    }
}

/// Reads batches at any position of a `.log` file that may be missing, short or partly unreadable.
struct DamagedFile {
    let path: String
    /// The size that the log expects, in bytes.
    let size: Int
    private let fileSystem: any FileSystem
    private var window: [UInt8] = []
    private var windowStart = 0
    /// The last window that could not be read. A disk may take seconds for each such attempt.
    private var unreadable = 0..<0
    private static let windowBytes = 1 << 20
    /// A damaged length must not make the node load most of a segment.
    private let maxBatchBytes: Int

    init(_ segment: LogSegment, _ config: LogConfig) {
        path = segment.path(.log)
        size = segment.size
        fileSystem = segment.fileSystem
        maxBatchBytes = max(config.maxMessageBytes, LogConfig().maxDecompressedBatchBytes)
    }

    /// Returns the header at `position`, if it can be parsed.
    mutating func header(at position: Int) throws(FileError) -> RecordBatchHeader? {
        guard position >= 0, position < size else { return nil }
        try load(position, count: min(RecordBatchHeader.byteCount, size - position))
        let bytes = window
        // Bytes have no padding.
        return try? unsafe RecordBatchHeader(bytes.span.bytes, at: position - windowStart)
    }

    /// Returns the batch at `position`, if it is intact.
    mutating func batch(at position: Int) throws(FileError) -> VerifiedBatch? {
        guard let count = try header(at: position)?.sizeInBytes,
            count <= min(size - position, maxBatchBytes)
        else { return nil }
        try load(position, count: count)
        return VerifiedBatch(window, at: position - windowStart)
    }

    /// Frees the buffer.
    mutating func release() { window = [] }

    private mutating func load(_ position: Int, count: Int) throws(FileError) {
        if position >= windowStart, position + count <= windowStart + window.count { return }
        window = []
        windowStart = position
        // A bad sector fails every read that includes it.
        let ahead = unreadable.contains(position) ? 0 : min(Self.windowBytes, size - position)
        for wanted in ahead > count ? [ahead, count] : [count] {
            do throws(FileError) {
                window = try fileSystem.open(path, .read).readBytes(at: position, count: wanted)
                return
            } catch {
                guard error.isLostData else { throw error }
                if wanted > count { unreadable = position..<position + wanted }
            }
        }
    }
}

extension FileError {
    /// Whether a read failed because the file is missing or has a bad block.
    package var isLostData: Bool { isNotFound || Self.badBlockCodes.contains(code) }
}

/// Finds the damaged ranges of one segment, without the log's lock.
///
/// After damage, it continues only at a position that a batch length or the offset index gives. A
/// search for headers could find a batch inside a record's value.
struct SegmentSurvey {
    /// Offsets that cannot be read, and the bytes in their place. Either may be empty.
    struct Hole {
        var offsets: Range<Offset>
        var positions: Range<Int>
        /// The header of the batch at the first position, if its CRC is correct.
        var header: RecordBatchHeader?
        /// Whether that batch fills the hole, and contradicts only its index entry.
        var isDisputed = false
    }

    var file: DamagedFile
    private(set) var holes: [Hole] = []
    private(set) var position = 0
    /// Whether consecutive batches agree with each other, but not with the epoch checkpoint.
    private(set) var hasWrongEpochs = false
    private var order: BatchOrder
    private var lastEpoch: LeaderEpoch?
    private let epochs: LeaderEpochCache
    private var shifts: ShiftCheck
    private var index: OffsetIndex { shifts.index }

    /// The caller holds the log's lock.
    init(segment number: Int, of log: PartitionLog) throws(FileError) {
        let segment = log.segments[number]
        try segment.writeDeferred()
        file = DamagedFile(segment, log.config)
        order = log.order(ofSegment: number)
        epochs = log.epochs.cache
        shifts = ShiftCheck(
            try OffsetIndex(ofSegment: segment.baseOffset, in: log.directory, log.fileSystem))
    }

    /// Verifies about `bytes` more bytes. Returns `true` at the end of the segment.
    mutating func advance(by bytes: Int) throws(FileError) -> Bool {
        defer { index.file.closeFile() }
        let limit = position + bytes
        while position < file.size {
            guard position < limit else { return false }
            if let header = try intactBatch(at: position, from: order.next), order.accept(header) {
                if !epochs.matches(header) { hasWrongEpochs = true }
                lastEpoch = header.partitionLeaderEpoch
                position += header.sizeInBytes
            } else if let next = try nextByLength() {
                try skip(to: next)
            } else {
                try skip(to: nextByIndex() ?? (file.size, order.end))
            }
        }
        if !order.isComplete { try skip(to: (file.size, order.end)) }
        return true
    }

    private mutating func skip(to next: (position: Int, offset: Offset)) throws(FileError) {
        let header = try file.batch(at: position)?.header
        var hole = Hole(
            offsets: order.next..<next.offset, positions: position..<next.position, header: header)
        if let header, header.sizeInBytes == hole.positions.count, epochs.matches(header) {
            hole.isDisputed =
                order.next <= header.baseOffset && header.nextOffset <= next.offset
                && order.gaps.allows(from: order.next, upTo: next.offset)
        }
        holes.append(hole)
        (position, order.next) = next
    }

    private mutating func isShifted(
        _ header: RecordBatchHeader, at position: Int, from next: Offset
    ) throws(FileError) -> Bool {
        guard header.magic >= 2, next < order.gaps.denseFrom else { return false }
        let batch = BatchExtent(header, at: position)
        let following =
            try file.header(at: batch.end)?.baseOffset
            ?? (batch.end == file.size ? order.end : batch.nextOffset)
        let end = min(following, order.end, order.gaps.denseFrom)
        return try shifts.shift(of: batch, from: next, upTo: max(end, batch.nextOffset)) != nil
    }

    /// Checks the CRC of a batch and, by its neighbors, the offset and epoch that the CRC omits.
    private mutating func intactBatch(at position: Int, from next: Offset) throws(FileError)
        -> RecordBatchHeader?
    {
        guard let header = try file.batch(at: position)?.header, header.baseOffset >= next,
            header.nextOffset <= order.end, try !isShifted(header, at: position, from: next)
        else { return nil }
        if header.baseOffset == next, epochs.matches(header) { return header }
        let following = try file.batch(at: position + header.sizeInBytes)?.header
        if let following, following.baseOffset < header.nextOffset,
            try shifts.indexedOffset(at: position) != header.lastOffset
        {
            return nil
        }
        let isShared = [lastEpoch, following?.partitionLeaderEpoch]
            .contains(header.partitionLeaderEpoch)
        return epochs.matches(header) || isShared ? header : nil
    }

    private mutating func nextByLength() throws(FileError) -> (Int, Offset)? {
        var position = position
        var expected = order.next
        while let damaged = try file.header(at: position), damaged.lastOffsetDelta >= 0 {
            position += damaged.sizeInBytes
            expected = expected + Int64(damaged.lastOffsetDelta) + 1
            guard expected < order.end else { break }
            if let next = try intactBatch(at: position, from: expected)?.baseOffset,
                next == expected || next <= order.gaps.denseFrom
            {
                return (position, next)
            }
        }
        return nil
    }

    private mutating func nextByIndex() throws(FileError) -> (Int, Offset)? {
        do throws(FileError) {
            for entry in try index.entry(atOrBelow: order.next) + 1..<index.count {
                let start = try index.position(entry)
                if start > position, let next = try intactBatch(at: start, from: order.next),
                    try next.lastOffset == index.offset(entry)
                {
                    return (start, next.baseOffset)
                }
            }
        } catch {
            guard error.isDamage || error.isLostData else { throw error }
        }
        return nil
    }
}

extension LeaderEpochCache {
    /// Returns whether a batch has the epoch of its offsets, or that epoch is unknown.
    func matches(_ header: RecordBatchHeader) -> Bool {
        let expected = epoch(of: header.lastOffset)
        return expected == .none || header.magic < 2 || expected == header.partitionLeaderEpoch
    }
}
