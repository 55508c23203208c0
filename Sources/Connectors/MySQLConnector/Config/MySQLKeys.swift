import ChangeCapture
import ConnectCore
import KafkaConfig

/// The config keys of Debezium's connectors for MySQL and MariaDB.
enum MySQLKeys {
    /// Returns all keys but `database.hostname`.
    static func all(_ dialect: CaptureDialect) -> [PluginKey] {
        let own = own(dialect)
        let names = Set(own.map(\.definition.name))
        // The families of `converters` are last, because they match the keys of other families.
        return own + CaptureKeys.all(dialect).filter { !names.contains($0.definition.name) }
            + converterKeys
    }

    /// Returns the keys that the shared settings lack, or that only this connector implements.
    static func own(_ dialect: CaptureDialect) -> [PluginKey] {
        connectionKeys(dialect) + binlogKeys + recordKeys + historyKeys + otherKeys
    }

    /// The keys of a file with keys or certificates.
    typealias Store = (file: TypedKey<String?>, password: TypedKey<String?>)

    /// `database.ssl.keystore` and its password.
    static let keyStore = store("keystore", "the client's key")
    /// `database.ssl.truststore` and its password.
    static let trustStore = store("truststore", "the trusted certificates")

    private static func store(_ name: String, _ content: String) -> Store {
        let name = "database.ssl.\(name)"
        return (
            TypedKey(optional: name, .string, "The JKS, PKCS12 or PEM file with \(content)."),
            TypedKey(optional: "\(name).password", .password, "The password of \(name).")
        )
    }

    /// Returns `database.ssl.mode`, whose default depends on the database.
    static func sslMode(_ dialect: CaptureDialect) -> TypedKey<String> {
        TypedKey(
            "database.ssl.mode", .string,
            default: dialect.name == "mariadb" ? "disable" : "preferred",
            allowed: .oneOfIgnoringCase(MySQLAddress.Encryption.names.map { $0.name.uppercased() }),
            "The TLS mode, by MySQL's name or by MariaDB's.")
    }

    /// `database.port`
    static let databasePort = TypedKey(
        "database.port", .long, default: 3306, allowed: .between(1, 65_535),
        "The port of the database server.")
    /// `database.user`
    static let databaseUser = TypedKey(
        required: "database.user", .string, "The user name of the database account.")
    /// `database.password`
    static let databasePassword = TypedKey(
        optional: "database.password", .password, importance: .high,
        "The password of the database account.")
    /// `database.server.id`
    static let databaseServerID = TypedKey(
        optional: "database.server.id", .long, allowed: .between(1, 4_294_967_295),
        importance: .high,
        "The connector's ID as a replica, which must be unique among the server's "
            + "replicas. It is random if it is not set.")
    /// `database.allowPublicKeyRetrieval`
    static let databaseAllowPublicKeyRetrieval = TypedKey(
        "database.allowPublicKeyRetrieval", .boolean, default: true,
        olderNames: ["driver.allowPublicKeyRetrieval"],
        "Whether caching_sha2_password may request the server's RSA key without TLS.")
    /// `database.initial.statements`
    static let databaseInitialStatements = TypedKey(
        optional: "database.initial.statements", .string,
        "SQL statements, separated by semicolons, to run on each connection except the "
            + "binlog's. Write a literal semicolon twice.")
    /// `connect.timeout.ms`
    static let connectTimeoutMs = TypedKey(
        "connect.timeout.ms", .long, default: 30_000, allowed: .between(1, 2_147_483_647),
        "The time in milliseconds to wait for a connection and for authentication.")

    private static func connectionKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        [
            databasePort.untyped, databaseUser.untyped, databasePassword.untyped,
            databaseServerID.untyped, sslMode(dialect).untyped,
            databaseAllowPublicKeyRetrieval.untyped, databaseInitialStatements.untyped,
            connectTimeoutMs.untyped,
        ]
            + [keyStore, trustStore].flatMap { [$0.file.untyped, $0.password.untyped] }
    }

    /// `connect.keep.alive`
    static let connectKeepAlive = TypedKey(
        "connect.keep.alive", .boolean, default: true,
        "Whether to reconnect if the binlog connection is silent, despite server heartbeats.")
    /// `connect.keep.alive.interval.ms`
    static let connectKeepAliveIntervalMs = TypedKey(
        "connect.keep.alive.interval.ms", .long, default: 60_000,
        allowed: .between(1, 2_147_483_647),
        "The time in milliseconds after which a silent binlog connection counts as lost.")
    /// `binlog.net.read.timeout`
    static let binlogNetReadTimeout = TypedKey(
        "binlog.net.read.timeout", .long, default: 0, allowed: .atLeast(0),
        "The server's net_read_timeout for the binlog connection in seconds, unless it is 0.")
    /// `binlog.net.write.timeout`
    static let binlogNetWriteTimeout = TypedKey(
        "binlog.net.write.timeout", .long, default: 0, allowed: .atLeast(0),
        "The server's net_write_timeout for the binlog connection in seconds, unless it is 0.")
    /// `gtid.source.includes`
    static let gtidSourceIncludes = TypedKey(
        "gtid.source.includes", .list, default: [],
        "Regular expressions for the servers whose transactions are read: UUIDs in MySQL, and "
            + "domain-server in MariaDB.")
    /// `gtid.source.excludes`
    static let gtidSourceExcludes = TypedKey(
        "gtid.source.excludes", .list, default: [],
        "Regular expressions for the servers whose transactions are not required or read.")
    /// `gtid.source.filter.dml.events`
    static let gtidSourceFilterDMLEvents = TypedKey(
        "gtid.source.filter.dml.events", .boolean, default: true,
        "Whether to drop the row changes of the servers that the GTID filters exclude.")
    /// `gtid.ignore.on.recovery`
    static let gtidIgnoreOnRecovery = TypedKey(
        "gtid.ignore.on.recovery", .boolean, default: false,
        "Whether to resume by file and position even if the server has GTIDs.")
    /// `snapshot.locking.mode`
    static let snapshotLockingMode = TypedKey(
        "snapshot.locking.mode", .choice(MySQLConfig.Locking.self), default: .minimal,
        "Whether writes are blocked while the snapshot reads the table definitions (minimal), "
            + "during the whole snapshot (extended), or not at all (none). The percona modes "
            + "block only DDL and non-transactional writes, and need Percona Server.")
    /// `inconsistent.schema.handling.mode`
    static let inconsistentSchemaHandlingMode = TypedKey(
        "inconsistent.schema.handling.mode", .choice(MySQLConfig.Failures.self), default: .fail,
        "Whether rows of a table whose definition is unknown or outdated fail the task, or are "
            + "skipped with or without a warning.")
    /// `event.processing.failure.handling.mode`
    static let eventProcessingFailureHandlingMode = TypedKey(
        "event.processing.failure.handling.mode", .choice(MySQLConfig.Failures.self),
        default: .fail,
        olderNames: ["event.deserialization.failure.handling.mode"],
        "Whether changes that were not logged as complete rows fail the task, or are skipped "
            + "with or without a warning.")

    private static let binlogKeys: [PluginKey] = [
        connectKeepAlive.untyped, connectKeepAliveIntervalMs.untyped, binlogNetReadTimeout.untyped,
        binlogNetWriteTimeout.untyped, gtidSourceIncludes.untyped, gtidSourceExcludes.untyped,
        gtidSourceFilterDMLEvents.untyped, gtidIgnoreOnRecovery.untyped,
        snapshotLockingMode.untyped, inconsistentSchemaHandlingMode.untyped,
        eventProcessingFailureHandlingMode.untyped, CaptureKeys.readOnly.untyped,
    ]

    /// `bigint.unsigned.handling.mode`
    static let bigintUnsignedHandlingMode = TypedKey(
        "bigint.unsigned.handling.mode", .choice(MySQLConfig.UnsignedBigInts.self), default: .long,
        "Whether BIGINT UNSIGNED is an int64, which is negative from 2^63, or a Decimal.")
    /// `enable.time.adjuster`
    static let enableTimeAdjuster = TypedKey(
        "enable.time.adjuster", .boolean, default: true,
        "Whether the years 0 to 69 become 2000 to 2069, and 70 to 99 become 1970 to 1999.")
    /// `include.query`
    static let includeQuery = TypedKey(
        "include.query", .boolean, default: false,
        "Whether change events contain their SQL statement, to which no mask applies. MySQL "
            + "needs binlog_rows_query_log_events=ON.")
    /// `include.schema.changes`
    static let includeSchemaChanges = TypedKey(
        "include.schema.changes", .boolean, default: true,
        "Whether to write schema change events to the topic that topic.prefix names.")
    /// `include.schema.comments`
    static let includeSchemaComments = TypedKey(
        "include.schema.comments", .boolean, default: false,
        "Whether schemas contain the comments of tables and columns.")
    /// `sanitize.field.names`
    static let sanitizeFieldNames = TypedKey(
        "sanitize.field.names", .boolean, default: false, importance: .low,
        "Debezium 1's name for field.name.adjustment.mode=avro.")
    /// `table.ignore.builtin`
    static let tableIgnoreBuiltin = TypedKey(
        "table.ignore.builtin", .boolean, default: true,
        "Whether to ignore the tables of the server's own databases.")
    /// `converters`
    static let converters = TypedKey(
        "converters", .list, default: [],
        "The names of custom converters. The only type is TinyIntOneToBooleanConverter.")

    private static let recordKeys: [PluginKey] = [
        bigintUnsignedHandlingMode.untyped, enableTimeAdjuster.untyped, includeQuery.untyped,
        includeSchemaChanges.untyped, includeSchemaComments.untyped, sanitizeFieldNames.untyped,
        tableIgnoreBuiltin.untyped, converters.untyped,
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

    /// `schema.history.internal.kafka.topic`
    static let historyTopic = historyText("kafka.topic", "The topic of the schema history.")
    /// `schema.history.internal.kafka.bootstrap.servers`
    static let historyServers = historyText(
        "kafka.bootstrap.servers", "The brokers of the cluster with the schema history.")
    /// `schema.history.internal.file.filename`
    static let historyFile = historyText("file.filename", "The file of a FileSchemaHistory.")
    /// `schema.history.internal.skip.unparseable.ddl`
    static let skipUnparseableDDL = historyFlag(
        "skip.unparseable.ddl",
        "Whether a statement that cannot be parsed is only logged if its result cannot be read "
            + "from the server. Its table's definition is unknown afterwards.")
    /// `schema.history.internal.store.only.captured.tables.ddl`
    static let storeOnlyCapturedTables = historyFlag(
        "store.only.captured.tables.ddl", older: ["store.only.monitored.tables.ddl"],
        "Whether to record only the definitions of captured tables.")
    /// `schema.history.internal.store.only.captured.databases.ddl`
    static let storeOnlyCapturedDatabases = historyFlag(
        "store.only.captured.databases.ddl",
        "Whether to record only the definitions in captured databases.")

    private static func historyText(_ name: String, _ documentation: String) -> TypedKey<String?> {
        TypedKey(
            optional: SchemaHistory.prefix + name, .string,
            olderNames: [SchemaHistory.olderPrefix + name], documentation)
    }

    private static func historyFlag(_ name: String, older: [String] = [], _ documentation: String)
        -> TypedKey<Bool>
    {
        TypedKey(
            SchemaHistory.prefix + name, .boolean, default: false,
            olderNames: ([name] + older).map { SchemaHistory.olderPrefix + $0 }, documentation)
    }

    /// `schema.history.internal`
    static let schemaHistoryInternal = TypedKey(
        "schema.history.internal", .string,
        default: "io.debezium.storage.kafka.history.KafkaSchemaHistory",
        olderNames: ["database.history"],
        "The storage of the schema history: Debezium's KafkaSchemaHistory, "
            + "FileSchemaHistory or MemorySchemaHistory.")

    private static let historyKeys: [PluginKey] =
        [
            schemaHistoryInternal.untyped, historyTopic.untyped, historyServers.untyped,
            historyFile.untyped, skipUnparseableDDL.untyped, storeOnlyCapturedTables.untyped,
            storeOnlyCapturedDatabases.untyped,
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
