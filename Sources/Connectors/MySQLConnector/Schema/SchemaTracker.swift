import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaText
import Logging
import MySQLSchema
import MySQLWire
import Synchronization

/// Keeps the catalog at the reader's position in the binlog, and records its changes in the schema
/// history (ADR 42). Only `definition(of:)` may be called concurrently with other methods.
final class SchemaTracker: Sendable {
    /// The field of a history position with the statement's own GTID, which Debezium ignores.
    private static let gtidKey = "martlet.gtid"

    let context: CaptureContext
    let server: ServerStatus
    /// The connection for queries while the binlog is streamed.
    let control: OnDemandConnection
    private let catalog: Mutex<SchemaCatalog>
    private let changeRecords: SchemaChangeRecords
    private let loadedCharsets = Mutex<[String: Charset]>([:])
    private let collations = Mutex<[Int: String]>([:])

    private var config: MySQLConfig { context.config }

    init(_ context: CaptureContext, _ server: ServerStatus) {
        self.context = context
        self.server = server
        control = OnDemandConnection(context.config.address)
        var empty = SchemaCatalog(foldsCase: server.foldsCase)
        empty.serverCharset = server["character_set_server"]
        catalog = Mutex(empty)
        changeRecords = SchemaChangeRecords(context)
    }

    /// A copy of the catalog.
    var currentCatalog: SchemaCatalog { catalog.withLock { $0 } }

    /// Returns the definition of a table; nil if it is not known.
    func definition(of table: TableID) -> TableDefinition? { catalog.withLock { $0[table] } }

    /// Returns whether a table exists, and its changes become records.
    func isKnownAndCaptured(_ table: TableID) -> Bool {
        definition(of: table) != nil && config.captures(table)
    }

    /// The known tables whose changes become records, sorted by name.
    var capturedTables: [TableID] { catalog.withLock { $0.tableIDs }.filter(config.captures) }

    /// Replays the history up to an offset. Returns false if it has no record up to there.
    func recover(at offset: BinlogOffset) async throws -> Bool {
        var recovered = currentCatalog
        var isFound = false
        let dialect = SQLDialect(isMariaDB: server.isMariaDB)
        try await context.history.read { record in
            guard record.server.hasSameBytes(as: config.capture.names.prefix) else { return }
            let fields = record.position.flatMap {
                PlainJSON.value(JSONValue.object($0).bytes)?.map
            }
            guard let fields, let position = BinlogOffset(fields) else {
                throw DataError("its position is not a binlog offset")
            }
            let gtid = fields[Self.gtidKey]?.string.flatMap { GTIDSet($0) }
            guard offset.includes(position, gtid: gtid, config.gtidSources.passes) else { return }
            try recovered.replay(record, dialect: dialect)
            isFound = true
        }
        catalog.withLock { $0 = recovered }
        return isFound
    }

    /// Applies a statement of the binlog, and stores its changes before it returns them.
    func apply(
        _ statement: String, _ query: BinlogEvent.Query, _ dialect: SQLDialect,
        at position: BinlogOffset, gtid: GTID?
    ) async throws -> [SchemaChange] {
        if let collation = query.serverCollation, let name = try await charsetName(collation) {
            catalog.withLock { $0.serverCharset = name }
        }
        let changes = try apply(statement, database: query.database, dialect: dialect)
        for change in changes where query.isThreadSpecific && server.isMariaDB {
            let tables = [change.previous, change.table].compactMap { $0 }
            guard change.kind == .alter, let table = tables.first(where: config.captures) else {
                continue
            }
            throw RunFailure(
                "the statement before \(position) may have changed \(table) or a temporary table "
                    + "with that name; set binlog_format=ROW for all sessions, and take a new "
                    + "snapshot by resetting the offsets")
        }
        try await store(changes, at: position, gtid: gtid)
        return changes
    }

    /// Applies a statement to the catalog only.
    ///
    /// - Throws: `RunFailure` if it cannot be parsed and may affect a captured table.
    func apply(_ statement: String, database: String, dialect: SQLDialect) throws -> [SchemaChange]
    {
        let changes = catalog.withLock { $0.apply(statement, database: database, dialect: dialect) }
        for change in changes {
            guard case .failed(let error) = change.kind else { continue }
            let problem = "cannot apply the statement '\(statement.prefix(1000))': \(error)"
            if change.table.map(config.captures) ?? true, !config.skipsUnparseableDDL {
                throw RunFailure(
                    "\(problem). Exclude the table, or take a new snapshot by resetting the offsets"
                )
            }
            context.log.warning("\(problem). The definition of its table is now unknown")
        }
        return changes
    }

    /// Appends changes to the history.
    func store(_ changes: [SchemaChange], at position: BinlogOffset, gtid: GTID? = nil) async throws
    {
        let own = gtid.map { [ConnectMap.Entry(.string(Self.gtidKey), .string($0.description))] }
        let json = try JSONValue(parsing: PlainJSON.bytes(.map(position.map(progress: own ?? []))))
        let charset = catalog.withLock { $0.serverCharset }
        try await context.history.append(
            changes.filter(isStored).map {
                HistoryRecord(
                    $0, server: config.capture.names.prefix, position: json,
                    milliseconds: WallClock.microseconds / 1000, serverCharset: charset,
                    includesComments: config.includesComments)
            })
    }

    private func isStored(_ change: SchemaChange) -> Bool {
        isPublished(change) || change.kind == .databaseOptions
            || change.kind != .truncate && change.previous.map(config.captures) == true
    }

    private func isPublished(_ change: SchemaChange) -> Bool {
        let isInCapturedDatabase =
            change.database.isEmpty || config.capture.filters.namespaces.passes(change.database)
        if change.kind == .truncate { return false }
        guard config.storesOnlyCapturedTables else {
            return isInCapturedDatabase || !config.storesOnlyCapturedDatabases
        }
        return change.table.map(config.captures)
            ?? (change.kind == .database && isInCapturedDatabase)
    }

    /// Returns the schema change events of one statement.
    func records(of changes: [SchemaChange], source: SourceFields, _ mark: SnapshotMark)
        -> [ConnectRecord]
    {
        guard config.emitsSchemaChanges else { return [] }
        return changes.filter(isPublished).map { change in
            let tables = changes.compactMap(\.table).filter { $0.database == change.database }
            return changeRecords.record(change, tables: tables, source: source, mark)
        }
    }

    // MARK: Character sets

    /// Returns a logged statement, which is in the character set of its client.
    func text(of query: BinlogEvent.Query) async throws -> String {
        guard query.statement.contains(where: { $0 >= 0x80 }), let id = query.clientCollation,
            let name = try await charsetName(id), name != "binary"
        else { return query.statement.utf8String }
        // Statements that the server rewrites, such as CREATE TABLE … SELECT, are in UTF-8 although
        // their event names the client's character set.
        if let text = String(validating: query.statement, as: UTF8.self),
            text.contains(" (\n  ") || text.hasSuffix("/* generated by server */")
        {
            return text
        }
        return try await charset(name).decode(query.statement)
    }

    /// Returns the character sets of a table's columns, by name.
    func charsets(of table: TableDefinition) async throws -> [String: Charset] {
        var found: [String: Charset] = [:]
        for name in table.columns.compactMap(\.charset) where found[name] == nil {
            found[name] = try await charset(name)
        }
        return found
    }

    private func charset(_ name: String) async throws -> Charset {
        if let known = Charset(builtIn: name) ?? loadedCharsets.withLock({ $0[name] }) {
            return known
        }
        let loaded = try await Charset(loading: name, control.get())
        loadedCharsets.withLock { $0[name] = loaded }
        return loaded
    }

    private func charsetName(_ collation: Int) async throws -> String? {
        if let known = collations.withLock({ $0[collation] }) { return known }
        let rows = try await control.get().query(
            "SELECT CHARACTER_SET_NAME FROM information_schema.COLLATIONS WHERE ID = \(collation)")
        // MariaDB lists its UCA collations elsewhere; their IDs for utf8mb3 and utf8mb4 are these.
        let name =
            rows.first?[0] ?? [8: "utf8mb3", 9: "utf8mb4"][server.isMariaDB ? collation >> 8 : 0]
        collations.withLock { $0[collation] = name }
        return name
    }
}
