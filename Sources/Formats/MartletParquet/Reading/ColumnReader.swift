import KafkaText

/// Reads one column's values in a row group, decompressing one page at a time.
struct ColumnReader {
    let column: ParquetSchema.Column
    private let codec: Int
    private var cursor: ByteCursor
    /// The number of values in the unread pages.
    private var left: Int
    private var dictionary: [ParquetValue]?

    // The decoded current page. The repetition or definition levels are empty if the column's
    // maximum for that level is 0.
    private var repetitions: [UInt32] = []
    private var definitions: [UInt32] = []
    private var values: [ParquetValue] = []
    private var count = 0
    private var next = 0
    private var nextValue = 0

    private var dictionaryBytes = 0
    private var pageBytes = 0
    /// The estimated size of the decoded dictionary and the current page.
    var retainedBytes: Int { dictionaryBytes + pageBytes }

    /// The maximum number of values in a page, and its maximum decompressed size in bytes.
    private static let countLimit = 1 << 23
    private static let sizeLimit = 1 << 28

    /// - Parameter pages: the bytes of the column chunk.
    init(_ column: ParquetSchema.Column, codec: Int, count: Int, pages: ByteCursor) {
        (self.column, self.codec, left, cursor) = (column, codec, count, pages)
    }

    /// Returns the repetition and definition levels of the next value without consuming it, or nil
    /// after the last value.
    mutating func levels(
        _ budget: inout DecodingBudget
    ) throws(DataError) -> (repetition: Int, definition: Int)? {
        while next == count {
            guard left > 0 else { return nil }
            try readPage(&budget)
        }
        return (
            repetitions.isEmpty ? 0 : Int(repetitions[next]),
            definitions.isEmpty ? column.definition : Int(definitions[next])
        )
    }

    /// Consumes and returns the next value, which is null if it is not defined.
    mutating func take(_ budget: inout DecodingBudget) throws(DataError) -> ParquetValue {
        guard let levels = try levels(&budget) else {
            throw cursor.corrupt("column \(column.path.joined(separator: ".")) has too few values")
        }
        next += 1
        guard levels.definition == column.definition else { return .null }
        nextValue += 1
        return values[nextValue - 1]
    }

    // MARK: Pages

    private mutating func readPage(_ budget: inout DecodingBudget) throws(DataError) {
        let fileOffset = cursor.fileOffset
        let header = try ThriftValue(&cursor)
        guard let size = header.number(2), let compressedSize = header.number(3),
            (0...Self.sizeLimit).contains(size)
        else { throw DataError("the page at byte \(fileOffset) has a missing or invalid size") }
        let page = Array(try cursor.take(compressedSize))
        let (kind, used) = (header.number(1), budget.used)
        do {
            try budget.spend(size)
            switch kind {
            case 0: try readValues(page, size, header[5], fileOffset, &budget)
            case 2: try readDictionary(page, size, header[7], fileOffset, &budget)
            case 3: try readDataPageV2(page, size, header[8], fileOffset, &budget)
            default: return
            }
            if kind == 2 {
                dictionaryBytes = budget.used - used
            } else {
                pageBytes = budget.used - used
            }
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
        try budget.spend(count * DecodingBudget.valueBytes)
        dictionary = try PageValues(type: column.type).read(
            &content, count: count, encoding: 0, dictionary: nil, &budget)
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
        try budget.spend(count * DecodingBudget.valueBytes)
        left -= count
        (next, nextValue, self.count) = (0, 0, 0)
        return count
    }

    private mutating func finish(
        _ content: inout ByteCursor, _ count: Int, encoding: Int?, _ budget: inout DecodingBudget
    ) throws(DataError) {
        let present = UInt32(column.definition)
        let valueCount = definitions.isEmpty ? count : definitions.count { $0 == present }
        guard let encoding else { throw content.corrupt("the page header specifies no encoding") }
        values = try PageValues(type: column.type).read(
            &content, count: valueCount, encoding: encoding, dictionary: dictionary, &budget)
        guard values.count == valueCount else {
            throw content.corrupt("the page has fewer values than its header declares")
        }
        self.count = count
    }

    private func tooMany(_ count: Int) -> DataError {
        DataError(
            "the page declares \(count) values, but the limit is \(min(left, Self.countLimit))")
    }
}
