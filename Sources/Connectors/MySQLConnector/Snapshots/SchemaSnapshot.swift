import ChangeCapture
import ConnectWorkerCore
import KafkaText
import Logging
import MySQLCore

/// Reads the server's current table definitions into the catalog, as the statements that Debezium
/// records for a snapshot.
struct SchemaSnapshot {
    /// The changes of each statement, in order.
    private(set) var statements: [[SchemaChange]] = []
    /// The character sets of databases without tables, for which Debezium emits no event.
    private var emptyDatabases: [SchemaChange] = []

    /// Returns the base tables that the account can see, sorted by name.
    static func tables(_ config: MySQLConfig, _ connection: MySQLConnection) async throws
        -> [TableID]
    {
        let rows = try await connection.query(
            "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
                + "WHERE TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')")
        return rows.map { TableID(database: $0[0] ?? "", name: $0[1] ?? "") }
            .filter { config.captures($0) || !config.isBuiltIn($0) }
            .sorted { UTF8Key($0.description) < UTF8Key($1.description) }
    }

    /// Reads the definitions of the tables that the config records.
    init(_ schemas: SchemaTracker, tables all: [TableID], _ connection: MySQLConnection)
        async throws
    {
        let config = schemas.context.config
        let server = schemas.server
        let tables = Self.recorded(all, config)
        func apply(_ statement: String, in database: String) throws -> [SchemaChange] {
            try schemas.apply(statement, database: database)
        }
        let settings = ["character_set_server", "collation_server"].map { "\($0)=\(server[$0])" }
        statements.append(try apply("SET \(settings.joined(separator: ", "));", in: ""))
        for table in tables {
            statements.append(try apply("DROP TABLE IF EXISTS \(table.quoted)", in: table.database))
        }
        var creations = try await Self.databases(connection)
        // Some modes change the quotes of SHOW CREATE TABLE, or omit its character sets.
        try await connection.query(
            "SET @martlet_mode = @@sql_mode, sql_mode = '', sql_quote_show_create = 1")
        let grouped = UTF8Dictionary(grouping: tables) { $0.database }
        for database in tables.map(\.database) {
            guard let creation = creations.removeValue(forKey: database) else { continue }
            let name = database.quotedName
            for statement in ["DROP DATABASE IF EXISTS \(name)", creation, "USE \(name)"] {
                statements.append(try apply(statement, in: database))
            }
            for table in grouped[database] ?? [] {
                guard let text = try await Self.definition(table, config, connection) else {
                    continue
                }
                statements.append(try apply(text, in: database))
            }
        }
        try await connection.query("SET sql_mode = @martlet_mode")
        for (database, creation) in creations.sortedByKey()
        where !config.isBuiltIn(TableID(database: database, name: "")) {
            emptyDatabases += try apply(creation, in: database)
        }
    }

    /// Appends the statements to the schema history.
    func store(_ schemas: SchemaTracker, at offset: BinlogOffset) async throws {
        try await schemas.context.history.create()
        try await schemas.store(statements.joined() + emptyDatabases, at: offset.ofDefinitions)
        schemas.noteSnapshot(at: offset)
    }

    private static func recorded(_ tables: [TableID], _ config: MySQLConfig) -> [TableID] {
        guard config.storesOnlyCapturedTables else {
            return tables.filter {
                !config.storesOnlyCapturedDatabases || config.captures($0)
                    || config.capture.filters.namespaces.passes($0.database)
            }
        }
        let captured = tables.filter(config.captures)
        let read = config.capture.filters.snapshotOrder(of: captured.map { TableName($0) })
            .map { TableID($0) }
        let isRead = Set(read)
        return read + captured.filter { !isRead.contains($0) }
    }

    /// Returns CREATE DATABASE for each database.
    private static func databases(_ connection: MySQLConnection) async throws -> UTF8Dictionary<
        String
    > {
        let rows = try await connection.query(
            "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME "
                + "FROM information_schema.SCHEMATA")
        return UTF8Dictionary(
            rows.map { row in
                let name = row[0] ?? ""
                let charset = row[1] ?? ""
                let collation = row[2] ?? ""
                return (
                    name,
                    "CREATE DATABASE \(name.quotedName) CHARSET \(charset) COLLATE \(collation)"
                )
            })
    }

    /// Returns CREATE TABLE; nil if the table is not captured and cannot be read.
    private static func definition(
        _ table: TableID, _ config: MySQLConfig, _ connection: MySQLConnection
    ) async throws -> String? {
        do {
            return try await connection.query("SHOW CREATE TABLE \(table.quoted)").first?[1]
        } catch MySQLError.server(let code, _)
            where [1142, 1146].contains(code) && !config.captures(table)
        {
            return nil
        }
    }

    /// Rebuilds a lost history from the current definitions.
    ///
    /// - Throws: `RunFailure` if a captured table has changed since the offset, because its rows
    ///   would be decoded with a later definition.
    static func recover(
        _ schemas: SchemaTracker, at offset: BinlogOffset, _ connection: MySQLConnection
    ) async throws {
        let context = schemas.context
        let snapshot = try await SchemaSnapshot(
            schemas, tables: try await tables(context.config, connection), connection)
        if let table = try await schemas.firstChanged(
            in: schemas.currentCatalog, after: offset, where: context.config.captures)
        {
            throw RunFailure(
                "cannot recover the schema history, because the definition of \(table) has "
                    + "changed since \(offset); take a new snapshot by resetting the offsets")
        }
        try await snapshot.store(schemas, at: offset)
        context.log.info("rebuilt the schema history \(context.history)")
    }
}
