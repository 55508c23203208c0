/// A column definition, with the keys that it declares.
struct ParsedColumn {
    /// The column's position in ALTER TABLE.
    enum Position { case first, after(String) }

    var column: ColumnDefinition
    var isPrimary = false
    var isUnique = false
    var position: Position?
}

/// A key that can become the key of records.
struct ParsedKey {
    let isPrimary: Bool
    let columns: [String]
}

/// The syntax of the elements of CREATE TABLE and ALTER TABLE. Attributes that affect neither the
/// stored values nor the records are skipped.
extension SQLTokens {
    /// The value that stands for CURRENT_TIMESTAMP in defaults, as in Debezium.
    private static let now = "1970-01-01 00:00:00"

    /// Reads a column's name, which may be qualified.
    mutating func columnName() throws(DDLError) -> String {
        var last = try name()
        while take(".") { last = try name() }
        return last
    }

    /// Reads a column's type and attributes.
    mutating func column(named name: String) throws(DDLError) -> ParsedColumn {
        var parsed = ParsedColumn(column: try type(of: name))
        var isSerial = parsed.column.typeName == "SERIAL"
        if isSerial { parsed.column.typeName = "BIGINT UNSIGNED" }
        var isOptional: Bool?
        while !isAtSeparator, keyword != "PARTITION" {
            if take("NOT", "NULL") {
                isOptional = false
            } else if take("NULL") {
                isOptional = true
            } else if take("SERIAL", "DEFAULT", "VALUE") {
                isSerial = true
            } else {
                try attribute(&parsed)
            }
        }
        if isSerial {
            parsed.isUnique = true
            parsed.column.isGenerated = true
        }
        parsed.column.isOptional = !parsed.isPrimary && (isOptional ?? !isSerial)
        return parsed
    }

    private mutating func attribute(_ parsed: inout ParsedColumn) throws(DDLError) {
        if let charset = try charsetOption(current: parsed.column.charset) {
            if parsed.column.kind?.hasCharset == true { parsed.column.charset = charset }
        } else if take("DEFAULT") {
            parsed.column.defaultExpression = defaultValue()
        } else if take("UNIQUE") {
            take("KEY")
            parsed.isUnique = true
        } else if take("KEY") {
            parsed.isPrimary = true
        } else if take("AUTO_INCREMENT") || take("ON", "UPDATE") {
            parsed.column.isGenerated = true
        } else if take("COMMENT") {
            parsed.column.comment = try name()
        } else if take("FIRST") {
            parsed.position = .first
        } else if take("AFTER") {
            parsed.position = .after(try name())
        } else if take("REFERENCES") {
            _ = try columnName()
            if keyword == "(" { skip() }
            if take("MATCH") { skip() }
            while take("ON", "DELETE") || take("ON", "UPDATE") {
                take(anyOf: "SET", "NO")
                skip()
            }
        } else {
            // These words take an argument that could be mistaken for an attribute.
            take(anyOf: "COLUMN_FORMAT", "STORAGE")
            skip()
        }
    }

    /// Reads CHARACTER SET or COLLATE, and returns the resulting character set.
    ///
    /// - Parameter current: the character set that an earlier option has named.
    mutating func charsetOption(current: String?) throws(DDLError) -> String? {
        let isCollation = take("COLLATE")
        guard isCollation || take("CHARSET") || take("CHARACTER", "SET") || take("CHAR", "SET")
        else { return nil }
        take("=")
        let name = try name().withoutQuotes
        guard isCollation else { return name.uppercased() == "DEFAULT" ? nil : name }
        let charset = name.prefix { $0 != "_" }
        // MariaDB's UCA collations apply to any character set.
        let isGeneric = ["UCA1400", "DEFAULT"].contains(charset.uppercased())
        return current ?? (isGeneric ? nil : String(charset))
    }

    private mutating func type(of name: String) throws(DDLError) -> ColumnDefinition {
        // MariaDB qualifies types whose meaning depends on sql_mode.
        take("MARIADB_SCHEMA", ".")
        guard TypeKind(keyword) != nil, let first = next()?.keyword else {
            throw unexpected("a known type for the column \(name)")
        }
        var words = [first]
        while keyword != "SET", peek(1)?.keyword != "SET",
            let word = take(
                anyOf: "PRECISION", "VARYING", "CHAR", "CHARACTER", "VARCHAR", "VARBINARY")
        {
            words.append(word)
            guard words.count <= 3 else { throw unexpected("the end of the type") }
        }
        var column = ColumnDefinition(name: name, typeName: words.joined(separator: " "))
        if take("(") { try arguments(of: &column) }
        if column.kind == .decimal {
            column.length = column.length ?? 10
            column.scale = column.scale ?? 0
        }
        if column.isNational { column.charset = "utf8" }
        if column.kind == .bit || column.isNational { column.length = column.length ?? 1 }
        try modifiers(of: &column)
        return column
    }

    private mutating func arguments(of column: inout ColumnDefinition) throws(DDLError) {
        if column.kind == .enumeration || column.kind == .set {
            repeat {
                // A character set introducer may precede the string.
                if keyword.hasPrefix("_") || keyword == "N" { next() }
                guard peek()?.kind == .string else { throw unexpected("a string") }
                column.members.append("'\(try name())'")
            } while take(",")
            column.length = column.kind == .set ? 2 * column.members.count - 1 : 1
        } else {
            let length = try number()
            let isTemporal = [.time, .dateTime, .timestamp].contains(column.kind)
            // Debezium reports a length of 0 as 10, its meaning for DECIMAL.
            column.length = length == 0 && !isTemporal ? 10 : length
            if take(",") { column.scale = try number() }
        }
        try expect(")")
    }

    private mutating func number() throws(DDLError) -> Int {
        guard let number = UInt32(keyword) else { throw unexpected("a number") }
        next()
        if take(".") { next() }
        return Int(min(number, UInt32(Int32.max)))
    }

    private mutating func modifiers(of column: inout ColumnDefinition) throws(DDLError) {
        var words: Set<String> = []
        while true {
            if let word = take(
                anyOf: "SIGNED", "UNSIGNED", "ZEROFILL", "BINARY", "ASCII", "UNICODE", "BYTE")
            {
                words.insert(word)
            } else if let charset = try charsetOption(current: column.charset) {
                if column.kind?.hasCharset == true { column.charset = charset }
            } else {
                break
            }
        }
        for (word, charset) in [("ASCII", "latin1"), ("UNICODE", "ucs2"), ("BYTE", "binary")] {
            if words.contains(word) { column.charset = charset }
        }
        if words.contains("ZEROFILL") {
            column.typeName += " UNSIGNED ZEROFILL"
        } else if let word = ["UNSIGNED", "SIGNED", "BINARY"].first(where: words.contains) {
            column.typeName += " " + word
        }
    }

    /// Reads a default. Returns nil for NULL and for expressions.
    mutating func defaultValue() -> String? {
        let sign = take(anyOf: "-", "+") ?? ""
        guard let token = peek(), !isAtSeparator else { return nil }
        let isPrefix = token.kind == .word && peek(1)?.kind == .string
        if isPrefix { next() }
        if var text = peek().flatMap({ $0.kind == .string ? $0.text : nil }) {
            next()
            while let part = peek(), part.kind == .string {
                text += part.text
                next()
            }
            return sign + text
        }
        if token.keyword.hasPrefix("0X") || token.keyword.hasPrefix("0B") {
            next()
            return String(token.text.dropFirst(2))
        }
        if token.keyword == "." || token.keyword.first?.isNumber == true {
            // The lexer splits a number at its point and at the sign of its exponent.
            next()
            while let part = peek(), part.range.lowerBound == end, !isAtSeparator { next() }
            return sign + text(from: token.range.lowerBound, to: end)
        }
        skip()
        if token.kind == .word, keyword == "(" { skip() }
        switch token.keyword {
        case "TRUE", "FALSE": return token.text
        case "CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP": return Self.now
        default: return nil
        }
    }

    /// Whether the next element is a key, an index or a constraint instead of a column.
    var isAtConstraint: Bool {
        mutating get {
            [
                "CONSTRAINT", "PRIMARY", "UNIQUE", "KEY", "INDEX", "FULLTEXT", "SPATIAL", "FOREIGN",
                "CHECK",
            ]
            .contains(keyword)
                || keyword == "PERIOD" && ["FOR", "IF"].contains(peek(1)?.keyword)
                || keyword == "VECTOR" && ["KEY", "INDEX", "("].contains(peek(1)?.keyword)
        }
    }

    /// Reads a constraint. Returns nil unless it is a primary or unique key on columns.
    mutating func constraint() throws(DDLError) -> ParsedKey? {
        if take("CONSTRAINT") {
            take("IF", "NOT", "EXISTS")
            if !["PRIMARY", "UNIQUE", "FOREIGN", "CHECK"].contains(keyword) { skip() }
        }
        defer { skipElement() }
        guard let word = take(anyOf: "PRIMARY", "UNIQUE") else { return nil }
        return try keyColumns().map { ParsedKey(isPrimary: word == "PRIMARY", columns: $0) }
    }

    /// Reads the next list of key parts. Returns nil if a part is an expression.
    mutating func keyColumns() throws(DDLError) -> [String]? {
        while !isAtSeparator, keyword != "(" { next() }
        try expect("(")
        var names: [String] = []
        var hasExpression = false
        repeat {
            if keyword == "(" { hasExpression = true } else { names.append(try name()) }
            // MariaDB's `period WITHOUT OVERLAPS` is not a column either.
            if keyword == "WITHOUT" { _ = names.popLast() }
            skipElement()
            guard names.count <= 64 else { throw DDLError("a key has more than 64 columns") }
        } while take(",")
        try expect(")")
        return hasExpression ? nil : names
    }

    /// Reads a table option and applies it. Returns false if the next token does not start an
    /// option that records depend on.
    mutating func tableOption(_ table: inout TableDefinition, charset: inout String?)
        throws(DDLError) -> Bool
    {
        let start = self.start
        if let name = try charsetOption(current: charset) {
            charset = name
            table.charset = name
        } else if take("COMMENT") {
            take("=")
            table.comment = try name()
        } else if take("SYSTEM", "VERSIONING") {
            throw DDLError("system-versioned tables are not supported")
        }
        return self.start > start
    }
}

extension TableDefinition {
    /// Makes a key the key of records if it is the primary key, or if there is none yet and its
    /// columns are required. Returns whether the key was considered.
    @discardableResult mutating func add(_ parsed: ParsedKey) throws(DDLError) -> Bool {
        guard parsed.isPrimary || key.isEmpty else { return false }
        var indexes: [Int] = []
        for name in parsed.columns {
            guard let index = index(of: name) else { throw DDLError("unknown key column \(name)") }
            if parsed.isPrimary { columns[index].isOptional = false }
            indexes.append(index)
        }
        if indexes.allSatisfy({ !columns[$0].isOptional }) {
            key = indexes.map { columns[$0].name }
        }
        return true
    }

    /// Inserts a column at its position, or at the end.
    mutating func insert(_ parsed: ParsedColumn) throws(DDLError) {
        guard columns.count < Self.maxColumns else {
            throw DDLError("a table has more than \(Self.maxColumns) columns")
        }
        switch parsed.position {
        case .first: columns.insert(parsed.column, at: 0)
        case .after(let name):
            guard let index = index(of: name) else { throw DDLError("unknown column \(name)") }
            columns.insert(parsed.column, at: index + 1)
        case nil: columns.append(parsed.column)
        }
    }
}
