import KafkaRecords
import KafkaWire

/// Finding batches in a segment.
extension LogSegment {
    /// A batch's header and its position in the `.log` file.
    struct Found {
        var header: RecordBatchHeader
        var position: Int
        var end: Int { position + header.sizeInBytes }
    }

    /// Bytes read at once while walking over headers.
    static let walkBytes = 4096

    /// Calls `visit` with the header of each batch from `position` that ends at or before `limit`,
    /// until it returns false. Returns the position of that batch, or the end of the last complete
    /// batch.
    ///
    /// An invalid header also ends the scan. The CRC is not checked.
    @discardableResult
    func walk(
        from position: Int, to limit: Int,
        _ visit: (RecordBatchHeader, Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        let file = try file()
        var failure: FileError?
        let end = unsafe withUnsafeTemporaryAllocation(byteCount: Self.walkBytes, alignment: 8) {
            buffer in
            do throws(FileError) {
                return try unsafe walk(file, buffer, position, limit, visit)
            } catch {
                failure = error
                return position
            }
        }
        if let failure { throw failure }
        return end
    }

    private func walk(
        _ file: any StorageFile, _ buffer: UnsafeMutableRawBufferPointer, _ start: Int,
        _ limit: Int, _ visit: (RecordBatchHeader, Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        var position = start
        var bufferStart = start
        var filled = 0
        while limit - position >= RecordBatchHeader.logOverhead {
            if position + RecordBatchHeader.byteCount > bufferStart + filled {
                let count = min(buffer.count, limit - position)
                // The rebased part is within the buffer.
                let read = try unsafe file.read(
                    at: position, into: UnsafeMutableRawBufferPointer(rebasing: buffer[..<count]),
                    access)
                guard let read else { throw notCached(file, position) }
                filled = read
                bufferStart = position
            }
            // The span covers only the bytes just read.
            let bytes = unsafe RawSpan(
                _unsafeBytes: UnsafeRawBufferPointer(rebasing: buffer[..<filled]))
            guard let header = Self.header(bytes, position - bufferStart),
                header.sizeInBytes <= limit - position
            else { break }
            guard try visit(header, position) else { break }
            position += header.sizeInBytes
        }
        return position
    }

    private static func header(_ bytes: RawSpan, _ position: Int) -> RecordBatchHeader? {
        do throws(BatchError) {
            return try RecordBatchHeader(bytes, at: position)
        } catch {
            return nil
        }
    }

    /// Returns the header of the batch at `position`, or `nil` if the batch is missing or
    /// incomplete.
    func header(at position: Int) throws(FileError) -> RecordBatchHeader? {
        var found: RecordBatchHeader?
        try walk(from: position, to: size) { header, _ in
            found = header
            return false
        }
        return found
    }

    /// Fills `bytes` from `position`. Returns the number of bytes read.
    func read(at position: Int, into bytes: inout [UInt8]) throws(FileError) -> Int {
        let file = try file()
        if let count = try file.read(at: position, into: &bytes, access) { return count }
        let slice = FileSlice(file: file, position: position, count: bytes.count)
        throw access.miss(slice, of: path(.log))
    }

    func bytes(of batch: Found) throws(FileError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: batch.header.sizeInBytes)
        let count = try read(at: batch.position, into: &bytes)
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    /// Returns the largest timestamp of the batch at `position`, reading the records if the header
    /// has none.
    func largestTimestamp(
        of header: RecordBatchHeader, at position: Int
    ) throws(FileError) -> Int64 {
        guard header.hasInvalidMaxTimestamp else { return header.maxTimestamp }
        let bytes = try bytes(of: Found(header: header, position: position))
        do throws(BatchError) {
            // Bytes have no padding.
            let records = try unsafe BatchReader.records(
                bytes.span.bytes, limit: LogConfig().maxDecompressedBatchBytes)
            return records.reduce(RecordBatchHeader.noTimestamp) { max($0, $1.timestamp) }
        } catch {
            return header.latestKnownTimestamp
        }
    }

    /// Returns the first batch whose last offset is at least `offset`.
    func batch(holding offset: Offset) throws(FileError) -> Found? {
        guard size > 0 else { return nil }
        let (found, isIndexValid) = try search(for: offset)
        if isIndexValid { return found }
        try rebuildIndexes()
        return try search(for: offset).found
    }

    /// Scans forward from the index entry for `offset`. The entry is verified, because a wrong one
    /// would hide records.
    private func search(for offset: Offset) throws(FileError) -> (found: Found?, isIndexValid: Bool)
    {
        let index = try loadedIndexes().offset
        let entry = try index.entry(atOrBelow: offset)
        let start = entry < 0 ? 0 : try index.position(entry)
        let indexedOffset = entry < 0 ? nil : try index.offset(entry)
        var isIndexValid = indexedOffset == nil
        var found: Found?
        try walk(from: start, to: size) { header, position in
            if position == start, let indexedOffset {
                isIndexValid = header.baseOffset >= baseOffset && header.baseOffset <= indexedOffset
            }
            guard header.lastOffset >= offset else { return isIndexValid }
            found = Found(header: header, position: position)
            return false
        }
        return (found, isIndexValid)
    }

    /// Like `batch(holding:)`, but returns only the batch's extent.
    ///
    /// A reader that may block always reads the file, and so detects whether it is readable.
    func extent(holding offset: Offset) throws(FileError) -> BatchExtent? {
        if !access.mayWait,
            let known = recent.batch(holding: offset) ?? upcoming.batch(holding: offset)
        {
            return known
        }
        return try batch(holding: offset).map { BatchExtent($0.header, at: $0.position) }
    }

    /// Returns the offset after the last batch.
    func nextOffset() throws(FileError) -> Offset { try end().nextOffset }

    /// Returns the position and the offset after the last complete batch. The position is below
    /// `size` if other bytes follow that batch.
    func end() throws(FileError) -> (position: Int, nextOffset: Offset) {
        guard size > 0 else { return (0, baseOffset) }
        let index = try loadedIndexes().offset
        var position = index.count == 0 ? 0 : try index.position(index.count - 1)
        // Rebuild the indexes if the last entry points to no batch, which would hide the log's end.
        if try header(at: position) == nil {
            try rebuildIndexes()
            position = 0
        }
        var next = baseOffset
        let end = try walk(from: position, to: size) { header, _ in
            next = header.nextOffset
            return true
        }
        return (end, next)
    }

    /// Returns the position and the offset after the last batch that ends at or before `limit`.
    /// `first` must end at or before `limit`. The batch after that position is remembered, because
    /// the reader's next read starts there.
    func lastEnd(
        from first: BatchExtent, limit: Int
    ) throws(FileError) -> (position: Int, nextOffset: Offset) {
        let end = try boundary(after: first, limit)
        if let following = end.following { upcoming.replace(first, with: following) }
        return (end.position, end.nextOffset ?? first.nextOffset)
    }

    /// The end of a scan for the last batch within a limit.
    private struct Boundary {
        var position: Int
        /// The offset after the last batch within the limit; `nil` if the scan passed no batch.
        var nextOffset: Offset?
        /// The batch at `position`, which exceeds the limit.
        var following: BatchExtent?
    }

    private func boundary(after first: BatchExtent, _ limit: Int) throws(FileError) -> Boundary {
        let index = try loadedIndexes().offset
        let last = try index.entry(atOrBefore: limit)
        // The last entry's batch may extend beyond the limit, but the previous entry's does not.
        for entry in stride(from: last, through: max(last - 1, 0), by: -1) {
            if let found = try boundary(fromEntry: entry, of: index, first, limit) { return found }
        }
        return try boundary(from: first.end, first, limit)
    }

    /// Scans from an index entry. Returns `nil` if the entry is corrupt or does not reveal the last
    /// batch within the limit.
    private func boundary(
        fromEntry entry: Int, of index: OffsetIndex, _ first: BatchExtent, _ limit: Int
    ) throws(FileError) -> Boundary? {
        let start = try index.position(entry)
        guard start > first.end, start <= limit else { return nil }
        var found = try boundary(from: start, first, limit)
        if found.nextOffset != nil { return found }
        // Large batches have an entry each, so the previous entry often belongs to the last batch
        // within the limit, whose header then need not be read.
        guard entry > 0, let following = found.following,
            try index.offset(entry) == following.lastOffset,
            try index.offset(entry - 1) + 1 == following.baseOffset
        else { return nil }
        found.nextOffset = following.baseOffset
        return found
    }

    private func boundary(
        from start: Int, _ first: BatchExtent, _ limit: Int
    ) throws(FileError) -> Boundary {
        var nextOffset: Offset?
        var following: BatchExtent?
        do throws(FileError) {
            let position = try walk(from: start, to: size) { header, position in
                guard position + header.sizeInBytes <= limit else {
                    following = BatchExtent(header, at: position)
                    return false
                }
                nextOffset = header.nextOffset
                return true
            }
            return Boundary(position: position, nextOffset: nextOffset, following: following)
        } catch {
            guard access.hasMissed else { throw error }
            // Prefetch from the first batch, which is needed too, to keep disk reads sequential.
            let count = min(size, limit + Self.walkBytes) - first.position
            let slice = FileSlice(file: try file(), position: first.position, count: count)
            throw access.miss(slice, of: path(.log))
        }
    }
}
