import ConnectWorkerCore
import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// Writes rows over one connection. Each call is one transaction, so that a failed or retried write
/// leaves no rows behind. Discard the writer after it throws, which rolls the transaction back.
actor RowWriter {
    /// A row and the name of its prepared statement.
    private typealias Step = (row: Row, statement: String)

    /// The number of rows under one savepoint, which are repeated when one of them is rejected.
    private static let savepointRows = 32

    private let connection: PostgresConnection
    private let options: WriteOptions
    private let tables: SinkTables
    /// The prepared statements. Each entry retains its shape, so that the identifier stays unique.
    private var statements: [ObjectIdentifier: (shape: RowShape, name: String)] = [:]

    /// Connects, and checks that the required tables exist.
    init(_ address: PostgresAddress, _ options: WriteOptions, _ log: Logger) async throws {
        let connection = try await PostgresConnection.open(address)
        let tables = SinkTables(connection: connection, options: options, log: log)
        for table in options.requiredTables {
            if try await tables.columns(of: table).isEmpty { throw tables.missing(table) }
        }
        self.connection = connection
        self.options = options
        self.tables = tables
    }

    /// Writes rows in order, and returns the server's error for each rejected row by its index.
    /// Unless errors are tolerated, the first rejected row rolls back all others.
    func write(_ rows: [Row]) async throws -> [Int: String] {
        if statements.count >= RowConverter.maxShapes { try await discardStatements() }
        guard let failure = try await run(try await prepare(rows)[...]) else { return [:] }
        if failure.error.isRetriable, !failure.error.isPendingTriggerEvents { throw failure.error }
        // A table may have been dropped or altered since its statements were prepared.
        try await discardStatements()
        let steps = try await prepare(rows)
        do {
            return try await isolateRejected(steps, defersConstraints: true)
        } catch let error as PostgresError where error.isCausedByRow || error.isPendingTriggerEvents
        {
            // A deferred constraint fails the commit, which does not identify the row.
            try await connection.query("ROLLBACK")
            return try await isolateRejected(steps, defersConstraints: false)
        }
    }

    /// Writes rows in a transaction block, and rolls back to a savepoint for each rejected one.
    private func isolateRejected(
        _ steps: [Step], defersConstraints: Bool
    ) async throws -> [Int: String] {
        let constraints = defersConstraints ? "" : "SET CONSTRAINTS ALL IMMEDIATE; "
        try await connection.query("BEGIN; \(constraints)SAVEPOINT part")
        var rejected: [Int: String] = [:]
        for start in stride(from: 0, to: steps.count, by: Self.savepointRows) {
            var part = Array(steps[start...].prefix(Self.savepointRows))
            while let failure = try await run(part[...]) {
                guard failure.error.isCausedByRow, failure.index < part.count else {
                    throw failure.error
                }
                try await connection.query("ROLLBACK TO part")
                let row = part.remove(at: failure.index).row
                let table = row.shape.table
                if let cause = try await failure.origin.causeOutsideRow(of: table, connection) {
                    throw RunFailure("cannot write to \(table) because \(cause): \(failure.error)")
                }
                rejected[row.index] = failure.error.description
                guard options.toleratesErrors else {
                    try await connection.query("ROLLBACK")
                    return rejected
                }
            }
            try await connection.query("RELEASE part; SAVEPOINT part")
        }
        try await connection.query("COMMIT")
        return rejected
    }

    private func run(_ steps: ArraySlice<Step>) async throws -> StatementFailure? {
        var rest = steps
        while !rest.isEmpty {
            var messages: [UInt8] = []
            for step in rest.prefix(options.batchSize) {
                ClientMessage.execute(step.statement, step.row.values, into: &messages)
            }
            connection.send(messages)
            rest = rest.dropFirst(options.batchSize)
        }
        return try await connection.sync()
    }

    // MARK: Statements

    /// Prepares the rows' tables and statements, and omits removals from tables that do not exist.
    private func prepare(_ rows: [Row]) async throws -> [Step] {
        var steps: [Step] = []
        steps.reserveCapacity(rows.count)
        var withoutTable: Set<ObjectIdentifier> = []
        for row in rows {
            let id = ObjectIdentifier(row.shape)
            if statements[id] == nil, !withoutTable.contains(id) {
                try await prepare(row.shape)
                // The row may have created the table of an earlier removal.
                if statements[id] == nil { withoutTable.insert(id) } else { withoutTable = [] }
            }
            if let name = statements[id]?.name { steps.append((row, name)) }
        }
        return steps
    }

    private func prepare(_ shape: RowShape) async throws {
        guard let types = try await tables.prepare(shape) else { return }
        let name = "s\(statements.count)"
        let text = shape.statement(types: types, overridesIdentity: options.overridesIdentity)
        connection.send(ClientMessage.parse(name, text))
        if let failure = try await connection.sync() { throw failure.error }
        statements[ObjectIdentifier(shape)] = (shape, name)
    }

    private func discardStatements() async throws {
        try await connection.query("DEALLOCATE ALL")
        statements = [:]
    }
}

extension PostgresError {
    /// Whether an object is in use, as a table is for TRUNCATE while the transaction has deferred
    /// constraint checks on it.
    fileprivate var isPendingTriggerEvents: Bool { code == "55006" }
}
