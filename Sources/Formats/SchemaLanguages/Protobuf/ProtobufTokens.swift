import KafkaText

/// Splits a `.proto` file into words, numbers, strings and punctuation.
struct ProtobufTokens {
    enum Token: Equatable {
        case word(String)
        case number(String)
        case string([UInt8])
        case symbol(UInt8)
        case end

        /// The token's description for messages.
        var name: String {
            switch self {
            case .word(let text), .number(let text): "'\(text)'"
            case .string(let bytes): "\"\(String(decoding: bytes, as: UTF8.self))\""
            case .symbol(let byte): "'\(Unicode.Scalar(byte))'"
            case .end: "the end of the file"
            }
        }
    }

    private let bytes: [UInt8]
    private var position = 0
    /// The next unconsumed token.
    private(set) var next = Token.end
    private var nextStart = 0

    init(_ text: String) throws(DataError) {
        bytes = Array(text.utf8)
        if bytes.starts(with: "\u{feff}".utf8) { position = 3 }
        try advance()
    }

    /// Returns an error at the next token, with its one-based line and column.
    func error(_ reason: String) -> DataError {
        let before = bytes[..<min(nextStart, bytes.count)]
        let line = before.count { $0 == 0x0a } + 1
        let column = before.count - (before.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0) + 1
        return DataError("line \(line), column \(column): \(reason)")
    }

    func expected(_ what: String) -> DataError { error("expected \(what), found \(next.name)") }

    /// Consumes the next token.
    @discardableResult mutating func take() throws(DataError) -> Token {
        let token = next
        try advance()
        return token
    }

    /// Consumes a punctuation character if it is next.
    mutating func take(_ symbol: Unicode.Scalar) throws(DataError) -> Bool {
        guard next == .symbol(UInt8(ascii: symbol)) else { return false }
        try advance()
        return true
    }

    mutating func expect(_ symbol: Unicode.Scalar) throws(DataError) {
        guard try take(symbol) else { throw expected("'\(symbol)'") }
    }

    /// Consumes a word if it is next.
    mutating func take(word: String) throws(DataError) -> Bool {
        guard next == .word(word) else { return false }
        try advance()
        return true
    }

    /// Consumes a name, which may contain dots.
    mutating func word(_ what: String) throws(DataError) -> String {
        guard case .word(let text) = next else { throw expected(what) }
        try advance()
        return text
    }

    /// Consumes a name that may have whitespace or comments around its dots.
    mutating func fullName(_ what: String) throws(DataError) -> String {
        try fullName(startingWith: try word(what))
    }

    /// Consumes the rest of a name whose first word has been consumed.
    mutating func fullName(startingWith first: String) throws(DataError) -> String {
        let dot = UInt8(ascii: ".")
        var name = first
        while case .word(let more) = next, name.utf8.last == dot || more.utf8.first == dot {
            name += more
            try advance()
        }
        return name
    }

    /// Consumes a string, concatenating adjacent literals.
    mutating func literal() throws(DataError) -> [UInt8] {
        guard case .string(var bytes) = next else { throw expected("a string") }
        try advance()
        while case .string(let more) = next {
            bytes += more
            try advance()
        }
        return bytes
    }

    /// Consumes a string. Invalid UTF-8 becomes U+FFFD.
    mutating func string() throws(DataError) -> String {
        String(decoding: try literal(), as: UTF8.self)
    }

    /// Consumes a decimal, octal or hexadecimal integer in C notation.
    mutating func integer(_ what: String) throws(DataError) -> Int {
        let isNegative = try take("-")
        guard case .number(let text) = next, let value: Int = Self.integer(text) else {
            throw expected(what)
        }
        try advance()
        return isNegative ? -value : value
    }

    /// Parses an unsigned decimal, octal or hexadecimal literal.
    static func integer<Value: FixedWidthInteger>(_ text: String) -> Value? {
        if text.hasPrefix("0x") || text.hasPrefix("0X") {
            return Value(text.dropFirst(2), radix: 16)
        }
        if text.count > 1, text.hasPrefix("0"), let value = Value(text, radix: 8) { return value }
        return Value(text)
    }

    // MARK: Characters

    private mutating func advance() throws(DataError) {
        try skipBlanks()
        nextStart = position
        guard position < bytes.count else {
            next = .end
            return
        }
        let byte = bytes[position]
        if Self.isDigit(byte) || byte == UInt8(ascii: ".") && isDigit(at: position + 1) {
            next = .number(takeNumber())
        } else if Self.isWord(byte) || byte == UInt8(ascii: ".") {
            next = .word(takeWhile { Self.isWord($0) || Self.isDigit($0) || $0 == 0x2e })
        } else if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") {
            next = .string(try takeString(until: byte))
        } else {
            position += 1
            next = .symbol(byte)
        }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
    private static func isWord(_ byte: UInt8) -> Bool {
        (0x61...0x7a).contains(byte | 0x20) || byte == UInt8(ascii: "_")
    }
    private func isDigit(at index: Int) -> Bool {
        index < bytes.count && Self.isDigit(bytes[index])
    }

    private mutating func takeWhile(_ belongs: (UInt8) -> Bool) -> String {
        let start = position
        while position < bytes.count, belongs(bytes[position]) { position += 1 }
        return String(decoding: bytes[start..<position], as: UTF8.self)
    }

    private mutating func takeNumber() -> String {
        var last: UInt8 = 0
        return takeWhile { byte in
            defer { last = byte }
            let isSign = byte == UInt8(ascii: "-") || byte == UInt8(ascii: "+")
            return isSign
                ? last | 0x20 == UInt8(ascii: "e")
                : Self.isDigit(byte) || Self.isWord(byte) || byte == UInt8(ascii: ".")
        }
    }

    private mutating func skipBlanks() throws(DataError) {
        while position < bytes.count {
            let byte = bytes[position]
            if byte <= 0x20 {
                position += 1
            } else if byte == UInt8(ascii: "/"), position + 1 < bytes.count,
                bytes[position + 1] == UInt8(ascii: "/")
            {
                while position < bytes.count, bytes[position] != 0x0a { position += 1 }
            } else if byte == UInt8(ascii: "/"), position + 1 < bytes.count,
                bytes[position + 1] == UInt8(ascii: "*")
            {
                nextStart = position
                position += 2
                while position + 1 < bytes.count,
                    bytes[position] != UInt8(ascii: "*") || bytes[position + 1] != byte
                { position += 1 }
                guard position + 1 < bytes.count else { throw error("a comment is not closed") }
                position += 2
            } else {
                return
            }
        }
    }

    private mutating func takeString(until quote: UInt8) throws(DataError) -> [UInt8] {
        position += 1
        var content: [UInt8] = []
        while position < bytes.count, bytes[position] != quote, bytes[position] != 0x0a {
            let byte = bytes[position]
            position += 1
            if byte == UInt8(ascii: "\\"), position < bytes.count {
                takeEscape(into: &content)
            } else {
                content.append(byte)
            }
        }
        guard position < bytes.count, bytes[position] == quote else {
            throw error("a string has no closing quote")
        }
        position += 1
        return content
    }

    private mutating func takeEscape(into content: inout [UInt8]) {
        let byte = bytes[position]
        position += 1
        switch byte {
        case UInt8(ascii: "n"): content.append(0x0a)
        case UInt8(ascii: "t"): content.append(0x09)
        case UInt8(ascii: "r"): content.append(0x0d)
        case UInt8(ascii: "a"): content.append(0x07)
        case UInt8(ascii: "b"): content.append(0x08)
        case UInt8(ascii: "f"): content.append(0x0c)
        case UInt8(ascii: "v"): content.append(0x0b)
        case UInt8(ascii: "x"), UInt8(ascii: "X"):
            content.append(UInt8(truncatingIfNeeded: takeCode(radix: 16, digits: 2)))
        case UInt8(ascii: "u"), UInt8(ascii: "U"):
            var code = takeCode(radix: 16, digits: byte == UInt8(ascii: "u") ? 4 : 8)
            if (0xd800...0xdbff).contains(code), bytes[position...].starts(with: "\\u".utf8) {
                position += 2
                code = 0x10000 + (code & 0x3ff) << 10 + takeCode(radix: 16, digits: 4) & 0x3ff
            }
            content += String(Unicode.Scalar(UInt32(code)) ?? "\u{fffd}").utf8
        case 0x30...0x37:
            position -= 1
            content.append(UInt8(truncatingIfNeeded: takeCode(radix: 8, digits: 3)))
        default: content.append(byte)
        }
    }

    private mutating func takeCode(radix: Int, digits: Int) -> Int {
        var value = 0
        for _ in 0..<digits {
            guard position < bytes.count,
                let digit = Hex.value(of: bytes[position]).map(Int.init), digit < radix
            else { break }
            value = value * radix + digit
            position += 1
        }
        return value
    }
}
