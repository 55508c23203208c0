/// An event of the binlog.
package struct BinlogEvent: Sendable {
    /// A statement, with the session state that its interpretation depends on.
    package struct Query: Sendable {
        package let thread: Int64
        /// The session's default database, or an empty string.
        package let database: String
        /// The statement in the character set of `clientCollation`. It is empty for the start and
        /// the rollback of MariaDB's two-phase ALTER, because only its commit has an effect.
        package var statement: ArraySlice<UInt8>
        /// Whether the statement depends on its session, as when it uses a temporary table.
        package var isThreadSpecific = false
        /// The bits of `sql_mode`.
        package var sqlMode: UInt64 = 0
        package var clientCollation: Int?
        package var serverCollation: Int?
    }

    /// The content of an event.
    package enum Body: Sendable {
        /// The following events are in this file.
        case rotate(file: String, position: Int64)
        /// The first event of a file, whose timestamp is the time of the file's creation.
        case formatDescription
        /// The MySQL transactions in all earlier files.
        case previousGTIDs(GTIDSet)
        /// The start of a MySQL transaction. `commitTime` is in microseconds since 1970.
        case gtid(GTID?, commitTime: Int64?)
        /// The start of a MariaDB transaction; a standalone one is a single statement.
        case mariaDBGTID(GTID, isStandalone: Bool)
        case query(Query)
        /// The statement that caused the following row events.
        case rowsQuery(ArraySlice<UInt8>)
        case tableMap(TableMap)
        case rows(RowsEvent)
        case commit
        /// The end of the first phase of an XA transaction. `xid` is written as in the server's
        /// XA COMMIT statement, in lowercase.
        case prepare(xid: String)
        /// A compressed transaction; read its events with `BinlogDecoder.nextEvent(in:of:)`.
        case transactionPayload(TransactionPayload)
        /// The server reports that changes may be missing from the binlog.
        case incident(String)
        /// A LOAD DATA statement that was logged as a statement.
        case loadData(Query)
        case heartbeat
        /// An event that affects neither rows nor schemas.
        case other
    }

    /// Seconds since 1970; 0 for events that the server generates while sending.
    package let timestamp: Int64
    /// The ID of the server on which the event originated.
    package let serverID: Int64
    /// The event's byte range in its file; nil if it is not read from a position in the file.
    package let range: Range<Int64>?
    package let body: Body

    /// Returns an event at the same position and time with another content.
    package func with(_ body: Body) -> BinlogEvent {
        BinlogEvent(timestamp: timestamp, serverID: serverID, range: range, body: body)
    }
}
