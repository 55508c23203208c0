/// The characters to write as `\u` escapes beyond those that JSON requires.
package enum JSONEscapes {
    /// Characters above U+FFFF are escaped as surrogate pairs, as when Jackson writes UTF-8 bytes.
    case beyondBMP
    /// No additional characters are escaped, as when Jackson writes to a Java string.
    case none
}

extension [UInt8] {
    /// Appends a string in quotes, escaped as Jackson does.
    package mutating func append(quoted text: String, _ escapes: JSONEscapes = .beyondBMP) {
        append(.quote)
        let limit: UInt8 = escapes == .none ? .max : 0xf0
        if text.utf8.allSatisfy({ $0 >= 0x20 && $0 < limit && $0 != .quote && $0 != .backslash }) {
            self += text.utf8
        } else {
            for scalar in text.unicodeScalars { append(escaped: scalar, escapes) }
        }
        append(.quote)
    }

    private mutating func append(escaped scalar: Unicode.Scalar, _ escapes: JSONEscapes) {
        switch scalar {
        case "\"", "\\": self += [.backslash, UInt8(ascii: scalar)]
        case "\u{08}": self += "\\b".utf8
        case "\t": self += "\\t".utf8
        case "\n": self += "\\n".utf8
        case "\u{0c}": self += "\\f".utf8
        case "\r": self += "\\r".utf8
        case "\u{0}"..<" ": append(units: scalar)
        case "\u{10000}"... where escapes == .beyondBMP: append(units: scalar)
        default: self += String(scalar).utf8
        }
    }

    private mutating func append(units scalar: Unicode.Scalar) {
        for unit in scalar.utf16 { self += "\\u\(Hex.encode(number: unit, uppercase: true))".utf8 }
    }

    /// Appends a value as compact JSON, preserving member order.
    package mutating func append(_ value: JSONValue, _ escapes: JSONEscapes = .beyondBMP) {
        switch value {
        case .null: self += "null".utf8
        case .boolean(let value): self += (value ? "true" : "false").utf8
        case .number(let text): self += text.utf8
        case .string(let text): append(quoted: text, escapes)
        case .array(let elements):
            append(.bracket)
            for (index, element) in elements.enumerated() {
                if index > 0 { append(.comma) }
                append(element, escapes)
            }
            append(.closingBracket)
        case .object(let object):
            append(.brace)
            for (index, member) in object.members.enumerated() {
                if index > 0 { append(.comma) }
                append(quoted: member.name, escapes)
                append(.colon)
                append(member.value, escapes)
            }
            append(.closingBrace)
        }
    }
}

extension JSONValue: CustomStringConvertible {
    /// The value as compact JSON, preserving member order.
    public var description: String {
        var bytes: [UInt8] = []
        bytes.append(self, .none)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The value as compact UTF-8 JSON, for an HTTP body or a record.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(self)
        return bytes
    }
}
