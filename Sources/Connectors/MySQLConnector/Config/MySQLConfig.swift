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
    static var otherKeys: [PluginKey] { MySQLKeys.all(Class.dialect) }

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
        var values = PluginConfig(collectingErrors: properties, MySQLKeys.own(dialect))
        let isSanitized = values[MySQLKeys.sanitizeFieldNames]
        let older = isSanitized ? ["field.name.adjustment.mode": "avro"] : [:]
        capture = CaptureSettings(older.merging(properties) { $1 }, dialect)
        address = MySQLAddress(host: host, values, dialect)
        history = SchemaHistory.Settings(&values)
        let id = values[MySQLKeys.databaseServerID]
        serverID = id.map { Int($0) } ?? Int.random(in: (1 << 30)..<(1 << 31))
        locking = values[MySQLKeys.snapshotLockingMode]
        unsignedBigInts = values[MySQLKeys.bigintUnsignedHandlingMode]
        adjustsYears = values[MySQLKeys.enableTimeAdjuster]
        includesQuery = values[MySQLKeys.includeQuery]
        emitsSchemaChanges = values[MySQLKeys.includeSchemaChanges]
        includesComments = values[MySQLKeys.includeSchemaComments]
        storesOnlyCapturedTables = values[MySQLKeys.storeOnlyCapturedTables]
        storesOnlyCapturedDatabases = values[MySQLKeys.storeOnlyCapturedDatabases]
        skipsUnparseableDDL = values[MySQLKeys.skipUnparseableDDL]
        unknownSchemas = values[MySQLKeys.inconsistentSchemaHandlingMode]
        undecodableEvents = values[MySQLKeys.eventProcessingFailureHandlingMode]
        ignoresGTIDs = values[MySQLKeys.gtidIgnoreOnRecovery]
        var sources = NameFilter.all
        sources.included = values.patterns(MySQLKeys.gtidSourceIncludes)
        sources.excluded = values.patterns(MySQLKeys.gtidSourceExcludes)
        gtidSources = sources
        filtersRowsByGTID = values[MySQLKeys.gtidSourceFilterDMLEvents]
        let idleMs = values[MySQLKeys.connectKeepAliveIntervalMs]
        binlogIdleTimeout = values[MySQLKeys.connectKeepAlive] ? .milliseconds(idleMs) : nil
        binlogTimeouts = [
            (name: "net_read_timeout", seconds: values[MySQLKeys.binlogNetReadTimeout]),
            (name: "net_write_timeout", seconds: values[MySQLKeys.binlogNetWriteTimeout]),
        ].filter { $0.seconds > 0 }
        ignoresBuiltInTables = values[MySQLKeys.tableIgnoreBuiltin]
        booleanConverters = Self.converters(&values)
        if capture.modes.times == .adaptive {
            values.reject(
                CaptureKeys.timePrecisionMode(dialect),
                "use adaptive_time_microseconds, not adaptive")
        }
        // The MariaDB class defaults to plaintext, which must not silently override useSSL.
        let usesSSL = ["database.useSSL", "driver.useSSL"].contains {
            properties[$0]?.lowercased() == "true"
        }
        if usesSSL, dialect.name == "mariadb", address.encryption == .disabled {
            values.reject(MySQLKeys.sslMode(dialect), "set verify-full, or remove useSSL=true")
        }
        errors = capture.errors + values.errors
    }

    private static func converters(
        _ values: inout PluginConfig
    ) -> [(columns: [NamePattern], checksLength: Bool)] {
        let supported = ["binlog", "mysql"].map {
            "io.debezium.connector.\($0).converters.TinyIntOneToBooleanConverter"
        }
        return values[MySQLKeys.converters].map { name in
            if !supported.contains(values.properties[name + ".type"] ?? "") {
                values.reject(
                    MySQLKeys.converters,
                    "\(name).type must be \(supported[0]); convert other types with a transform")
            }
            let checksLength = values.properties[name + ".length.checker"]?.lowercased() != "false"
            return (values.patterns(ofMember: name + ".selector"), checksLength)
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
