import KafkaText

/// Parses the text format of PostgreSQL's compound values.
package enum ColumnText {
    /// Returns the elements of an array, with nil for NULL. Nested arrays are returned as text in
    /// braces.
    package static func elements(_ text: ArraySlice<UInt8>) -> [(isArray: Bool, text: [UInt8])?] {
        // Skip the optional bounds prefix, as in [0:2]={1,2,3}.
        guard let open = text.firstIndex(of: UInt8(ascii: "{")) else { return [] }
        var rest = text[(open + 1)...].dropLast()
        var elements: [(isArray: Bool, text: [UInt8])?] = []
        while let first = rest.first {
            switch first {
            case UInt8(ascii: ","): rest.removeFirst()
            case UInt8(ascii: "\""): elements.append((false, quoted(&rest)))
            case UInt8(ascii: "{"): elements.append((true, nested(&rest)))
            default:
                let end = rest.firstIndex(of: UInt8(ascii: ",")) ?? rest.endIndex
                let element = rest[..<end]
                rest = rest[end...]
                elements.append(
                    element.elementsEqual("NULL".utf8) ? nil : (false, Array(element)))
            }
        }
        return elements
    }

    /// Consumes a quoted string, in which a backslash escapes the next character.
    private static func quoted(_ rest: inout ArraySlice<UInt8>) -> [UInt8] {
        rest.removeFirst()
        var text: [UInt8] = []
        while let character = rest.popFirst(), character != UInt8(ascii: "\"") {
            guard character == UInt8(ascii: "\\"), let next = rest.popFirst() else {
                text.append(character)
                continue
            }
            text.append(next)
        }
        return text
    }

    private static func nested(_ rest: inout ArraySlice<UInt8>) -> [UInt8] {
        var depth = 0
        var text: [UInt8] = []
        while let character = rest.first {
            if character == UInt8(ascii: "\"") {
                text += [UInt8(ascii: "\"")] + quoted(&rest) + [UInt8(ascii: "\"")]
                continue
            }
            rest.removeFirst()
            text.append(character)
            if character == UInt8(ascii: "{") { depth += 1 }
            if character == UInt8(ascii: "}") { depth -= 1 }
            if depth == 0 { break }
        }
        return text
    }

    /// Returns the entries of an hstore, with nil for NULL.
    package static func hstore(_ text: ArraySlice<UInt8>) -> [(key: String, value: String?)] {
        var rest = text
        var entries: [(key: String, value: String?)] = []
        while let quote = rest.firstIndex(of: UInt8(ascii: "\"")) {
            rest = rest[quote...]
            let key = String(decoding: quoted(&rest), as: UTF8.self)
            rest = rest.dropFirst(2)
            let value =
                rest.first == UInt8(ascii: "\"")
                ? String(decoding: quoted(&rest), as: UTF8.self) : nil
            entries.append((key, value))
        }
        return entries
    }

    /// Decodes a `bytea` in hex format, such as `\x00ff`.
    package static func bytes(_ text: ArraySlice<UInt8>) -> [UInt8] {
        Hex.decode(text.dropFirst(2)) ?? []
    }

    /// Decodes a bit string such as `1011` to little-endian bytes, without trailing zero bytes.
    package static func bits(_ text: ArraySlice<UInt8>) -> [UInt8] {
        var bytes: [UInt8] = []
        for (place, bit) in text.reversed().enumerated() where bit == UInt8(ascii: "1") {
            while bytes.count <= place / 8 { bytes.append(0) }
            bytes[place / 8] |= 1 << UInt8(place % 8)
        }
        return bytes
    }
}
