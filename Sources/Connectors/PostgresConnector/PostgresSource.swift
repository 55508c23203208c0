import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire

/// Captures table changes. Uses the class name, configuration keys and record format of Debezium's
/// PostgreSQL connector.
struct PostgresSource: SourceConnector {
    typealias Settings = PostgresSourceSettings

    static let className = "io.debezium.connector.postgresql.PostgresConnector"
    static let version = SourceBlock.version

    private let settings: PostgresSourceSettings
    private let records: ChangeRecords
    private let signalTopic: SignalTopic?
    private let offset = StoredOffset()
    private let contention = SlotContention()
    private let lateTables = LateTables()
    private let retries: RetryPolicy
    private let task: TaskContext
    private let watch: ResponseWatch
    private let log: Logger

    init(_ settings: PostgresSourceSettings, _ task: TaskContext) async throws {
        try requireValidConfig(Self.check(settings))
        self.settings = settings
        let log = task.log.naming(connector: task.id.connector)
        self.log = log
        retries = RetryPolicy(settings.capture)
        self.task = task
        watch = ResponseWatch(task, of: "the database")
        records = ChangeRecords(settings.capture, connector: task.id.connector)
        signalTopic = try settings.capture.signalTopic.map {
            try SignalTopic($0, log) { task.report($0, of: SignalTopic.subject) }
        }
        // In mode `filtered`, update the publication now, so that newly included tables are
        // published before the task reports RUNNING.
        guard settings.publications == .filtered, settings.capture.snapshotMode.streams else {
            return
        }
        do {
            let control = try await PostgresConnection.open(settings.address())
            lateTables.add(try await Publication(settings, control, log).update())
        } catch {
            // Only warn: the update is repeated before streaming starts, where an error is retried
            // or fails the task.
            log.warning("cannot update the publication yet: \(error)")
        }
    }

    static func check(_ settings: Settings) -> [(key: String, error: String)] {
        PostgresSourceSettings.check(settings)
    }

    static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)] {
        await SourceValidation.errors(settings)
    }

    func stop() async {
        await signalTopic?.close()
        guard settings.dropsSlot else { return }
        do { try await ReplicationSlot.drop(settings) } catch {
            log.error("cannot drop the slot \(settings.slot) (slot.drop.on.stop): \(error)")
        }
    }

    func batches(after offsets: SourceOffsets) -> PostgresChanges {
        let stored = offsets[records.partition]
        offset.set(stored)
        return PostgresChanges(
            settings: settings, records: records, start: stored.flatMap { LogPosition($0) },
            stored: offset,
            contention: contention, lateTables: lateTables, signalTopic: signalTopic,
            retries: retries, task: task, watch: watch, log: log)
    }

    func stored(_ offsets: [(partition: ConnectMap, offset: ConnectMap)]) {
        if let last = offsets.last { offset.set(last.offset) }
    }

    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard partition["server"]?.string != nil else {
            return
                "The partition must be {\"server\": \"…\"}, with the connector's topic.prefix as "
                + "the value"
        }
        guard let offset, LogPosition(offset) == nil else { return nil }
        return "The offset must be null, or contain a WAL position: {\"lsn\": N, …}"
    }
}

/// The records of the initial snapshot, followed by the streamed changes.
struct PostgresChanges: AsyncSequence {
    let settings: PostgresSourceSettings
    let records: ChangeRecords
    let start: LogPosition?
    let stored: StoredOffset
    let contention: SlotContention
    let lateTables: LateTables
    let signalTopic: SignalTopic?
    let retries: RetryPolicy
    let task: TaskContext
    let watch: ResponseWatch
    let log: Logger

    func makeAsyncIterator() -> Iterator { Iterator(changes: self) }

    struct Iterator: AsyncIteratorProtocol {
        private enum Phase {
            case new
            /// The session is nil if no changes are streamed afterwards.
            case snapshot(InitialSnapshot<SnapshotReader>, SlotSession?)
            case log(LogReader)
            case done
        }
        let changes: PostgresChanges
        private var phase = Phase.new

        init(changes: PostgresChanges) { self.changes = changes }

        mutating func next() async throws -> [SourceRecord]? {
            let watch = changes.watch
            do {
                return try await changes.retries.attempt {
                    try await watch.during { try await step() }
                }
            } catch let cause {
                var error = (cause as? PostgresError)?.taskError ?? cause
                // Each retry of a snapshot would send all tables before the denied one again.
                if !isInSnapshot { error = changes.task.access.resolve(error) }
                guard error is RetriableError else { throw error }
                if let failure = changes.retries.failure(after: "\(error)") {
                    throw RunFailure(failure)
                }
                throw error
            }
        }

        private var isInSnapshot: Bool { if case .snapshot = phase { true } else { false } }

        private mutating func step() async throws -> [SourceRecord]? {
            switch phase {
            case .done: return nil
            case .log(let reader):
                let records = try await reader.next()
                changes.task.access.confirm()
                return records
            case .snapshot(var snapshot, let session):
                if let records = try await snapshot.next() {
                    phase = .snapshot(snapshot, session)
                    return records
                }
                changes.log.info("the snapshot is complete")
                let reader = try await session?.follow(after: snapshot.source.position)
                phase = reader.map { .log($0) } ?? .done
            case .new:
                let streams = changes.settings.capture.snapshotMode.streams
                phase = streams ? try await start() : try await startWithoutSlot()
            }
            return []
        }

        private func start() async throws -> Phase {
            let session = try await SlotSession(changes)
            if let reader = try await session.snapshot() {
                return .snapshot(InitialSnapshot(reader, changes.records), session)
            }
            return .log(
                try await session.follow(
                    after: changes.start ?? LogPosition(place: LSN(0), time: 0)))
        }

        /// Starts a run that only takes a snapshot. A slot would retain WAL that is never read.
        private func startWithoutSlot() async throws -> Phase {
            let settings = changes.settings
            let isComplete = changes.start.map { $0.isSnapshotDone ?? true } ?? false
            let schedule = settings.capture.snapshotMode.rows
            guard schedule == .everyStart || (schedule == .once && !isComplete) else {
                return .done
            }
            let control = try await PostgresConnection.open(settings.address())
            try await settings.warnOfUnusedMasks(control, changes.log)
            let slot = try await ReplicationSlot.position(settings, control)
            let reader = try await SnapshotReader(changes, snapshot: nil, slotPosition: slot)
            return .snapshot(InitialSnapshot(reader, changes.records), nil)
        }
    }
}
