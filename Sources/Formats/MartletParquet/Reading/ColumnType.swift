import KafkaText

/// A column's physical type and the logical type that annotates it.
struct ColumnType {
    enum TypeAnnotation {
        case plain, text, uuid, date
        /// The associated value is the number of units per millisecond.
        case time(Int64)
        case timestamp(Int64)
        case decimal(precision: Int, scale: Int)
        case integer(ParquetType, isSigned: Bool)
    }

    let storage: PhysicalType
    /// The length of a `fixedBytes` value.
    let length: Int
    let meaning: TypeAnnotation

    /// - Parameter element: the column's `SchemaElement` in the file's footer.
    init(_ element: ThriftValue) throws(DataError) {
        let name = element.text(4) ?? ""
        guard let storage = element.number(1).flatMap({ PhysicalType(rawValue: $0) }) else {
            throw DataError("column \(name) has an unknown physical type")
        }
        self.storage = storage
        length = element.number(2) ?? 0
        guard storage != .fixedBytes || (1...1 << 20).contains(length) else {
            throw DataError("column \(name) has the invalid fixed length \(length)")
        }
        meaning = Self.meaning(element, storage)
    }

    private static func meaning(_ element: ThriftValue, _ storage: PhysicalType) -> TypeAnnotation {
        let isText = storage == .bytes
        if storage == .int96 { return .timestamp(1) }
        if let (kind, details) = element[10]?.choice {
            let perMillisecond: Int64 =
                switch details[2]?.choice?.id {
                case 2: 1000
                case 3: 1_000_000
                default: 1
                }
            switch kind {
            case 1 where isText, 4 where isText, 12 where isText: return .text
            case 5:
                return .decimal(precision: details.number(2) ?? 0, scale: details.number(1) ?? 0)
            case 6: return .date
            case 7: return .time(perMillisecond)
            case 8: return .timestamp(perMillisecond)
            case 10: return integer(details.number(1) ?? 0, isSigned: details.number(2) != 0)
            case 14 where storage == .fixedBytes: return .uuid
            default: return .plain
            }
        }
        // Older files have only a converted type.
        switch element.number(6) {
        case 0 where isText, 4 where isText, 19 where isText: return .text
        case 5: return .decimal(precision: element.number(8) ?? 0, scale: element.number(7) ?? 0)
        case 6: return .date
        case 7: return .time(1)
        case 8: return .time(1000)
        case 9: return .timestamp(1)
        case 10: return .timestamp(1000)
        case let number? where (11...14).contains(number):
            return integer(8 << (number - 11), isSigned: false)
        case let number? where (15...18).contains(number):
            return integer(8 << (number - 15), isSigned: true)
        default: return .plain
        }
    }

    /// Maps an integer type. Unsigned integers are widened to the next signed type.
    private static func integer(_ bits: Int, isSigned: Bool) -> TypeAnnotation {
        switch (bits, isSigned) {
        case (8, true): .integer(.int8, isSigned: true)
        case (8, false), (16, true): .integer(.int16, isSigned: isSigned)
        case (16, false), (32, true): .integer(.int32, isSigned: isSigned)
        default: .integer(.int64, isSigned: isSigned)
        }
    }

    var logicalType: ParquetType {
        switch meaning {
        case .text, .uuid: return .string
        case .date: return .date
        case .time: return .time
        case .timestamp: return .timestamp
        case .decimal(let precision, let scale): return .decimal(precision: precision, scale: scale)
        case .integer(let type, _): return type
        case .plain: break
        }
        switch storage {
        case .boolean: return .boolean
        case .int32: return .int32
        case .int64, .int96: return .int64
        case .float: return .float
        case .double: return .double
        case .bytes, .fixedBytes: return .bytes
        }
    }

    // MARK: Values

    /// Converts a value of `PageValues`, whose byte values are in `bytes`.
    func value(_ number: Int64, _ bytes: [UInt8]) throws(DataError) -> ParquetValue {
        switch storage {
        case .int32, .int64: return try value(number)
        case .boolean, .float, .double: return storage.value(number)
        case .bytes, .fixedBytes: return value(bytes[PageValues.range(number)])
        case .int96:
            let (day, nanoseconds) = Self.int96(number, bytes)
            return .integer(day * 86_400_000 &+ nanoseconds / 1_000_000)
        }
    }

    /// Returns the days since 1970-01-01 and the time of day of an INT96 value.
    static func int96(_ number: Int64, _ bytes: [UInt8]) -> (day: Int64, nanoseconds: Int64) {
        let start = PageValues.range(number).lowerBound
        let julianDay = Int64(bytes.load(Int32.self, at: start + 8))
        return (julianDay - 2_440_588, bytes.load(Int64.self, at: start))
    }

    private func value(_ number: Int64) throws(DataError) -> ParquetValue {
        switch meaning {
        case .time(let unit), .timestamp(let unit):
            return .integer(number / unit - (number % unit < 0 ? 1 : 0))
        case .integer(_, isSigned: false):
            guard storage != .int64 || number >= 0 else {
                throw DataError(
                    "the unsigned value \(UInt64(bitPattern: number)) is too large for int64")
            }
            return .integer(storage == .int64 ? number : number & 0xffff_ffff)
        default: return .integer(number)
        }
    }

    private func value(_ bytes: ArraySlice<UInt8>) -> ParquetValue {
        switch meaning {
        case .text: .string(String(decoding: bytes, as: UTF8.self))
        case .uuid: .string(Hex.uuid(bytes))
        default: .bytes(Array(bytes))
        }
    }
}
