/// An AMQP frame on a connection that uses a single channel.
public struct AMQPFrame: Sendable, Hashable {
    /// The frame's command; nil for a heartbeat frame, which is empty.
    public let performative: Performative?
    /// The message bytes that a `transfer` frame carries.
    public let payload: [UInt8]

    /// An empty frame that keeps the connection alive.
    public static let heartBeat = AMQPFrame(nil)

    public init(_ performative: Performative?, payload: [UInt8] = []) {
        self.performative = performative
        self.payload = payload
    }

    private var isSASL: Bool {
        switch performative {
        case .mechanisms, .login, .outcome: true
        default: false
        }
    }

    /// The frame's wire encoding.
    public var encoded: [UInt8] {
        let body = performative?.value.encoded ?? []
        var bytes: [UInt8] = []
        bytes.append(bigEndian: UInt32(Self.headSize + body.count + payload.count))
        return bytes + [2, isSASL ? 1 : 0, 0, 0] + body + payload
    }

    static let headSize = 8
}

/// The header sent at the start of a connection and again after SASL authentication.
public enum ProtocolHeader: Sendable, Hashable {
    case login
    case messages
    /// An AMQP header of an unsupported version.
    case other(version: String)

    public var encoded: [UInt8] {
        let name = Array("AMQP".utf8)
        return switch self {
        case .login: name + [3, 1, 0, 0]
        case .messages: name + [0, 1, 0, 0]
        case .other: name + [0, 0, 0, 0]
        }
    }

    init(_ bytes: ArraySlice<UInt8>) {
        let bytes = Array(bytes)
        switch bytes {
        case Self.login.encoded: self = .login
        case Self.messages.encoded: self = .messages
        // Up to AMQP 0.10, the version is in the last bytes.
        default: self = .other(version: bytes[4...].map { "\($0)" }.joined(separator: "."))
        }
    }
}

/// Parses frames from an arbitrarily fragmented byte stream.
public struct AMQPParser {
    public enum Piece: Sendable, Hashable {
        case header(ProtocolHeader)
        case frame(AMQPFrame)
    }
    /// The maximum frame size in bytes, as advertised to the server.
    public static let frameLimit = 1 << 20

    private var bytes: [UInt8] = []
    /// The index of the first unparsed byte.
    private var start = 0

    public init() {}

    public mutating func append(_ more: [UInt8]) {
        if start > 0 {
            bytes.removeFirst(start)
            start = 0
        }
        bytes += more
    }

    /// Returns the next complete header or frame, or nil if more bytes are needed.
    public mutating func next() throws(AMQPError) -> Piece? {
        guard bytes.count - start >= AMQPFrame.headSize else { return nil }
        let head = bytes[start..<(start + AMQPFrame.headSize)]
        if head.starts(with: "AMQP".utf8) {
            start += head.count
            return .header(ProtocolHeader(head))
        }
        let size = head.prefix(4).reduce(0) { $0 << 8 | Int($1) }
        let bodyStart = 4 * Int(head[start + 4])
        guard head[start + 5] < 2, bodyStart >= AMQPFrame.headSize, bodyStart <= size else {
            throw AMQPError("the server does not support AMQP 1.0")
        }
        guard size <= Self.frameLimit else {
            throw AMQPError("an AMQP frame exceeds the limit of \(Self.frameLimit) bytes")
        }
        guard bytes.count - start >= size else { return nil }
        defer { start += size }
        return .frame(try Self.frame(bytes[(start + bodyStart)..<(start + size)]))
    }

    private static func frame(_ body: ArraySlice<UInt8>) throws(AMQPError) -> AMQPFrame {
        guard !body.isEmpty else { return .heartBeat }
        var reader = ValueReader(body)
        let performative = try Performative(try reader.value())
        return AMQPFrame(performative, payload: Array(body[reader.position...]))
    }
}
