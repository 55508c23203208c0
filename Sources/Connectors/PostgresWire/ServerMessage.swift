/// A message from the server.
public struct ServerMessage: Sendable {
    public enum Kind: UInt8, Sendable {
        case authentication = 82  // R
        case commandComplete = 67  // C
        case copyBothResponse = 87  // W
        case copyData = 100  // d
        case copyDone = 99  // c
        case dataRow = 68  // D
        case errorResponse = 69  // E
        case readyForQuery = 90  // Z
        case rowDescription = 84  // T
    }

    /// Nil for a message type that the client does not need.
    public let kind: Kind?
    /// The bytes after the length field.
    public let body: [UInt8]

    public init(_ kind: Kind?, _ body: [UInt8]) {
        self.kind = kind
        self.body = body
    }

    /// The error of an ErrorResponse.
    public var error: PostgresError { PostgresError(body) }
}

/// Parses messages from an arbitrarily fragmented byte stream.
public struct MessageSplitter: Sendable {
    private var bytes: [UInt8] = []
    private var start = 0

    /// The maximum message size: PostgreSQL's maximum row size plus a margin.
    static let limit = 1 << 30 + 1 << 20

    public init() {}

    /// Appends bytes and returns the messages that are now complete.
    public mutating func take(
        _ new: some Collection<UInt8>
    ) throws(PostgresError) -> [ServerMessage] {
        bytes += new
        var messages: [ServerMessage] = []
        while bytes.count - start >= 5 {
            let length = bytes[start + 1..<start + 5].reduce(0) { $0 << 8 | Int($1) }
            guard (4...Self.limit).contains(length) else {
                throw .malformed(
                    "invalid message length \(length); check that the port belongs to PostgreSQL")
            }
            guard bytes.count - start > length else { break }
            let body = Array(bytes[start + 5..<start + 1 + length])
            messages.append(ServerMessage(ServerMessage.Kind(rawValue: bytes[start]), body))
            start += 1 + length
        }
        // Compact the buffer at most once per read.
        if start > 0 {
            bytes.removeFirst(start)
            start = 0
        }
        return messages
    }
}
