import ConnectCore
import ConnectWorkerCore
import Foundation
import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaText
import Logging
import MartletClient
import MySQLConnector
import NodeCommands
import NodeStatus
import PostgresConnector
import TableCatalog
import TableComparison
import TableWriterCore
import TableWriterProcess
import ToolSupport

/// `martlet tables verify`. It reads the table's files itself, and changes nothing.
struct TableVerification {
    static let options: [OptionSpec] = [
        .flag("--database", help: "Compare a cdc table with its database instead of its topic."),
        .value(
            "--connector-config", label: "file",
            help:
                "Properties that override the connector's for --database, such as "
                + "database.password, which the worker does not reveal."),
        .value(
            "--table-config", label: "file",
            help:
                "A file with the node's martlet.table.* keys, such as its server.properties. It is "
                + "needed for an external catalog or registry, and for a bucket's settings."),
    ]
    /// How long a table may take to get the database's changes, besides its commit interval, in ms.
    private static let captureDelayMs = 6000, catchUpTimeoutMs = 60_000

    private let overview: TableOverview
    private let options: ParsedOptions
    private let cluster: AdminSession
    private let settings: TableSettings
    private let network: NetworkSettings
    /// The node's keys.
    private var properties: [String: String]
    private let log = Logger(label: "martlet.tables") { _ in SwiftLogNoOpLogHandler() }

    init(_ table: TableOverview, _ options: ParsedOptions, _ cluster: AdminSession) throws {
        overview = table
        self.options = options
        self.cluster = cluster
        let configs = try cluster.configs(of: table.topic)
        guard let settings = try TableSettings(topic: table.topic, configs: configs) else {
            throw Failure("Topic '\(table.topic)' is no longer a table.")
        }
        self.settings = settings
        var client = try options.value("--command-config").map(ClientOptions.properties) ?? [:]
        client["bootstrap.servers"] = try options.required("--bootstrap-server")
        var admin = AdminSettings(network: NetworkSettings(bootstrap: []))
        try admin.apply(client)
        admin.network.createsTopics = false
        network = admin.network
        properties = try options.value("--table-config").map(ClientOptions.properties) ?? [:]
        let key = ConfigKey.martletTableWarehouse.name
        properties[key] = properties[key] ?? table.status?.warehouse
        guard properties[key] != nil else {
            throw Failure(
                "The table's writer has not reported a warehouse of the built-in catalog.",
                remedy: "Pass the node's config file with --table-config.")
        }
    }

    /// Prints the result, and returns the exit code.
    func run(_ console: Console) throws -> Int32 {
        let table = try open()
        let isDatabase = options.has("--database")
        let (result, connectorProblem) =
            try isDatabase ? compareWithDatabase(table) : (compareWithTopic(table), nil)
        let stored = table.metadata.properties[TableOffsets.prefix + overview.topic]
        let capture = isDatabase ? stored.flatMap { TableOffsets($0) }?.state.capture : nil
        let report = VerificationReport(
            result: result, table: try cluster.table(of: overview.topic), isDatabase: isDatabase,
            blindSpots: capture?.undetectableDifferences ?? [], connectorProblem: connectorProblem)
        console.print(options.has("--json") ? "\(report.json)" : report.text)
        return report.exitCode
    }

    private func open() throws -> OpenTable {
        let name = TableIdentifier(namespace: settings.namespace, name: settings.name)
        let catalog = try CatalogSettings(
            properties: properties, workingDirectory: FileManager.default.currentDirectoryPath
        ).open(network: network, log: log)
        let environment = WriterEnvironment(
            clusterID: "", createdBy: "", now: { Clocks.wall }, uptime: { Clocks.monotonic },
            random: { .random(in: 0 ... .max) })
        do {
            return OpenTable(
                try catalog.load(name), named: name, in: catalog, environment: environment)
        } catch {
            throw Failure(
                "Cannot load the table \(name): \(error)",
                remedy: "Run this command where the warehouse is accessible, with --table-config.")
        }
    }

    private func compareWithTopic(_ table: OpenTable) throws -> Comparison {
        let registry = properties.keys(under: TableConfigs.registryPrefix)
        let source: any SchemaSource =
            try ExternalSchemas(registry) ?? ClusterSchemas(network, log: log)
        return try TopicComparison.run(
            table, topic: overview.topic, settings: settings,
            log: WatchedLog(topic: overview.topic, try TopicQueries(network, log: log)),
            schemas: TableSchemas(topic: overview.topic, GuardedSchemas(source)))
    }

    // MARK: Databases

    /// Returns the comparison, and the reason if the connector sends no changes at its end.
    private func compareWithDatabase(_ table: OpenTable) throws -> (Comparison, String?) {
        guard settings.mode == .cdc else {
            throw Failure.usage("--database needs a table whose martlet.table.mode is cdc.")
        }
        let lookup = try ConnectorLookup(options, cluster)
        let connector = try lookup.connector(of: overview)
        guard !connector.hasTransforms else {
            throw Failure(
                "The connector \(connector.name) has transforms, so the table need not equal one "
                    + "table of the database.",
                remedy: "Omit --database to compare it with its topic.")
        }
        let own = try options.value("--connector-config").map(ClientOptions.properties) ?? [:]
        // Resolving a worker's variables here would send this machine's secrets to its database.
        let unknown = connector.config.filter {
            let isConnection = $0.key.hasPrefix("database.") || $0.key.hasPrefix("driver.")
            return own[$0.key] == nil && isConnection
                && ($0.value.contains("${") || $0.value.contains(Secrets.placeholder))
        }
        guard unknown.isEmpty else {
            throw Failure(
                "The Connect worker does not reveal \(unknown.keys.sorted().joined(separator: ", ")).",
                remedy:
                    "Put the value into a properties file, and pass that with --connector-config.")
        }
        let config = connector.config.merging(own) { $1 }
        let result = try DatabaseComparison.run(table) { visit in
            try readRows(config, isPostgres: connector.isPostgres, visit)
        } catchUp: {
            try catchUp()
        }
        switch lookup.states(of: [connector.name])[0] {
        case .idle(let reason), .retrying(let reason): return (result, reason)
        case .running, .unknown: return (result, nil)
        }
    }

    private func readRows(
        _ config: [String: String], isPostgres: Bool, _ visit: ([UInt8], [String]) throws -> Void
    ) throws {
        let topic = overview.topic
        let log = log
        let exists = try withoutActuallyEscaping(visit) { visit in
            // Safe: this thread waits in `blocking` while the task calls `visit`.
            nonisolated(unsafe) let visit = visit
            return try blocking {
                var converter = try ConnectPlugins.converters.make(
                    "org.apache.kafka.connect.json.JsonConverter", namedBy: "value.converter", [:],
                    under: "",
                    fixed: ["converter.type": "value", "replace.null.with.default": "false"]
                ).instance
                func take(_ record: ConnectRecord) throws {
                    let value = try converter.fromConnect(topic: topic, record.value) ?? []
                    try unsafe visit(value, record.key.schema?.fields.map(\.name) ?? [])
                }
                return isPostgres
                    ? try await PostgresConnectors.readTable(
                        config: config, topic: topic, log: log, visit: take)
                    : try await MySQLConnectors.readTable(
                        config: config, topic: topic, log: log, visit: take)
            }
        }
        guard exists else {
            throw Failure("The database has no captured table for topic \(topic).")
        }
    }

    /// Waits until the table has the changes that the database had at the call, or has stopped.
    private func catchUp() throws {
        Clocks.pause(milliseconds: Self.captureDelayMs)
        let start = try cluster.table(of: overview.topic)
        let deadline = Deadline(
            milliseconds: Int(settings.commitIntervalMs) + Self.catchUpTimeoutMs)
        var current = start
        while !current.hasReached(start), current.state != .stopped, !deadline.hasPassed {
            Clocks.pause(milliseconds: 200)
            current = try cluster.table(of: overview.topic)
        }
    }
}

/// The output of `martlet tables verify`.
struct VerificationReport {
    let result: Comparison
    let table: TableOverview
    let isDatabase: Bool
    /// The ways in which the table can differ although the comparison has found nothing.
    let blindSpots: [String]
    /// Why the connector sends no changes; `nil` if it does, or was not checked.
    let connectorProblem: String?

    /// Whether the table will get the topic's further records by itself.
    private var isWritten: Bool { ![.stopped, .failing, .silent].contains(table.state) }

    var exitCode: Int32 {
        if result.differences > 0 || !isWritten { return 1 }
        return result.unchecked > 0 || !blindSpots.isEmpty ? 3 : 0
    }

    var text: String {
        let source = isDatabase ? "its database" : "topic \(table.topic)"
        let equal = Formatting.count(result.equal, "row")
        var lines = [
            result.differences == 0
                ? "Table \(table.table) has no difference from \(source) in \(equal)."
                : "Table \(table.table) differs from \(source) in "
                    + "\(Formatting.count(result.differences, "row")); equal rows: \(result.equal)."
        ]
        for kind in Comparison.Kind.allCases {
            guard let count = result.counts[kind] else { continue }
            lines.append("  \(kind.rawValue): \(count)")
            lines += result.examples.filter { $0.kind == kind }.map {
                "    \($0.row)"
                    + ($0.details.isEmpty ? "" : ": " + $0.details.joined(separator: ", "))
            }
        }
        if let connectorProblem { lines.insert(connectorProblem, at: 0) }
        return (lines + notes).joined(separator: "\n")
    }

    private var notes: [String] {
        var notes = blindSpots.map { "Can differ in any row: \($0)." }
        if result.unchecked > 0 {
            let reason = isDatabase ? "they kept changing" : "the topic no longer has their records"
            notes.append("Rows that were not compared, because \(reason): \(result.unchecked).")
        }
        if !isWritten {
            notes.append("The table is \(table.state.rawValue). \(table.status?.lastError ?? "")")
        } else if let lag = table.lagRecords, lag > 0 {
            notes.append(
                "The topic has \(Formatting.count(lag, "offset")) that the table has yet to commit."
            )
        }
        if result.counts[.bad] != nil, !isDatabase {
            notes.append(
                "Once their cause is fixed, \(Remedy.replay(table.topic)) writes the bad records.")
        }
        if result.differences > 0, connectorProblem != nil {
            notes.append(
                "The table lacks the changes that its connector has not sent. Fix or resume the "
                    + "connector, and then verify again.")
        } else if result.differences > (isDatabase ? 0 : result.counts[.bad] ?? 0) {
            notes.append("\(Remedy.rebuild(table.topic)) replaces the rows.")
        }
        return notes
    }

    var json: JSONValue {
        let counts = Comparison.Kind.allCases.map {
            ($0.rawValue, JSONValue.integer(result.counts[$0] ?? 0))
        }
        let examples = result.examples.map { example -> JSONValue in
            [
                "kind": .string(example.kind.rawValue), "row": .string(example.row),
                "details": .array(example.details.map { .string($0) }),
            ]
        }
        return [
            "topic": .string(table.topic), "table": .string(table.table),
            "state": .string(table.state.rawValue), "source": isDatabase ? "database" : "topic",
            "equal": .integer(result.equal), "unchecked": .integer(result.unchecked),
            "differences": .object(JSONObject(counts)), "examples": .array(examples),
        ]
    }
}
