/// Reads a pattern's characters and multi-character tokens.
struct PatternScanner {
    private let scalars: [Unicode.Scalar]
    private var position = 0

    init(_ text: String) { scalars = Array(text.unicodeScalars) }

    var isAtEnd: Bool { position == scalars.count }
    var peek: Unicode.Scalar? { isAtEnd ? nil : scalars[position] }

    mutating func next() -> Unicode.Scalar? {
        guard let scalar = peek else { return nil }
        position += 1
        return scalar
    }

    /// Consumes `text` if it is next.
    @discardableResult
    mutating func skip(_ text: String) -> Bool {
        guard isAt(text) else { return false }
        position += text.unicodeScalars.count
        return true
    }

    /// Returns whether `text` is next.
    func isAt(_ text: String) -> Bool {
        peek == text.unicodeScalars.first && scalars[position...].starts(with: text.unicodeScalars)
    }

    /// Consumes a backslash and one of `letters` if they are next, and returns the letter.
    mutating func takeEscape(among letters: String) -> Unicode.Scalar? {
        guard peek == "\\", position + 1 < scalars.count,
            letters.unicodeScalars.contains(scalars[position + 1])
        else { return nil }
        position += 2
        return scalars[position - 1]
    }

    /// Whether a `-` and the upper bound of a class range are next.
    var isAtRange: Bool {
        position + 1 < scalars.count && scalars[position] == "-" && scalars[position + 1] != "]"
    }

    // MARK: Characters

    /// Reads a literal or escaped character.
    mutating func takeCharacter() throws(PatternSyntaxError) -> Unicode.Scalar {
        guard let first = next() else { throw PatternSyntaxError("missing argument") }
        guard first == "\\" else { return first }
        guard let escaped = next() else {
            throw PatternSyntaxError("trailing backslash at end of expression")
        }
        switch escaped {
        case "a": return "\u{7}"
        case "f": return "\u{c}"
        case "n": return "\n"
        case "r": return "\r"
        case "t": return "\t"
        case "v": return "\u{b}"
        case "x": return try takeHexadecimal()
        case "0"..."7": return try takeOctal(from: escaped)
        default:
            // Escaped punctuation is literal. Other escaped letters and digits are reserved.
            guard escaped.isASCII, !PatternClass.word.contains(UInt8(ascii: escaped)) else {
                throw PatternSyntaxError("invalid escape sequence")
            }
            return escaped
        }
    }

    /// Reads an octal escape from `\0` to `\377`. A single digit from `\1` to `\7` would be a
    /// backreference.
    private mutating func takeOctal(
        from first: Unicode.Scalar
    ) throws(PatternSyntaxError) -> Unicode.Scalar {
        var digits = [first]
        while digits.count < 3, let digit = peek, ("0"..."7").contains(digit) {
            digits.append(digit)
            position += 1
        }
        guard first == "0" || digits.count > 1,
            let scalar = scalar(digits, radix: 8)
        else { throw PatternSyntaxError("invalid escape sequence") }
        return scalar
    }

    /// Reads the digits of a hexadecimal escape, such as `7F` or `{10FFFF}`.
    private mutating func takeHexadecimal() throws(PatternSyntaxError) -> Unicode.Scalar {
        var digits: [Unicode.Scalar] = []
        if skip("{") {
            while let digit = next(), digit != "}" { digits.append(digit) }
        } else {
            while digits.count < 2, let digit = next() { digits.append(digit) }
            guard digits.count == 2 else { throw PatternSyntaxError("invalid escape sequence") }
        }
        guard let scalar = scalar(digits, radix: 16) else {
            throw PatternSyntaxError("invalid escape sequence")
        }
        return scalar
    }

    private func scalar(_ digits: [Unicode.Scalar], radix: Int) -> Unicode.Scalar? {
        guard let first = digits.first, first.properties.isASCIIHexDigit else { return nil }
        return UInt32(String(String.UnicodeScalarView(digits)), radix: radix)
            .flatMap(Unicode.Scalar.init)
    }

    /// Reads an escape that ECMA-262 has and RE2 lacks, or returns nil if none is next. The result
    /// is a number rather than a scalar, because ECMA-262 allows a lone surrogate.
    mutating func takeECMAEscape() throws(PatternSyntaxError) -> UInt32? {
        guard peek == "\\", position + 1 < scalars.count else { return nil }
        let escaped = scalars[position + 1]
        guard "ubec".unicodeScalars.contains(escaped) || !escaped.isASCII else { return nil }
        position += 2
        switch escaped {
        case "b": return 0x08
        case "e": return 0x1b
        case "c":
            guard let letter = next(), letter.isASCII else {
                throw PatternSyntaxError("invalid escape sequence")
            }
            return letter.value & 0x1f
        case "u":
            if peek == "{" { return try takeHexadecimal().value }
            let first = try takeCodeUnit()
            let start = position
            if (0xd800..<0xdc00).contains(first), skip("\\u"), peek != "{" {
                let second = try takeCodeUnit()
                if (0xdc00..<0xe000).contains(second) {
                    return 0x10000 + (first - 0xd800) << 10 + (second - 0xdc00)
                }
            }
            position = start
            return first
        default: return escaped.value
        }
    }

    private mutating func takeCodeUnit() throws(PatternSyntaxError) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let scalar = next(), scalar.isASCII, let digit = Character(scalar).hexDigitValue
            else { throw PatternSyntaxError("invalid escape sequence") }
            value = value << 4 | UInt32(digit)
        }
        return value
    }

    /// Reads a numbered backreference such as `\1`, or returns nil if none is next.
    mutating func takeBackreference() -> Int? {
        guard peek == "\\", position + 1 < scalars.count,
            ("1"..."9").contains(scalars[position + 1])
        else { return nil }
        position += 1
        return takeNumber()
    }

    /// Skips whitespace and comments, which the flag `x` allows.
    mutating func skipComments() {
        while let scalar = peek, scalar == "#" || scalar.properties.isWhitespace {
            position += 1
            while scalar == "#", let commented = next(), commented != "\n" {}
        }
    }

    /// Reads literal characters up to `\E` or the end of the pattern.
    mutating func takeLiteral() -> [Unicode.Scalar] {
        var literal: [Unicode.Scalar] = []
        while !skip("\\E"), let scalar = next() { literal.append(scalar) }
        return literal
    }

    // MARK: Repetitions and names

    /// Reads `{n}`, `{n,}` or `{n,m}`. Returns nil for any other text, even if it starts with a
    /// brace.
    mutating func takeBounds() -> (min: Int, max: Int?)? {
        let start = position
        guard skip("{"), let min = takeNumber() else {
            position = start
            return nil
        }
        if skip("}") { return (min, min) }
        if skip(",}") { return (min, nil) }
        if skip(","), let max = takeNumber(), skip("}") { return (min, max) }
        position = start
        return nil
    }

    /// Reads a decimal number. It is capped at 1,000,000, which exceeds every pattern limit.
    private mutating func takeNumber() -> Int? {
        var value: Int?
        while let digit = peek?.decimalDigit {
            value = min((value ?? 0) * 10 + digit, 1_000_000)
            position += 1
        }
        return value
    }

    /// Reads a group name, `P<name>` or `<name>`. Returns nil if none is next.
    mutating func takeGroupName() throws(PatternSyntaxError) -> String? {
        guard skip("P<") || skip("<") else { return nil }
        var name = String.UnicodeScalarView()
        while let scalar = next(), scalar != ">" {
            guard scalar.isASCII, PatternClass.word.contains(UInt8(ascii: scalar)) else {
                throw PatternSyntaxError("invalid named capture")
            }
            name.append(scalar)
        }
        guard !name.isEmpty, scalars[position - 1] == ">" else {
            throw PatternSyntaxError("invalid named capture")
        }
        return String(name)
    }

    /// Reads the name in `\p{name}` or `\pN`.
    mutating func takeClassName() throws(PatternSyntaxError) -> String {
        guard let first = next() else { throw PatternSyntaxError("invalid character class range") }
        guard first == "{" else { return String(first) }
        var name = String.UnicodeScalarView()
        while let scalar = next() {
            if scalar == "}" { return String(name) }
            name.append(scalar)
        }
        throw PatternSyntaxError("invalid character class range")
    }

    /// Reads the name in `[:name:]` within a bracketed class.
    mutating func takeBracketName() -> String? {
        let start = position
        guard skip("[:") else { return nil }
        var name = String.UnicodeScalarView()
        while let scalar = peek, scalar == "^" || ("a"..."z").contains(scalar) {
            name.append(scalar)
            position += 1
        }
        if skip(":]") { return String(name) }
        position = start
        return nil
    }
}
