/// Decodes the records of one batch, of any format.
///
/// `limit` is the maximum decompressed size of the records. It bounds their memory regardless of
/// the size that the batch declares. The batch's CRC is not checked here (see `verifyCRC`), but
/// those of the inner messages of a compressed format 0 or 1 message are.
public enum BatchReader {
    /// Returns all records of the batch at `position` in order, including control records.
    ///
    /// - Throws: `BatchError` if the batch is truncated, fails to decompress, decompresses to more
    ///   than `limit` bytes, or has inconsistent lengths, counts or trailing bytes.
    public static func records(
        _ bytes: RawSpan, at position: Int = 0, limit: Int
    ) throws(BatchError) -> [Record] {
        let header = try RecordBatchHeader(bytes, at: position)
        guard header.magic == 2 else {
            return try LegacyMessageSet.records(bytes, at: position, limit: limit)
        }
        return try withPayload(bytes, at: position, header: header, limit: limit) {
            payload throws(BatchError) in
            var cursor = try RecordCursor(payload, header: header)
            var records: [Record] = []
            records.reserveCapacity(cursor.remainingCount)
            while let fields = try cursor.next() {
                records.append(try cursor.record(fields, in: header))
            }
            return records
        }
    }

    /// Calls `body` with the decompressed records of a format-2 batch, as input for a
    /// `RecordCursor`. An uncompressed batch is not copied.
    ///
    /// An empty batch left by compaction yields no bytes.
    public static func withPayload<Result>(
        _ bytes: RawSpan, at position: Int = 0, header: RecordBatchHeader, limit: Int,
        _ body: (RawSpan) throws(BatchError) -> Result
    ) throws(BatchError) -> Result {
        guard header.magic == 2 else { throw .unsupportedMagic(header.magic) }
        let remaining = bytes.byteCount - position
        guard header.sizeInBytes <= remaining else {
            throw .truncated(needed: header.sizeInBytes, remaining: remaining)
        }
        let start = position + RecordBatchHeader.byteCount
        guard header.recordCount != 0 else { return try body(bytes.extracting(start..<start)) }
        let stored = bytes.extracting(start..<position + header.sizeInBytes)
        guard header.compression != .none else {
            guard stored.byteCount <= limit else { throw .compression(.tooLarge(limit: limit)) }
            return try body(stored)
        }
        var output = CodecBuffer()
        do throws(CompressionError) {
            try Compression.decompress(
                stored, from: header.compression, limit: limit, into: &output)
        } catch {
            throw .compression(error)
        }
        return try body(output.bytes)
    }
}
