import KafkaText

/// Splits JAAS configuration into tokens, and parses its login modules.
struct JAASTokenizer {
    enum Dialect {
        /// A login configuration file, split as Java's `StreamTokenizer` does.
        case file
        /// `sasl.jaas.config`. It has no comments, strings may use single quotes and span lines, a
        /// backslash only quotes the next character, and a word may contain any punctuation.
        case property
    }

    enum Token: Equatable {
        /// A word, or a quoted string.
        case text(String)
        case symbol(Unicode.Scalar)
        case end
    }

    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}",
    ]

    private let dialect: Dialect
    private var rest: ArraySlice<Unicode.Scalar>
    private var line = 1
    private var lookahead: Token?

    init(_ text: String, _ dialect: Dialect) {
        self.dialect = dialect
        rest = Array(text.unicodeScalars)[...]
    }

    /// Consumes a login module up to its semicolon: `CLASS FLAG NAME=VALUE …;`.
    ///
    /// - Parameter expand: replaces the properties in a value; returns nil if one is not set.
    mutating func module(
        expand: (String) -> String? = { $0 }
    ) throws(DataError) -> (String, JAASFile.ControlFlag, [(name: String, value: String)]) {
        let className = try text("the class of a login module")
        guard let flag = JAASFile.ControlFlag(rawValue: try text("a control flag").lowercased())
        else { throw error("expected required, requisite, sufficient or optional") }
        var options: [(name: String, value: String)] = []
        while !(try take(.symbol(";"))) {
            let name = try text("an option or ';'")
            try expect("=")
            guard
                let value = expand(
                    try text("an option value (quote it unless it is a single word)"))
            else { throw error("an option uses a ${property} that KAFKA_OPTS does not set") }
            options.append((name, value))
        }
        return (className, flag, options)
    }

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
        if first == "\"" || (first == "'" && dialect == .property) { return .text(quoted(first)) }
        guard startsWord(first) else { return .symbol(first) }
        let tail = rest.prefix { startsWord($0) || "0123456789.-".unicodeScalars.contains($0) }
        rest.removeFirst(tail.count)
        return .text(String(String.UnicodeScalarView([first] + tail)))
    }

    private func startsWord(_ scalar: Unicode.Scalar) -> Bool {
        guard dialect == .file else {
            return !scalar.properties.isWhitespace && !"=;\"'".unicodeScalars.contains(scalar)
        }
        return switch scalar {
        case "a"..."z", "A"..."Z", "$", "_", "*", "\u{A0}"...: true
        default: false
        }
    }

    private mutating func skipWhitespaceAndComments() throws(DataError) {
        guard dialect == .file else {
            rest = rest.drop { $0.properties.isWhitespace }
            return
        }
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

    /// Reads up to the closing quote or, in a file, the end of the line.
    private mutating func quoted(_ quote: Unicode.Scalar) -> String {
        var text = String.UnicodeScalarView()
        while let scalar = rest.first, dialect == .property || (scalar != "\n" && scalar != "\r") {
            rest.removeFirst()
            if scalar == quote { break }
            text.append(scalar == "\\" ? escaped() : scalar)
        }
        return String(text)
    }

    private mutating func escaped() -> Unicode.Scalar {
        guard let first = rest.first else { return "\\" }
        guard dialect == .file else { return rest.removeFirst() }
        let digits = rest.prefix(first <= "3" ? 3 : 2).prefix { ("0"..."7").contains($0) }
        rest.removeFirst(max(1, digits.count))
        if digits.isEmpty { return Self.escapes[first] ?? first }
        return Unicode.Scalar(UInt8(digits.reduce(0) { $0 * 8 + $1.value - 48 }))
    }
}
