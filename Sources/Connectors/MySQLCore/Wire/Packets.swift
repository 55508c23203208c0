/// Splits the bytes from a server into payloads, and joins payloads that span several packets.
package struct PacketSplitter: Sendable {
    /// The maximum size of a payload: the largest `max_allowed_packet`, plus an event's header.
    package static let maxPayloadSize = (1 << 30) + 1024
    /// The size of a packet that the next packet continues.
    static let fullPacket = 0xff_ffff

    private let limit: Int
    private var pending: [UInt8] = []
    private var partial: [UInt8] = []
    /// The sequence number of the last packet.
    package private(set) var sequence: UInt8 = 0

    package init(limit: Int = maxPayloadSize) { self.limit = limit }

    /// Returns the payloads that `bytes` completes.
    ///
    /// - Throws: `malformed` for a payload beyond the limit.
    package mutating func take(_ bytes: [UInt8]) throws(MySQLError) -> [ArraySlice<UInt8>] {
        if pending.isEmpty { pending = bytes } else { pending += bytes }
        var payloads: [ArraySlice<UInt8>] = []
        var start = 0
        while pending.count - start >= 4 {
            let size =
                Int(pending[start]) | Int(pending[start + 1]) << 8 | Int(pending[start + 2]) << 16
            guard partial.count + size <= limit else {
                throw .malformed("a packet exceeds the limit of \(limit) bytes")
            }
            guard pending.count - start - 4 >= size else { break }
            sequence = pending[start + 3]
            let payload = pending[(start + 4)..<(start + 4 + size)]
            start = payload.endIndex
            if size == Self.fullPacket {
                partial += payload
            } else if partial.isEmpty {
                payloads.append(payload)
            } else {
                partial += payload
                payloads.append(partial[...])
                partial = []
            }
        }
        if start > 0 { pending = Array(pending[start...]) }
        return payloads
    }
}

/// Encodes the packets that a client sends.
package enum ClientPacket {
    /// Returns a payload as packets, numbered from `sequence`.
    package static func framed(_ payload: [UInt8], sequence: UInt8 = 0) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest = payload[...]
        var sequence = sequence
        while true {
            let part = rest.prefix(PacketSplitter.fullPacket)
            bytes.append(part.count, size: 3)
            bytes.append(sequence)
            bytes += part
            guard part.count == PacketSplitter.fullPacket else { return bytes }
            rest = rest.dropFirst(part.count)
            sequence &+= 1
        }
    }

    /// COM_QUIT.
    package static let quit = framed([0x01])

    /// Returns COM_QUERY.
    package static func query(_ statement: String) -> [UInt8] { framed([0x03] + statement.utf8) }

    /// Returns COM_BINLOG_DUMP, which streams the binlog from a position.
    ///
    /// - Parameters:
    ///   - annotates: whether MariaDB sends the statements that caused row events.
    ///   - waits: whether the stream stays open at the end of the binlog.
    package static func dump(
        file: String, position: Int64, serverID: Int, annotates: Bool, waits: Bool
    ) -> [UInt8] {
        var payload: [UInt8] = [0x12]
        payload.append(position, size: 4)
        payload.append((annotates ? 2 : 0) | (waits ? 0 : 1), size: 2)
        payload.append(serverID, size: 4)
        return framed(payload + file.utf8)
    }

    /// Returns MySQL's COM_BINLOG_DUMP_GTID, which streams the transactions that are not in a set.
    package static func dump(after executed: GTIDSet, serverID: Int, waits: Bool) -> [UInt8] {
        let set = executed.encoded
        var payload: [UInt8] = [0x1e, waits ? 0 : 1, 0]
        payload.append(serverID, size: 4)
        payload.append(0, size: 4)
        payload.append(4, size: 8)
        payload.append(set.count, size: 4)
        return framed(payload + set)
    }
}
