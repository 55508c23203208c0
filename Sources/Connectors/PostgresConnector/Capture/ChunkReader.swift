import ChangeCapture
import ConnectCore
import Logging
import PostgresWire

/// Reads the chunks of incremental snapshots, and writes their watermarks to the signal table.
actor ChunkReader: ChunkSource {
    private let settings: PostgresSourceSettings
    private let signals: TableName
    private let log: Logger
    private var session: PostgresConnection?
    private var types: PostgresTypes?
    /// The previous chunk's format, which the next chunk can usually reuse.
    private var format: RelationFormat?
    /// The number of rows to request, which is lowered for a table with large rows.
    private var rowLimit: Int

    init(_ settings: PostgresSourceSettings, signals: TableName, _ log: Logger) {
        self.settings = settings
        self.signals = signals
        self.log = log
        rowLimit = settings.capture.chunkRows
    }

    private func connection() async throws -> PostgresConnection {
        if let session { return session }
        let opened = try await PostgresConnection.open(settings.address())
        session = opened
        return opened
    }

    nonisolated func isTransient(_ error: any Error) -> Bool {
        (error as? PostgresError).map {
            $0.code == nil || $0.isRetriable || $0.isAuthenticationFailure
        } ?? false
    }

    // MARK: Watermarks

    func insertSignal(id: String, type: String, data: String) async throws {
        try await connection().query(
            "INSERT INTO \(signals.quoted) VALUES (\(id.asText), \(type.asText), \(data.asText))")
    }

    func deleteSignal(id: String) async throws {
        try await connection().query("DELETE FROM \(signals.quoted) WHERE id = \(id.asText)")
    }

    // MARK: Rows

    func readChunk(
        of table: SnapshotProgress.Table, after lastKey: [JavaValue]?, upTo maximumKey: [JavaValue]?
    ) async throws -> SnapshotChunk? {
        let connection = try await connection()
        if lastKey == nil { rowLimit = settings.capture.chunkRows }
        try await connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        do {
            let chunk = try await rows(of: table, after: lastKey, upTo: maximumKey, connection)
            try await connection.query("COMMIT")
            return chunk
        } catch let error as PostgresError where !isTransient(error) {
            try await connection.query("ROLLBACK")
            throw DataError(error.description)
        } catch let error as DataError {
            try await connection.query("ROLLBACK")
            throw error
        }
    }

    private func rows(
        of table: SnapshotProgress.Table, after lastKey: [JavaValue]?,
        upTo maximumKey: [JavaValue]?,
        _ connection: PostgresConnection
    ) async throws -> SnapshotChunk {
        let snapshot = try await connection.query("SELECT txid_current_snapshot()").first?[0].string
        guard let visible = VisibleTransactions(snapshot: snapshot ?? "", end: LSN(0)) else {
            throw PostgresError.malformed("the current transaction snapshot is missing or invalid")
        }
        let known = try await TableColumns(table.name, connection)
        let names = try table.order(
            columns: known.columns.map(\.name),
            primaryKey: try await known.recordKey(of: table.name, connection),
            settings.capture.filters)
        let key = names.compactMap(known.index)
        let format = try await selectedFormat(of: table.name, known, connection)
        let statement = ChunkStatement(
            table: try await table.name.fromClause(connection),
            columns: format.selectList(known, including: names), key: names.map(\.asName),
            filter: table.filter)
        func values(_ row: RowText) -> [JavaValue] {
            key.map { JavaValue(row[$0], type: known.columns[$0].type) }
        }
        var maximum = maximumKey
        if maximum == nil {
            maximum = try await connection.query(statement.maximum).first.map(values)
        }
        var found: (rows: [RowText], isLast: Bool) = ([], true)
        if let maximum {
            guard !maximum.contains(.null) else {
                throw DataError("its key contains NULL, so that its rows cannot be read in order")
            }
            found = try await select(
                statement.chunk(
                    after: lastKey?.map(\.literal), upTo: maximum.map(\.literal), count: rowLimit),
                connection)
        }
        var rows: [SnapshotChunk.Row] = []
        for row in found.rows {
            let converted = try settings.eventFailures.converting("a row of the snapshot", log) {
                try format.row(row)
            }
            if let converted { rows.append((converted, values(row))) }
        }
        return SnapshotChunk(
            format.format, rows: rows, lastKey: found.rows.last.map(values),
            maximumKey: maximum ?? [], isLast: found.isLast,
            sees: { visible.contains(UInt32(truncatingIfNeeded: $0)) })
    }

    /// Returns the first rows of a chunk that fit into `SnapshotChunk.maxBytes`.
    private func select(
        _ statement: String, _ connection: PostgresConnection
    ) async throws -> (rows: [RowText], isLast: Bool) {
        let (rows, total) = try await Self.prefix(of: statement, connection)
        guard rows.count < total else { return (rows, total < rowLimit) }
        rowLimit = rows.count
        return (rows, false)
    }

    private static func prefix(
        of statement: String, _ connection: PostgresConnection
    ) async throws -> (rows: [RowText], total: Int) {
        var stream = RowStream(statement, connection)
        let rows = try await stream.next(bytes: SnapshotChunk.maxBytes)
        while !stream.isFinished { _ = try await stream.next(bytes: RowBatch.maxBytes) }
        return (rows, stream.count)
    }

    private func selectedFormat(
        of table: TableName, _ known: TableColumns, _ connection: PostgresConnection
    ) async throws -> RelationFormat {
        let types: PostgresTypes
        if let cached = self.types, known.columns.allSatisfy({ cached.has($0.type) }) {
            types = cached
        } else {
            types = try await PostgresTypes(connection)
        }
        self.types = types
        let new = try await RelationFormat.selecting(table, known, connection, settings, types, log)
        if let format, format.format.table == table, format.format.envelope == new.format.envelope,
            format.selectList(known) == new.selectList(known)
        {
            return format
        }
        format = new
        return new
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

    /// The value as an SQL literal.
    var literal: String { string?.asText ?? "NULL" }
}
