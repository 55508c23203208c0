import KafkaRecords

/// Collects one column's values for a row group, compressing each page as soon as it is full.
struct ColumnChunk {
    /// The chunk's metadata for the footer.
    struct Summary {
        let column: ParquetLayout.Column
        let valueCount: Int
        /// The uncompressed size, including page headers.
        let plainSize: Int
        let size: Int
        /// The size of the dictionary page at the start of the chunk; nil without a dictionary.
        let dictionarySize: Int?
        let missingCount: Int
        let bounds: (minimum: [UInt8], maximum: [UInt8])?
    }

    /// The values buffered for the next page.
    private struct Page {
        var repetitions: [UInt16] = []
        var definitions: [UInt16] = []
        var count = 0
        /// The PLAIN-encoded values; Booleans take one byte each.
        var plain: [UInt8] = []
        /// The dictionary indices, used instead of `plain`.
        var indexes: [UInt32] = []
        /// The size in bytes that the page's dictionary-encoded strings would have in PLAIN
        /// encoding.
        var textSize = 0

        var size: Int { plain.count + indexes.count * 4 + count * 4 }
    }

    private let column: ParquetLayout.Column
    private let codec: ParquetCodec
    private var page = Page()
    private var pages: [UInt8] = []
    private var plainSize = 0
    private var valueCount = 0
    private var missingCount = 0
    private var numbers: ClosedRange<Int64>?
    /// The dictionary of a string column. Nil for other types, and if dictionary encoding did not
    /// make the first page smaller.
    private var dictionary: StringDictionary?
    /// Whether new strings are still dictionary-encoded.
    private var usesDictionary: Bool
    private static let pageSize = 1 << 20

    init(_ column: ParquetLayout.Column, _ codec: ParquetCodec) {
        self.column = column
        self.codec = codec
        usesDictionary = column.isText
        dictionary = column.isText ? StringDictionary() : nil
    }

    /// The memory in use, in bytes.
    var size: Int { pages.count + page.size + (dictionary?.plain.count ?? 0) * 2 }

    /// Whether the buffered values fill a page. Pages contain only whole records.
    var hasPage: Bool { page.size >= Self.pageSize || usesDictionary && dictionary?.isFull == true }

    mutating func append(_ cell: ParquetRow.Cell) {
        page.count += 1
        valueCount += 1
        if column.repetition > 0 { page.repetitions.append(UInt16(cell.repetition)) }
        if column.definition > 0 { page.definitions.append(UInt16(cell.definition)) }
        switch cell.value {
        case .null, .group, .list: missingCount += 1
        case .boolean(let flag): page.plain.append(flag ? 1 : 0)
        case .integer(let number):
            if column.storage == .int32 {
                page.plain.append(fixed: Int32(truncatingIfNeeded: number))
            } else {
                page.plain.append(fixed: number)
            }
            extendBounds(number)
        case .float(let number): page.plain.append(fixed: number.bitPattern)
        case .double(let number): page.plain.append(fixed: number.bitPattern)
        case .string(let text): append(Array(text.utf8))
        case .bytes(let bytes): append(bytes)
        }
    }

    private mutating func append(_ bytes: [UInt8]) {
        if usesDictionary, let index = dictionary?.index(of: bytes) {
            page.indexes.append(index)
            page.textSize += 4 + bytes.count
        } else {
            page.plain.append(text: bytes)
        }
    }

    private mutating func extendBounds(_ number: Int64) {
        guard let known = numbers else { return numbers = number...number }
        if known.contains(number) { return }
        numbers = min(known.lowerBound, number)...max(known.upperBound, number)
    }

    // MARK: Pages

    /// Encodes the buffered values as a page.
    mutating func endPage() throws(CompressionError) {
        guard page.count > 0 else { return }
        defer { page = Page() }
        if usesDictionary, pages.isEmpty, !isDictionaryWorthwhile {
            page.plain = page.indexes.flatMap { dictionary?.plain(at: $0) ?? [] }
            (dictionary, usesDictionary) = (nil, false)
        }
        var content: [UInt8] = []
        appendLevels(page.repetitions, column.repetition, to: &content)
        appendLevels(page.definitions, column.definition, to: &content)
        if usesDictionary, let dictionary {
            let width = max(1, RLEBitPacking.width(dictionary.count - 1))
            content.append(UInt8(width))
            content += RLEBitPacking.encode(page.indexes, width: width)
        } else if column.storage == .boolean {
            content += Self.bits(page.plain)
        } else {
            content += page.plain
        }
        let (count, encoding) = (page.count, usesDictionary ? 8 : 0)
        pages += try packed(content, type: 0) { header in
            header.structure(5) {
                $0.int32(1, count)
                $0.int32(2, encoding)
                // Both kinds of levels use the RLE/bit-packing hybrid encoding.
                $0.int32(3, 3)
                $0.int32(4, 3)
            }
        }
        if dictionary?.isFull == true { usesDictionary = false }
    }

    /// Whether the dictionary and its indices are smaller than the plain strings.
    private var isDictionaryWorthwhile: Bool {
        guard let dictionary else { return false }
        let width = RLEBitPacking.width(max(1, dictionary.count - 1))
        return dictionary.plain.count + page.indexes.count * width / 8 < page.textSize
    }

    private func appendLevels(_ levels: [UInt16], _ largest: Int, to content: inout [UInt8]) {
        guard largest > 0 else { return }
        let bytes = RLEBitPacking.encode(levels, width: RLEBitPacking.width(largest))
        content.append(text: bytes)
    }

    private static func bits(_ flags: [UInt8]) -> [UInt8] {
        stride(from: 0, to: flags.count, by: 8).map { start in
            flags[start..<min(start + 8, flags.count)].reversed().reduce(0) { $0 << 1 | $1 }
        }
    }

    /// Compresses a page and prepends its header.
    private mutating func packed(
        _ content: [UInt8], type: Int, _ fields: (inout ThriftWriter) -> Void
    ) throws(CompressionError) -> [UInt8] {
        let body = try codec.compress(content)
        let header = ThriftWriter.bytes { header in
            header.int32(1, type)
            header.int32(2, content.count)
            header.int32(3, body.count)
            fields(&header)
        }
        plainSize += header.count + content.count
        return header + body
    }

    // MARK: Finalization

    /// Finishes the chunk and returns its bytes and metadata.
    mutating func end() throws(CompressionError) -> (bytes: [UInt8], summary: Summary) {
        try endPage()
        var front: [UInt8] = []
        var bounds = numberBounds
        if let dictionary, dictionary.count > 0 {
            front = try packed(dictionary.plain, type: 2) { header in
                header.structure(7) {
                    $0.int32(1, dictionary.count)
                    $0.int32(2, 0)
                }
            }
            // Take the min and max statistics from the dictionary, unless it is full: it then lacks
            // the strings that were written later.
            if !dictionary.isFull { bounds = dictionary.bounds }
        }
        let summary = Summary(
            column: column, valueCount: valueCount, plainSize: plainSize,
            size: front.count + pages.count, dictionarySize: front.isEmpty ? nil : front.count,
            missingCount: missingCount, bounds: bounds)
        return (front + pages, summary)
    }

    private var numberBounds: (minimum: [UInt8], maximum: [UInt8])? {
        guard let numbers else { return nil }
        func bytes(_ number: Int64) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.append(fixed: number)
            return column.storage == .int32 ? Array(bytes.prefix(4)) : bytes
        }
        return (bytes(numbers.lowerBound), bytes(numbers.upperBound))
    }
}
