/// A cursor over untrusted JSON. Every read is bounds-checked and throws `DataError` with the
/// position. Leading zeros are allowed, as in Connect's JSON converter.
package struct JSONReader: ~Escapable {
    /// Maximum nesting depth of arrays and objects, as in Jackson, which Java's converter uses.
    package static let maxDepth = 1000

    private static let nullWord = Array("null".utf8)
    private static let trueWord = Array("true".utf8)
    private static let falseWord = Array("false".utf8)

    /// The whole JSON input, in UTF-8.
    package let bytes: Span<UInt8>
    /// Bytes consumed so far.
    package var position = 0
    /// Whether code that converts objects to maps should preserve the member order.
    package var keepsOrder = false
    @usableFromInline var depth = 0

    /// Creates a cursor at the start of `bytes`.
    @_lifetime(copy bytes)
    package init(_ bytes: Span<UInt8>) { self.bytes = bytes }

    /// Returns an error at the current position.
    package func failure(_ problem: String) -> DataError {
        DataError("invalid JSON at byte \(position): \(problem)")
    }

    @usableFromInline func unexpected(_ expected: String) -> DataError {
        guard position < bytes.count else {
            return failure("expected \(expected), found the end of the input")
        }
        let found = Unicode.Scalar(bytes[position]).escaped(asASCII: true)
        return failure("expected \(expected), found '\(found)'")
    }

    /// Skips whitespace and returns the next byte without consuming it, or 0 at the end.
    @inlinable package mutating func peek() -> UInt8 {
        while position < bytes.count {
            let byte = bytes[position]
            guard byte <= 0x20, byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09 else {
                return byte
            }
            position += 1
        }
        return 0
    }

    /// Throws unless only whitespace remains.
    package mutating func end() throws(DataError) {
        if peek() != 0 || position < bytes.count { throw unexpected("the end of the input") }
    }

    /// Consumes a punctuation character, or throws if another byte is next.
    @inlinable package mutating func expect(_ character: UInt8) throws(DataError) {
        guard peek() == character, position < bytes.count else {
            throw unexpected("'\(Unicode.Scalar(character))'")
        }
        position += 1
    }

    /// Consumes the opening bracket of an array or object. Throws if the nesting exceeds
    /// `maxDepth`.
    @inlinable package mutating func open(_ bracket: UInt8) throws(DataError) {
        try expect(bracket)
        depth += 1
        if depth > Self.maxDepth {
            throw failure("arrays and objects are nested deeper than \(Self.maxDepth) levels")
        }
    }

    /// Returns whether another element or member follows. Consumes the comma before it, or the
    /// closing bracket.
    @inlinable package mutating func next(until bracket: UInt8, isFirst: inout Bool)
        throws(DataError) -> Bool
    {
        let character = peek()
        if character == bracket {
            position += 1
            depth -= 1
            return false
        }
        if isFirst {
            isFirst = false
            return true
        }
        guard character == .comma else { throw unexpected("',' or '\(Unicode.Scalar(bracket))'") }
        position += 1
        return true
    }

    /// Reads a member's name and the colon after it.
    package mutating func name() throws(DataError) -> String {
        let name = try string()
        try expect(.colon)
        return name
    }

    /// Consumes `null` if it is next.
    package mutating func null() -> Bool { peek() == UInt8(ascii: "n") && take(Self.nullWord) }

    /// Reads `true` or `false`.
    package mutating func boolean() throws(DataError) -> Bool {
        _ = peek()
        if take(Self.trueWord) { return true }
        if take(Self.falseWord) { return false }
        throw unexpected("a boolean")
    }

    private mutating func take(_ word: [UInt8]) -> Bool {
        guard starts(with: word) else { return false }
        position += word.count
        return true
    }

    /// Returns whether the remaining input starts with these bytes.
    package func starts(with other: [UInt8]) -> Bool {
        guard other.count <= bytes.count - position else { return false }
        for index in other.indices where bytes[position + index] != other[index] { return false }
        return true
    }

    /// Consumes a value of any kind.
    package mutating func skip() throws(DataError) {
        switch peek() {
        case .brace:
            try open(.brace)
            var isFirst = true
            while try next(until: .closingBrace, isFirst: &isFirst) {
                _ = try name()
                try skip()
            }
        case .bracket:
            try open(.bracket)
            var isFirst = true
            while try next(until: .closingBracket, isFirst: &isFirst) { try skip() }
        case .quote: _ = try string()
        case UInt8(ascii: "n"): if !null() { throw unexpected("a value") }
        case UInt8(ascii: "t"), UInt8(ascii: "f"): _ = try boolean()
        default: _ = try number()
        }
    }
}

// MARK: Strings

extension JSONReader {
    /// Reads a string and resolves its escapes.
    package mutating func string() throws(DataError) -> String {
        guard peek() == .quote else { throw unexpected("a string") }
        position += 1
        let start = position
        try scan()
        if bytes[position] == .quote {
            position += 1
            return try text(start..<position - 1)
        }
        var content = bytes.extracting(start..<position).copied
        while bytes[position] != .quote {
            position += 1
            try escape(into: &content)
            let start = position
            try scan()
            for index in start..<position { content.append(bytes[index]) }
        }
        position += 1
        guard let text = String(validating: content, as: UTF8.self) else {
            throw failure("a string is not valid UTF-8")
        }
        return text
    }

    /// Advances to the next quote or backslash.
    private mutating func scan() throws(DataError) {
        while position < bytes.count {
            let byte = bytes[position]
            if byte == .quote || byte == .backslash { return }
            if byte < 0x20 { throw failure("a control character in a string is not escaped") }
            position += 1
        }
        throw failure("a string has no closing quote")
    }

    private func text(_ range: Range<Int>) throws(DataError) -> String {
        do { return String(copying: try UTF8Span(validating: bytes.extracting(range))) } catch {
            throw failure("a string is not valid UTF-8")
        }
    }

    /// Reads the escape sequence after a backslash.
    private mutating func escape(into content: inout [UInt8]) throws(DataError) {
        guard position < bytes.count else { throw failure("a string has no closing quote") }
        let byte = bytes[position]
        position += 1
        switch byte {
        case .quote, .backslash, UInt8(ascii: "/"): content.append(byte)
        case UInt8(ascii: "b"): content.append(0x08)
        case UInt8(ascii: "t"): content.append(0x09)
        case UInt8(ascii: "n"): content.append(0x0a)
        case UInt8(ascii: "f"): content.append(0x0c)
        case UInt8(ascii: "r"): content.append(0x0d)
        case UInt8(ascii: "u"): content += Character(try scalar()).utf8
        default:
            throw failure(
                "unknown escape sequence '\\\(Unicode.Scalar(byte).escaped(asASCII: true))'")
        }
    }

    /// Reads a `\u` escape or a surrogate pair of them. A lone surrogate becomes U+FFFD.
    private mutating func scalar() throws(DataError) -> Unicode.Scalar {
        let first = try unit()
        if let scalar = Unicode.Scalar(first) { return scalar }
        let isPair =
            first < 0xdc00 && position + 6 <= bytes.count && bytes[position] == .backslash
            && bytes[position + 1] == UInt8(ascii: "u")
        guard isPair else { return "\u{fffd}" }
        let start = position
        position += 2
        let second = try unit()
        guard (0xdc00...0xdfff).contains(second) else {
            position = start
            return "\u{fffd}"
        }
        return Unicode.Scalar(0x10000 + (first - 0xd800) << 10 + (second - 0xdc00)) ?? "\u{fffd}"
    }

    /// Reads the four hexadecimal digits of a `\u` escape as a UTF-16 code unit.
    private mutating func unit() throws(DataError) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<4 {
            let digit = position < bytes.count ? Hex.value(of: bytes[position]) : nil
            guard let digit else {
                throw failure("'\\u' must be followed by four hexadecimal digits")
            }
            value = value << 4 | UInt32(digit)
            position += 1
        }
        return value
    }
}

/// The punctuation of JSON.
extension UInt8 {
    @inlinable package static var quote: UInt8 { UInt8(ascii: "\"") }
    @inlinable package static var backslash: UInt8 { UInt8(ascii: "\\") }
    @inlinable package static var comma: UInt8 { UInt8(ascii: ",") }
    @inlinable package static var colon: UInt8 { UInt8(ascii: ":") }
    @inlinable package static var brace: UInt8 { UInt8(ascii: "{") }
    @inlinable package static var closingBrace: UInt8 { UInt8(ascii: "}") }
    @inlinable package static var bracket: UInt8 { UInt8(ascii: "[") }
    @inlinable package static var closingBracket: UInt8 { UInt8(ascii: "]") }
}

extension Span<UInt8> {
    /// The bytes as an array.
    package var copied: [UInt8] {
        // The buffer is only read while it is valid.
        unsafe withUnsafeBufferPointer { unsafe Array($0) }
    }
}
