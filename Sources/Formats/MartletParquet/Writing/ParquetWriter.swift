import KafkaRecords

/// Writes a Parquet file: records are split into columns, columns are collected in row groups, and
/// the footer records their locations.
package struct ParquetWriter {
    /// The magic bytes at the start and end of a file.
    package static let magic = Array("PAR1".utf8)

    private var footer: ParquetFooter
    /// The in-memory size in bytes at which a row group is written.
    private let groupSize: Int
    private var chunks: [ColumnChunk] = []
    private var rowCount = 0
    /// The number of bytes written so far.
    private var position = magic.count
    /// The memory used by the rows of the current row group, in bytes.
    package private(set) var size = 0

    /// Creates a writer for the bytes that follow `magic`.
    ///
    /// - Parameters:
    ///   - createdBy: the name and version of the writing program.
    ///   - groupSize: the memory budget for one row group, in bytes.
    package init(
        _ layout: ParquetLayout, _ codec: ParquetCodec, createdBy: String, avroSchema: String?,
        groupSize: Int
    ) {
        footer = ParquetFooter(
            layout: layout, codec: codec, createdBy: createdBy, avroSchema: avroSchema)
        self.groupSize = groupSize
        begin()
    }

    private mutating func begin() {
        chunks = footer.layout.columns.map { ColumnChunk($0, footer.codec) }
        (rowCount, size) = (0, 0)
    }

    /// Adds a row. Returns the encoded row group if this row filled it, otherwise no bytes.
    package mutating func append(_ row: ParquetRow) throws(CompressionError) -> [UInt8] {
        for cell in row.cells { chunks[cell.column].append(cell) }
        rowCount += 1
        // Add an estimate of the row's memory. The total is recomputed whenever a page is encoded.
        size += row.cells.reduce(0) { $0 + $1.size }
        for index in chunks.indices where chunks[index].hasPage {
            try chunks[index].endPage()
            size = chunks.reduce(0) { $0 + $1.size }
        }
        return size >= groupSize ? try endGroup() : []
    }

    /// Encodes the buffered rows as a row group. Returns no bytes if there are none.
    package mutating func endGroup() throws(CompressionError) -> [UInt8] {
        guard rowCount > 0 else { return [] }
        var bytes: [UInt8] = []
        var summaries: [ColumnChunk.Summary] = []
        for index in chunks.indices {
            let (chunk, summary) = try chunks[index].end()
            bytes += chunk
            summaries.append(summary)
        }
        footer.groups.append(.init(position: position, rowCount: rowCount, chunks: summaries))
        position += bytes.count
        begin()
        return bytes
    }

    /// Returns the last row group and the footer.
    package mutating func end() throws(CompressionError) -> [UInt8] {
        let group = try endGroup()
        return group + footer.bytes
    }
}

extension ParquetRow.Cell {
    /// The cell's approximate memory use, in bytes.
    fileprivate var size: Int {
        switch value {
        case .string(let text): 8 + text.utf8.count
        case .bytes(let bytes): 8 + bytes.count
        default: 8
        }
    }
}
