import KafkaText

/// Reads one column's values in a row group, decompressing one page at a time.
struct ColumnReader {
    let column: ParquetSchema.Column
    private let codec: Int
    private var cursor: ByteCursor
    /// The rest of the chunk in the file, after the bytes of `cursor`.
    private var unread: Range<Int>
    /// The number of values in the unread pages.
    private var left: Int
    private var dictionary: PageValues?

    // The decoded current page. The repetition or definition levels are empty if the column's
    // maximum for that level is 0.
    private var repetitions: [UInt32] = []
    private var definitions: [UInt32] = []
    private(set) var values = PageValues()
    private var count = 0
    private var next = 0
    private var nextValue = 0
    /// The part of the budget that the current page uses.
    private var pageBytes = 0

    /// The maximum number of values in a page, and its maximum decompressed size in bytes.
    private static let countLimit = 1 << 23
    private static let sizeLimit = 1 << 28

    /// - Parameters:
    ///   - pages: the bytes of the column chunk.
    ///   - unread: the location of the chunk's further bytes, for `fetchPage`.
    init(
        _ column: ParquetSchema.Column, codec: Int, count: Int, pages: ByteCursor,
        unread: Range<Int> = 0..<0
    ) {
        self.column = column
        self.codec = codec
        left = count
        cursor = pages
        self.unread = unread
    }

    /// Whether the current page has another cell.
    var hasCell: Bool { next < count }
    /// Whether the current page is used up, but the chunk is not.
    var needsPage: Bool { next == count && left > 0 }
    /// The levels of the next cell.
    var repetition: Int { repetitions.isEmpty ? 0 : Int(repetitions[next]) }
    var definition: Int { definitions.isEmpty ? column.definition : Int(definitions[next]) }

    /// Consumes the next cell. Returns its entry in `values`, or nil for a placeholder.
    @inline(__always)
    mutating func take() -> Int64? {
        let isDefined = definition == column.definition
        next += 1
        guard isDefined else { return nil }
        nextValue += 1
        return values.numbers[nextValue - 1]
    }

    func corrupt(_ problem: String) -> DataError {
        cursor.corrupt("column \(column.path.joined(separator: ".")) \(problem)")
    }

    // MARK: Pages

    /// Reads from the file, at least `window` bytes at a time, until the next page is in memory.
    ///
    /// - Throws: `DataError` for a page of more than `limit` bytes, and the errors of `read`.
    mutating func fetchPage(
        window: Int, limit: Int, _ read: (Range<Int>) throws -> [UInt8]
    ) throws {
        while !unread.isEmpty {
            var probe = cursor
            // A header that cannot be parsed is probably incomplete.
            var missing = max(1, cursor.count)
            if let size = (try? ThriftValue(&probe))?.number(3) {
                guard size > probe.count else { return }
                missing = size - probe.count
            }
            guard missing <= limit - cursor.count else {
                throw corrupt("has a page that is invalid or exceeds the limit of \(limit) bytes")
            }
            let range = unread.prefix(max(window, missing))
            let origin = cursor.fileOffset
            cursor = ByteCursor(try cursor.take(cursor.count) + read(range), origin: origin)
            unread = range.upperBound..<unread.upperBound
        }
    }

    /// Decodes the next page, which may have no cells.
    mutating func readPage(_ budget: inout DecodingBudget) throws(DataError) {
        budget.release(pageBytes)
        repetitions = []
        definitions = []
        values = PageValues()
        pageBytes = 0
        let fileOffset = cursor.fileOffset
        let header = try ThriftValue(&cursor)
        guard let size = header.number(2), let compressedSize = header.number(3),
            (0...Self.sizeLimit).contains(size)
        else { throw DataError("the page at byte \(fileOffset) has a missing or invalid size") }
        let page = Array(try cursor.take(compressedSize))
        // DuckDB writes pages of 100 MB, which should not stay in memory as stored too.
        if compressedSize > cursor.bytes.count / 2 {
            let origin = cursor.fileOffset
            cursor = ByteCursor(Array(try cursor.take(cursor.count)), origin: origin)
        }
        let kind = header.number(1)
        let remaining = budget.remaining
        do {
            try budget.spend(size)
            switch kind {
            case 0: try readValues(page, size, header[5], fileOffset, &budget)
            case 2: try readDictionary(page, size, header[7], fileOffset, &budget)
            case 3: try readDataPageV2(page, size, header[8], fileOffset, &budget)
            default: break
            }
            // A dictionary stays in memory until the end of the chunk.
            if kind != 2 { pageBytes = remaining - budget.remaining }
        } catch {
            let name = column.path.joined(separator: ".")
            throw DataError(
                "cannot read the page of column \(name) at byte \(fileOffset): \(error)")
        }
    }

    private func decompressed(_ page: [UInt8], _ size: Int, _ fileOffset: Int) throws -> ByteCursor
    {
        let plain = try PageDecompression.unpack(page, codec: codec, size: size)
        return ByteCursor(plain, origin: fileOffset, isDecompressed: true)
    }

    private mutating func readDictionary(
        _ page: [UInt8], _ size: Int, _ header: ThriftValue?, _ fileOffset: Int,
        _ budget: inout DecodingBudget
    ) throws {
        var content = try decompressed(page, size, fileOffset)
        let count = header?.number(1) ?? 0
        guard (0...Self.countLimit).contains(count) else { throw tooMany(count) }
        dictionary = try PageValues(
            column.type, &content, count: count, encoding: 0, dictionary: nil, &budget)
    }

    /// Reads a version 1 data page, in which the levels and then the values are compressed
    /// together.
    private mutating func readValues(
        _ page: [UInt8], _ size: Int, _ header: ThriftValue?, _ fileOffset: Int,
        _ budget: inout DecodingBudget
    ) throws {
        let count = try begin(header, &budget)
        var content = try decompressed(page, size, fileOffset)
        func levels(_ largest: Int, _ encoding: Int?) throws -> [UInt32] {
            guard largest > 0 else { return [] }
            guard encoding == 3 else {
                throw content.corrupt("the level encoding \(encoding ?? -1) is not supported")
            }
            let bytes = try content.take(Int(try content.fixed(UInt32.self)))
            var part = ByteCursor(Array(bytes), origin: fileOffset, isDecompressed: true)
            return try RLEBitPacking.decode(
                &part, width: RLEBitPacking.width(largest), count: count)
        }
        repetitions = try levels(column.repetition, header?.number(4))
        definitions = try levels(column.definition, header?.number(3))
        try finish(&content, count, encoding: header?.number(2), &budget)
    }

    /// Reads a version 2 data page, whose levels are uncompressed and have their sizes in the
    /// header.
    private mutating func readDataPageV2(
        _ page: [UInt8], _ size: Int, _ header: ThriftValue?, _ fileOffset: Int,
        _ budget: inout DecodingBudget
    ) throws {
        let count = try begin(header, &budget)
        let repetitionSize = header?.number(6) ?? 0
        let definitionSize = header?.number(5) ?? 0
        var front = ByteCursor(page, origin: fileOffset, isDecompressed: true)
        func levels(_ largest: Int, _ size: Int) throws -> [UInt32] {
            var part = ByteCursor(
                Array(try front.take(size)), origin: fileOffset, isDecompressed: true)
            guard largest > 0 else { return [] }
            return try RLEBitPacking.decode(
                &part, width: RLEBitPacking.width(largest), count: count)
        }
        repetitions = try levels(column.repetition, repetitionSize)
        definitions = try levels(column.definition, definitionSize)
        let rest = Array(try front.take(front.count))
        let restSize = size - repetitionSize - definitionSize
        var content =
            header?.number(7) == 0
            ? ByteCursor(rest, origin: fileOffset, isDecompressed: true)
            : try decompressed(rest, max(0, restSize), fileOffset)
        try finish(&content, count, encoding: header?.number(4), &budget)
    }

    private mutating func begin(
        _ header: ThriftValue?, _ budget: inout DecodingBudget
    ) throws(DataError) -> Int {
        let count = header?.number(1) ?? 0
        guard (0...min(left, Self.countLimit)).contains(count) else { throw tooMany(count) }
        try budget.spend(count * 4 * (min(1, column.repetition) + min(1, column.definition)))
        left -= count
        next = 0
        nextValue = 0
        self.count = 0
        return count
    }

    private mutating func finish(
        _ content: inout ByteCursor, _ count: Int, encoding: Int?, _ budget: inout DecodingBudget
    ) throws(DataError) {
        let present = UInt32(column.definition)
        let valueCount = definitions.isEmpty ? count : definitions.count { $0 == present }
        guard let encoding else { throw content.corrupt("the page header specifies no encoding") }
        guard definitions.max() ?? 0 <= present, repetitions.max() ?? 0 <= column.repetition else {
            throw content.corrupt("the page has a level above the maximum of its column")
        }
        values = try PageValues(
            column.type, &content, count: valueCount, encoding: encoding, dictionary: dictionary,
            &budget)
        guard values.numbers.count == valueCount else {
            throw content.corrupt("the page has fewer values than its header declares")
        }
        self.count = count
    }

    private func tooMany(_ count: Int) -> DataError {
        DataError(
            "the page declares \(count) values, but the limit is \(min(left, Self.countLimit))")
    }
}
