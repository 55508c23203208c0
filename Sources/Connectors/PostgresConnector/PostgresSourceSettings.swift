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
    var decimals: ValueForms.Decimals
    var times: ValueForms.Times
    var binary: ValueForms.Binary
    var intervals: ValueForms.Intervals
    var hstores: ValueForms.HStores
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

    /// The statement for each entry of `overriddenTables`.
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
            // The decoder has split the list at escaped commas too.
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
        .init("database.hostname", importance: .high, "Address of the database server."),
        .init("database.port", default: "5432", allowed: .between(1, 65_535), "Its port."),
        .init(
            "database.user", importance: .high,
            "User to log in as; needs REPLICATION, and to read the tables."),
        .init("database.password", importance: .high, "Password of the user."),
        .init("database.dbname", importance: .high, "The database to read."),
        .init("database.sslmode", default: "prefer", "TLS, as libpq's sslmode."),
        .init("database.sslrootcert", "PEM file of the authorities to trust."),
        .init("database.sslcert", "PEM file of the client's certificate."),
        .init("database.sslkey", "PEM file of its key."),
        .init(
            "topic.prefix", allowed: .nonEmptyString, importance: .high,
            olderNames: ["database.server.name"],
            "Beginning of all topics, and the name of the stored position. Never change it."),
        .init("slot.name", default: "debezium", "Replication slot to read from."),
        .init(
            "slot.max.retries", default: "6", allowed: .between(0, 2_147_483_647),
            "The task fails once another client has consumed the slot for this many retry delays."),
        .init(
            "slot.retry.delay.ms", default: "10000", allowed: .between(0, 2_147_483_647),
            "The length of one such delay, in milliseconds."),
        .init("slot.drop.on.stop", default: "false", "Not supported: drop the slot yourself."),
        .init(
            "slot.failover", default: "false",
            "Whether the slot is kept on standby servers too; from PostgreSQL 17 on."),
        .init("publication.name", default: "dbz_publication", "Publication to read."),
        .init(
            "publication.autocreate.mode", default: "all_tables",
            "What a publication that is not there is made of: all tables, or those that the lists "
                + "name (filtered)."),
        .init("snapshot.mode", default: "initial", "When to read the tables as they are."),
        .init(
            "snapshot.fetch.size", default: "10240", allowed: .atLeast(1),
            "Rows to read at a time."),
        .init(
            "table.include.list", default: "", olderNames: ["table.whitelist"],
            "Tables to read, as schema.table; patterns."),
        .init(
            "table.exclude.list", default: "", olderNames: ["table.blacklist"],
            "Tables to leave out; patterns."),
        .init(
            "schema.include.list", default: "", olderNames: ["schema.whitelist"],
            "Schemas to read; patterns."),
        .init(
            "schema.exclude.list", default: "", olderNames: ["schema.blacklist"],
            "Schemas to leave out; patterns."),
        .init(
            "column.include.list", default: "", olderNames: ["column.whitelist"],
            "Columns to read, as schema.table.column; patterns."),
        .init(
            "column.exclude.list", default: "", olderNames: ["column.blacklist"],
            "Columns to leave out; patterns."),
        .init("message.key.columns", "Other keys than the primary one: table:column,column;…"),
        .init("tombstones.on.delete", default: "true", "Whether a null record follows a delete."),
        .init(
            "skipped.operations", default: "t",
            "Changes to leave out: c, u, d, t for truncate, or none."),
        .init("decimal.handling.mode", default: "precise", "Form of numeric values."),
        .init("time.precision.mode", default: "adaptive", "Form of dates and times."),
        .init("binary.handling.mode", default: "bytes", "Form of bytea values."),
        .init("interval.handling.mode", default: "numeric", "Form of intervals."),
        .init("hstore.handling.mode", default: "json", "Form of hstore values."),
        .init(
            "unavailable.value.placeholder", default: "__debezium_unavailable_value",
            "Stands for a large value that an update did not touch."),
        .init(
            "heartbeat.interval.ms", default: "0", allowed: .atLeast(0),
            "How often to write that the connector lives; 0 for never."),
        .init("topic.heartbeat.prefix", default: "__debezium-heartbeat", "Topic for that."),
        .init("heartbeat.action.query", "A statement to run with each heartbeat."),
        .init(
            "provide.transaction.metadata", default: "false",
            "Whether records say which transaction they are of, and a topic has its ends."),
        .init("topic.transaction", default: "transaction", "Topic for that, behind topic.prefix."),
        .init(
            "signal.data.collection",
            "Table for signals, as schema.table, with the columns id, type and data."),
        .init("signal.enabled.channels", default: "source", "Only source: the table for signals."),
        .init(
            "incremental.snapshot.chunk.size", default: "1024", allowed: .atLeast(1),
            "Rows that an incremental snapshot reads at a time."),
        .init(
            "incremental.snapshot.watermarking.strategy", default: "insert_insert",
            "Whether the mark behind a chunk is a row of its own, or deletes the first one."),
        .init("include.unknown.datatypes", default: "false", "Not supported yet."),
        .init("topic.delimiter", default: ".", "What stands between the parts of topics."),
        .init(
            "publish.via.partition.root", default: "false",
            "Whether a new publication sends changes of partitions under the root table's name."),
        .init(
            "martlet.publication.check.interval.ms", default: "10000", allowed: .atLeast(0),
            "How often to check the publication for missing tables; 0 for only at start."),
        .init(
            "offset.mismatch.strategy", default: "no_validation",
            "If the slot is ahead of the stored offset, trust_slot and trust_greater_lsn skip the "
                + "missing changes; no_validation and trust_offset fail the task."),
        .init(
            "snapshot.include.collection.list", default: "",
            "Patterns of the captured tables that the initial snapshot reads; empty for all."),
        .init(
            "snapshot.select.statement.overrides", default: "",
            "Tables whose snapshot runs the SELECT in this key followed by .schema.table."),
        .init(
            "message.prefix.include.list", default: "",
            "Patterns of the logical decoding message prefixes to capture."),
        .init(
            "message.prefix.exclude.list", default: "",
            "Patterns of the logical decoding message prefixes to skip."),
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
        func refuse(_ key: CodingKeys, when isWrong: Bool, _ reason: String) {
            if isWrong { errors.append((key.rawValue, reason)) }
        }
        refuse(
            .signals, when: settings.signalTable.map { $0.schema.isEmpty } ?? false,
            "'\(settings.signals ?? "")' has to be schema.table, such as public.debezium_signal")
        refuse(
            .signalChannels, when: settings.signalChannels != ["source"],
            "Signals come by the table signal.data.collection alone: leave it at source")
        refuse(
            .unknownTypes, when: settings.unknownTypes,
            "Columns of other types are left out: leave it false")
        refuse(
            .hstores, when: settings.hstores == .map, "Only json works here: values as JSON text")
        refuse(
            .dropsSlot, when: settings.dropsSlot,
            "The slot stays, for the next start needs it: drop it with pg_drop_replication_slot")
        let isName = settings.slot.utf8.allSatisfy {
            (97...122).contains($0) || (48...57).contains($0) || $0 == 95
        }
        refuse(
            .slot, when: !isName || settings.slot.isEmpty,
            "Slots have names of a to z, 0 to 9 and _, not '\(settings.slot)'")
        refuse(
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
        // The server splits the statements itself.
        address.initialStatements = initialStatements?.replacing(";;", with: ";")
        try driverOptions.apply(to: &address)
        return address
    }

    var forms: ValueForms {
        ValueForms(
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
