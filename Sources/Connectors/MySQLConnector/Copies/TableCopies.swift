import ChangeCapture
import ConnectCore
import Logging
import MySQLCore

/// Keeps the records of copied tables equal to their rows (ADR 86).
///
/// A table is due after a statement that may have changed its rows without row events. As for a
/// blocking snapshot, a view is then opened, the reader continues up to its position, and all due
/// tables are copied there. So the schema history has their definitions, and no event is both in a
/// copy and emitted after it.
///
/// Each known table is in one of `followed`, `due`, `postponed` and `stopped`, or in `copy`.
final class TableCopies {
    /// A copy whose rows are being read.
    private struct Copy {
        let table: CopiedTable
        var scan: TableScan
        /// Whether its first marker was emitted.
        var hasStarted = false
    }

    /// The minimum time between two views, each of which may take the global read lock.
    private static let minPause = Duration.seconds(1)

    /// The entries for offsets, and the queue of records.
    var ledger: CopyLedger
    private let schemas: SchemaTracker
    private let context: CaptureContext
    private var followed: [TableID: CapturedTable] = [:]
    private var due: Set<TableID> = []
    private var stopped: Set<TableID> = []
    /// The tables that DDL has changed since the open view, and that await the next one.
    private var postponed: Set<TableID> = []
    /// The followed tables that the current transaction has changed.
    private var changed: Set<TableID> = []
    private var hasStarted = false
    private var view: SnapshotView?
    private var copy: Copy?
    private var nextView = ContinuousClock.now

    private var capture: CaptureSettings { context.config.capture }

    /// Returns nil if no table is copied.
    ///
    /// - Parameter stored: the ledger's text in the offset from which the reader starts.
    init?(_ schemas: SchemaTracker, stored: String?) {
        let settings = schemas.context.config.capture.copies
        guard settings.isEnabled else { return nil }
        self.schemas = schemas
        context = schemas.context
        ledger = CopyLedger(stored, settings)
    }

    /// Whether a view holds a lock, for which the reader's own writes would wait.
    var isLocked: Bool { view?.isLocked == true }

    /// Whether the rows of a copy are being read.
    var isReading: Bool { copy != nil }

    private func topic(_ id: TableID) -> String { capture.names.topic(of: TableName(id)) }

    // MARK: Work between transactions

    /// Returns whether `work` must be called before the next event is processed.
    func isDue(at cursor: BinlogCursor) -> Bool {
        guard !cursor.isInTransaction else { return false }
        if let view { return cursor.hasReached(view.offset, context.config.gtidSources.passes) }
        return !hasStarted || !due.isEmpty && nextView <= .now
    }

    /// Performs one step of the work that is due.
    func work(at cursor: BinlogCursor) async throws {
        guard hasStarted else { return try await start(at: cursor) }
        guard let view else { return try await openView(at: cursor) }
        if let current = copy.take() {
            let id = current.table.table.id
            try await stopOnFailure(id, at: cursor) { try await read(current, view, at: cursor) }
        } else if let id = due.min(by: { TableName($0) < TableName($1) }) {
            due.remove(id)
            try await stopOnFailure(id, at: cursor) { try await startCopy(id, view, at: cursor) }
        } else {
            closeView()
        }
    }

    /// Resumes the tables that have a valid copy, and reports the topics that have no table.
    private func start(at cursor: BinlogCursor) async throws {
        hasStarted = true
        let present = try await SchemaSnapshot.tables(context.config, schemas.control.get())
        let ids = Set(schemas.capturedTables + present.map(schemas.folded))
        let tables = Dictionary(grouping: ids.filter(context.config.copies), by: topic)
        for topic in Set(ledger.topics + capture.copies.namedTopics).union(tables.keys).sorted() {
            guard let found = tables[topic] else {
                report(CopyMarker.missingTable, topic, format: nil, at: cursor)
                continue
            }
            if found.count == 1, ledger[topic] == [capture.copies.fingerprint(topic: topic)] {
                try await announceColumns(found[0], at: cursor)
            } else {
                found.forEach(requireCopy)
            }
        }
    }

    private func openView(at cursor: BinlogCursor) async throws {
        nextView = .now + Self.minPause
        do {
            let connection = try await MySQLConnection.open(context.config.address)
            var opened = try await SnapshotView(context, schemas.server, connection)
            try await opened.unlock()
            // Without a lock, the reader can have passed a transaction that is not visible yet.
            let isRelevant = context.config.gtidSources.passes
            guard opened.offset.includes(cursor.committed.ofDefinitions, gtid: nil, isRelevant)
            else { return }
            try await connection.query("SAVEPOINT copy")
            view = opened
        } catch let error as SnapshotLock.Unavailable {
            context.log.warning("postponing the copy of \(due.count) tables: \(error)")
            nextView = .now + error.pause
        }
    }

    private func closeView() {
        view = nil
        due.formUnion(exchange(&postponed, with: []))
        nextView = .now + Self.minPause
    }

    private func startCopy(_ id: TableID, _ view: SnapshotView, at cursor: BinlogCursor)
        async throws
    {
        guard let definition = try await definition(of: id, at: cursor) else {
            postponed.insert(id)
            return
        }
        let name = topic(id)
        if let other = followed.first(where: { $0.value.format.topic == name })?.key {
            followed[other] = nil
            stopped.insert(other)
            throw DataError(CopyMarker.sharedTopic([TableName(other), TableName(id)]))
        }
        let table = try await CopiedTable(id, definition, schemas)
        guard table.table.format.keySchema != nil else {
            throw DataError(CopyMarker.missingKey(TableName(id)))
        }
        guard try await lock(table.table, view, at: cursor) else {
            postponed.insert(id)
            return
        }
        context.log.info("copying the table \(id) at \(view.offset)")
        table.table.format.warnOfUnmaskedColumns()
        let statement = capture.filters.snapshotStatement(for: TableName(id))
        let scan = try await TableScan(table.table, statement: statement, view.connection)
        copy = Copy(table: table, scan: scan)
    }

    /// Takes a table's metadata lock, and releases the previous table's. Returns false if its
    /// columns have changed since the view, which does not isolate instant DDL.
    private func lock(_ table: CapturedTable, _ view: SnapshotView, at cursor: BinlogCursor)
        async throws -> Bool
    {
        try await view.connection.query("ROLLBACK TO SAVEPOINT copy")
        try await view.connection.query("SELECT 1 FROM \(table.id.quoted) LIMIT 0")
        let known = table.definition
        let present = try? await schemas.presentDefinition(of: table.id)?.definition
        let isEqual = present?.columns.elementsEqual(known.columns) {
            $0.isNamed($1.name) && $0.kind == $1.kind
        }
        if isEqual == true { return true }
        return try await !schemas.hasChanged(table.id, known, after: cursor.committed)
    }

    /// Returns a table's definition at the view; nil if only a later one is known.
    ///
    /// - Throws: `DataError` if the table does not exist, or its definition cannot be read.
    private func definition(of id: TableID, at cursor: BinlogCursor) async throws
        -> TableDefinition?
    {
        if schemas.definition(of: id) == nil {
            _ = try await schemas.lookUp(id, at: cursor.committed)
        }
        if let known = schemas.definition(of: id) { return known }
        do {
            guard try await schemas.presentDefinition(of: id) == nil else { return nil }
        } catch is DDLError {
            throw DataError("the definition of \(id) cannot be parsed; see the worker's log")
        }
        throw DataError(CopyMarker.missingTable)
    }

    private func read(_ started: Copy, _ view: SnapshotView, at cursor: BinlogCursor) async throws {
        var current = started
        let table = current.table.table
        let rows = try await current.scan.next()
        if !exchange(&current.hasStarted, with: true) { emit(.copy, current.table, at: cursor) }
        let source = cursor.source.value(
            context.records, database: table.id.database, table: table.id.name, .during)
        ledger.emit(rows.map { context.records.read(table.format, $0, source: source) })
        guard current.scan.isDone else {
            copy = current
            return
        }
        followed[table.id] = table
        ledger[table.format.topic] = [capture.copies.fingerprint(topic: table.format.topic)]
        emit(.copied, current.table, at: cursor)
    }

    /// Runs a step of a copy, and reports an error that a later view would repeat as a problem.
    private func stopOnFailure(
        _ id: TableID, at cursor: BinlogCursor, _ step: () async throws -> Void
    ) async throws {
        let problem: String
        do { return try await step() } catch let error as DataError {
            problem = error.description
        } catch let error as MySQLError where error.code == 1412 || !error.isRetriable {
            guard let code = error.code else { throw error }
            guard try await !hasChanged(id, code, after: cursor) else {
                postponed.insert(id)
                return
            }
            // Only the log gets the server's message, which may quote a value.
            context.log.warning("cannot copy \(id): \(error)")
            problem =
                error.isDenial
                ? "the user may not read \(id); grant SELECT on it"
                : "the query for \(id) failed with the error \(code); see the worker's log, and "
                    + "check the schema history and snapshot.select.statement.overrides"
        }
        stopped.insert(id)
        let table = schemas.definition(of: id).flatMap { try? CapturedTable(id, $0, context) }
        report(problem, topic(id), format: table?.format, at: cursor)
    }

    /// Returns whether a server's error means that DDL has changed the table since the view.
    private func hasChanged(_ id: TableID, _ code: Int, after cursor: BinlogCursor) async throws
        -> Bool
    {
        guard [1049, 1054, 1146].contains(code), let definition = schemas.definition(of: id) else {
            return code == 1412
        }
        return try await schemas.hasChanged(id, definition, after: cursor.committed)
    }

    // MARK: Markers

    private func emit(_ marker: CopyMarker, _ table: CopiedTable, at cursor: BinlogCursor) {
        emit(marker, table.table.format, caveats: table.caveats, at: cursor)
    }

    private func report(
        _ problem: String, _ topic: String, format: TableFormat?, at cursor: BinlogCursor
    ) {
        context.log.warning("omitting the changes for \(topic): \(problem)")
        ledger[topic] = problem == CopyMarker.missingTable ? nil : []
        let format = format ?? TableFormat.withoutColumns(topic, capture, context.log)
        emit(.problem(problem), format, caveats: [], at: cursor)
    }

    private func emit(
        _ marker: CopyMarker, _ format: TableFormat, caveats: [Caveat], at cursor: BinlogCursor
    ) {
        let records = context.records
        let name = format.table
        let source = cursor.source.value(records, database: name.schema, table: name.name)
        ledger.emit([records.marker(marker, format, caveats: caveats, source: source)])
    }

    /// Follows a table whose rows are valid, with the definition that the catalog has now.
    private func announceColumns(_ id: TableID, at cursor: BinlogCursor) async throws {
        guard let definition = schemas.definition(of: id) else { return requireCopy(id) }
        do {
            let table = try await CopiedTable(id, definition, schemas)
            // A hash mask depends on the column's length, and a key on the names that exist.
            if let old = followed[id],
                old.format.hasMasks || old.format.keySchema != table.table.format.keySchema
            {
                return requireCopy(id)
            }
            followed[id] = table.table
            emit(.columns, table, at: cursor)
        } catch is DataError { requireCopy(id) }
    }

    // MARK: Events

    /// Drops a table's changes until it has been copied.
    func requireCopy(_ id: TableID) {
        followed[id] = nil
        stopped.remove(id)
        if !postponed.contains(id) { due.insert(id) }
        ledger[topic(id)] = []
    }

    /// Returns whether a table's row events are dropped, and notes that the table exists.
    func drops(_ name: TableID) -> Bool {
        let id = schemas.folded(name)
        guard followed[id] == nil, context.config.copies(id) else { return false }
        if !stopped.contains(id) { requireCopy(id) }
        return true
    }

    /// Returns whether a row event of a copied table is emitted, and notes the change.
    func noteChange(of name: TableID) -> Bool {
        let id = schemas.folded(name)
        changed.insert(id)
        return followed[id] != nil
    }

    /// Records the start of a transaction.
    func begin() { changed.removeAll(keepingCapacity: true) }

    /// Handles a logged rollback, which undoes rows that were emitted. Outside of a transaction it
    /// is that of a prepared XA transaction, whose tables are not known.
    func rollBack(isInTransaction: Bool) {
        for id in followed.keys where !isInTransaction || changed.contains(id) { requireCopy(id) }
    }

    /// Handles a DDL statement that the catalog has applied.
    func take(_ changes: [SchemaChange], of statement: LoggedStatement, at cursor: BinlogCursor)
        async throws
    {
        for change in changes {
            let names = [change.table, change.previous].compactMap { $0.map(schemas.folded) }
            for id in names where context.config.copies(id) {
                if let old = followed[id]?.definition,
                    change.keepsRows(of: old, dialect: statement.dialect)
                {
                    try await announceColumns(id, at: cursor)
                } else if change.kind != .drop || ledger[topic(id)] != nil {
                    requireCopy(id)
                }
            }
            guard change.kind == .database || change.statement.hasIdentifier("PARTITION") else {
                continue
            }
            for id in followed.keys
            where schemas.definition(of: id) == nil || change.exchangesRows(with: id.name) {
                requireCopy(id)
            }
        }
        // The catalog reports no change of a table whose definition it lacks.
        for id in stopped
        where changes.contains(where: { $0.kind == .other && $0.statement.hasIdentifier(id.name) })
        {
            requireCopy(id)
        }
    }
}

extension MySQLConfig {
    /// Returns whether a table is captured and copied.
    func copies(_ table: TableID) -> Bool { capture.isCopied(TableName(table)) && captures(table) }
}

extension ConnectMap {
    /// Returns the entries that store the text of a `CopyLedger` in a source offset.
    static func entries(ofLedger text: String?) -> [Entry] {
        text.map { [Entry(.string(CopyLedger.offsetKey), .string($0))] } ?? []
    }
}
