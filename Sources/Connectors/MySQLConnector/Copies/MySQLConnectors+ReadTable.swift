import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import Logging
import MySQLCore

extension MySQLConnectors {
    private static let classKey = TypedKey(
        "connector.class", .string, default: MySQLClass.name,
        "The connector's class or its alias, which selects defaults and schema names.")

    /// Reads the current rows of a captured table with one SELECT, as the records of a copy. It
    /// takes no lock, and does not use the schema history.
    ///
    /// - Parameters:
    ///   - config: a connector's config, with its variables resolved.
    ///   - visit: receives the record of each row.
    /// - Returns: false if no captured table has the topic.
    /// - Throws: `ConfigError`, `MySQLError`, or `DataError` for a definition or a value that
    ///   records cannot represent.
    package static func readTable(
        config: [String: String], topic: String, log: Logger,
        visit: (ConnectRecord) throws -> Void
    ) async throws -> Bool {
        let all = CopySettings.includingAll(config)
        let name = try PluginConfig(config, [classKey.untyped])[classKey]
        let settings =
            name.lowercased().contains("mariadb")
            ? try MySQLSettings<MariaDBClass>(config: all).config
            : try MySQLSettings<MySQLClass>(config: all).config
        let connection = try await MySQLConnection.open(settings.address)
        let id = try await SchemaSnapshot.tables(settings, connection).first {
            settings.copies($0) && settings.capture.names.topic(of: TableName($0)) == topic
        }
        guard let id else { return false }
        let table = try CapturedTable(id, try await definition(of: id, connection), settings, log)
        let records = ChangeRecords(settings.capture)
        let source = SourceFields(file: "", position: 0, time: WallClock.microseconds)
            .value(records, database: id.database, table: id.name, .during)
        var scan = try await TableScan(table, statement: nil, connection)
        while !scan.isDone {
            for row in try await scan.next() {
                try visit(records.read(table.format, row, source: source))
            }
        }
        return true
    }

    private static func definition(of id: TableID, _ connection: MySQLConnection) async throws
        -> TableDefinition
    {
        let dialect = SQLDialect(isMariaDB: try await ServerStatus(connection).isMariaDB)
        try await connection.query(
            "SET sql_mode = '', sql_quote_show_create = 1, net_write_timeout = 31536000")
        let statement = try await connection.query("SHOW CREATE TABLE \(id.quoted)").first?[1]
        var catalog = SchemaCatalog()
        let change = catalog.apply(statement ?? "", database: id.database, dialect: dialect).first
        if case .failed(let error)? = change?.kind {
            throw DataError("cannot parse the definition of \(id): \(error)")
        }
        guard let definition = change?.definition else {
            throw DataError("the server has sent no definition of \(id)")
        }
        return definition
    }
}
