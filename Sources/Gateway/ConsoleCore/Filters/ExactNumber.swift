/// A decimal number of any precision, which compares without rounding.
struct ExactNumber: Sendable, Comparable {
    /// The maximum length of a number's text in bytes.
    static let maxLength = 1000

    /// -1, 0 or 1.
    private(set) var sign = 0
    /// The significant digits in ASCII, without leading or trailing zeros.
    private(set) var digits: [UInt8] = []
    /// The magnitude is `0.digits` times ten to this power.
    private(set) var exponent = 0

    /// Parses a number such as `-12.5e3`. Returns nil for any other text.
    init?(_ text: some Collection<UInt8>) {
        guard text.count <= Self.maxLength else { return nil }
        let isNegative = text.first == UInt8(ascii: "-")
        let parts = Array(text.dropFirst(isNegative ? 1 : 0))
            .split(omittingEmptySubsequences: false) { $0.lowered == UInt8(ascii: "e") }
        let sides = parts[0].split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let power = parts.count == 2 ? Int32(String(decoding: parts[1], as: UTF8.self)) : 0
        guard parts.count <= 2, sides.count <= 2, let power,
            sides.allSatisfy({ !$0.isEmpty && $0.allSatisfy(\.isDigit) })
        else { return nil }
        let all = Array(sides.joined())
        digits = Array(all.drop { $0 == UInt8(ascii: "0") })
        guard !digits.isEmpty else { return }
        sign = isNegative ? -1 : 1
        exponent = sides[0].count - (all.count - digits.count) + Int(power)
        while digits.last == UInt8(ascii: "0") { digits.removeLast() }
    }

    static func < (left: ExactNumber, right: ExactNumber) -> Bool {
        guard left.sign == right.sign else { return left.sign < right.sign }
        let (low, high) = left.sign < 0 ? (right, left) : (left, right)
        guard low.exponent == high.exponent else { return low.exponent < high.exponent }
        return low.digits.lexicographicallyPrecedes(high.digits)
    }
}

extension UInt8 {
    /// Whether this is an ASCII digit.
    var isDigit: Bool { self >= UInt8(ascii: "0") && self <= UInt8(ascii: "9") }
}
