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
struct LogReader {
    private let log: PostgresConnection
    /// The connection for catalog queries.
    private let control: PostgresConnection
    private let records: ChangeRecords
    private let partition: ConnectMap
    private let stored: StoredOffset
    private let logger: Logger
    private var types: PostgresTypes
    private var formats: [UInt32: TableFormat] = [:]
    /// Partitions whose changes are produced under the name of a partitioned table.
    private var routedPartitions: Set<UInt32> = []
    private var snapshot: IncrementalSnapshot?
    /// The relation id of the signal table, once the stream has announced it.
    private var signals: UInt32?
    /// Builds the transaction metadata; nil unless `provide.transaction.metadata` is enabled.
    private var events: TransactionEvents?
    /// Messages that arrived together with the response to START_REPLICATION.
    private var early: [ServerMessage]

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

    private var settings: PostgresSourceSettings { records.settings }

    init(
        _ log: PostgresConnection, _ control: PostgresConnection, _ records: ChangeRecords,
        _ types: PostgresTypes, _ publication: Publication, after position: LogPosition,
        _ stored: StoredOffset, _ logger: Logger
    ) async throws {
        self.log = log
        self.control = control
        self.records = records
        self.types = types
        self.stored = stored
        self.logger = logger
        self.publication = publication
        partition = records.partition
        self.position = position
        self.position.isSnapshotDone = nil
        self.position.tableFilterHash = records.settings.tableFilterHash
        resumePosition = position.isSnapshotDone == nil && position.event > 0 ? position : nil
        // The slot's confirmed position may be further ahead; the server starts at the later of the
        // two.
        let start = position.lastCommit ?? LSN(0)
        if records.settings.publicationCheckMs > 0 {
            nextPublicationCheck = .now + .milliseconds(records.settings.publicationCheckMs)
        }
        if records.settings.heartbeatMs > 0 { nextHeartbeat = .now }
        if records.settings.transactions { events = TransactionEvents() }
        let version = try await control.query("SHOW server_version_num").first?[0].string
        let messages = Int(version ?? "") ?? 0 >= 140_000 ? ", messages 'true'" : ""
        let (slot, publication) = (records.settings.slot, records.settings.publication)
        early = try await log.stream(
            """
            START_REPLICATION SLOT \(slot.asName) LOGICAL \(start) \
            (proto_version '1', publication_names \(publication.asName.asText)\(messages))
            """)
        snapshot = settings.signalTable.map { table in
            IncrementalSnapshot(settings, signals: table, after: stored.value, logger)
        }
    }

    /// Returns the records for the next received messages, which may be none.
    mutating func next() async throws -> [SourceRecord] {
        var found: [SourceRecord] = []
        var isReplyRequested = false
        try snapshot?.checkRun()
        if let due = nextPublicationCheck, due <= .now {
            try await publication.checkWhileStreaming()
            nextPublicationCheck = .now + .milliseconds(settings.publicationCheckMs)
        }
        let messages = early.isEmpty ? try await log.receive() : early
        early = []
        for message in messages {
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
            recordProgress(&found)
            sendStatus(isReply: isReplyRequested)
        }
        return found
    }

    private mutating func emitHeartbeat(_ found: inout [SourceRecord]) async throws {
        nextHeartbeat = .now + .milliseconds(settings.heartbeatMs)
        if let query = settings.heartbeatQuery { try await control.query(query) }
        send([records.heartbeat()], &found)
    }

    /// Appends a change's records, each with the offset from which to resume after it.
    private mutating func send(_ made: [ConnectRecord], _ found: inout [SourceRecord]) {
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
                    record, sourcePartition: partition,
                    sourceOffset: tables.isEmpty
                        ? place : ConnectMap(uniqueEntries: place.entries + tables)))
        }
        if !made.isEmpty { emittedEnd = end }
    }

    /// Emits an offset without a record if the WAL position has advanced, so that the slot can
    /// advance while only uncaptured tables change.
    private mutating func recordProgress(_ found: inout [SourceRecord]) {
        guard !isInTransaction, emittedEnd != end else { return }
        position.place = max(position.place, end)
        send([.offsetOnly], &found)
    }

    /// Confirms the stored offset to the slot. The slot never passes that offset, which is how the
    /// next start detects a slot that was recreated or advanced.
    private mutating func sendStatus(isReply: Bool) {
        if let stored = stored.value.flatMap({ LogPosition($0) }) {
            done = max(done, stored.flushLimit ?? LSN(0))
        }
        nextStatus = .now + .seconds(1)
        let clock = WallClock.microseconds - WallClock.postgresEpoch
        log.send(ClientMessage.standbyStatus(received: end, done: done, clock: clock))
        guard isReply, done < end else { return }
        // Send a second status without a flush position. A server that is shutting down then waits
        // only until all WAL is received, instead of until it is confirmed as flushed.
        log.send(ClientMessage.standbyStatus(received: end, done: LSN(0), clock: clock))
    }

    // MARK: Changes

    private mutating func take(
        _ message: LogicalMessage, at place: LSN, _ found: inout [SourceRecord]
    ) async throws {
        switch message {
        case .begin(let transaction, let time): begin(transaction, time, at: place, &found)
        case .commit(let end): commit(end, &found)
        case .relation(let relation): try await registerRelation(relation)
        case .insert(let id, let row):
            guard isNew(place) else { return }
            if id == signals { try await takeSignal(row, isDeleted: false, &found) }
            guard let format = wanted("c", id) else { return }
            add(&found, format.table) {
                [$0.change("c", format, before: nil, after: format.row(row), $1)]
            }
        case .update(let id, let old, let row):
            guard isNew(place), let format = wanted("u", id) else { return }
            let before = old.map { format.row($0.row) }
            let isWhole = old?.isWhole ?? false
            let after = format.row(row, old: old?.row)
            add(&found, format.table) {
                $0.update(format, old: before, isOldWhole: isWhole, new: after, $1)
            }
        case .delete(let id, let old):
            guard isNew(place) else { return }
            if id == signals { try await takeSignal(old.row, isDeleted: true, &found) }
            guard let format = wanted("d", id) else { return }
            let before = format.row(old.row)
            add(&found, format.table) { $0.delete(format, before, $1) }
        case .truncate(let ids):
            guard isNew(place) else { return }
            for format in try await truncatedTables(ids) {
                snapshot?.recordTruncation(format.table)
                guard !settings.skips("t") else { continue }
                add(&found, format.table) {
                    [$0.change("t", format, before: nil, after: nil, $1)]
                }
            }
        case .message(let isTransactional, let prefix, let content):
            // Non-transactional messages are streamed immediately, whether or not their transaction
            // commits.
            if isTransactional {
                guard isNew(place) else { return }
            } else {
                position.place = place
                isSent = false
            }
            guard settings.includes(messagePrefix: prefix) else { return }
            add(&found, nil) { [$0.message(prefix, content, $1)] }
        case .other: break
        }
    }

    private mutating func begin(
        _ transaction: UInt32, _ time: Int64, at place: LSN, _ found: inout [SourceRecord]
    ) {
        isInTransaction = true
        position.transaction = transaction
        position.time = time + WallClock.postgresEpoch
        position.event = 0
        skips = position.visible?.contains(transaction) ?? false
        snapshot?.note(transaction: transaction)
        guard events != nil else { return }
        position.place = place
        events?.begin(transaction)
        if transaction != resumePosition?.transaction { emitTransactionEvent(isEnd: false, &found) }
    }

    private mutating func commit(_ end: LSN, _ found: inout [SourceRecord]) {
        isInTransaction = false
        position.lastCommit = end
        position.place = end
        self.end = max(self.end, end)
        if let visible = position.visible, end >= visible.end { position.visible = nil }
        resumePosition = nil
        emitTransactionEvent(isEnd: true, &found)
    }

    /// Handles an insert into or a delete from the signal table.
    private mutating func takeSignal(
        _ row: RowText, isDeleted: Bool, _ found: inout [SourceRecord]
    ) async throws {
        guard var snapshot, !isSent else { return }
        if isDeleted {
            found += try await snapshot.takeDeleted(row, at: position, records)
        } else {
            found += try await snapshot.take(row, at: position, records, control)
        }
        self.snapshot = snapshot
    }

    /// Advances the position past a change. Returns false if the snapshot or the previous run
    /// already emitted it, unless it must still be counted for the transaction metadata.
    private mutating func isNew(_ place: LSN) -> Bool {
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

    /// Emits the transaction's BEGIN or END metadata record.
    private mutating func emitTransactionEvent(isEnd: Bool, _ found: inout [SourceRecord]) {
        guard let events, !skips else { return }
        let topic = settings.topic([settings.prefix, settings.transactionTopic])
        send([events.record(isEnd: isEnd, at: position, to: topic)], &found)
    }

    private func wanted(_ operation: String, _ relation: UInt32) -> TableFormat? {
        settings.skips(operation) ? nil : formats[relation]
    }

    /// Builds the records of a change and emits them, unless the previous run already did.
    ///
    /// - Parameter table: nil for a message.
    private mutating func add(
        _ found: inout [SourceRecord], _ table: TableName?,
        _ make: (ChangeRecords, SourceFields) -> [ConnectRecord]
    ) {
        var made = make(records, records.source(position, table))
        if events != nil, isInTransaction {
            for index in made.indices {
                events?.count(&made[index], of: table, at: position.place)
            }
        }
        guard !isSent else { return }
        if let table { snapshot?.note(made, of: table) }
        send(made, &found)
    }

    /// Returns the captured tables that a TRUNCATE affects. A partitioned table counts as truncated
    /// only if all of its partitions were.
    private func truncatedTables(_ ids: [UInt32]) async throws -> [TableFormat] {
        var tables: [TableFormat] = []
        var parents: Set<TableName> = []
        for id in ids {
            guard let format = formats[id] else { continue }
            if routedPartitions.contains(id) {
                guard parents.insert(format.table).inserted,
                    Set(try await control.leafPartitions(of: format.table)).isSubset(of: ids)
                else { continue }
            }
            tables.append(format)
        }
        return tables
    }

    private mutating func registerRelation(_ relation: LogicalMessage.Relation) async throws {
        let name = TableName(schema: relation.schema, name: relation.name)
        if name == settings.signalTable { signals = relation.id }
        let ancestors = try await control.ancestors(ofRelation: relation.id)
        routedPartitions.remove(relation.id)
        guard let table = settings.destination(of: [name] + ancestors) else {
            formats[relation.id] = nil
            return
        }
        if table != name { routedPartitions.insert(relation.id) }
        if !relation.columns.allSatisfy({ types.has($0.type) }) {
            types = try await PostgresTypes(control)
        }
        let known = try await TableColumns(table, control)
        let marked = relation.columns.filter(\.isKey).map(\.name)
        let format = try TableFormat(
            table, settings, types, rows: relation.columns, known: known,
            ancestors: Array(ancestors.drop { table != name && $0 != table }),
            primaryKey: known.columns.isEmpty ? marked : known.key)
        if formats[relation.id]?.envelope != format.envelope {
            format.warnOfUnmaskedColumns(logger)
        }
        formats[relation.id] = format
    }
}
