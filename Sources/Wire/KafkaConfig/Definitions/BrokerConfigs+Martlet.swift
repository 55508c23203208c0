extension BrokerConfigs {
    /// Martlet's own keys.
    static let martlet: [ConfigDefinition] = [
        define(
            "martlet.admin.listener", .string, "127.0.0.1:9404", .any, .medium, .readOnly,
            "Where the node answers HTTP, as host:port: /metrics for Prometheus, /health, /ready. "
                + "Empty for nowhere. The node runs without it when the port is in use."),
        define(
            "martlet.audit.log", .string, nil, .any, .medium, .readOnly,
            "A file to which the node writes who wanted to do what, from where, and whether access "
                + "rules allowed it: a line of JSON each."),
        define(
            "martlet.connect.enabled", .boolean, "false", .any, .medium, .readOnly,
            "Whether the node runs a Connect worker, whose own keys follow `martlet.connect.`: "
                + "`martlet.connect.listeners` and so on."),
        define(
            "martlet.connect.memory.max", .long, "2147483648", .atLeast(16_777_216), .low,
            .readOnly,
            "Bytes of memory that the process of the node's Connect worker may use. Above this "
                + "limit the process is killed and restarted."),
        define(
            "martlet.durability", .string, "flushed", .oneOf(["flushed", "replicated"]), .high,
            .readOnly,
            "When a replica counts as holding a batch: `flushed`, once it is synced to disk; "
                + "`replicated`, once it is in the page cache, as in Apache Kafka."),
        define(
            "martlet.fast.failover.ms", .long, "500", .between(0, 60_000), .medium, .readOnly,
            "At the active controller: milliseconds after which a broker is fenced whose "
                + "connection broke and that did not come back; 0 waits for the end of its "
                + "session (`broker.session.timeout.ms`)."),
        define(
            "martlet.flush.interval.ms", .long, "50", .between(1, 60_000), .medium, .readOnly,
            "At `martlet.durability=flushed`: most milliseconds that records stay unsynced while "
                + "neither an answer nor a consumer waits for them."),
        define(
            "martlet.flush.interval.bytes", .long, "8388608", .atLeast(65_536), .medium,
            .readOnly,
            "At `martlet.durability=flushed`: bytes of one partition that may be unsynced before a "
                + "sync begins at once."),
        define(
            "martlet.gateway.allowed.origins", .list, nil, .any, .low, .readOnly,
            "Web pages of other sites that may use the gateway: https://console.example.com, or * "
                + "for all."),
        define(
            "martlet.gateway.listener", .string, nil, .any, .medium, .readOnly,
            "Where the node serves the REST API, as http://host:port; without a host on all "
                + "interfaces. Nowhere by default, but for a node that starts without a file: that "
                + "has it on localhost:8082, or on a free port."),
        define(
            "martlet.gateway.memory.max", .long, "1073741824", .atLeast(16_777_216), .low,
            .readOnly,
            "Bytes of memory that the process of the node's gateway may use. Above this limit the "
                + "process is killed and restarted."),
        hidden(
            "martlet.internal.topics", .list, nil, .any, .low, .clusterWide,
            "What the active controller remembers of internal topics, as `TOPIC:NOTE`: "
                + "`manual-replicas` and `manual-min-isr`, which an operator has chosen and it "
                + "leaves alone until the entry is removed; `growing`, replicas on their way."),
        define(
            "martlet.dynamic.configs.ignored", .list, "", .list(of: [], allowsEmpty: true), .low,
            .readOnly,
            "Dynamic listener, TLS and SASL configs that this node does not apply. Use it to start "
                + "a node whose stored value is unusable, then delete that value."),
        define(
            "martlet.log.format", .string, "text", .oneOf(["text", "json"]), .low, .readOnly,
            "How a node writes its log to standard error: lines of text, or of JSON with each "
                + "event's name and fields."),
        define(
            "martlet.memory.max", .long, nil, .atLeast(16_777_216), .medium, .readOnly,
            "Bytes of buffers in flight, all connections together; by default a quarter of RAM."),
        define(
            "martlet.otlp.endpoint", .string, nil, .any, .low, .readOnly,
            "An OpenTelemetry collector that metrics are sent to, by OTLP over HTTP: "
                + "http://host:4318/v1/metrics."),
        define(
            "martlet.otlp.interval.ms", .long, "60000", .between(1000, 3_600_000), .low, .readOnly,
            "Milliseconds between two such sendings."),
        define(
            "martlet.unauthenticated.connections.max", .int, "1000", .atLeast(1), .medium,
            .readOnly,
            "Connections to listeners with SASL whose clients have yet to log in. For more, those "
                + "are closed that have been silent for longest."),
    ]
}
