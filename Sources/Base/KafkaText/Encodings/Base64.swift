/// Base64 (RFC 4648).
public enum Base64 {
    /// A variant of Base64: its last two digits, and whether it pads with `=`.
    public enum Variant: Sendable {
        /// `+` and `/`, with padding.
        case standard
        /// `-` and `_`, with padding.
        case urlSafe
        /// `-` and `_`, without padding, as in Kafka's UUIDs and in JWTs.
        case urlSafeUnpadded
    }

    private static let common = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
    private static let standardDigits = Array((common + "+/").utf8)
    private static let urlSafeDigits = Array((common + "-_").utf8)
    private static let pad = UInt8(ascii: "=")

    /// Returns `bytes` as a Base64 string.
    public static func encode(_ bytes: [UInt8], as variant: Variant = .standard) -> String {
        var text: [UInt8] = []
        text.reserveCapacity((bytes.count + 2) / 3 * 4)
        encode(bytes, as: variant, into: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// Appends the Base64 encoding of `bytes` to `text`, in ASCII.
    public static func encode(
        _ bytes: [UInt8], as variant: Variant = .standard, into text: inout [UInt8]
    ) {
        let digits = variant == .standard ? standardDigits : urlSafeDigits
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let count = min(3, bytes.count - start)
            var bits = UInt32(bytes[start]) << 16
            if count > 1 { bits |= UInt32(bytes[start + 1]) << 8 }
            if count > 2 { bits |= UInt32(bytes[start + 2]) }
            for index in 0...count { text.append(digits[Int(bits >> UInt32(18 - 6 * index) & 63)]) }
            if count < 3, variant != .urlSafeUnpadded {
                text += repeatElement(pad, count: 3 - count)
            }
        }
    }

    /// Decodes `text`. Returns `nil` unless it is exactly what `encode` writes for the variant.
    public static func decode(
        _ text: some StringProtocol, as variant: Variant = .standard
    ) -> [UInt8]? {
        let text = Array(text.utf8)
        if variant == .urlSafeUnpadded { return decode(digits: text[...], as: variant) }
        guard text.count.isMultiple(of: 4) else { return nil }
        return decode(digits: withoutPadding(text), as: variant)
    }

    /// Decodes `text` in either alphabet, with or without padding.
    package static func decodeAnyVariant(_ text: some StringProtocol) -> [UInt8]? {
        let text = Array(text.utf8)
        let digits = withoutPadding(text)
        guard text.count <= (digits.count + 3) / 4 * 4 else { return nil }
        return decode(digits: digits, as: nil)
    }

    private static func withoutPadding(_ text: [UInt8]) -> ArraySlice<UInt8> {
        text.dropLast(text.suffix(2).reversed().prefix { $0 == pad }.count)
    }

    private static func decode(digits: ArraySlice<UInt8>, as variant: Variant?) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(digits.count * 3 / 4)
        var bits: UInt32 = 0
        var count = 0
        for character in digits {
            guard let digit = value(of: character, in: variant) else { return nil }
            bits = bits << 6 | digit
            count += 6
            if count >= 8 {
                count -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(count)))
                bits &= (1 << UInt32(count)) - 1
            }
        }
        return bits == 0 && count < 6 ? bytes : nil
    }

    /// Returns the 6-bit value of a Base64 digit, or `nil` if the variant does not have it. A `nil`
    /// variant accepts the standard and the URL-safe alphabet.
    private static func value(of character: UInt8, in variant: Variant?) -> UInt32? {
        switch character {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): UInt32(character) - 65
        case UInt8(ascii: "a")...UInt8(ascii: "z"): UInt32(character) - 97 + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt32(character) - 48 + 52
        case UInt8(ascii: "+") where variant ?? .standard == .standard: 62
        case UInt8(ascii: "/") where variant ?? .standard == .standard: 63
        case UInt8(ascii: "-") where variant != .standard: 62
        case UInt8(ascii: "_") where variant != .standard: 63
        default: nil
        }
    }
}
