import KafkaText

/// Splits a JAAS file into tokens, as Java's `StreamTokenizer` does for it.
struct JAASTokenizer {
    /// A unit of the file.
    enum Token: Equatable {
        /// A word, or a string in double quotes.
        case text(String)
        case symbol(Unicode.Scalar)
        case end
    }

    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}",
    ]

    private var rest: ArraySlice<Unicode.Scalar>
    private var line = 1
    private var lookahead: Token?

    /// Starts at the beginning of `text`.
    init(_ text: String) { rest = Array(text.unicodeScalars)[...] }

    /// Returns an error at the current line.
    func error(_ problem: String) -> DataError { DataError("line \(line): \(problem)") }

    /// Consumes the next token if it is `token`, and returns whether it was.
    mutating func take(_ token: Token) throws(DataError) -> Bool {
        let found = try next()
        if found != token { lookahead = found }
        return found == token
    }

    /// Consumes a symbol, or throws.
    mutating func expect(_ symbol: Unicode.Scalar) throws(DataError) {
        guard try take(.symbol(symbol)) else { throw error("expected '\(symbol)'") }
    }

    /// Consumes a word or a quoted string, or throws an error that includes `expected`.
    mutating func text(_ expected: String) throws(DataError) -> String {
        guard case .text(let text) = try next() else { throw error("expected \(expected)") }
        return text
    }

    private mutating func next() throws(DataError) -> Token {
        if let token = lookahead.take() { return token }
        try skipWhitespaceAndComments()
        guard let first = rest.popFirst() else { return .end }
        if first == "\"" { return .text(quoted()) }
        guard Self.startsWord(first) else { return .symbol(first) }
        let tail = rest.prefix { Self.startsWord($0) || "0123456789.-".unicodeScalars.contains($0) }
        rest.removeFirst(tail.count)
        return .text(String(String.UnicodeScalarView([first] + tail)))
    }

    private static func startsWord(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "$", "_", "*", "\u{A0}"...: true
        default: false
        }
    }

    private mutating func skipWhitespaceAndComments() throws(DataError) {
        while let first = rest.first {
            if rest.starts(with: ["/", "*"]) {
                guard let end = rest.dropFirst(2).firstRange(of: ["*", "/"]) else {
                    throw error("a comment is not closed")
                }
                line += rest[..<end.upperBound].count { $0 == "\n" }
                rest = rest[end.upperBound...]
            } else if first == "/" {
                // In Java a single slash starts a comment too.
                rest = rest.drop { $0 != "\n" && $0 != "\r" }
            } else if first <= " " {
                if rest.removeFirst() == "\n" { line += 1 }
            } else {
                return
            }
        }
    }

    /// Reads up to the closing quote or the end of the line.
    private mutating func quoted() -> String {
        var text = String.UnicodeScalarView()
        while let scalar = rest.first, scalar != "\n", scalar != "\r" {
            rest.removeFirst()
            if scalar == "\"" { break }
            text.append(scalar == "\\" ? escaped() : scalar)
        }
        return String(text)
    }

    private mutating func escaped() -> Unicode.Scalar {
        guard let first = rest.first else { return "\\" }
        let digits = rest.prefix(first <= "3" ? 3 : 2).prefix { ("0"..."7").contains($0) }
        rest.removeFirst(max(1, digits.count))
        if digits.isEmpty { return Self.escapes[first] ?? first }
        return Unicode.Scalar(UInt8(digits.reduce(0) { $0 * 8 + $1.value - 48 }))
    }
}
