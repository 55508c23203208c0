import KafkaText

/// Splits a string at colons, commas, brackets, braces and quotes. Each is a separate token unless
/// escaped with a backslash.
struct ValueTokens {
    private let text: [UInt8]
    private var position = 0

    init(_ text: String) { self.text = Array(text.utf8) }

    /// Whether only whitespace remains.
    var isAtEnd: Bool { text[position...].allSatisfy { $0 <= 32 } }

    /// Consumes and returns the next token.
    mutating func next() -> String {
        let start = position
        position = end(from: start)
        return String(decoding: text[start..<position], as: UTF8.self)
    }

    /// Consumes the next token if it equals `expected`.
    ///
    /// - Parameter skipsBlanks: whether to allow surrounding whitespace.
    mutating func take(_ expected: String, skipsBlanks: Bool = true) -> Bool {
        var start = position
        while skipsBlanks, start < text.count, text[start] <= 32 { start += 1 }
        let end = end(from: start)
        var last = end
        while last > start, text[last - 1] <= 32 { last -= 1 }
        guard text[start..<last].elementsEqual(expected.utf8) else { return false }
        position = end
        return true
    }

    private func end(from start: Int) -> Int {
        var isEscaped = false
        var index = start
        while index < text.count {
            switch text[index] {
            case .backslash: isEscaped.toggle()
            case .colon, .comma, .brace, .closingBrace, .bracket, .closingBracket, .quote:
                if !isEscaped { return index == start ? index + 1 : index }
                isEscaped = false
            default: isEscaped = false
            }
            index += 1
        }
        return index
    }
}
