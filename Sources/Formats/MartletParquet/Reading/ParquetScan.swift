import KafkaText

/// Reads the rows of a file as rows of another layout, whose fields are matched by id at every
/// depth. Columns that the layout lacks are not read, and fields that the file lacks are null.
///
/// Values are exact. They are promoted as Iceberg allows (int to long, float to double, a decimal
/// to more digits), and times are converted to microseconds. Anything else is an error.
package struct ParquetScan {
    /// The number of rows in the file.
    package let rowCount: Int
    /// The number of rows returned so far.
    package private(set) var position = 0

    private let read: (Range<Int>) throws -> [UInt8]
    private let columns: [ParquetSchema.Column]
    private var mappings: [ColumnMapping]
    /// The number of bytes of one column that are read at once.
    private let window: Int
    private var groups: ArraySlice<ParquetReader.Group>
    /// One reader for each mapping, in the current row group.
    private var readers: [ColumnReader] = []
    private var rowsLeft = 0
    private var budget: DecodingBudget

    /// Reads the footer.
    ///
    /// - Parameters:
    ///   - size: the file size in bytes.
    ///   - memoryLimit: the maximum size in bytes of a row and the decoded page and dictionary of
    ///     each column. In addition, an eighth as much of the file is read ahead.
    ///   - read: returns a byte range of the file.
    /// - Throws: `DataError` if the footer is invalid, has no field ids or does not fit the layout;
    ///   and the errors of `read`.
    package init(
        size: Int, as layout: ParquetLayout, memoryLimit: Int = 256 << 20,
        read: @escaping (Range<Int>) throws -> [UInt8]
    ) throws {
        self.read = { range in
            let bytes = try read(range)
            guard bytes.count == range.count else {
                throw DataError(
                    "reading the bytes \(range) of a file returned \(bytes.count) bytes")
            }
            return bytes
        }
        var footer = ParquetReader(size: size)
        while footer.schema == nil, case .read(let range) = try footer.next() {
            try footer.receive(self.read(range))
        }
        guard let schema = footer.schema else { preconditionFailure("the footer was not read") }
        columns = schema.columns
        groups = footer.groups
        mappings = try ColumnMapping.all(from: schema, to: layout)
        window = max(1, memoryLimit / 8 / max(1, mappings.count))
        budget = DecodingBudget(limit: memoryLimit)
        guard let total = Int(exactly: groups.reduce(Int128(0)) { $0 + Int128($1.rowCount) }) else {
            throw DataError("the row groups have an invalid total row count")
        }
        rowCount = total
    }

    /// Replaces the contents of `row` with the next row. Returns false after the last one.
    ///
    /// - Throws: `DataError` if the file is corrupt, exceeds the memory limit or has a value that
    ///   the layout cannot hold; and the errors of `read`. The scan must then be discarded.
    package mutating func next(into row: inout ParquetRow) throws -> Bool {
        row.removeAll()
        if rowsLeft == 0, try !startGroup() { return false }
        for index in mappings.indices {
            guard try hasCell(index), readers[index].repetition == 0 else {
                throw readers[index].corrupt("has too few rows")
            }
            repeat {
                try mappings[index].copyCell(from: &readers[index], to: &row)
                guard row.cells.count * 24 + row.bytes.count <= budget.remaining else {
                    throw DataError(
                        "row \(position) and its pages exceed the limit of \(budget.limit) bytes")
                }
            } while try readers[index].column.repetition > 0 && hasCell(index)
                && readers[index].repetition > 0
        }
        rowsLeft -= 1
        position += 1
        return true
    }

    @inline(__always)
    private mutating func hasCell(_ index: Int) throws -> Bool {
        while readers[index].needsPage {
            try readers[index].fetchPage(window: window, limit: budget.limit, read)
            try readers[index].readPage(&budget)
        }
        return readers[index].hasCell
    }

    /// Returns false after the last row group.
    private mutating func startGroup() throws -> Bool {
        if let reader = readers.first(where: { $0.hasCell || $0.needsPage }) {
            throw reader.corrupt("has more rows than its row group")
        }
        readers = []
        guard let group = groups.popFirst() else { return false }
        budget = DecodingBudget(limit: budget.limit)
        let chunks = mappings.map { group.chunks[$0.source] }
        let small = try readSmall(chunks.map(\.bytes))
        readers = zip(mappings, chunks).map { mapping, chunk in
            let whole = small[chunk.bytes]
            return ColumnReader(
                columns[mapping.source], codec: chunk.codec, count: chunk.count,
                pages: whole ?? ByteCursor([], origin: chunk.bytes.lowerBound),
                unread: whole == nil ? chunk.bytes : 0..<0)
        }
        rowsLeft = group.rowCount
        return true
    }

    /// Reads the chunks that fit in the window, with one request for adjacent ones.
    private func readSmall(_ chunks: [Range<Int>]) throws -> [Range<Int>: ByteCursor] {
        var pending = chunks.filter { (1...window).contains($0.count) }
            .sorted { $0.lowerBound < $1.lowerBound }[...]
        var cursors: [Range<Int>: ByteCursor] = [:]
        while let first = pending.popFirst() {
            let start = first.lowerBound
            var run = [first]
            var end = first.upperBound
            while let next = pending.first, next.lowerBound == end {
                run.append(pending.removeFirst())
                end = next.upperBound
            }
            let whole = ByteCursor(try read(start..<end), origin: start)
            for chunk in run {
                cursors[chunk] = ByteCursor(
                    whole, chunk.lowerBound - start..<chunk.upperBound - start)
            }
        }
        return cursors
    }
}
