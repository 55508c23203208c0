import ConnectCore
import ConnectWorkerCore
import MartletConnect
import PostgresWire

/// A chunk of a table's rows, read between two watermarks in the WAL.
struct SnapshotChunk: Sendable {
    struct Row: Sendable {
        let values: TableFormat.Row
        let key: [JavaValue]
    }

    let format: TableFormat
    let rows: [Row]
    let maximumKey: [JavaValue]
    /// Whether this is the table's last chunk.
    let isLast: Bool
    let visible: VisibleTransactions?
}

/// Reads tables in chunks, and writes a watermark to the signal table before and after each chunk.
actor ChunkReader {
    private let settings: PostgresSourceSettings
    private let signals: TableName
    private var connection: PostgresConnection?
    private var types: PostgresTypes?
    /// The previous chunk's format, which the next chunk can usually reuse.
    private var format: TableFormat?

    init(_ settings: PostgresSourceSettings, signals: TableName) {
        self.settings = settings
        self.signals = signals
    }

    /// Reads the next chunk of the first table.
    ///
    /// - Returns: the chunk, or the reason that the table cannot be read.
    /// - Throws: if the watermarks cannot be written, in which case they never appear in the WAL.
    func read(
        _ progress: SnapshotProgress, id: String
    ) async throws -> Result<SnapshotChunk, DataError> {
        guard let table = progress.tables.first else {
            return .failure(DataError("the snapshot has no table left to read"))
        }
        let connection: PostgresConnection
        if let open = self.connection {
            connection = open
        } else {
            connection = try await PostgresConnection.open(settings.address())
            types = try await PostgresTypes(connection)
            self.connection = connection
        }
        let begun = Self.time
        try await mark(connection, id + "-open", Signal.openType, [("open", begun)])
        let outcome: Result<SnapshotChunk, DataError>
        do {
            outcome = .success(try await rows(of: table, progress, connection))
        } catch let error as PostgresError where error.code != nil {
            try await connection.query("ROLLBACK")
            outcome = .failure(DataError(error.description))
        } catch let error as DataError {
            try await connection.query("ROLLBACK")
            outcome = .failure(error)
        }
        switch settings.watermarks {
        case .insertInsert:
            try await mark(
                connection, id + "-close", Signal.closeType,
                [("open", begun), ("close", Self.time)])
        case .insertDelete:
            try await connection.query(
                "DELETE FROM \(signals.quoted) WHERE id = \((id + "-open").asText)")
        }
        return outcome
    }

    // MARK: Watermarks

    private static var time: String {
        let now = WallClock.microseconds
        return TimeZoneOffsets.text(now, separator: "T", digits: 6) + "Z"
    }

    private func mark(
        _ connection: PostgresConnection, _ id: String, _ type: String,
        _ times: [(String, String)]
    ) async throws {
        let data = ConnectMap(
            uniqueEntries: times.map { .init(.string($0 + "WindowTimestamp"), .string($1)) })
        let text = String(decoding: PlainJSON.bytes(.map(data)), as: UTF8.self)
        try await connection.query(
            """
            INSERT INTO \(signals.quoted)
            VALUES (\(id.asText), \(type.asText), \(text.asText))
            """)
    }

    // MARK: Rows

    private func rows(
        of table: SnapshotProgress.Table, _ progress: SnapshotProgress,
        _ connection: PostgresConnection
    ) async throws -> SnapshotChunk {
        try await connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        let instant = try await connection.query("SELECT txid_current_snapshot()")
        let known = try await TableColumns(table.name, connection)
        let names =
            settings.messageKey(of: table.name, columns: known.columns.map(\.name)) ?? known.key
        let key = names.compactMap(known.index)
        guard !known.columns.isEmpty else { throw DataError("the table does not exist") }
        guard !key.isEmpty, key.count == names.count else {
            throw DataError(
                "the table has no primary key, which an incremental snapshot needs to read rows in "
                    + "order"
            )
        }
        var new = try await selectedFormat(of: table.name, known, connection)
        if let format, format.envelope == new.envelope { new = format }
        format = new
        let statement = ChunkStatement(
            table: try await table.name.fromClause(connection), columns: known.columns.map(\.name),
            key: names, filter: table.filter)
        func values(_ row: RowText) -> [JavaValue] {
            key.map { JavaValue(row[$0], type: known.columns[$0].type) }
        }
        var maximum = progress.maximumKey
        if maximum == nil {
            maximum = try await connection.query(statement.maximum).first.map(values)
        }
        var rows: [RowText] = []
        if let maximum {
            rows = try await connection.query(
                statement.chunk(
                    after: progress.lastKey, upTo: maximum, count: settings.chunkRows))
        }
        try await connection.query("COMMIT")
        return SnapshotChunk(
            format: new, rows: rows.map { .init(values: new.row($0), key: values($0)) },
            maximumKey: maximum ?? [], isLast: rows.count < settings.chunkRows,
            visible: instant.first?[0].string.flatMap {
                VisibleTransactions(snapshot: $0, end: LSN(0))
            })
    }

    private func selectedFormat(
        of table: TableName, _ known: TableColumns, _ connection: PostgresConnection
    ) async throws -> TableFormat {
        let types: PostgresTypes
        if let cached = self.types, known.columns.allSatisfy({ cached.has($0.type) }) {
            types = cached
        } else {
            types = try await PostgresTypes(connection)
        }
        self.types = types
        let ancestors = try await connection.ancestors(of: table)
        return try TableFormat(selecting: table, known, ancestors: ancestors, settings, types)
    }
}

extension JavaValue {
    /// Converts a value to the Java type that the JDBC driver uses for the column's type.
    init(_ value: RowText.Value, type: UInt32) {
        guard let text = value.string else {
            self = .null
            return
        }
        switch type {
        case 21, 23: self = Int32(text).map { .integer($0) } ?? .text(text)
        case 20, 26: self = Int64(text).map { .long($0) } ?? .text(text)
        default: self = .text(text)
        }
    }
}

/// Builds the statements that read a table in key order.
struct ChunkStatement {
    /// The table as written in the FROM clause.
    let table: String
    let columns: [String]
    let key: [String]
    let filter: String?

    private var names: String { columns.map(\.asName).joined(separator: ", ") }
    private var condition: String? { filter.flatMap { $0.isEmpty ? nil : "(\($0))" } }

    /// The statement that selects the row with the largest key.
    var maximum: String {
        let order = key.map { $0.asName + " DESC" }.joined(separator: ", ")
        return "SELECT \(names) FROM \(table)\(condition.map { " WHERE " + $0 } ?? "") "
            + "ORDER BY \(order) LIMIT 1"
    }

    func chunk(after last: [JavaValue]?, upTo end: [JavaValue], count: Int) -> String {
        let key = row(key.map(\.asName))
        func compare(_ sign: String, _ values: [JavaValue]) -> String {
            "\(key) \(sign) \(row(values.map { $0.string?.asText ?? "NULL" }))"
        }
        let conditions = [last.map { compare(">", $0) }, compare("<=", end), condition]
            .compactMap { $0 }.joined(separator: " AND ")
        let order = self.key.map(\.asName).joined(separator: ", ")
        return "SELECT \(names) FROM \(table) WHERE \(conditions) ORDER BY \(order) LIMIT \(count)"
    }

    private func row(_ parts: [String]) -> String {
        parts.count == 1 ? parts[0] : "ROW(\(parts.joined(separator: ", ")))"
    }
}
