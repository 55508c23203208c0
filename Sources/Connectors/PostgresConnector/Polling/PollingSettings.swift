import ConnectCore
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
    enum Numbers: String, CaseIterable, Sendable {
        case none
        case precisionOnly = "precision_only"
        case bestFit = "best_fit"
        case bestFitEagerDouble = "best_fit_eager_double"
    }
    enum Times: String, CaseIterable, Sendable {
        case connect = "connect_logical"
        case microseconds = "micros_long"
        case microsecondText = "micros_string"
        case microsecondISO = "micros_iso_datetime_string"
        case nanoseconds = "nanos_long"
        case nanosecondText = "nanos_string"
        case nanosecondISO = "nanos_iso_datetime_string"
    }
    enum Isolation: String, CaseIterable, Sendable {
        case `default`, serializable
        case readUncommitted = "read_uncommitted"
        case readCommitted = "read_committed"
        case repeatableRead = "repeatable_read"
    }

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
    var granularity: AnyCase<Times>
    var topicPrefix: String?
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
    var numbers: AnyCase<Numbers>?
    var precisionOnly: Bool
    var quotes: AnyCase<IdentifierQuoting>
    var isQuoting: Bool
    var zone: String
    var calendar: AnyCase<DateCalendar>
    var isolation: AnyCase<Isolation>
    var qualifiesTables: Bool
    var patterns: [String]?
    var patternsExclude: [String]?
    var timestampMapping: [String]?
    var incrementingMapping: [String]?

    /// The tables that the connector assigned to this task.
    var ownTables: [TableName] = []
    /// The scale of `numeric` columns that declare none, which depends on the connector class.
    var undeclaredScale = ConfluentJDBCSource.undeclaredScale
    private var driverOptions = DriverOptions()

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
        case topicPrefix = "topic.prefix"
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
        case calendar = "date.calendar.system"
        case isolation = "transaction.isolation.mode"
        case qualifiesTables = "table.names.qualify"
        case patterns = "table.include.list"
        case patternsExclude = "table.exclude.list"
        case timestampMapping = "timestamp.columns.mapping"
        case incrementingMapping = "incrementing.column.mapping"
    }

    /// The task config key for the assigned tables.
    static let ownTablesKey = "tables"

    static let otherKeys: [PluginKey] =
        JDBCConnectionKeys.all + [
            .irrelevant("max.buffer.size", "Rows are fetched as the producer accepts them."),
            .irrelevant("poll.linger.ms", "Each batch is sent as soon as it is fetched."),
            .irrelevant("query.retry.attempts", "The worker retries transient failures."),
            .irrelevant(
                "table.monitoring.startup.polling.limit.ms",
                "Tasks start once the tables have been listed."),
            .irrelevant("engine.shutdown.timeout", "A task stops without waiting for its query."),
        ]

    mutating func take(_ config: [String: String]) {
        ownTables = TableName.list(config[Self.ownTablesKey] ?? "")
        driverOptions = DriverOptions(config, prefixes: [JDBCConnectionKeys.driverPrefix])
    }

    static let documentation: [SettingText] = [
        .init("connection.url", importance: .high, "jdbc:postgresql://host:port/database"),
        .init("connection.user", importance: .high, "The database user."),
        .init("connection.password", importance: .high, "The password of the database user."),
        .init(
            "connection.attempts", default: "3", allowed: .atLeast(1),
            "The maximum number of attempts to search for tables while the server denies access."),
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
            "timestamp.granularity", default: "connect_logical", allowed: AnyCase<Times>.allowed,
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
            "numeric.mapping", allowed: AnyCase<Numbers>.allowed,
            "Which NUMERIC columns are mapped to integer or floating-point types instead of "
                + "decimals."
        ),
        .init(
            "numeric.precision.mapping", default: "false",
            "The deprecated equivalent of numeric.mapping=precision_only."),
        .init(
            "quote.sql.identifiers", default: "always", allowed: AnyCase<IdentifierQuoting>.allowed,
            "Whether to quote table and column names in SQL statements."),
        .init(
            "sql.quote.identifiers", default: "true",
            "An alias of quote.sql.identifiers, as in Aiven's connector."),
        .init(
            "db.timezone", default: "UTC", "The time zone of timestamp columns without a time zone."
        ),
        .init(
            "date.calendar.system", default: "PROLEPTIC_GREGORIAN",
            allowed: AnyCase<DateCalendar>.allowed,
            "With LEGACY, dates before 15 October 1582 are read in the Julian calendar."),
        .init(
            "transaction.isolation.mode", default: "DEFAULT", allowed: AnyCase<Isolation>.allowed,
            "The isolation level of the transaction in which each poll runs."),
        .init(
            "table.names.qualify", default: "true",
            "With false, queries omit the schema, so that search_path selects the table."),
        .init("table.include.list", "Regular expressions for the schema.table names to read."),
        .init("table.exclude.list", "Regular expressions for the schema.table names to exclude."),
        .init(
            "timestamp.columns.mapping",
            "The timestamp columns of each table, as regex:[column|column] entries."),
        .init(
            "incrementing.column.mapping",
            "The incrementing column of each table, as regex:column entries."),
    ]
}

extension PollingSettings {
    /// The custom query that is read instead of tables, if any.
    var statement: String? {
        [query, maskedQuery?.text].compactMap { $0 }.first { !$0.isEmpty }
    }

    /// The prefix of all topic names, or the entire name for a custom query.
    var prefix: String { topicPrefix ?? "" }

    var numberMapping: Numbers { numbers?.value ?? (precisionOnly ? .precisionOnly : .none) }

    /// The initial timestamp in milliseconds since 1970; -1 for the current time.
    var firstTime: Int? { timestampInitial ?? timestampInitialMs }

    /// The timestamp columns, without the empty name that means none.
    var timeColumns: [String] { timestampColumns.filter { !$0.isEmpty } }

    /// Returns an identifier for use in SQL, quoted if so configured.
    func quoted(_ name: String) -> String {
        quotes.value == .always && isQuoting ? name.asName : name
    }

    func quoted(_ table: TableName) -> String {
        (table.schema.isEmpty ? "" : quoted(table.schema) + ".") + quoted(table.name)
    }

    /// The statement that starts a poll's transaction.
    var begin: String {
        guard isolation.value != .default else { return "BEGIN" }
        return "BEGIN ISOLATION LEVEL " + isolation.value.rawValue.replacing("_", with: " ")
    }

    func timeZone() throws(JDBCError) -> TimeZoneOffsets {
        try TimeZoneOffsets(zone, key: CodingKeys.zone.rawValue)
    }

    func address() throws(JDBCError) -> PostgresAddress {
        try PostgresAddress(
            jdbc: url, user: user, password: password.map { Secret($0.text) },
            options: driverOptions)
    }

    static func check(_ settings: PollingSettings) -> [(key: String, error: String)] {
        var errors = checkTables(settings)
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
        let hasTimeColumns = !(settings.timeColumns + (settings.timestampMapping ?? [])).isEmpty
        reject(
            .timestampColumns, when: mode.hasTimes && !hasTimeColumns,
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
            .topicPrefix, when: isQuery && settings.prefix.isEmpty,
            "A custom query requires topic.prefix, which is then the name of the topic")
        do { _ = try settings.timeZone() } catch { errors.append(error.validationError) }
        return errors
    }

    private static func checkTables(_ settings: PollingSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        do { _ = try TableRules(settings) } catch { errors.append(error.validationError) }
        let lists: [(key: CodingKeys, values: [String]?)] = [
            (.tables, settings.tables), (.tablesExclude, settings.tablesExclude),
            (.patterns, settings.patterns), (.patternsExclude, settings.patternsExclude),
            (.timestampMapping, settings.timestampMapping),
            (.incrementingMapping, settings.incrementingMapping),
        ]
        var used = lists.filter { $0.values?.isEmpty == false }.map(\.key)
        if settings.statement != nil {
            errors += used.map {
                ($0.rawValue, "A custom query cannot be combined with \($0.rawValue); remove it")
            }
        }
        if !settings.timeColumns.isEmpty { used.append(.timestampColumns) }
        if !settings.incrementingColumn.isEmpty { used.append(.incrementingColumn) }
        let conflicts: [(CodingKeys, CodingKeys)] = [
            (.tables, .tablesExclude), (.tables, .patterns), (.tablesExclude, .patterns),
            (.timestampColumns, .timestampMapping), (.incrementingColumn, .incrementingMapping),
        ]
        for (first, second) in conflicts where used.contains(first) && used.contains(second) {
            errors.append(
                (second.rawValue, "Set \(first.rawValue) or \(second.rawValue), not both"))
        }
        for type in settings.types where !TableSearch.supportsType(type) {
            let reason = "Unknown table type '\(type)'; expected any of \(TableSearch.typeNames)"
            errors.append((CodingKeys.types.rawValue, reason))
        }
        return errors
    }
}
