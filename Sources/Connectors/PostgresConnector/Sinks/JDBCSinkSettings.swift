import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import KafkaText

/// The config of Confluent's and Aiven's JDBC sink connectors.
struct JDBCSinkSettings: TableSinkSettings {
    enum InsertMode: String, CaseIterable, Sendable { case insert, upsert, update, multi }
    enum KeyMode: String, CaseIterable, Sendable {
        case none, kafka
        case recordKey = "record_key"
        case recordValue = "record_value"
    }
    enum DateZone: String, CaseIterable, Sendable {
        case database = "db_timezone"
        case utc
    }
    enum Precision: String, CaseIterable, Sendable { case microseconds, nanoseconds }

    var url: String
    var user: String?
    var password: HiddenText?
    var insertMode: AnyCase<InsertMode>
    var keyMode: AnyCase<KeyMode>
    var keyFields: [String]
    var table: String
    var normalizesTable: Bool
    var topicTables: [String]
    var creates: Bool
    var evolves: Bool
    var deletes: Bool
    var batch: Int
    var fields: [String]
    var stringColumn: String
    var quoting: AnyCase<IdentifierQuoting>
    var isQuoting: Bool
    var zone: String
    var dateZone: AnyCase<DateZone>
    var calendar: AnyCase<DateCalendar>
    var timestampFields: [String]
    var timestampPrecision: AnyCase<Precision>
    var replacesNullWithDefault: Bool
    var trimsErrors: Bool

    private var driverOptions = DriverOptions()
    private var toleratesErrors = false

    enum CodingKeys: String, CodingKey {
        case url = "connection.url"
        case user = "connection.user"
        case password = "connection.password"
        case insertMode = "insert.mode"
        case keyMode = "pk.mode"
        case keyFields = "pk.fields"
        case table = "table.name.format"
        case normalizesTable = "table.name.normalize"
        case topicTables = "topics.to.tables.mapping"
        case creates = "auto.create"
        case evolves = "auto.evolve"
        case deletes = "delete.enabled"
        case batch = "batch.size"
        case fields = "fields.whitelist"
        case stringColumn = "string.output.value.column.name"
        case quoting = "quote.sql.identifiers"
        case isQuoting = "sql.quote.identifiers"
        case zone = "db.timezone"
        case dateZone = "date.timezone"
        case calendar = "date.calendar.system"
        case timestampFields = "timestamp.fields.list"
        case timestampPrecision = "timestamp.precision.mode"
        case replacesNullWithDefault = "replace.null.with.default"
        case trimsErrors = "trim.sensitive.log"
    }

    mutating func take(_ config: [String: String]) {
        driverOptions = DriverOptions(config, prefixes: [JDBCConnectionKeys.driverPrefix])
        toleratesErrors = CommonKeys.toleratesErrors(config)
    }

    static let otherKeys: [PluginKey] =
        JDBCConnectionKeys.all
        + ["max.retries", "retry.backoff.ms", "connection.attempts", "connection.backoff.ms"].map {
            .irrelevant($0, WriteOptions.retryRule)
        } + [
            .irrelevant("table.types", "Tables, partitioned tables and views are always written."),
            .irrelevant("mssql.use.merge.holdlock", "Applies only to SQL Server."),
        ]

    static let documentation: [SettingText] = [
        .init("connection.url", importance: .high, "jdbc:postgresql://host:port/database"),
        .init("connection.user", importance: .high, "The database user."),
        .init("connection.password", importance: .high, "The password of the database user."),
        .init(
            "insert.mode", default: "insert", allowed: AnyCase<InsertMode>.allowed,
            importance: .high,
            "The kind of statement that writes rows. Aiven's multi is the same as insert."),
        .init(
            "pk.mode", default: "none", allowed: AnyCase<KeyMode>.allowed, importance: .high,
            "The source of the primary key: none, the Kafka coordinates, the record key or the "
                + "record value."
        ),
        .init(
            "pk.fields", default: "",
            "The primary key columns. Empty means all fields of the record key or value."),
        .init(
            "table.name.format", default: "${topic}", allowed: .nonEmptyString,
            "The destination table name. ${topic} is replaced with the record's topic."),
        .init(
            "table.name.normalize", default: "false",
            "Whether to replace all but ASCII letters and digits in table names with underscores."),
        .init(
            "topics.to.tables.mapping", default: "",
            "The table of each topic, as topic:table pairs. Overrides table.name.format."),
        .init("auto.create", default: "false", "Whether to create missing tables."),
        .init("auto.evolve", default: "false", "Whether to add missing columns."),
        .init(
            "delete.enabled", default: "false",
            "Whether a record with a null value (a tombstone) deletes the row."),
        .init(
            "batch.size", default: "3000", allowed: .atLeast(0),
            "The maximum number of rows sent to the server at a time."),
        .init(
            "fields.whitelist", default: "",
            "The fields of the record value to write. Empty means all fields."),
        .init(
            "string.output.value.column.name", default: "record_value", allowed: .nonEmptyString,
            "The column for record values that are strings, in Confluent's connector."),
        .init(
            "quote.sql.identifiers", default: "always", allowed: AnyCase<IdentifierQuoting>.allowed,
            "With never, table and column names are folded to lowercase, as unquoted names are."),
        .init(
            "sql.quote.identifiers", default: "true",
            "An alias of quote.sql.identifiers, as in Aiven's connector."),
        .init(
            "db.timezone", default: "UTC", "The time zone of timestamp columns without a time zone."
        ),
        .init(
            "date.timezone", default: "DB_TIMEZONE", allowed: AnyCase<DateZone>.allowed,
            "The time zone of date values."),
        .init(
            "date.calendar.system", default: "PROLEPTIC_GREGORIAN",
            allowed: AnyCase<DateCalendar>.allowed,
            "With LEGACY, dates before 15 October 1582 are written in the Julian calendar."),
        .init(
            "timestamp.fields.list", default: "",
            "The int64 or string fields that hold a time since the epoch, to write as timestamps."),
        .init(
            "timestamp.precision.mode", default: "microseconds",
            allowed: AnyCase<Precision>.allowed,
            "The unit of the fields in timestamp.fields.list."),
        .init(
            "replace.null.with.default", default: "true",
            "Whether a null field is written as its schema's default value."),
        .init(
            "trim.sensitive.log", default: "false",
            "Whether errors omit the server's detail, which can quote whole rows."),
    ]

    static var connectionKeys: PostgresAddress.Keys { .init() }

    func address() throws(JDBCError) -> PostgresAddress {
        var address = try PostgresAddress(
            jdbc: url, user: user, password: password.map { Secret($0.text) },
            options: driverOptions)
        if trimsErrors { address.reportsErrorDetail = false }
        return address
    }

    func writeOptions() -> WriteOptions {
        WriteOptions(
            creation: (creates, "auto.create=true"), evolution: (evolves, "auto.evolve=true"),
            batchSize: max(1, batch), toleratesErrors: toleratesErrors)
    }

    static func check(_ settings: JDBCSinkSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func reject(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        let insertMode = settings.insertMode.value
        let keyMode = settings.keyMode.value
        reject(
            .keyFields, when: keyMode == .kafka && ![0, 3].contains(settings.keyFields.count),
            "pk.fields must name three columns with pk.mode=kafka: topic, partition, offset")
        reject(
            .deletes, when: settings.deletes && keyMode != .recordKey,
            "delete.enabled=true requires pk.mode=record_key, because a tombstone has only a key")
        reject(
            .keyMode, when: [.upsert, .update].contains(insertMode) && keyMode == .none,
            "insert.mode=\(insertMode.rawValue) requires a primary key; set pk.mode")
        return errors
    }
}
