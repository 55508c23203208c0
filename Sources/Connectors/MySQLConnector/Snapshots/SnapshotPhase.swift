import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import MySQLCore

/// The initial snapshot: the table definitions and the rows at one position of the binlog.
final class SnapshotPhase {
    let schemas: SchemaTracker
    /// The position from which the changes after the snapshot are streamed.
    let offset: BinlogOffset
    private var rows: InitialSnapshot<SnapshotRows>
    private var statements: ArraySlice<[SchemaChange]>
    /// The transaction, which may hold a lock until the snapshot ends.
    private let view: SnapshotView

    /// Starts a transaction whose view corresponds to a binlog position, and stores the definitions
    /// at that position in the schema history.
    init(_ context: CaptureContext, _ server: ServerStatus, _ connection: MySQLConnection)
        async throws
    {
        let config = context.config
        let schemas = SchemaTracker(context, server)
        // Create the history first, so that its failure does not follow a lock.
        try await context.history.create()
        var view = try await SnapshotView(context, server, connection)
        let offset = view.offset
        let tables = try await SchemaSnapshot.tables(config, connection)
        let definitions = try await SchemaSnapshot(schemas, tables: tables, connection)
        try await view.unlock()
        try await definitions.store(schemas, at: offset)
        let captured = config.capture.snapshotMode.rows == .never ? [] : schemas.capturedTables
        let order = config.capture.filters.snapshotOrder(of: captured.map { TableName($0) })
            .filter { !config.capture.isCopied($0) }
        context.log.info("taking a snapshot of the rows of \(order.count) tables at \(offset)")
        self.schemas = schemas
        self.offset = offset
        self.view = view
        statements = definitions.statements[...]
        let tablesToRead = order.map {
            (id: TableID($0), select: config.capture.filters.snapshotStatement(for: $0))
        }
        rows = InitialSnapshot(
            SnapshotRows(
                tablesToRead, schemas, view, offsets: (offset.ofDefinitions.map(), offset.map())),
            context.records)
    }

    /// Returns the next records, which may be none, or nil once the snapshot is complete.
    func next() async throws -> [SourceRecord]? {
        // The last statement is held back, because it is the last record if no row follows.
        if statements.count > 1 {
            let count = min(64, statements.count - 1)
            defer { statements.removeFirst(count) }
            return statements.prefix(count).flatMap { records(of: $0, .during) }
        }
        let next = try await rows.next()
        guard next?.isEmpty != true, let last = statements.popFirst() else { return next }
        return records(of: last, next == nil ? .last : .during) + (next ?? [])
    }

    private func records(of changes: [SchemaChange], _ mark: SnapshotMark) -> [SourceRecord] {
        let position = rows.source.offset(isLast: false)
        return schemas.records(of: changes, source: rows.source.fields, mark).map {
            schemas.context.record($0, at: position)
        }
    }
}

/// Reads the rows of the captured tables in the snapshot's transaction.
struct SnapshotRows: SnapshotSource {
    let fields: SourceFields
    /// The offset at which the schema history gave the definitions; nil if the server gave them.
    var historyOffset: BinlogOffset?
    private let schemas: SchemaTracker
    private let offsets: (during: ConnectMap, last: ConnectMap)
    private let connection: MySQLConnection
    private var tables: ArraySlice<(id: TableID, select: String?)>
    private var current: (selection: TableSelection, response: QueryResponse)?
    /// Whether the current table is read with a custom SELECT.
    private var isPartial = false

    /// - Parameters:
    ///   - tables: each with the SELECT that replaces the whole table, if any.
    ///   - offsets: the source offsets of the last row, and of the rows before it.
    init(
        _ tables: [(id: TableID, select: String?)], _ schemas: SchemaTracker, _ view: SnapshotView,
        offsets: (during: ConnectMap, last: ConnectMap)
    ) {
        self.tables = tables[...]
        self.schemas = schemas
        self.offsets = offsets
        connection = view.connection
        let offset = view.offset
        fields = SourceFields(
            file: offset.file, position: offset.position, time: offset.seconds * 1_000_000)
    }

    mutating func nextBatch() async throws -> RowBatch? {
        if current == nil, let (id, custom) = tables.popFirst() {
            current = try await select(id, custom)
            isPartial = custom != nil
        }
        guard let (selection, started) = current.take() else { return nil }
        var response = started
        let rows: [TextRow]
        do { rows = try await connection.rows(of: &response) } catch let error as MySQLError
            where error.code == 1054 || error.code == 1146
        {
            let table = selection.table
            // A retry has another definition from the history only if the binlog has the change.
            if let historyOffset,
                try await !schemas.hasChanged(table.id, table.definition, after: historyOffset)
            {
                throw RunFailure(
                    "\(table.id) differs from the schema history, and the binlog lacks the "
                        + "change: \(error). Take a new snapshot by resetting the offsets, or "
                        + "delete the schema history and set snapshot.mode=recovery")
            }
            throw RetriableError("\(table.id) has changed during the snapshot: \(error)")
        }
        if !response.isDone { current = (selection, response) }
        return RowBatch(
            selection.table.format, try rows.map { try selection.row($0) }, isPartial: isPartial)
    }

    private func select(_ id: TableID, _ custom: String?) async throws -> (
        TableSelection, QueryResponse
    ) {
        let context = schemas.context
        guard let definition = schemas.definition(of: id) else {
            throw RunFailure("the definition of \(id) is not known")
        }
        let table = try CapturedTable(id, definition, context)
        table.format.warnOfUnmaskedColumns()
        return try await connection.select(table, replacedBy: custom)
    }

    func source(of table: TableName, _ mark: SnapshotMark) -> ConnectValue {
        fields.value(schemas.context.records, database: table.schema, table: table.name, mark)
    }

    func offset(isLast: Bool) -> ConnectMap { isLast ? offsets.last : offsets.during }
}

extension MySQLConnection {
    /// Sends the query for all rows of a table.
    ///
    /// - Parameter custom: the SELECT that replaces the table, if any.
    func select(_ table: CapturedTable, replacedBy custom: String?) async throws -> (
        TableSelection, QueryResponse
    ) {
        var selection = TableSelection(table)
        var source = table.id.quoted
        if let custom {
            source = ChunkStatement.parenthesized(custom.firstStatement) + " custom"
            var response = send("SELECT * FROM \(source) LIMIT 0")
            while !response.isDone { _ = try await rows(of: &response) }
            selection = TableSelection(table, available: response.columns)
        }
        let columns = selection.expressions.joined(separator: ", ")
        return (selection, send("SELECT \(columns) FROM \(source)"))
    }
}
