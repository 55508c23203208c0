import KafkaRecords
import KafkaWire
import LogStorage

extension CachedBlock {
    /// Verifies the batches that were downloaded from `range` of a segment to the start of `file`.
    /// Blocks.
    ///
    /// The block ends before the first damaged batch, so that the records before it can be read.
    /// - Parameter store: for another cluster's store, each batch's leader epoch is set to 0,
    ///   because consumers reject epochs above that of the local topic.
    /// - Throws: `corrupt` if the first batch is damaged.
    static func verified(
        _ file: any StorageFile, range: Range<Int>, of segment: RemoteSegment, store: StoreRole
    ) throws(StoreError) -> CachedBlock {
        var batches = BatchBuffer(file, size: range.count)
        var marks: [Boundary] = []
        var end = Boundary(position: 0, offset: Offset(-1))
        var previous = end
        var (firstOffset, isLast, hasTransactions) = (segment.used.upperBound, false, false)
        while end.position < range.count {
            let header: RecordBatchHeader
            do throws(StoreError) {
                header = try batches.verifiedHeader(at: end.position)
                try checkOffsets(of: header, in: segment)
                guard header.baseOffset >= end.offset else {
                    // Either batch may have the damaged offset, which would make a reader skip.
                    end = previous
                    marks.removeAll { $0.position > end.position }
                    throw StoreError(.corrupt, "the offsets of two batches are out of order")
                }
            } catch {
                guard error.kind == .corrupt else { throw error }
                guard end.position == 0 else { break }
                throw StoreError(
                    .corrupt,
                    "the object \(segment.logKey) is corrupt at byte \(range.lowerBound): \(error)")
            }
            isLast = header.lastOffset >= segment.used.upperBound
            if isLast { break }
            if marks.isEmpty {
                firstOffset = header.baseOffset
                marks.append(Boundary(position: 0, offset: firstOffset))
            }
            if store == .source, header.magic == 2 { batches.clearEpoch(at: end.position) }
            hasTransactions = hasTransactions || header.isTransactional
            previous = end
            end = Boundary(position: end.position + header.sizeInBytes, offset: header.nextOffset)
            if end.position - marks[marks.count - 1].position >= markBytes { marks.append(end) }
        }
        try batches.writeChanges()
        if let last = marks.last, last.position < end.position { marks.append(end) }
        return CachedBlock(
            file: file, marks: marks, firstOffset: firstOffset, isLast: isLast,
            hasTransactions: hasTransactions)
    }

    /// Checks a batch's offsets, of which the CRC does not cover the base.
    private static func checkOffsets(
        of header: RecordBatchHeader, in segment: RemoteSegment
    ) throws(StoreError) {
        let (first, last, cut) = (header.baseOffset, header.lastOffset, segment.used.upperBound)
        guard first <= last, segment.offsets.contains(last), last < cut || first >= cut
        else {
            throw StoreError(.corrupt, "a batch has the unexpected offsets \(first) to \(last)")
        }
    }
}

/// Reads the batches of a file in order, with few system calls and bounded memory. Blocks.
struct BatchBuffer {
    /// The bytes that are read at a time, unless a batch is larger.
    private static let stepBytes = 120 << 10

    private let file: any StorageFile
    private let size: Int
    private var bytes: [UInt8] = []
    /// The position of `bytes` in the file.
    private var start = 0
    private var hasChanges = false

    /// - Parameter size: the number of bytes at the start of the file that hold batches.
    init(_ file: any StorageFile, size: Int) { (self.file, self.size) = (file, size) }

    /// Returns the header of the batch at `position`.
    mutating func header(at position: Int) throws(StoreError) -> RecordBatchHeader {
        let index = try load(position, count: RecordBatchHeader.byteCount)
        let buffer = bytes
        do throws(BatchError) {
            // Bytes have no padding.
            let header = try RecordBatchHeader(unsafe buffer.span.bytes, at: index)
            guard header.sizeInBytes <= size - position else {
                throw .truncated(needed: header.sizeInBytes, remaining: size - position)
            }
            return header
        } catch {
            throw StoreError(.corrupt, "\(error)")
        }
    }

    /// Returns the header of the batch at `position`, whose CRC must be correct.
    mutating func verifiedHeader(at position: Int) throws(StoreError) -> RecordBatchHeader {
        let header = try header(at: position)
        let index = try load(position, count: header.sizeInBytes)
        let buffer = bytes
        do throws(BatchError) {
            // Bytes have no padding.
            try RecordBatchHeader.verifyCRC(unsafe buffer.span.bytes, at: index, header: header)
        } catch {
            throw StoreError(.corrupt, "\(error)")
        }
        return header
    }

    /// Returns the timestamp of each record of a batch or, if the batch cannot be decoded within
    /// `limit` bytes, the largest one in its header.
    mutating func timestamps(
        of header: RecordBatchHeader, at position: Int, limit: Int
    ) throws(StoreError) -> [TimestampedOffset] {
        let index = try load(position, count: header.sizeInBytes)
        let (buffer, epoch) = (bytes, header.partitionLeaderEpoch)
        // Bytes have no padding.
        guard
            let records = try? BatchReader.records(
                unsafe buffer.span.bytes, at: index, limit: limit)
        else {
            let timestamp = header.latestKnownTimestamp
            return [.init(timestamp: timestamp, offset: header.baseOffset, leaderEpoch: epoch)]
        }
        return records.map { .init(timestamp: $0.timestamp, offset: $0.offset, leaderEpoch: epoch) }
    }

    /// Sets the leader epoch of the batch that was read last to 0.
    mutating func clearEpoch(at position: Int) {
        hasChanges = true
        let index = position - start
        Self.clearEpoch(in: &bytes, at: index)
    }

    private static func clearEpoch(in bytes: inout [UInt8], at index: Int) {
        var span = bytes.mutableSpan
        // Bytes have no padding.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setPartitionLeaderEpoch(LeaderEpoch(0), in: &raw, at: index)
    }

    /// Writes the changed batches back to the file.
    mutating func writeChanges() throws(StoreError) {
        guard hasChanges else { return }
        hasChanges = false
        let buffer = bytes
        // Bytes have no padding.
        do throws(FileError) { try unsafe file.write(buffer.span.bytes, at: start) } catch {
            throw StoreError(.localFile, error.description)
        }
    }

    /// Buffers `count` bytes from `position`, or all that remain. Returns their index in `bytes`.
    private mutating func load(_ position: Int, count: Int) throws(StoreError) -> Int {
        let rest = size - position
        if position + min(count, rest) > start + bytes.count {
            try writeChanges()
            let wanted = min(max(count + RecordBatchHeader.byteCount, Self.stepBytes), rest)
            do throws(FileError) { bytes = try file.readBytes(at: position, count: wanted) } catch {
                throw StoreError(.localFile, error.description)
            }
            start = position
            guard bytes.count == wanted else {
                throw StoreError(.localFile, "a file of the cache is shorter than its download")
            }
        }
        return position - start
    }
}
