import KafkaText

/// The classification of DDL for copied tables (ADR 86). Only clauses that are known to keep the
/// stored values are accepted, so an unknown one costs a copy and never a wrong row.
extension SchemaChange {
    /// Returns whether the change leaves all rows as they are, apart from dropped columns and from
    /// added columns that are null.
    ///
    /// - Parameter old: the table's definition before the change.
    package func keepsRows(of old: TableDefinition, dialect: SQLDialect) -> Bool {
        guard kind == .alter, previous == nil, let new = definition, new.key == old.key else {
            return false
        }
        var tokens = SQLTokens(statement, dialect)
        guard tokens.take("ALTER", "TABLE") || tokens.take("ALTER", "ONLINE", "TABLE") else {
            return false
        }
        tokens.take("IF", "EXISTS")
        guard (try? tokens.tableName()) != nil else { return false }
        if tokens.take("WAIT") { tokens.next() } else { tokens.take("NOWAIT") }
        while !tokens.isAtEnd {
            guard tokens.clauseKeepsRows(of: old), tokens.isAtEnd || tokens.take(",") else {
                return false
            }
        }
        return new.columns.allSatisfy { column in
            old.index(of: column.name).map { column.keepsValues(of: old.columns[$0]) }
                ?? column.isOptional
        }
    }

    /// Returns whether the statement moves rows between its own table and one with this name.
    package func exchangesRows(with name: String) -> Bool {
        ["EXCHANGE", "CONVERT"].contains(where: statement.hasIdentifier)
            && statement.hasIdentifier("PARTITION") && statement.hasIdentifier(name)
    }
}

extension ColumnDefinition {
    fileprivate func keepsValues(of old: ColumnDefinition) -> Bool {
        let isLonger = kind == .varchar && length ?? 0 > old.length ?? 0
        return name.hasSameBytes(as: old.name) && kind == old.kind && isUnsigned == old.isUnsigned
            && (typeName == old.typeName || kind != .text && kind != .blob)
            && charset == old.charset && scale == old.scale && members == old.members
            && (length == old.length || isLonger) && (isOptional || !old.isOptional)
    }
}

extension SQLTokens {
    /// The words with which a column's declaration gives existing rows new values.
    private static let generating = ["AS", "GENERATED", "AUTO_INCREMENT", "SERIAL"]

    /// Reads one clause of ALTER TABLE, or stops within it if it may change rows.
    fileprivate mutating func clauseKeepsRows(of old: TableDefinition) -> Bool {
        let verb = next()?.keyword
        switch verb {
        case "ADD" where keyword == "PARTITION": next()
        case "ADD" where isAtConstraint, "DROP" where isAtConstraint: break
        case "ADD": return addedColumnIsNull(in: old)
        case "DROP": guard keyword != "PARTITION", keyword != "SYSTEM" else { return false }
        case "MODIFY", "CHANGE": return modifiedColumnStays(in: old, renames: verb == "CHANGE")
        case "RENAME": guard take(anyOf: "INDEX", "KEY") != nil else { return false }
        case "ALTER" where isAtConstraint: break
        case "ALTER": guard existingColumn(of: old) != nil else { return false }
        case "ALGORITHM", "LOCK", "COMMENT", "AUTO_INCREMENT", "FORCE": break
        default: return false
        }
        return !words().contains { ["PARTITION", "ENGINE", "PRIMARY"].contains($0) }
    }

    private mutating func addedColumnIsNull(in old: TableDefinition) -> Bool {
        take("COLUMN")
        take("IF", "NOT", "EXISTS")
        guard keyword != "SYSTEM", let name = try? columnName(), old.index(of: name) == nil else {
            return false
        }
        let words = words()
        let hasDefault = zip(words, words.dropFirst() + [""]).contains {
            $0 == "DEFAULT" && $1 != "NULL"
        }
        // Without explicit_defaults_for_timestamp, such a column gets the current time.
        let isImplicit = words.first == "TIMESTAMP" && !words.contains("NULL")
        return !hasDefault && !isImplicit && !words.contains("PARTITION")
            && !words.contains(where: Self.generating.contains)
    }

    /// Reads a column's name. Returns nil for one that the statement has added, because a later
    /// clause can give it a default that existing rows get.
    private mutating func existingColumn(of old: TableDefinition) -> String? {
        take("COLUMN")
        take("IF", "EXISTS")
        return (try? columnName()).flatMap { old.index(of: $0) == nil ? nil : $0 }
    }

    private mutating func modifiedColumnStays(in old: TableDefinition, renames: Bool) -> Bool {
        guard let name = existingColumn(of: old) else { return false }
        if renames, (try? columnName())?.hasSameBytes(as: name) != true { return false }
        let words = words()
        return words.first != "TIMESTAMP" && !words.contains("PARTITION")
            && !words.contains(where: Self.generating.contains)
    }

    /// Reads the rest of a clause, and returns its keywords outside of parentheses.
    private mutating func words() -> [String] {
        var words: [String] = []
        while !isAtSeparator {
            words.append(keyword)
            skip()
        }
        return words
    }
}
