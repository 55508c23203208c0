/// Applies one DDL statement, which the server has already accepted, to a catalog.
struct StatementParser {
    private let statement: String
    private let database: String
    private var tokens: SQLTokens
    private var start = 0
    /// The table that the statement is about, once its name has been read.
    private var subject: TableID?

    init(_ statement: String, database: String, dialect: SQLDialect) {
        self.statement = statement
        self.database = database
        tokens = SQLTokens(statement, dialect)
    }

    /// Applies the statement. If that fails, removes the table's definition from the catalog, so
    /// that no row is decoded with an outdated one.
    mutating func apply(to catalog: inout SchemaCatalog) -> [SchemaChange] {
        tokens.skipStatementSettings()
        start = tokens.start
        do throws(DDLError) {
            return try parse(&catalog)
        } catch {
            if let subject { catalog[subject] = nil }
            return [
                SchemaChange(
                    kind: .failed(error), database: subject?.database ?? database,
                    statement: statement, table: subject)
            ]
        }
    }

    private var other: [SchemaChange] {
        [SchemaChange(kind: .other, database: database, statement: statement)]
    }

    private mutating func parse(_ catalog: inout SchemaCatalog) throws(DDLError) -> [SchemaChange] {
        switch tokens.next()?.keyword {
        case "CREATE", "ALTER", "DROP": return try object(&catalog)
        case "RENAME" where tokens.take(anyOf: "TABLE", "TABLES") != nil:
            return try renameTables(&catalog)
        case "TRUNCATE":
            tokens.take("TABLE")
            let table = try tableID()
            return [change(.truncate, table, catalog[table])]
        case "USE": return [databaseChange(try tokens.name())]
        case "SET" where tokens.take("CHARACTER_SET_SERVER", "="):
            catalog.serverCharset = try tokens.name()
            return [databaseChange("")]
        case "GRANT", "REVOKE", "ANALYZE", "OPTIMIZE", "REPAIR", nil: return []
        case "SET" where tokens.keyword == "PASSWORD": return []
        case "FLUSH" where ["PRIVILEGES", "RELAY"].contains(tokens.keyword): return []
        default: return other
        }
    }

    private mutating func object(_ catalog: inout SchemaCatalog) throws(DDLError) -> [SchemaChange]
    {
        let verb = tokens.text(from: start, to: tokens.end).uppercased()
        let replaces = tokens.take("OR", "REPLACE")
        while tokens.take(anyOf: "ONLINE", "OFFLINE", "IGNORE") != nil {}
        switch (verb, tokens.next()?.keyword) {
        case ("CREATE", "TABLE"): return try createTable(&catalog)
        case ("ALTER", "TABLE"): return try alterTable(&catalog)
        case ("DROP", "TABLE"), ("DROP", "TABLES"): return try dropTables(&catalog)
        case (_, "DATABASE"), (_, "SCHEMA"): return try database(verb, replaces, &catalog)
        case ("CREATE", "UNIQUE"): return try createUniqueIndex(&catalog)
        case ("DROP", "INDEX") where tokens.peek()?.text.uppercased() == "PRIMARY":
            tokens.next()
            try tokens.expect("ON")
            let table = try tableID()
            catalog[table]?.key = []
            return catalog[table].map { [change(.alter, table, $0)] } ?? other
        case (_, "TEMPORARY"), (_, "USER"), (_, "ROLE"): return []
        case (_, "VIEW"), (_, "FUNCTION"), (_, "PROCEDURE"), (_, "TRIGGER"): return []
        case (_, "ALGORITHM"), (_, "SQL"): return []
        case (_, "DEFINER"):
            while !tokens.isAtEnd, tokens.keyword != "EVENT" {
                if tokens.take(anyOf: "VIEW", "FUNCTION", "PROCEDURE", "TRIGGER") != nil {
                    return []
                }
                tokens.next()
            }
            return other
        default: return other
        }
    }

    private mutating func database(
        _ verb: String, _ replaces: Bool, _ catalog: inout SchemaCatalog
    ) throws(DDLError) -> [SchemaChange] {
        let isConditional = tokens.take("IF", "NOT", "EXISTS") || tokens.take("IF", "EXISTS")
        let options = ["DEFAULT", "CHARACTER", "CHAR", "COLLATE", "READ"]
        let isUnnamed =
            verb == "ALTER"
            && (options.contains(tokens.keyword)
                || tokens.keyword == "CHARSET" && !options.contains(tokens.peek(1)?.keyword ?? ""))
        let name = isUnnamed ? database : try tokens.name()
        var charset: String?
        while !tokens.isAtEnd {
            let start = tokens.start
            charset = try tokens.charsetOption(current: charset) ?? charset
            if tokens.start == start { tokens.next() }
        }
        if verb == "DROP" || replaces { catalog.dropDatabase(name) }
        if verb == "ALTER" {
            if let charset { catalog.setCharset(charset, of: name) }
            return [SchemaChange(kind: .databaseOptions, database: database, statement: statement)]
        }
        if verb == "CREATE", !isConditional || !catalog.hasDatabase(name) {
            catalog.setCharset(charset ?? catalog.serverCharset, of: name)
        }
        return [databaseChange(name)]
    }

    private mutating func createTable(_ catalog: inout SchemaCatalog) throws(DDLError)
        -> [SchemaChange]
    {
        let isConditional = tokens.take("IF", "NOT", "EXISTS")
        let id = try tableID()
        if isConditional, catalog[id] != nil { return other }
        if tokens.take("LIKE") || tokens.take("(", "LIKE") {
            let original = resolve(try tokens.tableName())
            catalog[id] = catalog[original]
            // As in Debezium, the copy has no comment.
            catalog[id]?.comment = nil
            return [change(catalog[id] == nil ? .other : .create, id, catalog[id])]
        }
        var table = TableDefinition(charset: catalog.charset(of: id.database))
        var keys: [ParsedKey] = []
        try tokens.expect("(")
        repeat {
            if tokens.isAtConstraint {
                // A key may precede its columns.
                if let key = try tokens.constraint() { keys.append(key) }
                guard keys.count <= 256 else { throw DDLError("a table has more than 256 keys") }
                continue
            }
            let parsed = try tokens.column(named: try tokens.columnName())
            try table.insert(parsed)
            if parsed.isPrimary || parsed.isUnique && table.key.isEmpty && keys.isEmpty {
                table.key = [parsed.column.name]
            }
        } while tokens.take(",")
        try tokens.expect(")")
        for key in keys { try table.add(key) }
        var charset: String?
        while !tokens.isAtEnd {
            guard tokens.keyword != "SELECT" else {
                throw DDLError("CREATE TABLE … SELECT was logged as a statement", hidesRows: true)
            }
            if try !tokens.tableOption(&table, charset: &charset) { tokens.skip() }
        }
        table.resolveCharsets()
        catalog[id] = table
        return [change(.create, id, table)]
    }

    private mutating func alterTable(_ catalog: inout SchemaCatalog) throws(DDLError)
        -> [SchemaChange]
    {
        tokens.take("IF", "EXISTS")
        let id = try tableID()
        skipWaitOption()
        guard let table = catalog[id] else { return other }
        let alteration = try TableAlteration(
            &tokens, of: table, databaseCharset: catalog.charset(of: id.database))
        let result = try alteration.result()
        let newID = alteration.newName.map(resolve) ?? id
        catalog[id] = nil
        catalog[newID] = result
        var change = change(.alter, newID, result)
        if newID != id { change.previous = id }
        return [change]
    }

    private mutating func createUniqueIndex(_ catalog: inout SchemaCatalog) throws(DDLError)
        -> [SchemaChange]
    {
        while !tokens.isAtEnd, !tokens.take("ON") { tokens.next() }
        let id = try tableID()
        guard var table = catalog[id], let columns = try tokens.keyColumns(),
            try table.add(ParsedKey(isPrimary: false, columns: columns))
        else { return other }
        catalog[id] = table
        return [change(.alter, id, table)]
    }

    private mutating func dropTables(_ catalog: inout SchemaCatalog) throws(DDLError)
        -> [SchemaChange]
    {
        tokens.take("IF", "EXISTS")
        let prefix = tokens.text(from: start, to: tokens.start)
        var changes: [SchemaChange] = []
        repeat {
            let id = try tableID()
            catalog[id] = nil
            changes.append(
                SchemaChange(
                    kind: .drop, database: id.database, statement: prefix + id.quoted, table: id))
        } while tokens.take(",")
        return changes
    }

    private mutating func renameTables(_ catalog: inout SchemaCatalog) throws(DDLError)
        -> [SchemaChange]
    {
        let isConditional = tokens.take("IF", "EXISTS")
        let prefix = tokens.text(from: start, to: tokens.start)
        var changes: [SchemaChange] = []
        repeat {
            let pairStart = tokens.start
            let old = try tableID()
            skipWaitOption()
            try tokens.expect("TO")
            let new = try tableID()
            let table = catalog[old]
            if isConditional, table == nil { continue }
            catalog[old] = nil
            catalog[new] = table
            // A view is renamed with the same statement, and has no definition here.
            changes.append(
                SchemaChange(
                    kind: table == nil ? .other : .alter, database: new.database,
                    statement: prefix + tokens.text(from: pairStart, to: tokens.end), table: new,
                    previous: old, definition: table))
        } while tokens.take(",")
        return changes
    }

    /// Skips MariaDB's lock timeout.
    private mutating func skipWaitOption() {
        if tokens.take("WAIT") { tokens.next() } else { tokens.take("NOWAIT") }
    }

    private func resolve(_ table: (database: String?, name: String)) -> TableID {
        TableID(database: table.database ?? database, name: table.name)
    }

    private mutating func tableID() throws(DDLError) -> TableID {
        let table = resolve(try tokens.tableName())
        subject = table
        return table
    }

    /// Returns the statement from its first token to its last.
    private mutating func trimmedStatement() -> String {
        while !tokens.isAtEnd { tokens.next() }
        return tokens.text(from: start, to: tokens.end)
    }

    private mutating func change(
        _ kind: SchemaChange.Kind, _ table: TableID, _ definition: TableDefinition?
    ) -> SchemaChange {
        SchemaChange(
            kind: kind, database: table.database, statement: trimmedStatement(), table: table,
            definition: definition)
    }

    private mutating func databaseChange(_ name: String) -> SchemaChange {
        SchemaChange(kind: .database, database: name, statement: trimmedStatement())
    }
}
