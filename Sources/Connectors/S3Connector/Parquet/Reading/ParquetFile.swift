import MartletConnect

/// Reads a Parquet file: first the footer, which locates the data, then the row groups.
struct ParquetFile: FileContent {
    /// A row group.
    private struct Group {
        let rowCount: Int
        let chunks: [Chunk]
    }

    /// A column chunk.
    private struct Chunk {
        let codec: Int
        let count: Int
        /// The chunk's byte range in the file.
        let bytes: Range<Int>
    }

    private let size: Int
    private var schema: ParquetSchema?
    private var groups: ArraySlice<Group> = []
    private var rows: RowReader?
    private var rowsLeft = 0

    /// The maximum number of records returned at once.
    private static let batchSize = 1000
    /// The maximum sizes of the footer and of a row group as stored, in bytes.
    private static let footerLimit = 1 << 26
    private static let groupLimit = 1 << 30

    /// - Parameter size: the file size in bytes.
    init(size: Int) { self.size = size }

    mutating func more(_ read: Read) async throws -> [SchemaAndValue]? {
        if schema == nil { try readFooter(try await footer(read)) }
        while rowsLeft == 0 {
            guard let group = groups.popFirst() else { return nil }
            try await open(group, read)
        }
        let count = min(rowsLeft, Self.batchSize)
        rowsLeft -= count
        var records: [SchemaAndValue] = []
        for _ in 0..<count { if let record = try rows?.next() { records.append(record) } }
        return records
    }

    // MARK: Footer

    private func footer(_ read: Read) async throws -> ByteCursor {
        guard size >= 12 else { throw DataError("it is no Parquet file: it has \(size) bytes") }
        let start = max(0, size - 1 << 16)
        var tail = try await read(start..<size)
        guard tail.suffix(4) == ParquetWriter.mark[...] else {
            let isEncrypted = tail.suffix(4) == Array("PARE".utf8)[...]
            throw DataError(
                isEncrypted
                    ? "it is encrypted, which cannot be read here"
                    : "it is no Parquet file: PAR1 is missing at byte \(size - 4)")
        }
        let length = tail.suffix(8).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard length <= min(size - 12, Self.footerLimit) else {
            throw DataError("it is damaged: \(length) at byte \(size - 8) is no length of its end")
        }
        let place = size - 8 - length
        if place < start { tail = try await read(place..<size) }
        return ByteCursor(Array(tail.suffix(length + 8).dropLast(8)), origin: place)
    }

    private mutating func readFooter(_ bytes: ByteCursor) throws(DataError) {
        var cursor = bytes
        let footer = try ThriftValue(&cursor)
        let schema = try ParquetSchema(footer.list(2))
        for group in footer.list(4) {
            let columns = group.list(1)
            guard columns.count == schema.columns.count, let rowCount = group.number(3),
                rowCount >= 0
            else { throw cursor.damaged("a row group lacks columns") }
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
        guard element[1] == nil else { throw DataError("\(name) is in a file of its own") }
        guard element[8] == nil, let data = element[3] else {
            throw DataError("\(name) is encrypted, which cannot be read here")
        }
        guard let length = data.number(7), let first = data.number(9), let codec = data.number(4),
            let count = data.number(5), count >= 0
        else { throw cursor.damaged("it is not said where \(name) is") }
        // Some writers set the dictionary offset to 0 if there is no dictionary.
        let start = data.number(11).flatMap { $0 > 0 ? min($0, first) : nil } ?? first
        guard start >= 4, length >= 0, length <= size - 12, start <= size - 8 - length
        else {
            throw cursor.damaged("\(name) is said to be at byte \(start), with \(length) bytes")
        }
        return Chunk(codec: codec, count: count, bytes: start..<start + length)
    }

    // MARK: Row groups

    private mutating func open(_ group: Group, _ read: Read) async throws {
        guard let schema, let start = group.chunks.map(\.bytes.lowerBound).min(),
            let end = group.chunks.map(\.bytes.upperBound).max()
        else { return }
        guard end - start <= Self.groupLimit else {
            throw DataError(
                "the row group at byte \(start) has \(end - start) bytes, and the most that can "
                    + "be read is \(Self.groupLimit)")
        }
        let whole = ByteCursor(try await read(start..<end), origin: start)
        let columns = zip(schema.columns, group.chunks).map { column, chunk in
            let part = chunk.bytes.lowerBound - start..<chunk.bytes.upperBound - start
            return ColumnReader(
                column, codec: chunk.codec, count: chunk.count, pages: ByteCursor(whole, part))
        }
        rows = RowReader(schema.record, columns)
        rowsLeft = group.rowCount
    }
}
