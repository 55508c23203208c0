import KafkaWire
import MartletConnect

/// A message for the server.
struct OutgoingMessage: Sendable {
    enum Body: Sendable {
        /// The body of a JMS text message, in UTF-8.
        case text([UInt8])
        case bytes([UInt8])
    }
    struct Property: Sendable {
        let name: String
        let value: JMSValue
        /// The value's string form, for protocols without typed properties.
        let text: String
    }
    /// The JMS message ID, derived from the record's topic, partition and offset, so that it is the
    /// same when the record is sent again.
    let id: String
    let body: Body
    let isPersistent: Bool
    let priority: Int32
    /// The time to live in milliseconds and the resulting expiration time; nil if the message never
    /// expires.
    let lifetime: (milliseconds: Int64, end: Int64)?
    var correlationID: String?
    var properties: [Property] = []
}

/// Converts records to JMS messages.
struct MessageWriter {
    private let keys: SinkKeys
    private var texts: any Converter
    private var json: any Converter

    init(_ keys: SinkKeys) throws {
        self.keys = keys
        texts = try Self.converter("StringConverter", [:])
        json = try Self.converter(
            "JsonConverter", ["schemas.enable": "\(keys.message.includesSchemas)"])
    }

    private static func converter(
        _ name: String, _ config: [String: String]
    ) throws -> any Converter {
        let config = config.merging(["converter.type": "value"]) { $1 }
        guard let converter = try ConnectPlugins.converters[name]?.make(config) else {
            throw RunFailure("the built-in converter \(name) is not registered")
        }
        return converter
    }

    /// Returns the message for a record.
    ///
    /// - Parameter now: milliseconds since 1970.
    /// - Throws: `DataError` if the value cannot be sent in the configured format.
    mutating func message(
        _ record: SinkRecord, now: Int64
    ) throws(DataError) -> OutgoingMessage {
        let settings = keys.message
        let lifetime = settings.timeToLive
        var message = OutgoingMessage(
            id: "ID:\(record.originalTopic)-\(record.originalPartition)-\(record.offset)",
            body: try body(of: record.value),
            isPersistent: settings.deliveryMode.lowercased() == "persistent",
            priority: settings.priority,
            lifetime: lifetime > 0 ? (lifetime, now.saturatingSum(lifetime)) : nil)
        if settings.forwardsKey { message.correlationID = try text(of: record.key) }
        if settings.forwardsMetadata {
            message.properties = [
                .init(
                    name: "KAFKA_TOPIC", value: .string(record.originalTopic),
                    text: record.originalTopic),
                .init(
                    name: "KAFKA_PARTITION", value: .integer(record.originalPartition),
                    text: "\(record.originalPartition)"),
                .init(
                    name: "KAFKA_OFFSET", value: .long(record.offset), text: "\(record.offset)"),
            ]
        }
        if settings.forwardsHeaders {
            for header in record.headers {
                let text = try text(of: header.content) ?? ""
                message.properties.append(
                    .init(
                        name: header.key, value: JMSValue(header.content.value) ?? .string(text),
                        text: text))
            }
        }
        return message
    }

    private mutating func body(
        of value: SchemaAndValue
    ) throws(DataError) -> OutgoingMessage.Body {
        switch keys.format {
        case .json: return .text(try json.fromConnect(topic: "", value) ?? [])
        case .bytes: return .bytes(try bytes(of: value))
        case .string:
            let bytes = try bytes(of: value)
            guard value.value.bytes == nil || String(validating: bytes, as: UTF8.self) != nil else {
                throw DataError("the record value is not valid UTF-8; set jms.message.format=bytes")
            }
            return .text(bytes)
        }
    }

    private mutating func bytes(of value: SchemaAndValue) throws(DataError) -> [UInt8] {
        if let bytes = value.value.bytes { return bytes }
        return try texts.fromConnect(topic: "", value) ?? []
    }

    /// Returns the value as a string, or nil for null.
    private mutating func text(of value: SchemaAndValue) throws(DataError) -> String? {
        if value.value.isNull { return nil }
        return String(decoding: try bytes(of: value), as: UTF8.self)
    }
}
