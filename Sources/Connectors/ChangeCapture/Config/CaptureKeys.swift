import ConnectCore
import KafkaConfig

/// The config keys that all of Debezium's relational connectors have.
extension CaptureSettings {
    /// Returns the keys, for a connector's `otherKeys`. Connection keys are not among them.
    package static func keys(_ dialect: CaptureDialect) -> [PluginKey] {
        topicKeys(dialect) + filterKeys(dialect) + recordKeys(dialect) + snapshotKeys(dialect)
            + retryKeys + signalKeys + SignalTopic.keys + unsupportedKeys + irrelevantKeys
    }

    private static func topicKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        [
            PluginKey(
                required: "topic.prefix", .string, allowed: .nonEmptyString,
                olderNames: ["database.server.name"],
                "The prefix of all topic names. It also identifies the stored offsets, so do not "
                    + "change it."),
            PluginKey(
                "topic.delimiter", .string, default: ".",
                "The delimiter between the parts of topic names."),
            PluginKey(
                "topic.naming.strategy", .string,
                default: TopicStrategy.standard(dialect.namespace).rawValue,
                allowed: .oneOf(TopicStrategy.allCases.map(\.rawValue)),
                "How topics are named. For other names, use the RegexRouter transform."),
            PluginKey(
                "topic.heartbeat.prefix", .string, default: "__debezium-heartbeat",
                "The prefix of the heartbeat topic's name."),
            PluginKey(
                "topic.heartbeat.name", .string, default: nil,
                "The full name of the heartbeat topic, which overrides topic.heartbeat.prefix."),
            PluginKey(
                "topic.transaction", .string, default: "transaction",
                "The name of the transaction topic, which is appended to topic.prefix."),
            .choice(
                "schema.name.adjustment.mode", NameAdjustment.none,
                "How characters that Avro does not allow are replaced in schema names."),
            .choice(
                "field.name.adjustment.mode", NameAdjustment.none,
                "How characters that Avro does not allow are replaced in field names."),
        ]
    }

    private static func filterKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        let namespace = dialect.namespace.rawValue
        let lists = [
            (namespace, "their names"), ("table", "\(namespace).table"),
            ("column", "\(namespace).table.column"),
        ]
        let filters = lists.flatMap { kind, name in
            [("include", "whitelist", "capture"), ("exclude", "blacklist", "exclude")].map {
                PluginKey(
                    "\(kind).\($0.0).list", .list, default: "", olderNames: ["\(kind).\($0.1)"],
                    "Regular expressions for the \(kind)s to \($0.2), matched against \(name).")
            }
        }
        return filters + [
            PluginKey(
                "message.key.columns", .string, default: nil,
                "The columns to use as the record key instead of the primary key, as "
                    + "table:column,column;…"),
            PluginKey(
                "column.mask.*", .string, default: nil,
                "Regular expressions for the columns to mask (column.mask.with.N.chars) or hash "
                    + "(column.mask.hash[.v2].ALGORITHM.with.salt.SALT)."),
            PluginKey(
                "column.truncate.*", .string, default: nil,
                "Regular expressions for the columns to truncate (column.truncate.to.N.chars)."),
            PluginKey(
                "column.propagate.source.type", .list, default: "",
                "Regular expressions for the columns whose schemas name their SQL type."),
            PluginKey(
                "datatype.propagate.source.type", .list, default: "",
                "Regular expressions for the types, matched against \(namespace).table.type, whose "
                    + "columns' schemas name their SQL type."),
        ]
    }

    private static func recordKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        let times = dialect.defaults["time.precision.mode"].flatMap(HandlingModes.Times.init)
        return [
            PluginKey(
                "tombstones.on.delete", .boolean, default: "true",
                "Whether a delete event is followed by a tombstone."),
            PluginKey(
                "skipped.operations", .list, default: "t",
                "The operations to skip: c (insert), u (update), d (delete), t (truncate), or none."
            ),
            PluginKey(
                "skip.messages.without.change", .boolean, default: "false",
                "Whether to skip updates that change no captured column. The log must contain the "
                    + "whole previous row."),
            PluginKey(
                "extended.headers.enabled", .boolean, default: "true",
                "Whether change events have the __debezium.context headers."),
            .choice(
                "decimal.handling.mode", HandlingModes.Decimals.precise,
                "The representation of NUMERIC and DECIMAL values in change events."),
            .choice(
                "time.precision.mode", times ?? .adaptive,
                "The representation of dates and times in change events."),
            .choice(
                "binary.handling.mode", HandlingModes.Binary.bytes,
                "The representation of binary values in change events."),
            .choice(
                "event.converting.failure.handling.mode", ConversionFailures.warn,
                "Whether a value that its field cannot represent fails the task, or becomes null "
                    + "with or without a warning."),
            PluginKey(
                "heartbeat.interval.ms", .long, default: "0", allowed: .atLeast(0),
                "The interval in milliseconds between heartbeat records; 0 disables them."),
            PluginKey(
                "heartbeat.action.query", .string, default: nil,
                "An SQL statement to run with each heartbeat."),
            PluginKey(
                "provide.transaction.metadata", .boolean, default: "false",
                "Whether to add transaction metadata to change events, and write BEGIN and END "
                    + "events to the transaction topic."),
        ]
    }

    private static func snapshotKeys(_ dialect: CaptureDialect) -> [PluginKey] {
        let switches = [
            ("snapshot.data", "each start takes a snapshot of the rows"),
            ("snapshot.schema", "each start reads the table definitions"),
            ("start.stream", "changes are streamed"),
            ("snapshot.on.data.error", "a gap in the log causes a new snapshot"),
            ("snapshot.on.schema.error", "missing table definitions are read again"),
        ]
        return [
            PluginKey(
                "snapshot.mode", .string, default: "initial",
                allowed: .oneOfIgnoringCase(dialect.snapshotModes.map { $0.uppercased() }),
                "When to take a snapshot of the existing rows."),
            PluginKey(
                "snapshot.fetch.size", .long, default: "10240", allowed: .atLeast(0),
                "The number of rows to request from the server at once during a snapshot."),
            PluginKey(
                "snapshot.lock.timeout.ms", .long, default: "10000", allowed: .atLeast(0),
                "The time in milliseconds to wait for the table locks of a snapshot."),
            PluginKey(
                "snapshot.include.collection.list", .list, default: "",
                "Regular expressions for the captured tables to include in the initial snapshot. "
                    + "Empty means all."),
            PluginKey(
                "snapshot.select.statement.overrides", .list, default: "",
                "The tables whose initial snapshot uses a custom SELECT."),
            PluginKey(
                "snapshot.select.statement.overrides.*", .string, default: nil,
                "The SELECT for the table that the key names."),
        ]
            + switches.map { name, effect in
                PluginKey(
                    SnapshotMode.switchPrefix + name, .boolean, default: "false", importance: .low,
                    "Whether \(effect), with snapshot.mode=configuration_based.")
            }
    }

    private static let retryKeys = [
        PluginKey(
            "errors.max.retries", .long, default: "-1", allowed: .atLeast(-1),
            "The number of consecutive retries after connection failures and lock timeouts, after "
                + "which the task fails; -1 for no limit."),
        PluginKey(
            "retriable.restart.connector.wait.ms", .long, default: nil, allowed: .atLeast(0),
            "The minimum time in milliseconds before a retry. The worker's backoff, up to "
                + "errors.retry.delay.max.ms, also applies."),
    ]

    private static let signalKeys = [
        PluginKey(
            "signal.data.collection", .string, default: nil,
            "The qualified name of the signal table, which has the columns id, type and data."),
        PluginKey(
            "signal.enabled.channels", .list, default: "source",
            "The signal channels: source (the signal table) and kafka (the signal topic)."),
        PluginKey(
            "incremental.snapshot.chunk.size", .long, default: "1024", allowed: .atLeast(1),
            "The maximum number of rows in each chunk of an incremental snapshot."),
        .choice(
            "incremental.snapshot.watermarking.strategy", Watermarks.insertInsert,
            "Whether a snapshot chunk's window is closed by inserting a second watermark row or by "
                + "deleting the first."),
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

extension PluginKey {
    /// Declares a key whose values are the raw values of an enum, in any case as in Debezium.
    package static func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _ name: String, _ defaultValue: Choice, _ documentation: String
    ) -> PluginKey {
        PluginKey(
            name, .string, default: defaultValue.rawValue,
            allowed: .oneOfIgnoringCase(Choice.allCases.map { $0.rawValue.uppercased() }),
            documentation)
    }
}
