import ChangeCapture
import ConnectCore
import KafkaConfig

/// The config keys of Debezium's connectors for MySQL and MariaDB.
extension MySQLConfig {
    /// Returns all keys but `database.hostname`.
    static func keys(_ dialect: CaptureDialect) -> [PluginKey] {
        let own = ownKeys(dialect)
        let names = Set(own.map(\.definition.name))
        // The families of `converters` are last, because they match the keys of other families.
        return own + CaptureSettings.keys(dialect).filter { !names.contains($0.definition.name) }
            + converterKeys
    }

    /// Returns the keys that the shared settings lack, or that only this connector implements.
    static func ownKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        connectionKeys(dialect) + binlogKeys + recordKeys + historyKeys + otherKeys
    }

    private static func connectionKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        let modes = MySQLAddress.Encryption.names.map { $0.name.uppercased() }
        let stores = [("keystore", "the client's key"), ("truststore", "the trusted certificates")]
        return [
            PluginKey(
                "database.port", .long, default: "3306", allowed: .between(1, 65_535),
                "The port of the database server."),
            PluginKey(required: "database.user", .string, "The user name of the database account."),
            PluginKey(
                "database.password", .password, default: nil, importance: .high,
                "The password of the database account."),
            PluginKey(
                "database.server.id", .long, default: nil, allowed: .between(1, 4_294_967_295),
                importance: .high,
                "The connector's ID as a replica, which must be unique among the server's "
                    + "replicas. It is random if it is not set."),
            PluginKey(
                "database.ssl.mode", .string,
                default: dialect.name == "mariadb" ? "disable" : "preferred",
                allowed: .oneOfIgnoringCase(modes),
                "The TLS mode, by MySQL's name or by MariaDB's."),
            PluginKey(
                "database.allowPublicKeyRetrieval", .boolean, default: "true",
                olderNames: ["driver.allowPublicKeyRetrieval"],
                "Whether caching_sha2_password may request the server's RSA key without TLS."),
            PluginKey(
                "database.initial.statements", .string, default: nil,
                "SQL statements, separated by semicolons, to run on each connection except the "
                    + "binlog's. Write a literal semicolon twice."),
            PluginKey(
                "connect.timeout.ms", .long, default: "30000", allowed: .between(1, 2_147_483_647),
                "The time in milliseconds to wait for a connection and for authentication."),
        ]
            + stores.flatMap { name, content in
                [
                    PluginKey(
                        "database.ssl.\(name)", .string, default: nil,
                        "The JKS, PKCS12 or PEM file with \(content)."),
                    PluginKey(
                        "database.ssl.\(name).password", .password, default: nil,
                        "The password of database.ssl.\(name)."),
                ]
            }
    }

    private static let binlogKeys: [PluginKey] = [
        PluginKey(
            "connect.keep.alive", .boolean, default: "true",
            "Whether to reconnect if the binlog connection is silent, despite server heartbeats."),
        PluginKey(
            "connect.keep.alive.interval.ms", .long, default: "60000",
            allowed: .between(1, 2_147_483_647),
            "The time in milliseconds after which a silent binlog connection counts as lost."),
        PluginKey(
            "binlog.net.read.timeout", .long, default: "0", allowed: .atLeast(0),
            "The server's net_read_timeout for the binlog connection in seconds, unless it is 0."),
        PluginKey(
            "binlog.net.write.timeout", .long, default: "0", allowed: .atLeast(0),
            "The server's net_write_timeout for the binlog connection in seconds, unless it is 0."),
        PluginKey(
            "gtid.source.includes", .list, default: "",
            "Regular expressions for the servers whose transactions are read: UUIDs in MySQL, and "
                + "domain-server in MariaDB."),
        PluginKey(
            "gtid.source.excludes", .list, default: "",
            "Regular expressions for the servers whose transactions are not required or read."),
        PluginKey(
            "gtid.source.filter.dml.events", .boolean, default: "true",
            "Whether to drop the row changes of the servers that the GTID filters exclude."),
        PluginKey(
            "gtid.ignore.on.recovery", .boolean, default: "false",
            "Whether to resume by file and position even if the server has GTIDs."),
        .choice(
            "snapshot.locking.mode", Locking.minimal,
            "Whether writes are blocked while the snapshot reads the table definitions (minimal), "
                + "during the whole snapshot (extended), or not at all (none). The percona modes "
                + "block only DDL and non-transactional writes, and need Percona Server."),
        .choice(
            "inconsistent.schema.handling.mode", Failures.fail,
            "Whether rows of a table whose definition is unknown or outdated fail the task, or are "
                + "skipped with or without a warning."),
        PluginKey(
            "event.processing.failure.handling.mode", .string, default: "fail",
            allowed: .oneOfIgnoringCase(Failures.allCases.map { $0.rawValue.uppercased() }),
            olderNames: ["event.deserialization.failure.handling.mode"],
            "Whether changes that were not logged as complete rows fail the task, or are skipped "
                + "with or without a warning."),
        PluginKey(
            "read.only", .boolean, default: "false",
            "Whether incremental snapshots use binlog positions as their watermarks, instead of "
                + "writing to the signal table. MySQL needs gtid_mode=ON."),
    ]

    private static let recordKeys: [PluginKey] = [
        .choice(
            "bigint.unsigned.handling.mode", UnsignedBigInts.long,
            "Whether BIGINT UNSIGNED is an int64, which is negative from 2^63, or a Decimal."),
        PluginKey(
            "enable.time.adjuster", .boolean, default: "true",
            "Whether the years 0 to 69 become 2000 to 2069, and 70 to 99 become 1970 to 1999."),
        PluginKey(
            "include.query", .boolean, default: "false",
            "Whether change events contain their SQL statement, to which no mask applies. MySQL "
                + "needs binlog_rows_query_log_events=ON."),
        PluginKey(
            "include.schema.changes", .boolean, default: "true",
            "Whether to write schema change events to the topic that topic.prefix names."),
        PluginKey(
            "include.schema.comments", .boolean, default: "false",
            "Whether schemas contain the comments of tables and columns."),
        PluginKey(
            "sanitize.field.names", .boolean, default: "false", importance: .low,
            "Debezium 1's name for field.name.adjustment.mode=avro."),
        PluginKey(
            "table.ignore.builtin", .boolean, default: "true",
            "Whether to ignore the tables of the server's own databases."),
        PluginKey(
            "converters", .list, default: "",
            "The names of custom converters. The only type is TinyIntOneToBooleanConverter."),
    ]

    private static let converterKeys: [PluginKey] = [
        PluginKey("*.type", .string, default: nil, "The class of a custom converter."),
        PluginKey(
            "*.selector", .string, default: nil,
            "Regular expressions for the columns to which a custom converter applies."),
        PluginKey(
            "*.length.checker", .string, default: nil,
            "Whether a custom converter applies only to TINYINT(1); true by default."),
    ]

    private static func historyKey(
        _ name: String, _ type: ConfigType, default value: String? = nil, older: [String] = [],
        _ documentation: String
    ) -> PluginKey {
        PluginKey(
            SchemaHistory.prefix + name, type, default: value,
            olderNames: ([name] + older).map { SchemaHistory.olderPrefix + $0 }, documentation)
    }

    private static let historyKeys: [PluginKey] =
        [
            PluginKey(
                "schema.history.internal", .string,
                default: "io.debezium.storage.kafka.history.KafkaSchemaHistory",
                olderNames: ["database.history"],
                "The storage of the schema history: Debezium's KafkaSchemaHistory, "
                    + "FileSchemaHistory or MemorySchemaHistory."),
            historyKey("kafka.topic", .string, "The topic of the schema history."),
            historyKey(
                "kafka.bootstrap.servers", .string,
                "The brokers of the cluster with the schema history."),
            historyKey("file.filename", .string, "The file of a FileSchemaHistory."),
            historyKey(
                "skip.unparseable.ddl", .boolean, default: "false",
                "Whether a statement that cannot be parsed is only logged if its result cannot be "
                    + "read from the server. Its table's definition is unknown afterwards."),
            historyKey(
                "store.only.captured.tables.ddl", .boolean, default: "false",
                older: ["store.only.monitored.tables.ddl"],
                "Whether to record only the definitions of captured tables."),
            historyKey(
                "store.only.captured.databases.ddl", .boolean, default: "false",
                "Whether to record only the definitions in captured databases."),
        ]
        + [SchemaHistory.prefix, SchemaHistory.olderPrefix].flatMap { (prefix: String) in
            let clients: [PluginKey] = ["producer", "consumer"].map {
                PluginKey(
                    "\(prefix)\($0).*", .string, default: nil,
                    "A property of the schema history's \($0).")
            }
            let tuning = [
                "kafka.recovery.*", "kafka.query.timeout.ms", "kafka.create.timeout.ms",
                "kafka.buffer.batch.size", "name", "connector.class", "connector.id", "prefer.ddl",
            ]
            return clients
                + tuning.map {
                    PluginKey.irrelevant(prefix + $0, "It tunes Debezium's schema history client.")
                }
                + [prefix, "internal." + prefix].map {
                    PluginKey.unsupported(
                        $0 + "ddl.filter", instead: "Set \(prefix)skip.unparseable.ddl instead")
                }
        }

    private static let otherKeys: [PluginKey] =
        [
            .unsupported(
                "binlog.buffer.size", accepts: ["0"],
                instead: "Do not change non-transactional tables in transactions that roll back"),
            .unsupported(
                "database.protocol", accepts: ["jdbc:mysql", "jdbc:mariadb"],
                instead: "Connect directly to one server"),
            .unsupported(
                "database.jdbc.driver",
                accepts: ["com.mysql.cj.jdbc.Driver", "org.mariadb.jdbc.Driver"],
                instead: "Connect directly to one server"),
            .unsupported("ddl.parser.type", accepts: ["default"], instead: "Remove the key"),
            .irrelevant("database.server.id.offset", "There is one binlog connection."),
            .irrelevant("use.nongraceful.disconnect", "It avoids a deadlock in the Java client."),
            .irrelevant("min.row.count.to.stream.results", "Snapshots always stream their rows."),
        ] + driverKeys("database.") + driverKeys("driver.")

    /// Returns the JDBC driver's properties, which Debezium passes on.
    private static func driverKeys(_ prefix: String) -> [PluginKey] {
        let irrelevant = [
            (
                "TIMESTAMP values are read as instants.",
                "connectionTimeZone serverTimezone timezone"
            ),
            (
                "Results are always read as UTF-8.",
                "useUnicode characterEncoding characterSetResults"
            ),
            ("database.ssl.mode overrides it, as in Debezium.", "useSSL sslMode"),
            ("The connector has no default database.", "dbname"),
            (
                "It tunes the Java driver.",
                "autoReconnect connectTimeout socketTimeout tcpKeepAlive useCursorFetch fetchSize "
                    + "responseBuffering useCompression tinyInt1isBit"
            ),
        ]
        let unsupported: [(instead: String, accepts: [String], names: String)] = [
            ("Set database.ssl.mode", ["false"], "requireSSL verifyServerCertificate"),
            (
                "Use the database.ssl keys", [],
                "trustCertificateKeyStore* clientCertificateKeyStore* serverSslCert "
                    + "serverRSAPublicKeyFile tlsVersions enabledTLSProtocols tlsCiphersuites "
                    + "enabledSSLCipherSuites"
            ),
            ("Use database.initial.statements", [], "sessionVariables"),
            ("Use database.initial.statements", ["false"], "forceConnectionTimeZoneToSession"),
            ("Remove the key", ["CONVERT_TO_NULL", "convertToNull"], "zeroDateTimeBehavior"),
            (
                "Connect directly, with a password", [],
                "socketFactory socksProxy* authenticationPlugins defaultAuthenticationPlugin "
                    + "disabledAuthenticationPlugins"
            ),
        ]
        var keys: [PluginKey] = []
        for (reason, names) in irrelevant {
            keys += names.split(separator: " ").map { .irrelevant(prefix + $0, reason) }
        }
        for (instead, accepts, names) in unsupported {
            keys += names.split(separator: " ").map {
                .unsupported(prefix + $0, accepts: accepts, instead: instead)
            }
        }
        return keys
    }
}
