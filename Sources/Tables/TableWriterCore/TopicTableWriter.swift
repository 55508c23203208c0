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
package final class TopicTableWriter {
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
    /// The tables, which outlive a dropped batch with their caches and their maintenance.
    private var data: OwnedTable?, errorTable: OwnedTable?
    /// `nil` until the table is open.
    private var ingestion: Ingestion?
    private var extent: TopicExtent?
    /// The end offsets at the opening. Reaching them commits at once, whatever the interval.
    private var backlog: TopicExtent?
    private var report: WriterStatus
    private var problem: WriterFailure?
    private var notices: [String] = []
    private var failures = 0
    private var needsSeek = false, suspectsLog = false, isClosed = false
    /// Deadlines on the environment's `uptime`.
    private var resumeAt = Int64.min
    private var commitAt: Int64 = 0, checkAt: Int64 = 0, reloadAt: Int64 = 0, maintainAt: Int64 = 0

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
        }
        context.settings = settings
        problem = nil
        failures = 0
        resumeAt = .min
    }

    /// Does the work that is due: opening, indexing, checking the log, committing and maintenance.
    package func step() {
        guard !isClosed, now >= resumeAt else { return }
        resumeAt = .min
        do {
            let ingestion = try ingestion ?? open()
            guard try loadKeys() else { return }
            if suspectsLog || now >= checkAt || isCommitDue(ingestion) { try check(ingestion) }
            if isCommitDue(ingestion) { try commit(ingestion) }
            if let halt = ingestion.halt { throw halt }
            if now >= maintainAt { try maintain(ingestion) }
        } catch {
            fail(WriterFailure(error))
        }
    }

    /// The time on the environment's `uptime` at which `step` has work. It may be in the past.
    package var nextStepMs: Int64 {
        guard !isClosed else { return .max }
        guard resumeAt == .min else { return resumeAt }
        guard let ingestion, ingestion.isOpen, !suspectsLog, !isCommitDue(ingestion) else {
            return now
        }
        return min(checkAt, maintainAt, ingestion.hasProgress ? commitAt : .max)
    }

    /// Returns the positions of all partitions if the consumer must be assigned and moved to them.
    package func takeSeek() -> [LogPosition]? {
        guard needsSeek, isReading else { return nil }
        needsSeek = false
        return ingestion?.positions
    }

    /// Whether the shell should fetch records.
    package var wantsRecords: Bool { isReading && !needsSeek && ingestion?.isFull == false }

    /// Adds the next record of a partition.
    ///
    /// - Returns: false if the record was not taken. The shell drops the records that it has
    ///   fetched, and a seek follows.
    package func append(_ record: Record, partition: Int32, leaderEpoch: Int32) -> Bool {
        if isReading, !needsSeek, let ingestion {
            do {
                try ingestion.append(record, partition: partition, leaderEpoch: leaderEpoch)
                if ingestion.halt == nil { return true }
            } catch {
                fail(WriterFailure(error))
            }
        }
        needsSeek = true
        return false
    }

    /// Records that every record of a partition below `position` has been appended. The remaining
    /// offsets were transaction markers, or aborted or compacted records.
    package func advance(_ partition: Int32, to position: LogPosition) {
        if isReading, !needsSeek { ingestion?.advance(partition, to: position) }
    }

    /// Reports that the consumer found an offset out of range, a truncation or another topic ID.
    /// A later step finds out which, and stops the table or seeks.
    package func checkLog() {
        suspectsLog = true
        needsSeek = true
        resumeAt = max(resumeAt, now + Self.backoff.delay(after: 1))
    }

    /// Ends the writer and releases its memory.
    ///
    /// - Parameter committing: whether to attempt a commit of the records that it holds.
    package func close(committing: Bool) {
        if committing, let ingestion, ingestion.hasProgress {
            do {
                // The topic may have been deleted, so these records may exist nowhere else. If the
                // log cannot be checked now, the next opening compares it with the table.
                do { try check(ingestion) } catch  where WriterFailure(error).kind == .wait {}
                try commit(ingestion)
            } catch {
                fail(WriterFailure(error))
            }
        }
        report = status
        ingestion = nil
        data = nil
        errorTable = nil
        isClosed = true
    }

    /// The writer's state and progress.
    package var status: WriterStatus {
        guard !isClosed else { return report }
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

    private var isReading: Bool { resumeAt == .min && !suspectsLog && ingestion?.isOpen == true }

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

    private func open() throws -> Ingestion {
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
        self.ingestion = ingestion
        report.committed = start.positions
        backlog = extent
        needsSeek = true
        suspectsLog = false
        maintainAt = now
        checkAt = now + Self.checkMs
        reloadAt = now + Self.reloadMs
        commitAt = now + settings.commitIntervalMs
        if extent.lag(of: start.positions) == 0 {
            backlog = nil
            if data.keys?.isLoaded != false { recover() }
        }
        return ingestion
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

    /// Continues to build the key index, and returns whether it is complete.
    private func loadKeys() throws -> Bool {
        guard let keys = data?.keys, !keys.isLoaded else { return true }
        do {
            try keys.load()
        } catch {
            ingestion = nil
            data?.keys = nil
            throw error
        }
        guard keys.isLoaded else { return false }
        checkAt = now
        reloadAt = now
        return true
    }

    /// Compares the batch with the log, and now and then with the table.
    private func check(_ ingestion: Ingestion) throws {
        let extent = try log.extent()
        self.extent = extent
        let gap = try LogGap(
            topic: context.topic, id: ingestion.topicID, positions: ingestion.positions,
            extent: extent, log: suspectsLog ? log : nil)
        if let gap {
            // The next opening compares the log with the table, and stops if it has the same gap.
            let failure = WriterFailure(.outdated, gap.description)
            if gap.hasDiverged { throw failure }
            ingestion.halt = failure
        } else if !ingestion.isSealed, ingestion.extend(to: extent) {
            needsSeek = true
            report.committed = ingestion.committed
        }
        suspectsLog = false
        checkAt = now + Self.checkMs
        if now >= reloadAt, !ingestion.isSealed {
            try ingestion.data.table.reload()
            try ingestion.data.verify()
            reloadAt = now + Self.reloadMs
        }
        if gap == nil, extent.lag(of: ingestion.committed) == 0 { recover() }
    }

    private func isCommitDue(_ ingestion: Ingestion) -> Bool {
        guard ingestion.hasProgress else { return false }
        return !ingestion.isOpen || ingestion.isFull || now >= commitAt || problem != nil && isLate
            || backlog?.lag(of: ingestion.positions) == 0
    }

    /// Whether a batch is old enough to show that a failure has ended.
    private var isLate: Bool {
        now >= commitAt - context.settings.commitIntervalMs + Self.checkMs
    }

    private func commit(_ ingestion: Ingestion) throws {
        let started = now
        guard let counts = try ingestion.commit() else { return }
        report.commits += 1
        report.records += counts.records
        report.badRecords += counts.bad
        report.committed = ingestion.committed
        if backlog?.lag(of: ingestion.committed) == 0 { backlog = nil }
        // A commit that takes longer than the interval must not be followed by one of each poll.
        // The pause is limited, because that commit may have waited out a long stall.
        let pause = min((now - started) / 2, Self.checkMs)
        commitAt = max(started + context.settings.commitIntervalMs, now + pause)
        reloadAt = now + Self.reloadMs
        maintainAt = now
        if ingestion.halt == nil { recover() }
        try ingestion.data.verify()
    }

    /// Runs a step of each table's maintenance. Short steps get at most half of the time.
    private func maintain(_ ingestion: Ingestion) throws {
        let started = now
        errorTable = ingestion.errors?.owned
        var hasMore = false
        for table in [ingestion.data, errorTable].compactMap({ $0 }) {
            if table.maintain() { hasMore = true }
            try table.verify()
        }
        maintainAt = now + max(min(now - started, Self.checkMs), hasMore ? 5 : 1000)
    }

    private func recover() {
        if problem != nil { note("The table \(report.table) is being written again.") }
        problem = nil
        failures = 0
    }

    private func fail(_ failure: WriterFailure) {
        if failure.kind != .wait || ingestion?.isIntact == false { discard() }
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
        ingestion = nil
        if data?.keys?.isDirty == true { data?.keys = nil }
    }

    private func note(_ line: String) {
        if notices.count < Self.maxNotices { notices.append(line) }
    }
}
