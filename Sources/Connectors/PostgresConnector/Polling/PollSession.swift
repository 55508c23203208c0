import Logging
import MartletConnect
import PostgresWire

/// A polling source's connection and its cached type catalog.
struct PollSession {
    let connection: PostgresConnection
    let settings: PollingSettings
    let zone: TimeZoneOffsets
    private(set) var types: PostgresTypes
    /// Whether the current result's columns have yet to be inspected.
    private var isNew = false

    init(_ settings: PollingSettings, _ zone: TimeZoneOffsets) async throws {
        self.settings = settings
        self.zone = zone
        connection = try await PostgresConnection.open(settings.address())
        types = try await PostgresTypes(connection)
    }

    /// Opens a cursor over the new rows. Returns false if the table does not exist.
    mutating func begin(_ poll: inout TablePoll) async throws -> Bool {
        isNew = true
        try await connection.query(settings.begin)
        let table = poll.table.map { settings.quoted($0) }
        let rows = try await connection.query(
            """
            SELECT (extract(epoch FROM now()) * 1000000)::bigint,
                \(table.map { "to_regclass(\($0.asText)) IS NOT NULL" } ?? "true")
            """)
        guard let row = rows.first, row.isTrue(1) else {
            try await connection.query("ROLLBACK")
            return false
        }
        if poll.columns == nil, let table = poll.table {
            poll.columns = try await TrackedColumns(settings, of: table, connection)
        }
        let now = row[0].string.flatMap { Int64($0) } ?? 0
        let delay = min(Int64(settings.delayMs), now / 1000) * 1000
        let statement = poll.statement(before: now - delay)
        try await connection.query("DECLARE rows NO SCROLL CURSOR FOR \(statement)")
        return true
    }

    /// Fetches the next rows. The last batch has fewer than `batch.max.rows`.
    mutating func next(_ poll: inout TablePoll, _ log: Logger) async throws -> [RowText] {
        let (columns, rows) = try await connection.select(
            "FETCH FORWARD \(settings.rows) FROM rows")
        if rows.count < settings.rows { try await connection.query("COMMIT") }
        if isNew, !rows.isEmpty {
            isNew = false
            let required = try await areRequired(columns)
            if poll.format?.columns != columns || poll.format?.required != required {
                if !columns.allSatisfy({ types.has($0.type) }) {
                    types = try await PostgresTypes(connection)
                }
                poll.format = try ResultFormat(
                    poll.table?.name, columns, required: required, types, settings, zone, log)
            }
        }
        return rows
    }

    /// Returns whether each result column is NOT NULL. Computed columns are always nullable.
    private func areRequired(_ columns: [ResultColumn]) async throws -> [Bool] {
        let tables = Set(columns.map(\.table)).subtracting([0])
        guard !tables.isEmpty else { return columns.map { _ in false } }
        let rows = try await connection.query(
            """
            SELECT a.attrelid, a.attnum FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
            WHERE (a.attnotnull OR t.typtype = 'd' AND t.typnotnull)
                AND a.attrelid IN (\(tables.map { "\($0)" }.joined(separator: ", ")))
            """)
        let required = Set(rows.map { "\($0[0].string ?? "") \($0[1].string ?? "")" })
        return columns.map { required.contains("\($0.table) \($0.number)") }
    }
}
