import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import MartletConnect

/// The config of Debezium's connector for PostgreSQL.
struct PostgresSourceSettings: ConnectorSettings {
    /// `publication.autocreate.mode`
    enum Publications: String, CaseIterable, Sendable {
        case allTables = "all_tables"
        case filtered, disabled
        case noTables = "no_tables"
    }

    /// `offset.mismatch.strategy`
    private enum Mismatches: String, CaseIterable {
        case noValidation = "no_validation"
        case trustOffset = "trust_offset"
        case trustSlot = "trust_slot"
        case trustGreater = "trust_greater_lsn"
    }

    /// `snapshot.locking.mode`
    private enum Locks: String, CaseIterable { case none, shared }

    var host: String
    var port: Int
    var user: String
    var password: HiddenText?
    var database: String
    var encryption: PostgresAddress.Encryption
    var rootCertificate: String?
    var certificate: String?
    var certificateKey: String?
    var initialStatements: String?
    var slot: String
    var slotRetries: Int
    var slotRetryDelayMs: Int
    var dropsSlot: Bool
    var failsOver: Bool
    var publication: String
    var publishesViaRoot: Bool
    var publicationCheckMs: Int
    var tableCheckMs: Int

    /// The settings that other databases share.
    private(set) var capture = Self.defaultCapture
    private(set) var types = TypeOptions()
    private(set) var publications = Publications.allTables
    /// Whether streaming continues from a slot that is ahead of the stored offset.
    private(set) var trustsSlot = false
    /// Whether the initial snapshot blocks schema changes of its tables.
    private(set) var locksTables = false
    private(set) var eventFailures = EventFailures.fail
    private(set) var messagePrefixes = NameFilter.all
    private(set) var replicaIdentities = ReplicaIdentityRules()
    private var driverOptions = DriverOptions()
    private var errors: [(key: String, error: String)] = []

    private static let defaultCapture = CaptureSettings([:], .postgres)
    private static let driverPrefixes = ["database.", "driver."]

    enum CodingKeys: String, CodingKey {
        case host = "database.hostname"
        case port = "database.port"
        case user = "database.user"
        case password = "database.password"
        case database = "database.dbname"
        case encryption = "database.sslmode"
        case rootCertificate = "database.sslrootcert"
        case certificate = "database.sslcert"
        case certificateKey = "database.sslkey"
        case initialStatements = "database.initial.statements"
        case slot = "slot.name"
        case slotRetries = "slot.max.retries"
        case slotRetryDelayMs = "slot.retry.delay.ms"
        case dropsSlot = "slot.drop.on.stop"
        case failsOver = "slot.failover"
        case publication = "publication.name"
        case publishesViaRoot = "publish.via.partition.root"
        case publicationCheckMs = "martlet.publication.check.interval.ms"
        case tableCheckMs = "martlet.table.check.interval.ms"
    }

    mutating func take(_ config: [String: String]) {
        capture = CaptureSettings(config, .postgres)
        var values = PluginConfig(collectingErrors: config, Self.postgresKeys)
        types = TypeOptions(&values, capture.modes)
        publications = values[Self.publicationAutocreateModeKey]
        let mismatches = values[Self.offsetMismatchStrategyKey]
        trustsSlot = mismatches == .trustSlot || mismatches == .trustGreater
        locksTables = values[Self.snapshotLockingModeKey] == .shared
        eventFailures = values[Self.eventFailuresKey]
        messagePrefixes = values.filter((Self.includedPrefixesKey, Self.excludedPrefixesKey))
        replicaIdentities = ReplicaIdentityRules(&values)
        driverOptions = DriverOptions(config, prefixes: Self.driverPrefixes)
        errors = values.errors
    }

    /// Returns the keys whose values cannot be applied, each with its error.
    static func check(_ settings: PostgresSourceSettings) -> [(key: String, error: String)] {
        var errors = settings.capture.errors + settings.errors
        let isName = settings.slot.utf8.allSatisfy {
            (97...122).contains($0) || (48...57).contains($0) || $0 == 95
        }
        if !isName || settings.slot.isEmpty {
            let reason = "A slot name can contain only a-z, 0-9 and _, got '\(settings.slot)'"
            errors.append((CodingKeys.slot.rawValue, reason))
        }
        do { _ = try settings.address() } catch { errors.append(error.validationError) }
        return errors
    }

    /// - Throws: `JDBCError` for an unsupported or invalid driver option.
    func address() throws(JDBCError) -> PostgresAddress {
        var address = PostgresAddress(
            host: host, port: port, database: database, user: user,
            password: password.map { Secret($0.text) }, encryption: encryption,
            rootCertificate: rootCertificate,
            certificate: certificate?.isEmpty == true ? nil : certificate,
            key: certificateKey?.isEmpty == true ? nil : certificateKey)
        // Only unescape `;;`: the server splits the text into statements itself.
        address.initialStatements = initialStatements?.replacing(";;", with: ";")
        try driverOptions.apply(to: &address)
        return address
    }

    // MARK: Keys

    static let otherKeys =
        CaptureKeys.all(.postgres) + postgresKeys + keysWithoutEffect
        + DriverOptions.keys(
            prefix: "database.",
            except: ["user", "password", "sslmode", "sslrootcert", "sslcert", "sslkey"])
        + DriverOptions.keys(prefix: "driver.")

    static let documentation: [SettingText] = [
        .init(
            "database.hostname", importance: .high,
            "The host name or IP address of the PostgreSQL server."),
        .init(
            "database.port", default: "5432", allowed: .between(1, 65_535),
            "The port of the PostgreSQL server."),
        .init(
            "database.user", importance: .high,
            "The database user, which needs the REPLICATION attribute and read access to the "
                + "captured tables."
        ),
        .init("database.password", importance: .high, "The password of the database user."),
        .init("database.dbname", importance: .high, "The database to capture changes from."),
        .init(
            "database.sslmode", default: "prefer",
            "The TLS mode, with the same values as libpq's sslmode."),
        .init("database.sslrootcert", "The PEM file with the trusted CA certificates."),
        .init("database.sslcert", "The PEM file with the client certificate."),
        .init("database.sslkey", "The PEM, DER or PKCS12 file with the client's private key."),
        .init(
            "database.initial.statements",
            "Statements to run on each new connection, separated by ; (write ;; for a literal one)."
        ),
        .init(
            "slot.name", default: "debezium",
            "The name of the replication slot to stream changes from."),
        .init(
            "slot.max.retries", default: "6", allowed: .between(0, 2_147_483_647),
            "The number of retry delays (slot.retry.delay.ms) for which another client may consume "
                + "the slot before the task fails."
        ),
        .init(
            "slot.retry.delay.ms", default: "10000", allowed: .between(0, 2_147_483_647),
            "The length in milliseconds of each delay that slot.max.retries counts."),
        .init(
            "slot.drop.on.stop", default: "false",
            "Whether to drop the slot when the task stops. The next start then needs a new "
                + "snapshot, so use it only for tests."
        ),
        .init(
            "slot.failover", default: "false",
            "Whether to create a failover slot, which is synchronized to standby servers. Requires "
                + "PostgreSQL 17 or later."
        ),
        .init(
            "publication.name", default: "dbz_publication",
            "The name of the publication to stream changes from."),
        .init(
            "publish.via.partition.root", default: "false",
            "Whether a new publication sends changes of partitions under the root table's name."),
        .init(
            "martlet.publication.check.interval.ms", default: "10000", allowed: .atLeast(0),
            "The interval in milliseconds between checks for tables that are missing from the "
                + "publication; 0 checks only at startup."
        ),
        .init(
            "martlet.table.check.interval.ms", default: "5000", allowed: .between(200, 86_400_000),
            "The interval in milliseconds between checks of the definitions of copied tables."),
    ]

    private static let publicationAutocreateModeKey = TypedKey(
        "publication.autocreate.mode", .choice(Publications.self), default: .allTables,
        "How to create a missing publication: for all tables, for the captured tables only "
            + "(filtered), empty (no_tables), or not at all (disabled).")
    private static let offsetMismatchStrategyKey = TypedKey(
        "offset.mismatch.strategy", .choice(Mismatches.self), default: .noValidation,
        "If the slot is ahead of the stored offset, trust_slot and trust_greater_lsn skip "
            + "the missing changes; no_validation and trust_offset fail the task.")
    private static let snapshotLockingModeKey = TypedKey(
        "snapshot.locking.mode", .choice(Locks.self), default: .none,
        "Whether the initial snapshot blocks schema changes of all its tables from the "
            + "start (shared).")
    private static let eventFailuresKey = TypedKey(
        "event.processing.failure.handling.mode", .choice(EventFailures.self), default: .fail,
        "Whether a row that cannot be converted to a record fails the task, or is skipped "
            + "with or without a warning.")
    private static let includedPrefixesKey = TypedKey(
        "message.prefix.include.list", .list, default: [],
        "Regular expressions for the prefixes of logical decoding messages to capture.")
    private static let excludedPrefixesKey = TypedKey(
        "message.prefix.exclude.list", .list, default: [],
        "Regular expressions for the prefixes of logical decoding messages to skip.")

    private static let postgresKeys: [PluginKey] =
        TypeOptions.keys + [
            publicationAutocreateModeKey.untyped, offsetMismatchStrategyKey.untyped,
            snapshotLockingModeKey.untyped, eventFailuresKey.untyped, includedPrefixesKey.untyped,
            excludedPrefixesKey.untyped, ReplicaIdentityRules.key.untyped,
        ]

    private static let keysWithoutEffect: [PluginKey] = [
        .unsupported("slot.stream.params", instead: "Select tables with table.include.list"),
        .unsupported(
            "lsn.flush.mode", accepts: ["connector", "connector_and_driver"],
            instead: "Use a second slot to retain WAL"),
        .unsupported(
            "flush.lsn.source", accepts: ["true"], instead: "Use a second slot to retain WAL"),
        .unsupported(
            "read.only", accepts: ["false"],
            instead: "Remove the key: only incremental snapshots write, to the signal table"),
        .unsupported(
            "xmin.fetch.interval.ms", accepts: ["0"],
            instead: "Read catalog_xmin from pg_replication_slots"),
        .unsupported(
            "money.fraction.digits", accepts: ["2"], instead: "Convert the column to numeric"),
        .unsupported(
            "internal.slot.seek.to.known.offset.on.start", accepts: ["false"],
            instead: "Use offset.mismatch.strategy"),
        .irrelevant("plugin.name", "The WAL is always decoded with pgoutput."),
        .irrelevant("schema.refresh.mode", "pgoutput announces each change of a table's columns."),
        .irrelevant("status.update.interval.ms", "The slot is updated every second."),
        .irrelevant("lsn.flush.timeout.*", "Updates of the slot do not block."),
        .irrelevant("internal.create.slot.command.timeout", "Statements have no timeout."),
        .irrelevant("snapshot.isolation.mode", "Snapshots always see one consistent state."),
        .irrelevant("snapshot.locking.mode.custom.name", "Custom locking modes are rejected."),
        .irrelevant("table.ignore.builtin", "PostgreSQL does not publish system tables."),
        .irrelevant("include.schema.changes", "PostgreSQL does not log DDL statements."),
        .irrelevant(
            "include.schema.comments", "Debezium reads no comments from PostgreSQL either."),
    ]
}
