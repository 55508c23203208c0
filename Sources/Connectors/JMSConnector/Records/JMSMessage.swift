import MartletConnect

/// A received message, in JMS terms.
struct JMSMessage: Sendable {
    enum Body: Sendable {
        case text(String)
        case bytes([UInt8])
        case map([JMSProperty])
        /// A sequence of values.
        case stream([JMSValue])
        /// A serialized Java object.
        case object([UInt8])
    }
    /// Empty if the sender set no id.
    var id = ""
    var body: Body
    /// The send time, in milliseconds since 1970.
    var timestamp: Int64 = 0
    /// Whether the message survives a server restart.
    var isPersistent = false
    var correlationID: String?
    var replyTo: JMSDestination?
    var destination: JMSDestination?
    var isRedelivered = false
    var type: String?
    /// The expiration time in milliseconds since 1970; 0 if the message never expires.
    var expiration: Int64 = 0
    var priority: Int32 = 4
    var properties: [JMSProperty] = []

    init(_ body: Body) { self.body = body }

    /// Returns the message as a record, keyed by the message id.
    func record(for topic: String) -> SourceRecord {
        let (messageType, bytes, map, text) = content
        let value = ConnectStruct(
            JMSSchemas.value,
            [
                .string(id), .string(messageType), .int64(timestamp),
                .int32(isPersistent ? 2 : 1), .string(optional: correlationID),
                replyTo?.connectValue ?? .null, destination?.connectValue ?? .null,
                .boolean(isRedelivered), .string(optional: type), .int64(expiration),
                .int32(priority), .map(properties.connectMap), bytes, map, text,
            ])
        let key = ConnectStruct(JMSSchemas.key, [.string(id)])
        // The server tracks consumption, so there is no offset to store.
        return SourceRecord(
            ConnectRecord(
                topic: topic, key: .init(JMSSchemas.key, .struct(key)),
                value: .init(JMSSchemas.value, .struct(value)),
                timestamp: timestamp > 0 ? timestamp : nil),
            sourcePartition: [:], sourceOffset: [:])
    }

    private var content: (type: String, bytes: ConnectValue, map: ConnectValue, text: ConnectValue)
    {
        switch body {
        case .text(let text): ("text", .null, .null, .string(text))
        case .bytes(let bytes): ("bytes", .bytes(bytes), .null, .null)
        case .map(let entries): ("map", .null, .map(entries.connectMap), .null)
        case .stream(let values):
            // The schema has no list type, so use a map keyed by index.
            (
                "stream", .null,
                .map(values.enumerated().map { JMSProperty("\($0)", $1) }.connectMap), .null
            )
        case .object(let bytes): ("object", .bytes(bytes), .null, .null)
        }
    }

    /// Returns the id of the message from which a record was created.
    static func id(of record: SourceRecord) -> String? {
        record.record.key.value.struct?.values.first?.string
    }
}

extension ConnectValue {
    fileprivate static func string(optional text: String?) -> ConnectValue {
        text.map { .string($0) } ?? .null
    }
}

extension JMSDestination {
    fileprivate var connectValue: ConnectValue {
        .struct(ConnectStruct(JMSSchemas.destination, [.string(kind.rawValue), .string(name)]))
    }
}
