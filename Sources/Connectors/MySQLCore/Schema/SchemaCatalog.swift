import KafkaText

/// One effect of a statement, which becomes one record of the schema history.
package struct SchemaChange: Sendable, Equatable {
    /// The kind of effect.
    package enum Kind: Sendable, Equatable {
        case create, alter, drop, truncate
        /// A statement about a database.
        case database
        /// ALTER DATABASE, which Debezium reports under the session's default database.
        case databaseOptions
        /// A statement that changes no known table.
        case other
        /// A statement that could not be interpreted. The table's definition is no longer known.
        case failed(DDLError)
    }

    package let kind: Kind
    package let database: String
    /// The statement, or its part for this table.
    package let statement: String
    package var table: TableID?
    /// The table's name before it was renamed.
    package var previous: TableID?
    /// The table after the change.
    package var definition: TableDefinition?
}

extension SchemaChange {
    /// Creates a change whose result was read from the server instead of derived from `statement`.
    package init(_ kind: Kind, of table: TableID, to definition: TableDefinition, statement: String)
    {
        self.init(
            kind: kind, database: table.database, statement: statement, table: table,
            definition: definition)
    }
}

/// The definitions of a server's tables at one position of its binlog (ADR 42).
package struct SchemaCatalog: Sendable {
    /// Whether the server ignores the case of database and table names (`lower_case_table_names`).
    package let foldsCase: Bool
    /// The default character set of new databases.
    package var serverCharset: String?
    private var tables: [TableID: TableDefinition] = [:]
    private var databaseCharsets: UTF8Dictionary<String> = [:]

    package init(foldsCase: Bool = false) { self.foldsCase = foldsCase }

    /// The definition of a table; nil if it is not known.
    package subscript(table: TableID) -> TableDefinition? {
        get { tables[folded(table)] }
        set { tables[folded(table)] = newValue }
    }

    /// The known tables, sorted by name.
    package var tableIDs: [TableID] {
        tables.keys.sorted { $0.description.utf8.lexicographicallyPrecedes($1.description.utf8) }
    }

    /// Applies a statement and returns its effects, which are none for statements that Debezium
    /// does not record.
    ///
    /// - Parameter database: the session's default database.
    package mutating func apply(
        _ statement: String, database: String, dialect: SQLDialect = SQLDialect()
    ) -> [SchemaChange] {
        var parser = StatementParser(statement, database: database, dialect: dialect)
        return parser.apply(to: &self)
    }

    /// Returns the default character set of new tables in a database.
    func charset(of database: String) -> String? {
        databaseCharsets[folded(database)] ?? serverCharset
    }

    func hasDatabase(_ database: String) -> Bool { databaseCharsets[folded(database)] != nil }

    mutating func setCharset(_ charset: String?, of database: String) {
        databaseCharsets[folded(database)] = charset
    }

    mutating func dropDatabase(_ database: String) {
        let name = folded(database)
        databaseCharsets[name] = nil
        for table in tables.keys where table.database.hasSameBytes(as: name) { tables[table] = nil }
    }

    private func folded(_ name: String) -> String { foldsCase ? name.lowercased() : name }

    /// Returns a name as row events and snapshots spell it.
    package func folded(_ table: TableID) -> TableID {
        foldsCase ? TableID(database: folded(table.database), name: folded(table.name)) : table
    }
}

/// The role of a logged statement in its transaction.
package enum StatementKind: Sendable, Equatable {
    case begin, commit
    /// ROLLBACK, ROLLBACK TO SAVEPOINT or XA ROLLBACK. Row events before it were undone, unless
    /// their tables are not transactional.
    case rollback(endsTransaction: Bool)
    /// A savepoint, or a step of an XA transaction.
    case control
    /// A change of rows that was logged as a statement, with the names that may be its tables.
    case dataChange([TableID])
    case definition

    /// The maximum number of names that `dataChange` reports.
    private static let maxNames = 1000

    /// Classifies a statement.
    package init(_ statement: String, database: String, dialect: SQLDialect) {
        var tokens = SQLTokens(statement, dialect)
        tokens.skipStatementSettings()
        switch tokens.next()?.keyword {
        case "BEGIN": self = .begin
        case "COMMIT": self = .commit
        case "ROLLBACK": self = .rollback(endsTransaction: tokens.isAtEnd)
        case "SAVEPOINT", "RELEASE": self = .control
        case "XA" where tokens.keyword == "START": self = .begin
        case "XA" where tokens.keyword == "ROLLBACK": self = .rollback(endsTransaction: true)
        case "XA": self = tokens.keyword == "COMMIT" ? .commit : .control
        case "INSERT", "REPLACE":
            self = .dataChange(
                Self.names(&tokens, database, until: ["(", "SELECT", "VALUES", "SET"]))
        case "UPDATE": self = .dataChange(Self.names(&tokens, database, until: ["SET"]))
        case "DELETE", "LOAD", "WITH", "SELECT", "DO", "CALL":
            self = .dataChange(Self.names(&tokens, database, until: ["WHERE"]))
        default: self = .definition
        }
    }

    /// Returns the table if the statement is the DELETE with which MySQL 5.7 reports that a restart
    /// has emptied a MEMORY table. A client could send the same text.
    package static func emptiedTable(_ statement: String) -> TableID? {
        var tokens = SQLTokens(statement, SQLDialect())
        guard tokens.take("DELETE", "FROM"), let name = try? tokens.tableName(), tokens.isAtEnd,
            let table = name.database.map({ TableID(database: $0, name: name.name) })
        else { return nil }
        return statement.utf8.starts(with: "DELETE FROM \(table.quoted)".utf8) ? table : nil
    }

    private static func names(
        _ tokens: inout SQLTokens, _ database: String, until ends: [String]
    ) -> [TableID] {
        var names: [TableID] = []
        while let token = tokens.peek(), !ends.contains(token.keyword), names.count < maxNames {
            guard token.isName, let table = try? tokens.tableName() else {
                tokens.next()
                continue
            }
            names.append(TableID(database: table.database ?? database, name: table.name))
        }
        return names
    }
}

extension SQLTokens {
    /// Skips MariaDB's prefix `SET STATEMENT … FOR`.
    mutating func skipStatementSettings() {
        guard take("SET", "STATEMENT") else { return }
        while !isAtEnd, !take("FOR") { skip() }
    }
}
