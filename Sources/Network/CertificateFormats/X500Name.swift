import KafkaText

/// The subject or issuer of a certificate, formatted and compared like Java's `X500Principal`.
package struct X500Name: Hashable, Sendable {
    /// The name in RFC 2253 format, which ACLs use: `CN=alice,OU=People,O=Birds`.
    package let text: String
    /// The most specific common name.
    package let commonName: String?
    /// The values of the `emailAddress` attributes.
    let emailAddresses: [String]
    /// The size of the encoded name in bytes.
    package let encodedSize: Int
    /// The form for comparisons, which ignores case, repeated spaces and the order of attributes.
    /// The most specific part is first.
    private let canonical: [[UInt8]]

    /// - Throws: `FormatError`.
    package init(_ value: ASN1Value) throws {
        let parts = try value.children().reversed().map { try $0.children().map(Attribute.init) }
        text = parts.map { $0.map(\.text).joined(separator: "+") }.joined(separator: ",")
        commonName = parts.joined().first { $0.keyword == "CN" }?.value
        emailAddresses = parts.joined().filter { $0.keyword == "1.2.840.113549.1.9.1" }
            .map { $0.value ?? "" }
        encodedSize = value.encoded.count
        let sorted = parts.map { $0.map(\.canonical).sorted().joined(separator: "+") }
        canonical = sorted.map { Array($0.utf8) }
    }

    /// Returns whether it equals `base` or adds more specific parts to it.
    func isWithin(_ base: X500Name) -> Bool {
        canonical.reversed().starts(with: base.canonical.reversed())
    }

    package static func == (left: X500Name, right: X500Name) -> Bool {
        left.canonical == right.canonical
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(canonical) }
}

/// One `TYPE=VALUE` of a name.
private struct Attribute {
    /// The short name of the type, or its object identifier.
    let keyword: String
    /// The decoded string; `nil` for a value that is not a string.
    let value: String?
    let text: String

    private static let keywords = [
        "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET",
        "2.5.4.10": "O", "2.5.4.11": "OU", "0.9.2342.19200300.100.1.25": "DC",
        "0.9.2342.19200300.100.1.1": "UID",
    ]

    init(_ pair: ASN1Value) throws {
        let type = try pair.child(0).objectID()
        let encoded = try pair.child(1)
        keyword = Self.keywords[type] ?? type
        value = try Self.string(encoded)
        if keyword != type, let value {
            text = "\(keyword)=\(Self.escaped(value))"
        } else {
            text = "\(keyword)=#\(Hex.encode(encoded.encoded))"
        }
    }

    var canonical: String {
        guard let value else { return text }
        let words = value.lowercased().split(separator: " ").joined(separator: " ")
        return "\(keyword)=\(Self.escaped(words))"
    }

    /// Decodes the string types that Java decodes. It formats all others in hexadecimal, including
    /// UniversalString, NumericString and VisibleString.
    private static func string(_ value: ASN1Value) throws -> String? {
        switch value.tag {
        case 0x0C: String(decoding: value.content, as: UTF8.self)
        // PrintableString, T61String, IA5String and GeneralString are read as ISO 8859-1.
        case 0x13, 0x14, 0x16, 0x1B:
            String(decoding: value.content.map { UInt16($0) }, as: UTF16.self)
        case 0x1E: try bmpString(value.content)
        default: nil
        }
    }

    /// Decodes UCS-2, which has no surrogate pairs.
    private static func bmpString(_ bytes: ArraySlice<UInt8>) throws -> String {
        let highBytes = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map { bytes[$0] }
        guard bytes.count.isMultiple(of: 2), !highBytes.contains(where: { $0 & 0xF8 == 0xD8 })
        else { throw FormatError.malformed }
        return String(utf16BigEndian: bytes)
    }

    /// Escapes special characters, and leading and trailing spaces, with a backslash.
    private static func escaped(_ value: String) -> String {
        // Iterate over Unicode scalars, because a comma followed by a combining mark forms one
        // `Character`, and must still be escaped.
        let scalars = Array(value.unicodeScalars)
        let first = scalars.firstIndex { $0 != " " && $0 != "\r" } ?? scalars.count
        let last = scalars.lastIndex { $0 != " " && $0 != "\r" } ?? -1
        var text = String.UnicodeScalarView()
        for (index, scalar) in scalars.enumerated() {
            if scalar == "\0" {
                text.append(contentsOf: "\\00".unicodeScalars)
                continue
            }
            if index < first || index > last || ",=+<>#;\"\\".unicodeScalars.contains(scalar) {
                text.append("\\")
            }
            text.append(scalar)
        }
        return String(text)
    }
}
