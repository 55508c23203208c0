import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MySQLCore

/// Executes the signals of a binlog reader: incremental and blocking snapshots.
///
/// A blocking snapshot opens a consistent view, lets the reader continue up to the view's position,
/// and emits the rows there. So they are neither older nor newer than the surrounding changes.
final class SignaledSnapshots {
    /// A blocking snapshot. `rows` is nil until the reader has reached the view.
    private struct Blocking {
        let tables: [SnapshotProgress.Table]
        let view: SnapshotView
        var rows: InitialSnapshot<SnapshotRows>?
    }

    /// The incremental snapshot, to which the reader reports its changes.
    var incremental: IncrementalSnapshot
    private let schemas: SchemaTracker
    private let context: CaptureContext
    private let marks: LogWatermarks
    private var blocking: Blocking?
    /// The earliest time for the next attempt to take the lock of a blocking snapshot.
    private var nextAttempt = ContinuousClock.now

    /// Returns nil if the connector reads no signals.
    ///
    /// - Parameter stored: the stored offset, which may have snapshots in progress.
    init?(_ schemas: SchemaTracker, _ stream: BinlogStream, after stored: ConnectMap?) {
        let context = schemas.context
        guard context.config.readsSignals else { return nil }
        self.schemas = schemas
        self.context = context
        marks = LogWatermarks(wake: stream.wake)
        let table = context.config.capture.isReadOnly ? nil : context.config.capture.signalTable
        let chunks = ChunkReader(schemas, table.map { .table(TableID($0)) } ?? .log(marks))
        incremental = IncrementalSnapshot(context.records, chunks, after: stored, context.log)
    }

    /// Whether a blocking snapshot is emitting its rows, between which nothing else may be emitted.
    var isBlocking: Bool { blocking?.rows != nil }

    /// Whether a snapshot of either kind is reading rows.
    var isReading: Bool { isBlocking || !incremental.progress.tables.isEmpty }

    /// Whether a blocking snapshot holds a lock, for which the reader's own writes would wait.
    var isLocked: Bool { blocking?.view.isLocked == true }

    // MARK: Signals

    /// Handles a signal or a watermark, and returns the resulting records.
    func take(id: String, type: String, data: String?, at cursor: BinlogCursor) async throws
        -> [SourceRecord]
    {
        let found = try await define(incremental.progress.tables.prefix(1), at: cursor)
        let schemas = schemas
        let config = context.config
        return found
            + (try await incremental.take(id: id, type: type, data: data, at: position(cursor)) {
                // The history may lack tables that were added to the include list.
                let present = try await SchemaSnapshot.tables(config, schemas.control.get())
                let added = present.filter {
                    config.captures($0) && schemas.definition(of: $0) == nil
                }
                return (schemas.capturedTables + added).map { TableName($0) }
                    .filter { !config.capture.isCopied($0) }
            })
    }

    /// Handles a row that was deleted from the signal table.
    func takeDeleted(id: String, at cursor: BinlogCursor) async throws -> [SourceRecord] {
        try await incremental.takeDeleted(id: id, at: position(cursor))
    }

    private func position(_ cursor: BinlogCursor) -> IncrementalSnapshot.Position {
        let source = cursor.source
        let records = context.records
        return .init(offset: cursor.offset.map()) {
            source.value(records, database: $0.schema, table: $0.name, .incremental)
        }
    }

    private func offset(_ cursor: BinlogCursor) -> ConnectMap {
        cursor.offset.map(progress: incremental.progress.entries)
    }

    /// Looks up the definitions that the catalog lacks, and returns their schema change events.
    private func define(_ tables: ArraySlice<SnapshotProgress.Table>, at cursor: BinlogCursor)
        async throws -> [SourceRecord]
    {
        var records: [ConnectRecord] = []
        for id in tables.map({ TableID($0.name) }) where schemas.definition(of: id) == nil {
            let changes = try await schemas.lookUp(id, at: cursor.committed)
            records += schemas.records(of: changes, source: cursor.source, .streamed)
        }
        return records.map { context.record($0, at: offset(cursor)) }
    }

    // MARK: Work between transactions

    /// Returns whether `work` must be called before the next event is processed.
    func isDue(at cursor: BinlogCursor) -> Bool {
        !cursor.isInTransaction && (hasReached(marks.position, cursor) || isBlockingDue(cursor))
    }

    private func hasReached(_ position: BinlogOffset?, _ cursor: BinlogCursor) -> Bool {
        position.map { cursor.hasReached($0, context.config.gtidSources.passes) } ?? false
    }

    private func isBlockingDue(_ cursor: BinlogCursor) -> Bool {
        if let blocking { return hasReached(blocking.view.offset, cursor) }
        return !incremental.progress.blocking.isEmpty && nextAttempt <= .now
    }

    /// Performs one step of the work that is due, and returns its records.
    ///
    /// - Parameter last: the last transaction that was streamed.
    func work(at cursor: BinlogCursor, after last: PreparedTransactions.Start?) async throws
        -> [SourceRecord]
    {
        guard isBlockingDue(cursor) else {
            guard let mark = marks.take() else { return [] }
            // The chunk of a closing watermark is available only after this.
            mark.passed.yield(last)
            return try await take(id: mark.id, type: mark.type, data: nil, at: cursor)
        }
        let count = blocking?.tables.count ?? incremental.progress.blocking.count
        do {
            if let records = try await continueBlocking(at: cursor) { return records }
            context.log.info("the blocking snapshot is complete")
        } catch let error as SnapshotLock.Unavailable {
            context.log.warning("postponing the blocking snapshot: \(error)")
            nextAttempt = .now + error.pause
            return []
        } catch  where !error.isRetriable && !(error is CancellationError) {
            context.log.error("aborted the blocking snapshot: \(error)")
        }
        blocking = nil
        incremental.finishBlocking(count: count)
        return [context.record(.offsetOnly, at: offset(cursor))]
    }

    /// Returns the next records, which may be none, or nil once the snapshot is complete.
    private func continueBlocking(at cursor: BinlogCursor) async throws -> [SourceRecord]? {
        guard let current = blocking else {
            let connection = try await MySQLConnection.open(context.config.address)
            var view = try await SnapshotView(context, schemas.server, connection)
            try await view.unlock()
            blocking = Blocking(tables: incremental.progress.blocking, view: view)
            return []
        }
        if var rows = current.rows {
            defer { blocking?.rows = rows }
            return try await rows.next()
        }
        let found = try await define(current.tables[...], at: cursor)
        let names = current.tables.map(\.name.description)
        context.log.info("taking a blocking snapshot of \(names) at \(current.view.offset)")
        let tables = current.tables.map { (id: TableID($0.name), select: select($0)) }
        let offset = offset(cursor)
        var rows = SnapshotRows(tables, schemas, current.view, offsets: (offset, offset))
        rows.historyOffset = cursor.committed
        blocking?.rows = InitialSnapshot(rows, context.records)
        return found
    }

    /// Returns the SELECT for a table. As in Debezium, a filter is a whole statement, but a
    /// condition also works.
    private func select(_ table: SnapshotProgress.Table) -> String? {
        guard let filter = table.filter, !filter.isEmpty else {
            return context.config.capture.filters.snapshotStatement(for: table.name)
        }
        let word = filter.drop(while: \.isWhitespace).prefix { $0.isLetter || $0 == "_" }
        return ["SELECT", "WITH"].contains(word.uppercased())
            ? filter : "SELECT * FROM \(TableID(table.name).quoted) WHERE \(filter)"
    }
}
