import ConnectCore
import KafkaConfig

/// The config keys that all of Debezium's relational connectors have.
package enum CaptureKeys {
    /// Returns the keys, for a connector's `otherKeys`. Connection keys are not among them.
    package static func all(_ dialect: CaptureDialect) -> [PluginKey] {
        topicKeys(dialect) + filterKeys(dialect) + recordKeys(dialect) + snapshotKeys(dialect)
            + retryKeys + signalKeys + SignalTopic.keys + CopySettings.keys + unsupportedKeys
            + irrelevantKeys
    }

    /// Returns `topic.naming.strategy`, whose default depends on the kind of database.
    static func topicNamingStrategy(_ namespace: CaptureDialect.Namespace)
        -> TypedKey<TopicStrategy>
    {
        TypedKey(
            "topic.naming.strategy", .exactChoice(TopicStrategy.self),
            default: .standard(namespace),
            "How topics are named. For other names, use the RegexRouter transform.")
    }

    /// `topic.prefix`
    static let topicPrefix = TypedKey(
        required: "topic.prefix", .string, allowed: .nonEmptyString,
        olderNames: ["database.server.name"],
        "The prefix of all topic names. It also identifies the stored offsets, so do not "
            + "change it.")
    /// `topic.delimiter`
    static let topicDelimiter = TypedKey(
        "topic.delimiter", .string, default: ".",
        "The delimiter between the parts of topic names.")
    /// `topic.heartbeat.prefix`
    static let topicHeartbeatPrefix = TypedKey(
        "topic.heartbeat.prefix", .string, default: "__debezium-heartbeat",
        "The prefix of the heartbeat topic's name.")
    /// `topic.heartbeat.name`
    static let topicHeartbeatName = TypedKey(
        optional: "topic.heartbeat.name", .string,
        "The full name of the heartbeat topic, which overrides topic.heartbeat.prefix.")
    /// `topic.transaction`
    static let topicTransaction = TypedKey(
        "topic.transaction", .string, default: "transaction",
        "The name of the transaction topic, which is appended to topic.prefix.")
    /// `schema.name.adjustment.mode`
    static let schemaNameAdjustmentMode = TypedKey(
        "schema.name.adjustment.mode", .choice(NameAdjustment.self), default: .none,
        "How characters that Avro does not allow are replaced in schema names.")
    /// `field.name.adjustment.mode`
    static let fieldNameAdjustmentMode = TypedKey(
        "field.name.adjustment.mode", .choice(NameAdjustment.self), default: .none,
        "How characters that Avro does not allow are replaced in field names.")

    private static func topicKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        [
            topicPrefix.untyped, topicDelimiter.untyped,
            topicNamingStrategy(dialect.namespace).untyped, topicHeartbeatPrefix.untyped,
            topicHeartbeatName.untyped, topicTransaction.untyped, schemaNameAdjustmentMode.untyped,
            fieldNameAdjustmentMode.untyped,
        ]
    }

    /// Returns the include and exclude lists.
    static func filters(_ namespace: CaptureDialect.Namespace)
        -> (namespaces: FilterKeys, tables: FilterKeys, columns: FilterKeys)
    {
        func lists(_ kind: String, matching name: String) -> FilterKeys {
            func list(_ word: String, _ older: String, _ effect: String) -> TypedKey<[String]> {
                TypedKey(
                    "\(kind).\(word).list", .list, default: [], olderNames: ["\(kind).\(older)"],
                    "Regular expressions for the \(kind)s to \(effect), matched against \(name).")
            }
            return (
                list("include", "whitelist", "capture"), list("exclude", "blacklist", "exclude")
            )
        }
        return (
            lists(namespace.rawValue, matching: "their names"),
            lists("table", matching: "\(namespace.rawValue).table"),
            lists("column", matching: "\(namespace.rawValue).table.column")
        )
    }

    /// Returns `datatype.propagate.source.type`.
    static func datatypePropagateSourceType(_ namespace: CaptureDialect.Namespace)
        -> TypedKey<[String]>
    {
        TypedKey(
            "datatype.propagate.source.type", .list, default: [],
            "Regular expressions for the types, matched against \(namespace.rawValue).table.type, "
                + "whose columns' schemas name their SQL type.")
    }

    /// `message.key.columns`
    static let messageKeyColumns = TypedKey(
        optional: "message.key.columns", .string,
        "The columns to use as the record key instead of the primary key, as "
            + "table:column,column;…")
    /// `column.propagate.source.type`
    static let columnPropagateSourceType = TypedKey(
        "column.propagate.source.type", .list, default: [],
        "Regular expressions for the columns whose schemas name their SQL type.")

    private static func filterKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        let filters = filters(dialect.namespace)
        let lists = [filters.namespaces, filters.tables, filters.columns].flatMap {
            [$0.include.untyped, $0.exclude.untyped]
        }
        return lists + [
            messageKeyColumns.untyped,
            PluginKey(
                "column.mask.*", .string, default: nil,
                "Regular expressions for the columns to mask (column.mask.with.N.chars) or hash "
                    + "(column.mask.hash[.v2].ALGORITHM.with.salt.SALT)."),
            PluginKey(
                "column.truncate.*", .string, default: nil,
                "Regular expressions for the columns to truncate (column.truncate.to.N.chars)."),
            columnPropagateSourceType.untyped,
            datatypePropagateSourceType(dialect.namespace).untyped,
        ]
    }

    /// Returns `time.precision.mode`, whose default depends on the database.
    package static func timePrecisionMode(_ dialect: CaptureDialect)
        -> TypedKey<HandlingModes.Times>
    {
        let name = "time.precision.mode"
        return TypedKey(
            name, .choice(HandlingModes.Times.self),
            default: dialect.defaults[name].flatMap(HandlingModes.Times.init) ?? .adaptive,
            "The representation of dates and times in change events.")
    }

    /// `tombstones.on.delete`
    static let tombstonesOnDelete = TypedKey(
        "tombstones.on.delete", .boolean, default: true,
        "Whether a delete event is followed by a tombstone.")
    /// `skipped.operations`
    static let skippedOperations = TypedKey(
        "skipped.operations", .list, default: ["t"],
        "The operations to skip: c (insert), u (update), d (delete), t (truncate), or none."
    )
    /// `skip.messages.without.change`
    static let skipMessagesWithoutChange = TypedKey(
        "skip.messages.without.change", .boolean, default: false,
        "Whether to skip updates that change no captured column. The log must contain the "
            + "whole previous row.")
    /// `extended.headers.enabled`
    static let extendedHeadersEnabled = TypedKey(
        "extended.headers.enabled", .boolean, default: true,
        "Whether change events have the __debezium.context headers.")
    /// `decimal.handling.mode`
    static let decimalHandlingMode = TypedKey(
        "decimal.handling.mode", .choice(HandlingModes.Decimals.self), default: .precise,
        "The representation of NUMERIC and DECIMAL values in change events.")
    /// `binary.handling.mode`
    static let binaryHandlingMode = TypedKey(
        "binary.handling.mode", .choice(HandlingModes.Binary.self), default: .bytes,
        "The representation of binary values in change events.")
    /// `event.converting.failure.handling.mode`
    static let conversionFailures = TypedKey(
        "event.converting.failure.handling.mode", .choice(CaptureSettings.ConversionFailures.self),
        default: .warn,
        "Whether a value that its field cannot represent fails the task, or becomes null "
            + "with or without a warning.")
    /// `heartbeat.interval.ms`
    static let heartbeatIntervalMs = TypedKey(
        "heartbeat.interval.ms", .long, default: 0, allowed: .atLeast(0),
        "The interval in milliseconds between heartbeat records; 0 disables them.")
    /// `heartbeat.action.query`
    static let heartbeatActionQuery = TypedKey(
        optional: "heartbeat.action.query", .string,
        "An SQL statement to run with each heartbeat.")
    /// `provide.transaction.metadata`
    static let provideTransactionMetadata = TypedKey(
        "provide.transaction.metadata", .boolean, default: false,
        "Whether to add transaction metadata to change events, and write BEGIN and END "
            + "events to the transaction topic.")

    private static func recordKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        [
            tombstonesOnDelete.untyped, skippedOperations.untyped,
            skipMessagesWithoutChange.untyped, extendedHeadersEnabled.untyped,
            decimalHandlingMode.untyped, timePrecisionMode(dialect).untyped,
            binaryHandlingMode.untyped, conversionFailures.untyped, heartbeatIntervalMs.untyped,
            heartbeatActionQuery.untyped, provideTransactionMetadata.untyped,
        ]
    }

    /// Returns `snapshot.mode`, whose values depend on the database.
    static func snapshotMode(_ dialect: CaptureDialect) -> TypedKey<String> {
        TypedKey(
            "snapshot.mode", .string, default: "initial",
            allowed: .oneOfIgnoringCase(dialect.snapshotModes.map { $0.uppercased() }),
            "When to take a snapshot of the existing rows.")
    }

    /// The switch of the mode `configuration_based` for snapshots of rows.
    static let snapshotsData = modeSwitch(
        "snapshot.data", "each start takes a snapshot of the rows")
    private static let snapshotsSchema = modeSwitch(
        "snapshot.schema", "each start reads the table definitions")
    /// The switch of that mode for streaming.
    static let startsStream = modeSwitch("start.stream", "changes are streamed")
    /// The switch of that mode for gaps in the log.
    static let snapshotsOnDataError = modeSwitch(
        "snapshot.on.data.error", "a gap in the log causes a new snapshot")
    /// The switch of that mode for missing table definitions.
    static let snapshotsOnSchemaError = modeSwitch(
        "snapshot.on.schema.error", "missing table definitions are read again")

    private static func modeSwitch(_ name: String, _ effect: String) -> TypedKey<Bool> {
        TypedKey(
            "snapshot.mode.configuration.based." + name, .boolean, default: false, importance: .low,
            "Whether \(effect), with snapshot.mode=configuration_based.")
    }

    /// `snapshot.fetch.size`
    static let snapshotFetchSize = TypedKey(
        "snapshot.fetch.size", .long, default: 10_240, allowed: .atLeast(0),
        "The number of rows to request from the server at once during a snapshot.")
    /// `snapshot.lock.timeout.ms`
    static let snapshotLockTimeoutMs = TypedKey(
        "snapshot.lock.timeout.ms", .long, default: 10_000, allowed: .atLeast(0),
        "The time in milliseconds to wait for the table locks of a snapshot.")
    /// `snapshot.include.collection.list`
    static let snapshotIncludeCollectionList = TypedKey(
        "snapshot.include.collection.list", .list, default: [],
        "Regular expressions for the captured tables to include in the initial snapshot. "
            + "Empty means all.")
    /// `snapshot.select.statement.overrides`
    static let snapshotSelectStatementOverrides = TypedKey(
        "snapshot.select.statement.overrides", .list, default: [],
        "The tables whose initial snapshot uses a custom SELECT.")

    private static func snapshotKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        [
            snapshotMode(dialect).untyped, snapshotFetchSize.untyped, snapshotLockTimeoutMs.untyped,
            snapshotIncludeCollectionList.untyped, snapshotSelectStatementOverrides.untyped,
            PluginKey(
                "snapshot.select.statement.overrides.*", .string, default: nil,
                "The SELECT for the table that the key names."),
        ]
            + [
                snapshotsData, snapshotsSchema, startsStream, snapshotsOnDataError,
                snapshotsOnSchemaError,
            ].map(\.untyped)
    }

    /// `errors.max.retries`
    static let errorsMaxRetries = TypedKey(
        "errors.max.retries", .long, default: -1, allowed: .atLeast(-1),
        "The number of consecutive retries after connection failures, denials and lock timeouts, "
            + "after which the task fails; -1 for no limit.")
    /// `retriable.restart.connector.wait.ms`
    static let retryWaitMs = TypedKey(
        optional: "retriable.restart.connector.wait.ms", .long, allowed: .atLeast(0),
        "The minimum time in milliseconds before a retry. The worker's backoff, up to "
            + "errors.retry.delay.max.ms, also applies.")

    private static let retryKeys = [errorsMaxRetries.untyped, retryWaitMs.untyped]

    /// `read.only`. Only the connectors whose dialect has such snapshots list it.
    package static let readOnly = TypedKey(
        "read.only", .boolean, default: false,
        "Whether incremental snapshots use binlog positions as their watermarks, instead of "
            + "writing to the signal table. MySQL needs gtid_mode=ON.")

    /// `signal.data.collection`
    static let signalDataCollection = TypedKey(
        optional: "signal.data.collection", .string,
        "The qualified name of the signal table, which has the columns id, type and data.")
    /// `signal.enabled.channels`
    static let signalEnabledChannels = TypedKey(
        "signal.enabled.channels", .list, default: ["source"],
        "The signal channels: source (the signal table) and kafka (the signal topic).")
    /// `incremental.snapshot.chunk.size`
    static let incrementalSnapshotChunkSize = TypedKey(
        "incremental.snapshot.chunk.size", .long, default: 1024, allowed: .atLeast(1),
        "The maximum number of rows in each chunk of an incremental snapshot.")
    /// `incremental.snapshot.watermarking.strategy`
    static let watermarks = TypedKey(
        "incremental.snapshot.watermarking.strategy", .choice(CaptureSettings.Watermarks.self),
        default: .insertInsert,
        "Whether a snapshot chunk's window is closed by inserting a second watermark row or by "
            + "deleting the first.")

    private static let signalKeys = [
        signalDataCollection.untyped, signalEnabledChannels.untyped,
        incrementalSnapshotChunkSize.untyped, watermarks.untyped,
    ]

    private static let unsupportedKeys: [PluginKey] = [
        .unsupported(
            "converters", instead: "Use column.mask.*, column.exclude.list or a transform"),
        .unsupported("post.processors", instead: "Configure the database to log whole rows"),
        .unsupported(
            "snapshot.query.mode", accepts: ["select_all"],
            instead: "Use snapshot.select.statement.overrides"),
        .unsupported(
            "snapshot.tables.order.by.row.count", accepts: ["disabled"],
            instead: "List the tables in table.include.list in the order in which to read them"),
        .unsupported(
            "guardrail.collections.limit.action", accepts: ["warn"],
            instead: "Limit the captured tables with table.include.list"),
        .unsupported(
            "notification.enabled.channels", accepts: ["log", "jmx", "log,jmx", "jmx,log"],
            instead: "Read the progress of snapshots from the worker's log"),
        .unsupported(
            "transaction.metadata.factory",
            accepts: ["io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"],
            instead: "Remove the key"),
        .unsupported(
            "sourceinfo.struct.maker",
            accepts: [
                "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker",
                "io.debezium.connector.mysql.MySqlSourceInfoStructMaker",
                "io.debezium.connector.mariadb.MariaDbSourceInfoStructMaker",
            ], instead: "Add fields with a transform"),
        .unsupported(
            "openlineage.integration.enabled", accepts: ["false"], instead: "Remove the key"),
        .unsupported(
            "internal.log.position.check.enable", accepts: ["true"],
            instead: "Set snapshot.mode=when_needed, or change the offset with the REST API"),
    ]

    private static let irrelevantKeys: [PluginKey] = [
        (
            "Records are not queued, and batches are limited by bytes.",
            [
                "max.batch.size", "max.queue.size", "max.queue.size.in.bytes", "poll.interval.ms",
                "query.fetch.size", "queue.provider.type",
            ]
        ),
        (
            "Snapshots read one table at a time.",
            [
                "snapshot.max.threads", "snapshot.max.threads.multiplier",
                "legacy.snapshot.max.threads", "internal.legacy.snapshot.max.threads",
            ]
        ),
        ("Snapshots and streaming start at once.", ["snapshot.delay.ms", "streaming.delay.ms"]),
        ("Snapshots select only captured columns.", ["internal.snapshot.scan.all.columns.force"]),
        ("Each chunk reads the table's columns.", ["incremental.snapshot.allow.schema.changes"]),
        ("Signals are read whenever the log is.", ["signal.poll.interval.ms"]),
        ("It names Java exceptions.", ["internal.custom.retriable.exception"]),
        ("Statements have no timeout.", ["database.query.timeout.ms"]),
        ("Validation has a fixed timeout.", ["connection.validation.timeout.ms"]),
        ("The config is not logged.", ["custom.sanitize.pattern"]),
        ("Debezium 2 replaced it with topic.heartbeat.prefix.", ["heartbeat.topics.prefix"]),
        ("The number of tables is not limited.", ["guardrail.collections.max"]),
        (
            "It tunes the Java implementation.",
            ["executor.shutdown.timeout.ms", "memory.management.*", "topic.cache.size"]
        ),
        (
            "It configures Debezium's JMX metrics.",
            [
                "custom.metric.tags", "statistics.metrics.enabled",
                "internal.advanced.metrics.enable",
            ]
        ),
        (
            "It configures a feature that only an unsupported setting enables.",
            [
                "notification.sink.topic.name", "openlineage.integration.*", "signal.file",
                "snapshot.mode.custom.name",
                "snapshot.query.mode.custom.name",
            ]
        ),
    ].flatMap { (reason: String, names: [String]) in names.map { .irrelevant($0, reason) } }
}
