/// Parses packets from an arbitrarily fragmented byte stream.
package struct MQTTParser: Sendable {
    /// The maximum packet size in bytes. The protocol allows twice as much.
    package static let packetLimit = 128 << 20

    /// The types of the packets that a server sends to a subscriber.
    private static let types: Set<UInt8> = [2, 3, 6, 9, 13]

    private let limit: Int
    private var bytes: [UInt8] = []
    /// The index of the first unparsed byte.
    private var start = 0

    package init(limit: Int = MQTTParser.packetLimit) { self.limit = limit }

    package mutating func append(_ more: [UInt8]) {
        if start > 0 {
            bytes.removeFirst(start)
            start = 0
        }
        bytes += more
    }

    /// Returns the next complete packet, or nil if more bytes are needed.
    package mutating func next() throws(MQTTError) -> ServerPacket? {
        if start < bytes.count, !Self.types.contains(bytes[start] >> 4) {
            throw MQTTError("the server's response is not a valid MQTT packet")
        }
        guard let (length, headEnd) = try length(), headEnd + length <= bytes.count else {
            return nil
        }
        var body = PacketBody(bytes[headEnd..<(headEnd + length)])
        let first = bytes[start]
        start = headEnd + length
        return try Self.packet(first, &body)
    }

    /// Returns the length and start index of the packet's body, or nil if more bytes are needed.
    private func length() throws(MQTTError) -> (Int, Int)? {
        var length = 0
        for index in 0..<4 {
            let place = start + 1 + index
            guard place < bytes.count else { return nil }
            length |= Int(bytes[place] & 0x7F) << (7 * index)
            guard bytes[place] & 0x80 == 0 else { continue }
            guard length <= limit else {
                throw MQTTError("an MQTT message exceeds the limit of \(limit) bytes")
            }
            return (length, place + 1)
        }
        throw MQTTError("the server's response is not a valid MQTT packet")
    }

    private static func packet(
        _ first: UInt8, _ body: inout PacketBody
    ) throws(MQTTError) -> ServerPacket {
        switch first >> 4 {
        case 2:
            let flags = try body.byte()
            return .connectAck(hasSession: flags & 1 == 1, code: try body.byte())
        case 3: return .publish(try message(first, &body))
        case 6: return .release(id: try body.number())
        case 9:
            _ = try body.number()
            return .subscribeAck(codes: Array(body.rest))
        default: return .pong
        }
    }

    private static func message(
        _ first: UInt8, _ body: inout PacketBody
    ) throws(MQTTError) -> MQTTMessage {
        let qos = first >> 1 & 3
        guard qos < 3 else { throw MQTTError("an MQTT message has the invalid QoS 3") }
        let topic = try body.text()
        let id = qos > 0 ? try body.number() : 0
        return MQTTMessage(
            topic: topic, payload: Array(body.rest), qos: qos, id: id,
            isRetained: first & 1 == 1, isDuplicate: first & 8 == 8)
    }
}

private struct PacketBody {
    private(set) var rest: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

    mutating func byte() throws(MQTTError) -> UInt8 {
        guard let byte = rest.popFirst() else { throw MQTTError("an MQTT packet is truncated") }
        return byte
    }

    mutating func number() throws(MQTTError) -> UInt16 {
        let high = UInt16(try byte())
        return high << 8 | UInt16(try byte())
    }

    mutating func text() throws(MQTTError) -> String {
        let count = Int(try number())
        guard count <= rest.count else { throw MQTTError("an MQTT packet is truncated") }
        defer { rest = rest.dropFirst(count) }
        return String(decoding: rest.prefix(count), as: UTF8.self)
    }
}
