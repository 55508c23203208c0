import KafkaText

/// Collects one column's values for a row group, compressing each page as soon as it is full.
///
/// A page is buffered in PLAIN encoding. Its bounds and dictionary indices are computed when it
/// ends, in loops that touch only this column's memory.
struct ColumnChunk {
    /// The chunk's metadata for the footer.
    struct Summary {
        let valueCount: Int
        /// The uncompressed size, including page headers.
        let plainSize: Int
        let size: Int
        /// The size of the dictionary page at the start of the chunk; nil without a dictionary.
        let dictionarySize: Int?
        let nullCount: Int
        let bounds: (minimum: ColumnStatistics.Bound, maximum: ColumnStatistics.Bound)?
    }

    /// The effects of the cells of one row.
    struct Tally {
        /// The change in memory use, in bytes.
        var growth = 0
        /// A top-level field needs a cell in all of its columns or, if it is optional, in none.
        var missingColumns = 0
        var requiredFields = 0
    }

    /// The values buffered for the next page.
    private struct Page {
        var repetitions: [UInt16] = []
        /// The definition levels up to the last null. Later cells have the maximum level.
        var definitions: [UInt16] = []
        var count = 0
        /// The PLAIN-encoded values; Booleans take one byte each.
        var plain = PageBuffer()

        var size: Int { plain.size + (repetitions.count + definitions.count) * 2 }
    }

    private var page = Page()
    /// The number of cells at which a page is full.
    private let countLimit: Int
    /// The number of rows that have a cell in this chunk.
    private var rowCount = 0
    /// The memory used by everything but `page`, in bytes.
    private var retainedSize = 0
    private let column: ParquetLayout.Column
    private let codec: ParquetCodec
    /// The headers and bodies of the finished pages.
    private var parts: [[UInt8]] = []
    private var plainSize = 0
    private(set) var statistics: ColumnStatistics
    private var dictionary = ValueDictionary()
    /// Whether new pages are still dictionary-encoded.
    private var usesDictionary: Bool

    /// - Parameter columnCount: the number of columns in the file.
    init(_ column: ParquetLayout.Column, _ codec: ParquetCodec, columnCount: Int = 1) {
        // A reader decodes a page of each column at once, also of those that are all null.
        countLimit = min(1 << 16, max(1 << 10, (1 << 23) / columnCount))
        self.column = column
        self.codec = codec
        statistics = ColumnStatistics(column)
        // Java's writer has no dictionaries of fixed bytes by default, so readers rarely see them.
        usesDictionary = column.storage != .boolean && column.storage != .fixedBytes
    }

    /// The memory in use, in bytes.
    private var size: Int { retainedSize + page.size }
    private var isPageFull: Bool { page.plain.count >= 1 << 18 || page.count >= countLimit }

    /// Adds a cell of the row with index `row`, whose byte values are in `bytes`.
    @inline(__always)
    mutating func append(
        _ cell: ParquetRow.Cell, _ bytes: [UInt8], row: Int, _ tally: inout Tally
    ) throws(DataError) {
        if cell.repetition == 0 {
            if rowCount != row || isPageFull {
                tally.growth &-= size
                try advance(to: row)
                tally.growth &+= size
            }
            rowCount &+= 1
            tally.missingColumns &+= column.fieldColumnCount &- 1
            if column.startsRequiredField { tally.requiredFields &+= 1 }
        } else if rowCount != row + 1 || cell.repetition > column.repetition {
            throw invalid("continues a list that it did not start")
        }
        if column.repetition > 0 {
            page.repetitions.append(cell.levels.repetition)
            tally.growth &+= 2
        }
        tally.growth &-= page.plain.size
        if cell.isNull {
            tally.growth &+= (page.count + 1 - page.definitions.count) * 2
            if page.definitions.count < page.count { fillDefinitions() }
            page.definitions.append(cell.levels.definition)
            statistics.nullCount += 1
        } else if !column.storage.isBytes {
            page.plain.append(UInt64(bitPattern: cell.integer), width: column.width)
        } else if column.width == 0 || cell.range.count == column.width {
            page.plain.append(cell.range, of: bytes, hasLength: column.width == 0)
        } else {
            throw invalid("has \(cell.range.count) bytes instead of \(column.width)")
        }
        page.count &+= 1
        tally.growth &+= page.plain.size
    }

    private func invalid(_ problem: String) -> DataError {
        DataError("column \(column.path.joined(separator: ".")): a row \(problem)")
    }

    private mutating func fillDefinitions() {
        let missing = page.count - page.definitions.count
        guard missing > 0 else { return }
        page.definitions += repeatElement(UInt16(column.definition), count: missing)
    }

    /// Adds nulls for the rows before `row` that had no cell, and ends full pages. Pages contain
    /// only whole rows.
    private mutating func advance(to row: Int) throws(DataError) {
        guard rowCount <= row else { throw invalid("has two values") }
        while true {
            if isPageFull { try endPage() }
            let count = min(row - rowCount, countLimit - page.count)
            guard count > 0 else { return }
            fillDefinitions()
            page.definitions += repeatElement(0, count: count)
            if column.repetition > 0 { page.repetitions += repeatElement(0, count: count) }
            page.count += count
            statistics.nullCount += count
            rowCount += count
        }
    }

    // MARK: Pages

    /// Encodes the buffered values as a page.
    private mutating func endPage() throws(DataError) {
        guard page.count > 0 else { return }
        var content: [UInt8] = []
        if !page.definitions.isEmpty { fillDefinitions() }
        appendLevels(page.repetitions, column.repetition, to: &content)
        appendLevels(page.definitions, column.definition, to: &content)
        let known = dictionary.plain.count
        let indexes = usesDictionary ? dictionaryIndexes() : nil
        usesDictionary = indexes != nil
        // Only new entries can extend the bounds, but NaN has to be counted in the whole page.
        if usesDictionary, column.storage != .float, column.storage != .double {
            statistics.extend(dictionary.plain, in: known..<dictionary.plain.count)
        } else {
            statistics.extend(page.plain.bytes, in: 0..<page.plain.count)
        }
        if let encoded = indexes ?? (column.storage == .boolean ? Self.bits(page.plain) : nil) {
            content += encoded
        } else {
            content.append(0..<page.plain.count, of: page.plain.bytes)
        }
        let count = page.count
        let encoding = usesDictionary ? 8 : 0
        parts += try packed(content, type: 0) { header in
            header.structure(5) {
                $0.int32(1, count)
                $0.int32(2, encoding)
                // Both kinds of levels use the RLE/bit-packing hybrid encoding.
                $0.int32(3, 3)
                $0.int32(4, 3)
            }
        }
        statistics.valueCount += count
        retainedSize = statistics.storedSize + statistics.size + dictionary.size
        page.repetitions = []
        page.definitions = []
        page.count = 0
        page.plain.removeAll()
    }

    /// Returns the page's values as encoded dictionary indices. Returns nil if the dictionary is
    /// full, or does not make the first page smaller.
    private mutating func dictionaryIndexes() -> [UInt8]? {
        let limit = min(ValueDictionary.limit, parts.isEmpty ? page.plain.count * 3 / 4 : .max)
        if let indexes = dictionary.indexes(of: page.plain, width: column.width, limit: limit) {
            let width = RLEBitPacking.width(max(1, dictionary.count - 1))
            let encoded = [UInt8(width)] + RLEBitPacking.encode(indexes, width: width)
            if !parts.isEmpty || dictionary.plain.count + encoded.count < page.plain.count {
                return encoded
            }
        }
        if parts.isEmpty { dictionary = ValueDictionary() }
        return nil
    }

    /// - Parameter levels: empty if all cells have the largest level.
    private func appendLevels(_ levels: [UInt16], _ largest: Int, to content: inout [UInt8]) {
        guard largest > 0 else { return }
        let width = RLEBitPacking.width(largest)
        let bytes =
            levels.isEmpty
            ? RLEBitPacking.run(of: largest, count: page.count, width: width)
            : RLEBitPacking.encode(levels, width: width)
        content.append(fixed: UInt32(bytes.count))
        content += bytes
    }

    private static func bits(_ flags: PageBuffer) -> [UInt8] {
        var bits = [UInt8](repeating: 0, count: (flags.count + 7) / 8)
        for index in 0..<flags.count {
            bits[index >> 3] |= min(1, flags.bytes[index]) &<< UInt8(index & 7)
        }
        return bits
    }

    /// Compresses a page, and returns its header and its body.
    private mutating func packed(
        _ content: [UInt8], type: Int, _ fields: (inout ThriftWriter) -> Void
    ) throws(DataError) -> [[UInt8]] {
        let body: [UInt8]
        do { body = try codec.compress(content) } catch {
            throw DataError("cannot compress a Parquet page: \(error)")
        }
        let header = ThriftWriter.bytes { header in
            header.int32(1, type)
            header.int32(2, content.count)
            header.int32(3, body.count)
            fields(&header)
        }
        plainSize += header.count + content.count
        statistics.storedSize += header.count + body.count
        return [header, body]
    }

    // MARK: Finalization

    /// Finishes the chunk of a group with `rowCount` rows, and returns its metadata.
    mutating func end(rowCount: Int) throws(DataError) -> Summary {
        try advance(to: rowCount)
        try endPage()
        page = Page()
        let count = dictionary.count
        let dataSize = statistics.storedSize
        if count > 0 {
            let front = try packed(dictionary.plain, type: 2) { header in
                header.structure(7) {
                    $0.int32(1, count)
                    $0.int32(2, 0)
                }
            }
            parts.insert(contentsOf: front, at: 0)
            dictionary = ValueDictionary()
        }
        return Summary(
            valueCount: statistics.valueCount, plainSize: plainSize, size: statistics.storedSize,
            dictionarySize: count > 0 ? statistics.storedSize - dataSize : nil,
            nullCount: statistics.nullCount, bounds: statistics.footerBounds)
    }

    /// Moves the pages of the finished chunk to the end of `bytes`.
    mutating func movePages(to bytes: inout [UInt8]) {
        for part in parts { bytes += part }
        parts = []
    }
}
