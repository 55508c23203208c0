import MartletParquet

/// The rows of a Parquet file.
struct ParquetBody: FileBody {
    private var writer: ParquetWriter

    init(_ writer: ParquetWriter) { self.writer = writer }

    var pendingSize: Int { writer.size }

    mutating func append(_ record: RecordContent) throws -> [UInt8] {
        guard case .row(let row) = record else {
            preconditionFailure("a Parquet file body accepts only rows")
        }
        return try writer.append(row)
    }

    /// Ends the row group early. The file then has the same rows, but not the same bytes.
    mutating func releaseMemory() throws -> [UInt8] { try writer.endGroup() }

    mutating func end() throws -> [UInt8] { try writer.end() }
}
