import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire

/// One of the original source connectors.
protocol SourceVariant: ClassName {
    /// The scale of the Decimal schema for `numeric` columns that declare none.
    static var undeclaredScale: Int32 { get }
}

/// Confluent's JDBC source connector.
enum ConfluentJDBCSource: SourceVariant {
    static let text = "io.confluent.connect.jdbc.JdbcSourceConnector"
    static let undeclaredScale: Int32 = 127
}

/// Aiven's fork of Confluent's JDBC source connector.
enum AivenJDBCSource: SourceVariant {
    static let text = "io.aiven.connect.jdbc.JdbcSourceConnector"
    static let undeclaredScale: Int32 = 0
}

/// Polls tables for new rows. Uses the class names, configuration keys and record format of the
/// JDBC source connectors.
struct PollingSource<Variant: SourceVariant>: SourceConnector {
    typealias Settings = PollingSettings
    static var className: String { Variant.text }

    private let settings: PollingSettings
    private let zone: TimeZoneOffsets
    private let task: TaskContext
    private let watch: ResponseWatch
    /// The initial offset for tables without a stored one.
    private let start: PollOffset

    init(_ settings: PollingSettings, _ task: TaskContext) async throws {
        try requireValidConfig(Self.check(settings))
        try settings.address().warnOfIgnoredOptions(task.log)
        var settings = settings
        settings.undeclaredScale = Variant.undeclaredScale
        self.settings = settings
        zone = try settings.timeZone()
        self.task = task
        watch = ResponseWatch(task, of: "the database")
        var start = PollOffset(number: settings.incrementingInitial.map { Int64($0) })
        if settings.mode.hasTimes, let first = settings.firstTime {
            start.time = first == -1 ? try await Self.present(settings, task) : Int64(first) &* 1000
        }
        self.start = start
    }

    /// Returns the current time by the server's clock, which may differ from the local one.
    private static func present(_ settings: PollingSettings, _ task: TaskContext) async throws
        -> Int64?
    {
        do {
            let connection = try await PostgresConnection.open(settings.address())
            let rows = try await connection.query(
                "SELECT (extract(epoch FROM now()) * 1000000)::bigint")
            return rows.first?[0].string.flatMap { Int64($0) }
        } catch let error as PostgresError {
            throw task.access.resolve(error.taskError)
        }
    }

    static func check(_ settings: PollingSettings) -> [(key: String, error: String)] {
        PollingSettings.check(settings)
    }

    static func checkConnection(
        _ settings: PollingSettings
    ) async -> [(key: String, error: String)] {
        do { return try await settings.address().connectionErrors() } catch {
            return [error.validationError]
        }
    }

    static func tasks(
        _ settings: PollingSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        try requireValidConfig(check(settings))
        guard settings.statement == nil else { return [[:]] }
        let log = Logger(label: "martlet.connect.jdbc")
        let tables = try await TableSearch(settings: settings, log: log).tables()
        if tables.isEmpty {
            log.warning(
                """
                found no tables to read for topic.prefix=\(settings.prefix); checking again every \
                \(settings.tablePollMs) ms
                """
            )
        }
        return tables.parts(atMost: count).map { part in
            [PollingSettings.ownTablesKey: part.map(\.quoted).joined(separator: ",")]
        }
    }

    static func refreshInterval(_ settings: PollingSettings) -> Duration? {
        settings.statement == nil ? .milliseconds(settings.tablePollMs) : nil
    }

    func batches(after offsets: SourceOffsets) async throws -> PolledRecords {
        let database = try settings.address().database
        func poll(_ table: TableName?, _ partitions: [ConnectMap]) -> TablePoll {
            let stored = partitions.lazy.compactMap { offsets[$0] }.first
            return TablePoll(table, settings, zone, after: stored.map { PollOffset($0) } ?? start)
        }
        let polls =
            settings.statement != nil
            ? [poll(nil, [PollOffset.queryPartition])]
            : settings.ownTables.map { poll($0, PollOffset.partitions(of: $0, in: database)) }
        return PolledRecords(settings: settings, zone: zone, polls: polls, task: task, watch: watch)
    }

    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard partition["table"]?.string != nil || partition["query"]?.string != nil else {
            return
                "The partition must be {\"protocol\": \"1\", \"table\": \"schema.table\"} or "
                + "{\"query\": \"query\"}"
        }
        guard let offset, PollOffset(offset) == PollOffset() else { return nil }
        return "The offset must be null, or contain the numeric field 'incrementing' or 'timestamp'"
    }
}
