import ChangeCapture
import ConnectCore
import Logging
import PostgresWire

/// Keeps the records of copied tables equal to their rows (ADR 86).
///
/// The WAL has no DDL, so the catalog is polled. A table whose rows may have changed without row
/// events is copied between two transactions. The rows of a change that the stream describes
/// incompletely are looked up in the database.
final class TableCopies {
    /// A copy whose transaction is open.
    private struct Copy {
        var scan: TableScan
        let visible: VisibleTransactions
        let keepalive: StreamKeepalive
    }

    /// The number of keys that one query looks up.
    private static let lookupKeys = 64
    /// The number of streamed transactions at which the catalog is checked early.
    private static let maxUnconfirmed = 100_000
    /// The longest wait for the lock of a copy, which stalls the stream and is retried anyway.
    private static let copyLockTimeoutMs: Int64 = 1000
    /// The time for which the stream is read between two rounds of copies.
    private static let minPause = Duration.milliseconds(200)

    /// The states, whose ledger queues the records.
    var states: CopyStates
    private let settings: PostgresSourceSettings
    private let records: ChangeRecords
    private let stream: PostgresConnection
    private let control: PostgresConnection
    private let catalog: CatalogReader
    private let log: Logger
    /// The announced relations of copied tables.
    private var relations: [UInt32: (topic: String, message: LogicalMessage.Relation)] = [:]
    private var layouts: [UInt32: StreamedLayout] = [:]
    private var lastAnnounced: UInt32?
    /// The keys that must be looked up before the current transaction ends, by topic.
    private var keys: [String: [[RowText.Value]]] = [:]
    /// The streamed transactions that no snapshot has seen yet. The stream can deliver a commit
    /// before other sessions see it.
    private var unconfirmed: [UInt32] = []
    private var queue: ArraySlice<CatalogEntry> = []
    private var copy: Copy?
    private var nextCheck = ContinuousClock.now
    /// The bytes of the rows that were looked up since the caller has reset it.
    var lookedUpBytes = 0

    /// Returns nil if no table is copied.
    init?(
        _ changes: PostgresChanges, stream: PostgresConnection, _ control: PostgresConnection,
        after position: LogPosition
    ) {
        guard changes.settings.capture.copies.isEnabled else { return nil }
        settings = changes.settings
        records = changes.records
        log = changes.log
        self.stream = stream
        self.control = control
        catalog = CatalogReader(changes.settings, control)
        let fields = SourceFields(records: changes.records, database: changes.settings.database)
        states = CopyStates(fields, after: position, changes.log)
        stream.wake(every: .milliseconds(min(changes.settings.tableCheckMs, 1000)))
    }

    // MARK: Work between transactions

    /// Whether `work` must be called before the next transaction is processed.
    var isDue: Bool { copy != nil || !queue.isEmpty || nextCheck <= .now }

    /// Checks the catalog, or performs one step of a copy.
    func work() async throws {
        if let current = copy.take() {
            try await stopOnFailure(current.scan.table.entry) { try await continueCopy(current) }
        } else if let entry = queue.popFirst() {
            try await stopOnFailure(entry) { try await startCopy(entry.placement) }
        } else {
            try await check()
        }
        nextCheck = max(nextCheck, .now + Self.minPause)
    }

    private func check() async throws {
        let keepalive = StreamKeepalive(stream)
        defer { withExtendedLifetime(keepalive) {} }
        nextCheck = .now + .milliseconds(settings.tableCheckMs)
        states.pass(states.position.processed)
        let visible = try await control.beginView()
        unconfirmed.removeAll(where: visible.contains)
        let coverage = try await settings.coverage(control)
        let placements = coverage.copiedTables
        let entries = try await catalog.entries(of: placements)
        try await control.endView()
        let tables = Dictionary(grouping: placements.compactMap { entries[$0.table] }) {
            settings.capture.names.topic(of: $0.placement.table)
        }
        let known = states.ledger.topics + settings.capture.copies.namedTopics
        let parts = Set(coverage.partsOfCopies.map(settings.capture.names.topic))
        for topic in Set(known).union(tables.keys).sorted() {
            let found = tables[topic] ?? []
            // The stream announces partitions too, although their changes have the root's name.
            if found.isEmpty, parts.contains(topic), states.forgetIfUnreported(topic) { continue }
            try await update(topic, to: found, at: visible.end)
            if case .due = states[topic] { queue += found.filter { !$0.placement.isPending } }
        }
    }

    /// Changes a topic's state according to the definitions of its tables.
    ///
    /// - Parameter end: the end of the WAL when the definitions were read.
    private func update(_ topic: String, to entries: [CatalogEntry], at end: LSN) async throws {
        if case .stopped(let known) = states[topic], known == entries { return }
        let old = states.followed(topic)
        if let old, [old.table.entry] == entries { return }
        guard let table = define(topic, entries) else { return }
        if states[topic] == nil, states.resume(table) { return }
        guard let old, table.keepsRows(of: old.table),
            try await control.areEmpty(table.addedPartitions(since: old.table))
        else { return states.requireCopy(topic) }
        states.follow(.init(table: table, copied: old.copied, altered: end))
        if table.format.envelope != old.table.format.envelope || table.caveats != old.table.caveats
        {
            states.emit(.columns, table)
        }
    }

    /// Returns the topic's table, or reports why it cannot be followed.
    private func define(_ topic: String, _ entries: [CatalogEntry]) -> CopiedTable? {
        guard let entry = entries.first, entries.count == 1 else {
            let tables = entries.map(\.placement.table)
            let problem = tables.isEmpty ? CopyMarker.missingTable : CopyMarker.sharedTopic(tables)
            states.stop(topic, problem, entries, format: states.followed(topic)?.table.format)
            return nil
        }
        do throws(DataError) {
            let table = try CopiedTable(entry, settings, catalog.types, log)
            guard let problem = table.problem else { return table }
            states.stop(topic, problem, entries, format: table.format)
        } catch { states.stop(topic, error.description, entries, format: nil) }
        return nil
    }

    /// Starts a transaction that sees every streamed change, with the table locked.
    ///
    /// - Returns: nil, outside of a transaction, if that is not possible at present.
    private func open(_ placement: CatalogEntry.Placement, timeoutMs timeout: Int64) async throws
        -> (entry: CatalogEntry, visible: VisibleTransactions)?
    {
        let deadline = ContinuousClock.now + .milliseconds(Int32(clamping: timeout))
        let table = placement.table
        do {
            while true {
                let visible = try await control.beginView(locking: table, timeoutMs: timeout)
                unconfirmed.removeAll(where: visible.contains)
                if unconfirmed.isEmpty {
                    guard let entry = try await catalog.entries(of: [placement])[table] else {
                        break
                    }
                    return (entry, visible)
                }
                guard .now < deadline else { break }
                try await control.endView()
                try await Task.sleep(for: .milliseconds(5))
            }
        } catch let error as PostgresError
            where ["55P03", "40P01", "42P01", "3F000"].contains(error.code)
        {
            log.info("cannot read \(table) at present: \(error)")
        }
        try await control.endView()
        return nil
    }

    private func startCopy(_ placement: CatalogEntry.Placement) async throws {
        let keepalive = StreamKeepalive(stream)
        guard let (entry, visible) = try await open(placement, timeoutMs: Self.copyLockTimeoutMs)
        else {
            nextCheck = .now + .milliseconds(settings.tableCheckMs)
            return
        }
        let capture = settings.capture
        guard let table = define(capture.names.topic(of: placement.table), [entry]) else {
            return try await control.endView()
        }
        log.info("copying the table \(table.table)")
        table.format.warnOfUnmaskedColumns()
        let scan = try await TableScan(
            table, statement: capture.filters.snapshotStatement(for: table.table),
            fetchRows: capture.snapshotFetchRows, control)
        states.emit(.copy, table)
        copy = Copy(scan: scan, visible: visible, keepalive: keepalive)
    }

    private func continueCopy(_ started: Copy) async throws {
        var current = started
        let table = current.scan.table
        let (rows, isLast) = try await current.scan.next()
        let source = states.source(of: table.table, .during)
        states.ledger.emit(rows.map { records.read(table.format, $0, source: source) })
        guard isLast else {
            copy = current
            return
        }
        try await control.endView()
        states.follow(.init(table: table, copied: current.visible))
        states.emit(.copied, table)
    }

    /// Runs a step of a copy, and reports an error that a retry would repeat as a problem.
    private func stopOnFailure(_ entry: CatalogEntry, _ step: () async throws -> Void) async throws
    {
        let table = entry.placement.table
        let problem: String
        do { return try await step() } catch let error as DataError {
            problem = error.description
        } catch let error as PostgresError where error.code != nil && !error.isRetriable {
            // Only the log gets the server's message, which may quote a value.
            log.warning("cannot copy \(table): \(error)")
            problem =
                error.isDenial
                ? "the user may not read all rows of \(table); grant SELECT, and BYPASSRLS if the "
                    + "table has row security"
                : "the query for \(table) failed with SQLSTATE \(error.code ?? ""); see the "
                    + "worker's log, and check snapshot.select.statement.overrides"
        }
        try await control.endView()
        let format = try? CopiedTable(entry, settings, catalog.types, log).format
        states.stop(settings.capture.names.topic(of: table), problem, [entry], format: format)
    }

    private func copySoon(_ topic: String) {
        states.requireCopy(topic)
        keys[topic] = nil
        nextCheck = min(nextCheck, .now + Self.minPause)
    }

    // MARK: Streamed changes

    /// Registers an announced relation.
    ///
    /// - Parameter table: the copied table under whose name its changes are produced, if any.
    func register(_ relation: LogicalMessage.Relation, of table: TableName?) {
        let topic = table.map(settings.capture.names.topic)
        relations[relation.id] = topic.map { ($0, relation) }
        layouts[relation.id] = nil
        if let topic, states[topic] == nil { copySoon(topic) }
        // A partition whose changes have its root's name is announced directly after the root.
        let previous = exchange(&lastAnnounced, with: relation.id)
        let root = previous.flatMap(followed)?.table
        let isRoot = root?.entry.isPartitioned == true && root?.entry.id == previous
        guard let owner = isRoot ? root : followed(relation.id)?.table,
            !owner.entry.members.contains(where: { $0.id == relation.id })
        else { return }
        // The catalog may never show this partition, if it is dropped before the next check.
        copySoon(owner.format.topic)
    }

    /// Returns whether a relation's changes belong to a copied table.
    func owns(_ relation: UInt32) -> Bool { relations[relation] != nil }

    /// Records the start of a streamed transaction.
    func begin(_ transaction: UInt32) {
        unconfirmed.append(transaction)
        if unconfirmed.count == Self.maxUnconfirmed { nextCheck = .now }
    }

    /// Returns the relation's table, unless the current transaction is dropped or in its copy.
    private func followed(_ relation: UInt32) -> CopyStates.Followed? {
        guard let topic = relations[relation]?.topic, let followed = states.followed(topic),
            let transaction = states.position.transaction,
            followed.copied?.contains(transaction) != true
        else { return nil }
        return followed
    }

    /// Handles a TRUNCATE of relations.
    func truncate(_ ids: [UInt32]) {
        for id in ids { if let followed = followed(id) { copySoon(followed.table.format.topic) } }
    }

    /// Returns the records of a change at `states.position`; nil if it is dropped, or its rows
    /// will be looked up.
    func take(_ change: StreamedChange, source: (TableName) -> ConnectValue)
        -> (table: TableName, records: [ConnectRecord])?
    {
        guard let followed = followed(change.relation), !settings.capture.skips(change.operation),
            let (topic, message) = relations[change.relation]
        else { return nil }
        let table = followed.table
        let cached = layouts[change.relation].flatMap { $0.table === table ? $0 : nil }
        let layout = cached ?? StreamedLayout(message, table)
        if cached == nil { layouts[change.relation] = layout }
        if followed.altered.map({ $0 <= states.position.place }) ?? true,
            let made = layout.records(of: change, records, source: source(table.table))
        {
            return (table.table, made)
        }
        if let found = layout.keys(of: change) {
            keys[topic, default: []] += found
        } else {
            copySoon(topic)
        }
        return nil
    }

    /// Emits the current rows of the collected keys.
    ///
    /// - Parameter all: whether to include the tables with less than a full batch of keys.
    func lookUp(all: Bool) async throws {
        guard !keys.isEmpty else { return }
        for topic in keys.filter({ all || $1.count >= Self.lookupKeys }).keys.sorted() {
            guard let wanted = keys.removeValue(forKey: topic),
                let table = states.followed(topic)?.table
            else { continue }
            let keepalive = StreamKeepalive(stream)
            defer { withExtendedLifetime(keepalive) {} }
            do { try await lookUp(wanted, in: table) } catch let error as PostgresError
                where error.code != nil && !error.isRetriable
            {
                log.warning("cannot look up rows of \(table.table): \(error)")
                try await control.endView()
                copySoon(topic)
            }
        }
    }

    private func lookUp(_ wanted: [[RowText.Value]], in known: CopiedTable) async throws {
        let topic = known.format.topic
        let timeout = settings.capture.snapshotLockTimeoutMs
        guard let (entry, visible) = try await open(known.entry.placement, timeoutMs: timeout)
        else {
            return copySoon(topic)
        }
        try await update(topic, to: [entry], at: visible.end)
        guard let table = states.followed(topic)?.table else {
            nextCheck = min(nextCheck, .now + Self.minPause)
            return try await control.endView()
        }
        let rows = try await control.query(table.query(keys: wanted) + "; ROLLBACK")
        for row in rows {
            for index in 0..<row.count {
                if case .text(let bytes) = row[index] { lookedUpBytes += bytes.count }
            }
        }
        do { try emit(rows, of: table, for: wanted) } catch let error as DataError {
            states.stop(topic, error.description, [entry], format: table.format)
        }
    }

    /// Emits a delete for each key without a row, and then the rows.
    private func emit(_ texts: [RowText], of table: CopiedTable, for keys: [[RowText.Value]]) throws
    {
        let rows = try texts.map { try table.relation.row($0) }
        let source = states.source(of: table.table)
        var handled = Set(rows.map(\.key))
        // No record has had a key that cannot be converted.
        for row in keys.compactMap({ try? table.row(ofKey: $0) })
        where handled.insert(row.key).inserted {
            states.ledger.emit(records.delete(table.format, row, source: source))
        }
        states.ledger.emit(
            rows.flatMap { records.update(table.format, old: nil, new: $0, source: source) })
    }
}
