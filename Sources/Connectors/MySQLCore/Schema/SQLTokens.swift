/// The settings of a session that change the meaning of its statements.
package struct SQLDialect: Sendable, Equatable {
    /// The bits of `sql_mode`.
    package var sqlMode: UInt64
    package var isMariaDB: Bool

    package init(sqlMode: UInt64 = 0, isMariaDB: Bool = false) {
        self.sqlMode = sqlMode
        self.isMariaDB = isMariaDB
    }

    /// ANSI_QUOTES: double quotes enclose identifiers instead of strings.
    var quotesNames: Bool { sqlMode & 4 != 0 }
    /// The absence of NO_BACKSLASH_ESCAPES.
    var hasEscapes: Bool { sqlMode & (1 << 20) == 0 }
}

/// A statement that cannot be parsed, or that contradicts the known schema.
package struct DDLError: Error, Equatable, CustomStringConvertible {
    package let description: String
    /// Whether the statement also wrote rows that are not in the binlog.
    package let hidesRows: Bool

    init(_ description: String, hidesRows: Bool = false) {
        self.description = description
        self.hidesRows = hidesRows
    }
}

/// A token of a statement.
struct SQLToken {
    enum Kind { case word, quotedName, string, symbol }

    let kind: Kind
    /// The text without quotes. Strings keep their escapes.
    let text: String
    /// A word in upper case, or a symbol; empty for quoted tokens.
    let keyword: String
    /// The token's bytes in the statement.
    let range: Range<Int>

    var isName: Bool { kind == .word || kind == .quotedName }
}

/// Splits a statement into tokens. It skips comments, except for the content of those that the
/// server executes. An unterminated string or comment extends to the end.
struct SQLLexer {
    private let bytes: [UInt8]
    private let dialect: SQLDialect
    private var index = 0
    private var isInExecutedComment = false

    init(_ bytes: [UInt8], _ dialect: SQLDialect) {
        self.bytes = bytes
        self.dialect = dialect
    }

    mutating func next() -> SQLToken? {
        skipSpace()
        guard index < bytes.count else { return nil }
        let start = index
        let first = bytes[index]
        if "'\"`".utf8.contains(first) { return quoted(first) }
        while index < bytes.count, Self.isWordByte(bytes[index]) { index += 1 }
        let isWord = index > start
        if !isWord { index += 1 }
        let text = String(decoding: bytes[start..<index], as: UTF8.self)
        return SQLToken(
            kind: isWord ? .word : .symbol, text: text, keyword: text.uppercased(),
            range: start..<index)
    }

    private static func isWordByte(_ byte: UInt8) -> Bool {
        byte >= 0x80 || (0x61...0x7a).contains(byte | 0x20) || (0x30...0x39).contains(byte)
            || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "$")
    }

    private mutating func quoted(_ quote: UInt8) -> SQLToken {
        let isName =
            quote == UInt8(ascii: "`") || quote == UInt8(ascii: "\"") && dialect.quotesNames
        let start = index
        var content: [UInt8] = []
        index += 1
        while index < bytes.count {
            let byte = bytes[index]
            index += 1
            let isEscape = byte == UInt8(ascii: "\\") && !isName && dialect.hasEscapes
            if index < bytes.count, isEscape || byte == quote && bytes[index] == quote {
                content += isName ? [byte] : [byte, bytes[index]]
                index += 1
            } else if byte == quote {
                break
            } else if quote == UInt8(ascii: "\""), byte == UInt8(ascii: "'"), !isName {
                // Rewrite the string as if it were in single quotes.
                content += [byte, byte]
            } else {
                content.append(byte)
            }
        }
        return SQLToken(
            kind: isName ? .quotedName : .string, text: String(decoding: content, as: UTF8.self),
            keyword: "", range: start..<index)
    }

    private mutating func skip(_ text: String) -> Bool {
        guard bytes[index...].starts(with: text.utf8) else { return false }
        index += text.utf8.count
        return true
    }

    private mutating func skipSpace() {
        while index < bytes.count {
            let byte = bytes[index]
            if byte <= 0x20 {
                index += 1
            } else if Self.isWordByte(byte) {
                return
            } else if isInExecutedComment, skip("*/") {
                isInExecutedComment = false
            } else if skip("/*!") || dialect.isMariaDB && skip("/*M!") {
                // The server has already disabled the comments for versions above its own.
                isInExecutedComment = true
                let digits = bytes[index...].prefix(6).prefix { (0x30...0x39).contains($0) }
                if digits.count >= 5 { index += digits.count }
            } else if skip("/*") {
                while index < bytes.count, !skip("*/") { index += 1 }
            } else if skip("#") || (bytes.dropFirst(index + 2).first ?? 0) <= 0x20 && skip("--") {
                while index < bytes.count, bytes[index] != UInt8(ascii: "\n") { index += 1 }
            } else {
                return
            }
        }
    }
}

/// A cursor over the tokens of a statement, which it reads on demand.
struct SQLTokens {
    private let bytes: [UInt8]
    private var lexer: SQLLexer
    private var ahead: [SQLToken] = []
    /// The end of the last consumed token.
    private(set) var end = 0

    init(_ statement: String, _ dialect: SQLDialect) {
        bytes = Array(statement.utf8)
        lexer = SQLLexer(bytes, dialect)
    }

    /// The start of the next token.
    var start: Int { mutating get { peek()?.range.lowerBound ?? bytes.count } }
    /// The next token's keyword; empty at the end.
    var keyword: String { mutating get { peek()?.keyword ?? "" } }
    var isAtEnd: Bool { mutating get { peek() == nil || keyword == ";" } }
    /// Whether the next token ends an element of a list.
    var isAtSeparator: Bool { mutating get { isAtEnd || keyword == "," || keyword == ")" } }

    mutating func peek(_ distance: Int = 0) -> SQLToken? {
        while ahead.count <= distance, let token = lexer.next() { ahead.append(token) }
        return distance < ahead.count ? ahead[distance] : nil
    }

    @discardableResult mutating func next() -> SQLToken? {
        guard let token = peek() else { return nil }
        ahead.removeFirst()
        end = token.range.upperBound
        return token
    }

    /// Consumes a sequence of keywords if all of them follow.
    @discardableResult mutating func take(_ keywords: String...) -> Bool {
        for (distance, keyword) in keywords.enumerated() where peek(distance)?.keyword != keyword {
            return false
        }
        for _ in keywords { next() }
        return true
    }

    /// Consumes and returns the next keyword if it is one of `keywords`.
    @discardableResult mutating func take(anyOf keywords: String...) -> String? {
        keywords.contains(keyword) ? next()?.keyword : nil
    }

    mutating func expect(_ keyword: String) throws(DDLError) {
        guard take(keyword) else { throw unexpected(keyword) }
    }

    mutating func unexpected(_ expected: String) -> DDLError {
        DDLError(
            "expected \(expected), got \(peek().map { "'\($0.text.prefix(64))'" } ?? "the end")")
    }

    /// Reads an identifier, or a string in its place.
    mutating func name() throws(DDLError) -> String {
        guard let token = peek(), token.kind != .symbol else { throw unexpected("a name") }
        next()
        return token.text
    }

    /// Skips one token, or a group in parentheses.
    mutating func skip() {
        var depth = 0
        repeat {
            guard let token = next() else { return }
            if token.keyword == "(" { depth += 1 }
            if token.keyword == ")" { depth -= 1 }
        } while depth > 0
    }

    /// Skips to the end of an element of a list.
    mutating func skipElement() { while !isAtSeparator { skip() } }

    /// Returns a part of the statement.
    func text(from start: Int, to end: Int) -> String {
        String(decoding: bytes[start..<max(start, end)], as: UTF8.self)
    }
}

extension String {
    /// The SQL text up to its first semicolon that is not quoted or in a comment.
    package var firstStatement: String {
        var tokens = SQLTokens(self, SQLDialect())
        while !tokens.isAtEnd { tokens.next() }
        return tokens.text(from: 0, to: tokens.start)
    }

    /// Returns whether SQL text has an identifier, in any case, that does not qualify another.
    package func hasIdentifier(_ name: String) -> Bool {
        var tokens = SQLTokens(self, SQLDialect(sqlMode: 4, isMariaDB: true))
        while let token = tokens.next() {
            if token.isName, token.text.lowercased() == name.lowercased(), tokens.keyword != "." {
                return true
            }
        }
        return false
    }

    /// The string without quotation marks, which no name of a character set contains.
    var withoutQuotes: String {
        String(decoding: utf8.filter { !"'\"`".utf8.contains($0) }, as: UTF8.self)
    }
}
