import KafkaRecords
import KafkaWire
import LogStorage

/// Consecutive, verified batches of a remote segment in a local file. It is immutable, and stays
/// readable after the cache has evicted it.
package final class CachedBlock: Sendable {
    /// A position between two batches.
    struct Boundary {
        let position: Int
        /// The offset after the preceding batch.
        let offset: Offset
    }

    /// The minimum distance in bytes between the boundaries that are kept in memory.
    static let markBytes = 4096

    package let file: any StorageFile
    /// The base offset of the first batch.
    let firstOffset: Offset
    /// The offset from which a reader may enter the block without reading the previous one. It is
    /// above `firstOffset` if a gap follows the first batch, whose base offset may then be damaged.
    let confirmedOffset: Offset
    /// The offset after the last batch; -1 if there is none.
    package let nextOffset: Offset
    /// Whether the segment's later batches are not in use.
    let isLast: Bool
    /// Whether any batch belongs to a transaction.
    let hasTransactions: Bool
    /// The first and last boundary, and each that is `markBytes` or more after the previous mark.
    private let marks: [Boundary]

    init(
        file: any StorageFile, marks: [Boundary], firstOffset: Offset, confirmedOffset: Offset,
        isLast: Bool, hasTransactions: Bool
    ) {
        self.confirmedOffset = confirmedOffset
        self.file = file
        self.marks = marks
        self.firstOffset = firstOffset
        self.isLast = isLast
        self.hasTransactions = hasTransactions
        nextOffset = marks.last?.offset ?? Offset(-1)
    }

    /// The size of the batches in bytes.
    var size: Int { marks.last?.position ?? 0 }

    /// Reads batches like `PartitionLog.read`, starting with the first that ends after `offset`.
    package func read(
        from offset: Offset, maxBytes: Int, upTo end: Offset, atLeastOneBatch: Bool,
        cachedOnly: Bool
    ) throws(FileError) -> LogRead {
        var read = LogRead(slice: nil, nextOffset: offset)
        guard offset < nextOffset, offset < end, marks.count > 1 else { return read }
        let maxBytes = min(maxBytes, size)
        let mark = lastMark { $0.offset <= offset }
        if cachedOnly {
            let lowest = marks[mark].position
            let count = min(size, marks[mark + 1].position + maxBytes + 2 * Self.markBytes) - lowest
            guard try file.isCached(at: lowest, count: count) else {
                read.cold = FileSlice(file: file, position: lowest, count: count)
                return read
            }
        }
        let near = try boundaries(from: mark)
        let first = near.dropLast().lastIndex { $0.offset <= offset } ?? 0
        let start = near[first].position
        var stop = near[first + 1]
        guard stop.offset <= end else { return read }
        if stop.position - start <= maxBytes {
            func fits(_ next: Boundary) -> Bool {
                next.offset <= end && next.position - start <= maxBytes
            }
            stop = try boundaries(from: lastMark(where: fits)).last(where: fits) ?? stop
        } else if !atLeastOneBatch {
            return read
        }
        read.slice = FileSlice(file: file, position: start, count: stop.position - start)
        read.nextOffset = stop.offset
        return read
    }

    /// Returns the index of the last mark that `accepts`, which holds for a prefix, or else 0.
    private func lastMark(where accepts: (Boundary) -> Bool) -> Int {
        max(0, marks.partitionPoint(where: accepts) - 1)
    }

    /// Returns all boundaries from a mark up to and including the next one.
    private func boundaries(from mark: Int) throws(FileError) -> [Boundary] {
        var found = [marks[mark]]
        guard mark + 1 < marks.count else { return found }
        let start = marks[mark].position
        let end = marks[mark + 1].position
        let bytes = try file.readBytes(
            at: start, count: min(end - start, Self.markBytes + RecordBatchHeader.byteCount))
        var position = start
        while position < end {
            // Bytes have no padding.
            guard let header = try? RecordBatchHeader(unsafe bytes.span.bytes, at: position - start)
            else {
                throw FileError(
                    operation: "read", path: "a cached block", code: ErrorNumber.inputOutput,
                    message: "the batch at byte \(position) has changed since it was verified")
            }
            position += header.sizeInBytes
            found.append(Boundary(position: position, offset: header.nextOffset))
        }
        return found
    }

    /// Returns the first record in `offsets` whose timestamp is at least `timestamp` or, with
    /// `largest`, the first of them with the largest timestamp. Blocks.
    ///
    /// - Parameter limit: the maximum size of a decompressed batch in bytes.
    func record(
        in offsets: Range<Offset>, notBefore timestamp: Int64, largest: Bool, limit: Int
    ) throws(StoreError) -> TimestampedOffset? {
        var batches = BatchBuffer(file, size: size)
        var position =
            marks.isEmpty ? 0 : marks[lastMark { $0.offset <= offsets.lowerBound }].position
        var found: TimestampedOffset?
        while position < size {
            let header = try batches.header(at: position)
            defer { position += header.sizeInBytes }
            guard header.baseOffset < offsets.upperBound else { break }
            guard header.lastOffset >= offsets.lowerBound,
                header.latestKnownTimestamp >= timestamp || header.hasInvalidMaxTimestamp
            else { continue }
            for record in try batches.timestamps(of: header, at: position, limit: limit)
            where offsets.contains(record.offset) && record.timestamp >= timestamp {
                guard largest else { return record }
                if found.map({ record.timestamp > $0.timestamp }) ?? true { found = record }
            }
        }
        return found
    }
}
