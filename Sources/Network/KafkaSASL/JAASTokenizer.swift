import KafkaText

/// Splits JAAS configuration into tokens as Java's `StreamTokenizer` does, and parses its login
/// modules.
struct JAASTokenizer {
    enum Dialect {
        /// A login configuration file. `*` may be part of a word; only double quotes enclose text.
        case file
        /// `sasl.jaas.config`. Single quotes enclose text too.
        case property
        /// `sasl.jaas.config` as Martlet 0.1.0 also accepted it: a word may start with a digit and
        /// contain punctuation, and a string may span lines.
        case lenientProperty
    }

    enum Token: Equatable {
        /// A word, or a quoted string.
        case text(String)
        /// A single-quoted string in a file, which can only name an entry.
        case singleQuoted(String)
        case number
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
    /// - Parameter expand: replaces the properties in a value; returns nil if it cannot.
    mutating func module(
        expand: (String) -> String? = { $0 }
    ) throws(DataError) -> JAASFile.Module {
        let className = try text("the class of a login module")
        guard !className.isEmpty else { throw error("expected the class of a login module") }
        let word = try text("a control flag")
        guard let flag = JAASFile.ControlFlag(rawValue: word.lowercased())
        else { throw error("expected required, requisite, sufficient or optional") }
        var options = UTF8Dictionary<String>()
        while !take(.symbol(";")) {
            let name = try optionName()
            try expect("=")
            let written = try text("an option value (quote it unless it is a single word)")
            guard let value = expand(written) else {
                throw error("an option uses a ${property} that KAFKA_OPTS does not set")
            }
            if let name { options[name] = value }
        }
        return JAASFile.Module(className: className, flag: flag, options: options)
    }

    /// Kafka accepts any token as an option's name in a property, and never reads such an option.
    private mutating func optionName() throws(DataError) -> String? {
        let token = next()
        if case .text(let name) = token { return name }
        guard dialect == .property, token != .end else { throw error("expected an option or ';'") }
        return nil
    }

    /// Returns an error at the current line.
    func error(_ problem: String) -> DataError { DataError("line \(line): \(problem)") }

    /// Consumes the next token if it is `token`, and returns whether it was.
    mutating func take(_ token: Token) -> Bool {
        let found = next()
        if found != token { lookahead = found }
        return found == token
    }

    /// Consumes a symbol, or throws.
    mutating func expect(_ symbol: Unicode.Scalar) throws(DataError) {
        guard take(.symbol(symbol)) else { throw error("expected '\(symbol)'") }
    }

    /// Consumes a word or a quoted string, or throws an error that includes `expected`.
    private mutating func text(_ expected: String) throws(DataError) -> String {
        guard case .text(let text) = next() else { throw error("expected \(expected)") }
        return text
    }

    /// Consumes and returns the next token.
    mutating func next() -> Token {
        if let token = lookahead.take() { return token }
        skipWhitespaceAndComments()
        guard let first = rest.first else { return .end }
        if startsWord(first) {
            let word = rest.prefix { startsWord($0) || Self.isNumeric($0) }
            rest.removeFirst(word.count)
            return .text(String(String.UnicodeScalarView(word)))
        }
        rest.removeFirst()
        if first == "'", dialect == .file { return .singleQuoted(quoted(first)) }
        if first == "\"" || first == "'" { return .text(quoted(first)) }
        guard Self.isNumeric(first) else { return .symbol(first) }
        rest = rest.drop { ("0"..."9").contains($0) }
        if first != ".", rest.first == "." {
            rest = rest.dropFirst().drop { ("0"..."9").contains($0) }
        }
        return .number
    }

    private static func isNumeric(_ scalar: Unicode.Scalar) -> Bool {
        ("0"..."9").contains(scalar) || scalar == "." || scalar == "-"
    }

    private func startsWord(_ scalar: Unicode.Scalar) -> Bool {
        guard dialect != .lenientProperty else {
            return scalar > " " && !"=;\"'".unicodeScalars.contains(scalar)
        }
        return switch scalar {
        case "a"..."z", "A"..."Z", "$", "_", "\u{A0}"...: true
        case "*": dialect == .file
        default: false
        }
    }

    private mutating func skipWhitespaceAndComments() {
        while let first = rest.first {
            if rest.starts(with: ["/", "*"]) {
                let end = rest.dropFirst(2).firstRange(of: ["*", "/"])?.upperBound ?? rest.endIndex
                line += rest[..<end].count { $0 == "\n" }
                rest = rest[end...]
            } else if first == "/", dialect != .lenientProperty || rest.starts(with: ["/", "/"]) {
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
    private mutating func quoted(_ quote: Unicode.Scalar) -> String {
        var text = String.UnicodeScalarView()
        while let scalar = rest.first,
            dialect == .lenientProperty || (scalar != "\n" && scalar != "\r")
        {
            rest.removeFirst()
            if scalar == quote { break }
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
