import ChangeCapture
import ConnectCore
import Logging
import PostgresWire

/// The state of each copied table, by its topic, and the markers of its transitions.
///
/// A table is `following` only while the records emitted so far, followed by the changes that the
/// stream has yet to deliver, yield its rows. The ledger always matches the states, except that it
/// keeps the stored entries until the first check of the catalog.
struct CopyStates {
    /// A table whose changes are emitted.
    struct Followed {
        let table: CopiedTable
        /// The transactions that its copy contains, until the stream has passed them.
        var copied: VisibleTransactions?
        /// The WAL position before which changes may have had an older definition.
        var altered: LSN?
    }

    /// The state of one table.
    enum State {
        /// The table awaits a copy, and its changes are dropped.
        case due
        case following(Followed)
        /// A problem was reported for these definitions, of which there are none for a missing
        /// table.
        case stopped([CatalogEntry])
    }

    var ledger: CopyLedger
    /// The position for the `source` field of records.
    var position: LogPosition
    private var states: [String: State] = [:]
    /// The topics that have markers.
    private var reported: Set<String>
    /// The earliest cutoff of any table, or an earlier position.
    private var nextCutoff: LSN?
    private let fields: SourceFields
    private let log: Logger

    init(_ fields: SourceFields, after position: LogPosition, _ log: Logger) {
        ledger = CopyLedger(position.copies, fields.records.settings.copies)
        reported = Set(ledger.topics.filter { [ledger] in ledger[$0]?.isEmpty == false })
        self.position = position
        self.fields = fields
        self.log = log
    }

    /// The state of a topic; nil if the catalog has not been checked for it.
    subscript(topic: String) -> State? { states[topic] }

    /// Returns the table if its changes are emitted.
    func followed(_ topic: String) -> Followed? {
        if case .following(let followed) = states[topic] { followed } else { nil }
    }

    /// Returns the `source` field of a table's records.
    func source(of table: TableName, _ mark: SnapshotMark = .streamed) -> ConnectValue {
        fields.value(at: position, of: table, mark)
    }

    /// Continues with a stored copy. Returns false if it is missing or no longer valid.
    mutating func resume(_ table: CopiedTable) -> Bool {
        guard let stored = ledger[table.format.topic], stored.first == table.fingerprint,
            table.problem == nil
        else { return false }
        let copied = stored.dropFirst().first.flatMap { VisibleTransactions($0) }
        let altered = stored.dropFirst(2).first.flatMap { LSN($0) }
        follow(Followed(table: table, copied: copied, altered: altered))
        emit(.columns, table)
        return true
    }

    /// Emits the table's changes from now on.
    mutating func follow(_ followed: Followed) {
        let topic = followed.table.format.topic
        let cutoffs = [followed.copied?.description ?? "", followed.altered?.description ?? ""]
        let ends = [followed.copied?.end, followed.altered].compactMap { $0 }
        states[topic] = .following(followed)
        ledger[topic] = [followed.table.fingerprint] + (ends.isEmpty ? [] : cutoffs)
        nextCutoff = (ends + [nextCutoff].compactMap { $0 }).min()
    }

    /// Drops the table's changes until it has been copied.
    mutating func requireCopy(_ topic: String) {
        states[topic] = .due
        ledger[topic] = []
    }

    /// Treats a topic as one without a table, unless it has markers. Returns whether it does so.
    mutating func forgetIfUnreported(_ topic: String) -> Bool {
        guard !reported.contains(topic) else { return false }
        states[topic] = .stopped([])
        ledger[topic] = nil
        return true
    }

    /// Reports a problem, and drops the table's changes until its definitions differ.
    ///
    /// - Parameter format: nil if the table has none.
    mutating func stop(
        _ topic: String, _ problem: String, _ entries: [CatalogEntry], format: TableFormat?
    ) {
        log.warning("omitting the changes for \(topic): \(problem)")
        states[topic] = .stopped(entries)
        ledger[topic] = entries.isEmpty ? nil : []
        let format = format ?? TableFormat.withoutColumns(topic, fields.records.settings, log)
        emit(.problem(problem), format, caveats: [])
    }

    /// Emits a marker with the table's columns and caveats.
    mutating func emit(_ marker: CopyMarker, _ table: CopiedTable) {
        emit(marker, table.format, caveats: table.caveats)
    }

    private mutating func emit(_ marker: CopyMarker, _ format: TableFormat, caveats: [Caveat]) {
        reported.insert(format.topic)
        let source = source(of: format.table)
        ledger.emit([fields.records.marker(marker, format, caveats: caveats, source: source)])
    }

    /// Forgets the cutoffs up to a position before which all transactions have been processed.
    mutating func pass(_ end: LSN) {
        guard let next = nextCutoff, next <= end else { return }
        nextCutoff = nil
        for topic in ledger.topics {
            guard var followed = followed(topic) else { continue }
            if let copied = followed.copied, copied.end <= end { followed.copied = nil }
            if let altered = followed.altered, altered <= end { followed.altered = nil }
            follow(followed)
        }
    }
}
