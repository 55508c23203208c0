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
    /// An invalid header also ends the scan, which `walk(from:checking:_:)` reports as damage. The
    /// CRC is not checked.
    @discardableResult
    func walk(
        from position: Int, to limit: Int,
        _ visit: (RecordBatchHeader, Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        // Only a corrupt index has a negative position.
        guard position >= 0 else { return position }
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
        var wanted = buffer.count
        while limit - position >= RecordBatchHeader.logOverhead {
            if position + RecordBatchHeader.byteCount > bufferStart + filled {
                let count = min(wanted, limit - position)
                let read: Int?
                do throws(FileError) {
                    // The rebased part is within the buffer.
                    read = try unsafe file.read(
                        at: position,
                        into: UnsafeMutableRawBufferPointer(rebasing: buffer[..<count]), access)
                } catch {
                    // The bad block may lie behind the header.
                    guard error.isUnreadable, count > RecordBatchHeader.byteCount else {
                        throw error
                    }
                    wanted = RecordBatchHeader.byteCount
                    continue
                }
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
            // Among large batches, a full buffer would hold only one header.
            wanted = header.sizeInBytes < buffer.count ? buffer.count : RecordBatchHeader.byteCount
        }
        return position
    }

    /// Returns the header at `position`, or `nil` if it is incomplete or invalid.
    static func header(_ bytes: RawSpan, _ position: Int) -> RecordBatchHeader? {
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
        // Bytes have no padding.
        return unsafe Self.largestRecordTimestamp(in: bytes.span.bytes, header)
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
}
