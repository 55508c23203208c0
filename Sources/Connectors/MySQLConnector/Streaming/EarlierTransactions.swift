import MySQLCore

/// Finds the XA transactions that were prepared before a run started.
struct EarlierTransactions {
    private var starts: [String: PreparedTransactions.Start] = [:]
    /// The files that have not been searched, oldest first; nil before the first search.
    private var files: [String]?

    /// Searches the binlog files backwards, each at most once.
    ///
    /// - Parameter commit: the position of the transaction's XA COMMIT.
    /// - Returns: nil if the server has purged the file.
    mutating func start(
        of xid: String, before commit: BinlogOffset, _ schemas: SchemaTracker
    ) async throws -> PreparedTransactions.Start? {
        if files == nil {
            let all = try await schemas.control.get().query("SHOW BINARY LOGS").compactMap { $0[0] }
            files = all.prefix { $0 != commit.file } + [commit.file]
        }
        while starts[xid] == nil, let file = files?.popLast() {
            let stream = try await BinlogStream(
                schemas.context.config, schemas.server, from: BinlogOffset(file: file, position: 4),
                waits: false)
            var prepared = PreparedTransactions()
            while let event = try await stream.nextUntilEnd() {
                if case .rotate(let next, _) = event.body, next != file { break }
                if file == commit.file, event.range?.lowerBound ?? 0 >= commit.position { break }
                _ = prepared.take(event, in: file)
            }
            // An XID may be used again, so a later file takes precedence.
            starts.merge(prepared.starts) { later, _ in later }
        }
        return starts.removeValue(forKey: xid)
    }
}
