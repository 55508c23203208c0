import ConnectCore
import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// Reads a consistent snapshot of all captured tables.
struct SnapshotReader {
    private let connection: PostgresConnection
    private let records: ChangeRecords
    private let types: PostgresTypes
    private let log: Logger
    private var tables: [TableName]
    private(set) var position: LogPosition
    /// The source offset of every record but the last.
    private let offset: ConnectMap
    private let partition: ConnectMap
    private var format: TableFormat?
    /// The last row read, held back because its record's `snapshot` field depends on whether
    /// another row follows.
    private var held: (format: TableFormat, row: RowText, isFirst: Bool)?
    private var isFirst = true
    private var isDone = false

    private var settings: PostgresSourceSettings { records.settings }

    /// Begins the snapshot transaction.
    ///
    /// - Parameter snapshot: the name of the snapshot exported when the slot was created. If nil, a
    ///   new one is taken, and the transactions visible to it are skipped when streaming.
    /// - Parameter slotPosition: the slot's confirmed position.
    init(
        _ connection: PostgresConnection, _ records: ChangeRecords, _ types: PostgresTypes,
        snapshot: String?, slotPosition: LSN, _ log: Logger
    ) async throws {
        self.log = log
        self.connection = connection
        self.records = records
        self.types = types
        try await connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        if let snapshot {
            try await connection.query("SET TRANSACTION SNAPSHOT \(snapshot.asText)")
        }
        let rows = try await connection.query(
            """
            SELECT txid_current_snapshot(), pg_current_wal_insert_lsn(), txid_current(),
                (extract(epoch FROM now()) * 1000000)::bigint
            """)
        guard let row = rows.first, let end = row[1].string.flatMap({ LSN($0) }) else {
            throw PostgresError.malformed("the current WAL position is missing or invalid")
        }
        position = LogPosition(
            place: end,
            transaction: row[2].string.flatMap { UInt64($0) }.map {
                UInt32(truncatingIfNeeded: $0)
            },
            time: row[3].string.flatMap { Int64($0) } ?? 0)
        position.visible = VisibleTransactions(snapshot: row[0].string ?? "", end: end)
        position.isSnapshotDone = false
        position.flushLimit = slotPosition
        position.tableFilterHash = records.settings.tableFilterHash
        offset = position.offset
        partition = records.partition
        tables = try await records.settings.coverage(connection).captured
            .filter(records.settings.wantsSnapshot)
    }

    /// Returns the next records, or nil once all tables have been read.
    mutating func next() async throws -> [SourceRecord]? {
        while !isDone {
            guard let format else {
                if let next = try await openNextTable() {
                    format = next
                    continue
                }
                isDone = true
                try await connection.query("COMMIT")
                return held.map { [record($0, isLastOfTable: true, isLast: true)] } ?? []
            }
            let rows = try await connection.query(
                "FETCH FORWARD \(settings.snapshotRows) FROM rows")
            if rows.count < settings.snapshotRows {
                try await connection.query("CLOSE rows")
                self.format = nil
            }
            let found = take(rows, format)
            if !found.isEmpty { return found }
        }
        return nil
    }

    private mutating func openNextTable() async throws -> TableFormat? {
        guard !tables.isEmpty else { return nil }
        let table = tables.removeFirst()
        let known = try await TableColumns(table, connection)
        let ancestors = try await connection.ancestors(of: table)
        let format = try TableFormat(selecting: table, known, ancestors: ancestors, settings, types)
        format.warnOfUnmaskedColumns(log)
        let (rows, available) = try await source(of: table, known)
        // Select NULL in place of excluded columns, so that the user needs no privilege on them.
        let list = known.columns.enumerated().map { place, column in
            format.usesColumn(at: place) && available.contains(column.name)
                ? column.name.asName : "NULL"
        }
        try await connection.query(
            "DECLARE rows NO SCROLL CURSOR FOR SELECT \(list.joined(separator: ", ")) FROM \(rows)")
        return format
    }

    /// Returns the FROM clause for a table, which may be an override, and the columns that it has.
    private func source(
        of table: TableName, _ known: TableColumns
    ) async throws -> (rows: String, columns: UTF8Set) {
        guard let statement = settings.snapshotStatement(for: table) else {
            return (try await table.fromClause(connection), UTF8Set(known.columns.map(\.name)))
        }
        // The line break keeps a trailing SQL comment from hiding the closing parenthesis.
        let rows = "(\(statement)\n) AS selected"
        let columns = try await connection.select("SELECT * FROM \(rows) LIMIT 0").columns
        return (rows, UTF8Set(columns.map(\.name)))
    }

    private mutating func take(_ rows: [RowText], _ format: TableFormat) -> [SourceRecord] {
        var found: [SourceRecord] = []
        found.reserveCapacity(rows.count)
        for row in rows {
            let isSameTable = held?.format.table == format.table
            if let held { found.append(record(held, isLastOfTable: !isSameTable, isLast: false)) }
            held = (format, row, !isSameTable)
        }
        return found
    }

    private mutating func record(
        _ held: (format: TableFormat, row: RowText, isFirst: Bool), isLastOfTable: Bool,
        isLast: Bool
    ) -> SourceRecord {
        let mark =
            isLast
            ? "last"
            : isFirst
                ? "first"
                : isLastOfTable
                    ? "last_in_data_collection"
                    : held.isFirst ? "first_in_data_collection" : "true"
        isFirst = false
        if isLast { position.isSnapshotDone = true }
        let source = records.source(position, held.format.table, snapshot: mark)
        return SourceRecord(
            records.change(
                "r", held.format, before: nil, after: held.format.row(held.row), source),
            sourcePartition: partition, sourceOffset: isLast ? position.offset : offset)
    }
}
