import ChangeCapture
import ConnectWorkerCore
import Logging
import MySQLCore

/// A transaction whose view of the tables corresponds to a position of the binlog.
struct SnapshotView {
    let connection: MySQLConnection
    let offset: BinlogOffset
    /// The connection that holds the lock, which ends when it is released.
    private var lock: MySQLConnection?
    private let keepsLock: Bool

    /// Takes the lock, and starts the transaction.
    ///
    /// - Throws: `SnapshotLock.Unavailable`, `MySQLError`, or `RunFailure` if the server does not
    ///   have the locking mode.
    init(_ context: CaptureContext, _ server: ServerStatus, _ connection: MySQLConnection)
        async throws
    {
        let config = context.config
        try RunFailure.throwIfAny(server.lockProblems(config))
        // The server must not close the connection while the worker applies backpressure.
        try await connection.query("SET net_write_timeout = 31536000, wait_timeout = 2147483")
        try await connection.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        lock = try await context.lock.acquire(server)
        // Without a lock, a change between these two statements is in both the snapshot and the
        // stream. In the other order it would be in neither.
        let status = try await server.position(connection)
        try await connection.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        if !status.only.isEmpty || !status.ignored.isEmpty {
            context.log.warning(
                """
                the server filters its binlog (binlog_do_db: \(status.only), binlog_ignore_db: \
                \(status.ignored)), so changes of the other databases are not streamed
                """)
        }
        var offset = status.offset
        if server.isMariaDB, lock == nil {
            offset = try await server.snapshotPosition(connection)
            offset.gtids = try await server.gtids(
                "BINLOG_GTID_POS(\(offset.file.sqlLiteral), \(offset.position))", connection)
        } else if config.locking.isPercona {
            // The backup lock does not stop commits.
            offset = try await server.snapshotPosition(connection)
            offset.gtids = status.offset.gtids
        }
        if config.ignoresGTIDs { offset.gtids = nil }
        offset.seconds = WallClock.microseconds / 1_000_000
        self.connection = connection
        self.offset = offset
        keepsLock = config.locking == .extended
    }

    /// Whether the view still blocks writes.
    var isLocked: Bool { lock != nil }

    /// Releases the lock, unless it lasts for the whole snapshot.
    mutating func unlock() async throws {
        if !keepsLock { try await lock.take()?.query("UNLOCK TABLES") }
    }
}
