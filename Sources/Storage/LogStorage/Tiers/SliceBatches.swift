import KafkaRecords

extension FileSlice {
    /// Calls `visit` with the header and file position of each batch in the slice, until it
    /// returns false. Returns the position of that batch, or the end of the last complete batch.
    ///
    /// An invalid header also ends the scan. The CRC is not checked. Blocks.
    @discardableResult
    package func forEachBatch(
        _ visit: (RecordBatchHeader, Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        let end = position + count
        var next = position
        var bufferStart = position
        var buffer: [UInt8] = []
        while end - next >= RecordBatchHeader.logOverhead {
            if next + RecordBatchHeader.byteCount > bufferStart + buffer.count {
                buffer = try file.readBytes(at: next, count: min(4096, end - next))
                bufferStart = next
            }
            guard let header = Self.header(buffer, at: next - bufferStart),
                header.sizeInBytes <= end - next, try visit(header, next)
            else { break }
            next += header.sizeInBytes
        }
        return next
    }

    private static func header(_ bytes: [UInt8], at position: Int) -> RecordBatchHeader? {
        do throws(BatchError) {
            // Bytes have no padding.
            return try unsafe RecordBatchHeader(bytes.span.bytes, at: position)
        } catch {
            return nil
        }
    }
}
