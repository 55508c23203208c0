/// Formats and parses numbers as Java does, so that converters and transforms produce identical
/// bytes.
enum JavaNumbers {
    /// Appends a double or float like `toString` in Java 19 and later: the shortest digits that
    /// round-trip, in scientific notation (`1.0E7`) from 10^7 upward and below 10^-3.
    static func append(
        _ value: some BinaryFloatingPoint & CustomStringConvertible, to text: inout [UInt8]
    ) {
        guard value.isFinite else {
            text += (value.isNaN ? "NaN" : value < 0 ? "-Infinity" : "Infinity").utf8
            return
        }
        if value.sign == .minus { text.append(UInt8(ascii: "-")) }
        guard value != 0 else {
            text += "0.0".utf8
            return
        }
        var decimal = ShortestDecimal(value.description)
        decimal.trim()
        if value.magnitude < .leastNormalMagnitude { decimal.refine(value) }
        decimal.append(to: &text)
    }

    /// Returns a double or float in the format of `append`.
    static func text(_ value: some BinaryFloatingPoint & CustomStringConvertible) -> String {
        var text: [UInt8] = []
        append(value, to: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// Appends an integer.
    static func append(_ value: Int64, to text: inout [UInt8]) {
        if value < 0 { text.append(UInt8(ascii: "-")) }
        var rest = value.magnitude
        let start = text.count
        repeat {
            text.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10))
            rest /= 10
        } while rest > 0
        var low = start
        var high = text.count - 1
        while low < high {
            text.swapAt(low, high)
            low += 1
            high -= 1
        }
    }

    /// Parses a double like `Double.parseDouble`, except for hexadecimal notation. Accepts
    /// surrounding whitespace, `NaN`, `Infinity` and a trailing `d` or `f`.
    static func double(_ text: String) -> Double? { plain(text).flatMap { Double($0) } }

    /// Parses a float with the same syntax as `double`.
    static func float(_ text: String) -> Float? { plain(text).flatMap { Float($0) } }

    /// Rewrites a Java number in Swift's syntax.
    private static func plain(_ text: String) -> String? {
        let blank: (Character) -> Bool = { $0.unicodeScalars.allSatisfy { $0.value <= 32 } }
        var text = text.drop(while: blank)
        while let last = text.last, blank(last) { text.removeLast() }
        switch text {
        case "NaN", "+NaN", "-NaN": return "nan"
        case "Infinity", "+Infinity": return "inf"
        case "-Infinity": return "-inf"
        default: break
        }
        if let last = text.utf8.last, "dDfF".utf8.contains(last) { text.removeLast() }
        guard text.utf8.allSatisfy({ "0123456789+-.eE".utf8.contains($0) }) else { return nil }
        return String(text)
    }
}

/// A number's digits and decimal point position, parsed from Swift's `description`.
private struct ShortestDecimal {
    /// Values of the digits, without the sign.
    private var digits: [UInt8] = []
    /// The number of digits before the point. If negative, the number of leading zeros after it.
    private var point = 0

    init(_ text: String) {
        digits.reserveCapacity(24)
        var pointSeen = false
        var exponent = 0
        var exponentSign = 0
        for character in text.utf8 {
            switch character {
            case UInt8(ascii: "."): pointSeen = true
            case UInt8(ascii: "e"): exponentSign = 1
            case UInt8(ascii: "-"): if exponentSign != 0 { exponentSign = -1 }
            case UInt8(ascii: "+"): break
            default:
                let digit = character - UInt8(ascii: "0")
                if exponentSign != 0 {
                    exponent = exponent * 10 + Int(digit)
                } else {
                    digits.append(digit)
                    if !pointSeen { point += 1 }
                }
            }
        }
        point += exponent * exponentSign
    }

    /// Drops the leading and trailing zeros of the digits, and adjusts the decimal point.
    mutating func trim() {
        let leading = digits.prefix { $0 == 0 }.count
        digits.removeFirst(leading)
        point -= leading
        while digits.count > 1, digits.last == 0 { digits.removeLast() }
    }

    /// Recomputes a subnormal number that has one significant digit with two, the minimum that Java
    /// prints (`4.9E-324`, not `5E-324`). For other numbers the second digit is zero.
    mutating func refine<Value: BinaryFloatingPoint>(_ value: Value) {
        guard digits.count == 1 else { return }
        let isDouble = Value.exponentBitCount == 11
        var tenths = Double(value.magnitude / Value.leastNonzeroMagnitude)
        tenths *= isDouble ? 49.40656458412465 : 14.01298464324817
        point = isDouble ? -323 : -44
        while tenths >= 99.5 {
            tenths /= 10
            point += 1
        }
        let rounded = UInt8(tenths + 0.5)
        digits = [rounded / 10, rounded % 10]
        trim()
    }

    func append(to text: inout [UInt8]) {
        let zero = UInt8(ascii: "0")
        let dot = UInt8(ascii: ".")
        guard (-2...7).contains(point) else {
            text.append(zero + digits[0])
            text.append(dot)
            if digits.count == 1 { text.append(zero) }
            for digit in digits.dropFirst() { text.append(zero + digit) }
            text.append(UInt8(ascii: "E"))
            JavaNumbers.append(Int64(point - 1), to: &text)
            return
        }
        if point <= 0 {
            text.append(zero)
            text.append(dot)
            for _ in point..<0 { text.append(zero) }
            for digit in digits { text.append(zero + digit) }
            return
        }
        for index in 0..<point { text.append(index < digits.count ? zero + digits[index] : zero) }
        text.append(dot)
        if digits.count <= point { text.append(zero) }
        for digit in digits.dropFirst(point) { text.append(zero + digit) }
    }
}
