import ConnectCore
import ConnectWorkerCore
import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// How a sink treats tables and failed rows.
struct WriteOptions: Sendable {
    /// Whether missing tables are created, and the setting that enables it.
    var creation: (isEnabled: Bool, setting: String)
    /// Whether missing columns are added, and the setting that enables it.
    var evolution: (isEnabled: Bool, setting: String)
    /// The number of rows that are sent to the server at a time.
    var batchSize: Int
    /// Whether the other rows are committed when one is rejected: `errors.tolerance=all`.
    var toleratesErrors: Bool
    /// Whether a missing column is added although one exists whose name differs only in case.
    var addsCaseVariants = false
    /// Whether inserts write to GENERATED ALWAYS identity columns.
    var overridesIdentity = false
    /// Whether a row is omitted if a later record of the same write has its key.
    var keepsLastOfKey = false
    /// The tables that must exist when a task starts.
    var requiredTables: [TableName] = []

    /// Why the original connectors' retry settings have no effect.
    static let retryRule = "The worker retries transient failures until the write succeeds."
}

/// Looks up, creates and extends the tables that a sink writes to.
struct SinkTables: Sendable {
    let connection: PostgresConnection
    let options: WriteOptions
    let log: Logger

    /// Returns the base type of each column of a table; empty if the table does not exist.
    func columns(of table: TableName) async throws -> UTF8Dictionary<String> {
        let rows = try await connection.query(
            """
            SELECT a.attname, coalesce(b.typname, t.typname)
            FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
            LEFT JOIN pg_type b ON b.oid = t.typbasetype
            WHERE a.attrelid = to_regclass(\(table.quoted.asText))
                AND a.attnum > 0 AND NOT a.attisdropped
            """)
        return UTF8Dictionary(rows.map { ($0[0].string ?? "", $0[1].string ?? "") })
    }

    /// Ensures that the table has the shape's columns, and returns the types of all its columns.
    ///
    /// Returns nil for a delete or truncate whose table has yet to be created. There is nothing to
    /// remove, and the key alone does not describe the table.
    func prepare(_ shape: RowShape) async throws -> UTF8Dictionary<String>? {
        let table = shape.table
        var found = try await columns(of: table)
        if found.isEmpty {
            guard options.creation.isEnabled else { throw missing(table) }
            if shape.isRemoval { return nil }
            try await alter(try shape.creation())
            log.info("created the table \(table)")
            found = try await columns(of: table)
        }
        let missing = shape.tableOrder.filter { found[$0.name] == nil }
        guard !missing.isEmpty else { return found }
        try requireEvolution(of: table, missing.map(\.name), existing: found.keys)
        let parts = try missing.map {
            "ADD COLUMN IF NOT EXISTS \(try $0.definition(isAdded: true))"
        }
        try await alter("ALTER TABLE \(table.quoted) \(parts.joined(separator: ", "))")
        log.info("added the columns \(missing.map(\.name)) to the table \(table)")
        return try await columns(of: table)
    }

    /// Returns the error for a table that does not exist and may not be created.
    func missing(_ table: TableName) -> RunFailure {
        RunFailure(
            "the table \(table) does not exist; create it, or set \(options.creation.setting)")
    }

    private func requireEvolution(of table: TableName, _ names: [String], existing: [String]) throws
    {
        let folded = UTF8Set(existing.map { $0.lowercased() })
        if !options.addsCaseVariants,
            let name = names.first(where: { folded.contains($0.lowercased()) })
        {
            throw RunFailure(
                "the field \(name) differs from a column of the table \(table) only in case; set "
                    + "quote.sql.identifiers=never, or rename the field with a transform")
        }
        guard options.evolution.isEnabled else {
            throw RunFailure(
                "the table \(table) is missing the columns \(names.joined(separator: ", ")); add "
                    + "them, or set \(options.evolution.setting)")
        }
    }

    private func alter(_ statement: String) async throws {
        do { try await connection.query(statement) } catch let error as PostgresError
            where error.code == "23505" || error.code == "42P07"
        {
            // IF NOT EXISTS does not cover a table that another task creates at the same time.
            throw RetriableError(error.description)
        }
    }
}
