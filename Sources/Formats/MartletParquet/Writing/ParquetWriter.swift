import KafkaText

/// Writes a Parquet file: records are split into columns, columns are collected in row groups, and
/// the footer records their locations. A writer that has thrown an error must be discarded.
package struct ParquetWriter: Sendable {
    /// The magic bytes at the start and end of a file.
    package static let magic = Array("PAR1".utf8)

    private var footer: ParquetFooter
    /// The in-memory size in bytes at which a row group is written.
    private let groupSize: Int
    /// The chunks of the current row group; empty until it has a row.
    private var chunks: [ColumnChunk] = []
    private var groupRowCount = 0
    /// The statistics of the finished row groups; empty until there is one.
    private var totals: [ColumnStatistics] = []
    /// The number of rows in the file so far.
    package private(set) var rowCount = 0
    /// The number of bytes returned so far, plus those of `magic`.
    package private(set) var fileSize = magic.count
    /// The bytes held for the rows of the current row group, without the spare capacity of buffers.
    package private(set) var size = 0

    /// Creates a writer for the bytes that follow `magic`.
    ///
    /// - Parameters:
    ///   - createdBy: the name and version of the writing program.
    ///   - groupSize: the memory budget for one row group, in bytes.
    package init(
        _ layout: ParquetLayout, _ codec: ParquetCodec, createdBy: String,
        avroSchema: String? = nil, groupSize: Int
    ) {
        footer = ParquetFooter(
            layout: layout, codec: codec, createdBy: createdBy, avroSchema: avroSchema)
        self.groupSize = groupSize
    }

    /// The file offsets of the finished row groups.
    package var groupOffsets: [Int] { footer.groups.map(\.position) }

    /// The statistics of each leaf column in the finished row groups.
    package var columns: [ParquetColumnSummary] {
        footer.layout.columns.enumerated().map { index, column in
            (totals.isEmpty ? ColumnStatistics(column) : totals[index]).summary(of: column)
        }
    }

    /// Adds a row. Returns the encoded row group if this row filled it, otherwise no bytes.
    ///
    /// - Throws: `DataError` if the row's cells do not form one record of the layout.
    package mutating func append(_ row: ParquetRow) throws(DataError) -> [UInt8] {
        if chunks.isEmpty {
            let columns = footer.layout.columns
            chunks = columns.map { ColumnChunk($0, footer.codec, columnCount: columns.count) }
        }
        var tally = ColumnChunk.Tally()
        let bytes = row.bytes
        let number = groupRowCount
        // A span checks once that the array is not shared.
        var open = chunks.mutableSpan
        for cell in row.cells {
            let index = cell.column
            guard index < open.count else {
                throw DataError("a row has column \(index), but the file has only \(open.count)")
            }
            try open[index].append(cell, bytes, row: number, &tally)
        }
        size += tally.growth
        guard tally.missingColumns == 0, tally.requiredFields == footer.layout.requiredFieldCount
        else {
            throw DataError("a row lacks a required field, or some of the columns of a field")
        }
        groupRowCount += 1
        rowCount += 1
        return size >= groupSize ? try endGroup() : []
    }

    /// Encodes the buffered rows as a row group. Returns no bytes if there are none.
    package mutating func endGroup() throws(DataError) -> [UInt8] {
        guard groupRowCount > 0 else { return [] }
        if totals.isEmpty { totals = footer.layout.columns.map(ColumnStatistics.init) }
        var summaries: [ColumnChunk.Summary] = []
        for index in chunks.indices {
            summaries.append(try chunks[index].end(rowCount: groupRowCount))
            totals[index].merge(chunks[index].statistics)
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(summaries.reduce(0) { $0 + $1.size })
        for index in chunks.indices { chunks[index].movePages(to: &bytes) }
        footer.groups.append(.init(position: fileSize, rowCount: groupRowCount, chunks: summaries))
        fileSize += bytes.count
        chunks = []
        groupRowCount = 0
        size = 0
        return bytes
    }

    /// Returns the last row group and the footer.
    package mutating func end() throws(DataError) -> [UInt8] {
        var bytes = try endGroup()
        let end = footer.bytes
        fileSize += end.count
        bytes += end
        return bytes
    }
}
