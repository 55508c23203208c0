/// Tracks the transaction structure of the binlog: the offset from which to resume after each
/// record, the records that an earlier run has emitted, and the origin of the current event.
///
/// For each event, call `enter`, emit its records with the offsets that the cursor returns, and
/// call `leave`.
package struct BinlogCursor: Sendable {
    /// The end of the last complete transaction.
    package private(set) var committed: BinlogOffset
    /// The origin of the current event, for the `source` field.
    package var source: SourceFields
    /// The GTID of the current transaction or statement.
    package private(set) var gtid: GTID?
    /// The position in the open transaction; nil between transactions.
    private var open: BinlogOffset?
    private let tracksGTIDs: Bool
    private let isMariaDB: Bool
    /// The stored offset, until the first transaction has started or, if that is the one in which
    /// the previous run stopped, until it has ended.
    private var resumed: BinlogOffset?
    private var hasFile = false
    private var fileIdentity: String?
    private var hasCommitTime = false
    private var end: Int64

    /// - Parameters:
    ///   - tracksGTIDs: whether offsets and records contain GTIDs.
    ///   - includesQuery: whether the stream has the statements of row events.
    package init(
        from offset: BinlogOffset, tracksGTIDs: Bool, isMariaDB: Bool, includesQuery: Bool = false
    ) {
        committed = offset
        self.tracksGTIDs = tracksGTIDs
        self.isMariaDB = isMariaDB
        // MariaDB sends statements only on request, and then Debezium counts them as events.
        resumed = isMariaDB && includesQuery && offset.identity == nil ? nil : offset
        source = SourceFields(file: offset.file, position: offset.position)
        end = offset.position
    }

    /// The offset after the events that have been processed.
    package var offset: BinlogOffset { open ?? committed }
    package var isInTransaction: Bool { open != nil }
    /// The position of the current statement in the schema history.
    package var historyPosition: BinlogOffset { open ?? offset(at: end) }

    /// The offset after the current statement, if it is the last of its transaction.
    package var afterStatement: BinlogOffset {
        var offset = offset(at: end)
        if let gtid { offset.gtids?.insert(gtid) }
        return offset
    }

    /// Returns whether the cursor is between transactions, and at or after a position that the
    /// same server has reported.
    ///
    /// - Parameter isRelevant: whether the transactions of a GTID's origin are read.
    package func hasReached(_ target: BinlogOffset, _ isRelevant: (String) -> Bool) -> Bool {
        guard open == nil, hasFile else { return false }
        if let read = committed.gtids, target.gtids?.filter(isRelevant).isSubset(of: read) == true {
            return true
        }
        return BinlogOffset(file: source.file, position: end)
            .includes(target, gtid: nil, isRelevant)
    }

    // MARK: Offsets of records

    /// The offset of the BEGIN record of the transaction that has just started; nil if the previous
    /// run has emitted it.
    package var offsetOfBegin: BinlogOffset? {
        guard var offset = open, resumed?.event ?? 0 == 0 else { return nil }
        offset.event = 1
        return offset
    }

    /// Returns whether the previous run has emitted a row of the current event, or its statement.
    package func wasEmitted(row: Int64 = 0) -> Bool {
        guard let resumed, let open else { return false }
        return (open.event, row) < (resumed.event, resumed.row)
    }

    /// Returns the offset of one of a row's records. A restart before the last one is stored
    /// repeats the whole row.
    package func offset(ofRow row: Int64, isLast: Bool) -> BinlogOffset {
        var offset = offset
        offset.row = isLast ? row + 1 : row
        return offset
    }

    /// Returns the offset of one of a statement's records, by the same rule.
    package func offsetOfStatement(isLast: Bool) -> BinlogOffset {
        guard isLast else { return offset }
        guard var offset = open else { return afterStatement }
        offset.event += 1
        return offset
    }

    // MARK: Events

    /// Moves to an event, before it is processed. Returns whether it starts a transaction.
    ///
    /// - Parameter kind: the kind of the event's statement, if it has one.
    package mutating func enter(_ event: BinlogEvent, _ kind: StatementKind?) -> Bool {
        if let range = event.range {
            source.position = range.lowerBound
            end = range.upperBound
            source.serverID = event.serverID
        }
        switch event.body {
        case .rotate(let file, let position):
            // The first rotation only names the file in which the stream starts. By GTID, that may
            // precede the file of an interrupted transaction, whose offset must stay.
            if hasFile, file != committed.file, resumed?.event ?? 0 == 0 {
                committed.file = file
                committed.position = position
                committed.identity = nil
                committed.event = 0
                committed.row = 0
            }
            source.file = file
            source.position = position
            source.row = 0
            end = position
            hasFile = true
            open = nil
        case .formatDescription:
            fileIdentity = event.identity(of: source.file)
            if committed.file == source.file { committed.identity = fileIdentity }
        case .previousGTIDs(let set):
            // After a start by file and position, this is the first complete set.
            if tracksGTIDs, committed.gtids == nil, !set.isEmpty { committed.gtids = set }
        case .gtid(let gtid, let commitTime):
            hasCommitTime = gtid != nil
            start(gtid, time: hasCommitTime ? commitTime : nil, event)
        case .mariaDBGTID(let gtid, let isStandalone):
            start(gtid, time: nil, event)
            if !isStandalone { return begin(thread: nil) }
        default: if source.time == 0 { source.time = event.timestamp * 1_000_000 }
        }
        guard kind == .begin, case .query(let query) = event.body else { return false }
        return begin(thread: query.thread)
    }

    /// Moves past an event, after it was processed.
    ///
    /// - Returns: the time in µs since 1970 of the transaction that the event ends, if any. Its
    ///   END record has the offset `committed`.
    package mutating func leave(_ event: BinlogEvent, _ kind: StatementKind?) -> Int64? {
        var ends = kind.map {
            open == nil || $0 == .commit || $0 == .rollback(endsTransaction: true)
        }
        switch event.body {
        case .commit, .prepare: ends = true
        // MariaDB's annotations are not counted, so that offsets do not depend on them.
        case .rowsQuery where isMariaDB: return nil
        default: break
        }
        let time = ends == true && open != nil ? source.time : nil
        if ends == true {
            committed = afterStatement
            open = nil
            resumed = nil
            gtid = nil
            source.thread = nil
            source.query = nil
        }
        guard event.range != nil else { return time }
        open?.event += 1
        // As in Debezium, the event's time applies to the next event.
        if !hasCommitTime { source.time = event.timestamp * 1_000_000 }
        return time
    }

    private mutating func start(_ gtid: GTID?, time: Int64?, _ event: BinlogEvent) {
        self.gtid = tracksGTIDs ? gtid : nil
        source.gtid = self.gtid?.description
        source.time = time ?? event.timestamp * 1_000_000
    }

    private mutating func begin(thread: Int64?) -> Bool {
        guard open == nil else { return false }
        // On another server, the events of the stored transaction may be divided differently, so
        // all its rows are emitted again.
        if resumed?.file != source.file || resumed?.position != source.position { resumed = nil }
        open = offset(at: source.position)
        source.thread = thread
        return true
    }

    private func offset(at position: Int64) -> BinlogOffset {
        var offset = committed
        offset.file = source.file
        offset.position = position
        offset.identity = fileIdentity
        offset.event = 0
        offset.row = 0
        offset.serverID = source.serverID
        offset.seconds = source.time / 1_000_000
        return offset
    }
}

extension BinlogEvent {
    /// Returns the `BinlogOffset.identity` of the file that this format description starts.
    package func identity(of file: String) -> String { "\(file):\(serverID):\(timestamp)" }
}
