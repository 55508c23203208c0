/// A row's values in text format, from a query or from the WAL.
public struct RowText: Sendable {
    /// The value of one column.
    public enum Value: Sendable, Equatable {
        case null
        /// A large (TOASTed) value that an update did not change, and that the WAL therefore omits.
        case unchanged
        case text(ArraySlice<UInt8>)

        public var string: String? {
            if case .text(let bytes) = self { String(decoding: bytes, as: UTF8.self) } else { nil }
        }
    }

    private enum Field: Sendable {
        case null, unchanged
        case text(Range<Int>)
    }

    private let bytes: [UInt8]
    private var fields: [Field] = []

    public var count: Int { fields.count }

    /// Returns the value of a column, or null if the server sent fewer columns.
    public subscript(index: Int) -> Value {
        switch index < count ? fields[index] : .null {
        case .null: .null
        case .unchanged: .unchanged
        case .text(let range): .text(bytes[range])
        }
    }

    /// Parses the body of a DataRow message.
    public init(dataRow body: [UInt8]) throws(PostgresError) {
        bytes = body
        var reader = MessageReader(body)
        let count = try reader.integer(Int16.self)
        fields.reserveCapacity(Int(count))
        for _ in 0..<max(0, count) {
            let length = try reader.integer(Int32.self)
            fields.append(length < 0 ? .null : .text(try reader.range(Int(length))))
        }
    }

    /// Parses a row within a logical replication message.
    init(_ reader: inout MessageReader) throws(PostgresError) {
        bytes = reader.bytes
        let count = try reader.integer(Int16.self)
        fields.reserveCapacity(Int(count))
        for _ in 0..<max(0, count) {
            switch try reader.integer(UInt8.self) {
            case UInt8(ascii: "n"): fields.append(.null)
            case UInt8(ascii: "u"): fields.append(.unchanged)
            case UInt8(ascii: "t"):
                let length = try reader.integer(Int32.self)
                fields.append(.text(try reader.range(Int(length))))
            case let kind: throw .malformed("unknown column value type \(kind) in a replicated row")
            }
        }
    }
}
