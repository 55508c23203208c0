import SchemaLanguages

/// How to encode a Connect value in Protobuf. Built once per schema.
indirect enum ProtobufPlan: Sendable {
    case scalar(ProtobufScalar)
    /// A wrapper message that holds only the value.
    case wrapped(ProtobufScalar)
    /// An enum, with its numbers by name.
    case enumeration([String: Int])
    case decimal, date, time, timestamp
    case message(Parts)
    /// A map, encoded as one message per entry with a key field and a value field.
    case map(Parts)
    case list(ProtobufPlan)
    /// A oneof in the enclosing message.
    case union([Part])

    /// A field of a message.
    struct Part: Sendable {
        let number: Int
        let plan: ProtobufPlan
        /// Whether the field is written even if it has its default value.
        let hasPresence: Bool
    }

    /// The fields of a message, one per field of the struct.
    struct Parts: Sendable {
        let parts: [Part]
        /// Whether the struct's fields are in ascending field number order and include no oneof. If
        /// not, the writer sorts the encoded fields by number.
        let isOrdered: Bool

        init(_ parts: [Part]) {
            self.parts = parts
            isOrdered =
                zip(parts, parts.dropFirst()).allSatisfy { $0.number < $1.number }
                && !parts.contains { if case .union = $0.plan { true } else { false } }
        }
    }

    /// Whether repeated values use packed encoding.
    var isPacked: Bool {
        switch self {
        case .scalar(.string), .scalar(.bytes): false
        case .scalar, .enumeration: true
        default: false
        }
    }
}
