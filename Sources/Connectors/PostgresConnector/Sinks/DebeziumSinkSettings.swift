import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import KafkaText

/// The config of Debezium's JDBC sink connector.
struct DebeziumSinkSettings: TableSinkSettings {
    enum InsertMode: String, CaseIterable, Sendable { case insert, upsert, update }
    enum KeyMode: String, CaseIterable, Sendable {
        case none, kafka
        case recordKey = "record_key"
        case recordValue = "record_value"
        case recordHeader = "record_header"
    }
    enum Evolution: String, CaseIterable, Sendable {
        case none, basic
        case validateOnly = "validate-only"
    }
    enum TableNaming: String, CaseIterable, Codable, Sendable {
        case standard = "io.debezium.sink.naming.DefaultCollectionNamingStrategy"
        case formerStandard = "io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy"
        case passthrough = "io.debezium.sink.naming.PassthroughCollectionNamingStrategy"
    }

    var url: String
    var user: String?
    var password: HiddenText?
    var insertMode: AnyCase<InsertMode>
    var keyMode: AnyCase<KeyMode>
    var keyFields: [String]
    var deletes: Bool
    var truncates: Bool
    var evolution: AnyCase<Evolution>
    var table: String
    var tableNaming: TableNaming
    var isQuoting: Bool
    var fields: [String]
    var fieldsExclude: [String]
    var zone: String
    var postgisSchema: String
    var batch: Int
    var reduces: Bool
    var cloudEventsPattern: String

    private var toleratesErrors = false
    private var topics: [String] = []

    enum CodingKeys: String, CodingKey {
        case url = "connection.url"
        case user = "connection.username"
        case password = "connection.password"
        case insertMode = "insert.mode"
        case keyMode = "primary.key.mode"
        case keyFields = "primary.key.fields"
        case deletes = "delete.enabled"
        case truncates = "truncate.enabled"
        case evolution = "schema.evolution"
        case table = "collection.name.format"
        case tableNaming = "collection.naming.strategy"
        case isQuoting = "quote.identifiers"
        case fields = "field.include.list"
        case fieldsExclude = "field.exclude.list"
        case zone = "use.time.zone"
        case postgisSchema = "dialect.postgres.postgis.schema"
        case batch = "batch.size"
        case reduces = "use.reduction.buffer"
        case cloudEventsPattern = "cloud.events.schema.name.pattern"
    }

    mutating func take(_ config: [String: String]) {
        toleratesErrors = CommonKeys.toleratesErrors(config)
        topics = CommonKeys.topics.verbatim(in: config).splitScalars(separator: ",")
            .map { String($0).javaTrimmed }.filter { !$0.isEmpty }
    }

    private static let irrelevantKeys: KeyValuePairs<String, [String]> = [
        WriteOptions.retryRule: [
            "flush.max.retries", "flush.retry.delay.ms", "connection.restart.on.errors",
        ],
        "Each task has one connection, and no pool.": [
            "connection.provider", "connection.pool.min_size", "connection.pool.max_size",
            "connection.pool.acquire_increment", "connection.pool.timeout", "hibernate.c3p0.*",
            "hibernate.agroal.*",
        ],
        "Tunes Hibernate's batching or logging.": [
            "hibernate.jdbc.batch_size", "hibernate.order_inserts", "hibernate.order_updates",
            "hibernate.show_sql", "hibernate.format_sql", "hibernate.generate_statistics",
        ],
        "Applies only to another database.": [
            "dialect.sqlserver.identity.insert", "dialect.starrocks.catalog.name",
        ],
        "Rows are always pipelined, with the same result.": [
            "dialect.postgres.unnest.insert.enabled"
        ],
        "Applies only with enable.sces=true.": ["keyed.message.batch.mode"],
        "Debezium's connector does not read it either.": [
            "collection.table.format", "hibernate.hbm2ddl.auto",
        ],
    ]

    static let otherKeys: [PluginKey] =
        irrelevantKeys.flatMap { reason, names in names.map { PluginKey.irrelevant($0, reason) } }
        + [
            .unsupported(
                "column.naming.strategy",
                accepts: [
                    "io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy",
                    "io.debezium.sink.naming.DefaultColumnNamingStrategy",
                ], instead: "Rename fields with the ReplaceField transform"),
            .unsupported("enable.sces", accepts: ["false"], instead: "Use use.reduction.buffer"),
            .unsupported(
                "hibernate.dialect", accepts: ["org.hibernate.dialect.PostgreSQLDialect"],
                instead: "For other databases, see docs/guides/java-connectors.md"),
            .unsupported("hibernate.agroal.initialSQL", instead: "Use options in connection.url"),
            .unsupported("hibernate.*", instead: "Set driver options in connection.url"),
        ]

    static let documentation: [SettingText] = [
        .init("connection.url", importance: .high, "jdbc:postgresql://host:port/database"),
        .init("connection.username", importance: .high, "The database user."),
        .init("connection.password", importance: .high, "The password of the database user."),
        .init(
            "insert.mode", default: "insert", allowed: AnyCase<InsertMode>.allowed,
            importance: .high, "The kind of statement that writes rows."),
        .init(
            "primary.key.mode", default: "none", allowed: AnyCase<KeyMode>.allowed,
            importance: .high,
            "The source of the primary key: none, the Kafka coordinates, or the record's key, "
                + "value or headers."
        ),
        .init(
            "primary.key.fields", default: "",
            "The fields of the record key or value that form the primary key. Empty means all."),
        .init(
            "delete.enabled", default: "false",
            "Whether delete events and tombstones delete the row. Otherwise they are ignored."),
        .init(
            "truncate.enabled", default: "false",
            "Whether truncate events empty the table. Otherwise they are ignored."),
        .init(
            "schema.evolution", default: "none", allowed: AnyCase<Evolution>.allowed,
            importance: .high,
            "With basic, missing tables and columns are created. With validate-only, a task "
                + "checks at its start that the tables exist."
        ),
        .init(
            "collection.name.format", default: "${topic}", allowed: .nonEmptyString,
            olderNames: ["table.name.format"],
            "The destination table name. ${topic} is replaced with the record's topic, and "
                + "${source.table} or the like with a field of the event's source block."
        ),
        .init(
            "collection.naming.strategy", default: TableNaming.standard.rawValue,
            olderNames: ["table.naming.strategy"],
            "The default strategy replaces the periods in a topic with underscores, and the "
                + "passthrough strategy keeps them."
        ),
        .init(
            "quote.identifiers", default: "false",
            "Whether table and column names keep their case. Otherwise they are in lowercase."),
        .init(
            "field.include.list", default: "",
            "The fields to write, each as field or topic:field. Empty means all fields."),
        .init(
            "field.exclude.list", default: "", "The fields to omit, each as field or topic:field."),
        .init(
            "use.time.zone", default: "UTC", olderNames: ["database.time_zone"],
            "The time zone of timestamps without one. Times that it skips are moved forward."),
        .init(
            "dialect.postgres.postgis.schema", default: "public", allowed: .nonEmptyString,
            "The schema in which PostGIS is installed."),
        .init(
            "batch.size", default: "500", allowed: .atLeast(0),
            "The maximum number of rows sent to the server at a time."),
        .init(
            "use.reduction.buffer", default: "false",
            "Whether only the last row for each primary key in a transaction is written."),
        .init(
            "cloud.events.schema.name.pattern", default: #".*CloudEvents\.Envelope$"#,
            "The pattern of the schema names of CloudEvents, whose data field holds the event."),
    ]

    static var connectionKeys: PostgresAddress.Keys { .init(user: CodingKeys.user.rawValue) }

    func address() throws(JDBCError) -> PostgresAddress {
        try PostgresAddress(
            jdbc: url, user: user, password: password.map { Secret($0.text) },
            userKey: CodingKeys.user.rawValue)
    }

    /// Whether the table name depends on the source block of a change event.
    var hasSourcePlaceholders: Bool { tableNaming != .passthrough && table.contains("${source.") }

    /// Returns `collection.name.format` with the topic substituted.
    func tableFormat(for topic: String) -> String {
        table.replacing(
            "${topic}", with: tableNaming == .passthrough ? topic : topic.replacing(".", with: "_"))
    }

    func writeOptions() throws(JDBCError) -> WriteOptions {
        let evolves = (isEnabled: evolution.value == .basic, setting: "schema.evolution=basic")
        var options = WriteOptions(
            creation: evolves, evolution: evolves, batchSize: max(1, batch),
            toleratesErrors: toleratesErrors, addsCaseVariants: true, overridesIdentity: true,
            keepsLastOfKey: reduces)
        let names = IdentifierRules(isQuoting: isQuoting)
        do throws(DataError) {
            let fixed = try names.table(table)
            guard evolution.value == .validateOnly else { return options }
            if !table.contains("${topic}") { options.requiredTables = [fixed] }
            for topic in topics {
                options.requiredTables.append(try names.table(tableFormat(for: topic)))
            }
        } catch { throw JDBCError(error.description, key: CodingKeys.table.rawValue) }
        return options
    }

    static func check(_ settings: DebeziumSinkSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func reject(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        let insertMode = settings.insertMode.value
        let keyMode = settings.keyMode.value
        reject(
            .deletes, when: settings.deletes && (keyMode == .none || keyMode == .kafka),
            "delete.enabled=true requires primary.key.mode=record_key, record_value or "
                + "record_header")
        reject(
            .keyMode, when: insertMode != .insert && keyMode == .none,
            "insert.mode=\(insertMode.rawValue) requires a primary key; set primary.key.mode")
        reject(
            .fieldsExclude, when: !settings.fields.isEmpty && !settings.fieldsExclude.isEmpty,
            "Set field.include.list or field.exclude.list, not both")
        reject(
            .evolution,
            when: settings.evolution.value == .validateOnly && settings.hasSourcePlaceholders,
            "schema.evolution=validate-only cannot check tables whose names depend on the events; "
                + "use none")
        return errors
    }
}
