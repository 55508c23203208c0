import ConnectCore

/// The database connection of incremental snapshots. Its methods are never called concurrently.
package protocol ChunkSource: Sendable {
    /// Inserts a watermark into the signal table, and commits.
    func insertSignal(id: String, type: String, data: String) async throws

    /// Deletes a watermark from the signal table, and commits.
    func deleteSignal(id: String) async throws

    /// Reads the next rows of a table in key order. See `ChunkStatement`.
    ///
    /// - Parameters:
    ///   - lastKey: the key of the last row that was read; nil for the first chunk.
    ///   - maximumKey: the key at which the table's snapshot ends; nil if it must be determined.
    /// - Returns: nil if the chunk must be read again, once the log has advanced.
    /// - Throws: `DataError` if the table cannot be read, and must be skipped.
    func readChunk(
        of table: SnapshotProgress.Table, after lastKey: [JavaValue]?, upTo maximumKey: [JavaValue]?
    ) async throws -> SnapshotChunk?

    /// Returns whether an error is a lost connection or a conflict, which a restart may resolve.
    func isTransient(_ error: any Error) -> Bool
}

/// A chunk of a table's rows, read between two watermarks in the log.
package struct SnapshotChunk: Sendable {
    /// A row with the values by which the table is ordered.
    package typealias Row = (values: TableFormat.Row, key: [JavaValue])

    /// The size of row data at which a chunk ends, even if it has fewer rows than configured.
    package static let maxBytes = 8 << 20

    let format: TableFormat
    let rows: [Row]
    let lastKey: [JavaValue]?
    let maximumKey: [JavaValue]
    let isLast: Bool
    let sees: (@Sendable (UInt64) -> Bool)?

    /// - Parameters:
    ///   - lastKey: the key of the last row that was read, if `rows` may omit that row.
    ///   - isLast: whether this is the table's last chunk.
    ///   - sees: returns whether the chunk includes the changes of a transaction; nil if the
    ///     database cannot determine that.
    package init(
        _ format: TableFormat, rows: [Row], lastKey: [JavaValue]? = nil, maximumKey: [JavaValue],
        isLast: Bool, sees: (@Sendable (UInt64) -> Bool)? = nil
    ) {
        self.format = format
        self.rows = rows
        self.lastKey = lastKey ?? rows.last?.key
        self.maximumKey = maximumKey
        self.isLast = isLast
        self.sees = sees
    }
}

/// Builds the statements that read a table in key order, from names and literals that are quoted.
package struct ChunkStatement {
    private let table: String
    private let columns: String
    private let key: [String]
    private let condition: String?

    /// - Parameters:
    ///   - table: the table as written in the FROM clause.
    ///   - columns: the expressions to select.
    ///   - filter: the signal's SQL condition.
    package init(table: String, columns: [String], key: [String], filter: String?) {
        self.table = table
        self.columns = columns.joined(separator: ", ")
        self.key = key
        condition = filter.flatMap { $0.isEmpty ? nil : Self.parenthesized($0) }
    }

    /// Returns a user's SQL in parentheses, the second of which no trailing comment can hide.
    package static func parenthesized(_ sql: String) -> String {
        sql.contains("--") || sql.contains("#") ? "(\(sql)\n)" : "(\(sql))"
    }

    /// The statement that selects the row with the largest key.
    package var maximum: String {
        let order = key.map { $0 + " DESC" }.joined(separator: ", ")
        return "SELECT \(columns) FROM \(table)\(condition.map { " WHERE " + $0 } ?? "") "
            + "ORDER BY \(order) LIMIT 1"
    }

    /// Returns the statement that selects at most `count` rows between two keys.
    package func chunk(after last: [String]?, upTo end: [String], count: Int) -> String {
        let conditions = [
            last.map { "\(row(key)) > \(row($0))" }, "\(row(key)) <= \(row(end))", condition,
        ].compactMap { $0 }.joined(separator: " AND ")
        let order = key.joined(separator: ", ")
        return
            "SELECT \(columns) FROM \(table) WHERE \(conditions) ORDER BY \(order) LIMIT \(count)"
    }

    private func row(_ parts: [String]) -> String {
        parts.count == 1 ? parts[0] : "ROW(\(parts.joined(separator: ", ")))"
    }
}
