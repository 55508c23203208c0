import KafkaText
import MessagingWire

/// Converts AMQP ids to strings. JMS ids are always strings, and message ids start with `ID:`; AMQP
/// ids can also be numbers, UUIDs or bytes. The prefixes match other JMS-over-AMQP clients.
extension AMQPValue {
    private static let types = ["UUID", "ULONG", "BINARY", "STRING", "NO_PREFIX"]

    /// The value as a JMS message id; empty if there is none.
    var messageID: String {
        guard let text else { return otherID ?? "" }
        return text.hasPrefix("ID:") ? text.escapedID : "ID:AMQP_NO_PREFIX:\(text)"
    }

    /// The value as a JMS correlation id, which may be any string.
    var correlationID: String? { text?.escapedID ?? otherID }

    private var otherID: String? {
        switch self {
        case .ulong(let number): "ID:AMQP_ULONG:\(number)"
        case .uuid(let bytes): "ID:AMQP_UUID:\(Hex.uuid(bytes))"
        case .binary(let bytes): "ID:AMQP_BINARY:\(Hex.encode(bytes, uppercase: true))"
        default: nil
        }
    }

    fileprivate static func isTyped(_ text: String) -> Bool {
        types.contains { text.hasPrefix("ID:AMQP_\($0):") }
    }
}

extension String {
    /// The string, escaped if it could be mistaken for an encoded id of another type.
    fileprivate var escapedID: String {
        AMQPValue.isTyped(self) ? "ID:AMQP_STRING:\(self)" : self
    }
}
