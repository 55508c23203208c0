/// Hexadecimal encoding, with two digits for each byte.
package enum Hex {
    /// Returns `bytes` as a hexadecimal string.
    package static func encode(_ bytes: some Sequence<UInt8>, uppercase: Bool = false) -> String {
        var text: [UInt8] = []
        encode(Array(bytes), uppercase: uppercase, into: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// Appends the hexadecimal digits of `bytes` to `text`, in ASCII.
    package static func encode(_ bytes: [UInt8], uppercase: Bool = false, into text: inout [UInt8])
    {
        let ten = UInt8(ascii: uppercase ? "A" : "a")
        func digit(_ value: UInt8) -> UInt8 {
            value < 10 ? UInt8(ascii: "0") + value : ten + value - 10
        }
        for byte in bytes {
            text.append(digit(byte >> 4))
            text.append(digit(byte & 15))
        }
    }

    /// Returns a number in hexadecimal, zero-padded to the width of its type.
    package static func encode<Number: FixedWidthInteger & UnsignedInteger>(
        number: Number, uppercase: Bool = false
    ) -> String {
        String(number, radix: 16, uppercase: uppercase).zeroPadded(to: Number.bitWidth / 4)
    }

    /// Returns 16 bytes in the form of a UUID, such as `123e4567-e89b-42d3-a456-426614174000`.
    package static func uuid(_ bytes: some Sequence<UInt8>) -> String {
        var text: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            if [4, 6, 8, 10].contains(index) { text.append(UInt8(ascii: "-")) }
            encode([byte], into: &text)
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Decodes hexadecimal digits of either case. Returns `nil` for an odd number of digits or any
    /// other character.
    package static func decode(_ digits: some Sequence<UInt8>) -> [UInt8]? {
        var bytes: [UInt8] = []
        var rest = digits.makeIterator()
        while let first = rest.next() {
            guard let high = value(of: first), let low = rest.next().flatMap(value) else {
                return nil
            }
            bytes.append(high << 4 | low)
        }
        return bytes
    }

    /// Returns the value of a hexadecimal digit of either case, or `nil` for another character.
    package static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
        default: nil
        }
    }
}
