import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MySQLCore

/// Converts the events of the binlog to records.
final class BinlogReader {
    /// The number of records after which a batch ends.
    private static let batchSize = 512

    private let stream: BinlogStream
    private let schemas: SchemaTracker
    private let context: CaptureContext
    private var tables: MappedTables
    private var cursor: BinlogCursor
    private let snapshots: SignaledSnapshots?
    /// Nil unless tables are copied.
    private let copies: TableCopies?
    private var prepared = PreparedTransactions()
    private var earlier = EarlierTransactions()
    /// Nil unless `provide.transaction.metadata` is enabled.
    private var transactions: TransactionEvents?
    private var transactionID = ""
    /// Whether the GTID filters exclude the rows of the current transaction.
    private var isExcluded = false
    /// Whether the current transaction is an XA transaction whose rows are emitted a second time.
    private var isRepeated = false
    /// The tables of pt-table-checksum about which a warning was logged.
    private var checksumTables: Set<TableID> = []
    private var found: [SourceRecord] = []
    /// The last offset between transactions that was handed to the worker.
    private var emitted: BinlogOffset?
    private var nextProgress = ContinuousClock.now
    private var nextHeartbeat = ContinuousClock.now

    private var config: MySQLConfig { context.config }

    /// - Parameter progress: the stored offset, which may contain an incremental snapshot and the
    ///   state of copied tables.
    init(
        _ stream: BinlogStream, _ schemas: SchemaTracker, from offset: BinlogOffset,
        progress: ConnectMap?
    ) {
        let context = schemas.context
        let config = schemas.context.config
        self.stream = stream
        self.schemas = schemas
        self.context = context
        tables = MappedTables(schemas)
        cursor = BinlogCursor(
            from: offset, tracksGTIDs: schemas.server.hasGTIDs && !config.ignoresGTIDs,
            isMariaDB: schemas.server.isMariaDB, includesQuery: config.includesQuery)
        transactions = TransactionEvents(config.capture)
        snapshots = SignaledSnapshots(schemas, stream, after: progress)
        copies = TableCopies(schemas, stored: progress?[CopyLedger.offsetKey]?.string)
    }

    /// Returns the records of the next events, which may be none.
    func next() async throws -> [SourceRecord] {
        try snapshots?.incremental.checkRun()
        if let snapshots, snapshots.isDue(at: cursor) {
            append(try await snapshots.work(at: cursor, after: prepared.last))
            if snapshots.isReading { prepared.noteSnapshot() }
            emitted = nil
        } else if let copies, copies.isDue(at: cursor) {
            try await work(on: copies)
        } else {
            try await takeEvents()
        }
        if !cursor.isInTransaction, snapshots?.isBlocking != true { try await runPeriodicWork() }
        defer { found = [] }
        return found
    }

    private func work(on copies: TableCopies) async throws {
        try await copies.work(at: cursor)
        if copies.isReading { prepared.noteSnapshot() }
        tables.invalidate()
        let progress = snapshots?.incremental.progress.entries ?? []
        for (record, ledger) in copies.ledger.takeOutput() {
            let entries = progress + ConnectMap.entries(ofLedger: ledger)
            found.append(context.record(record, at: cursor.committed.map(progress: entries)))
        }
    }

    private func takeEvents() async throws {
        var event = try stream.next()
        if event == nil {
            try await stream.receive()
            event = try stream.next()
        }
        var size = 0
        while let current = event {
            try await take(current)
            // One packet with a compressed transaction may hold any amount of data.
            if case .rows(let rows) = current.body { size += rows.size }
            // Prefer to end between transactions, where heartbeats and signals are handled.
            let limit = cursor.isInTransaction ? Self.batchSize : Self.batchSize / 2
            guard found.count < limit, size < RowBatch.maxBytes,
                snapshots?.isDue(at: cursor) != true, copies?.isDue(at: cursor) != true
            else { return }
            event = try stream.next()
        }
    }

    /// Emits a heartbeat, or the offset alone, so that it advances while no captured table changes.
    private func runPeriodicWork() async throws {
        let now = ContinuousClock.now
        if let interval = config.capture.heartbeatInterval, nextHeartbeat <= now {
            nextHeartbeat = now + interval
            if let query = config.capture.heartbeatQuery, snapshots?.isLocked != true,
                copies?.isLocked != true
            {
                try await schemas.control.get().query(query)
            }
            emit(context.records.heartbeat(), at: cursor.committed)
        }
        guard nextProgress <= now || !found.isEmpty else { return }
        nextProgress = now + .milliseconds(200)
        try await context.signalTopic?.poll { signal in
            append(
                try await snapshots?.take(
                    id: signal.id, type: signal.type, data: signal.data, at: cursor) ?? [])
            emitted = nil
        }
        if emitted != cursor.committed { emit(.offsetOnly, at: cursor.committed) }
        emitted = cursor.committed
    }

    private func emit(_ record: ConnectRecord, at offset: BinlogOffset) {
        let progress = snapshots?.incremental.progress.entries ?? []
        let entries = progress + ConnectMap.entries(ofLedger: copies?.ledger.text)
        found.append(context.record(record, at: offset.map(progress: entries)))
    }

    /// Emits the records of snapshots on request. It drops those of a table that became a copied
    /// one while its snapshot was in progress.
    private func append(_ records: [SourceRecord]) {
        guard let copies else { return found += records }
        let ledger = ConnectMap.entries(ofLedger: copies.ledger.text)
        for made in records where !made.record.isOfCopiedTable {
            let offset = ConnectMap(uniqueEntries: made.sourceOffset.entries + ledger)
            found.append(context.record(made.record, at: offset))
        }
    }

    private func take(_ event: BinlogEvent) async throws {
        let statement = try await LoggedStatement(event, schemas)
        var kind = statement?.kind
        if let xid = prepared.take(event, in: cursor.source.file), try await splice(xid, at: event)
        {
            kind = .begin
        }
        if cursor.enter(event, kind) { begin() }
        switch event.body {
        case .gtid(let gtid, _): applyFilter(to: gtid)
        case .mariaDBGTID(let gtid, _): applyFilter(to: gtid)
        case .query, .loadData: if let statement { try await take(statement) }
        case .rowsQuery(let text): if config.includesQuery { cursor.source.query = text.utf8String }
        case .tableMap(let map):
            guard !isExcluded, !tables.isCurrent(map) else { break }
            let changes = try await tables.register(map, at: cursor) { [copies] in
                copies?.drops($0) ?? false
            }
            for record in schemas.records(of: changes, source: cursor.source, .streamed) {
                emit(record, at: cursor.offset)
            }
        case .rows(let rows): if !isExcluded { try await take(rows) }
        case .incident(let message):
            try skip("the server reports that changes are missing from the binlog: \(message)")
        case .rotate: tables.removeAll()
        case .commit, .prepare, .formatDescription, .previousGTIDs, .transactionPayload, .heartbeat,
            .other:
            break
        }
        defer { if !cursor.isInTransaction { isRepeated = false } }
        if let time = cursor.leave(event, kind),
            let record = transactions?.end(id: transactionID, time: time)
        {
            emit(record, at: cursor.committed)
        }
    }

    /// Applies `event.processing.failure.handling.mode` to changes that cannot be decoded.
    private func skip(_ problem: String) throws {
        try config.undecodableEvents.handle(
            "\(problem) (at \(cursor.source.location))",
            key: "event.processing.failure.handling.mode", context.log)
    }

    // MARK: Transactions

    private func applyFilter(to gtid: GTID?) {
        let sources = config.gtidSources
        guard config.filtersRowsByGTID, !sources.included.isEmpty || !sources.excluded.isEmpty
        else { return }
        isExcluded = gtid.map { !sources.passes($0.origin) } ?? false
    }

    private func begin() {
        tables.trim()
        copies?.begin()
        snapshots?.incremental.note(transaction: 0)
        guard transactions != nil else { return }
        let source = cursor.source
        transactionID = source.gtid ?? "file=\(source.file),pos=\(source.position)"
        if let record = transactions?.begin(id: transactionID, time: source.time),
            let offset = cursor.offsetOfBegin
        {
            emit(record, at: offset)
        }
    }

    /// Continues with the rows of an XA transaction if it was prepared before a snapshot, which
    /// lacks them. Returns false if they were emitted, and no older rows can have followed.
    private func splice(_ xid: String, at commit: BinlogEvent) async throws -> Bool {
        var start = prepared.takeOvertaken(xid)
        guard !isExcluded else { return false }
        let here = BinlogOffset(file: cursor.source.file, position: commit.range?.lowerBound ?? 4)
        let wasSeen = start != nil
        if !wasSeen { start = try await earlier.start(of: xid, before: here, schemas) }
        var problem = "was prepared in a binlog file that the server has purged"
        if let start {
            let wasEmitted = wasSeen || schemas.snapshotOffset.map(start.precedes) == false
            // Offsets do not show whether an earlier run has taken a snapshot on request.
            guard !wasEmitted || snapshots != nil || copies != nil else { return false }
            do {
                let events = try await BinlogStream(
                    config, schemas.server, from: start.offset, waits: false)
                stream.splice(events, at: commit)
                isRepeated = wasEmitted
                return true
            } catch let missing as MissingPosition {
                problem = "cannot be read, because \(missing.reason)"
            }
        }
        try skip(
            "the XA transaction \(xid) \(problem), so its rows may be missing; take a new snapshot")
        return false
    }

    // MARK: Rows

    private func take(_ event: RowsEvent) async throws {
        guard let mapped = try tables.table(event.tableID, at: cursor.source.location) else {
            return
        }
        let table = mapped.table
        if table.format.isCopied, copies?.noteChange(of: table.id) == false { return }
        var images: RowImages
        do throws(MySQLError) { images = try event.images(mapped.types) } catch {
            return try skip("cannot decode changes of \(table.id): \(error)")
        }
        // As in Debezium, skipped rows do not affect the `row` of later schema change events.
        let isSkipped = config.capture.skips(
            event.operation == .insert ? .create : event.operation == .update ? .update : .delete)
        var row: Int64 = -1
        while !images.isAtEnd {
            let values = try images.next()
            let new = event.operation == .update ? try images.next() : values
            row += 1
            let wasEmitted = cursor.wasEmitted(row: row)
            // Rows that were emitted still count towards the transaction metadata.
            if wasEmitted, transactions == nil { continue }
            if !isSkipped { cursor.source.row = Int32(clamping: row) }
            var records: [ConnectRecord]
            do throws(DataError) {
                records = try self.records(event.operation, table, values, new)
            } catch {
                guard table.format.isCopied, let copies else { throw error }
                // The copy reports the value, unless the table no longer has it.
                return copies.requireCopy(schemas.folded(table.id))
            }
            for index in records.indices where transactions != nil {
                transactions?.count(&records[index], in: table.id.description, id: transactionID)
            }
            if wasEmitted { continue }
            if table.isSignalTable { try await takeSignal(event.operation, table, values) }
            snapshots?.incremental.note(records, of: table.format.table)
            for index in records.indices {
                emit(
                    records[index],
                    at: cursor.offset(ofRow: row, isLast: index == records.count - 1))
            }
        }
    }

    private func records(
        _ operation: RowsEvent.Operation, _ table: CapturedTable, _ old: [ColumnValue],
        _ new: [ColumnValue]
    ) throws(DataError) -> [ConnectRecord] {
        let records = context.records
        let format = table.format
        let source = cursor.source.value(records, database: table.id.database, table: table.id.name)
        switch operation {
        case .insert: return records.create(format, try table.row(new), source: source)
        case .delete: return records.delete(format, try table.row(old), source: source)
        case .update:
            return records.update(
                format, old: try table.row(old), new: try table.row(new), source: source)
        }
    }

    // MARK: Signals

    private func takeSignal(
        _ operation: RowsEvent.Operation, _ table: CapturedTable, _ values: [ColumnValue]
    ) async throws {
        let texts = table.texts(values)
        guard texts.count >= 3, let id = texts[0], let type = texts[1] else {
            context.log.warning(
                "ignoring a signal: \(table.id) needs the columns id, type and data")
            return
        }
        guard let snapshots, !isRepeated else { return }
        if snapshots.isReading { prepared.noteSnapshot() }
        if operation == .insert {
            append(try await snapshots.take(id: id, type: type, data: texts[2], at: cursor))
        }
        if operation == .delete { append(try await snapshots.takeDeleted(id: id, at: cursor)) }
    }

    // MARK: Statements

    private func take(_ statement: LoggedStatement) async throws {
        switch statement.kind {
        case .begin, .commit, .control: break
        case .rollback:
            copies?.rollBack(isInTransaction: cursor.isInTransaction)
            context.log.warning(
                """
                the binlog has a rollback at \(cursor.source.location); the events of the rows \
                that it undid are not retracted
                """)
        case .dataChange(let names):
            if !isExcluded { try await takeChange(statement, of: names) }
        case .definition:
            let changes = try await schemas.apply(statement, at: cursor)
            tables.invalidate()
            var records = schemas.records(of: changes, source: cursor.source, .streamed)
            for change in changes where change.kind == .truncate && !isExcluded {
                if let id = change.table { records += try await truncate(id) }
            }
            try await copies?.take(changes, of: statement, at: cursor)
            emit(ofStatement: records + (copies?.ledger.takeOutput().map(\.record) ?? []))
        }
    }

    /// Handles a change that was logged as a statement.
    ///
    /// - Parameter names: the names in the statement that may be its tables.
    private func takeChange(_ statement: LoggedStatement, of names: [TableID]) async throws {
        for id in names where config.captures(id) && !schemas.isTemporary(id, for: statement.query)
        {
            if config.storesOnlyCapturedTables, schemas.definition(of: id) == nil,
                try await schemas.count("TABLES", id, "TABLE_TYPE = 'BASE TABLE'") > 0
            {
                _ = try await schemas.lookUp(id, at: cursor.committed)
            }
            guard let definition = schemas.definition(of: id) else { continue }
            if StatementKind.emptiedTable(statement.text) == id,
                try await schemas.count("TABLES", id, "ENGINE <> 'MEMORY'") == 0
            {
                return emit(ofStatement: try await truncate(id))
            }
            // pt-table-checksum logs its results as statements, so that replicas compute their own.
            if ["tbl", "chunk", "this_crc", "this_cnt"].allSatisfy({
                definition.index(of: $0) != nil
            }) {
                if checksumTables.insert(id).inserted {
                    context.log.warning("skipping the changes of pt-table-checksum in \(id)")
                }
                continue
            }
            return try skip(
                "a change of \(id) was logged as a statement; exclude the table, or set "
                    + "binlog_format=ROW for all sessions and take a new snapshot")
        }
    }

    private func truncate(_ name: TableID) async throws -> [ConnectRecord] {
        let id = schemas.folded(name)
        if let copies, config.copies(id) {
            copies.requireCopy(id)
            return []
        }
        if config.captures(id), schemas.definition(of: id) == nil, !config.capture.skips(.truncate)
        {
            _ = try await schemas.lookUp(id, at: cursor.committed)
        }
        guard let table = try await tables.captured(id) else { return [] }
        snapshots?.incremental.recordTruncation(table.format.table)
        return context.records.truncate(
            table.format,
            source: cursor.source.value(context.records, database: id.database, table: id.name))
    }

    private func emit(ofStatement records: [ConnectRecord]) {
        guard !cursor.wasEmitted() else { return }
        for (index, record) in records.enumerated() {
            emit(record, at: cursor.offsetOfStatement(isLast: index == records.count - 1))
        }
    }
}

extension MySQLConfig.Failures {
    /// Fails, warns or does nothing about changes that are skipped.
    ///
    /// - Parameter key: the config key that has this value.
    func handle(_ problem: String, key: String, _ log: Logger) throws {
        if self == .fail { throw RunFailure("\(problem). To skip such changes, set \(key)=warn") }
        if self == .warn { log.warning("skipping changes: \(problem)") }
    }
}
