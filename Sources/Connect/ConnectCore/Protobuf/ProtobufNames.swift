import KafkaText
import SchemaLanguages

/// The names under which Confluent's converter preserves Protobuf features that Connect lacks.
enum ProtobufNames {
    private static let namespace = "io.confluent.connect.protobuf"
    static let enumeration = namespace + ".Enum"
    static let union = namespace + ".Union"
    /// The schema parameter that stores a Protobuf field number.
    static let tag = namespace + ".Tag"
    /// The schema parameter that marks a oneof member whose type is a wrapper message, such as
    /// `google.protobuf.StringValue`.
    static let wrapper = namespace + ".Wrapper"
    /// The schema parameter that stores a number's original Protobuf type, such as `sint32`, since
    /// Connect has fewer numeric types.
    static let type = namespace + ".Type"

    static let decimal = "confluent.type.Decimal"
    static let date = "google.type.Date"
    static let time = "google.type.TimeOfDay"
    static let timestamp = "google.protobuf.Timestamp"
    /// The field option whose parameters describe types that Protobuf lacks.
    static let meta = "(confluent.field_meta)"

    /// The wrapper messages, in the order of `wrappers.proto`.
    static let wrappers: [(name: String, type: ProtobufScalar)] = [
        ("DoubleValue", .double), ("FloatValue", .float), ("Int64Value", .int64),
        ("UInt64Value", .uint64), ("Int32Value", .int32), ("UInt32Value", .uint32),
        ("BoolValue", .bool), ("StringValue", .string), ("BytesValue", .bytes),
    ]

    /// Returns the type inside a wrapper such as `google.protobuf.StringValue`, or nil for other
    /// messages.
    static func wrapped(by message: String) -> ProtobufScalar? {
        let prefix = "google.protobuf."
        guard message.hasPrefix(prefix) else { return nil }
        let name = message.dropFirst(prefix.count)
        return wrappers.first { $0.name == name }?.type
    }

    static func wrapper(of type: ProtobufScalar) -> String? {
        wrappers.first { $0.type == type }.map { "google.protobuf.\($0.name)" }
    }

    /// Returns a valid Protobuf name. Spaces and some punctuation become `_`; other invalid
    /// characters become their UTF-8 bytes in hexadecimal.
    static func scrubbed(_ name: String) -> String {
        guard let first = name.utf8.first else { return name }
        if AvroSchemaGenerator.isName(name), first != UInt8(ascii: "_") { return name }
        var text = ""
        for byte in name.utf8 {
            let scalar = Unicode.Scalar(byte)
            switch byte {
            case 48...57, 65...90, 97...122, UInt8(ascii: "_"): text.unicodeScalars.append(scalar)
            // Space, `*`, `-` and `.` become a plain underscore instead of a hex escape. URL form
            // encoding does not escape them either.
            case UInt8(ascii: " "), UInt8(ascii: "*"), UInt8(ascii: "-"), UInt8(ascii: "."):
                text += "_"
            default: text += "_" + Hex.encode([byte], uppercase: true)
            }
        }
        let isFirstAllowed = !(48...57).contains(first) && first != UInt8(ascii: "_")
        return isFirstAllowed ? text : "x\(text)"
    }

    /// Returns the name of a map's entry message: `MyMapEntry` for `my_map`.
    static func entry(of map: String) -> String {
        guard map.contains("_") else { return "\(map)Entry" }
        return map.split(separator: "_").map {
            $0.prefix(1).uppercased() + $0.dropFirst().lowercased()
        }
        .joined() + "Entry"
    }

    /// Returns the map name for an entry message: `a.my_map` for `a.MyMapEntry`.
    static func map(of entry: String) -> String {
        let dot = entry.lastIndex(of: ".").map { entry.index(after: $0) } ?? entry.startIndex
        var name = ""
        for character in entry[dot...].dropLast("Entry".count) {
            if character.isUppercase, !name.isEmpty { name += "_" }
            name += character.lowercased()
        }
        return entry[..<dot] + name
    }
}
