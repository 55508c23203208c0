import MessagingWire

extension JMSMessage {
    /// Headers of STOMP and of JMS; all others are properties of the message.
    private static let known: Set<String> = [
        "message-id", "destination", "subscription", "ack", "content-length", "content-type",
        "timestamp", "persistent", "correlation-id", "reply-to", "redelivered", "type", "expires",
        "priority", "receipt", "transformation",
    ]

    /// Creates a message from a MESSAGE frame.
    init(_ frame: StompFrame) {
        // A `content-length` header indicates a bytes message; otherwise it is a text message.
        self.init(
            frame["content-length"] != nil
                ? .bytes(frame.body) : .text(String(decoding: frame.body, as: UTF8.self)))
        func number<Number: FixedWidthInteger>(_ name: String) -> Number? {
            frame[name].flatMap { Number($0) }
        }
        id = frame["message-id"] ?? ""
        timestamp = number("timestamp") ?? 0
        isPersistent = frame["persistent"] == "true"
        correlationID = frame["correlation-id"]
        replyTo = frame["reply-to"].flatMap(JMSDestination.init(stompName:))
        destination = frame["destination"].flatMap(JMSDestination.init(stompName:))
        isRedelivered = frame["redelivered"] == "true"
        type = frame["type"]
        expiration = number("expires") ?? 0
        priority = number("priority") ?? 4
        properties = frame.headers.filter { !Self.known.contains($0.name) }
            .map { JMSProperty($0.name, .string($0.value)) }
    }
}

extension StompFrame {
    /// Creates the SEND frame for a message. Returns nil for text with a zero byte, which STOMP
    /// cannot carry.
    init?(_ message: OutgoingMessage, to destination: JMSDestination) {
        let content: [UInt8]
        switch message.body {
        case .text(let text) where text.contains(0): return nil
        case .text(let bytes), .bytes(let bytes): content = bytes
        }
        self.init(
            "SEND",
            [
                "destination": destination.stompName, "persistent": "\(message.isPersistent)",
                "priority": "\(message.priority)",
            ], body: content)
        if case .bytes = message.body { headers.append(.init("content-length", "\(body.count)")) }
        if let lifetime = message.lifetime { headers.append(.init("expires", "\(lifetime.end)")) }
        if let id = message.correlationID { headers.append(.init("correlation-id", id)) }
        // Properties are appended last, so they cannot override STOMP headers of the same name.
        headers += message.properties.map { Header($0.name, $0.text) }
    }
}

extension JMSDestination {
    /// Parses a STOMP destination such as `/queue/name`. Returns nil for any other form.
    init?(stompName: String) {
        let parts = stompName.split(separator: "/", maxSplits: 1)
        guard stompName.first == "/", parts.count == 2 else { return nil }
        let kind: Kind
        switch parts[0] {
        case "queue", "temp-queue", "remote-temp-queue": kind = .queue
        case "topic", "temp-topic", "remote-temp-topic": kind = .topic
        default: return nil
        }
        self.init(kind, String(parts[1]))
    }

    var stompName: String { "/\(kind.rawValue)/\(name)" }
}
