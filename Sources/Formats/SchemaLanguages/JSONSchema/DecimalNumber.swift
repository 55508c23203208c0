import KafkaText

/// A JSON number as `digits × 10^exponent`, so that 0.3 is a multiple of 0.1 and large integers are
/// compared exactly.
struct DecimalNumber: Comparable {
    private var isNegative = false
    /// The digits without leading or trailing zeros; empty for zero.
    private var digits: [UInt8] = []
    private var exponent = 0

    /// Returns an upper bound on the work of a `multipleOf` check, in `SchemaBudget` steps.
    static func cost(_ dividend: String, _ divisor: String) -> Int {
        let length = divisor.utf8.count
        return 1 + (dividend.utf8.count + 5 * length) * (length + 8) / 32
    }

    /// Parses the text of a valid JSON number.
    init(_ text: String) {
        let parts = text.utf8.split { $0 | 0x20 == UInt8(ascii: "e") }
        var isFraction = false
        for byte in parts.first.map(Array.init) ?? [] where byte != UInt8(ascii: "-") {
            if byte == UInt8(ascii: ".") {
                isFraction = true
                continue
            }
            if isFraction { exponent -= 1 }
            if byte != 0x30 || !digits.isEmpty { digits.append(byte &- 0x30) }
        }
        while digits.last == 0 {
            digits.removeLast()
            exponent += 1
        }
        guard !digits.isEmpty else {
            exponent = 0
            return
        }
        isNegative = text.utf8.first == UInt8(ascii: "-")
        guard parts.count > 1 else { return }
        let written = parts[1].filter { (0x30...0x39).contains($0) }
            .reduce(0) { min($0 * 10 + Int($1 - 0x30), 1 << 56) }
        exponent += parts[1].first == UInt8(ascii: "-") ? -written : written
    }

    /// Whether the number has no fraction, such as 1.0 or 1e3.
    var isInteger: Bool { exponent >= 0 }

    /// A spelling that all equal numbers share.
    var text: String {
        let mantissa =
            digits.isEmpty ? "0" : String(decoding: digits.map { $0 + 0x30 }, as: UTF8.self)
        return "\(isNegative ? "-" : "")\(mantissa)e\(exponent)"
    }

    static func < (a: DecimalNumber, b: DecimalNumber) -> Bool {
        guard a.isNegative == b.isNegative else { return a.isNegative }
        let (small, large) = a.isNegative ? (b, a) : (a, b)
        if small.digits.isEmpty || large.digits.isEmpty { return !large.digits.isEmpty }
        let scales = (small.digits.count + small.exponent, large.digits.count + large.exponent)
        return scales.0 == scales.1
            ? small.digits.lexicographicallyPrecedes(large.digits) : scales.0 < scales.1
    }

    /// Returns whether this is a whole multiple of `divisor`. No number is a multiple of zero.
    func isMultiple(of divisor: DecimalNumber) -> Bool {
        guard !divisor.digits.isEmpty else { return false }
        guard !digits.isEmpty else { return true }
        guard exponent >= divisor.exponent else { return false }
        // Limit the dividend's trailing zeros. They only add factors of 2 and 5, of which the
        // divisor has fewer than four per digit, so more zeros cannot change the result.
        let zeros = min(exponent - divisor.exponent, 4 * divisor.digits.count)
        let modulus = [0] + divisor.digits
        var remainder = [UInt8](repeating: 0, count: modulus.count)
        for digit in digits + repeatElement(0, count: zeros) {
            remainder.removeFirst()
            remainder.append(digit)
            while !remainder.lexicographicallyPrecedes(modulus) {
                var borrow: UInt8 = 0
                for index in modulus.indices.reversed() {
                    let difference = remainder[index] + 10 - modulus[index] - borrow
                    remainder[index] = difference % 10
                    borrow = difference < 10 ? 1 : 0
                }
            }
        }
        return remainder.allSatisfy { $0 == 0 }
    }
}

extension JSONValue {
    /// The value with one spelling for equal numbers. JSON Schema treats 1 and 1.0 as equal, also
    /// inside arrays and objects.
    var withCanonicalNumbers: JSONValue {
        switch self {
        case .number(let text): .number(DecimalNumber(text).text)
        case .array(let elements): .array(elements.map(\.withCanonicalNumbers))
        case .object(let object):
            .object(JSONObject(object.members.map { ($0.name, $0.value.withCanonicalNumbers) }))
        default: self
        }
    }
}
