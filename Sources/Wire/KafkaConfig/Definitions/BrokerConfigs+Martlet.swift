extension BrokerConfigs {
    /// Martlet's own keys.
    static let martlet: [ConfigDefinition] = [
        implemented(
            "martlet.admin.listener", .string, "127.0.0.1:9404", .any, .medium, .readOnly,
            "Address (host:port) of the HTTP listener for /metrics (Prometheus), /health and "
                + "/ready. Empty disables it. If the port is in use, the node starts without "
                + "this listener."),
        implemented(
            "martlet.audit.log", .string, nil, .any, .medium, .readOnly,
            "Path of the audit log, which records each authorization decision as a line of JSON: "
                + "principal, operation, resource, client address and result."),
        implemented(
            "martlet.connect.enabled", .boolean, "false", .any, .medium, .readOnly,
            "Whether the node runs a Connect worker. Worker configs take the prefix "
                + "`martlet.connect.`, as in `martlet.connect.listeners`."),
        implemented(
            "martlet.connect.memory.max", .long, "2147483648", .atLeast(16_777_216), .low,
            .readOnly,
            "Memory limit in bytes of the node's Connect worker process. Above it, the process is "
                + "killed and restarted. By default, at most half of a container's limit."),
        implemented(
            "martlet.durability", .string, "flushed", .oneOf(["flushed", "replicated"]), .high,
            .readOnly,
            "When a replica counts as having a batch: `flushed`, once the batch is synced to "
                + "disk; `replicated`, once it is in the page cache, as in Apache Kafka."),
        implemented(
            "martlet.fast.failover.ms", .long, "500", .between(0, 60_000), .medium, .readOnly,
            "Milliseconds after which the active controller fences a broker that lost its "
                + "connection and has neither reconnected nor responded to a probe; 0 waits for "
                + "`broker.session.timeout.ms` instead."),
        implemented(
            "martlet.flush.interval.ms", .long, "50", .between(1, 60_000), .medium, .readOnly,
            "With `martlet.durability=flushed`, the maximum milliseconds that records stay "
                + "unsynced while no producer or consumer is waiting for them."),
        implemented(
            "martlet.flush.interval.bytes", .long, "8388608", .atLeast(65_536), .medium,
            .readOnly,
            "With `martlet.durability=flushed`, the number of unsynced bytes in a partition that "
                + "triggers an immediate sync."),
        implemented(
            "martlet.journal.buffer.bytes", .long, "33554432", .between(0, 4_294_967_296), .low,
            .readOnly,
            "The memory of each log directory for journaled batches that are not written to their "
                + "segments yet. With 0, batches are written there before they are acknowledged, "
                + "so that Apache Kafka can open the directory after the node was killed."),
        implemented(
            "martlet.journal.dirs", .list, nil, .any, .low, .readOnly,
            "Existing directories for the journals, usually on other devices: one for all log "
                + "directories, or one for each in the order of `log.dirs`. By default, each "
                + "journal is in its log directory."),
        implemented(
            "martlet.journal.max.bytes", .long, "1073741824", .between(0, 4_294_967_296), .low,
            .readOnly,
            "With `martlet.durability=flushed`, the maximum size of each log directory's journal, "
                + "through which partitions share one sync. Below 131072 there is no journal, and "
                + "each partition is synced separately."),
        implemented(
            "martlet.gateway.allowed.origins", .list, nil, .any, .low, .readOnly,
            "Origins that browsers may send cross-origin (CORS) requests to the gateway from, "
                + "such as https://console.example.com, or * for all."),
        implemented(
            "martlet.gateway.listener", .string, nil, .any, .medium, .readOnly,
            "Address of the REST API, as http://host:port; an empty host binds all interfaces. It "
                + "is disabled by default, except that a node started without a config file uses "
                + "localhost:8082 or a free port."),
        implemented(
            "martlet.gateway.memory.max", .long, "1073741824", .atLeast(16_777_216), .low,
            .readOnly,
            "Memory limit in bytes of the node's gateway process. Above it, the process is killed "
                + "and restarted. By default, at most half of a container's limit."),
        implemented(
            "martlet.gateway.path.prefix", .string, nil, .any, .low, .readOnly,
            "Path under which a reverse proxy exposes the gateway, such as /kafka."),
        implemented(
            "martlet.gateway.read.only", .boolean, "false", .any, .medium, .readOnly,
            "Whether the console, the REST API, the schema registry and the table catalog reject "
                + "all changes."),
        implemented(
            "martlet.internal.topics", .list, nil, .any, .low, .clusterWide,
            "State that the active controller keeps about internal topics, as `TOPIC:STATE`. "
                + "`manual-replicas` and `manual-min-isr` mark an operator's choice, which the "
                + "controller keeps until the entry is removed; `growing` means that replicas "
                + "are being added."
        ).hidden,
        implemented(
            "martlet.links.deleted.topics", .list, nil, .any, .low, .clusterWide,
            "IDs of the last linked topics that were deleted, which links do not use again. Only "
                + "the controller sets it."
        ).hidden,
        implemented(
            "martlet.dynamic.configs.ignored", .list, "", .list(of: [], allowsEmpty: true), .low,
            .readOnly,
            "Dynamic listener, TLS and SASL configs that this node does not apply. Use it to start "
                + "a node whose stored value is unusable, then delete that value."),
        implemented(
            "martlet.log.format", .string, "text", .oneOf(["text", "json"]), .low, .readOnly,
            "Format of the log on standard error: `text`, or `json` with each event's name and "
                + "fields."),
        implemented(
            "martlet.memory.max", .long, nil, .atLeast(16_777_216), .medium, .readOnly,
            "Maximum total bytes of request and response buffers across all connections. The "
                + "default is a quarter of the container's memory limit, or else of RAM."),
        implemented(
            "martlet.otlp.endpoint", .string, nil, .any, .low, .readOnly,
            "URL of an OpenTelemetry collector to which metrics are exported by OTLP over HTTP, "
                + "such as http://host:4318/v1/metrics."),
        implemented(
            "martlet.otlp.interval.ms", .long, "60000", .between(1000, 3_600_000), .low, .readOnly,
            "Milliseconds between exports of metrics to `martlet.otlp.endpoint`."),
        implemented(
            "martlet.schema.compatibility.level", .string, "BACKWARD",
            .oneOf([
                "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL",
                "FULL_TRANSITIVE",
            ]), .medium, .readOnly,
            "Compatibility level of the subjects in the gateway's schema registry for which none "
                + "is configured."),
        implemented(
            "martlet.share.memory.max", .long, "134217728", .atLeast(1_048_576), .low, .readOnly,
            "Memory limit in bytes for the records that the node's share-partitions track. At the "
                + "limit, they stop reading ahead."),
        implemented(
            "martlet.unauthenticated.connections.max", .int, "1000", .atLeast(1), .medium,
            .readOnly,
            "Maximum number of connections to SASL listeners that have not authenticated yet. "
                + "Beyond it, the longest-idle ones are closed."),
    ]
}
