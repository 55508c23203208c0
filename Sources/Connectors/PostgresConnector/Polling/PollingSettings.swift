import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import KafkaText
import MartletConnect

/// The config of the JDBC source connectors.
struct PollingSettings: ConnectorSettings {
    enum Mode: String, CaseIterable, Codable, Sendable {
        case bulk, incrementing, timestamp
        case timestampIncrementing = "timestamp+incrementing"

        var hasNumbers: Bool { self == .incrementing || self == .timestampIncrementing }
        var hasTimes: Bool { self == .timestamp || self == .timestampIncrementing }
    }
    enum Numbers: String, CaseIterable, Codable, Sendable {
        case none
        case precisionOnly = "precision_only"
        case bestFit = "best_fit"
        case bestFitEagerDouble = "best_fit_eager_double"
    }
    enum Times: String, CaseIterable, Codable, Sendable {
        case connect = "connect_logical"
        case microseconds = "micros_long"
        case microsecondText = "micros_string"
        case microsecondISO = "micros_iso_datetime_string"
        case nanoseconds = "nanos_long"
        case nanosecondText = "nanos_string"
        case nanosecondISO = "nanos_iso_datetime_string"
    }
    enum Quotes: String, CaseIterable, Codable, Sendable { case always, never }

    var url: String
    var user: String?
    var password: HiddenText?
    var attempts: Int
    var backoffMs: Int
    var mode: Mode
    var incrementingColumn: String
    var incrementingInitial: Int?
    var timestampColumns: [String]
    var timestampInitial: Int?
    var timestampInitialMs: Int?
    var delayMs: Int
    var granularity: Times
    var prefix: String
    var tables: [String]
    var tablesExclude: [String]
    var types: [String]
    var schema: String?
    var catalog: String?
    var query: String?
    var maskedQuery: HiddenText?
    var suffix: String
    var pollMs: Int
    var tablePollMs: Int
    var rows: Int
    var validates: Bool
    var numbers: Numbers?
    var precisionOnly: Bool
    var quotes: Quotes
    var isQuoting: Bool
    var zone: String
    var patterns: String?
    var patternsExclude: String?
    var timestampMapping: String?
    var incrementingMapping: String?

    /// The tables that the connector assigned to this task.
    var ownTables: [TableName] = []
    private var driverOptions = DriverOptions()
    private var unsupportedKeyErrors: [(key: String, error: String)] = []

    enum CodingKeys: String, CodingKey {
        case url = "connection.url"
        case user = "connection.user"
        case password = "connection.password"
        case attempts = "connection.attempts"
        case backoffMs = "connection.backoff.ms"
        case mode
        case incrementingColumn = "incrementing.column.name"
        case incrementingInitial = "incrementing.initial"
        case timestampColumns = "timestamp.column.name"
        case timestampInitial = "timestamp.initial"
        case timestampInitialMs = "timestamp.initial.ms"
        case delayMs = "timestamp.delay.interval.ms"
        case granularity = "timestamp.granularity"
        case prefix = "topic.prefix"
        case tables = "table.whitelist"
        case tablesExclude = "table.blacklist"
        case types = "table.types"
        case schema = "schema.pattern"
        case catalog = "catalog.pattern"
        case query
        case maskedQuery = "query.masked"
        case suffix = "query.suffix"
        case pollMs = "poll.interval.ms"
        case tablePollMs = "table.poll.interval.ms"
        case rows = "batch.max.rows"
        case validates = "validate.non.null"
        case numbers = "numeric.mapping"
        case precisionOnly = "numeric.precision.mapping"
        case quotes = "quote.sql.identifiers"
        case isQuoting = "sql.quote.identifiers"
        case zone = "db.timezone"
        case patterns = "table.include.list"
        case patternsExclude = "table.exclude.list"
        case timestampMapping = "timestamp.columns.mapping"
        case incrementingMapping = "incrementing.column.mapping"
    }

    /// The task config key for the assigned tables.
    static let ownTablesKey = "tables"

    /// Keys that are accepted but ignored (the worker handles failed queries), followed by the
    /// connection keys.
    static let prefixes =
        [
            "dialect.name", "max.buffer.size", "poll.linger.ms", "query.retry.attempts",
            "table.monitoring.startup.polling.limit.ms", "table.names.qualify",
            "transaction.isolation.mode", "date.calendar.system",
        ] + JDBCConnectionKeys.names

    mutating func take(_ config: [String: String]) {
        ownTables = TableName.list(config[Self.ownTablesKey] ?? "")
        driverOptions = DriverOptions(config, prefixes: [JDBCConnectionKeys.driverPrefix])
        unsupportedKeyErrors = JDBCConnectionKeys.unsupported.errors(in: config)
    }

    static let documentation: [SettingText] = [
        .init("connection.url", importance: .high, "jdbc:postgresql://host:port/database"),
        .init("connection.user", importance: .high, "The database user."),
        .init("connection.password", importance: .high, "The password of the database user."),
        .init(
            "connection.attempts", default: "3", allowed: .atLeast(1),
            "The maximum number of connection attempts when searching for tables."),
        .init(
            "connection.backoff.ms", default: "10000", allowed: .atLeast(0),
            "The backoff in milliseconds between connection attempts."),
        .init(
            "mode", importance: .high,
            "How new rows are detected: by an incrementing column, by a timestamp column, by both, "
                + "or not at all (bulk)."
        ),
        .init(
            "incrementing.column.name", default: "",
            "The strictly increasing column that identifies new rows. Defaults to the table's "
                + "serial or identity column."
        ),
        .init(
            "incrementing.initial",
            "The value of the incrementing column after which to start reading. By default, all "
                + "rows are read."
        ),
        .init(
            "timestamp.column.name", default: "",
            "The columns that contain a row's modification time. The first non-null "
                + "value is used."),
        .init(
            "timestamp.initial",
            "The timestamp after which to start reading, in milliseconds since the epoch; -1 for "
                + "the current time."
        ),
        .init("timestamp.initial.ms", "An alias of timestamp.initial, as in Aiven's connector."),
        .init(
            "timestamp.delay.interval.ms", default: "0", allowed: .atLeast(0),
            "The time in milliseconds to wait before reading a row, so that transactions with "
                + "earlier timestamps can commit."
        ),
        .init(
            "timestamp.granularity", default: "connect_logical",
            "The representation of timestamp columns in records."),
        .init(
            "topic.prefix", importance: .high,
            "The prefix that is prepended to table names to form topic names. With a custom query, "
                + "the entire topic name."
        ),
        .init("table.whitelist", default: "", "The tables to read. Empty means all tables."),
        .init("table.blacklist", default: "", "The tables to exclude."),
        .init("table.types", default: "TABLE", "The table types to read, such as TABLE or VIEW."),
        .init(
            "schema.pattern", "The SQL LIKE pattern of the schemas in which to search for tables."),
        .init("catalog.pattern", "Must be empty or the name of the database in connection.url."),
        .init("query", "A custom SELECT statement to run instead of reading entire tables."),
        .init("query.masked", "An alternative to `query` whose value is hidden like a password."),
        .init("query.suffix", default: "", "SQL text to append to each generated query."),
        .init(
            "poll.interval.ms", default: "5000", allowed: .atLeast(0), importance: .high,
            "The interval in milliseconds between polls of each table."),
        .init(
            "table.poll.interval.ms", default: "60000", allowed: .atLeast(1),
            "The interval in milliseconds between checks for new or removed tables."),
        .init(
            "batch.max.rows", default: "1000", allowed: .atLeast(1),
            "The maximum number of rows to fetch in one batch."),
        .init(
            "validate.non.null", default: "true",
            "Whether to require that the incrementing and timestamp columns are NOT NULL."),
        .init(
            "numeric.mapping",
            "Which NUMERIC columns are mapped to integer or floating-point types instead of "
                + "decimals."
        ),
        .init(
            "numeric.precision.mapping", default: "false",
            "The deprecated equivalent of numeric.mapping=precision_only."),
        .init(
            "quote.sql.identifiers", default: "always",
            "Whether to quote table and column names in SQL statements."),
        .init(
            "sql.quote.identifiers", default: "true",
            "An alias of quote.sql.identifiers, as in Aiven's connector."),
        .init(
            "db.timezone", default: "UTC", "The time zone of timestamp columns without a time zone."
        ),
        .init("table.include.list", "Not supported: use table.whitelist."),
        .init("table.exclude.list", "Not supported: use table.blacklist."),
        .init("timestamp.columns.mapping", "Not supported: use timestamp.column.name."),
        .init("incrementing.column.mapping", "Not supported: use incrementing.column.name."),
    ]
}

extension PollingSettings {
    /// The custom query that is read instead of tables, if any.
    var statement: String? {
        [query, maskedQuery?.text].compactMap { $0 }.first { !$0.isEmpty }
    }

    var numberMapping: Numbers { numbers ?? (precisionOnly ? .precisionOnly : .none) }

    /// The initial timestamp in milliseconds since 1970; -1 for the current time.
    var firstTime: Int? { timestampInitial ?? timestampInitialMs }

    /// The timestamp columns, without the empty name that means none.
    var timeColumns: [String] { timestampColumns.filter { !$0.isEmpty } }

    /// Returns an identifier for use in SQL, quoted if so configured.
    func quoted(_ name: String) -> String {
        quotes == .always && isQuoting ? name.asName : name
    }

    func quoted(_ table: TableName) -> String {
        quoted(table.schema) + "." + quoted(table.name)
    }

    func address() throws(JDBCError) -> PostgresAddress {
        try PostgresAddress(
            jdbc: url, user: user, password: password.map { Secret($0.text) },
            options: driverOptions)
    }

    static func check(_ settings: PollingSettings) -> [(key: String, error: String)] {
        var errors = settings.unsupportedKeyErrors
        func reject(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        do {
            let database = try settings.address().database
            let catalog = settings.catalog ?? ""
            reject(
                .catalog, when: !catalog.isEmpty && !catalog.hasSameBytes(as: database),
                "'\(catalog)' is not the database in connection.url (\(database)); remove this "
                    + "setting"
            )
        } catch { errors.append(error.validationError) }
        let mode = settings.mode
        reject(
            .timestampColumns, when: mode.hasTimes && settings.timeColumns.isEmpty,
            "mode=\(mode.rawValue) requires a column that contains each row's modification time")
        let isQuery = settings.statement != nil
        reject(
            .incrementingColumn,
            when: mode.hasNumbers && isQuery && settings.incrementingColumn.isEmpty,
            "mode=\(mode.rawValue) with a custom query requires the name of the incrementing column"
        )
        reject(
            .query, when: settings.query?.isEmpty == false && settings.maskedQuery != nil,
            "Set query or query.masked, not both")
        reject(
            .tables, when: isQuery && !(settings.tables.isEmpty && settings.tablesExclude.isEmpty),
            "A custom query cannot be combined with table.whitelist or table.blacklist; remove them"
        )
        reject(
            .tablesExclude, when: !settings.tables.isEmpty && !settings.tablesExclude.isEmpty,
            "Set table.whitelist or table.blacklist, not both")
        reject(
            .zone, when: TimeZoneOffsets(settings.zone) == nil,
            "Unknown time zone '\(settings.zone)'; use a name such as Europe/Berlin or an offset "
                + "such as +01:00"
        )
        for type in settings.types where !TableSearch.supportsType(type) {
            errors.append(
                (
                    CodingKeys.types.rawValue,
                    "Unknown table type '\(type)'; expected any of \(TableSearch.typeNames)"
                ))
        }
        rejectUnsupported(settings, &errors)
        return errors
    }

    private static func rejectUnsupported(
        _ settings: PollingSettings, _ errors: inout [(key: String, error: String)]
    ) {
        let missing: [(CodingKeys, String?, CodingKeys)] = [
            (.patterns, settings.patterns, .tables),
            (.patternsExclude, settings.patternsExclude, .tablesExclude),
            (.timestampMapping, settings.timestampMapping, .timestampColumns),
            (.incrementingMapping, settings.incrementingMapping, .incrementingColumn),
        ]
        for (key, value, other) in missing where value?.isEmpty == false {
            errors.append((key.rawValue, "This key is not supported: use \(other.rawValue)"))
        }
    }
}
