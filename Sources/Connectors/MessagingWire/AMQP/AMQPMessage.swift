/// A message: its header, properties and body (AMQP 1.0, part 3).
public struct AMQPMessage: Sendable, Hashable {
    public enum Body: Sendable, Hashable {
        case data([UInt8])
        case value(AMQPValue)
        case sequence([AMQPValue])
    }

    /// Whether the message survives a server restart.
    public var isDurable = false
    public var priority: UInt8 = 4
    /// Milliseconds after which the server may drop the message; nil if it never expires.
    public var timeToLive: UInt32?
    /// The number of previous delivery attempts.
    public var earlierDeliveries: UInt32 = 0
    /// Named metadata that servers and clients attach to the message.
    public var annotations: [AMQPEntry] = []

    /// The message ID: a string, a number, a UUID or bytes.
    public var id = AMQPValue.null
    public var to: String?
    public var subject: String?
    public var replyTo: String?
    /// The correlation ID: a string, a number, a UUID or bytes.
    public var correlationID = AMQPValue.null
    public var contentType: String?
    /// The time at which the message expires, in milliseconds since 1970.
    public var expiryTime: Int64?
    /// The time at which the message was created, in milliseconds since 1970.
    public var creationTime: Int64?

    public var applicationProperties: [AMQPEntry] = []
    public var body = Body.value(.null)

    public init() {}
}

extension AMQPMessage {
    private enum Section {
        static let header: UInt64 = 0x70
        static let deliveryAnnotations: UInt64 = 0x71
        static let annotations: UInt64 = 0x72
        static let properties: UInt64 = 0x73
        static let applicationProperties: UInt64 = 0x74
        static let data: UInt64 = 0x75
        static let sequence: UInt64 = 0x76
        static let value: UInt64 = 0x77
        static let footer: UInt64 = 0x78
    }

    /// Decodes a complete message.
    public init(_ bytes: [UInt8]) throws(AMQPError) {
        var reader = ValueReader(bytes[...])
        var data: [UInt8]?
        var sequence: [AMQPValue]?
        while !reader.isAtEnd {
            guard case .described(.ulong(let section), let content) = try reader.value() else {
                throw AMQPError("an AMQP message section has no descriptor")
            }
            switch (section, content) {
            case (Section.header, _): readHeader(.described(.ulong(section), content))
            case (Section.properties, _): readProperties(.described(.ulong(section), content))
            case (Section.annotations, _): annotations = content.entries
            case (Section.applicationProperties, _): applicationProperties = content.entries
            case (Section.deliveryAnnotations, _), (Section.footer, _): break
            // Data and sequence bodies may span several sections.
            case (Section.data, .binary(let bytes)): data = (data ?? []) + bytes
            case (Section.sequence, .list(let values)): sequence = (sequence ?? []) + values
            case (Section.value, _): body = .value(content)
            default: throw AMQPError("an AMQP message has the unknown section \(section)")
            }
        }
        if let data { body = .data(data) } else if let sequence { body = .sequence(sequence) }
    }

    private mutating func readHeader(_ value: AMQPValue) {
        guard let fields = Fields(value) else { return }
        isDurable = fields[0].boolean ?? false
        priority = fields[1].uint.flatMap { UInt8(exactly: $0) } ?? 4
        timeToLive = fields[2].uint
        earlierDeliveries = fields[4].uint ?? 0
    }

    private mutating func readProperties(_ value: AMQPValue) {
        guard let fields = Fields(value) else { return }
        id = fields[0]
        to = fields[2].text
        subject = fields[3].text
        replyTo = fields[4].text
        correlationID = fields[5]
        contentType = fields[6].text
        expiryTime = fields[8].integer
        creationTime = fields[9].integer
    }

    /// The message's wire encoding.
    public var encoded: [UInt8] {
        var sections: [AMQPValue] = [
            .composite(
                Section.header,
                [
                    .boolean(isDurable), .ubyte(priority), timeToLive.map { .uint($0) } ?? .null,
                    .null, .uint(earlierDeliveries),
                ])
        ]
        if !annotations.isEmpty {
            sections.append(.described(.ulong(Section.annotations), .map(annotations)))
        }
        sections.append(
            .composite(
                Section.properties,
                [
                    id, .null, .string(optional: to), .string(optional: subject),
                    .string(optional: replyTo), correlationID,
                    contentType.map { .symbol($0) } ?? .null, .null,
                    expiryTime.map { .timestamp($0) } ?? .null,
                    creationTime.map { .timestamp($0) } ?? .null,
                ]))
        if !applicationProperties.isEmpty {
            sections.append(
                .described(.ulong(Section.applicationProperties), .map(applicationProperties)))
        }
        switch body {
        case .data(let bytes): sections.append(.described(.ulong(Section.data), .binary(bytes)))
        case .value(let value): sections.append(.described(.ulong(Section.value), value))
        case .sequence(let values):
            sections.append(.described(.ulong(Section.sequence), .list(values)))
        }
        return sections.flatMap(\.encoded)
    }
}

extension AMQPValue {
    fileprivate static func string(optional text: String?) -> AMQPValue {
        text.map { .string($0) } ?? .null
    }
}
