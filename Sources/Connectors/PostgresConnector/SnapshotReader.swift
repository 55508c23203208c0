import ChangeCapture
import ConnectCore
import KafkaText
import Logging
import PostgresWire

/// Reads a consistent snapshot of all captured tables.
struct SnapshotReader: SnapshotSource {
    private let connection: PostgresConnection
    private let settings: PostgresSourceSettings
    private let sourceFields: SourceFields
    private let types: PostgresTypes
    private let log: Logger
    private var tables: ArraySlice<TableName>
    /// The position from which to stream once the snapshot is complete.
    private(set) var position: LogPosition
    /// The table that is being read, and the rows of its cursor's current FETCH.
    private var current: (format: RelationFormat, rows: RowStream)?

    /// Begins the snapshot transaction.
    ///
    /// - Parameters:
    ///   - snapshot: the name of the snapshot exported when the slot was created. If nil, a new one
    ///     is taken, and the transactions visible to it are skipped when streaming.
    ///   - slotPosition: the slot's confirmed position; nil if there is no slot.
    init(_ changes: PostgresChanges, snapshot: String?, slotPosition: LSN?) async throws {
        settings = changes.settings
        log = changes.log
        sourceFields = SourceFields(records: changes.records, database: settings.database)
        log.info("taking a snapshot of the database \(changes.settings.database)")
        connection = try await PostgresConnection.open(settings.address())
        try await connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        if let snapshot {
            try await connection.query("SET TRANSACTION SNAPSHOT \(snapshot.asText)")
        }
        position = try await Self.position(connection)
        position.flushLimit = slotPosition ?? position.place
        position.tableFilterHash = settings.tableFilterHash
        position.copies = changes.start?.copies.map(CopyLedger.invalidating)
        types = try await PostgresTypes(connection)
        let captured = try await settings.coverage(connection).captured
        tables =
            settings.capture.filters.snapshotOrder(of: captured)
            .filter { !changes.settings.capture.isCopied($0) }[...]
        guard settings.locksTables, !tables.isEmpty else { return }
        try await connection.query(
            """
            SET LOCAL lock_timeout = \(Int32(clamping: settings.capture.snapshotLockTimeoutMs));
            LOCK TABLE \(tables.map(\.quoted).joined(separator: ", ")) IN ACCESS SHARE MODE
            """)
    }

    private static func position(_ connection: PostgresConnection) async throws -> LogPosition {
        let rows = try await connection.query(
            """
            SELECT txid_current_snapshot(),
                CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
                    ELSE pg_current_wal_insert_lsn() END,
                CASE WHEN NOT pg_is_in_recovery() THEN txid_current() END,
                (extract(epoch FROM now()) * 1000000)::bigint
            """)
        guard let row = rows.first, let end = row[1].string.flatMap({ LSN($0) }) else {
            throw PostgresError.malformed("the current WAL position is missing or invalid")
        }
        var position = LogPosition(
            place: end,
            transaction: row[2].string.flatMap { UInt64($0) }.map {
                UInt32(truncatingIfNeeded: $0)
            },
            time: row[3].string.flatMap { Int64($0) } ?? 0)
        position.visible = VisibleTransactions(snapshot: row[0].string ?? "", end: end)
        position.isSnapshotDone = true
        return position
    }

    func source(of table: TableName, _ mark: SnapshotMark) -> ConnectValue {
        sourceFields.value(at: position, of: table, mark)
    }

    func offset(isLast: Bool) -> ConnectMap {
        var position = position
        position.isSnapshotDone = isLast
        return position.offset
    }

    mutating func nextBatch() async throws -> RowBatch? {
        if current == nil, let table = tables.popFirst() {
            current = (try await declareCursor(table), fetch())
        }
        guard let format = current?.format, var stream = current?.rows else {
            try await connection.query("COMMIT")
            return nil
        }
        let rows = try await stream.next(bytes: RowBatch.maxBytes)
        if !stream.isFinished {
            current = (format, stream)
        } else if stream.count == settings.capture.snapshotFetchRows {
            current = (format, fetch())
        } else {
            try await connection.query("CLOSE rows")
            current = nil
        }
        let failures = settings.eventFailures
        let log = log
        let converted: [TableFormat.Row] = try rows.compactMap { row in
            try failures.converting("a row of the snapshot", log) { try format.row(row) }
        }
        let statement = settings.capture.filters.snapshotStatement(for: format.format.table)
        return RowBatch(format.format, converted, isPartial: statement != nil)
    }

    private func fetch() -> RowStream {
        RowStream("FETCH FORWARD \(settings.capture.snapshotFetchRows) FROM rows", connection)
    }

    private func declareCursor(_ table: TableName) async throws -> RelationFormat {
        let known = try await TableColumns(table, connection)
        let format = try await RelationFormat.selecting(
            table, known, connection, settings, types, log)
        format.format.warnOfUnmaskedColumns()
        try await connection.declareRows(
            format.selectList(known), from: try await table.fromClause(connection),
            replacedBy: settings.capture.filters.snapshotStatement(for: table))
        return format
    }
}

extension PostgresConnection {
    /// Declares the cursor `rows` for columns of a table.
    ///
    /// - Parameter statement: a SELECT that replaces the table. Columns that it lacks are NULL.
    func declareRows(_ columns: [String], from table: String, replacedBy statement: String?)
        async throws
    {
        var list = columns
        var rows = table
        if let statement {
            // The line break keeps a trailing SQL comment from hiding the closing parenthesis.
            rows = "(\(statement)\n) AS selected"
            let result = try await select("SELECT * FROM \(rows) LIMIT 0")
            let available = UTF8Set(result.columns.map(\.name.asName))
            list = list.map { available.contains($0) ? $0 : "NULL" }
        }
        try await query(
            "DECLARE rows NO SCROLL CURSOR FOR SELECT \(list.joined(separator: ", ")) FROM \(rows)")
    }
}
