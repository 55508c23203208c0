import ChangeCapture
import MySQLCore
import Synchronization

/// Takes the lock of `snapshot.locking.mode`.
///
/// A request for the global read lock blocks all writes while it waits for running statements. So
/// it is not made while a long statement is known to be in the way, it is brief if one may be, and
/// a failed request is followed by a much longer pause.
final class SnapshotLock: Sendable {
    /// The lock was not acquired. Another attempt may follow after `pause`.
    struct Unavailable: Error, CustomStringConvertible {
        let reason: String
        let pause: Duration

        var description: String {
            "cannot take the lock for a snapshot, because \(reason). Wait, end that session, or "
                + "set snapshot.locking.mode=none"
        }
    }

    /// A statement of another session that has been running for at least a second.
    private struct Statement {
        let session: String
        let seconds: Int64
        let text: String

        var description: String {
            "session \(session) has been running '\(text.prefix(200))' for \(seconds) s"
        }
    }

    /// The time for which a table must be in use before a long statement is suspected.
    private static let observation = Duration.milliseconds(1500)
    /// The minimum pause after a failure, which is also Debezium's.
    private static let minPause = Duration.seconds(10)

    private let config: MySQLConfig
    /// The seconds to wait for the lock while tables are in use. Each timeout doubles it.
    private let briefWait = Mutex<Int64>(1)

    private var timeout: Int64 {
        min(max(1, config.capture.snapshotLockTimeoutMs / 1000), 31_536_000)
    }

    init(_ config: MySQLConfig) { self.config = config }

    /// Returns the connection that holds the lock; nil if nothing is locked.
    ///
    /// - Throws: `Unavailable`, or `MySQLError`.
    func acquire(_ server: ServerStatus) async throws -> MySQLConnection? {
        guard config.locking != .none else { return nil }
        let connection = try await MySQLConnection.open(config.address)
        var busy: [String] = []
        if !config.locking.isPercona, try await Grants(connection).allowFlush {
            busy = try await waitForLongStatements(server, connection)
        }
        let seconds = busy.isEmpty ? timeout : min(timeout, briefWait.withLock { $0 })
        try await connection.query("SET lock_wait_timeout = \(seconds), wait_timeout = 2147483")
        do {
            let isLocked = try await lock(connection)
            briefWait.withLock { $0 = 1 }
            return isLocked ? connection : nil
        } catch MySQLError.server(1205, _) {
            briefWait.withLock { $0 = 2 * seconds }
            let cause =
                try await longStatements(server, connection).first?.description
                ?? "another session is using \(busy.first ?? "a table") or holds a lock (the "
                + "PROCESS privilege lets the connector see its statement)"
            throw Unavailable(
                reason: "the request timed out after \(seconds) s: \(cause)",
                pause: max(Self.minPause, .seconds(5 * seconds)))
        }
    }

    /// Returns false if there is nothing to lock.
    private func lock(_ connection: MySQLConnection) async throws -> Bool {
        do {
            try await connection.query(
                config.locking.isPercona ? "LOCK TABLES FOR BACKUP" : "FLUSH TABLES WITH READ LOCK")
        } catch MySQLError.server(let code, _)
            where [1045, 1227].contains(code) && config.locking != .perconaOnly
        {
            // Managed servers deny the global lock.
            let tables = try await SchemaSnapshot.tables(config, connection).filter(config.captures)
            guard !tables.isEmpty else { return false }
            try await connection.query(
                "LOCK TABLES " + tables.map { $0.quoted + " READ" }.joined(separator: ", "))
        }
        return true
    }

    /// Waits, without blocking other sessions, until no long statement is known to use a table.
    ///
    /// - Returns: the names of the tables that were in use throughout.
    /// - Throws: `Unavailable` if one is still running after `snapshot.lock.timeout.ms`.
    private func waitForLongStatements(
        _ server: ServerStatus, _ connection: MySQLConnection
    ) async throws -> [String] {
        let start = ContinuousClock.now
        var busy: [String]?
        while true {
            let used = try await connection.query("SHOW OPEN TABLES WHERE In_use > 0")
                .compactMap { $0[1] }
            let tables = busy?.filter(used.contains) ?? used
            if tables.isEmpty { return [] }
            busy = tables
            let waited = start.duration(to: .now)
            if waited >= Self.observation {
                let obstacle = try await longStatements(server, connection).first { statement in
                    tables.contains { statement.text.lowercased().contains($0.lowercased()) }
                }
                guard let obstacle else { return tables }
                if waited >= .seconds(timeout) {
                    // The lock can wait out statements that are shorter than the timeout.
                    guard obstacle.seconds >= timeout else { return tables }
                    throw Unavailable(reason: obstacle.description, pause: Self.minPause)
                }
            }
            try await Task.sleep(for: .milliseconds(waited < Self.observation ? 50 : 250))
        }
    }

    /// Returns the statements that the account can see and the lock waits for, longest first.
    private func longStatements(
        _ server: ServerStatus, _ connection: MySQLConnection
    ) async throws -> [Statement] {
        try await connection.query("SHOW FULL PROCESSLIST").compactMap { row in
            // The time of a replica's applier is its lag.
            guard row[1] != "system user", let text = row[7],
                let seconds = row[5].flatMap({ Int64($0) }), seconds >= 1,
                !server.isMariaDB || !text.uppercased().hasPrefix("SELECT")
            else { return nil }
            return Statement(session: row[0] ?? "", seconds: seconds, text: text)
        }.sorted { $0.seconds > $1.seconds }
    }
}
