import ConnectCore
import ConnectWorkerCore
import Logging
public import MartletConnect
import PostgresWire

/// The connectors for PostgreSQL.
public enum PostgresConnectors {
    public static let all = [
        ConnectorPlugin(source: PostgresSource.self),
        ConnectorPlugin(source: PollingSource<ConfluentJDBCSource>.self),
        ConnectorPlugin(source: PollingSource<AivenJDBCSource>.self),
        ConnectorPlugin(sink: JDBCSink<ConfluentJDBCSink>.self),
        ConnectorPlugin(sink: JDBCSink<AivenJDBCSink>.self),
    ]
}

/// Captures table changes. Uses the class name, configuration keys and record format of Debezium's
/// PostgreSQL connector.
struct PostgresSource: SourceConnector {
    typealias Settings = PostgresSourceSettings

    static let className = "io.debezium.connector.postgresql.PostgresConnector"
    static let version = SourceFields.version

    private let settings: PostgresSourceSettings
    private let task: TaskContext
    private let offset = StoredOffset()
    private let contention = SlotContention()
    private let lateTables = LateTables()

    init(_ settings: PostgresSourceSettings, _ task: TaskContext) async throws {
        try requireValidConfig(Self.check(settings))
        self.settings = settings
        self.task = task
        // In mode `filtered`, update the publication now, so that newly included tables are
        // published before the task reports RUNNING.
        guard settings.publications == .filtered else { return }
        do {
            let control = try await PostgresConnection.open(settings.address())
            lateTables.add(try await Publication(settings, control, task.log).update())
        } catch {
            // Only warn: the update is repeated before streaming starts, where an error is retried
            // or fails the task.
            task.log.warning("cannot update the publication yet: \(error)")
        }
    }

    static func check(_ settings: Settings) -> [(key: String, error: String)] {
        PostgresSourceSettings.check(settings)
    }

    func batches(after offsets: SourceOffsets) -> PostgresChanges {
        let records = ChangeRecords(settings: settings)
        let stored = offsets[records.partition]
        offset.set(stored)
        return PostgresChanges(
            records: records, start: stored.flatMap { LogPosition($0) }, stored: offset,
            contention: contention, lateTables: lateTables, log: task.log)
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
    let records: ChangeRecords
    let start: LogPosition?
    let stored: StoredOffset
    let contention: SlotContention
    let lateTables: LateTables
    let log: Logger

    func makeAsyncIterator() -> Iterator { Iterator(changes: self) }

    struct Iterator: AsyncIteratorProtocol {
        private enum Phase {
            case new
            case snapshot(SnapshotReader, SlotSession)
            case log(LogReader)
            case done
        }
        let changes: PostgresChanges
        private var phase = Phase.new

        init(changes: PostgresChanges) { self.changes = changes }

        mutating func next() async throws -> [SourceRecord]? {
            do { return try await step() } catch let error as PostgresError {
                if error.isRetriable { throw RetriableError(error.description) }
                throw error
            }
        }

        private mutating func step() async throws -> [SourceRecord]? {
            switch phase {
            case .done: return nil
            case .log(var reader):
                let records = try await reader.next()
                phase = .log(reader)
                return records
            case .snapshot(var reader, let session):
                if let records = try await reader.next() {
                    phase = .snapshot(reader, session)
                    return records
                }
                changes.log.info("the snapshot is complete; streaming changes")
                if changes.records.settings.snapshots == .initialOnly {
                    phase = .done
                    return nil
                }
                phase = .log(try await session.follow(after: reader.position))
                return []
            case .new:
                let session = try await SlotSession(changes)
                if let reader = try await session.snapshot() {
                    phase = .snapshot(reader, session)
                } else {
                    phase = .log(
                        try await session.follow(
                            after: changes.start ?? LogPosition(place: LSN(0), time: 0)))
                }
                return []
            }
        }
    }
}
