import KafkaText

/// The values of a page, decoded from any of Parquet's encodings.
struct PageValues {
    /// For each value, its bits (sign-extended from 32) or its location in `bytes`.
    private(set) var numbers: [Int64] = []
    private(set) var bytes: [UInt8] = []

    /// The maximum total size of a page's strings, in bytes.
    static let textLimit = 1 << 28

    /// Returns the location of a value that is stored as bytes.
    @inline(__always)
    static func range(_ number: Int64) -> Range<Int> {
        Int(number >> 32)..<Int(number >> 32) + Int(number & 0xffff_ffff)
    }

    private static func number(_ range: Range<Int>) -> Int64 {
        Int64(range.lowerBound) << 32 | Int64(range.count)
    }

    init() {}

    /// - Parameters:
    ///   - encoding: the encoding's number in the file format.
    ///   - dictionary: the values that a dictionary-encoded page refers to.
    ///   - budget: is charged for the memory that is needed in addition to the page's bytes.
    init(
        _ type: ColumnType, _ cursor: inout ByteCursor, count: Int, encoding: Int,
        dictionary: PageValues?, _ budget: inout DecodingBudget
    ) throws(DataError) {
        guard count > 0 else { return }
        try budget.spend(count * 8)
        numbers.reserveCapacity(count)
        switch (encoding, type.storage) {
        case (0, _): try readPlain(type, &cursor, count: count)
        case (2, _), (8, _): try readIndexes(&cursor, count: count, dictionary)
        case (3, .boolean):
            _ = try cursor.skip(4)
            numbers = try RLEBitPacking.decode(&cursor, width: 1, count: count).map(Int64.init)
        case (5, .int64): numbers = try RLEBitPacking.deltas(&cursor, count)
        case (5, .int32):
            // 32-bit deltas may have wrapped around.
            numbers = try RLEBitPacking.deltas(&cursor, count).map {
                Int64(Int32(truncatingIfNeeded: $0))
            }
        case (6, .bytes):
            // DELTA_LENGTH_BYTE_ARRAY has all lengths, then all values.
            for length in try RLEBitPacking.deltas(&cursor, count) {
                numbers.append(Self.number(try cursor.skip(Int(length))))
            }
            bytes = cursor.bytes
        case (7, .bytes), (7, .fixedBytes): try readFrontCoded(&cursor, count: count, &budget)
        case (9, _): try readSplit(type, &cursor, count: count)
        default: throw cursor.corrupt("the value encoding \(encoding) is not supported")
        }
    }

    private mutating func readPlain(
        _ type: ColumnType, _ cursor: inout ByteCursor, count: Int
    ) throws(DataError) {
        switch type.storage {
        case .boolean:
            let start = try cursor.skip((count + 7) / 8).lowerBound
            for index in 0..<count {
                numbers.append(Int64(cursor.bytes[start + index >> 3] >> (index & 7) & 1))
            }
        case .int32, .float:
            for _ in 0..<count { numbers.append(Int64(try cursor.fixed(Int32.self))) }
        case .int64, .double:
            for _ in 0..<count { numbers.append(try cursor.fixed(Int64.self)) }
        case .bytes, .fixedBytes, .int96:
            let fixedLength = type.storage == .int96 ? 12 : type.length
            for _ in 0..<count {
                let length =
                    type.storage == .bytes ? Int(try cursor.fixed(UInt32.self)) : fixedLength
                numbers.append(Self.number(try cursor.skip(length)))
            }
            bytes = cursor.bytes
        }
    }

    private mutating func readIndexes(
        _ cursor: inout ByteCursor, count: Int, _ dictionary: PageValues?
    ) throws(DataError) {
        guard let dictionary else {
            throw cursor.corrupt("the page is dictionary-encoded, but the column has no dictionary")
        }
        let width = Int(try cursor.byte())
        guard width <= 32 else {
            throw cursor.corrupt("invalid bit width \(width) for dictionary indices")
        }
        for index in try RLEBitPacking.decode(&cursor, width: width, count: count) {
            guard index < dictionary.numbers.count else {
                throw cursor.corrupt("dictionary index \(index) is out of range")
            }
            numbers.append(dictionary.numbers[Int(index)])
        }
        bytes = dictionary.bytes
    }

    /// Decodes DELTA_BYTE_ARRAY: the lengths of the prefixes shared with the previous value, the
    /// lengths of the suffixes, and then the suffixes.
    private mutating func readFrontCoded(
        _ cursor: inout ByteCursor, count: Int, _ budget: inout DecodingBudget
    ) throws(DataError) {
        let shared = try RLEBitPacking.deltas(&cursor, count)
        var last: [UInt8] = []
        for (length, rest) in zip(shared, try RLEBitPacking.deltas(&cursor, count)) {
            guard length >= 0, length <= last.count else {
                throw cursor.corrupt("a string's shared prefix is longer than the previous string")
            }
            try budget.spend(Int(length))
            last.removeLast(last.count - Int(length))
            last.append(try cursor.skip(Int(rest)), of: cursor.bytes)
            guard bytes.count + last.count <= Self.textLimit else {
                throw cursor.corrupt(
                    "the strings of the page exceed the limit of \(Self.textLimit) bytes")
            }
            numbers.append(Self.number(bytes.count..<bytes.count + last.count))
            bytes += last
        }
    }

    /// Decodes BYTE_STREAM_SPLIT: the first bytes of all values, then the second bytes, and so on.
    private mutating func readSplit(
        _ type: ColumnType, _ cursor: inout ByteCursor, count: Int
    ) throws(DataError) {
        let length: Int
        switch type.storage {
        case .int32, .float: length = 4
        case .int64, .double: length = 8
        case .fixedBytes: length = type.length
        default: throw cursor.corrupt("BYTE_STREAM_SPLIT is not valid for this column type")
        }
        guard count <= cursor.count / length else {
            throw cursor.corrupt("the page has fewer values than its header declares")
        }
        let start = try cursor.skip(count * length).lowerBound
        var joined: [UInt8] = []
        joined.reserveCapacity(count * length)
        for index in 0..<count {
            for part in 0..<length { joined.append(cursor.bytes[start + part * count + index]) }
        }
        var plain = ByteCursor(joined, origin: cursor.fileOffset, isDecompressed: true)
        try readPlain(type, &plain, count: count)
    }
}
