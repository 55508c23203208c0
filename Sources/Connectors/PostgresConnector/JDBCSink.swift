import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// A class name under which a connector is registered.
protocol ClassName: Sendable { static var text: String { get } }
enum ConfluentJDBCSink: ClassName {
    static let text = "io.confluent.connect.jdbc.JdbcSinkConnector"
}
enum AivenJDBCSink: ClassName { static let text = "io.aiven.connect.jdbc.JdbcSinkConnector" }

extension PostgresError {
    /// Whether a row's own values caused the error: they are out of range, have another type, or
    /// violate a constraint. Only such errors may be tolerated.
    var isCausedByRow: Bool {
        guard let code else { return false }
        // An exhausted sequence (2200H) rejects valid rows, too.
        return (code.hasPrefix("22") || code.hasPrefix("23")) && code != "2200H"
    }
}

/// Writes records as rows, in order, and each batch as one transaction.
actor JDBCSink<Name: ClassName>: SinkConnector {
    typealias Settings = JDBCSinkSettings
    static var className: String { Name.text }

    private let settings: JDBCSinkSettings
    private let address: PostgresAddress
    private let zones: SQLText.Zones
    private let log: Logger
    private var connection: PostgresConnection?
    /// The names of this connection's prepared statements, by SQL text.
    private var statements: UTF8Dictionary<String> = [:]
    /// The columns known to exist in each table.
    private var tables: [TableName: UTF8Set] = [:]

    init(_ settings: JDBCSinkSettings, _ task: TaskContext) throws {
        try requireValidConfig(Self.check(settings))
        self.settings = settings
        address = try settings.address()
        address.warnOfIgnoredOptions(task.log)
        zones = try settings.zones()
        log = task.log
    }

    static func check(_ settings: JDBCSinkSettings) -> [(key: String, error: String)] {
        JDBCSinkSettings.check(settings)
    }

    func write(_ records: [SinkRecord]) async throws {
        var rejected: [Int: String] = [:]
        var rows: [(place: Int, row: RowStatement)] = []
        for (place, record) in records.enumerated() {
            do throws(DataError) {
                rows.append((place, try RowStatement(record, settings, zones)))
            } catch {
                rejected[place] = error.description
            }
        }
        do {
            for start in stride(from: 0, to: rows.count, by: settings.batch) {
                let batch = rows[start..<min(start + settings.batch, rows.count)]
                try await write(Array(batch), &rejected)
            }
        } catch let error as PostgresError {
            connection = nil
            if error.isRetriable { throw RetriableError(error.description) }
            throw error
        }
        if !rejected.isEmpty { throw RejectedRecords(rejected) }
    }

    func stop() { connection = nil }

    /// Writes rows. Those that the server rejects are skipped and added to `rejected`.
    private func write(
        _ rows: [(place: Int, row: RowStatement)], _ rejected: inout [Int: String]
    ) async throws {
        var rows = rows
        while !rows.isEmpty {
            let connection = try await connected()
            for (_, row) in rows { try await prepare(row, connection) }
            var messages: [UInt8] = []
            for (_, row) in rows { append(row, to: &messages) }
            let (done, failure, origin) = try await connection.run(messages)
            guard let failure else { return }
            guard failure.isCausedByRow, done < rows.count else { throw failure }
            let table = rows[done].row.table
            if let cause = try await origin.causeOutsideRow(of: table, connection) {
                throw RunFailure("cannot write to \(table) because \(cause): \(failure)")
            }
            rejected[rows.remove(at: done).place] = failure.description
            // Discard all prepared statements: the server skipped the Parse messages after the
            // failure, so the cache may list statements that do not exist.
            try await connection.query("DEALLOCATE ALL")
            statements = [:]
        }
    }

    private func connected() async throws -> PostgresConnection {
        if let connection { return connection }
        let new = try await PostgresConnection.open(address)
        statements = [:]
        tables = [:]
        connection = new
        return new
    }

    private func append(_ row: RowStatement, to messages: inout [UInt8]) {
        let text = row.text(settings.inserts)
        let name: String
        if let known = statements[text] {
            name = known
        } else {
            name = "s\(statements.count)"
            statements[text] = name
            messages += ClientMessage.parse(name, text)
        }
        messages += ClientMessage.execute(name, row.values)
    }

    // MARK: Tables

    /// Ensures that the table exists and has the row's columns.
    private func prepare(_ row: RowStatement, _ connection: PostgresConnection) async throws {
        let wanted = row.keys + (row.columns ?? [])
        if let known = tables[row.table], wanted.allSatisfy({ known.contains($0.name) }) { return }
        var found = UTF8Set(try await TableColumns(row.table, connection).columns.map(\.name))
        if found.isEmpty {
            guard settings.creates else {
                throw RunFailure(
                    "the table \(row.table) does not exist; create it, or set auto.create=true")
            }
            try await create(row, wanted, connection)
            found = UTF8Set(wanted.map(\.name))
        }
        let missing = wanted.filter { !found.contains($0.name) }
        if !missing.isEmpty {
            guard settings.evolves else {
                let names = missing.map(\.name).joined(separator: ", ")
                throw RunFailure(
                    "the table \(row.table) is missing the columns \(names); add them, or set "
                        + "auto.evolve=true"
                )
            }
            let parts = try missing.map { column throws(DataError) in
                "ADD COLUMN IF NOT EXISTS \(try definition(column, mayBeNull: true))"
            }
            log.info("adding the columns \(missing.map(\.name)) to the table \(row.table)")
            try await connection.query(
                "ALTER TABLE \(row.table.quoted) \(parts.joined(separator: ", "))")
            found.formUnion(missing.map(\.name))
        }
        tables[row.table] = found
    }

    private func create(
        _ row: RowStatement, _ columns: [RowStatement.Column], _ connection: PostgresConnection
    ) async throws {
        var parts = try columns.map { column throws(DataError) in
            try definition(column, mayBeNull: column.schema.isOptional)
        }
        if !row.keys.isEmpty {
            parts.append("PRIMARY KEY (\(row.keys.map(\.name.asName).joined(separator: ", ")))")
        }
        log.info("created the table \(row.table)")
        try await connection.query(
            "CREATE TABLE IF NOT EXISTS \(row.table.quoted) (\(parts.joined(separator: ", ")))")
    }

    private func definition(
        _ column: RowStatement.Column, mayBeNull: Bool
    ) throws(DataError) -> String {
        let type = try SQLText.type(column.schema)
        return "\(column.name.asName) \(type)\(mayBeNull ? "" : " NOT NULL")"
    }
}
