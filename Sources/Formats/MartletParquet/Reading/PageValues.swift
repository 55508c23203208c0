import KafkaText

/// Decodes a page's values in each of Parquet's encodings.
struct PageValues {
    let type: ColumnType
    /// The maximum total size of a page's strings, in bytes.
    static let textLimit = 1 << 28

    /// - Parameters:
    ///   - encoding: the encoding's number in the file format.
    ///   - dictionary: the values that a dictionary-encoded page refers to.
    ///   - budget: is charged for the bytes of strings that the page does not contain itself.
    func read(
        _ cursor: inout ByteCursor, count: Int, encoding: Int, dictionary: [ParquetValue]?,
        _ budget: inout DecodingBudget
    ) throws(DataError) -> [ParquetValue] {
        guard count > 0 else { return [] }
        switch (encoding, type.storage) {
        case (0, _): return try plain(&cursor, count: count)
        case (2, _), (8, _): return try indexes(&cursor, count: count, dictionary)
        case (3, .boolean):
            _ = try cursor.take(4)
            let bits = try RLEBitPacking.decode(&cursor, width: 1, count: count)
            return bits.map { .boolean($0 == 1) }
        case (5, .int32), (5, .int64): return try numbers(RLEBitPacking.deltas(&cursor, count))
        case (6, .bytes): return try texts(&cursor, count: count).map { type.value($0) }
        case (7, .bytes), (7, .fixedBytes): return try frontCoded(&cursor, count: count, &budget)
        case (9, _): return try split(&cursor, count: count)
        default: throw cursor.corrupt("the value encoding \(encoding) is not supported")
        }
    }

    private func plain(
        _ cursor: inout ByteCursor, count: Int
    ) throws(DataError) -> [ParquetValue] {
        if type.storage == .boolean {
            let bits = RLEBitPacking.unpack(
                try cursor.take((count + 7) / 8), width: 1, count: count)
            return bits.map { .boolean($0 == 1) }
        }
        var values: [ParquetValue] = []
        values.reserveCapacity(min(count, cursor.count))
        for _ in 0..<count { values.append(try value(&cursor)) }
        return values
    }

    private func value(_ cursor: inout ByteCursor) throws(DataError) -> ParquetValue {
        switch type.storage {
        case .int32: return try type.value(Int64(try cursor.fixed(Int32.self)))
        case .int64: return try type.value(try cursor.fixed(Int64.self))
        case .int96:
            // INT96 holds the nanoseconds of the day, then the Julian day number.
            let time = try cursor.fixed(Int64.self) / 1_000_000
            return .integer((Int64(try cursor.fixed(Int32.self)) - 2_440_588) * 86_400_000 &+ time)
        case .float: return .float(Float(bitPattern: try cursor.fixed()))
        case .double: return .double(Double(bitPattern: try cursor.fixed()))
        case .fixedBytes: return type.value(try cursor.take(type.length))
        case .bytes: return type.value(try cursor.take(Int(try cursor.fixed(UInt32.self))))
        case .boolean: return .boolean(try cursor.byte() == 1)
        }
    }

    private func numbers(_ numbers: [Int64]) throws(DataError) -> [ParquetValue] {
        var values: [ParquetValue] = []
        values.reserveCapacity(numbers.count)
        for number in numbers {
            // 32-bit deltas may have wrapped around.
            let whole = type.storage == .int32 ? Int64(Int32(truncatingIfNeeded: number)) : number
            values.append(try type.value(whole))
        }
        return values
    }

    private func indexes(
        _ cursor: inout ByteCursor, count: Int, _ dictionary: [ParquetValue]?
    ) throws(DataError) -> [ParquetValue] {
        guard let dictionary else {
            throw cursor.corrupt("the page is dictionary-encoded, but the column has no dictionary")
        }
        let width = Int(try cursor.byte())
        guard width <= 32 else {
            throw cursor.corrupt("invalid bit width \(width) for dictionary indices")
        }
        var values: [ParquetValue] = []
        values.reserveCapacity(count)
        for index in try RLEBitPacking.decode(&cursor, width: width, count: count) {
            guard index < dictionary.count else {
                throw cursor.corrupt("dictionary index \(index) is out of range")
            }
            values.append(dictionary[Int(index)])
        }
        return values
    }

    // MARK: Strings

    /// Decodes DELTA_LENGTH_BYTE_ARRAY: all lengths, then all values.
    private func texts(
        _ cursor: inout ByteCursor, count: Int
    ) throws(DataError) -> [ArraySlice<UInt8>] {
        var texts: [ArraySlice<UInt8>] = []
        for length in try RLEBitPacking.deltas(&cursor, count) {
            texts.append(try cursor.take(Int(length)))
        }
        return texts
    }

    /// Decodes DELTA_BYTE_ARRAY: the lengths of the prefixes shared with the previous value, then
    /// the suffixes.
    private func frontCoded(
        _ cursor: inout ByteCursor, count: Int, _ budget: inout DecodingBudget
    ) throws(DataError) -> [ParquetValue] {
        let shared = try RLEBitPacking.deltas(&cursor, count)
        var values: [ParquetValue] = []
        var (last, size): ([UInt8], Int) = ([], 0)
        for (length, rest) in zip(shared, try texts(&cursor, count: count)) {
            guard length >= 0, length <= last.count else {
                throw cursor.corrupt("a string's shared prefix is longer than the previous string")
            }
            try budget.spend(Int(length))
            last = Array(last.prefix(Int(length))) + rest
            size += last.count
            guard size <= Self.textLimit else {
                throw cursor.corrupt(
                    "the strings of the page exceed the limit of \(Self.textLimit) bytes")
            }
            values.append(type.value(last[...]))
        }
        return values
    }

    /// Decodes BYTE_STREAM_SPLIT: the first bytes of all values, then the second bytes, and so on.
    private func split(
        _ cursor: inout ByteCursor, count: Int
    ) throws(DataError) -> [ParquetValue] {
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
        let bytes = try cursor.take(count * length)
        var joined: [UInt8] = []
        joined.reserveCapacity(bytes.count)
        for index in 0..<count {
            for part in 0..<length { joined.append(bytes[bytes.startIndex + part * count + index]) }
        }
        var plain = ByteCursor(joined, origin: cursor.fileOffset, isDecompressed: true)
        return try self.plain(&plain, count: count)
    }
}
