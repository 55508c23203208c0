import ChangeCapture
import ConnectCore
import MySQLCore
import Synchronization

/// Reads the chunks of incremental snapshots, and writes their watermarks.
///
/// Rows are converted with the catalog's definition, which lags behind the server's. A chunk is
/// read again if that definition has changed when its closing watermark arrives.
final class ChunkReader: ChunkSource {
    /// Where the watermarks go.
    enum Watermarks { case table(TableID), log(LogWatermarks) }

    private let schemas: SchemaTracker
    private let watermarks: Watermarks
    private let connection: OnDemandConnection
    /// The definition with which the last chunk could not be read.
    private let failed = Mutex<TableDefinition?>(nil)

    init(_ schemas: SchemaTracker, _ watermarks: Watermarks) {
        self.schemas = schemas
        self.watermarks = watermarks
        connection = OnDemandConnection(schemas.context.config.address)
    }

    func insertSignal(id: String, type: String, data: String) async throws {
        switch watermarks {
        case .log(let marks):
            try await marks.set(id: id, type: type, schemas.server, connection.get())
        case .table(let signals):
            let values = [id, type, data].map(\.sqlLiteral).joined(separator: ", ")
            try await connection.get().query("INSERT INTO \(signals.quoted) VALUES (\(values))")
        }
    }

    func deleteSignal(id: String) async throws {
        guard case .table(let signals) = watermarks else {
            return try await insertSignal(id: id, type: WatermarkType.close, data: "")
        }
        let column = schemas.definition(of: signals)?.columns.first?.name ?? "id"
        try await connection.get().query(
            "DELETE FROM \(signals.quoted) WHERE \(column.quotedName) = \(id.sqlLiteral)")
    }

    func isTransient(_ error: any Error) -> Bool { error.isRetriable }

    func readChunk(
        of table: SnapshotProgress.Table, after lastKey: [JavaValue]?, upTo maximumKey: [JavaValue]?
    ) async throws -> SnapshotChunk? {
        let id = TableID(table.name)
        guard let definition = schemas.definition(of: id) else {
            // The binlog reader looks the definition up when it reaches a watermark.
            do { if try await schemas.presentDefinition(of: id) != nil { return nil } } catch
                where !isTransient(error) && !(error is CancellationError)
            {
                throw DataError("\(error)")
            }
            throw DataError("the table does not exist")
        }
        let names = try table.order(
            columns: definition.columns.map(\.name), primaryKey: definition.key,
            schemas.context.config.capture.filters)
        let key = ChunkKey(
            names.compactMap { definition.index(of: $0) }.map { definition.columns[$0] })
        let selection = TableSelection(
            try CapturedTable(id, definition, schemas.context), key: names + definition.key)
        do {
            // Stored keys do not apply if the table's key has changed.
            let fits = maximumKey?.count == key.columns.count && lastKey?.count == key.columns.count
            let chunk = try await read(
                selection, key, table.filter, after: fits ? lastKey : nil,
                upTo: fits ? maximumKey : nil)
            failed.withLock { $0 = nil }
            return chunk
        } catch  where !isTransient(error) && !(error is CancellationError) {
            // The cause may be a statement that the binlog has yet to deliver.
            let previous = failed.withLock { exchange(&$0, with: definition) }
            guard previous != definition else { throw DataError("\(error)") }
            return nil
        }
    }

    private func read(
        _ selection: TableSelection, _ key: ChunkKey, _ filter: String?, after last: [JavaValue]?,
        upTo maximum: [JavaValue]?
    ) async throws -> SnapshotChunk {
        let table = selection.table
        let schemas = schemas
        let count = schemas.context.config.capture.chunkRows
        let connection = try await connection.get()
        // A TIMESTAMP key is compared in UTC, where no time is ambiguous.
        let changesZone = key.columns.contains { $0.kind == .timestamp }
        if changesZone {
            try await connection.query("SET @martlet_zone = @@time_zone, time_zone = '+00:00'")
        }
        func statement(_ conditions: [String?]) -> ChunkStatement {
            ChunkStatement(
                table: table.id.quoted, columns: selection.expressions + key.expressions,
                key: key.columns.map(\.name.quotedName),
                filter: conditions.compactMap { $0 }.filter { !$0.isEmpty }.map(
                    ChunkStatement.parenthesized
                )
                .joined(separator: " AND "))
        }
        var end = maximum
        if end == nil {
            end = try await connection.query(statement([filter]).maximum).first.map(key.values)
        }
        var rows: [SnapshotChunk.Row] = []
        var isLast = true
        if let end {
            let text = statement([filter, last.map(key.condition(after:))])
                .chunk(after: nil, upTo: key.literals(end), count: count)
            let (found, isComplete) = try await Self.rows(text, connection)
            rows = try found.map { (values: try selection.row($0), key: key.values($0)) }
            isLast = isComplete && rows.count < count || rows.last?.key == end
        }
        if changesZone { try await connection.query("SET time_zone = @martlet_zone") }
        return SnapshotChunk(table.format, rows: rows, maximumKey: end ?? [], isLast: isLast) { _ in
            schemas.definition(of: table.id) == table.definition
        }
    }

    /// Returns the first rows of a result, up to `SnapshotChunk.maxBytes`, and whether that is all.
    private static func rows(_ statement: String, _ connection: MySQLConnection) async throws -> (
        [TextRow], isComplete: Bool
    ) {
        var response = connection.send(statement)
        var rows = [TextRow]()
        var size = 0
        var isComplete = true
        while !response.isDone {
            for row in try await connection.rows(of: &response) {
                isComplete = size < SnapshotChunk.maxBytes
                guard isComplete else { break }
                size += row.values.reduce(0) { $0 + ($1?.count ?? 0) }
                rows.append(row)
            }
        }
        return (rows, isComplete)
    }
}

/// The columns by which an incremental snapshot orders a table.
struct ChunkKey {
    let columns: [ColumnDefinition]

    init(_ columns: [ColumnDefinition]) { self.columns = columns }

    /// The expressions whose text, as a literal, compares as the column is ordered.
    var expressions: [String] {
        columns.map { column in
            let name = column.name.quotedName
            switch column.kind {
            case .enumeration, .set, .bit: return name + " + 0"
            case .float, .real: return name + " + 0e0"
            case .binary, .varbinary, .blob: return "HEX(\(name))"
            default: return name
            }
        }
    }

    /// Returns the key of a row that ends with `expressions`.
    func values(_ row: TextRow) -> [JavaValue] {
        zip(columns, row.values.suffix(columns.count)).map { column, bytes in
            guard let text = bytes?.utf8String else { return .null }
            guard case .integer(let size) = column.kind, let number = Int64(text) else {
                return .text(text)
            }
            return size < 8
                ? Int32(exactly: number).map { .integer($0) } ?? .long(number) : .long(number)
        }
    }

    /// Returns a key as SQL literals.
    func literals(_ key: [JavaValue]) -> [String] {
        zip(columns, key).map { column, value in
            guard let text = value.string else { return "NULL" }
            switch column.kind {
            case .binary, .varbinary, .blob: return "UNHEX(\(text.sqlLiteral))"
            case .integer, .boolean, .year, .decimal, .enumeration, .set, .bit, .float, .double,
                .real:
                // A number in quotes would be compared as a double.
                return Double(text)?.isFinite == true ? text : text.sqlLiteral
            default: return text.sqlLiteral
            }
        }
    }

    /// Returns the condition for the rows after a key. The servers use an index for this form, but
    /// not for a comparison of rows. NULL is ordered first.
    func condition(after key: [JavaValue]) -> String {
        let parts = Array(zip(columns.map(\.name.quotedName), literals(key)))
        return parts.indices.map { index in
            let (name, literal) = parts[index]
            let greater = literal == "NULL" ? "\(name) IS NOT NULL" : "\(name) > \(literal)"
            return (parts[..<index].map { "\($0) <=> \($1)" } + [greater]).joined(
                separator: " AND ")
        }.joined(separator: " OR ")
    }
}
