/// The XA transactions that a binlog stream has prepared and not yet completed. The binlog has
/// their rows where they are prepared, but other sessions see those only after XA COMMIT.
package struct PreparedTransactions: Sendable {
    /// The start of a transaction in the binlog.
    package struct Start: Sendable, Equatable {
        package let offset: BinlogOffset
        package let gtid: GTID?

        /// Returns whether a stream from `other` on omits the transaction.
        package func precedes(_ other: BinlogOffset) -> Bool {
            var first = offset
            first.position += 1
            return other.includes(first, gtid: gtid.flatMap { GTIDSet($0.description) }) { _ in true
            }
        }
    }

    /// The transactions by their XIDs.
    package private(set) var starts: [String: Start] = [:]
    /// The start of the last transaction of any kind.
    package private(set) var last: Start?
    /// The transactions that were prepared while a snapshot read rows, by their XIDs.
    private var overtaken: [String: Start] = [:]

    package init() {}

    /// Records that a snapshot reads rows, which lack the changes of the prepared transactions.
    package mutating func noteSnapshot() {
        overtaken.merge(starts) { _, later in later }
        starts = [:]
    }

    /// Removes a transaction that was prepared during a snapshot, and returns its start.
    package mutating func takeOvertaken(_ xid: String) -> Start? {
        overtaken.removeValue(forKey: xid)
    }

    /// Follows an event of a file. Returns the XID if the event commits a transaction whose first
    /// phase was not seen, or was followed by a snapshot.
    package mutating func take(_ event: BinlogEvent, in file: String) -> String? {
        var start: BinlogOffset { BinlogOffset(file: file, position: event.range?.lowerBound ?? 4) }
        switch event.body {
        case .gtid(let gtid, _): last = Start(offset: start, gtid: gtid)
        case .mariaDBGTID(let gtid, _): last = Start(offset: start, gtid: gtid)
        case .prepare(let xid): starts[xid] = last
        case .query(let query) where query.statement.starts(with: "XA ".utf8):
            // The server writes these statements itself, with the XID in hexadecimal.
            let words = query.statement.utf8String.lowercased().split(separator: " ")
            guard words.count == 3, words[1] == "commit" || words[1] == "rollback" else { break }
            let xid = String(words[2])
            if words[1] == "rollback" { overtaken[xid] = nil }
            if starts.removeValue(forKey: xid) == nil, words[1] == "commit" { return xid }
        default: break
        }
        return nil
    }
}
