/// A scanned JSON number.
package struct JSONNumber {
    /// The range of its text in the input.
    package let range: Range<Int>
    /// Its value, if it has no fraction or exponent and fits in `Int64`.
    package let small: Int64?
    /// Whether it has no fraction or exponent.
    package let isWhole: Bool
    /// The digits before and after the decimal point as one integer; valid for up to 18 digits.
    fileprivate let digits: UInt64
    fileprivate let digitCount: Int
    fileprivate let scale: Int
}

extension JSONReader {
    /// Maximum length of a number in characters, as in Jackson.
    package static let maxNumberLength = 1000

    /// Reads a number of at most 1,000 characters.
    package mutating func number() throws(DataError) -> JSONNumber {
        let isNegative = peek() == UInt8(ascii: "-")
        let start = position
        if isNegative { position += 1 }
        var digits: UInt64 = 0
        let whole = takeDigits(&digits)
        guard whole > 0 else { throw unexpected("a value") }
        var fraction = 0
        if position < bytes.count, bytes[position] == UInt8(ascii: ".") {
            position += 1
            fraction = takeDigits(&digits)
            guard fraction > 0 else { throw unexpected("a digit") }
        }
        var hasExponent = false
        if position < bytes.count, bytes[position] | 0x20 == UInt8(ascii: "e") {
            hasExponent = true
            position += 1
            if position < bytes.count, "+-".utf8.contains(bytes[position]) { position += 1 }
            var exponent: UInt64 = 0
            guard takeDigits(&exponent) > 0 else { throw unexpected("a digit") }
        }
        if position - start > Self.maxNumberLength {
            throw failure("a number is longer than the limit of \(Self.maxNumberLength) characters")
        }
        let count = whole + fraction
        let isWhole = fraction == 0 && !hasExponent
        var small: Int64?
        if isWhole {
            small =
                count <= 18
                ? (isNegative ? -Int64(digits) : Int64(digits))
                : Int64(numberText(start..<position))
        }
        return JSONNumber(
            range: start..<position, small: small, isWhole: isWhole, digits: digits,
            digitCount: hasExponent ? .max : count, scale: fraction)
    }

    /// Consumes decimal digits, accumulates them in `value`, and returns their count.
    private mutating func takeDigits(_ value: inout UInt64) -> Int {
        let start = position
        while position < bytes.count {
            let digit = bytes[position] &- UInt8(ascii: "0")
            guard digit < 10 else { break }
            value = value &* 10 &+ UInt64(digit)
            position += 1
        }
        return position - start
    }

    private func numberText(_ range: Range<Int>) -> String {
        String(decoding: bytes.extracting(range).copied, as: UTF8.self)
    }

    /// Converts a scanned JSON number to the nearest `Double`.
    package func double(_ number: JSONNumber) -> Double {
        // Fast path: up to 15 digits and the power of ten are exact as doubles, so dividing them
        // gives the correctly rounded result.
        if number.digitCount <= 15, number.scale < tens.count {
            let magnitude = Double(number.digits) / tens[number.scale]
            return bytes[number.range.lowerBound] == UInt8(ascii: "-") ? -magnitude : magnitude
        }
        return Double(numberText(number.range)) ?? .nan
    }

    /// Converts a scanned JSON number to the nearest `Float`.
    package func float(_ number: JSONNumber) -> Float { Float(numberText(number.range)) ?? .nan }

    /// Returns the number's original text.
    package func text(_ number: JSONNumber) -> String { numberText(number.range) }
}

private let tens: [Double] = (0...15).map { exponent in
    (0..<exponent).reduce(1.0) { value, _ in value * 10 }
}
