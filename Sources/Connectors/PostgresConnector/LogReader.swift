import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire
import Synchronization

/// The source offset that Connect stored most recently. Only that offset is confirmed to the
/// replication slot, so the server retains all later WAL.
final class StoredOffset: Sendable {
    private let offset = Mutex<ConnectMap?>(nil)

    var value: ConnectMap? { offset.withLock { $0 } }
    func set(_ new: ConnectMap?) { offset.withLock { $0 = new } }
}

/// Streams the changes from a replication slot.
final class LogReader {
    private let log: PostgresConnection
    /// The connection for catalog queries.
    private let control: PostgresConnection
    private let settings: PostgresSourceSettings
    private let records: ChangeRecords
    private let messages: MessageRecords
    private var source: SourceFields
    private var relations: StreamedRelations
    private let stored: StoredOffset
    private let signalTopic: SignalTopic?
    private let logger: Logger
    private let task: TaskContext
    private var snapshot: IncrementalSnapshot?
    /// Nil unless tables are copied.
    private let copies: TableCopies?
    /// Builds the transaction metadata; nil unless `provide.transaction.metadata` is enabled.
    private var events: TransactionEvents?
    /// Messages that have been received and not yet processed.
    private var pending: ArraySlice<ServerMessage>

    private var position: LogPosition
    private var isInTransaction = false
    /// The transaction in which the previous run stopped, and how many of its changes were sent.
    private var resumePosition: LogPosition?
    private var skips = false
    /// Whether the previous run already sent the current change.
    private var isSent = false
    /// The position up to which the server has scanned the WAL and all changes have been processed.
    private var end: LSN {
        get { position.processed }
        set { position.flushLimit = newValue }
    }
    /// The processed WAL position (`end`) in the last source offset handed to the Connect worker.
    private var emittedEnd: LSN?
    /// The position that was confirmed to the slot.
    private var done = LSN(0)
    private var publication: Publication
    private var nextPublicationCheck: ContinuousClock.Instant?
    private var nextStatus = ContinuousClock.now
    private var nextHeartbeat: ContinuousClock.Instant?
    /// The time for which `next` has waited since the last message.
    private var silence = Duration.zero

    /// The name of the stream in the task's status.
    private static let subject = "the replication stream"
    /// PostgreSQL's epoch, 2000-01-01, in µs since 1970.
    private static let epoch: Int64 = 946_684_800_000_000

    /// Starts streaming on the replication connection `log`.
    init(
        _ changes: PostgresChanges, _ log: PostgresConnection, _ control: PostgresConnection,
        _ publication: Publication, after position: LogPosition
    ) async throws {
        let settings = changes.settings
        self.log = log
        self.control = control
        self.settings = settings
        self.publication = publication
        records = changes.records
        stored = changes.stored
        signalTopic = changes.signalTopic
        logger = changes.log
        task = changes.task
        messages = MessageRecords(settings.capture)
        source = SourceFields(records: changes.records, database: settings.database)
        relations = try await StreamedRelations(settings, control, changes.log)
        copies = TableCopies(changes, stream: log, control, after: position)
        self.position = position
        self.position.copies = copies?.states.ledger.text
        self.position.isSnapshotDone = nil
        self.position.tableFilterHash = settings.tableFilterHash
        resumePosition = position.isSnapshotDone == nil && position.event > 0 ? position : nil
        // The slot's confirmed position may be further ahead; the server starts at the later of the
        // two.
        let start = position.lastCommit ?? LSN(0)
        if settings.publicationCheckMs > 0 {
            nextPublicationCheck = .now + .milliseconds(settings.publicationCheckMs)
        }
        if settings.capture.heartbeatInterval != nil { nextHeartbeat = .now }
        events = TransactionEvents(settings.capture)
        let version = try await control.query("SHOW server_version_num").first?[0].string
        let messages = Int(version ?? "") ?? 0 >= 140_000 ? ", messages 'true'" : ""
        let slot = settings.slot
        let publication = settings.publication
        let early = try await log.stream(
            """
            START_REPLICATION SLOT \(slot.asName) LOGICAL \(start) \
            (proto_version '1', publication_names \(publication.asName.asText)\(messages))
            """)
        pending = early[...]
        if let table = settings.capture.signalTable {
            let reader = ChunkReader(settings, signals: table, logger)
            snapshot = IncrementalSnapshot(records, reader, after: stored.value, logger)
        }
    }

    /// Returns the records for the next received messages, which may be none.
    func next() async throws -> [SourceRecord] {
        var found: [SourceRecord] = []
        var isReplyRequested = false
        try snapshot?.checkRun()
        if isCopyDue {
            try await withCopies(&found) { try await $0.work() }
            return found
        }
        if let due = nextPublicationCheck, due <= .now {
            try await publication.checkWhileStreaming()
            nextPublicationCheck = .now + .milliseconds(settings.publicationCheckMs)
        }
        if pending.isEmpty { try await receive() }
        var size = 0
        copies?.lookedUpBytes = 0
        while size + (copies?.lookedUpBytes ?? 0) < RowBatch.maxBytes, size == 0 || !isCopyDue,
            let message = pending.popFirst()
        {
            size += message.body.count
            switch message.kind {
            case .copyData:
                switch try ReplicationFrame(message.body) {
                case .data(let start, let change): try await take(change, at: start, &found)
                case .keepalive(let end, let requestsReply):
                    if !isInTransaction { self.end = max(self.end, end) }
                    if requestsReply { isReplyRequested = true }
                }
            case .errorResponse: throw message.error
            case .copyDone, .readyForQuery:
                throw PostgresError.disconnected("the server ended the replication stream")
            default: break
            }
        }
        if let due = nextHeartbeat, due <= .now, !isInTransaction {
            try await emitHeartbeat(&found)
        }
        if nextStatus <= .now || isReplyRequested {
            try await signalTopic?.poll { signal in
                try await take(signal, &found)
                // Store the snapshot's tables now, because the signal is not in the WAL.
                emittedEnd = nil
            }
            recordProgress(&found)
            sendStatus(isReply: isReplyRequested)
        }
        return found
    }

    private var isCopyDue: Bool { !isInTransaction && copies?.isDue == true }

    /// Lets the copied tables act at the current position, and emits their records.
    private func withCopies(
        _ found: inout [SourceRecord], _ act: (TableCopies) async throws -> Void
    ) async throws {
        guard let copies else { return }
        copies.states.position = position
        try await act(copies)
        for (record, ledger) in copies.states.ledger.takeOutput() {
            position.copies = ledger
            send([record], &found)
        }
        position.copies = copies.states.ledger.text
    }

    /// Waits a few seconds for messages, and reports a server that no longer sends any. The
    /// connection stays open, because an old server is also silent while it decodes a large
    /// transaction.
    private func receive() async throws {
        let start = ContinuousClock.now
        pending = try await log.receive()[...]
        silence = pending.isEmpty ? silence + (.now - start) : .zero
        let threshold = ResponseWatch.defaultThreshold
        if silence == .zero {
            task.reportRecovery(of: Self.subject)
        } else if silence >= threshold {
            task.reportError(
                "the server has sent nothing for \(threshold.components.seconds) s; check the "
                    + "server and the network", of: Self.subject)
        }
    }

    private func emitHeartbeat(_ found: inout [SourceRecord]) async throws {
        nextHeartbeat = settings.capture.heartbeatInterval.map { .now + $0 }
        if let query = settings.capture.heartbeatQuery { try await control.query(query) }
        send([records.heartbeat()], &found)
    }

    /// Appends a change's records, each with the offset from which to resume after it.
    private func send(_ made: [ConnectRecord], _ found: inout [SourceRecord]) {
        let tables = snapshot?.progress.entries ?? []
        var position = position
        // Give all but the last record of a change the previous change's offset, so that a restart
        // before the last record is stored replays the whole change.
        if made.count > 1 { position.event -= 1 }
        for (index, record) in made.enumerated() {
            if index == made.count - 1 { position.event = self.position.event }
            let place = position.offset
            found.append(
                SourceRecord(
                    record, sourcePartition: records.partition,
                    sourceOffset: tables.isEmpty
                        ? place : ConnectMap(uniqueEntries: place.entries + tables)))
        }
        if !made.isEmpty { emittedEnd = end }
    }

    /// Emits an offset without a record if the WAL position has advanced, so that the slot can
    /// advance while only uncaptured tables change.
    private func recordProgress(_ found: inout [SourceRecord]) {
        guard !isInTransaction, emittedEnd != end else { return }
        position.place = max(position.place, end)
        send([.offsetOnly], &found)
    }

    /// Confirms the stored offset to the slot. The slot never passes that offset, which is how the
    /// next start detects a slot that was recreated or advanced.
    private func sendStatus(isReply: Bool) {
        if let stored = stored.value.flatMap({ LogPosition($0) }) {
            done = max(done, stored.flushLimit ?? LSN(0))
        }
        nextStatus = .now + .seconds(1)
        let clock = WallClock.microseconds - Self.epoch
        // An idle server sends nothing unless the client requests a reply.
        log.send(
            ClientMessage.standbyStatus(
                received: end, done: done, clock: clock, requestsReply: silence > .zero))
        guard isReply, done < end else { return }
        // Send a second status without a flush position. A server that is shutting down then waits
        // only until all WAL is received, instead of until it is confirmed as flushed.
        log.send(ClientMessage.standbyStatus(received: end, done: LSN(0), clock: clock))
    }

    // MARK: Changes

    private func take(
        _ message: LogicalMessage, at place: LSN, _ found: inout [SourceRecord]
    ) async throws {
        if let copies, let change = StreamedChange(message), copies.owns(change.relation) {
            return try await takeCopied(change, at: place, &found)
        }
        switch message {
        case .begin(let transaction, let time): begin(transaction, time, at: place, &found)
        case .commit(let end):
            try await withCopies(&found) { try await $0.lookUp(all: true) }
            commit(end, &found)
        case .origin(let name, let commit): source.origin = (name, commit)
        case .relation(let relation):
            let table = try await relations.register(relation)
            try await withCopies(&found) { $0.register(relation, of: table) }
        case .insert(let id, let row):
            guard isNew(place) else { return }
            if id == relations.signalTable { try await takeSignal(row, isDeleted: false, &found) }
            guard let relation = relations[id], !settings.capture.skips(.create) else { return }
            try add(&found, relation.format.table) {
                records.create(relation.format, try relation.row(row), source: $0)
            }
        case .update(let id, let old, let row):
            guard isNew(place), let relation = relations[id] else { return }
            try add(&found, relation.format.table) {
                records.update(
                    relation.format, old: try old.map { try relation.row($0.row) },
                    new: try relation.row(row, old: old?.row), source: $0)
            }
        case .delete(let id, let old):
            guard isNew(place) else { return }
            if id == relations.signalTable {
                try await takeSignal(old.row, isDeleted: true, &found)
            }
            guard let relation = relations[id], !settings.capture.skips(.delete) else { return }
            try add(&found, relation.format.table) {
                records.delete(relation.format, try relation.row(old.row), source: $0)
            }
        case .truncate(let ids):
            try await withCopies(&found) { $0.truncate(ids) }
            guard isNew(place) else { return }
            try await takeTruncation(ids, &found)
        case .message(let isTransactional, let prefix, let content):
            // Non-transactional messages are streamed immediately, whether or not their transaction
            // commits.
            if isTransactional {
                guard isNew(place) else { return }
            } else {
                position.place = place
                position.transaction = nil
                position.event = 0
                isSent = false
            }
            guard !settings.capture.skips(.message), settings.messagePrefixes.passes(prefix) else {
                return
            }
            try add(&found, nil) {
                [try messages.record(prefix: prefix, content: content, source: $0)]
            }
        case .other: break
        }
    }

    /// Handles a change of a copied table. Its keys are collected even if the previous run has
    /// passed the change, because that run may have stopped before it looked them up.
    private func takeCopied(_ change: StreamedChange, at place: LSN, _ found: inout [SourceRecord])
        async throws
    {
        _ = isNew(place)
        guard let copies, !skips else { return }
        copies.states.position = position
        let result = copies.take(change) { source.value(at: position, of: $0) }
        guard var made = result?.records else {
            return try await withCopies(&found) { try await $0.lookUp(all: false) }
        }
        count(&made, in: result?.table)
        if !isSent { send(made, &found) }
    }

    /// Emits the records of all truncated tables as one change, so that a restart omits none.
    private func takeTruncation(_ ids: [UInt32], _ found: inout [SourceRecord]) async throws {
        var truncations: [ConnectRecord] = []
        for format in try await relations.truncatedTables(ids) {
            snapshot?.recordTruncation(format.table)
            var made = records.truncate(
                format, source: source.value(at: position, of: format.table))
            count(&made, in: format.table)
            truncations += made
        }
        if !isSent { send(truncations, &found) }
    }

    private func begin(
        _ transaction: UInt32, _ time: Int64, at place: LSN, _ found: inout [SourceRecord]
    ) {
        isInTransaction = true
        position.transaction = transaction
        position.time = time + Self.epoch
        position.event = 0
        skips = position.visible?.contains(transaction) ?? false
        snapshot?.note(transaction: UInt64(transaction))
        copies?.begin(transaction)
        source.origin = nil
        guard events != nil else { return }
        position.place = place
        let id = transactionID
        guard let record = events?.begin(id: id, time: position.time), !skips,
            transaction != resumePosition?.transaction
        else { return }
        send([record], &found)
    }

    /// The transaction's ID joined with the current LSN, as in Debezium's transaction metadata.
    private var transactionID: String { "\(position.transaction ?? 0):\(position.place.rawValue)" }

    private func commit(_ end: LSN, _ found: inout [SourceRecord]) {
        isInTransaction = false
        position.lastCommit = end
        position.place = end
        self.end = max(self.end, end)
        if let visible = position.visible, end >= visible.end { position.visible = nil }
        resumePosition = nil
        copies?.states.pass(end)
        position.copies = copies?.states.ledger.text
        guard let events, !skips else { return }
        send([events.end(id: transactionID, time: position.time)], &found)
    }

    /// Handles an insert into or a delete from the signal table.
    private func takeSignal(
        _ row: RowText, isDeleted: Bool, _ found: inout [SourceRecord]
    ) async throws {
        guard snapshot != nil, !isSent else { return }
        guard row.count >= 3, let id = row[0].string else {
            logger.warning(
                "ignoring a signal: the signal table must have the columns id, type and data")
            return
        }
        guard isDeleted else {
            return try await take((id, row[1].string ?? "", row[2].string), &found)
        }
        let here = signalPosition
        found += Self.withoutCopied(try await snapshot?.takeDeleted(id: id, at: here) ?? [])
    }

    private func take(
        _ signal: (id: String, type: String, data: String?), _ found: inout [SourceRecord]
    ) async throws {
        let here = signalPosition
        let settings = settings
        let control = control
        let made = try await snapshot?.take(
            id: signal.id, type: signal.type, data: signal.data, at: here
        ) {
            try await settings.coverage(control).captured.filter { !settings.capture.isCopied($0) }
        }
        found += Self.withoutCopied(made ?? [])
    }

    /// Drops the rows of a snapshot that was in progress when its table became a copied one.
    private static func withoutCopied(_ records: [SourceRecord]) -> [SourceRecord] {
        records.filter { !$0.record.isOfCopiedTable }
    }

    private var signalPosition: IncrementalSnapshot.Position {
        .init(offset: position.offset) { [source, position] in
            source.value(at: position, of: $0, .incremental)
        }
    }

    /// Advances the position past a change. Returns false if the snapshot or the previous run
    /// already emitted it, unless it must still be counted for the transaction metadata.
    private func isNew(_ place: LSN) -> Bool {
        position.place = place
        position.event += 1
        if skips { return false }
        isSent =
            resumePosition.map {
                $0.transaction == position.transaction && position.event <= $0.event
            }
            ?? false
        // Changes that were already sent still count towards the transaction metadata.
        return !isSent || events != nil
    }

    /// Builds the records of a change and emits them, unless the previous run already did.
    ///
    /// - Parameters:
    ///   - table: nil for a message.
    ///   - build: returns the records, given their `source` field.
    private func add(
        _ found: inout [SourceRecord], _ table: TableName?,
        _ build: (ConnectValue) throws -> [ConnectRecord]
    ) throws {
        let lsn = position.place
        let fields = source.value(at: position, of: table)
        let built = try settings.eventFailures.converting("the change at \(lsn)", logger) {
            try build(fields)
        }
        guard var made = built else { return }
        count(&made, in: table)
        guard !isSent else { return }
        if let table { snapshot?.note(made, of: table) }
        send(made, &found)
    }

    /// Adds the transaction metadata to records, if it is enabled.
    private func count(_ made: inout [ConnectRecord], in table: TableName?) {
        guard events != nil, isInTransaction else { return }
        let collection = table?.description ?? MessageRecords.collection
        let id = transactionID
        for index in made.indices { events?.count(&made[index], in: collection, id: id) }
    }
}
