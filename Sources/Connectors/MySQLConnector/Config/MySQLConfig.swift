import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import MySQLCore

/// The settings of one of Debezium's connector classes.
struct MySQLSettings<Class: ConnectorClass>: ConnectorSettings {
    var host: String
    private var properties: [String: String] = [:]

    enum CodingKeys: String, CodingKey { case host = "database.hostname" }

    static var documentation: [SettingText] {
        [
            .init(
                "database.hostname", allowed: .nonEmptyString, importance: .high,
                "The host name or IP address of the database server.")
        ]
    }
    static var otherKeys: [PluginKey] { MySQLConfig.keys(Class.dialect) }

    /// The parsed values of all keys.
    var config: MySQLConfig { MySQLConfig(properties, host: host, Class.dialect) }

    mutating func take(_ config: [String: String]) { properties = config }
}

/// The parsed config of a connector.
final class MySQLConfig: Sendable {
    /// `snapshot.locking.mode`
    enum Locking: String, CaseIterable, Sendable {
        case minimal, extended, none
        case atLeastOnce = "minimal_at_least_once"
        case percona = "minimal_percona"
        case perconaOnly = "minimal_percona_no_table_locks"

        /// Whether the mode takes Percona Server's backup lock instead of the global read lock.
        var isPercona: Bool { self == .percona || self == .perconaOnly }
    }
    /// The response to changes that cannot be decoded.
    enum Failures: String, CaseIterable, Sendable { case fail, warn, skip, ignore }
    /// `bigint.unsigned.handling.mode`
    enum UnsignedBigInts: String, CaseIterable, Sendable { case long, precise }

    let capture: CaptureSettings
    let address: MySQLAddress
    let history: SchemaHistory.Settings
    /// The ID under which the connector reads the binlog.
    let serverID: Int
    let locking: Locking
    let unsignedBigInts: UnsignedBigInts
    let adjustsYears: Bool
    let includesQuery: Bool
    let emitsSchemaChanges: Bool
    let includesComments: Bool
    let storesOnlyCapturedTables: Bool
    let storesOnlyCapturedDatabases: Bool
    let skipsUnparseableDDL: Bool
    /// Whether a missing schema history is rebuilt from the server's current definitions.
    let recoversSchemas: Bool
    /// `inconsistent.schema.handling.mode`
    let unknownSchemas: Failures
    /// `event.processing.failure.handling.mode`
    let undecodableEvents: Failures
    let ignoresGTIDs: Bool
    /// The servers whose transactions are read.
    let gtidSources: NameFilter
    let filtersRowsByGTID: Bool
    /// The time without data after which the binlog connection counts as lost; nil for no limit.
    let binlogIdleTimeout: Duration?
    /// The session variables of the binlog connection, in seconds.
    let binlogTimeouts: [(name: String, seconds: Int64)]
    let errors: [(key: String, error: String)]
    private let ignoresBuiltInTables: Bool
    private let booleanConverters: [(columns: [NamePattern], checksLength: Bool)]

    init(_ properties: [String: String], host: String, _ dialect: CaptureDialect) {
        var values = KeyValues(properties, Self.ownKeys(dialect))
        let isSanitized = values.flag("sanitize.field.names")
        let older = isSanitized ? ["field.name.adjustment.mode": "avro"] : [:]
        capture = CaptureSettings(older.merging(properties) { $1 }, dialect)
        address = MySQLAddress(host: host, values)
        history = SchemaHistory.Settings(&values)
        let id = values.numberIfSet("database.server.id")
        serverID = id.map { Int($0) } ?? Int.random(in: (1 << 30)..<(1 << 31))
        locking = values.choice("snapshot.locking.mode")
        unsignedBigInts = values.choice("bigint.unsigned.handling.mode")
        adjustsYears = values.flag("enable.time.adjuster")
        includesQuery = values.flag("include.query")
        emitsSchemaChanges = values.flag("include.schema.changes")
        includesComments = values.flag("include.schema.comments")
        let prefix = SchemaHistory.prefix
        storesOnlyCapturedTables = values.flag(prefix + "store.only.captured.tables.ddl")
        storesOnlyCapturedDatabases = values.flag(prefix + "store.only.captured.databases.ddl")
        skipsUnparseableDDL = values.flag(prefix + "skip.unparseable.ddl")
        let onSchemaError = properties[SnapshotMode.switchPrefix + "snapshot.on.schema.error"]
        recoversSchemas =
            capture.snapshotMode.name.hasSuffix("recovery")
            || capture.snapshotMode.name == "configuration_based"
                && onSchemaError?.lowercased() == "true"
        unknownSchemas = values.choice("inconsistent.schema.handling.mode")
        undecodableEvents = values.choice("event.processing.failure.handling.mode")
        ignoresGTIDs = values.flag("gtid.ignore.on.recovery")
        var sources = NameFilter.all
        sources.included = values.patterns("gtid.source.includes")
        sources.excluded = values.patterns("gtid.source.excludes")
        gtidSources = sources
        filtersRowsByGTID = values.flag("gtid.source.filter.dml.events")
        let idleMs = values.number("connect.keep.alive.interval.ms")
        binlogIdleTimeout = values.flag("connect.keep.alive") ? .milliseconds(idleMs) : nil
        binlogTimeouts = ["read", "write"].map {
            (name: "net_\($0)_timeout", seconds: values.number("binlog.net.\($0).timeout"))
        }.filter { $0.seconds > 0 }
        ignoresBuiltInTables = values.flag("table.ignore.builtin")
        booleanConverters = Self.converters(&values)
        if capture.modes.times == .adaptive {
            values.reject("time.precision.mode", "use adaptive_time_microseconds, not adaptive")
        }
        // The MariaDB class defaults to plaintext, which must not silently override useSSL.
        let usesSSL = ["database.useSSL", "driver.useSSL"].contains {
            properties[$0]?.lowercased() == "true"
        }
        if usesSSL, dialect.name == "mariadb", address.encryption == .disabled {
            values.reject("database.ssl.mode", "set verify-full, or remove useSSL=true")
        }
        errors = capture.errors + values.errors
    }

    private static func converters(
        _ values: inout KeyValues
    ) -> [(columns: [NamePattern], checksLength: Bool)] {
        let supported = ["binlog", "mysql"].map {
            "io.debezium.connector.\($0).converters.TinyIntOneToBooleanConverter"
        }
        return values.list("converters").map { name in
            if !supported.contains(values.config[name + ".type"] ?? "") {
                values.reject(
                    "converters",
                    "\(name).type must be \(supported[0]); convert other types with a transform")
            }
            let checksLength = values.config[name + ".length.checker"]?.lowercased() != "false"
            return (values.patterns(name + ".selector"), checksLength)
        }
    }

    /// Whether signals are read from a table or a topic.
    var readsSignals: Bool { capture.signalTable != nil || capture.signalTopic != nil }

    /// Returns whether the table is one of the server's own, and is ignored for that reason.
    func isBuiltIn(_ table: TableID) -> Bool {
        ignoresBuiltInTables
            && ["mysql", "performance_schema", "sys", "information_schema"]
                .contains(table.database.lowercased())
    }

    /// Returns whether the table's changes become records. The signal table's always do.
    func captures(_ table: TableID) -> Bool {
        let name = TableName(table)
        return name == capture.signalTable || capture.filters.includes(name) && !isBuiltIn(table)
    }

    /// Returns whether TinyIntOneToBooleanConverter applies to a column.
    func convertsToBoolean(_ column: ColumnDefinition, of table: TableID) -> Bool {
        ["TINYINT", "TINYINT UNSIGNED"].contains(column.typeName)
            && booleanConverters.contains {
                (!$0.checksLength || column.length == 1)
                    && ($0.columns.isEmpty || $0.columns.match("\(table).\(column.name)"))
            }
    }
}

extension TableName {
    init(_ table: TableID) { self.init(schema: table.database, name: table.name) }
}

extension TableID {
    init(_ table: TableName) { self.init(database: table.schema, name: table.name) }
}
