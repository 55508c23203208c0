import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
public import MartletConnect
import MySQLCore

/// The connectors for MySQL and MariaDB.
public enum MySQLConnectors {
    public static let all = [
        ConnectorPlugin(source: MySQLSource<MySQLClass>.self),
        ConnectorPlugin(source: MySQLSource<MariaDBClass>.self),
    ]
}

/// One of Debezium's connector classes. The class selects names in configs and records; either
/// class reads from either server.
protocol ConnectorClass: Sendable {
    static var name: String { get }
    static var dialect: CaptureDialect { get }
}

/// Debezium's connector for MySQL.
enum MySQLClass: ConnectorClass {
    static let name = "io.debezium.connector.mysql.MySqlConnector"
    static let dialect = CaptureDialect.binlog("mysql")
}

/// Debezium's connector for MariaDB.
enum MariaDBClass: ConnectorClass {
    static let name = "io.debezium.connector.mariadb.MariaDbConnector"
    static let dialect = CaptureDialect.binlog("mariadb")
}

/// Captures table changes from the binlog, with Debezium's config keys, records and offsets.
struct MySQLSource<Class: ConnectorClass>: SourceConnector {
    typealias Settings = MySQLSettings<Class>

    static var className: String { Class.name }
    static var version: String { SourceBlock.version }

    private let context: CaptureContext

    init(_ settings: Settings, _ task: TaskContext) async throws {
        try RunFailure.throwIfAny(Self.check(settings))
        let config = settings.config
        let log = task.log.naming(connector: task.id.connector)
        context = CaptureContext(
            config: config, records: ChangeRecords(config.capture, connector: task.id.connector),
            history: try SchemaHistory(config.history, log),
            signalTopic: try config.capture.signalTopic.map {
                try SignalTopic($0, log) { task.report($0, of: SignalTopic.subject) }
            },
            retries: RetryPolicy(config.capture), lock: SnapshotLock(config), access: task.access,
            watch: ResponseWatch(task, of: "the database"), log: log)
    }

    static func check(_ settings: Settings) -> [(key: String, error: String)] {
        settings.config.errors
    }

    static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)] {
        let config = settings.config
        do {
            let connection = try await MySQLConnection.open(config.address)
            let server = try await ServerStatus(connection)
            return try await server.problems(config, connection) + server.lockProblems(config)
        } catch {
            let isDenied = [1044, 1045].contains((error as? MySQLError)?.code)
            return [(isDenied ? "database.user" : "database.hostname", "\(error)")]
        }
    }

    func batches(after offsets: SourceOffsets) -> MySQLChanges {
        MySQLChanges(context: context, stored: offsets[context.records.partition])
    }

    func stop() async {
        await context.history.close()
        await context.signalTopic?.close()
    }

    static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard partition["server"]?.string != nil else {
            return "The partition must be {\"server\": \"…\"}, with the connector's topic.prefix"
        }
        guard let offset, BinlogOffset(offset) == nil else { return nil }
        return BinlogOffset.expectation
    }
}

/// The parts of a task that outlive its database connections.
struct CaptureContext: Sendable {
    let config: MySQLConfig
    let records: ChangeRecords
    let history: SchemaHistory
    let signalTopic: SignalTopic?
    let retries: RetryPolicy
    let lock: SnapshotLock
    let access: AccessHistory
    let watch: ResponseWatch
    let log: Logger

    /// Returns a record with its source offset.
    func record(_ record: ConnectRecord, at offset: ConnectMap) -> SourceRecord {
        SourceRecord(record, sourcePartition: records.partition, sourceOffset: offset)
    }
}

extension RunFailure {
    /// Fails the task if validation has found problems, which can arise after a config is stored.
    static func throwIfAny(_ problems: [(key: String, error: String)]) throws {
        guard problems.isEmpty else {
            throw RunFailure(problems.map(\.error).joined(separator: "; "))
        }
    }
}
