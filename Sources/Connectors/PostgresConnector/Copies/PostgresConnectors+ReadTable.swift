import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import PostgresWire

extension PostgresConnectors {
    /// Reads the current rows of a captured table in one snapshot, as the records of a copy. It
    /// creates no slot or publication.
    ///
    /// - Parameters:
    ///   - config: a connector's config, with its variables resolved.
    ///   - visit: receives the record of each row.
    /// - Returns: false if no captured table has the topic.
    /// - Throws: `ConfigError`, `PostgresError`, or `DataError` for a value that its field cannot
    ///   represent.
    package static func readTable(
        config: [String: String], topic: String, log: Logger,
        visit: (ConnectRecord) throws -> Void
    ) async throws -> Bool {
        let settings = try PostgresSourceSettings(config: CopySettings.includingAll(config))
        let connection = try await PostgresConnection.open(settings.address())
        let tables = try await settings.coverage(connection, assumingPublished: true).copiedTables
        guard
            let placement = tables.first(where: {
                settings.capture.names.topic(of: $0.table) == topic
            })
        else { return false }
        let visible = try await connection.beginView(locking: placement.table)
        let catalog = CatalogReader(settings, connection)
        guard let entry = try await catalog.entries(of: [placement])[placement.table] else {
            return false
        }
        let table = try CopiedTable(entry, settings, catalog.types, log)
        let records = ChangeRecords(settings.capture)
        let position = LogPosition(place: visible.end, time: WallClock.microseconds)
        let source = SourceFields(records: records, database: settings.database)
            .value(at: position, of: table.table, .during)
        var scan = try await TableScan(
            table, statement: nil, fetchRows: settings.capture.snapshotFetchRows, connection)
        while true {
            let (rows, isLast) = try await scan.next()
            for row in rows { try visit(records.read(table.format, row, source: source)) }
            if isLast { return true }
        }
    }
}
