import SchemaLanguages

/// The mapping from the fields of one Protobuf message type to those of a Connect struct.
final class ProtobufStructs: Sendable {
    /// The type of a field's value.
    indirect enum Node: Sendable {
        case scalar(ProtobufScalar)
        /// An enum's type name and its names by number, which are nil if enums are read as
        /// integers.
        case enumeration(String, [Int: String]?)
        /// A wrapper message, which is read as its value.
        case wrapped(ProtobufScalar)
        case decimal, date, time, timestamp
        case message(ProtobufStructs)
        /// A map, whose entries have a key field and a value field.
        case map(ProtobufStructs)
    }

    struct Field: Sendable {
        let number: Int
        let name: String
        let node: Node
        let schema: ConnectSchema
        let isList: Bool
        /// Whether an unset field is read as null instead of its default.
        let isNullable: Bool
        let defaultValue: ConnectValue
        /// The index of the oneof that contains the field, or nil for none. With `flatten.unions`
        /// it is stored as `-1 - index`.
        let union: Int?
    }

    let fields: [Field]
    /// The indexes into `fields`, by field number.
    let indexes: [Int: Int]

    init(_ fields: [Field]) {
        self.fields = fields
        indexes = Dictionary(
            fields.enumerated().map { ($0.element.number, $0.offset) }
        ) { first, _ in first }
    }
}

extension ProtobufStructs.Node {
    /// The element type for decoding a packed repeated field, or nil if Protobuf cannot pack this
    /// type (strings, bytes and messages).
    var packedKind: ProtobufLayout.Kind? {
        switch self {
        case .scalar(.string), .scalar(.bytes): nil
        case .scalar(let scalar): .scalar(scalar)
        case .enumeration: .enumeration(names: [:], numbers: [:])
        default: nil
        }
    }
}
