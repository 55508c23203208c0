/// The storage format of a column in row events.
package enum StoredType: Sendable, Equatable {
    /// An integer of 1, 2, 3, 4 or 8 bytes.
    case integer(size: Int)
    case float, double, year, date
    case decimal(precision: Int, scale: Int)
    case bit(count: Int)
    /// The formats of MySQL 5.6, with 0 to 6 fractional digits.
    case time(digits: Int), dateTime(digits: Int), timestamp(digits: Int)
    /// The formats of tables that were created before MySQL 5.6.
    case oldTime, oldDateTime, oldTimestamp
    /// CHAR or BINARY, without its padding.
    case fixed(maxBytes: Int)
    case varying(maxBytes: Int)
    /// A value whose length precedes it in `prefix` bytes.
    case blob(prefix: Int), json(prefix: Int), geometry(prefix: Int), vector(prefix: Int)
    /// A MariaDB column with the attribute COMPRESSED.
    case compressed(prefix: Int)
    case enumeration(size: Int), set(size: Int)

    /// Reads the metadata of a type code.
    init(_ code: UInt8, _ metadata: inout PacketReader) throws(MySQLError) {
        func read(_ allowed: ClosedRange<Int>) throws(MySQLError) -> Int {
            let value = try metadata.count(1)
            guard allowed.contains(value) else {
                throw .malformed("invalid metadata \(value) for the column type \(code)")
            }
            return value
        }
        switch code {
        case 1, 2: self = .integer(size: Int(code))
        case 9: self = .integer(size: 3)
        case 3: self = .integer(size: 4)
        case 8: self = .integer(size: 8)
        case 4, 5: self = try read(4...8) == 4 ? .float : .double
        case 7: self = .oldTimestamp
        case 10, 14: self = .date
        case 11: self = .oldTime
        case 12: self = .oldDateTime
        case 13: self = .year
        case 15, 253: self = .varying(maxBytes: try metadata.count(2))
        case 16: self = .bit(count: min(64, try read(0...7) + 8 * (try read(0...8))))
        case 17: self = .timestamp(digits: try read(0...6))
        case 18: self = .dateTime(digits: try read(0...6))
        case 19: self = .time(digits: try read(0...6))
        case 140: self = .compressed(prefix: try read(1...4))
        case 141: self = .compressed(prefix: try metadata.count(2) > 255 ? 2 : 1)
        case 242: self = .vector(prefix: try read(1...4))
        case 245: self = .json(prefix: try read(1...4))
        case 246:
            let precision = try read(1...65)
            self = .decimal(precision: precision, scale: try read(0...precision))
        case 252: self = .blob(prefix: try read(1...4))
        case 255: self = .geometry(prefix: try read(1...4))
        case 254:
            // The first byte is the real type, with two bits of the length folded into it.
            switch try read(0...255) {
            case 247: self = .enumeration(size: try read(1...2))
            case 248: self = .set(size: try read(1...8))
            case let type: self = .fixed(maxBytes: (~type & 0x30) << 4 | (try read(0...255)))
            }
        default: throw .unsupported("the binlog contains the unknown column type \(code)")
        }
    }
}

/// The event that names the table of the following row events, and describes its columns.
package struct TableMap: Sendable {
    /// A column, as far as the binlog describes it.
    package struct Column: Sendable, Equatable {
        package let type: StoredType
        package let isNullable: Bool
        /// Whether an integer is unsigned; nil if the server does not log it.
        package var isUnsigned: Bool?
        /// Present with `binlog_row_metadata=FULL`.
        package var name: String?
    }

    /// The number by which row events refer to the table.
    package let id: UInt64
    /// The undecoded names and columns. Equal bytes describe the same table in the same way.
    package let content: ArraySlice<UInt8>

    init(_ reader: inout PacketReader) throws(MySQLError) {
        id = try reader.unsigned(6)
        try reader.skip(2)
        content = reader.rest()
    }

    /// Returns the names of the database and the table.
    package func names() throws(MySQLError) -> (database: String, table: String) {
        var reader = PacketReader(content)
        let database = try reader.prefixed(1).utf8String
        try reader.skip(1)
        return (database, try reader.prefixed(1).utf8String)
    }

    /// Decodes the columns.
    package func columns() throws(MySQLError) -> [Column] {
        var reader = PacketReader(content)
        for _ in 0..<2 { try reader.skip(try reader.count(1) + 1) }
        let codes = try reader.packedBytes()
        guard (1...QueryResponse.maxColumns).contains(codes.count) else {
            throw .malformed("a table has \(codes.count) columns")
        }
        var metadata = PacketReader(try reader.packedBytes())
        let nullable = try reader.take((codes.count + 7) / 8)
        var columns: [Column] = []
        for (index, code) in codes.enumerated() {
            let type = try StoredType(code, &metadata)
            columns.append(Column(type: type, isNullable: nullable.bit(index)))
        }
        while !reader.isAtEnd {
            let kind = try reader.byte()
            var field = PacketReader(try reader.packedBytes())
            if kind == 1 { applySigns(field.rest(), to: &columns) }
            guard kind == 4 else { continue }
            for index in columns.indices {
                columns[index].name = try field.packedBytes().utf8String
            }
        }
        return columns
    }

    /// Applies a bitmap with one bit for each numeric column, highest bit first.
    private func applySigns(_ bitmap: ArraySlice<UInt8>, to columns: inout [Column]) {
        var bit = 0
        for index in columns.indices where bit < 8 * bitmap.count {
            switch columns[index].type {
            case .integer: columns[index].isUnsigned = bitmap.bit(bit ^ 7)
            case .float, .double, .decimal: break
            // Server versions disagree on whether these types have a bit.
            case .year, .bit: return
            default: continue
            }
            bit += 1
        }
    }
}
