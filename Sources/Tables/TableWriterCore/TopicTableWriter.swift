import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaWire
import RowConversion

/// Writes one topic to its Iceberg table and error table, exactly once (ADR 68).
///
/// The shell calls `step`, moves its consumer as `takeSeek` requires, and passes it the records of
/// a `read_committed` consumer while `wantsRecords`. Calls block on the catalog and the store. None
/// throws: failures are in `status`, and the writer recovers from them by itself.
///
/// It is `opening` until it has claimed the table and found its offsets, `indexing` while it reads
/// the keys of an upsert table, and then `writing` until it is `closed`. A failure pauses it, and
/// returns it to `opening` unless the batch can still be committed. `enter` checks each transition.
///
/// - Uncommitted rows, the positions and the consumer's state belong to one `WriterSession`, and
///   are dropped together. A new one starts at the table's offsets, so a failure neither skips nor
///   repeats a record.
/// - Records are taken only in `writing`, whose key index is complete. With a partial index, an
///   upsert would leave the key's earlier row in the table.
/// - Records are taken only from a consumer that is `positioned`. One that is rejected requires a
///   seek, so its successors cannot be taken without it.
/// - A `suspect` log is compared with the positions before the next seek. Otherwise the table
///   would continue with the records of a truncated or recreated topic.
/// - `closed` is final, so a writer whose table has moved to another node cannot claim it again.
package final class TopicTableWriter {
    private enum State {
        case opening
        case indexing(WriterSession, LiveKeys)
        case writing(WriterSession)
        case closed
    }

    /// The milliseconds between checks of the log, and between attempts of a stopped table.
    static let checkMs: Int64 = 10_000
    /// The milliseconds between reloads of a table that does not commit.
    static let reloadMs: Int64 = 30_000
    /// The milliseconds between attempts to build an index that did not fit. Each takes memory
    /// from the other tables.
    static let memoryRetryMs: Int64 = 300_000
    private static let backoff = Backoff(first: 100, longest: checkMs)
    private static let maxNotices = 100

    private var context: WriterContext
    private let log: any TopicLog
    private var state = State.opening
    /// The time on the environment's `uptime` before which no step runs; `nil` unless it is paused.
    private var resumeAt: Int64?
    /// The tables, which outlive a session with their caches and their maintenance.
    private var data: OwnedTable?
    private var errorTable: OwnedTable?
    private var extent: TopicExtent?
    private var report: WriterStatus
    private var problem: WriterFailure?
    private var notices: [String] = []
    private var failures = 0

    /// Creates a writer, whose first `step` opens or creates the table.
    package init(
        topic: String, settings: TableSettings, log: any TopicLog, catalog: any IcebergCatalog,
        schemas: any SchemaLookup, memory: any TableMemory, environment: WriterEnvironment
    ) {
        context = WriterContext(
            topic: topic, settings: settings, catalog: catalog, schemas: schemas, memory: memory,
            environment: environment)
        self.log = log
        report = WriterStatus(table: settings.fullName)
    }

    private var now: Int64 { context.environment.uptime() }

    private var session: WriterSession? {
        switch state {
        case .indexing(let session, _), .writing(let session): session
        case .opening, .closed: nil
        }
    }

    private func enter(_ next: State) {
        switch (state, next) {
        case (.opening, .indexing), (.indexing, .opening), (.writing, .opening), (_, .closed): break
        case (.opening, .writing(let session)), (.indexing, .writing(let session)):
            precondition(
                session.ingestion.data.keys?.isLoaded != false, "the key index is incomplete")
        default: preconditionFailure("the writer of \(context.topic) cannot enter this state")
        }
        state = next
    }

    // MARK: The shell's calls

    /// Applies changed topic configs. Uncommitted records are read again.
    package func reconfigure(_ settings: TableSettings) {
        guard settings != context.settings else { return }
        discard()
        if settings.fullName != report.table {
            data = nil
            errorTable = nil
            report.table = settings.fullName
            report.committed = []
            report.badRecords = 0
        }
        context.settings = settings
        problem = nil
        failures = 0
        resumeAt = nil
    }

    /// Does the work that is due: opening, indexing, checking the log, committing and maintenance.
    package func step() {
        if case .closed = state { return }
        guard now >= resumeAt ?? .min else { return }
        resumeAt = nil
        do {
            if case .opening = state { try open() }
            if case .indexing(let session, let keys) = state { try load(keys, for: session) }
            if case .writing(let session) = state { try write(session) }
        } catch {
            fail(WriterFailure(error))
        }
    }

    /// The time on the environment's `uptime` at which `step` has work. It may be in the past.
    package var nextStepMs: Int64 {
        if case .closed = state { return .max }
        if let resumeAt { return resumeAt }
        guard let session = reading, !isCommitDue(session) else { return now }
        let commitAt = session.ingestion.hasProgress ? session.commitAt : .max
        return min(session.checkAt, session.maintainAt, commitAt)
    }

    /// Returns the positions of all partitions if the consumer must be assigned and moved to them.
    package func takeSeek() -> [LogPosition]? {
        guard let session = reading, session.consumer == .displaced else { return nil }
        session.apply(.moved)
        return session.ingestion.positions
    }

    /// Whether the shell should fetch records.
    package var wantsRecords: Bool { receiving?.isFull == false }

    /// Adds the next record of a partition.
    ///
    /// - Returns: false if the record was not taken. The shell drops the records that it has
    ///   fetched, and a seek follows.
    package func append(_ record: Record, partition: Int32, leaderEpoch: Int32) -> Bool {
        if let ingestion = receiving {
            do {
                try ingestion.append(record, partition: partition, leaderEpoch: leaderEpoch)
                if ingestion.halt == nil { return true }
            } catch {
                fail(WriterFailure(error))
            }
        }
        session?.apply(.displaced)
        return false
    }

    /// Records that every record of a partition below `position` has been appended. The remaining
    /// offsets were transaction markers, or aborted or compacted records.
    package func advance(_ partition: Int32, to position: LogPosition) {
        receiving?.advance(partition, to: position)
    }

    /// Reports that the consumer found an offset out of range, a truncation or another topic ID.
    /// A later step finds out which, and stops the table or seeks.
    package func checkLog() {
        session?.apply(.suspected)
        resumeAt = max(resumeAt ?? .min, now + Self.backoff.delay(after: 1))
    }

    /// Ends the writer and releases its memory.
    ///
    /// - Parameter committing: whether to attempt a commit of the records that it holds.
    package func close(committing: Bool) {
        if committing, case .writing(let session) = state, session.ingestion.hasProgress {
            do {
                // The topic may have been deleted, so these records may exist nowhere else. If the
                // log cannot be checked now, the next opening compares it with the table.
                do { try check(session) } catch  where WriterFailure(error).kind == .wait {}
                try commit(session)
            } catch {
                fail(WriterFailure(error))
            }
        }
        report = status
        enter(.closed)
        data = nil
        errorTable = nil
    }

    /// The writer's state and progress.
    package var status: WriterStatus {
        if case .closed = state { return report }
        var status = report
        status.lag = extent?.lag(of: report.committed) ?? 0
        if let problem {
            status.state = problem.kind == .stop || problem.kind == .memory ? .stopped : .retrying
            status.error = problem.description
        } else if !report.committed.isEmpty {
            status.state = .running
            status.error = warning
        }
        guard let data else { return status }
        let metadata = data.table.metadata
        status.lastCommitMs = data.offsets?.origin.flatMap {
            (metadata.snapshot(id: $0.id) ?? metadata.currentSnapshot)?.timestamp
        }
        status.maintenanceError = data.maintenanceProblem ?? errorTable?.maintenanceProblem
        return status
    }

    /// Returns the lines for the log since the last call.
    package func takeNotices() -> [String] {
        defer { notices = [] }
        return notices
    }

    // MARK: Steps

    /// The session, if its batch can take records once the consumer is at its positions.
    private var reading: WriterSession? {
        guard case .writing(let session) = state, resumeAt == nil, session.consumer != .suspect,
            session.ingestion.isOpen
        else { return nil }
        return session
    }

    /// The batch, if it can take the consumer's next record.
    private var receiving: Ingestion? {
        reading.flatMap { $0.consumer == .positioned ? $0.ingestion : nil }
    }

    /// A misspelled column is never an error, because a later record may have it.
    private var warning: String? {
        guard let metadata = data?.table.metadata, metadata.currentSnapshot != nil,
            let term = context.settings.partitioning.first(where: {
                metadata.schema.field(named: $0.column) == nil
            })
        else { return nil }
        return "martlet.table.partition.by names the column \(term.column), which no record has "
            + "had. The entry takes effect once a record has it; correct it if it is misspelled."
    }

    private func open() throws {
        let settings = context.settings
        let name = TableIdentifier(namespace: settings.namespace, name: settings.name)
        data = try OwnedTable.load(name, known: data, context)
        let data = try data ?? create(name)
        self.data = data
        try data.claim()
        // After the load, so that no writer's offsets are beyond it.
        let extent = try log.extent()
        let start = try TableStart(data, extent: extent, log: log, context)
        self.extent = extent
        report.committed = start.stored
        if let failure = start.failure { throw failure }
        let metadata = data.table.metadata
        if data.keys?.snapshotID != metadata.currentSnapshot?.id || settings.mode == .append {
            data.keys = nil
        }
        let partitioning = try Partitioning(
            settings.partitioning, schema: metadata.schema, table: metadata)
        try data.evolve(to: metadata.schema, from: metadata, partitioning)
        if !start.notices.isEmpty {
            let offsets = context.offsets(start.positions, of: extent.topicID)
            try data.commit(data.pending([], offsets: offsets))
            start.notices.forEach(note)
        }
        try data.verify()
        if settings.mode != .append, data.keys == nil {
            data.keys = try LiveKeys(
                data.table, seed: context.environment.random(), memory: context.memory)
        }
        let ingestion = Ingestion(
            data, errors: try openErrors(extent.topicID, start.positions), topicID: extent.topicID,
            start: start.positions, context)
        report.committed = start.positions
        report.badRecords = errorTable?.rowCount ?? 0
        startSession(ingestion, backlog: extent.lag(of: start.positions) == 0 ? nil : extent)
    }

    private func startSession(_ ingestion: Ingestion, backlog: TopicExtent?) {
        let session = WriterSession(
            ingestion, backlog: backlog, maintainAt: now, checkAt: now + Self.checkMs,
            reloadAt: now + Self.reloadMs, commitAt: now + context.settings.commitIntervalMs)
        if let keys = ingestion.data.keys, !keys.isLoaded {
            enter(.indexing(session, keys))
        } else {
            enter(.writing(session))
            if backlog == nil { recover() }
        }
    }

    private func create(_ name: TableIdentifier) throws -> OwnedTable {
        let schema = context.settings.isRaw ? KafkaColumns.rawSchema : KafkaColumns.schema
        let fields = try Partitioning(context.settings.partitioning, schema: schema, table: nil)
            .fields
        let table = try OwnedTable.create(
            name, schema: schema, spec: PartitionSpec(fields: fields), topic: log.extent().topicID,
            context)
        note("Created the table \(name).")
        return table
    }

    private func openErrors(_ id: KafkaUUID, _ start: [LogPosition]) throws -> ErrorTable? {
        let settings = context.settings
        errorTable =
            settings.stopsAtErrors
            ? nil : try OwnedTable.load(ErrorTable.name(settings), known: errorTable, context)
        return settings.stopsAtErrors
            ? nil : try ErrorTable(errorTable, topicID: id, start: start, context)
    }

    /// Continues to build the key index, and starts writing once it is complete.
    private func load(_ keys: LiveKeys, for session: WriterSession) throws {
        do {
            try keys.load()
        } catch {
            enter(.opening)
            data?.keys = nil
            throw error
        }
        guard keys.isLoaded else { return }
        session.checkAt = now
        session.reloadAt = now
        enter(.writing(session))
    }

    private func write(_ session: WriterSession) throws {
        if session.consumer == .suspect || now >= session.checkAt || isCommitDue(session) {
            try check(session)
        }
        if isCommitDue(session) { try commit(session) }
        if let halt = session.ingestion.halt { throw halt }
        if now >= session.maintainAt { try maintain(session) }
    }

    /// Compares the batch with the log, and now and then with the table.
    private func check(_ session: WriterSession) throws {
        let ingestion = session.ingestion
        let extent = try log.extent()
        self.extent = extent
        let gap = try LogGap(
            topic: context.topic, id: ingestion.topicID, positions: ingestion.positions,
            extent: extent, log: session.consumer == .suspect ? log : nil)
        if let gap {
            // The next opening compares the log with the table, and stops if it has the same gap.
            let failure = WriterFailure(.outdated, gap.description)
            if gap.hasDiverged { throw failure }
            ingestion.halt = failure
        } else if !ingestion.isSealed, ingestion.extend(to: extent) {
            session.apply(.displaced)
            report.committed = ingestion.committed
        }
        session.apply(.checked)
        session.checkAt = now + Self.checkMs
        if now >= session.reloadAt, !ingestion.isSealed {
            try ingestion.data.table.reload()
            try ingestion.data.verify()
            // An operator may have emptied or dropped the error table.
            if report.badRecords > 0, let errors = ingestion.errors?.owned {
                try errors.table.reload()
                try errors.verify()
                report.badRecords = errors.rowCount ?? report.badRecords
            }
            session.reloadAt = now + Self.reloadMs
        }
        if gap == nil, extent.lag(of: ingestion.committed) == 0 { recover() }
    }

    private func isCommitDue(_ session: WriterSession) -> Bool {
        let ingestion = session.ingestion
        guard ingestion.hasProgress else { return false }
        return !ingestion.isOpen || ingestion.isFull || now >= session.commitAt
            || problem != nil && isLate(session)
            || session.backlog?.lag(of: ingestion.positions) == 0
    }

    /// Whether a batch is old enough to show that a failure has ended.
    private func isLate(_ session: WriterSession) -> Bool {
        now >= session.commitAt - context.settings.commitIntervalMs + Self.checkMs
    }

    private func commit(_ session: WriterSession) throws {
        let ingestion = session.ingestion
        let started = now
        guard let counts = try ingestion.commit() else { return }
        report.commits += 1
        report.records += counts.records
        report.badRecords = ingestion.errors?.owned?.rowCount ?? report.badRecords + counts.bad
        report.committed = ingestion.committed
        if session.backlog?.lag(of: ingestion.committed) == 0 { session.backlog = nil }
        // A commit that takes longer than the interval must not be followed by one of each poll.
        // The pause is limited, because that commit may have waited out a long stall.
        let pause = min((now - started) / 2, Self.checkMs)
        session.commitAt = max(started + context.settings.commitIntervalMs, now + pause)
        session.reloadAt = now + Self.reloadMs
        session.maintainAt = now
        if ingestion.halt == nil { recover() }
        try ingestion.data.verify()
    }

    /// Runs a step of each table's maintenance. Short steps get at most half of the time.
    private func maintain(_ session: WriterSession) throws {
        let ingestion = session.ingestion
        let started = now
        errorTable = ingestion.errors?.owned
        var hasMore = false
        for table in [ingestion.data, errorTable].compactMap({ $0 }) {
            if table.maintain() { hasMore = true }
            try table.verify()
        }
        session.maintainAt = now + max(min(now - started, Self.checkMs), hasMore ? 5 : 1000)
    }

    private func recover() {
        if problem != nil { note("The table \(report.table) is being written again.") }
        problem = nil
        failures = 0
    }

    private func fail(_ failure: WriterFailure) {
        if failure.kind != .wait || session?.ingestion.isIntact == false { discard() }
        if failure.kind == .memory { data?.keys = nil }
        failures += 1
        if failure.description != problem?.description { note(failure.description) }
        // Losing a race is routine, unless it keeps happening.
        if failure.kind != .outdated || failures > 3 { problem = failure }
        let pause =
            switch failure.kind {
            case .memory: Self.memoryRetryMs
            case .stop: Self.checkMs
            case .wait, .reopen, .outdated: Self.backoff.delay(after: failures)
            }
        resumeAt = now + pause
    }

    private func discard() {
        if session != nil { enter(.opening) }
        if data?.keys?.isDirty == true { data?.keys = nil }
    }

    private func note(_ line: String) {
        if notices.count < Self.maxNotices { notices.append(line) }
    }
}
