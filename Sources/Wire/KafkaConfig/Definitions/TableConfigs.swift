/// The config keys that turn topics into Apache Iceberg tables (ADR 68).
package enum TableConfigs {
    /// The prefix of every key, on a topic and on a node.
    package static let prefix = "martlet.table."
    /// The prefix of a node's keys for the catalog and its storage, as `iceberg.catalog.` is for
    /// Apache's connector.
    package static let catalogPrefix = "martlet.table.catalog."
    /// The prefix of a node's keys for the table writer's Kafka clients.
    package static let clientPrefix = "martlet.table.client."
    /// The prefix of a node's keys for an external schema registry.
    package static let registryPrefix = "martlet.table.schema.registry."
    /// The compacted topic of the built-in catalog, which has one partition.
    package static let catalogTopic = "_martlet_tables"
    /// The consumer group in which the writers report their offsets and status.
    package static let group = "martlet-tables"

    /// A topic's keys. DescribeConfigs lists them only if they are set.
    static let topic: [ConfigDefinition] = [
        implemented(
            "martlet.table.mode", .string, "none", .oneOf(["none", "append", "upsert", "cdc"]),
            .medium, .resource,
            "Writes the topic to an Iceberg table: `append` keeps every record, `upsert` the last "
                + "value of each key, and `cdc` the last `after` of each key's Debezium events."),
        implemented(
            "martlet.table.name", .string, nil, .nonEmptyString, .low, .resource,
            "The table, as `NAMESPACE.TABLE`. The default is `kafka.TOPIC`, with underscores for "
                + "the topic's periods."),
        implemented(
            "martlet.table.format", .string, "auto", .oneOf(["auto", "raw"]), .low, .resource,
            "How values become columns: `auto` reads the schema registry's wire format or a JSON "
                + "object, and `raw` writes one binary column, `value`."),
        implemented(
            "martlet.table.commit.interval.ms", .long, "60000", .between(100, 86_400_000), .medium,
            .resource,
            "Milliseconds between the table's commits. An idle table commits nothing."),
        implemented(
            "martlet.table.partition.by", .string, nil, .any, .low, .resource,
            "The table's partitioning, such as `region,day(placed),bucket(id,16)`; empty for none. "
                + "Without it, an existing table keeps its partitioning, and a new table gets "
                + "`day(_kafka_timestamp)` for `append`, and otherwise none."),
        implemented(
            "martlet.table.errors", .string, "table", .oneOf(["table", "stop"]), .low, .resource,
            "What a record that cannot become a row does: `table` writes it to "
                + "`NAMESPACE_errors.TABLE`, and `stop` stops the table."),
        implemented(
            "martlet.table.retention.wait.ms", .long, "604800000", .atLeast(0), .medium, .resource,
            "Milliseconds by which retention and compaction are delayed at most for records that "
                + "the table has not committed. 0 turns the delay off."),
        implemented(
            "martlet.table.request", .string, nil, .nonEmptyString, .low, .resource,
            "The rebuild, replay or resumption that `martlet tables` has requested from the "
                + "table's writer. Only that command sets it."),
    ].map(\.hidden)

    /// A node's keys, apart from those under the three prefixes.
    static let node: [ConfigDefinition] = [
        implemented(
            "martlet.table.warehouse", .string, nil, .any, .medium, .readOnly,
            "Location of the topics' Iceberg tables: `s3://bucket/prefix`, or the path of a "
                + "directory that all nodes with this key share. A single node without a config "
                + "file uses its log directory's path with `-tables` appended."),
        implemented(
            "martlet.table.memory.max", .long, "1073741824", .atLeast(134_217_728), .low, .readOnly,
            "Memory limit in bytes of the node's table writer process. Above it, the process is "
                + "killed and restarted. By default, at most half of a container's limit."),
    ]
}
