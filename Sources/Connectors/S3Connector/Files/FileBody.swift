import MartletParquet

/// A record serialized for a file.
enum RecordContent {
    case bytes([UInt8])
    case row(ParquetRow)
}

/// Encodes records to the bytes of a file, in batches.
protocol FileBody {
    /// The memory in bytes held by records that have not been output yet.
    var pendingSize: Int { get }
    /// Adds a record and returns any bytes that are ready.
    mutating func append(_ record: RecordContent) throws -> [UInt8]
    /// Outputs large buffered data early, to free memory.
    mutating func releaseMemory() throws -> [UInt8]
    /// Outputs all remaining records and the file's trailer. Called once.
    mutating func end() throws -> [UInt8]
}

/// A file body of consecutive records, in blocks that are compressed independently.
struct BlockBody: FileBody {
    private let packing: BlockFormat
    /// The size in bytes at which a block ends. Nothing else ends a block early, so that the same
    /// records always produce the same bytes.
    private static let pieceSize = 256 << 10
    private var piece: [UInt8] = []
    private var pieceCount = 0

    init(_ packing: BlockFormat) { self.packing = packing }

    var pendingSize: Int { piece.count }

    mutating func append(_ record: RecordContent) throws -> [UInt8] {
        guard case .bytes(let bytes) = record else {
            preconditionFailure("only a Parquet file body accepts rows")
        }
        piece += bytes
        pieceCount += 1
        return piece.count >= Self.pieceSize ? try end() : []
    }

    mutating func releaseMemory() -> [UInt8] { [] }

    mutating func end() throws -> [UInt8] {
        guard pieceCount > 0 else { return [] }
        let packed = try packing.pack(piece, count: pieceCount)
        piece = []
        pieceCount = 0
        return packed
    }
}
