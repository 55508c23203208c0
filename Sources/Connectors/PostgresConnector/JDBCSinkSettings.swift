import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import MartletConnect

/// The config of the JDBC sink connectors.
struct JDBCSinkSettings: ConnectorSettings {
    enum Inserts: String, CaseIterable, Codable, Sendable { case insert, upsert, update }
    enum Keys: String, CaseIterable, Codable, Sendable {
        case none, kafka
        case recordKey = "record_key"
        case recordValue = "record_value"
    }

    var url: String
    var user: String?
    var password: HiddenText?
    var inserts: Inserts
    var keys: Keys
    var keyFields: [String]
    var table: String
    var creates: Bool
    var evolves: Bool
    var deletes: Bool
    var batch: Int
    var fields: [String]
    var quoting: String
    var isQuoting: Bool
    var zoneName: String
    var dateZoneName: String
    var replacesNullWithDefault: Bool
    var trimsErrors: Bool

    private var driverOptions = DriverOptions()
    private var unsupportedKeyErrors: [(key: String, error: String)] = []

    enum CodingKeys: String, CodingKey {
        case url = "connection.url"
        case user = "connection.user"
        case password = "connection.password"
        case inserts = "insert.mode"
        case keys = "pk.mode"
        case keyFields = "pk.fields"
        case table = "table.name.format"
        case creates = "auto.create"
        case evolves = "auto.evolve"
        case deletes = "delete.enabled"
        case batch = "batch.size"
        case fields = "fields.whitelist"
        case quoting = "quote.sql.identifiers"
        case isQuoting = "sql.quote.identifiers"
        case zoneName = "db.timezone"
        case dateZoneName = "date.timezone"
        case replacesNullWithDefault = "replace.null.with.default"
        case trimsErrors = "trim.sensitive.log"
    }

    private static let unsupported: [UnsupportedKey] =
        JDBCConnectionKeys.unsupported + [
            .init(
                "timestamp.fields.list", "Use the TimestampConverter transform"),
            .init("topics.to.tables.mapping", "Rename topics with the RegexRouter transform"),
            .init(
                "table.name.normalize", accepts: ["false"],
                "Rename topics with the RegexRouter transform"),
        ]

    mutating func take(_ config: [String: String]) {
        quoting = quoting.lowercased()
        driverOptions = DriverOptions(config, prefixes: [JDBCConnectionKeys.driverPrefix])
        unsupportedKeyErrors = Self.unsupported.errors(in: config)
    }

    /// Keys that are accepted but ignored, because the worker handles retries, followed by keys
    /// that `take` reads.
    static let prefixes =
        [
            "max.retries", "retry.backoff.ms", "dialect.name", "connection.attempts",
            "connection.backoff.ms", "table.types",
        ] + JDBCConnectionKeys.names + unsupported.map(\.name)

    static let documentation: [SettingText] = [
        .init("connection.url", importance: .high, "jdbc:postgresql://host:port/database"),
        .init("connection.user", importance: .high, "The database user."),
        .init("connection.password", importance: .high, "The password of the database user."),
        .init(
            "insert.mode", default: "insert", importance: .high,
            "The kind of statement that writes rows: insert, upsert or update."),
        .init(
            "pk.mode", default: "none", importance: .high,
            "The source of the primary key: none, the Kafka coordinates, the record key or the "
                + "record value."
        ),
        .init(
            "pk.fields", default: "",
            "The primary key columns. With pk.mode=record_key, empty means all fields of the key."),
        .init(
            "table.name.format", default: "${topic}",
            "The destination table name. ${topic} is replaced with the record's topic."),
        .init("auto.create", default: "false", "Whether to create missing tables."),
        .init("auto.evolve", default: "false", "Whether to add missing columns."),
        .init(
            "delete.enabled", default: "false",
            "Whether a record with a null value (a tombstone) deletes the row."),
        .init(
            "batch.size", default: "3000", allowed: .atLeast(1),
            "The maximum number of rows written in one transaction."),
        .init(
            "fields.whitelist", default: "",
            "The fields of the record value to write. Empty means all fields."),
        .init(
            "quote.sql.identifiers", default: "always",
            "With never, table and column names are folded to lowercase, as unquoted names are."),
        .init(
            "sql.quote.identifiers", default: "true",
            "An alias of quote.sql.identifiers, as in Aiven's connector."),
        .init(
            "db.timezone", default: "UTC", "The time zone of timestamp columns without a time zone."
        ),
        .init(
            "date.timezone", default: "DB_TIMEZONE",
            "The time zone of date values: DB_TIMEZONE or UTC."),
        .init(
            "replace.null.with.default", default: "true",
            "Whether a null field is written as its schema's default value."),
        .init(
            "trim.sensitive.log", default: "false",
            "Whether errors omit the server's detail, which can quote whole rows."),
    ]

    /// - Throws: `JDBCError` for an invalid URL or driver option.
    func address() throws(JDBCError) -> PostgresAddress {
        var address = try PostgresAddress(
            jdbc: url, user: user, password: password.map { Secret($0.text) },
            options: driverOptions)
        if trimsErrors { address.reportsErrorDetail = false }
        return address
    }

    /// - Throws: `JDBCError` for an unknown time zone.
    func zones() throws(JDBCError) -> SQLText.Zones {
        guard let zone = TimeZoneOffsets(zoneName) else {
            throw JDBCError(
                "unknown time zone '\(zoneName)'; use a name such as Europe/Berlin or an offset "
                    + "such as +01:00",
                key: CodingKeys.zoneName.rawValue)
        }
        let dates = dateZoneName.uppercased()
        guard dates == "DB_TIMEZONE" || dates == "UTC" else {
            throw JDBCError(
                "expected DB_TIMEZONE or UTC, got '\(dateZoneName)'",
                key: CodingKeys.dateZoneName.rawValue)
        }
        return SQLText.Zones(zone: zone, appliesToDates: dates != "UTC")
    }

    /// Returns the database's name for a table or field. PostgreSQL folds the ASCII letters of
    /// unquoted names to lowercase.
    func identifier(_ name: String) -> String {
        guard quoting == "never" || !isQuoting else { return name }
        let capitals = UInt8(ascii: "A")...UInt8(ascii: "Z")
        return String(
            decoding: name.utf8.map { capitals.contains($0) ? $0 + 32 : $0 }, as: UTF8.self)
    }

    static func check(_ settings: JDBCSinkSettings) -> [(key: String, error: String)] {
        var errors = settings.unsupportedKeyErrors
        do { _ = try settings.address() } catch { errors.append(error.validationError) }
        do { _ = try settings.zones() } catch { errors.append(error.validationError) }
        if settings.quoting != "always", settings.quoting != "never" {
            let key = CodingKeys.quoting.rawValue
            errors.append((key, "\(key): expected always or never, got '\(settings.quoting)'"))
        }
        if settings.keys == .kafka, ![0, 3].contains(settings.keyFields.count) {
            errors.append(
                (
                    CodingKeys.keyFields.rawValue,
                    "pk.fields must name three columns with pk.mode=kafka: topic, partition, offset"
                ))
        }
        if settings.deletes, settings.keys != .recordKey {
            errors.append(
                (
                    CodingKeys.deletes.rawValue,
                    "delete.enabled=true requires pk.mode=record_key, because a tombstone has only "
                        + "a key"
                ))
        }
        if settings.inserts != .insert, settings.keys == .none {
            errors.append(
                (
                    CodingKeys.keys.rawValue,
                    "insert.mode=\(settings.inserts.rawValue) requires a primary key; set pk.mode"
                ))
        }
        return errors
    }
}
