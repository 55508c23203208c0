import MySQLWire

/// Tracks the transaction structure of the binlog: the offset from which to resume after each
/// row, the rows that an earlier run has emitted, and the origin of the current event.
struct BinlogCursor {
    /// The end of the last complete transaction.
    private(set) var committed: BinlogOffset
    /// The position in the open transaction; nil between transactions.
    private(set) var open: BinlogOffset?
    /// The origin of the current event, for the `source` field.
    var source: SourceFields
    /// The GTID of the current transaction or statement.
    private(set) var gtid: GTID?
    private let tracksGTIDs: Bool
    /// The stored offset, until the first transaction has started or, if that is the one in which
    /// the previous run stopped, until it has ended.
    private var resumed: BinlogOffset?
    private var hasFile = false
    private var fileIdentity: String?
    private var hasCommitTime = false
    private var end: Int64

    /// - Parameters:
    ///   - tracksGTIDs: whether offsets and records contain GTIDs.
    ///   - trustsEventCount: whether this stream counts events as the stored offset's did.
    init(from offset: BinlogOffset, tracksGTIDs: Bool, trustsEventCount: Bool = true) {
        committed = offset
        self.tracksGTIDs = tracksGTIDs
        resumed = trustsEventCount ? offset : nil
        source = SourceFields(file: offset.file, position: offset.position)
        end = offset.position
    }

    /// The offset after the events that have been processed.
    var offset: BinlogOffset { open ?? committed }

    /// Whether the previous run has emitted the start of the open transaction.
    var isResumed: Bool { resumed.map { $0.event > 0 } ?? false }

    /// Returns whether the previous run has emitted a row of the current event.
    func wasEmitted(row: Int64) -> Bool {
        guard let resumed, let open else { return false }
        return (open.event, row) < (resumed.event, resumed.row)
    }

    /// Moves to an event, before it is processed.
    mutating func enter(_ event: BinlogEvent) {
        if let range = event.range {
            (source.position, end) = (range.lowerBound, range.upperBound)
            source.serverID = event.serverID
        }
        switch event.body {
        case .rotate(let file, let position):
            // The first rotation only names the file in which the stream starts.
            if hasFile, file != committed.file {
                (committed.file, committed.position, committed.identity) = (file, position, nil)
                (committed.event, committed.row) = (0, 0)
            }
            (source.file, source.position, source.row) = (file, position, 0)
            (hasFile, open) = (true, nil)
        case .formatDescription:
            fileIdentity = event.identity(of: source.file)
            if committed.file == source.file { committed.identity = fileIdentity }
        case .previousGTIDs(let set):
            // After a start by file and position, this is the first complete set.
            if tracksGTIDs, committed.gtids == nil, !set.isEmpty { committed.gtids = set }
        case .gtid(let gtid, let commitTime):
            hasCommitTime = gtid != nil
            start(gtid, time: hasCommitTime ? commitTime : nil, event)
        case .mariaDBGTID(let gtid, _): start(gtid, time: nil, event)
        default: if source.time == 0 { source.time = event.timestamp * 1_000_000 }
        }
    }

    private mutating func start(_ gtid: GTID?, time: Int64?, _ event: BinlogEvent) {
        self.gtid = tracksGTIDs ? gtid : nil
        source.gtid = self.gtid?.description
        source.time = time ?? event.timestamp * 1_000_000
    }

    /// Counts an event after it was processed. As in Debezium, its time applies to the next event.
    mutating func leave(_ event: BinlogEvent) {
        guard event.range != nil else { return }
        open?.event += 1
        if !hasCommitTime { source.time = event.timestamp * 1_000_000 }
    }

    /// Starts a transaction at the current event.
    mutating func begin(thread: Int64?) {
        // On another server, the events of the stored transaction may be divided differently, so
        // all its rows are emitted again.
        if resumed?.file != source.file || resumed?.position != source.position { resumed = nil }
        open = offset(at: source.position)
        source.thread = thread
    }

    /// Ends the transaction, or a statement outside of one, with the current event.
    mutating func commit() {
        committed = offset(at: end)
        if let gtid { committed.gtids?.insert(gtid) }
        (open, resumed, gtid) = (nil, nil, nil)
        (source.thread, source.query) = (nil, nil)
    }

    /// The position of the current statement in the schema history.
    var historyPosition: BinlogOffset { open ?? offset(at: end) }

    private func offset(at position: Int64) -> BinlogOffset {
        var offset = committed
        (offset.file, offset.position, offset.identity) = (source.file, position, fileIdentity)
        (offset.event, offset.row) = (0, 0)
        (offset.serverID, offset.seconds) = (source.serverID, source.time / 1_000_000)
        return offset
    }
}
