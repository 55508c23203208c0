internal import CMartletCodecs
import KafkaRecords
import KafkaText

/// Decodes the events of a binlog stream of MySQL 5.7 or later, or of MariaDB 10, and verifies
/// their checksums.
package struct BinlogDecoder: Sendable {
    /// The maximum size of an event after decompression, which is also the server's limit.
    package static let maxEventSize = 1 << 30
    static let headerSize = 19
    private static let threadSpecificFlag = 0x4
    private static let artificialFlag = 0x20
    private static let ignorableFlag = 0x80

    private var hasChecksums = false
    /// The end of the last event in the current file.
    private var end: Int64 = 0
    /// Whether the current transaction starts or rolls back a two-phase ALTER of MariaDB.
    private var isUncommittedAlter = false

    package init() {}

    /// Decodes a payload of the response to a dump request.
    ///
    /// - Throws: `server` or `disconnected` at the end of the stream; `malformed` for a corrupt
    ///   event; `unsupported` for an event that may contain changes and is unknown.
    package mutating func event(_ payload: ArraySlice<UInt8>) throws(MySQLError) -> BinlogEvent {
        if payload.first == 0xff { throw MySQLError(packet: payload) }
        guard payload.first == 0 else { throw .disconnected("the server ended the binlog stream") }
        let bytes = payload.dropFirst()
        var reader = PacketReader(bytes)
        let header = try Header(&reader)
        guard header.size == bytes.count else {
            throw .malformed("an event of \(bytes.count) bytes declares \(header.size)")
        }
        var content = reader.rest()
        if header.type == 15 {
            hasChecksums = content.dropLast(4).last == 1
        } else if header.type == 4, header.timestamp == 0 {
            // A generated rotation precedes the format description that would declare checksums.
            if Self.hasValidChecksum(bytes) { content = content.dropLast(4) }
        } else if hasChecksums, header.type != 27, header.type != 41 {
            guard Self.hasValidChecksum(bytes) else {
                throw .malformed("the event that ends at \(header.end) has a wrong checksum")
            }
            content = content.dropLast(4)
        }
        if header.type == 162 { isUncommittedAlter = Self.isUncommittedAlter(gtid: content) }
        let body = try body(header, content)
        return BinlogEvent(
            timestamp: header.timestamp, serverID: header.serverID, range: range(header, body),
            body: body)
    }

    /// Returns the next event of a transaction payload, if any. It has the payload's range.
    package func nextEvent(
        in events: PayloadReader, of payload: BinlogEvent
    ) throws(MySQLError) -> BinlogEvent? {
        guard let bytes = try events.next() else { return nil }
        var reader = PacketReader(bytes)
        let header = try Header(&reader)
        let content = try reader.take(header.size - Self.headerSize)
        guard header.type != 40 else { throw .malformed("transaction payloads are nested") }
        return BinlogEvent(
            timestamp: header.timestamp, serverID: header.serverID, range: payload.range,
            body: try body(header, content))
    }

    private struct Header {
        let timestamp: Int64
        let type: UInt8
        let serverID: Int64
        let size: Int
        let end: Int64
        let flags: Int

        init(_ reader: inout PacketReader) throws(MySQLError) {
            timestamp = Int64(try reader.count(4))
            type = try reader.byte()
            serverID = Int64(try reader.count(4))
            size = try reader.count(4)
            end = Int64(try reader.count(4))
            flags = try reader.count(2)
        }
    }

    private mutating func range(_ header: Header, _ body: BinlogEvent.Body) -> Range<Int64>? {
        switch body {
        case .rotate(_, let position):
            end = position
            return nil
        case .heartbeat, .formatDescription: return nil
        default: if header.flags & Self.artificialFlag != 0 { return nil }
        }
        let size = Int64(header.size)
        if header.end == 0 {
            // MariaDB 11.4 omits the positions of events within a transaction.
            end += size
        } else {
            // The header has only the low 32 bits, but one transaction can exceed 4 GiB.
            let wraps = end & 0xffff_ffff > header.end + (1 << 31)
            end = (end >> 32 + (wraps ? 1 : 0)) << 32 | header.end
        }
        return (end - size)..<end
    }

    /// Returns whether a MariaDB GTID event has the flag START ALTER or ROLLBACK ALTER.
    private static func isUncommittedAlter(gtid content: ArraySlice<UInt8>) -> Bool {
        // The extra flags follow the group commit ID. An XA transaction has its XID there.
        guard let flags = content.dropFirst(12).first, flags & 0xc0 == 0,
            let extra = content.dropFirst(flags & 2 == 0 ? 13 : 21).first
        else { return false }
        return extra & 0x0a != 0
    }

    private static func hasValidChecksum(_ event: ArraySlice<UInt8>) -> Bool {
        var trailer = PacketReader(event.suffix(4))
        // The pointer and count are those of one buffer, and the C code stays within them.
        let checksum: UInt32 = unsafe event.dropLast(4).withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return 0 }
            return unsafe mc_crc32(0, start, buffer.count)
        }
        return (try? trailer.unsigned(4)) == UInt64(checksum)
    }

    // MARK: Bodies

    private func body(
        _ header: Header, _ content: ArraySlice<UInt8>
    ) throws(MySQLError) -> BinlogEvent.Body {
        var reader = PacketReader(content)
        switch header.type {
        case 2, 165:
            var query = try Self.query(&reader, isCompressed: header.type == 165)
            query.isThreadSpecific = header.flags & Self.threadSpecificFlag != 0
            if isUncommittedAlter { query.statement = [] }
            return .query(query)
        case 4:
            let position = Int64(try reader.count(4))
            try reader.skip(4)
            return .rotate(file: reader.rest().utf8String, position: position)
        case 15: return .formatDescription
        case 16: return .commit
        case 38: return try Self.prepare(&reader)
        case 18: return .loadData(try Self.query(&reader, extraHeader: 13))
        case 19: return .tableMap(try TableMap(&reader))
        case 23...25, 30...32, 39, 166...171: return .rows(try RowsEvent(&reader, header.type))
        case 26: return .incident(content.dropFirst(3).utf8String)
        case 27, 41: return .heartbeat
        case 29: return .rowsQuery(content.dropFirst())
        case 160: return .rowsQuery(content)
        case 33, 34: return try GTIDEvents.plain(&reader, isAnonymous: header.type == 34)
        case 35: return .previousGTIDs(try GTIDEvents.set(&reader))
        case 42: return try GTIDEvents.tagged(&reader)
        case 40: return .transactionPayload(try TransactionPayload(&reader))
        case 162:
            let number = try reader.unsigned(8)
            let domain = String(try reader.count(4))
            let gtid = GTID(source: domain, serverID: UInt32(header.serverID), number: number)
            return .mariaDBGTID(gtid, isStandalone: try reader.byte() & 1 == 1)
        case 3, 5, 9, 11, 13, 14, 17, 28, 36, 37, 161, 163, 164: return .other
        case _ where header.flags & Self.ignorableFlag != 0: return .other
        default:
            throw .unsupported(
                "the binlog contains an event of the unknown type \(header.type), which may "
                    + "contain changes; upgrade Martlet")
        }
    }

    private static func query(
        _ reader: inout PacketReader, isCompressed: Bool = false, extraHeader: Int = 0
    ) throws(MySQLError) -> BinlogEvent.Query {
        let thread = Int64(try reader.count(4))
        try reader.skip(4)
        let nameSize = try reader.count(1)
        try reader.skip(2)
        let statusSize = try reader.count(2)
        try reader.skip(extraHeader)
        var status = PacketReader(try reader.take(statusSize))
        let database = try reader.take(nameSize).utf8String
        try reader.skip(1)
        let statement = isCompressed ? try inflate(reader.rest()) : reader.rest()
        var query = BinlogEvent.Query(thread: thread, database: database, statement: statement)
        // The variables have no lengths, but servers write those that matter here first.
        while !status.isAtEnd {
            switch try status.byte() {
            case 0, 3: try status.skip(4)
            case 1: query.sqlMode = try status.unsigned(8)
            case 6: _ = try status.prefixed(1)
            case 4:
                query.clientCollation = try status.count(2)
                try status.skip(2)
                query.serverCollation = try status.count(2)
            default: return query
            }
        }
        return query
    }

    private static func prepare(_ reader: inout PacketReader) throws(MySQLError) -> BinlogEvent.Body
    {
        if try reader.byte() != 0 { return .commit }
        let format = try reader.signed(4)
        let sizes = (try reader.count(4), try reader.count(4))
        let parts = [try reader.take(sizes.0), try reader.take(sizes.1)]
        return .prepare(xid: parts.map { "x'\(Hex.encode($0))'," }.joined() + "\(format)")
    }

    /// Decompresses a part of a MariaDB event, or the value of a COMPRESSED column.
    static func inflate(_ bytes: ArraySlice<UInt8>) throws(MySQLError) -> ArraySlice<UInt8> {
        var reader = PacketReader(bytes)
        let flags = try reader.byte()
        if flags == 0 { return reader.rest() }
        let size = Int(clamping: try reader.bigEndian(Int(flags & 7)))
        // Without bit 3, the data has zlib's header and trailer.
        let data = Array(flags & 8 == 0 ? reader.rest().dropFirst(2).dropLast(4) : reader.rest())
        do throws(CompressionError) {
            // Viewing an array of bytes as raw bytes is safe.
            return try unsafe Compression.inflate(
                data.span.bytes, limit: min(size, maxEventSize))[...]
        } catch { throw .malformed("cannot decompress an event: \(error)") }
    }
}
