import ChangeCapture
import ConnectCore
import PostgresWire

/// The statements of the REPEATABLE READ transactions in which copied tables are read.
extension PostgresConnection {
    /// Starts a transaction, and returns the transactions that it sees.
    ///
    /// - Parameter table: a table to lock first. Its rewrite or truncation would otherwise hide
    ///   rows from an earlier snapshot.
    func beginView(locking table: TableName? = nil, timeoutMs: Int64 = 0) async throws
        -> VisibleTransactions
    {
        let lock = table.map { "LOCK TABLE \($0.quoted) IN ACCESS SHARE MODE;" } ?? ""
        // Without row_security, a policy that would hide rows causes an error.
        let row = try await query(
            """
            BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL row_security = off;
            SET LOCAL lock_timeout = \(Int32(clamping: timeoutMs)); \(lock)
            SELECT txid_current_snapshot(), CASE WHEN pg_is_in_recovery()
                THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END
            """
        ).first
        guard let end = row?[1].string.flatMap({ LSN($0) }),
            let visible = VisibleTransactions(snapshot: row?[0].string ?? "", end: end)
        else {
            throw PostgresError.malformed("the current transaction snapshot is missing or invalid")
        }
        return visible
    }

    /// Ends the transaction, also after an error.
    func endView() async throws { try await query("ROLLBACK") }

    /// Returns whether none of the relations has a data page.
    func areEmpty(_ relations: [UInt32]) async throws -> Bool {
        guard !relations.isEmpty else { return true }
        let sizes = relations.map { "pg_relation_size(\($0)::oid) = 0" }
        return try await query("SELECT " + sizes.joined(separator: " AND ")).first?.isTrue(0)
            ?? false
    }
}

/// Reads all rows of a copied table in the connection's transaction.
struct TableScan {
    let table: CopiedTable
    private let connection: PostgresConnection
    private let fetchRows: Int
    private var stream: RowStream?

    /// Declares the cursor.
    ///
    /// - Parameter statement: the SELECT that replaces the table, if any.
    init(_ table: CopiedTable, statement: String?, fetchRows: Int, _ connection: PostgresConnection)
        async throws
    {
        self.table = table
        self.connection = connection
        self.fetchRows = fetchRows
        try await connection.declareRows(
            table.selectList, from: table.fromClause, replacedBy: statement)
    }

    /// Returns the next rows, and whether they are the last ones.
    ///
    /// - Throws: `DataError` for a value that its field cannot represent. The connection then
    ///   accepts further statements.
    mutating func next() async throws -> (rows: [TableFormat.Row], isLast: Bool) {
        var current = stream ?? RowStream("FETCH FORWARD \(fetchRows) FROM rows", connection)
        let texts = try await current.next(bytes: RowBatch.maxBytes)
        stream = current.isFinished ? nil : current
        do {
            let rows = try texts.map { try table.relation.row($0) }
            return (rows, current.isFinished && current.count < fetchRows)
        } catch {
            while !current.isFinished { _ = try await current.next(bytes: RowBatch.maxBytes) }
            throw error
        }
    }
}

/// Sends status messages while it exists, so that the server does not end a replication stream
/// that is not being read (`wal_sender_timeout`). The messages confirm no position.
final class StreamKeepalive {
    private let task: Task<Void, any Error>

    init(_ stream: PostgresConnection) {
        task = Task {
            while true {
                try await Task.sleep(for: .seconds(1))
                stream.send(ClientMessage.standbyStatus(received: LSN(0), done: LSN(0), clock: 0))
            }
        }
    }

    deinit { task.cancel() }
}
