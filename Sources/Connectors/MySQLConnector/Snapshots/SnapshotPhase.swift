import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import MySQLSchema
import MySQLWire

/// The initial snapshot: the table definitions and the rows at one position of the binlog.
final class SnapshotPhase {
    let schemas: SchemaTracker
    /// The position from which the changes after the snapshot are streamed.
    let offset: BinlogOffset
    private var rows: InitialSnapshot<SnapshotRows>
    private var statements: ArraySlice<[SchemaChange]>
    /// The connection that holds locks until the snapshot ends.
    private let lock: MySQLConnection?

    /// Starts a transaction whose view corresponds to a binlog position, and stores the definitions
    /// at that position in the schema history.
    init(_ context: CaptureContext, _ server: ServerStatus, _ connection: MySQLConnection)
        async throws
    {
        let config = context.config
        let schemas = SchemaTracker(context, server)
        // Create the history first, so that its failure does not follow a lock.
        try await context.history.create()
        // The server must not close the connection while the worker applies backpressure.
        try await connection.query("SET net_write_timeout = 31536000, wait_timeout = 2147483")
        try await connection.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        var lock = try await Self.lock(config)
        var offset = try await Self.begin(context, server, connection, isLocked: lock != nil)
        if config.ignoresGTIDs { offset.gtids = nil }
        offset.seconds = WallClock.microseconds / 1_000_000
        let tables = try await SchemaSnapshot.tables(config, connection)
        let definitions = try await SchemaSnapshot(schemas, tables: tables, connection)
        if config.locking != .extended { try await lock.take()?.query("UNLOCK TABLES") }
        try await definitions.store(schemas, at: offset)
        let captured = config.capture.snapshotMode.rows == .never ? [] : schemas.capturedTables
        let order = config.capture.filters.snapshotOrder(of: captured.map { TableName($0) })
        context.log.info("taking a snapshot of the rows of \(order.count) tables at \(offset)")
        self.schemas = schemas
        self.offset = offset
        self.lock = lock
        statements = definitions.statements[...]
        rows = InitialSnapshot(
            SnapshotRows(order.map { TableID($0) }, schemas, at: offset, connection),
            context.records)
    }

    /// Blocks writes, and returns the connection that holds the lock; nil if nothing is locked.
    private static func lock(_ config: MySQLConfig) async throws -> MySQLConnection? {
        guard config.locking != .none else { return nil }
        let connection = try await MySQLConnection.open(config.address)
        let seconds = min(max(1, config.capture.snapshotLockTimeoutMs / 1000), 31_536_000)
        try await connection.query("SET lock_wait_timeout = \(seconds), wait_timeout = 2147483")
        do {
            try await connection.query("FLUSH TABLES WITH READ LOCK")
        } catch MySQLError.server(let code, _)
            where [1045, 1227].contains(code) && config.locking != .perconaOnly
        {
            // Managed servers deny the global lock.
            let tables = try await SchemaSnapshot.tables(config, connection).filter(config.captures)
            guard !tables.isEmpty else { return nil }
            try await connection.query(
                "LOCK TABLES " + tables.map { $0.quoted + " READ" }.joined(separator: ", "))
        }
        return connection
    }

    /// Starts the transaction, and returns its position.
    private static func begin(
        _ context: CaptureContext, _ server: ServerStatus, _ connection: MySQLConnection,
        isLocked: Bool
    ) async throws -> BinlogOffset {
        // Without a lock, a change between these two statements is in both the snapshot and the
        // stream. In the other order it would be in neither.
        let status = try await server.position(connection)
        try await connection.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        if !status.only.isEmpty || !status.ignored.isEmpty {
            context.log.warning(
                """
                the server filters its binlog (binlog_do_db: \(status.only), binlog_ignore_db: \
                \(status.ignored)), so changes of the other databases are not streamed
                """)
        }
        guard server.isMariaDB, !isLocked else { return status.offset }
        let rows = try await connection.query("SHOW STATUS LIKE 'binlog_snapshot_%'")
        guard let file = rows.first?[1], let position = rows.last?[1].flatMap({ Int64($0) }) else {
            throw MySQLError.malformed("the snapshot has no binlog position")
        }
        var offset = BinlogOffset(file: file, position: position)
        offset.gtids = try await server.gtids(
            "BINLOG_GTID_POS(\(file.sqlLiteral), \(position))", connection)
        return offset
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
    private let schemas: SchemaTracker
    private let position: BinlogOffset
    private let connection: MySQLConnection
    private var tables: ArraySlice<TableID>
    private var current: (selection: TableSelection, response: QueryResponse)?

    init(
        _ tables: [TableID], _ schemas: SchemaTracker, at offset: BinlogOffset,
        _ connection: MySQLConnection
    ) {
        self.tables = tables[...]
        self.schemas = schemas
        self.connection = connection
        position = offset
        fields = SourceFields(
            file: offset.file, position: offset.position, time: offset.seconds * 1_000_000)
    }

    mutating func nextBatch() async throws -> RowBatch? {
        if current == nil, let table = tables.popFirst() { current = try await select(table) }
        guard let (selection, started) = current.take() else { return nil }
        var response = started
        let rows: [TextRow]
        do { rows = try await connection.rows(of: &response) } catch let error as MySQLError
            where error.code == 1054 || error.code == 1146
        {
            throw RetriableError("\(selection.table.id) has changed during the snapshot: \(error)")
        }
        if !response.isDone { current = (selection, response) }
        return RowBatch(selection.table.format, try rows.map { try selection.row($0) })
    }

    private func select(_ id: TableID) async throws -> (TableSelection, QueryResponse) {
        let context = schemas.context
        guard let definition = schemas.definition(of: id) else {
            throw RunFailure("the definition of \(id) is not known")
        }
        let table = try CapturedTable(id, definition, context)
        table.format.warnOfUnmaskedColumns()
        var selection = TableSelection(table)
        var source = id.quoted
        if let custom = context.config.capture.filters.snapshotStatement(for: TableName(id)) {
            source = "(\(custom)) custom"
            var response = connection.send("SELECT * FROM \(source) LIMIT 0")
            while !response.isDone { _ = try await connection.rows(of: &response) }
            selection = TableSelection(table, available: response.columns)
        }
        let columns = selection.expressions.joined(separator: ", ")
        return (selection, connection.send("SELECT \(columns) FROM \(source)"))
    }

    func source(of table: TableName, _ mark: SnapshotMark) -> ConnectValue {
        fields.value(schemas.context.records, database: table.schema, table: table.name, mark)
    }

    func offset(isLast: Bool) -> ConnectMap {
        var offset = position
        offset.isInSnapshot = !isLast
        return offset.map()
    }
}
