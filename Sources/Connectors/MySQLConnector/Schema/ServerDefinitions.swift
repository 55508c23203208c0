import Logging
import MySQLCore

/// The server's present definitions. One also applies at an earlier offset if the binlog has no
/// statement that changes its table after that offset.
extension SchemaTracker {
    /// Returns a table's present definition; nil if it does not exist.
    ///
    /// - Throws: `DDLError` if the definition cannot be parsed.
    func presentDefinition(of id: TableID) async throws -> SchemaChange? {
        let connection = try await MySQLConnection.open(context.config.address)
        try await connection.query("SET sql_mode = '', sql_quote_show_create = 1")
        let statement: String
        do {
            statement = try await connection.query("SHOW CREATE TABLE \(id.quoted)").first?[1] ?? ""
        } catch MySQLError.server(let code, _) where [1049, 1146].contains(code) { return nil }
        var catalog = SchemaCatalog()
        let change = catalog.apply(statement, database: id.database, dialect: dialect).first
        if case .failed(let error)? = change?.kind { throw error }
        return change?.definition.map {
            SchemaChange(.create, of: id, to: $0, statement: statement)
        }
    }

    /// Returns a table's definition at an offset; nil if the server no longer has it, or it cannot
    /// be read or parsed.
    func definition(of id: TableID, onServerAt offset: BinlogOffset) async throws -> SchemaChange? {
        let present: SchemaChange?
        do { present = try await presentDefinition(of: id) } catch let error as DDLError {
            context.log.warning("cannot parse the server's definition of \(id): \(error)")
            return nil
        } catch let error as MySQLError where error.code == 1044 || error.code == 1142 {
            context.log.warning(
                "cannot read the definition of \(id): \(error). Grant SELECT, or exclude the table")
            return nil
        }
        guard let definition = present?.definition,
            try await !hasChanged(id, definition, after: offset)
        else { return nil }
        return present
    }

    /// Returns whether the binlog changes the definition of a table after an offset.
    func hasChanged(_ id: TableID, _ definition: TableDefinition, after offset: BinlogOffset)
        async throws -> Bool
    {
        var catalog = SchemaCatalog(foldsCase: server.foldsCase)
        catalog[id] = definition
        let name = catalog.folded(id)
        return try await firstChanged(in: catalog, after: offset) { $0 == name } != nil
    }

    /// Returns whether the binlog may drop a key of a table after an offset. That includes DROP
    /// INDEX, which changes no definition.
    func mayLoseKeys(_ id: TableID, after offset: BinlogOffset) async throws -> Bool {
        let stream = try await BinlogStream(context.config, server, from: offset, waits: false)
        while let event = try await stream.nextUntilEnd() {
            guard let statement = try await LoggedStatement(event, self),
                statement.kind == .definition
            else { continue }
            if [id.name, id.database].contains(where: statement.text.hasIdentifier) { return true }
        }
        return false
    }

    /// Reads the binlog from an offset to its end, and returns the first table of a catalog that
    /// satisfies a predicate and whose definition a statement changes.
    func firstChanged(
        in catalog: SchemaCatalog, after offset: BinlogOffset, where isWanted: (TableID) -> Bool
    ) async throws -> TableID? {
        let stream = try await BinlogStream(context.config, server, from: offset, waits: false)
        while let event = try await stream.nextUntilEnd() {
            guard let statement = try await LoggedStatement(event, self),
                statement.kind == .definition
            else { continue }
            var copy = catalog
            for change in statement.apply(to: &copy) where change.kind != .truncate {
                var tables = [change.table, change.previous].compactMap { $0.map(catalog.folded) }
                // DROP DATABASE names no table, nor does a later CREATE TABLE IF NOT EXISTS.
                if change.kind == .database {
                    tables += catalog.tableIDs.filter { copy[$0] == nil }
                }
                if let table = tables.first(where: isWanted) { return table }
            }
        }
        return nil
    }

    /// Counts a table's rows in a view of the information schema.
    func count(_ view: String, _ id: TableID, _ condition: String) async throws -> Int {
        try await control.get().query(
            "SELECT 1 FROM information_schema.\(view) WHERE TABLE_SCHEMA = "
                + "\(id.database.sqlLiteral) AND TABLE_NAME = \(id.name.sqlLiteral) "
                + "AND \(condition)"
        ).count
    }
}

/// A statement of the binlog, decoded and classified.
struct LoggedStatement {
    let query: BinlogEvent.Query
    let text: String
    let dialect: SQLDialect
    let kind: StatementKind

    /// Returns nil if the event is not a statement.
    init?(_ event: BinlogEvent, _ schemas: SchemaTracker) async throws {
        switch event.body {
        case .query(let query), .loadData(let query): self.query = query
        default: return nil
        }
        dialect = SQLDialect(sqlMode: query.sqlMode, isMariaDB: schemas.server.isMariaDB)
        let isBegin = query.statement.elementsEqual("BEGIN".utf8)
        text = isBegin ? "BEGIN" : try await schemas.text(of: query)
        kind = isBegin ? .begin : StatementKind(text, database: query.database, dialect: dialect)
    }

    /// Applies the statement to a catalog, and returns its effects.
    func apply(to catalog: inout SchemaCatalog) -> [SchemaChange] {
        catalog.apply(text, database: query.database, dialect: dialect)
    }
}
