extension ConnectDecimal {
    /// Maximum number of digits in a parsed number, as in Jackson, which Java's converters use.
    static let maxDigits = 1000

    /// Parses a number such as `-1.50` or `2E+3`, keeping trailing zeros. Returns nil for invalid
    /// input or more than 1,000 digits.
    public init?(_ text: some StringProtocol) { self.init(utf8: text.utf8) }

    init?(utf8 text: some Sequence<UInt8>) {
        var digits: [UInt8] = []
        var isNegative = false
        var scale = 0
        var pointSeen = false
        var exponent: [UInt8]?
        for (index, character) in text.enumerated() {
            switch character {
            case UInt8(ascii: "0")...UInt8(ascii: "9") where exponent == nil:
                guard digits.count < Self.maxDigits else { return nil }
                digits.append(character - UInt8(ascii: "0"))
                if pointSeen { scale += 1 }
            case UInt8(ascii: "-") where index == 0: isNegative = true
            case UInt8(ascii: "+") where index == 0: break
            case UInt8(ascii: ".") where !pointSeen && exponent == nil: pointSeen = true
            case UInt8(ascii: "e") where exponent == nil, UInt8(ascii: "E") where exponent == nil:
                exponent = []
            default:
                guard exponent != nil, exponent?.count ?? 0 < 12 else { return nil }
                exponent?.append(character)
            }
        }
        guard !digits.isEmpty else { return nil }
        if let exponent {
            guard let power = Int(String(decoding: exponent, as: UTF8.self)) else { return nil }
            scale -= power
        }
        guard let scale = Int32(exactly: scale) else { return nil }
        self.init(digits: digits, isNegative: isNegative, scale: scale)
    }

    private init(digits: [UInt8], isNegative: Bool, scale: Int32) {
        if digits.count <= 18 {
            let magnitude = digits.reduce(Int64(0)) { $0 * 10 + Int64($1) }
            self.init(isNegative ? -magnitude : magnitude, scale: scale)
            return
        }
        // Convert the decimal digits to 32-bit words, least significant first.
        var limbs: [UInt32] = []
        for digit in digits {
            var carry = UInt64(digit)
            for index in limbs.indices {
                let sum = UInt64(limbs[index]) * 10 + carry
                limbs[index] = UInt32(truncatingIfNeeded: sum)
                carry = sum >> 32
            }
            if carry > 0 { limbs.append(UInt32(carry)) }
        }
        var bytes: [UInt8] = [0]
        for limb in limbs.reversed() {
            for shift in [24, 16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: limb >> shift)) }
        }
        self.init(unscaled: isNegative ? negated(bytes) : bytes, scale: scale)
    }

    /// Whether the number is less than zero.
    public var isNegative: Bool { unscaled[0] & 0x80 != 0 }

    /// The unscaled value, or nil if it overflows `Int64`.
    public var smallUnscaled: Int64? {
        guard unscaled.count <= 8 else { return nil }
        let start: UInt64 = isNegative ? .max : 0
        return Int64(bitPattern: unscaled.reduce(start) { $0 << 8 | UInt64($1) })
    }

    /// The ASCII digits of the unscaled value, without a sign.
    var digits: [UInt8] {
        if let small = smallUnscaled { return Array(String(small.magnitude).utf8) }
        var bytes = isNegative ? negated(unscaled) : unscaled
        var groups: [UInt32] = []
        var first = 0
        while first < bytes.count {
            var rest: UInt64 = 0
            for index in first..<bytes.count {
                let value = rest << 8 | UInt64(bytes[index])
                bytes[index] = UInt8(value / 1_000_000_000)
                rest = value % 1_000_000_000
            }
            groups.append(UInt32(rest))
            while first < bytes.count, bytes[first] == 0 { first += 1 }
        }
        var text = Array(String(groups.removeLast()).utf8)
        for group in groups.reversed() {
            let part = Array(String(group).utf8)
            text += repeatElement(UInt8(ascii: "0"), count: 9 - part.count)
            text += part
        }
        return text
    }

    /// Appends the number as Java's BigDecimal prints it: `-1.50`, `2E+3`.
    func append(to text: inout [UInt8]) {
        if isNegative { text.append(UInt8(ascii: "-")) }
        let digits = digits
        guard scale != 0 else {
            text += digits
            return
        }
        let exponent = Int(digits.count) - 1 - Int(scale)
        if scale > 0, exponent >= -6 {
            let whole = digits.count - Int(scale)
            if whole > 0 {
                text += digits[..<whole]
                text.append(UInt8(ascii: "."))
                text += digits[whole...]
            } else {
                text += "0.".utf8
                text += repeatElement(UInt8(ascii: "0"), count: -whole)
                text += digits
            }
            return
        }
        text.append(digits[0])
        if digits.count > 1 {
            text.append(UInt8(ascii: "."))
            text += digits[1...]
        }
        guard exponent != 0 else { return }
        text.append(UInt8(ascii: "E"))
        if exponent > 0 { text.append(UInt8(ascii: "+")) }
        JavaNumbers.append(Int64(exponent), to: &text)
    }

    /// The integer part, truncated to its low 64 bits like Java's `longValue`.
    var truncated: Int64 {
        if scale == 0, let small = smallUnscaled { return small }
        let digits = digits
        let whole = digits.prefix(max(0, digits.count - Int(scale)))
        var value = whole.reduce(UInt64(0)) { $0 &* 10 &+ UInt64($1 - UInt8(ascii: "0")) }
        // Apply a negative scale by multiplying by 10, at most 64 times: 10^64 is a multiple of
        // 2^64, so the low 64 bits are zero from then on.
        for _ in 0..<min(64, max(0, -Int(scale))) { value = value &* 10 }
        return Int64(bitPattern: isNegative ? 0 &- value : value)
    }

    /// Returns the same number with a larger scale. Returns nil if `scale` is smaller or adds too
    /// many digits.
    func scaled(to scale: Int32) -> ConnectDecimal? {
        let zeros = Int(scale) - Int(self.scale)
        guard (0...Self.maxDigits).contains(zeros) else { return nil }
        let text = digits + repeatElement(UInt8(ascii: "0"), count: zeros)
        let unsigned = ConnectDecimal(utf8: isNegative ? [UInt8(ascii: "-")] + text : text)
        return unsigned.map { ConnectDecimal(unscaled: $0.unscaled, scale: scale) }
    }

    /// The number as an `Int64`, or nil if it has a fraction or overflows.
    var exactInteger: Int64? {
        if scale == 0 { return smallUnscaled }
        if unscaled == [0] { return 0 }
        let digits = digits
        let wholeCount = digits.count - Int(scale)
        guard wholeCount > 0, wholeCount < 20,
            digits.dropFirst(wholeCount).allSatisfy({ $0 == UInt8(ascii: "0") })
        else { return nil }
        let zeros = repeatElement(UInt8(ascii: "0"), count: max(0, wholeCount - digits.count))
        let text = String(decoding: digits.prefix(wholeCount) + zeros, as: UTF8.self)
        return Int64(isNegative ? "-" + text : text)
    }
}

extension ConnectDecimal: CustomStringConvertible {
    /// The number in the format of Java's `BigDecimal`.
    public var description: String {
        var text: [UInt8] = []
        append(to: &text)
        return String(decoding: text, as: UTF8.self)
    }
}

/// Negates a two's complement number. The first byte must have room for the sign.
private func negated(_ bytes: [UInt8]) -> [UInt8] {
    var result = bytes
    var carry = true
    for index in result.indices.reversed() {
        result[index] = ~result[index]
        if carry { (result[index], carry) = result[index].addingReportingOverflow(1) }
    }
    // Negating the minimum value of a width needs an extra byte.
    if bytes[0] == 0x80, result[0] == 0x80 { result.insert(0, at: 0) }
    return result
}
