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
        .init("connection.user", importance: .high, "User to log in as."),
        .init("connection.password", importance: .high, "Password of the user."),
        .init(
            "connection.attempts", default: "3", allowed: .atLeast(1),
            "How often to try to connect when tables are looked for."),
        .init(
            "connection.backoff.ms", default: "10000", allowed: .atLeast(0),
            "Milliseconds between these attempts."),
        .init(
            "mode", importance: .high,
            "How new rows are known: by a growing number, by a time of change, by both, or not at "
                + "all (bulk)."),
        .init(
            "incrementing.column.name", default: "",
            "Column that grows with each new row; without a name, the table's serial or identity."),
        .init("incrementing.initial", "Number after which to begin; below all without one."),
        .init(
            "timestamp.column.name", default: "",
            "Columns with the time of the last change; the first that is not null counts."),
        .init(
            "timestamp.initial",
            "Time after which to begin, in milliseconds since 1970; -1 for the present."),
        .init("timestamp.initial.ms", "The same, as Aiven's connector names it."),
        .init(
            "timestamp.delay.interval.ms", default: "0", allowed: .atLeast(0),
            "How old a row has to be, for transactions that end late."),
        .init("timestamp.granularity", default: "connect_logical", "Form of timestamps."),
        .init(
            "topic.prefix", importance: .high,
            "Goes before the table's name to make the topic; the whole topic for a query."),
        .init("table.whitelist", default: "", "Tables to read; all without any."),
        .init("table.blacklist", default: "", "Tables to leave out."),
        .init("table.types", default: "TABLE", "What counts as a table: TABLE, VIEW and others."),
        .init("schema.pattern", "Schemas to look in, as for LIKE."),
        .init("catalog.pattern", "The database of connection.url, or nothing."),
        .init("query", "A SELECT to run in place of reading whole tables."),
        .init("query.masked", "The same, and never shown."),
        .init("query.suffix", default: "", "Text to end each statement with."),
        .init(
            "poll.interval.ms", default: "5000", allowed: .atLeast(0), importance: .high,
            "Milliseconds between two looks at a table."),
        .init(
            "table.poll.interval.ms", default: "60000", allowed: .atLeast(1),
            "Milliseconds between two searches for new tables."),
        .init(
            "batch.max.rows", default: "1000", allowed: .atLeast(1), "Rows to read at a time."),
        .init(
            "validate.non.null", default: "true",
            "Whether the columns that tell new rows have to be NOT NULL."),
        .init("numeric.mapping", "Which numeric columns become plain numbers."),
        .init(
            "numeric.precision.mapping", default: "false",
            "The older name of numeric.mapping=precision_only."),
        .init("quote.sql.identifiers", default: "always", "Whether names are quoted."),
        .init("sql.quote.identifiers", default: "true", "The same, as Aiven's connector names it."),
        .init("db.timezone", default: "UTC", "Zone of timestamps that have none."),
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
        func refuse(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        do {
            let database = try settings.address().database
            let catalog = settings.catalog ?? ""
            refuse(
                .catalog, when: !catalog.isEmpty && !catalog.hasSameBytes(as: database),
                "'\(catalog)' is not \(database), the database of connection.url: leave it out")
        } catch { errors.append(error.validationError) }
        let mode = settings.mode
        refuse(
            .timestampColumns, when: mode.hasTimes && settings.timeColumns.isEmpty,
            "mode=\(mode.rawValue) needs the column that has the time of a row's last change")
        let isQuery = settings.statement != nil
        refuse(
            .incrementingColumn,
            when: mode.hasNumbers && isQuery && settings.incrementingColumn.isEmpty,
            "mode=\(mode.rawValue) with a query needs the column that grows")
        refuse(
            .query, when: settings.query?.isEmpty == false && settings.maskedQuery != nil,
            "Set query or query.masked, not both")
        refuse(
            .tables, when: isQuery && !(settings.tables.isEmpty && settings.tablesExclude.isEmpty),
            "A query is read in place of tables: leave out table.whitelist and table.blacklist")
        refuse(
            .tablesExclude, when: !settings.tables.isEmpty && !settings.tablesExclude.isEmpty,
            "Set table.whitelist or table.blacklist, not both")
        refuse(
            .zone, when: TimeZoneOffsets(settings.zone) == nil,
            "There is no time zone '\(settings.zone)': give a name such as Europe/Berlin or +01:00")
        for type in settings.types where !TableSearch.knows(type) {
            errors.append(
                (
                    CodingKeys.types.rawValue,
                    "PostgreSQL has no '\(type)': give some of \(TableSearch.typeNames)"
                ))
        }
        refuseMissing(settings, &errors)
        return errors
    }

    private static func refuseMissing(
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
