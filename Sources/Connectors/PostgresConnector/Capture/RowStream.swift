import PostgresWire

/// The rows of a query, which are read from the socket only as they are requested.
///
/// The connection is busy until `isFinished`.
struct RowStream {
    private let connection: PostgresConnection
    /// Messages that have been received and not yet returned.
    private var pending: ArraySlice<ServerMessage> = []
    private var failure: PostgresError?
    /// Whether the server has sent all rows.
    private(set) var isFinished = false
    /// The number of rows received so far.
    private(set) var count = 0

    /// Sends the query.
    init(_ statement: String, _ connection: PostgresConnection) {
        self.connection = connection
        connection.send(ClientMessage.query(statement))
    }

    /// Returns the next rows: at least `bytes` bytes of them, unless the result ends.
    mutating func next(bytes: Int) async throws -> [RowText] {
        var rows: [RowText] = []
        var size = 0
        while !isFinished, size < bytes {
            guard let message = pending.popFirst() else {
                pending = try await connection.receive()[...]
                continue
            }
            switch message.kind {
            case .dataRow:
                rows.append(try RowText(dataRow: message.body))
                size += message.body.count
            case .errorResponse: failure = message.error
            case .readyForQuery: isFinished = true
            default: break
            }
        }
        if isFinished, let failure { throw failure }
        count += rows.count
        return rows
    }
}
