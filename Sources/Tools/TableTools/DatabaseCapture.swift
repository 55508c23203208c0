import KafkaConfig
import KafkaText
import MartletClient
import NodeCommands
import ToolSupport

/// `martlet tables capture`: a connector whose topics are `cdc` tables that equal their database.
enum DatabaseCapture {
    static let options: [OptionSpec] = [
        .value(
            "--name", label: "name",
            help: "The name of the connector, its replication slot and the prefix of its topics."),
        .value(
            "--database", label: "url",
            help: "postgresql://USER@HOST:PORT/DATABASE, or the same with mysql:// or mariadb://."),
        .value(
            "--tables", label: "regex[,regex]",
            help: "The tables, as SCHEMA.TABLE or, in MySQL, DATABASE.TABLE. By default, all."),
        .value(
            "--config", label: "key=value",
            help: "A config of the connector, such as database.password=${env:DB_PASSWORD}.",
            isRepeatable: true),
        .value(
            "--topic-config", label: "key=value",
            help: "A config of the topics, such as martlet.table.commit.interval.ms=5000.",
            isRepeatable: true),
        .value(
            "--connect", label: "url", help: "The REST API of a Connect worker.",
            default: "http://localhost:8083"),
        .flag("--dry-run", help: "Print the connector's config as JSON, and change nothing."),
    ]

    private static let json = "org.apache.kafka.connect.json.JsonConverter"
    /// The configs without which the tables could differ from the database.
    private static let required = [
        "martlet.table.copies": "true", "topic.creation.default.martlet.table.mode": "cdc",
        "value.converter.schemas.enable": "true", "errors.tolerance": "none",
        "topic.creation.default.cleanup.policy": "delete",
    ]
    /// The largest change event, which has a row's old and new values.
    private static let maxRecordBytes = 16 << 20

    static func run(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) throws
        -> Int32
    {
        let name = try options.required("--name")
        let config = try config(name, options)
        let body: JSONValue = [
            "name": .string(name),
            "config": .object(
                JSONObject(config.sorted { $0.key < $1.key }.map { ($0, .string($1)) })),
        ]
        if options.has("--dry-run") {
            console.print("\(body)")
            return 0
        }
        let prefix = (config["topic.prefix"] ?? name) + "."
        let topics = try cluster.call { try await $0.describeTopics(nil) }.keys
        // A new connector may continue the tables of a deleted one.
        let own = try cluster.call { try await $0.tables() }.filter { $0.status?.connector == name }
        if let topic = Set(topics.filter { $0.hasPrefix(prefix) }).subtracting(own.map(\.topic))
            .min()
        {
            throw Failure("The topic \(topic) exists already.", remedy: "Choose another --name.")
        }
        try checkTopicConfigs(config, topic: prefix + "table", cluster)
        let service = ConnectService(url: try options.required("--connect"))
        if let list = options.value("--tables") {
            try TableSelection(config: config, service: service).check(list, console)
        }
        try service.send("POST", "/connectors", body)
        console.print(
            "Created the connector \(name). It copies each table to a topic \(prefix)*, whose Iceberg "
                + "table martlet tables --list shows after a few seconds.")
        return 0
    }

    /// Fails now if the brokers would reject the connector's topics, as without a warehouse.
    private static func checkTopicConfigs(
        _ config: [String: String], topic: String, _ cluster: AdminSession
    ) throws {
        let own = config.keys(under: "topic.creation.default.").filter {
            $0.key != "partitions" && $0.key != "replication.factor"
        }
        let new = NewTopic(topic, configs: own)
        _ = try cluster.call { try await $0.createTopics([new], validateOnly: true) }
            .unwrapped { _ in "The connector's topics cannot be created" }
    }

    private static func config(_ name: String, _ options: ParsedOptions) throws -> [String: String]
    {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber) || $0 == "_" }
        guard isPlain, (1...60).contains(name.count) else {
            throw Failure.usage(
                "--name expects up to 60 lowercase letters, digits and _, not '\(name)'.")
        }
        var config = required.merging([
            "topic.prefix": name, "snapshot.mode": "when_needed", "key.converter": json,
            "key.converter.schemas.enable": "false", "value.converter": json,
            "extended.headers.enabled": "false", "tombstones.on.delete": "false",
            "topic.creation.default.partitions": "1",
            "topic.creation.default.replication.factor": "-1",
            "topic.creation.default.max.message.bytes": "\(maxRecordBytes)",
            "producer.override.max.request.size": "\(maxRecordBytes)",
        ]) { $1 }
        config["table.include.list"] = options.value("--tables")
        let address = try DatabaseAddress(options.required("--database"))
        config.merge(try address.config(name: name, options)) { $1 }
        for (key, value) in try pairs("--topic-config", options) {
            config["topic.creation.default.\(key)"] = value
        }
        config.merge(try pairs("--config", options)) { $1 }
        for (key, value) in required.sorted(by: <) where config[key] != value {
            throw Failure.usage(
                "\(key) must be \(value), because the tables could differ otherwise.")
        }
        guard config["topic.creation.default.\(ConfigKey.martletTableName.name)"] == nil else {
            throw Failure.usage(
                "Each topic needs its own table, so martlet.table.name cannot be set.")
        }
        return config
    }

    private static func pairs(_ option: String, _ options: ParsedOptions) throws -> [String: String]
    {
        let arguments = options.values(option)
        guard arguments.allSatisfy({ $0.contains("=") }) else {
            throw Failure.usage("\(option) expects key=value.")
        }
        return ClientOptions.pairs(arguments)
    }
}

/// The value of `--database`.
private struct DatabaseAddress {
    private static let classes = [
        "postgresql": "postgresql.PostgresConnector", "postgres": "postgresql.PostgresConnector",
        "mysql": "mysql.MySqlConnector", "mariadb": "mariadb.MariaDbConnector",
    ]

    private let connector: String
    private let user: String
    private let password: String?
    private let host: String
    private let port: String?
    private let database: String

    /// Parses a URL. The error does not repeat it, because it may contain a password.
    init(_ url: String) throws(Failure) {
        let pattern =
            #/
            ([a-z]+) :// ([^:@/]+) (?: : ([^@/]*) )? @
            ( \[[0-9a-fA-F:]+\] | [^:@/]+ ) (?: : ([0-9]+) )? / ([^/?]+)
            /#
        guard let match = url.wholeMatch(of: pattern), let connector = Self.classes[String(match.1)]
        else {
            throw Failure.usage(
                "--database expects postgresql://USER@HOST:PORT/DATABASE, or the same with mysql:// "
                    + "or mariadb://. Pass other settings with --config.")
        }
        func decoded(_ text: Substring) -> String { PercentEncoding.decodeLeniently(text) }
        self.connector = connector
        user = decoded(match.2)
        password = match.3.map(decoded)
        host = String(match.4.filter { $0 != "[" && $0 != "]" })
        port = match.5.map(String.init)
        database = decoded(match.6)
    }

    func config(name: String, _ options: ParsedOptions) throws(Failure) -> [String: String] {
        var config = [
            "connector.class": "io.debezium.connector.\(connector)", "database.hostname": host,
            "database.user": user,
        ]
        config["database.port"] = port
        config["database.password"] = password
        if connector.hasPrefix("postgresql") {
            config["database.dbname"] = database
            config["slot.name"] = name
            config["publication.name"] = name
            // A publication of all tables makes PostgreSQL reject updates of those without a key.
            config["publication.autocreate.mode"] = "filtered"
            config["martlet.publication.check.interval.ms"] = "2000"
            config["publish.via.partition.root"] = "true"
            config["include.unknown.datatypes"] = "true"
            config["interval.handling.mode"] = "string"
            return config
        }
        config["database.include.list"] = database
        config["bigint.unsigned.handling.mode"] = "precise"
        // Each client of the binlog needs its own ID, and servers usually have small ones.
        config["database.server.id"] = "\(1_000_000 + name.stableHash % 1_000_000_000)"
        config["include.schema.changes"] = "false"
        // MariaDB knows the binlog position of a transaction's view without blocking writes.
        if connector.hasPrefix("mariadb") { config["snapshot.locking.mode"] = "none" }
        config["schema.history.internal.kafka.topic"] = "\(name)-schema-history"
        config["schema.history.internal.kafka.bootstrap.servers"] = try options.required(
            "--bootstrap-server")
        return config
    }
}
