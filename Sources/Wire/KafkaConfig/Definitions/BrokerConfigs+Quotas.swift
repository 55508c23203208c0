extension BrokerConfigs {
    /// Keys of quotas and metrics.
    static let quotas: [ConfigDefinition] = [
        implemented(
            "quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for client quotas."),
        irrelevant(
            "replication.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for replication quotas."),
        irrelevant(
            "alter.log.dirs.replication.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for the quota on moves between log directories."),
        implemented(
            "controller.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for controller mutation quotas."),
        implemented(
            "quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for client quotas."),
        irrelevant(
            "replication.quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for replication quotas."),
        irrelevant(
            "alter.log.dirs.replication.quota.window.size.seconds", .int, "1", .atLeast(1), .low,
            .readOnly,
            "Length in seconds of each sample for the quota on moves between log directories."),
        implemented(
            "controller.quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for controller mutation quotas."),
        unsupported(
            "client.quota.callback.class", .class, nil, .any, .low, .readOnly,
            "Plugin class that determines client quotas.",
            instead: "Set quotas for users and client IDs with `martlet configs`"),
        implemented(
            "leader.replication.throttled.rate", .long, "9223372036854775807", .atLeast(0), .medium,
            .clusterWide,
            "Maximum bytes per second that a leader sends for throttled replicas. It can only be "
                + "set dynamically."),
        implemented(
            "follower.replication.throttled.rate", .long, "9223372036854775807", .atLeast(0),
            .medium, .clusterWide,
            "Maximum bytes per second that a follower fetches for throttled replicas. It can only "
                + "be set dynamically."),
        implemented(
            "replica.alter.log.dirs.io.max.bytes.per.second", .long, "9223372036854775807",
            .atLeast(0), .medium, .clusterWide,
            "Maximum bytes per second for moving replicas between log directories. It can only be "
                + "set dynamically."),
        irrelevant(
            "metrics.num.samples", .int, "2", .atLeast(1), .low, .readOnly,
            "Number of samples over which metrics are computed."),
        irrelevant(
            "metrics.sample.window.ms", .long, "30000", .atLeast(1), .low, .readOnly,
            "Length in milliseconds of each metrics sample."),
        irrelevant(
            "metric.reporters", .list, "org.apache.kafka.common.metrics.JmxReporter",
            .list(of: [], allowsEmpty: true), .low, .clusterWide,
            "Metrics reporter classes."),
        irrelevant(
            "metrics.recording.level", .string, "INFO", .any, .low, .readOnly,
            "Recording level of metrics: INFO, DEBUG or TRACE."),
        irrelevant(
            "kafka.metrics.reporters", .list, "", .list(of: [], allowsEmpty: true), .low, .readOnly,
            "Reporter classes for Kafka's Yammer metrics."),
        irrelevant(
            "kafka.metrics.polling.interval.secs", .int, "10", .atLeast(1), .low, .readOnly,
            "Seconds between polls by the reporters in `kafka.metrics.reporters`."),
        implemented(
            "telemetry.max.bytes", .int, "1048576", .atLeast(1), .low, .readOnly,
            "Maximum size in bytes, after compression, of the metrics that a client pushes "
                + "(KIP-714)."),
    ]
}
