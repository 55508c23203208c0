import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MySQLSchema
import MySQLWire

/// Converts the events of the binlog to records.
final class BinlogReader {
    /// The number of records after which a batch ends.
    private static let batchSize = 512

    private let stream: BinlogStream
    private let schemas: SchemaTracker
    private let context: CaptureContext
    private var tables: MappedTables
    private var cursor: BinlogCursor
    private var snapshot: IncrementalSnapshot?
    /// Nil unless `provide.transaction.metadata` is enabled.
    private var transactions: TransactionEvents?
    private var transactionID = ""
    /// Whether the GTID filters exclude the rows of the current transaction.
    private var isExcluded = false
    private var found: [SourceRecord] = []
    /// The last offset between transactions that was handed to the worker.
    private var emitted: BinlogOffset?
    private var nextProgress = ContinuousClock.now
    private var nextHeartbeat = ContinuousClock.now

    private var config: MySQLConfig { context.config }

    /// - Parameter progress: the stored offset, which may contain an incremental snapshot.
    init(
        _ stream: BinlogStream, _ schemas: SchemaTracker, from offset: BinlogOffset,
        progress: ConnectMap?
    ) {
        let (context, config) = (schemas.context, schemas.context.config)
        self.stream = stream
        self.schemas = schemas
        self.context = context
        tables = MappedTables(schemas)
        // MariaDB sends statements only with `include.query`, and then Debezium counts them.
        cursor = BinlogCursor(
            from: offset, tracksGTIDs: schemas.server.hasGTIDs && !config.ignoresGTIDs,
            trustsEventCount: !(schemas.server.isMariaDB && config.includesQuery)
                || offset.identity != nil)
        transactions = TransactionEvents(config.capture)
        snapshot = config.capture.signalTable.map {
            IncrementalSnapshot(
                context.records, ChunkReader(schemas, signals: TableID($0)), after: progress,
                context.log)
        }
    }

    /// Returns the records of the next events, which may be none.
    func next() async throws -> [SourceRecord] {
        try snapshot?.checkRun()
        var event = try stream.next()
        if event == nil {
            try await stream.receive()
            event = try stream.next()
        }
        while let current = event {
            cursor.enter(current)
            try await take(current)
            // MariaDB's annotations are not counted, so that offsets do not depend on them.
            if case .rowsQuery = current.body, schemas.server.isMariaDB {
            } else {
                cursor.leave(current)
            }
            // Prefer to end between transactions, where heartbeats and signals are handled.
            let limit = cursor.open == nil ? Self.batchSize / 2 : Self.batchSize
            event = found.count < limit ? try stream.next() : nil
        }
        if cursor.open == nil { try await runPeriodicWork() }
        defer { found = [] }
        return found
    }

    /// Emits a heartbeat, or the offset alone, so that it advances while no captured table changes.
    private func runPeriodicWork() async throws {
        let now = ContinuousClock.now
        if let interval = config.capture.heartbeatInterval, nextHeartbeat <= now {
            nextHeartbeat = now + interval
            if let query = config.capture.heartbeatQuery {
                try await schemas.control.get().query(query)
            }
            emit(context.records.heartbeat(), at: cursor.committed)
        }
        guard nextProgress <= now || !found.isEmpty else { return }
        nextProgress = now + .milliseconds(200)
        for signal in try await context.signalTopic?.poll() ?? [] {
            try await takeSignal(id: signal.id, type: signal.type, data: signal.data)
            emitted = nil
        }
        if emitted != cursor.committed { emit(.offsetOnly, at: cursor.committed) }
        emitted = cursor.committed
    }

    private func emit(_ record: ConnectRecord, at offset: BinlogOffset) {
        found.append(
            context.record(record, at: offset.map(progress: snapshot?.progress.entries ?? [])))
    }

    private func take(_ event: BinlogEvent) async throws {
        switch event.body {
        case .gtid(let gtid, _): applyFilter(to: gtid)
        case .mariaDBGTID(let gtid, let isStandalone):
            applyFilter(to: gtid)
            if !isStandalone { begin(thread: nil) }
        case .query(let query), .loadData(let query): try await take(query)
        case .rowsQuery(let text): if config.includesQuery { cursor.source.query = text.utf8String }
        case .tableMap(let map):
            if !isExcluded, !tables.isCurrent(map) {
                try await tables.register(map, at: cursor.source.location)
            }
        case .rows(let rows): if !isExcluded { try await take(rows) }
        case .commit: commit()
        case .incident(let message):
            try skip("the server reports that changes are missing from the binlog: \(message)")
        case .rotate: tables.removeAll()
        case .formatDescription, .previousGTIDs, .transactionPayload, .heartbeat, .other: break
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

    private func begin(thread: Int64?) {
        guard cursor.open == nil else { return }
        cursor.begin(thread: thread)
        tables.trim()
        snapshot?.note(transaction: 0)
        guard transactions != nil else { return }
        let source = cursor.source
        transactionID = source.gtid ?? "file=\(source.file),pos=\(source.position)"
        var offset = cursor.offset
        offset.event = 1
        if let record = transactions?.begin(id: transactionID, time: source.time), !cursor.isResumed
        {
            emit(record, at: offset)
        }
    }

    private func commit() {
        let wasOpen = cursor.open != nil
        cursor.commit()
        if wasOpen, let record = transactions?.end(id: transactionID, time: cursor.source.time) {
            emit(record, at: cursor.committed)
        }
    }

    // MARK: Rows

    private func take(_ event: RowsEvent) async throws {
        guard let mapped = try tables.table(event.tableID, at: cursor.source.location) else {
            return
        }
        let table = mapped.table
        var images: RowImages
        do throws(MySQLError) { images = try event.images(mapped.types) } catch {
            return try skip("cannot decode changes of \(table.id): \(error)")
        }
        // As in Debezium, skipped rows do not affect the `row` of later schema change events.
        let isSkipped = config.capture.skips(
            event.operation == .insert ? .create : event.operation == .update ? .update : .delete)
        var offset = cursor.offset
        while !images.isAtEnd {
            let values = try images.next()
            let new = event.operation == .update ? try images.next() : values
            let row = offset.row
            offset.row += 1
            let wasEmitted = cursor.wasEmitted(row: row)
            // Rows that were emitted still count towards the transaction metadata.
            if wasEmitted, transactions == nil { continue }
            if !isSkipped { cursor.source.row = Int32(clamping: row) }
            var records = try records(event.operation, table, values, new)
            for index in records.indices where transactions != nil {
                transactions?.count(&records[index], in: table.id.description, id: transactionID)
            }
            if wasEmitted { continue }
            if table.isSignalTable { try await takeSignal(event.operation, table, values) }
            snapshot?.note(records, of: table.format.table)
            for index in records.indices {
                // A restart before the last record of a row is stored repeats the whole row.
                offset.row = index == records.count - 1 ? row + 1 : row
                emit(records[index], at: offset)
            }
        }
    }

    private func records(
        _ operation: RowsEvent.Operation, _ table: CapturedTable, _ old: [ColumnValue],
        _ new: [ColumnValue]
    ) throws(DataError) -> [ConnectRecord] {
        let (records, format) = (context.records, table.format)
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

    private var signalPosition: IncrementalSnapshot.Position {
        let (source, records) = (cursor.source, context.records)
        return .init(offset: cursor.offset.map()) {
            source.value(records, database: $0.schema, table: $0.name, .incremental)
        }
    }

    private func takeSignal(
        _ operation: RowsEvent.Operation, _ table: CapturedTable, _ values: [ColumnValue]
    ) async throws {
        let texts = table.texts(values)
        guard texts.count >= 3, let id = texts[0], let type = texts[1] else {
            context.log.warning(
                "ignoring a signal: \(table.id) needs the columns id, type and data")
            return
        }
        if operation == .insert { try await takeSignal(id: id, type: type, data: texts[2]) }
        if operation == .delete {
            let position = signalPosition
            found += try await snapshot?.takeDeleted(id: id, at: position) ?? []
        }
    }

    private func takeSignal(id: String, type: String, data: String?) async throws {
        let (position, schemas) = (signalPosition, schemas)
        found +=
            try await snapshot?.take(id: id, type: type, data: data, at: position) {
                schemas.capturedTables.map { TableName($0) }
            } ?? []
    }

    // MARK: Statements

    private func take(_ query: BinlogEvent.Query) async throws {
        if query.statement.elementsEqual("BEGIN".utf8) { return begin(thread: query.thread) }
        let statement = try await schemas.text(of: query)
        let dialect = SQLDialect(sqlMode: query.sqlMode, isMariaDB: schemas.server.isMariaDB)
        switch StatementKind(statement, database: query.database, dialect: dialect) {
        case .begin: return begin(thread: query.thread)
        case .commit: return commit()
        case .control: break
        case .rollback(let endsTransaction):
            context.log.warning(
                """
                the binlog has a rollback at \(cursor.source.location); the events of the rows \
                that it undid are not retracted
                """)
            if endsTransaction { return commit() }
        case .dataChange(let names):
            guard !isExcluded, let table = names.first(where: schemas.isKnownAndCaptured) else {
                break
            }
            try skip(
                "a change of \(table) was logged as a statement; set binlog_format=ROW for all "
                    + "sessions, and take a new snapshot")
        case .definition: return try await define(statement, query, dialect)
        }
        if cursor.open == nil { cursor.commit() }
    }

    private func define(
        _ statement: String, _ query: BinlogEvent.Query, _ dialect: SQLDialect
    ) async throws {
        let changes = try await schemas.apply(
            statement, query, dialect, at: cursor.historyPosition, gtid: cursor.gtid)
        tables.invalidate()
        var records = schemas.records(of: changes, source: cursor.source, .streamed)
        for change in changes where change.kind == .truncate && !isExcluded {
            guard let id = change.table, let table = try await tables.captured(id) else { continue }
            snapshot?.recordTruncation(table.format.table)
            records += context.records.truncate(
                table.format,
                source: cursor.source.value(context.records, database: id.database, table: id.name))
        }
        if cursor.wasEmitted(row: 0) { return }
        let before = cursor.offset
        if cursor.open == nil { cursor.commit() }
        for (index, record) in records.enumerated() {
            emit(record, at: index == records.count - 1 ? cursor.offset : before)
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
