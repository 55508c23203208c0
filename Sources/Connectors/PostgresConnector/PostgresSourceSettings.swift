import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import KafkaText
import MartletConnect

/// The config of Debezium's connector for PostgreSQL.
struct PostgresSourceSettings: ConnectorSettings {
    enum Snapshots: String, CaseIterable, Codable, Sendable {
        case initial, always, never
        case initialOnly = "initial_only"
        case noData = "no_data"
        case whenNeeded = "when_needed"
    }
    enum Publications: String, CaseIterable, Codable, Sendable {
        case allTables = "all_tables"
        case filtered, disabled
        case noTables = "no_tables"
    }

    enum Watermarks: String, CaseIterable, Codable, Sendable {
        case insertInsert = "insert_insert"
        case insertDelete = "insert_delete"
    }

    var host: String
    var port: Int
    var user: String
    var password: HiddenText?
    var database: String
    var encryption: PostgresAddress.Encryption
    var rootCertificate: String?
    var certificate: String?
    var certificateKey: String?
    var prefix: String
    var slot: String
    var slotRetries: Int
    var slotRetryDelayMs: Int
    var dropsSlot: Bool
    var failsOver: Bool
    var publication: String
    var publications: Publications
    var snapshots: Snapshots
    var snapshotRows: Int
    var tables: [String]
    var tablesExclude: [String]
    var schemas: [String]
    var schemasExclude: [String]
    var columns: [String]
    var columnsExclude: [String]
    var messageKeys: String?
    var tombstones: Bool
    var skipped: [String]
    var decimals: HandlingModes.Decimals
    var times: HandlingModes.Times
    var binary: HandlingModes.Binary
    var intervals: HandlingModes.Intervals
    var hstores: HandlingModes.HStores
    var placeholder: String
    var heartbeatMs: Int
    var heartbeatPrefix: String
    var heartbeatQuery: String?
    var transactions: Bool
    var transactionTopic: String
    var signals: String?
    var signalChannels: [String]
    var chunkRows: Int
    var watermarks: Watermarks
    var unknownTypes: Bool
    var delimiter: String
    var publishesViaRoot: Bool
    var publicationCheckMs: Int
    var mismatchStrategy: String
    var snapshotTables: [String]
    var overriddenTables: [String]
    var messagePrefixes: [String]
    var messagePrefixesExclude: [String]
    var skipsUnchanged: Bool
    var initialStatements: String?

    /// The custom snapshot SELECT of each table in `snapshot.select.statement.overrides`.
    private(set) var snapshotStatements: UTF8Dictionary<String> = [:]
    private(set) var masks = ColumnMaskRules()
    private var driverOptions = DriverOptions()
    private var unsupportedKeyErrors: [(key: String, error: String)] = []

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
        case prefix = "topic.prefix"
        case slot = "slot.name"
        case slotRetries = "slot.max.retries"
        case slotRetryDelayMs = "slot.retry.delay.ms"
        case dropsSlot = "slot.drop.on.stop"
        case failsOver = "slot.failover"
        case publication = "publication.name"
        case publications = "publication.autocreate.mode"
        case snapshots = "snapshot.mode"
        case snapshotRows = "snapshot.fetch.size"
        case tables = "table.include.list"
        case tablesExclude = "table.exclude.list"
        case schemas = "schema.include.list"
        case schemasExclude = "schema.exclude.list"
        case columns = "column.include.list"
        case columnsExclude = "column.exclude.list"
        case messageKeys = "message.key.columns"
        case tombstones = "tombstones.on.delete"
        case skipped = "skipped.operations"
        case decimals = "decimal.handling.mode"
        case times = "time.precision.mode"
        case binary = "binary.handling.mode"
        case intervals = "interval.handling.mode"
        case hstores = "hstore.handling.mode"
        case placeholder = "unavailable.value.placeholder"
        case heartbeatMs = "heartbeat.interval.ms"
        case heartbeatPrefix = "topic.heartbeat.prefix"
        case heartbeatQuery = "heartbeat.action.query"
        case transactions = "provide.transaction.metadata"
        case transactionTopic = "topic.transaction"
        case signals = "signal.data.collection"
        case signalChannels = "signal.enabled.channels"
        case chunkRows = "incremental.snapshot.chunk.size"
        case watermarks = "incremental.snapshot.watermarking.strategy"
        case unknownTypes = "include.unknown.datatypes"
        case delimiter = "topic.delimiter"
        case publishesViaRoot = "publish.via.partition.root"
        case publicationCheckMs = "martlet.publication.check.interval.ms"
        case mismatchStrategy = "offset.mismatch.strategy"
        case snapshotTables = "snapshot.include.collection.list"
        case overriddenTables = "snapshot.select.statement.overrides"
        case messagePrefixes = "message.prefix.include.list"
        case messagePrefixesExclude = "message.prefix.exclude.list"
        case skipsUnchanged = "skip.messages.without.change"
        case initialStatements = "database.initial.statements"
    }

    private static let driverPrefixes = ["database.", "driver."]
    private static let statementPrefix = CodingKeys.overriddenTables.rawValue + "."

    /// Keys that are accepted but ignored: the WAL is always decoded with pgoutput, and nothing is
    /// queued.
    private static let ignored = [
        "plugin.name", "status.update.interval.ms",
        "max.batch.size", "max.queue.size", "poll.interval.ms", "snapshot.max.threads",
        "snapshot.locking.mode", "xmin.fetch.interval.ms", "schema.name.adjustment.mode",
        "field.name.adjustment.mode", "extended.headers.enabled", "schema.refresh.mode",
        "signal.poll.interval.ms", "incremental.snapshot.allow.schema.changes",
    ]

    private static let unsupported: [UnsupportedKey] = [
        .init("converters", "Use column.mask.*, column.exclude.list or a transform"),
        .init("post.processors", "Use REPLICA IDENTITY FULL to capture unchanged large values"),
        .init("replica.identity.autoset.values", "Run ALTER TABLE … REPLICA IDENTITY"),
        .init("slot.stream.params", "Select tables with table.include.list"),
        .init(
            "snapshot.query.mode", accepts: ["select_all"],
            "Use snapshot.select.statement.overrides"),
        .init(
            "topic.naming.strategy", accepts: ["io.debezium.schema.SchemaTopicNamingStrategy"],
            "Rename topics with the RegexRouter transform"),
        .init(
            "lsn.flush.mode", accepts: ["connector", "connector_and_driver"],
            "Use a second slot to retain WAL"),
        .init("flush.lsn.source", accepts: ["true"], "Use a second slot to retain WAL"),
    ]

    static let prefixes: [String] =
        [ignored, unsupported.map(\.name), ColumnMaskRules.prefixes, [statementPrefix]].flatMap {
            $0
        }
        + driverPrefixes.flatMap { prefix in DriverOptions.names.map { prefix + $0 } }

    /// The keys whose values are lists of regular expressions.
    private static var patternLists: [(CodingKeys, WritableKeyPath<Self, [String]>)] {
        [
            (.tables, \.tables), (.tablesExclude, \.tablesExclude), (.schemas, \.schemas),
            (.schemasExclude, \.schemasExclude), (.columns, \.columns),
            (.columnsExclude, \.columnsExclude), (.snapshotTables, \.snapshotTables),
            (.messagePrefixes, \.messagePrefixes),
            (.messagePrefixesExclude, \.messagePrefixesExclude),
        ]
    }

    mutating func take(_ config: [String: String]) {
        skipped = skipped.map { $0.lowercased() }
        for (key, path) in Self.patternLists {
            // Split the raw value again, because the config decoder also splits at escaped commas.
            let text = config[key.rawValue] ?? self[keyPath: path].joined(separator: ",")
            self[keyPath: path] = NamePattern.list(text)
        }
        masks = ColumnMaskRules(config)
        driverOptions = DriverOptions(config, prefixes: Self.driverPrefixes)
        unsupportedKeyErrors = Self.unsupported.errors(in: config)
        if signalTable != nil {
            let readOnly = UnsupportedKey(
                "read.only", accepts: ["false"], "Incremental snapshots write to the signal table")
            unsupportedKeyErrors += [readOnly].errors(in: config)
        }
        for table in overriddenTables {
            guard var statement = config[Self.statementPrefix + table]?.javaTrimmed else {
                continue
            }
            if statement.hasSuffix(";") { statement.removeLast() }
            if !statement.isEmpty { snapshotStatements[table] = statement }
        }
    }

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
        .init("database.sslkey", "The PEM file with the client's private key."),
        .init(
            "topic.prefix", allowed: .nonEmptyString, importance: .high,
            olderNames: ["database.server.name"],
            "The prefix of all topic names. It also identifies the stored offsets, so do not "
                + "change it."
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
            "Not supported. Drop the slot with pg_drop_replication_slot when it is no longer "
                + "needed."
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
            "publication.autocreate.mode", default: "all_tables",
            "How to create a missing publication: for all tables, for the captured tables only "
                + "(filtered), or not at all (disabled)."
        ),
        .init("snapshot.mode", default: "initial", "When to take a snapshot of the existing rows."),
        .init(
            "snapshot.fetch.size", default: "10240", allowed: .atLeast(1),
            "The number of rows to fetch in one batch during a snapshot."),
        .init(
            "table.include.list", default: "", olderNames: ["table.whitelist"],
            "Regular expressions for the tables to capture, matched against schema.table."),
        .init(
            "table.exclude.list", default: "", olderNames: ["table.blacklist"],
            "Regular expressions for the tables to exclude, matched against schema.table."),
        .init(
            "schema.include.list", default: "", olderNames: ["schema.whitelist"],
            "Regular expressions for the schemas to capture."),
        .init(
            "schema.exclude.list", default: "", olderNames: ["schema.blacklist"],
            "Regular expressions for the schemas to exclude."),
        .init(
            "column.include.list", default: "", olderNames: ["column.whitelist"],
            "Regular expressions for the columns to capture, matched against schema.table.column."),
        .init(
            "column.exclude.list", default: "", olderNames: ["column.blacklist"],
            "Regular expressions for the columns to exclude, matched against schema.table.column."),
        .init(
            "message.key.columns",
            "The columns to use as the record key instead of the primary key, as "
                + "table:column,column;…"
        ),
        .init(
            "tombstones.on.delete", default: "true",
            "Whether a delete event is followed by a tombstone."),
        .init(
            "skipped.operations", default: "t",
            "The operations to skip: c (insert), u (update), d (delete), t (truncate), or none."),
        .init(
            "decimal.handling.mode", default: "precise",
            "The representation of NUMERIC and DECIMAL values in change events."),
        .init(
            "time.precision.mode", default: "adaptive",
            "The representation of dates and times in change events."),
        .init(
            "binary.handling.mode", default: "bytes",
            "The representation of BYTEA values in change events."),
        .init(
            "interval.handling.mode", default: "numeric",
            "The representation of INTERVAL values in change events."),
        .init(
            "hstore.handling.mode", default: "json",
            "The representation of HSTORE values in change events."),
        .init(
            "unavailable.value.placeholder", default: "__debezium_unavailable_value",
            "The placeholder for a TOASTed value that an update did not change."),
        .init(
            "heartbeat.interval.ms", default: "0", allowed: .atLeast(0),
            "The interval in milliseconds between heartbeat records; 0 disables them."),
        .init(
            "topic.heartbeat.prefix", default: "__debezium-heartbeat",
            "The prefix of the heartbeat topic's name."),
        .init("heartbeat.action.query", "An SQL statement to run with each heartbeat."),
        .init(
            "provide.transaction.metadata", default: "false",
            "Whether to add transaction metadata to change events, and write BEGIN and END events "
                + "to the transaction topic."
        ),
        .init(
            "topic.transaction", default: "transaction",
            "The name of the transaction topic, which is appended to topic.prefix."),
        .init(
            "signal.data.collection",
            "The signal table, as schema.table. It must have the columns id, type and data."),
        .init(
            "signal.enabled.channels", default: "source",
            "The signal channels. Only source, the signal table, is supported."),
        .init(
            "incremental.snapshot.chunk.size", default: "1024", allowed: .atLeast(1),
            "The number of rows in each chunk of an incremental snapshot."),
        .init(
            "incremental.snapshot.watermarking.strategy", default: "insert_insert",
            "Whether a snapshot chunk's window is closed by inserting a second watermark row or by "
                + "deleting the first."
        ),
        .init(
            "include.unknown.datatypes", default: "false",
            "Not supported. Columns of unknown types are omitted from change events."),
        .init(
            "topic.delimiter", default: ".",
            "The delimiter between the prefix, schema and table in topic names."),
        .init(
            "publish.via.partition.root", default: "false",
            "Whether a new publication sends changes of partitions under the root table's name."),
        .init(
            "martlet.publication.check.interval.ms", default: "10000", allowed: .atLeast(0),
            "The interval in milliseconds between checks for tables that are missing from the "
                + "publication; 0 checks only at startup."
        ),
        .init(
            "offset.mismatch.strategy", default: "no_validation",
            "If the slot is ahead of the stored offset, trust_slot and trust_greater_lsn skip the "
                + "missing changes; no_validation and trust_offset fail the task."),
        .init(
            "snapshot.include.collection.list", default: "",
            "Regular expressions for the captured tables to include in the initial snapshot. Empty "
                + "means all."
        ),
        .init(
            "snapshot.select.statement.overrides", default: "",
            "The tables whose snapshot uses a custom SELECT, given in "
                + "snapshot.select.statement.overrides.SCHEMA.TABLE."
        ),
        .init(
            "message.prefix.include.list", default: "",
            "Regular expressions for the prefixes of logical decoding messages to capture."),
        .init(
            "message.prefix.exclude.list", default: "",
            "Regular expressions for the prefixes of logical decoding messages to skip."),
        .init(
            "skip.messages.without.change", default: "false",
            "Whether to skip updates that change no captured column; needs REPLICA IDENTITY FULL."),
        .init(
            "database.initial.statements",
            "Statements to run on each new connection, separated by ; (write ;; for a literal one)."
        ),
    ]
}

extension PostgresSourceSettings {
    static func check(_ settings: PostgresSourceSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func reject(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        reject(
            .signals, when: settings.signalTable.map { $0.schema.isEmpty } ?? false,
            "Expected schema.table, such as public.debezium_signal, got '\(settings.signals ?? "")'"
        )
        reject(
            .signalChannels, when: settings.signalChannels != ["source"],
            "Only the source channel (the table in signal.data.collection) is supported")
        reject(
            .unknownTypes, when: settings.unknownTypes,
            "Capturing columns of unknown types is not supported; set it to false")
        reject(
            .hstores, when: settings.hstores == .map,
            "Only json is supported, which represents hstore values as JSON strings")
        reject(
            .dropsSlot, when: settings.dropsSlot,
            "Dropping the slot on stop is not supported, because a restart would lose changes; "
                + "drop it with pg_drop_replication_slot"
        )
        let isName = settings.slot.utf8.allSatisfy {
            (97...122).contains($0) || (48...57).contains($0) || $0 == 95
        }
        reject(
            .slot, when: !isName || settings.slot.isEmpty,
            "A slot name can contain only a-z, 0-9 and _, got '\(settings.slot)'")
        reject(
            .mismatchStrategy,
            when: mismatchStrategies[settings.mismatchStrategy.lowercased()] == nil,
            "offset.mismatch.strategy: expected one of "
                + "\(mismatchStrategies.keys.sorted().joined(separator: ", ")), got "
                + "'\(settings.mismatchStrategy)'")
        do { _ = try settings.address() } catch { errors.append(error.validationError) }
        return errors + settings.filterErrors + settings.masks.errors
            + settings.unsupportedKeyErrors
    }

    /// Errors in the keys that select tables, columns, rows and operations.
    private var filterErrors: [(key: String, error: String)] {
        var lists = Self.patternLists.map { ($0.0, self[keyPath: $0.1]) }
        lists.append((.messageKeys, messageKeyEntries.flatMap { [$0.table] + $0.columns }))
        var errors = lists.flatMap { NamePattern.errors(in: $1, key: $0.rawValue) }
        func reject(_ key: CodingKeys, _ reason: String) {
            errors.append((key.rawValue, "\(key.rawValue): \(reason)"))
        }
        for entry in messageKeyEntries where entry.columns.isEmpty {
            reject(.messageKeys, "expected table:column,column, got '\(entry.table)'")
        }
        for operation in skipped where !["c", "u", "d", "t", "m", "r", "none"].contains(operation) {
            reject(.skipped, "expected c, u, d, t or none, got '\(operation)'")
        }
        for table in overriddenTables {
            if TableName(table).schema.isEmpty {
                reject(.overriddenTables, "expected schema.table, got '\(table)'")
            } else if snapshotStatements[table] == nil {
                reject(.overriddenTables, "set \(Self.statementPrefix + table) to a SELECT")
            }
        }
        return errors
    }

    /// For each `offset.mismatch.strategy`, whether it accepts a slot that is ahead of the offset.
    private static let mismatchStrategies = [
        "no_validation": false, "trust_offset": false, "trust_slot": true,
        "trust_greater_lsn": true,
    ]

    /// Whether streaming continues from a slot that is ahead of the stored offset.
    var trustsSlot: Bool { Self.mismatchStrategies[mismatchStrategy.lowercased()] ?? false }

    /// - Throws: `JDBCError` for an unsupported or invalid driver option.
    func address() throws(JDBCError) -> PostgresAddress {
        var address = PostgresAddress(
            host: host, port: port, database: database, user: user,
            password: password.map { Secret($0.text) }, encryption: encryption,
            rootCertificate: rootCertificate, certificate: certificate, key: certificateKey)
        // Only unescape `;;`: the server splits the text into statements itself.
        address.initialStatements = initialStatements?.replacing(";;", with: ";")
        try driverOptions.apply(to: &address)
        return address
    }

    var forms: HandlingModes {
        HandlingModes(
            decimals: decimals, times: times, binary: binary, intervals: intervals,
            hstores: hstores)
    }

    /// Returns the name of a table's topic and schemas.
    func recordName(of table: TableName) -> String {
        topic([prefix, table.schema, table.name])
    }

    /// Joins the parts to a topic name, replacing characters that Kafka does not allow with `_`.
    func topic(_ parts: [String]) -> String {
        let units = parts.joined(separator: delimiter).utf16.map { unit -> UInt8 in
            guard let byte = UInt8(exactly: unit), byte < 0x80 else { return UInt8(ascii: "_") }
            let character = Character(Unicode.Scalar(byte))
            let isLegal = character.isLetter || character.isNumber || "._-".contains(character)
            return isLegal ? byte : UInt8(ascii: "_")
        }
        return String(decoding: units, as: UTF8.self)
    }
}
