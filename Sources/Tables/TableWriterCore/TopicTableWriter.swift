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
/// It is `opening` until it has claimed the table and found its offsets, `preparing` while it reads
/// the keys of an upsert table or replays bad records, and then `writing` until it is `closed`. A
/// failure pauses it, and returns it to `opening` unless the batch can still be committed. So do a
/// `Turn`, and the end of the chore that it is `working` on. `enter` checks each transition.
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
        case working(any Chore)
        case preparing(WriterSession, [any Chore])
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
    private var tables = TopicTables()
    private var extent: TopicExtent?
    private var report: WriterStatus
    private var problem: WriterFailure?
    private var notices: [WriterNotice] = []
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
        case .preparing(let session, _), .writing(let session): session
        case .opening, .working, .closed: nil
        }
    }

    private func enter(_ next: State) {
        switch (state, next) {
        case (.closed, .opening): preconditionFailure("the writer of \(context.topic) is closed")
        case (.opening, .working), (.opening, .preparing), (.preparing, .preparing), (_, .opening),
            (_, .closed):
            break
        case (.opening, .writing(let session)), (.preparing, .writing(let session)):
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
        tables.reset()
        if settings.fullName != report.table {
            tables = TopicTables()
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
            if case .working(let chore) = state, try chore.step() {
                tables.finish(chore, context)
                enter(.opening)
            }
            if case .preparing(let session, let chores) = state { try prepare(session, chores) }
            if case .writing(let session) = state { try write(session) }
        } catch {
            fail(WriterFailure(error))
        }
        for line in exchange(&tables.notices, with: []) { note(line) }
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
                if !ingestion.hasEnded { return true }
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

    /// Reports that compaction has removed records at a partition's position. If they may have been
    /// tombstones, the table stops.
    ///
    /// - Returns: false if the shell must drop the records that it has fetched.
    package func passCompacted(_ partition: Int32) -> Bool {
        guard let ingestion = receiving, let session, ingestion.data.keys != nil,
            !ingestion.state.isFilling, !session.hasPassedCompacted,
            let absence = session.absenceMs
        else { return true }
        do {
            session.hasPassedCompacted = true
            guard let retention = try log.tombstoneRetentionMs(), absence > retention else {
                return true
            }
            stop(
                ingestion,
                "Compaction has removed records of \(context.topic)-\(partition) that the table had "
                    + "not read for longer than delete.retention.ms, so it may keep deleted rows.")
        } catch {
            session.hasPassedCompacted = false
            fail(WriterFailure(error))
        }
        session.apply(.displaced)
        return false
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
        if committing, case .writing(let session) = state, session.ingestion.hasProgress,
            !session.ingestion.isSuccessor
        {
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
        tables.reset()
        tables = TopicTables()
    }

    /// The writer's state and progress.
    package var status: WriterStatus {
        if case .closed = state { return report }
        var status = report
        status.lag = extent?.lag(of: report.committed) ?? 0
        if let problem {
            status.state = problem.kind == .stop || problem.kind == .memory ? .stopped : .retrying
            status.error = problem.description
        } else if tables.rebuild != nil {
            status.state = .rebuilding
        } else if !report.committed.isEmpty {
            status.state = .running
            status.error = warning
        }
        tables.describe(in: &status, context)
        return status
    }

    /// Returns the lines for the log since the last call.
    package func takeNotices() -> [WriterNotice] { exchange(&notices, with: []) }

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
        guard let metadata = tables.data?.table.metadata, metadata.currentSnapshot != nil,
            let term = context.settings.partitioning.first(where: {
                metadata.schema.field(named: $0.column) == nil
            })
        else { return nil }
        return "martlet.table.partition.by names the column \(term.column), which no record has "
            + "had. The entry takes effect once a record has it; correct it if it is misspelled."
    }

    private func open() throws {
        defer {
            if let opened = tables.opened {
                extent = opened.extent
                report.committed = opened.stored
            }
        }
        switch try tables.open(log: log, context) {
        case .chore(let chore): enter(.working(chore))
        case .batch(let ingestion, let chores):
            report.badRecords = tables.errorTable?.rowCount ?? 0
            let backlog = tables.opened.flatMap {
                $0.extent.lag(of: ingestion.committed) == 0 ? nil : $0.extent
            }
            let session = WriterSession(
                ingestion, backlog: backlog, maintainAt: now, checkAt: now + Self.checkMs,
                reloadAt: now + Self.reloadMs, commitAt: now + context.settings.commitIntervalMs)
            if backlog != nil { noteAbsence(session) }
            enter(chores.isEmpty ? .writing(session) : .preparing(session, chores))
            if chores.isEmpty, backlog == nil { recover() }
        }
    }

    /// Records for how long the table has not committed, although it may have had records to read.
    private func noteAbsence(_ session: WriterSession) {
        guard let last = session.ingestion.data.lastCommitMs else { return }
        session.absenceMs = max(session.absenceMs ?? 0, context.environment.now() - last)
        session.hasPassedCompacted = false
    }

    /// Continues the chores that precede the first record, and starts writing after the last.
    private func prepare(_ session: WriterSession, _ chores: [any Chore]) throws {
        guard try chores[0].step() else { return }
        report.badRecords = session.ingestion.errors?.owned?.rowCount ?? report.badRecords
        guard chores.count == 1 else { return enter(.preparing(session, Array(chores[1...]))) }
        session.checkAt = now
        session.reloadAt = now
        enter(.writing(session))
    }

    private func write(_ session: WriterSession) throws {
        let ingestion = session.ingestion
        if session.consumer == .suspect || now >= session.checkAt || isCommitDue(session) {
            try check(session)
        }
        if isCommitDue(session) { try commit(session) }
        if let halt = ingestion.halt { throw halt }
        if let turn = ingestion.turn { tables.end(with: turn, at: ingestion.positions) }
        let isComplete = !ingestion.hasProgress && tables.rebuild?.isComplete == true
        guard ingestion.turn == nil, !isComplete else { return enter(.opening) }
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
            if !ingestion.isSuccessor { report.committed = ingestion.committed }
        }
        if gap == nil, ingestion.isOpen { checkSnapshot(session, extent) }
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

    /// Looks for the rows that a complete snapshot without markers has not written again.
    private func checkSnapshot(_ session: WriterSession, _ extent: TopicExtent) {
        let ingestion = session.ingestion
        guard let times = ingestion.state.capture.snapshot,
            let start = times.completeSince(now: context.environment.now())
        else { return session.snapshotEnd = nil }
        // The other partitions may still have rows of the snapshot.
        if session.snapshotEnd?.start != start { session.snapshotEnd = (start, extent) }
        guard session.snapshotEnd?.extent.lag(of: ingestion.positions) == 0 else { return }
        let stale = ingestion.data.keys?.count(before: start) ?? 0
        ingestion.update {
            $0.capture.snapshot = nil
            if $0.capture.phase == .awaiting { $0.capture.phase = .following }
        }
        if ingestion.isSuccessor { return ingestion.removeRows(before: start, at: start) }
        guard stale > 0 else { return }
        // A snapshot with a filter looks the same, so only an operator can decide.
        stop(
            ingestion,
            "A new snapshot of the database table lacks \(stale) of the table's rows, which were "
                + "deleted without an event unless the snapshot had a filter.")
    }

    /// Ends the batch with a reason that the next opening finds in the table's state.
    private func stop(_ ingestion: Ingestion, _ reason: String) {
        ingestion.update { $0.stopReason = reason }
        ingestion.halt = WriterFailure(.outdated, reason)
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
        if problem != nil { noteAbsence(session) }
        guard let extent, let counts = try ingestion.commit(in: extent) else { return }
        if let text = ingestion.firstBadRecord, !session.hasReportedBadRecord {
            session.hasReportedBadRecord = true
            notices.append(WriterNotice(text: text, isBadRecord: true))
        }
        report.commits += 1
        report.records += counts.records
        report.badRecords = ingestion.errors?.owned?.rowCount ?? report.badRecords + counts.bad
        if !ingestion.isSuccessor { report.committed = ingestion.committed }
        if session.backlog?.lag(of: ingestion.committed) == 0 { session.backlog = nil }
        if extent.lag(of: ingestion.committed) == 0 { session.absenceMs = nil }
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
        tables.errorTable = ingestion.errors?.owned
        var hasMore = false
        // A successor has none of the table's snapshots, so their files would look unreachable.
        let own = ingestion.isSuccessor ? nil : ingestion.data
        for table in [own, tables.errorTable].compactMap({ $0 }) {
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
        var canContinue = false
        if case .writing(let session) = state { canContinue = session.ingestion.isIntact }
        if failure.kind != .wait || !canContinue { discard() }
        if failure.kind == .memory { tables.dropKeys(onlyDirty: false) }
        if failure.kind == .stop || failure.kind == .memory { tables.fail(failure, context) }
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
        if case .closed = state { return }
        // A chore that was interrupted may have left the index incomplete.
        var isPreparing = false
        if case .preparing = state { isPreparing = true }
        enter(.opening)
        tables.dropKeys(onlyDirty: !isPreparing)
    }

    private func note(_ line: String) {
        if notices.count < Self.maxNotices { notices.append(WriterNotice(text: line)) }
    }
}
