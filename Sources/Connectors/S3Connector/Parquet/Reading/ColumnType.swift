import MartletConnect

/// A column's physical type and its mapping to Connect values.
struct ColumnType {
    /// Raw values are the format's numbers.
    enum Storage: Int { case boolean, int32, int64, int96, float, double, bytes, fixedBytes }

    private enum Meaning {
        case plain, text, uuid, date
        /// The associated value is the number of units per millisecond.
        case time(Int64)
        case timestamp(Int64)
        case decimal(Int32)
        case whole(SchemaType, isSigned: Bool)
    }

    let storage: Storage
    /// The length of a `fixedBytes` value.
    let length: Int
    private let meaning: Meaning

    /// - Parameter element: a column in the schema of the file.
    init(_ element: ThriftValue) throws(DataError) {
        let name = element.text(4) ?? ""
        guard let storage = element.number(1).flatMap({ Storage(rawValue: $0) }) else {
            throw DataError("the column \(name) has values of no known kind")
        }
        self.storage = storage
        length = element.number(2) ?? 0
        guard storage != .fixedBytes || (1...1 << 20).contains(length) else {
            throw DataError("the column \(name) has values of \(length) bytes")
        }
        meaning = Self.meaning(element, storage)
    }

    private static func meaning(_ element: ThriftValue, _ storage: Storage) -> Meaning {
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
            case 5: return .decimal(Int32(clamping: details.number(1) ?? 0))
            case 6: return .date
            case 7: return .time(perMillisecond)
            case 8: return .timestamp(perMillisecond)
            case 10: return whole(details.number(1) ?? 0, isSigned: details.number(2) != 0)
            case 14 where storage == .fixedBytes: return .uuid
            default: return .plain
            }
        }
        // Older files have only a converted type.
        switch element.number(6) {
        case 0 where isText, 4 where isText, 19 where isText: return .text
        case 5: return .decimal(Int32(clamping: element.number(7) ?? 0))
        case 6: return .date
        case 7: return .time(1)
        case 8: return .time(1000)
        case 9: return .timestamp(1)
        case 10: return .timestamp(1000)
        case let number? where (11...14).contains(number):
            return whole(8 << (number - 11), isSigned: false)
        case let number? where (15...18).contains(number):
            return whole(8 << (number - 15), isSigned: true)
        default: return .plain
        }
    }

    /// Maps an integer type. Unsigned integers are widened to the next type, because Connect has
    /// only signed ones.
    private static func whole(_ bits: Int, isSigned: Bool) -> Meaning {
        switch (bits, isSigned) {
        case (8, true): .whole(.int8, isSigned: true)
        case (8, false), (16, true): .whole(.int16, isSigned: isSigned)
        case (16, false), (32, true): .whole(.int32, isSigned: isSigned)
        default: .whole(.int64, isSigned: isSigned)
        }
    }

    var schema: ConnectSchema {
        switch meaning {
        case .text, .uuid: return .string
        case .date: return .date
        case .time: return .time
        case .timestamp: return .timestamp
        case .decimal(let scale): return .decimal(scale: scale)
        case .whole(.int8, _): return .int8
        case .whole(.int16, _): return .int16
        case .whole(.int32, _): return .int32
        case .whole: return .int64
        case .plain: break
        }
        switch storage {
        case .boolean: return .boolean
        case .int32: return .int32
        case .int64, .int96: return .int64
        case .float: return .float32
        case .double: return .float64
        case .bytes, .fixedBytes: return .bytes
        }
    }

    // MARK: Values

    /// Converts a value that is stored as an integer.
    func value(_ number: Int64) throws(DataError) -> ConnectValue {
        switch meaning {
        case .date:
            let (time, isTooLarge) = number.multipliedReportingOverflow(by: 86_400_000)
            guard !isTooLarge else { throw DataError("there is no day \(number)") }
            return .date(time)
        case .time(let unit), .timestamp(let unit):
            return .date(number / unit - (number % unit < 0 ? 1 : 0))
        case .decimal(let scale): return .decimal(ConnectDecimal(number, scale: scale))
        case .whole(let type, let isSigned):
            let whole = isSigned || storage == .int64 ? number : number & 0xffff_ffff
            guard isSigned || whole >= 0 else {
                throw DataError("\(UInt64(bitPattern: number)) is too large for int64")
            }
            switch type {
            case .int8: return .int8(Int8(truncatingIfNeeded: whole))
            case .int16: return .int16(Int16(truncatingIfNeeded: whole))
            case .int32: return .int32(Int32(truncatingIfNeeded: whole))
            default: return .int64(whole)
            }
        case .plain, .text, .uuid:
            return storage == .int32 ? .int32(Int32(truncatingIfNeeded: number)) : .int64(number)
        }
    }

    /// Converts a value that is stored as bytes.
    func value(_ bytes: ArraySlice<UInt8>) -> ConnectValue {
        switch meaning {
        case .text: return .string(String(decoding: bytes, as: UTF8.self))
        case .decimal(let scale):
            return .decimal(ConnectDecimal(unscaled: Array(bytes), scale: scale))
        case .uuid: return .string(Self.uuid(bytes))
        default: return .bytes(Array(bytes))
        }
    }

    private static func uuid(_ bytes: ArraySlice<UInt8>) -> String {
        let digits = Array("0123456789abcdef".utf8)
        var text: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            if [4, 6, 8, 10].contains(index) { text.append(UInt8(ascii: "-")) }
            text += [digits[Int(byte >> 4)], digits[Int(byte & 15)]]
        }
        return String(decoding: text, as: UTF8.self)
    }
}
