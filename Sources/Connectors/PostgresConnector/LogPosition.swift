import ChangeCapture
import ConnectCore
import PostgresWire

/// The WAL read position, stored as each record's source offset with the same field names as in
/// Debezium.
struct LogPosition: Sendable, Equatable {
    /// The LSN at which the last committed transaction ends.
    var lastCommit: LSN?
    var place: LSN
    var transaction: UInt32?
    /// The transaction's commit time, or the snapshot's start time, in µs since 1970.
    var time: Int64
    /// The number of the transaction's changes so far. The LSN is not enough, because rows of one
    /// statement share it.
    var event = 0
    /// The transactions visible to the snapshot, kept while the WAL may still contain some of them.
    var visible: VisibleTransactions?
    /// Nil while streaming. During the initial snapshot, false, and true for its last record.
    var isSnapshotDone: Bool?
    /// The furthest position that may be confirmed to the slot once this offset is stored. A slot
    /// beyond it was moved by another client. Nil in offsets of Debezium and of earlier releases.
    var flushLimit: LSN?
    /// A hash of the table include and exclude lists of the task that stored the offset, which
    /// shows whether they have changed since.
    var tableFilterHash: String?
    /// The text of the `CopyLedger`; nil if no table is copied.
    var copies: String?
    /// Whether Debezium stored the offset.
    private(set) var isFromDebezium = false

    /// Every transaction that committed before this position has been processed.
    var processed: LSN { max(lastCommit ?? LSN(0), flushLimit ?? LSN(0)) }

    init(lastCommit: LSN? = nil, place: LSN, transaction: UInt32? = nil, time: Int64) {
        self.lastCommit = lastCommit
        self.place = place
        self.transaction = transaction
        self.time = time
    }

    /// Parses a stored source offset. Returns nil if it has no LSN.
    init?(_ offset: ConnectMap) {
        guard let place = offset["lsn"]?.integer else { return nil }
        self.place = LSN(UInt64(bitPattern: place))
        lastCommit = offset["lsn_commit"]?.integer.map { LSN(UInt64(bitPattern: $0)) }
        flushLimit = offset["lsn_flush_limit"]?.integer.map { LSN(UInt64(bitPattern: $0)) }
        tableFilterHash = offset["table_filter"]?.string
        copies = offset[CopyLedger.offsetKey]?.string
        isFromDebezium = offset["messageType"] != nil
        transaction = offset["txId"]?.integer.map { UInt32(truncatingIfNeeded: $0) }
        time = offset["ts_usec"]?.integer ?? 0
        event = offset["event"]?.integer.map { Int($0) } ?? 0
        visible = offset["visible"]?.string.flatMap { VisibleTransactions($0) }
        if offset["snapshot"] != nil {
            isSnapshotDone = offset["last_snapshot_record"]?.boolean ?? false
        }
    }

    var offset: ConnectMap {
        var entries: [ConnectMap.Entry] = []
        entries.reserveCapacity(8)
        entries.append(.init("lsn_proc", place.value))
        entries.append(.init("lsn", place.value))
        entries.append(.init("ts_usec", .int64(time)))
        if let lastCommit { entries.append(.init("lsn_commit", lastCommit.value)) }
        if let flushLimit { entries.append(.init("lsn_flush_limit", flushLimit.value)) }
        if let tableFilterHash { entries.append(.init("table_filter", .string(tableFilterHash))) }
        if let transaction { entries.append(.init("txId", .int64(Int64(transaction)))) }
        if event > 0 { entries.append(.init("event", .int64(Int64(event)))) }
        if let visible { entries.append(.init("visible", .string(visible.description))) }
        if let copies { entries.append(.init(.string(CopyLedger.offsetKey), .string(copies))) }
        if let isSnapshotDone {
            entries.append(.init("snapshot", "INITIAL"))
            entries.append(.init("last_snapshot_record", .boolean(isSnapshotDone)))
        }
        return ConnectMap(uniqueEntries: entries)
    }
}

/// The transactions whose changes a snapshot has seen. Some of them also appear in the WAL stream.
struct VisibleTransactions: Sendable, Equatable, CustomStringConvertible {
    /// The end of the WAL at the time of the snapshot. Everything that commits after it is new.
    let end: LSN
    private let xmin: UInt64
    private let next: UInt64
    private let running: Set<UInt64>

    /// - Parameter snapshot: the result of `txid_current_snapshot()`, such as `10:20:10,14`.
    init?(snapshot: String, end: LSN) {
        let parts = snapshot.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, let xmin = UInt64(parts[0]), let next = UInt64(parts[1]) else {
            return nil
        }
        self.end = end
        self.xmin = xmin
        self.next = next
        running = Set(parts[2].split(separator: ",").compactMap { UInt64($0) })
    }

    /// Parses the format of `description`.
    init?(_ text: String) {
        guard let at = text.firstIndex(of: "@"),
            let end = LSN(String(text[text.index(after: at)...]))
        else { return nil }
        self.init(snapshot: String(text[..<at]), end: end)
    }

    var description: String {
        "\(xmin):\(next):\(running.sorted().map(String.init).joined(separator: ","))@\(end)"
    }

    /// Returns whether the snapshot already contains a transaction's changes.
    ///
    /// - Parameter transaction: the lower 32 bits of the transaction id, as in the WAL.
    func contains(_ transaction: UInt32) -> Bool {
        // The upper 32 bits (the epoch) equal the snapshot's or differ by one.
        let distance = Int32(bitPattern: transaction &- UInt32(truncatingIfNeeded: next))
        let number = next &+ UInt64(bitPattern: Int64(distance))
        return number < xmin || (number < next && !running.contains(number))
    }
}
