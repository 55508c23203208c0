/// The temporary tables of the sessions that log them, which are those without
/// `binlog_format=ROW`. In its session, such a table hides the permanent table with its name.
package struct TemporaryTables: Sendable {
    private struct Entry: Hashable {
        let thread: Int64
        let table: TableID
    }

    /// The number of tables at which all are forgotten. Only a server's crash leaves any behind.
    package static let maxCount = 10_000
    private var entries: Set<Entry> = []

    package init() {}

    /// Returns whether a session has a temporary table with this name.
    package func contains(_ table: TableID, thread: Int64) -> Bool {
        entries.contains(Entry(thread: thread, table: table))
    }

    /// Records a statement if it creates or drops temporary tables.
    package mutating func note(
        _ statement: String, database: String, dialect: SQLDialect, thread: Int64
    ) {
        var tokens = SQLTokens(statement, dialect)
        tokens.skipStatementSettings()
        let verb = tokens.take(anyOf: "CREATE", "DROP")
        tokens.take("OR", "REPLACE")
        guard verb != nil, tokens.take("TEMPORARY", "TABLE") else { return }
        _ = tokens.take("IF", "NOT", "EXISTS") || tokens.take("IF", "EXISTS")
        repeat {
            guard let name = try? tokens.tableName() else { return }
            let table = TableID(database: name.database ?? database, name: name.name)
            if verb == "DROP" { remove(table, thread: thread) } else { add(table, thread: thread) }
        } while tokens.take(",")
    }

    /// Records that a temporary table was renamed.
    package mutating func rename(_ table: TableID, to name: TableID, thread: Int64) {
        remove(table, thread: thread)
        add(name, thread: thread)
    }

    private mutating func add(_ table: TableID, thread: Int64) {
        if entries.count >= Self.maxCount { entries = [] }
        entries.insert(Entry(thread: thread, table: table))
    }

    private mutating func remove(_ table: TableID, thread: Int64) {
        entries.remove(Entry(thread: thread, table: table))
    }
}
