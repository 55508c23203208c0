extension String {
    /// The string encoded for a URL path segment or query: all UTF-8 bytes except ASCII letters,
    /// digits and `-._~` are percent-encoded.
    public var percentEncoded: String { percentEncoded(keeping: "") }

    /// Returns the string like `percentEncoded`, but also leaves the characters in `others`
    /// unencoded.
    public func percentEncoded(keeping others: String) -> String {
        var text = ""
        for byte in utf8 {
            let scalar = Unicode.Scalar(byte)
            let isKept =
                scalar.properties.isAlphabetic || (48...57).contains(byte)
                || "-._~".unicodeScalars.contains(scalar) || others.unicodeScalars.contains(scalar)
            if byte < 0x80, isKept {
                text.unicodeScalars.append(scalar)
            } else {
                let digits = String(byte, radix: 16, uppercase: true)
                text += digits.count == 1 ? "%0\(digits)" : "%\(digits)"
            }
        }
        return text
    }
}
