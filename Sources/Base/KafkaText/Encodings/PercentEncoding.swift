/// The percent encoding of URLs (RFC 3986), in which `%` and two hexadecimal digits encode a byte.
package enum PercentEncoding {
    /// The characters that a whole URL path may contain besides the unreserved ones.
    package static let pathCharacters = "!$&'()*+,;=:@/"

    /// Percent-encodes every byte except ASCII letters, digits, `-._~` and those in `others`.
    package static func encode(_ text: some StringProtocol, keeping others: String = "") -> String {
        var encoded: [UInt8] = []
        for byte in text.utf8 {
            if isUnreserved(byte) || others.utf8.contains(byte) {
                encoded.append(byte)
            } else {
                encoded.append(UInt8(ascii: "%"))
                Hex.encode([byte], uppercase: true, into: &encoded)
            }
        }
        return String(decoding: encoded, as: UTF8.self)
    }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "-._~".utf8.contains(byte)
        }
    }

    /// Decodes without failing: a `%` without two digits is kept, and invalid UTF-8 becomes U+FFFD.
    ///
    /// - Parameter plusIsSpace: Whether `+` encodes a space, as in an HTML form.
    package static func decodeLeniently(
        _ text: some StringProtocol, plusIsSpace: Bool = false
    ) -> String {
        String(decoding: decode(Array(text.utf8), plusIsSpace: plusIsSpace).bytes, as: UTF8.self)
    }

    fileprivate static func decode(
        _ text: [UInt8], plusIsSpace: Bool
    ) -> (bytes: [UInt8], isValid: Bool) {
        var bytes: [UInt8] = []
        var isValid = true
        var rest = text[...]
        while let byte = rest.popFirst() {
            if byte != UInt8(ascii: "%") {
                bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            } else if let value = Hex.decode(rest.prefix(2))?.first {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
                isValid = false
            }
        }
        return (bytes, isValid)
    }
}

extension StringProtocol {
    /// The decoded URL component, or `nil` if a `%` lacks its digits or the result is not UTF-8.
    public var percentDecoded: String? {
        guard utf8.contains(UInt8(ascii: "%")) else { return String(self) }
        let (bytes, isValid) = PercentEncoding.decode(Array(utf8), plusIsSpace: false)
        return isValid ? String(validating: bytes, as: UTF8.self) : nil
    }
}
