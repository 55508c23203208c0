import BlockingAdmin
import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaWire
import Logging
import MartletClient
import Synchronization
import TableWriterCore

/// The resources that the tables of a process share.
package final class TableContext: TableMemory, Sendable {
    /// `martlet.table.memory.max`
    package let limit: Int
    let nodeID: Int32
    let clusterID: String
    let version: String
    let network: NetworkSettings
    let catalog: any IcebergCatalog & Sendable
    /// See `TableStatus.warehouse`.
    let warehouse: String?
    let schemas: GuardedSchemas
    let log: Logger
    private let used = Mutex<[MemoryUse: Int]>([:])

    package init(
        nodeID: Int32, clusterID: String, version: String, memoryMax: Int, network: NetworkSettings,
        catalog: any IcebergCatalog & Sendable, warehouse: String?, schemas: any SchemaSource,
        log: Logger
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        limit = memoryMax
        self.network = network
        self.version = version
        self.catalog = catalog
        self.warehouse = warehouse
        self.schemas = GuardedSchemas(schemas)
        self.log = log
    }

    package func add(_ bytes: Int, to use: MemoryUse) -> Int {
        used.withLock {
            $0[use, default: 0] += bytes
            return $0[use] ?? 0
        }
    }
}

/// Drives one topic's writer. Any thread may take a turn, but only one at a time.
final class TableRun {
    /// The time after which a table with more to read yields its thread, in ms.
    private static let turnMs: Int64 = 200
    /// The time between the turns of a table that has every record, in ms.
    private static let idleMs: Int64 = 10_000
    /// How long a failure that a leader election explains goes unreported, in ms.
    private static let graceMs: Int64 = 10_000

    let writer: TopicTableWriter
    private let topic: String
    private let context: TableContext
    private let log: WatchedLog
    private let schemas: TableSchemas
    private var settings: TableSettings
    private var cursor: TopicCursor?
    /// The topic's ID and leader epochs in the previous view.
    private var shape: (id: KafkaUUID, epochs: [LeaderEpoch])?
    private var delays = Backoff(first: 100, longest: 5000)
    private var retryMs: Int64 = 0
    private var failingSinceMs: Int64?
    /// Why the topic cannot be read.
    private(set) var readError: String?

    init(topic: String, _ settings: TableSettings, _ context: TableContext, _ queries: TopicQueries)
    {
        self.topic = topic
        self.settings = settings
        self.context = context
        log = WatchedLog(topic: topic, queries)
        schemas = TableSchemas(topic: topic, context.schemas)
        writer = TopicTableWriter(
            topic: topic, settings: settings, log: log, catalog: context.catalog, schemas: schemas,
            memory: context,
            environment: WriterEnvironment(
                clusterID: context.clusterID, createdBy: "martlet version \(context.version)",
                now: { Clocks.wall }, uptime: { Clocks.monotonic },
                random: { .random(in: 0 ... .max) }))
    }

    /// The newest view of the topic.
    var view: TopicView? { log.view }

    /// Applies the topic's current configs.
    func reconfigure(_ new: TableSettings) {
        guard new != settings else { return }
        settings = new
        // A request depends on the current log start, and on the schemas that are registered now.
        log.isIdle = false
        schemas.willFetch()
        writer.reconfigure(new)
    }

    /// Does the work that is due, and reads for up to `turnMs`. Returns the monotonic time in ms at
    /// which it has more work, even if the topic does not change.
    func turn(_ view: TopicView?, _ queries: TopicQueries) -> Int64 {
        let end = Clocks.monotonic + Self.turnMs
        log.queries = queries
        log.update(view)
        checkShape()
        repeat {
            step()
        } while isReadable && Clocks.monotonic >= retryMs && read()
            && Clocks.monotonic < end
        printNotices()
        let now = Clocks.monotonic
        let next = writer.nextStepMs
        let committed = writer.status.committed.map { Optional($0.offset) }
        // The writer looks for maintenance every second, which is too often for idle tables.
        if log.isIdle, committed == log.view?.ends, next > now + 500 { return now + Self.idleMs }
        return min(next, isReadable ? retryMs : .max)
    }

    /// Commits what the writer holds, if that is possible, and releases its memory.
    func close(_ queries: TopicQueries) {
        log.queries = queries
        writer.close(committing: true)
        printNotices()
        // If the brokers do not respond, the table has probably moved, or the node is stopping.
        guard (try? queries.isMissing(topic)) == true else { return }
        let status = writer.status
        let offsets = status.committed.map { "\($0.offset)" }.joined(separator: ",")
        context.log.warning(
            """
            table \(status.table) may be incomplete: its topic \(topic) was deleted, and the table \
            lacks any records from the offsets \(offsets) on
            """, metadata: ["event": "table-topic-deleted"])
    }

    private var isReadable: Bool {
        guard writer.wantsRecords, let cursor, let view = log.view else { return false }
        return !cursor.unread(in: view).isEmpty
    }

    private func checkShape() {
        guard let topic = log.view?.topic else { return }
        let current = (topic.id, topic.partitions.map(\.leaderEpoch))
        if let shape, shape != current { checkLog() }
        shape = current
    }

    private func checkLog() {
        log.isIdle = false
        writer.checkLog()
    }

    private func step() {
        writer.step()
        let status = writer.status
        // A writer that must open its table again needs an extent from after the load.
        log.isIdle = status.state == .running && status.lag == 0 && writer.wantsRecords
        checkShape()
        guard let seek = writer.takeSeek(), let id = log.last?.view.topic.id else { return }
        // The writer has checked the epochs of these positions, and does so after each election.
        let positions = seek.map { LogPosition(offset: $0.offset, leaderEpoch: -1) }
        cursor = TopicCursor(topicID: id, positions: positions, maxBatchBytes: context.limit / 4)
        if !isReadable {
            readError = nil
            failingSinceMs = nil
        }
    }

    /// Passes one response to the writer. Returns whether to continue at once.
    private func read() -> Bool {
        guard let view = log.view else { return false }
        log.isIdle = false
        schemas.willFetch()
        do {
            let outcome = try cursor?.fetch(view, with: log.queries) { [writer] in
                writer.append($0, partition: $1, leaderEpoch: $2)
            } passed: { [writer] in
                writer.advance($0, to: $1)
            } compacted: { [writer] in
                writer.passCompacted($0)
            }
            if outcome == .diverged {
                checkLog()
                let reason = "the log does not continue at the table's offsets"
                throw ClientError.broker(.offsetNotAvailable, message: reason)
            }
            readError = nil
            failingSinceMs = nil
            delays.reset()
            if outcome == .interrupted { retryMs = Clocks.monotonic + 10 }
            return outcome == .advanced
        } catch {
            let now = Clocks.monotonic
            let since = failingSinceMs ?? now
            if (error as? ClientError)?.isTransient != true || now - since > Self.graceMs {
                readError = "Cannot read topic \(topic): \(error.cause)"
            }
            failingSinceMs = since
            retryMs = now + delays.next()
            return false
        }
    }

    private func printNotices() {
        // An error is logged with the table's state.
        for notice in writer.takeNotices() where notice.text != writer.status.error {
            context.log.log(
                level: notice.isBadRecord ? .warning : .info,
                "table \(writer.status.table): \(notice.text)")
        }
    }
}
