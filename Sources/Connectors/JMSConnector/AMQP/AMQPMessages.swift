import KafkaText
import KafkaWire
import MessagingWire

/// Annotations of JMS over AMQP, and their values.
private enum Annotation {
    static let messageType = "x-opt-jms-msg-type"
    static let destination = "x-opt-jms-dest"
    static let replyTo = "x-opt-jms-reply-to"

    static let object: Int64 = 1
    static let map: Int64 = 2
    static let bytes: Int64 = 3
    static let stream: Int64 = 4
    static let text: Int64 = 5
}

extension JMSMessage {
    /// - Parameter source: the destination from which the message was read.
    init(_ message: AMQPMessage, _ names: AMQPNames, from source: JMSDestination) {
        self.init(Self.body(message))
        id = message.id.messageID
        timestamp = message.creationTime ?? 0
        isPersistent = message.isDurable
        correlationID = message.correlationID.correlationID
        let annotations = message.annotations
        replyTo = message.replyTo.map {
            names.destination($0, type: annotations[Annotation.replyTo], usual: source.kind)
        }
        destination =
            message.to.map {
                names.destination($0, type: annotations[Annotation.destination], usual: source.kind)
            } ?? source
        isRedelivered = message.earlierDeliveries > 0
        type = message.subject
        let lifetime = message.timeToLive.map { Int64($0) }
        expiration =
            message.expiryTime ?? lifetime.map { timestamp > 0 ? timestamp.saturatingSum($0) : 0 }
            ?? 0
        priority = Int32(message.priority)
        properties = message.applicationProperties.map(JMSProperty.init)
    }

    /// Converts the body. The JMS type is taken from the annotation, or inferred from the body if
    /// there is none.
    private static func body(_ message: AMQPMessage) -> Body {
        let type = message.annotations[Annotation.messageType]?.integer
        switch message.body {
        case .data(let bytes):
            let content = message.contentType ?? ""
            if type == Annotation.object || content == "application/x-java-serialized-object" {
                return .object(bytes)
            }
            let isText = type == Annotation.text || type == nil && content.hasPrefix("text/")
            return isText ? .text(String(decoding: bytes, as: UTF8.self)) : .bytes(bytes)
        case .sequence(let values), .value(.list(let values)):
            return .stream(values.map(JMSValue.init))
        case .value(.map(let entries)): return .map(entries.map(JMSProperty.init))
        case .value(.binary(let bytes)): return .bytes(bytes)
        case .value(.null): return type == Annotation.bytes ? .bytes([]) : .text("")
        case .value(let value):
            return value.text.map { .text($0) } ?? .stream([JMSValue(value)])
        }
    }
}

extension JMSProperty {
    fileprivate init(_ entry: AMQPEntry) {
        self.init(entry.key.text ?? "\(entry.key)", JMSValue(entry.value))
    }
}

extension JMSValue {
    /// Converts an AMQP value. Unsigned integers are widened to the next signed type, as in Java. A
    /// ulong becomes a long, or a string if it does not fit.
    fileprivate init(_ value: AMQPValue) {
        switch value {
        case .null: self = .string(nil)
        case .boolean(let value): self = .boolean(value)
        case .byte(let value): self = .byte(value)
        case .short(let value): self = .short(value)
        case .int(let value): self = .integer(value)
        case .long(let value), .timestamp(let value): self = .long(value)
        case .ubyte(let value): self = .short(Int16(value))
        case .ushort(let value): self = .integer(Int32(value))
        case .uint(let value): self = .long(Int64(value))
        case .ulong(let value):
            self = Int64(exactly: value).map { .long($0) } ?? .string("\(value)")
        case .float(let value): self = .float(value)
        case .double(let value): self = .double(value)
        case .string(let value), .symbol(let value): self = .string(value)
        case .char(let value): self = .string(UnicodeScalar(value).map { "\($0)" })
        case .binary(let value), .decimal(let value): self = .bytes(value)
        case .uuid(let value): self = .string(Hex.uuid(value))
        case .described(_, let value): self = JMSValue(value)
        // JMS has no nested values.
        case .list, .map, .array: self = .bytes(value.encoded)
        }
    }

    fileprivate var amqpValue: AMQPValue {
        switch self {
        case .boolean(let value): .boolean(value)
        case .byte(let value): .byte(value)
        case .short(let value): .short(value)
        case .integer(let value): .int(value)
        case .long(let value): .long(value)
        case .float(let value): .float(value)
        case .double(let value): .double(value)
        case .string(let value): value.map { .string($0) } ?? .null
        case .bytes(let value): .binary(value)
        }
    }
}

extension AMQPMessage {
    /// - Parameter destination: the queue or topic to which the message is sent.
    init(_ message: OutgoingMessage, _ names: AMQPNames, to destination: JMSDestination) {
        self.init()
        let type: Int64
        switch message.body {
        case .text(let text):
            type = Annotation.text
            body = .value(.string(String(decoding: text, as: UTF8.self)))
        case .bytes(let bytes):
            type = Annotation.bytes
            contentType = "application/octet-stream"
            body = .data(bytes)
        }
        annotations = [
            .init(.symbol(Annotation.messageType), .byte(Int8(type))),
            .init(.symbol(Annotation.destination), .byte(destination.kind == .queue ? 0 : 1)),
        ]
        isDurable = message.isPersistent
        priority = UInt8(clamping: message.priority)
        if let lifetime = message.lifetime {
            timeToLive = UInt32(clamping: lifetime.milliseconds)
            expiryTime = lifetime.end
        }
        id = .string(message.id)
        to = names.address(of: destination)
        correlationID = message.correlationID.map { .string($0) } ?? .null
        applicationProperties = message.properties.map {
            AMQPEntry(.string($0.name), $0.value.amqpValue)
        }
    }
}
