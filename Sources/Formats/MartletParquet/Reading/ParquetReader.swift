import KafkaText

/// Reads a Parquet file: first the footer, which locates the data, then the row groups. The caller
/// fetches the byte ranges that the reader requests.
package struct ParquetReader {
    /// The result of `next`.
    package enum Step: Equatable {
        /// The caller must read exactly this byte range of the file and pass it to `receive`.
        case read(Range<Int>)
        /// The next records, each a value of `type`.
        case rows([ParquetValue])
        case end
    }

    /// A row group.
    struct Group {
        let rowCount: Int
        let chunks: [Chunk]
        /// The byte range that contains all chunks.
        var bytes: Range<Int> {
            let start = chunks.map(\.bytes.lowerBound).min() ?? 0
            return start..<(chunks.map(\.bytes.upperBound).max() ?? 0)
        }
    }

    /// One column of a row group.
    struct Chunk {
        let codec: Int
        let count: Int
        /// The chunk's byte range in the file.
        let bytes: Range<Int>
    }

    private let size: Int
    private let memoryLimit: Int
    /// The offset from which to read the end of the file, in order to get the whole footer.
    private var tailStart: Int
    private(set) var schema: ParquetSchema?
    /// The row groups that have not been read.
    private(set) var groups: ArraySlice<Group> = []
    private var rows: RowReader?
    private var rowsLeft = 0

    /// The maximum number of records returned at once.
    private static let batchSize = 1000
    /// The maximum sizes of the footer and of a row group as stored, in bytes.
    private static let footerLimit = 1 << 26
    private static let groupLimit = 1 << 30

    /// - Parameters:
    ///   - size: the file size in bytes.
    ///   - memoryLimit: the maximum estimated size in bytes of the decoded pages and records.
    package init(size: Int, memoryLimit: Int = 4 << 30) {
        self.size = size
        self.memoryLimit = memoryLimit
        tailStart = max(0, size - 1 << 16)
    }

    /// The type of the records, a group; nil until the footer has been read.
    package var type: ParquetType? { schema?.record.type }

    /// The name of the records' type; nil if it has none or the footer has not been read.
    package var name: String? { schema?.name }

    /// Returns the next records, or the byte range that the reader needs first.
    ///
    /// - Throws: `DataError` if the file is corrupt, exceeds a limit or is not supported.
    package mutating func next() throws(DataError) -> Step {
        guard size >= 12 else { throw DataError("not a Parquet file: it has only \(size) bytes") }
        guard schema != nil else { return .read(tailStart..<size) }
        guard rowsLeft > 0 else {
            guard let bytes = groups.first?.bytes else { return .end }
            guard bytes.count <= Self.groupLimit else {
                throw DataError(
                    "the row group at byte \(bytes.lowerBound) has \(bytes.count) bytes, which "
                        + "exceeds the limit of \(Self.groupLimit)")
            }
            return .read(bytes)
        }
        let records = try rows?.next(upTo: min(rowsLeft, Self.batchSize)) ?? []
        rowsLeft -= records.count
        return .rows(records)
    }

    /// Accepts the bytes that `next` requested.
    ///
    /// - Throws: `DataError` if the footer is invalid.
    package mutating func receive(_ bytes: [UInt8]) throws(DataError) {
        guard let schema else { return try readTail(bytes) }
        guard let group = groups.popFirst() else { return }
        let start = group.bytes.lowerBound
        precondition(bytes.count == group.bytes.count, "received a range that was not requested")
        let whole = ByteCursor(bytes, origin: start)
        let columns = zip(schema.columns, group.chunks).map { column, chunk in
            let part = chunk.bytes.lowerBound - start..<chunk.bytes.upperBound - start
            return ColumnReader(
                column, codec: chunk.codec, count: chunk.count, pages: ByteCursor(whole, part))
        }
        rows = RowReader(schema.record, columns, memoryLimit: memoryLimit)
        rowsLeft = group.rowCount
    }

    // MARK: Footer

    private mutating func readTail(_ tail: [UInt8]) throws(DataError) {
        guard tail.suffix(4) == ParquetWriter.magic[...] else {
            let isEncrypted = tail.suffix(4) == Array("PARE".utf8)[...]
            throw DataError(
                isEncrypted
                    ? "encrypted Parquet files are not supported"
                    : "not a Parquet file: PAR1 is missing at byte \(size - 4)")
        }
        let length = tail.suffix(8).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard length <= min(size - 12, Self.footerLimit) else {
            throw DataError("invalid Parquet footer length \(length) at byte \(size - 8)")
        }
        let start = size - 8 - length
        guard start >= tailStart else {
            tailStart = start
            return
        }
        try readFooter(ByteCursor(Array(tail.suffix(length + 8).dropLast(8)), origin: start))
    }

    private mutating func readFooter(_ bytes: ByteCursor) throws(DataError) {
        var cursor = bytes
        let footer = try ThriftValue(&cursor)
        let schema = try ParquetSchema(footer.list(2))
        for group in footer.list(4) {
            let columns = group.list(1)
            guard columns.count == schema.columns.count, let rowCount = group.number(3),
                rowCount >= 0
            else {
                throw cursor.corrupt(
                    "a row group has the wrong number of columns or an invalid row count")
            }
            // The chunks of an empty group may have no valid location.
            guard rowCount > 0 else { continue }
            var chunks: [Chunk] = []
            for (column, element) in zip(schema.columns, columns) {
                chunks.append(try chunk(element, column, cursor))
            }
            groups.append(Group(rowCount: rowCount, chunks: chunks))
        }
        self.schema = schema
    }

    private func chunk(
        _ element: ThriftValue, _ column: ParquetSchema.Column, _ cursor: ByteCursor
    ) throws(DataError) -> Chunk {
        let name = column.path.joined(separator: ".")
        guard element[1] == nil else {
            throw DataError("column \(name) is stored in a separate file, which is not supported")
        }
        guard element[8] == nil, let data = element[3] else {
            throw DataError("column \(name) is encrypted, which is not supported")
        }
        guard let length = data.number(7), let first = data.number(9), let codec = data.number(4),
            let count = data.number(5), count >= 0
        else { throw cursor.corrupt("the metadata of column \(name) is incomplete") }
        // Some writers set the dictionary offset to 0 if there is no dictionary.
        let start = data.number(11).flatMap { $0 > 0 ? min($0, first) : nil } ?? first
        guard start >= 4, length >= 0, length <= size - 12, start <= size - 8 - length
        else {
            throw cursor.corrupt(
                "column \(name) has an invalid location (offset \(start), length \(length)) in the "
                    + "footer ending"
            )
        }
        return Chunk(codec: codec, count: count, bytes: start..<start + length)
    }
}
