import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaText
import Logging
import MySQLCore
import Synchronization

/// Keeps the catalog at the reader's position in the binlog, and records its changes in the schema
/// history (ADR 42). Only `definition(of:)` and `presentDefinition(of:)` may be called
/// concurrently with other methods.
final class SchemaTracker: Sendable {
    let context: CaptureContext
    let server: ServerStatus
    /// The connection for queries while the binlog is streamed.
    let control: OnDemandConnection
    private let catalog: Mutex<SchemaCatalog>
    /// The catalog that was recovered from the history.
    private let recovered = Mutex(SchemaCatalog())
    private let snapshot = Mutex<BinlogOffset?>(nil)
    private let temporary = Mutex(TemporaryTables())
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

    /// The dialect of the server's own statements.
    var dialect: SQLDialect { SQLDialect(isMariaDB: server.isMariaDB) }

    /// The position of the last snapshot of the definitions; nil if there was none.
    var snapshotOffset: BinlogOffset? { snapshot.withLock { $0 } }

    /// Records the position of a snapshot that this run has taken.
    func noteSnapshot(at offset: BinlogOffset) { snapshot.withLock { $0 = offset } }

    /// Returns a table's name as row events and snapshots spell it.
    func folded(_ table: TableID) -> TableID { catalog.withLock { $0.folded(table) } }

    /// Returns whether a statement's session hides a table with a temporary one.
    func isTemporary(_ table: TableID, for query: BinlogEvent.Query) -> Bool {
        query.isThreadSpecific && temporary.withLock { $0.contains(table, thread: query.thread) }
    }

    /// A copy of the catalog.
    var currentCatalog: SchemaCatalog { catalog.withLock { $0 } }

    /// Returns the definition of a table; nil if it is not known.
    func definition(of table: TableID) -> TableDefinition? { catalog.withLock { $0[table] } }

    /// The known tables whose changes become records, sorted by name.
    var capturedTables: [TableID] { catalog.withLock { $0.tableIDs }.filter(config.captures) }

    /// Replays the history up to an offset. Returns false if it has no record up to there.
    func recover(at offset: BinlogOffset) async throws -> Bool {
        let replay = try await replay(upTo: offset)
        catalog.withLock { $0 = replay.catalog }
        recovered.withLock { $0 = replay.catalog }
        snapshot.withLock { $0 = replay.snapshot }
        return replay.isFound
    }

    private func replay(after start: BinlogOffset? = nil, upTo end: BinlogOffset) async throws
        -> HistoryReplay
    {
        var empty = SchemaCatalog(foldsCase: server.foldsCase)
        empty.serverCharset = server["character_set_server"]
        var replay = HistoryReplay(
            empty, server: config.capture.names.prefix, dialect: dialect, after: start, upTo: end,
            isRelevant: config.gtidSources.passes)
        try await context.history.read { try replay.take($0) }
        return replay
    }

    /// Finds the definition at an offset of a table that the catalog lacks, or the character sets
    /// of one that it has from Debezium, and stores the result.
    ///
    /// - Parameter fits: whether a definition agrees with the binlog.
    /// - Returns: the change, if the definition was read from the server.
    func lookUp(
        _ id: TableID, at offset: BinlogOffset, fits: (TableDefinition) -> Bool = { _ in true }
    ) async throws -> [SchemaChange] {
        // An earlier run may have read the definition before the server replaced it.
        if let stored = try await replay(upTo: offset).catalog[id], fits(stored) {
            catalog.withLock { $0[id] = stored }
            return []
        }
        guard var change = try await definition(of: id, onServerAt: offset),
            let found = change.definition.map({ definition(of: id)?.withCharsets(of: $0) ?? $0 }),
            fits(found)
        else { return [] }
        change.definition = found
        try await store([change], at: offset.ofDefinitions)
        catalog.withLock { $0[id] = found }
        context.log.info("read the definition of \(id) from the server")
        return [change]
    }

    // MARK: Statements

    /// Applies the cursor's statement, and stores its changes before it returns them.
    func apply(_ statement: LoggedStatement, at cursor: BinlogCursor) async throws -> [SchemaChange]
    {
        let query = statement.query
        if let collation = query.serverCollation, let name = try await charsetName(collation) {
            catalog.withLock { $0.serverCharset = name }
        }
        temporary.withLock {
            $0.note(
                statement.text, database: query.database, dialect: statement.dialect,
                thread: query.thread)
        }
        let before = query.isThreadSpecific ? currentCatalog : nil
        var changes = catalog.withLock { statement.apply(to: &$0) }
        if let before, try await concernsTemporaryTable(changes, query, before, at: cursor) {
            catalog.withLock { $0 = before }
            return []
        }
        for index in changes.indices {
            changes[index] = try await repaired(changes[index], at: cursor)
        }
        try check(changes)
        try await store(changes, at: cursor.historyPosition, gtid: cursor.gtid)
        return changes
    }

    /// Returns whether a statement changed a temporary table instead of the one with its name. The
    /// binlog marks all statements of a procedure that has used any temporary table.
    private func concernsTemporaryTable(
        _ changes: [SchemaChange], _ query: BinlogEvent.Query, _ before: SchemaCatalog,
        at cursor: BinlogCursor
    ) async throws -> Bool {
        guard let change = changes.first, change.kind != .create, change.kind != .drop,
            let name = change.table, case let subject = change.previous ?? name
        else { return false }
        if isTemporary(subject, for: query) {
            temporary.withLock { $0.rename(subject, to: name, thread: query.thread) }
            return true
        }
        // The temporary table may have been created before this run started.
        guard changes.count == 1, change.kind == .alter, config.captures(subject),
            let old = before[subject], definition(of: subject)?.hasColumnNames(of: old) != true
        else { return false }
        let actual = try await definition(of: subject, onServerAt: cursor.afterStatement)
        return actual?.definition?.hasColumnNames(of: old) == true
    }

    /// Replaces the failure to apply a statement to a captured table with the server's result, if
    /// that is known.
    private func repaired(_ change: SchemaChange, at cursor: BinlogCursor) async throws
        -> SchemaChange
    {
        guard case .failed(let error) = change.kind, !error.hidesRows, let id = change.table,
            config.captures(id)
        else { return change }
        let end = cursor.afterStatement
        var result = try await replay(after: cursor.committed, upTo: end).catalog[id]
        if result == nil { result = try await definition(of: id, onServerAt: end)?.definition }
        guard let result else { return change }
        context.log.info("read the definition of \(id) from the server after the error: \(error)")
        catalog.withLock { $0[id] = result }
        let isNew = change.statement.uppercased().hasPrefix("CREATE")
        return SchemaChange(
            isNew ? .create : .alter, of: id, to: result, statement: change.statement)
    }

    /// Applies one of the server's own statements to the catalog only.
    ///
    /// - Throws: `RunFailure` if it cannot be parsed and may affect a captured table.
    func apply(_ statement: String, database: String) throws -> [SchemaChange] {
        let changes = catalog.withLock { $0.apply(statement, database: database, dialect: dialect) }
        try check(changes)
        return changes
    }

    private func check(_ changes: [SchemaChange]) throws {
        for change in changes {
            guard case .failed(let error) = change.kind else { continue }
            let problem = "cannot apply the statement '\(change.statement.prefix(1000))': \(error)"
            if change.table.map(config.captures) ?? true, !config.skipsUnparseableDDL {
                throw RunFailure(
                    "\(problem). Exclude the table, set \(SchemaHistory.prefix)skip.unparseable.ddl"
                        + "=true, or take a new snapshot by resetting the offsets")
            }
            context.log.warning("\(problem). The definition of its table is now unknown")
        }
    }

    /// Appends changes to the history.
    func store(_ changes: [SchemaChange], at position: BinlogOffset, gtid: GTID? = nil) async throws
    {
        let json = try position.historyPosition(gtid: gtid)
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
        // The history must stay correct for a table that was captured earlier, and may be again.
        let isRecorded = [change.table, change.previous].contains { table in
            table.flatMap { id in recovered.withLock { $0[id] } } != nil
        }
        return isPublished(change) || change.kind == .databaseOptions
            || change.kind != .truncate
                && (isRecorded || change.previous.map(config.captures) == true)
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
