import KafkaRecords
import KafkaWire
import LogStorage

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
    init(_ file: any StorageFile, size: Int) {
        self.file = file
        self.size = size
    }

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

    /// Returns a copy of the batch at `position`.
    mutating func batch(_ header: RecordBatchHeader, at position: Int) throws(StoreError) -> [UInt8]
    {
        let index = try load(position, count: header.sizeInBytes)
        return Array(bytes.dropFirst(index).prefix(header.sizeInBytes))
    }

    /// Returns the timestamp of each record of a batch or, if the batch cannot be decoded within
    /// `limit` bytes, the largest one in its header.
    mutating func timestamps(
        of header: RecordBatchHeader, at position: Int, limit: Int
    ) throws(StoreError) -> [TimestampedOffset] {
        let index = try load(position, count: header.sizeInBytes)
        let buffer = bytes
        let epoch = header.partitionLeaderEpoch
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
