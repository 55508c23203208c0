/// A log sequence number: a position in PostgreSQL's WAL.
public struct LSN: Sendable, Hashable, Comparable {
    public let rawValue: UInt64

    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Parses the format `16/B374D848`. Returns nil for any other string.
    public init?(_ text: String) {
        let parts = text.split(separator: "/")
        guard parts.count == 2, let high = UInt32(parts[0], radix: 16),
            let low = UInt32(parts[1], radix: 16)
        else { return nil }
        rawValue = UInt64(high) << 32 | UInt64(low)
    }

    public static func < (a: LSN, b: LSN) -> Bool { a.rawValue < b.rawValue }
}

extension LSN: CustomStringConvertible {
    public var description: String {
        String(rawValue >> 32, radix: 16, uppercase: true) + "/"
            + String(rawValue & 0xffff_ffff, radix: 16, uppercase: true)
    }
}

/// The content of a CopyData message during streaming replication.
public enum ReplicationFrame: Sendable {
    /// WAL data that begins at `start`.
    case data(start: LSN, LogicalMessage)
    /// The position up to which the server has scanned the WAL. `requestsReply` requests a reply to
    /// show that the client is alive.
    case keepalive(end: LSN, requestsReply: Bool)

    public init(_ body: [UInt8]) throws(PostgresError) {
        var reader = MessageReader(body)
        switch try reader.integer(UInt8.self) {
        case UInt8(ascii: "w"):
            let start = LSN(try reader.integer())
            _ = try reader.range(16)
            self = .data(start: start, try LogicalMessage(&reader))
        case UInt8(ascii: "k"):
            let end = LSN(try reader.integer())
            _ = try reader.range(8)
            self = .keepalive(end: end, requestsReply: try reader.integer(UInt8.self) != 0)
        case let kind: throw .malformed("unknown replication message type \(kind)")
        }
    }
}

/// A message of the plugin `pgoutput`.
public enum LogicalMessage: Sendable {
    /// - Parameter time: the commit time, in µs since 2000-01-01 UTC.
    case begin(transaction: UInt32, time: Int64)
    case commit(end: LSN)
    /// Sent before a table's first change, and after each change to its columns.
    case relation(Relation)
    case insert(relation: UInt32, RowText)
    /// The old row is present if the key changed, or with `REPLICA IDENTITY FULL`.
    case update(relation: UInt32, old: OldRow?, RowText)
    case delete(relation: UInt32, OldRow)
    case truncate(relations: [UInt32])
    case message(isTransactional: Bool, prefix: String, content: [UInt8])
    /// Follows `begin` if the transaction was replicated from another server.
    case origin(name: String, commit: LSN)
    /// Type messages, which the connector does not need.
    case other

    /// The previous state of a row: all columns, or only those of the key.
    public struct OldRow: Sendable {
        public let isWhole: Bool
        public let row: RowText
    }

    public struct Relation: Sendable {
        public struct Column: Sendable, Equatable {
            public let isKey: Bool
            public let name: String
            public let type: UInt32
            /// Length or precision, as `pg_attribute.atttypmod`.
            public let modifier: Int32

            public init(isKey: Bool, name: String, type: UInt32, modifier: Int32) {
                self.isKey = isKey
                self.name = name
                self.type = type
                self.modifier = modifier
            }
        }

        public let id: UInt32
        public let schema: String
        public let name: String
        /// Whether the table has `REPLICA IDENTITY FULL`, which marks every column as a key column.
        public let hasFullIdentity: Bool
        public let columns: [Column]
    }

    init(_ reader: inout MessageReader) throws(PostgresError) {
        switch try reader.integer(UInt8.self) {
        case UInt8(ascii: "B"):
            _ = try reader.range(8)
            let time = try reader.integer(Int64.self)
            self = .begin(transaction: try reader.integer(), time: time)
        case UInt8(ascii: "C"):
            _ = try reader.range(9)
            self = .commit(end: LSN(try reader.integer()))
        case UInt8(ascii: "R"): self = .relation(try Relation(&reader))
        case UInt8(ascii: "I"):
            let relation = try reader.integer(UInt32.self)
            _ = try reader.range(1)
            self = .insert(relation: relation, try RowText(&reader))
        case UInt8(ascii: "U"):
            let relation = try reader.integer(UInt32.self)
            let kind = try reader.integer(UInt8.self)
            var old: OldRow?
            if kind != UInt8(ascii: "N") {
                old = OldRow(isWhole: kind == UInt8(ascii: "O"), row: try RowText(&reader))
                _ = try reader.range(1)
            }
            self = .update(relation: relation, old: old, try RowText(&reader))
        case UInt8(ascii: "D"):
            let relation = try reader.integer(UInt32.self)
            let kind = try reader.integer(UInt8.self)
            self = .delete(
                relation: relation,
                OldRow(isWhole: kind == UInt8(ascii: "O"), row: try RowText(&reader)))
        case UInt8(ascii: "T"):
            let count = try reader.integer(Int32.self)
            _ = try reader.range(1)
            var relations: [UInt32] = []
            for _ in 0..<max(0, count) { relations.append(try reader.integer()) }
            self = .truncate(relations: relations)
        case UInt8(ascii: "M"):
            let flags = try reader.integer(UInt8.self)
            _ = try reader.range(8)
            let prefix = try reader.text()
            let length = try reader.integer(Int32.self)
            self = .message(
                isTransactional: flags & 1 != 0, prefix: prefix,
                content: Array(reader.bytes[try reader.range(Int(length))]))
        case UInt8(ascii: "O"):
            let commit = LSN(try reader.integer())
            self = .origin(name: try reader.text(), commit: commit)
        default: self = .other
        }
    }
}

extension LogicalMessage.Relation {
    fileprivate init(_ reader: inout MessageReader) throws(PostgresError) {
        id = try reader.integer()
        let schema = try reader.text()
        self.schema = schema.isEmpty ? "pg_catalog" : schema
        name = try reader.text()
        hasFullIdentity = try reader.integer(UInt8.self) == UInt8(ascii: "f")
        var columns: [Column] = []
        for _ in 0..<max(0, try reader.integer(Int16.self)) {
            let flags = try reader.integer(UInt8.self)
            let name = try reader.text()
            let type = try reader.integer(UInt32.self)
            columns.append(
                Column(
                    isKey: flags & 1 != 0, name: name, type: type,
                    modifier: try reader.integer()))
        }
        self.columns = columns
    }
}
