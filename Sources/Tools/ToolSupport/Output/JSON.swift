import KafkaConfig

/// A JSON value whose objects keep the order of their members, written as Kafka's tools write it.
package indirect enum JSON: Equatable {
    case null
    case bool(Bool)
    case integer(Int64)
    case number(Double)
    case string(String)
    case array([JSON])
    case object([(name: String, value: JSON)])

    /// The compact text, without spaces.
    package var text: String {
        switch self {
        case .null: return "null"
        case .bool(let value): return value ? "true" : "false"
        case .integer(let value): return "\(value)"
        case .number(let value): return javaText(value)
        case .string(let value): return Self.quote(value)
        case .array(let values): return "[" + values.map(\.text).joined(separator: ",") + "]"
        case .object(let members):
            let parts = members.map { Self.quote($0.name) + ":" + $0.value.text }
            return "{" + parts.joined(separator: ",") + "}"
        }
    }

    /// Returns the named member, or `nil` if it is missing or the value is not an object.
    package subscript(_ name: String) -> JSON? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name == name }?.value
    }
    /// The elements of an array.
    package var elements: [JSON]? {
        if case .array(let values) = self { return values }
        return nil
    }
    /// The value of a string.
    package var stringValue: String? {
        if case .string(let value) = self { return value }
        return nil
    }
    /// The value of an integer.
    package var integerValue: Int64? {
        if case .integer(let value) = self { return value }
        return nil
    }

    package static func == (a: JSON, b: JSON) -> Bool { a.text == b.text }

    private static func quote(_ text: String) -> String {
        var out = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": out += "\\\""
            case "\\": out += "\\\\"
            case "\n": out += "\\n"
            case "\r": out += "\\r"
            case "\t": out += "\\t"
            case "\u{8}": out += "\\b"
            case "\u{c}": out += "\\f"
            case _ where scalar.value < 0x20:
                let digits = String(scalar.value, radix: 16, uppercase: true)
                out += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: out.unicodeScalars.append(scalar)
            }
        }
        return out + "\""
    }
}

extension JSON {
    /// Returns an integer, or null for `nil`.
    package static func optional(_ number: (some BinaryInteger)?) -> JSON {
        number.map { .integer(Int64($0)) } ?? .null
    }
}
