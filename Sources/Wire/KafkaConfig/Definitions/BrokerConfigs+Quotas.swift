extension BrokerConfigs {
    /// Keys of quotas and metrics.
    static let quotas: [ConfigDefinition] = [
        define(
            "quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for client quotas."),
        define(
            "replication.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for replication quotas."),
        define(
            "alter.log.dirs.replication.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for the quota on moves between log directories."),
        define(
            "controller.quota.window.num", .int, "11", .atLeast(1), .low, .readOnly,
            "Number of samples retained for controller mutation quotas."),
        define(
            "quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for client quotas."),
        define(
            "replication.quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for replication quotas."),
        define(
            "alter.log.dirs.replication.quota.window.size.seconds", .int, "1", .atLeast(1), .low,
            .readOnly,
            "Length in seconds of each sample for the quota on moves between log directories."),
        define(
            "controller.quota.window.size.seconds", .int, "1", .atLeast(1), .low, .readOnly,
            "Length in seconds of each sample for controller mutation quotas."),
        define(
            "client.quota.callback.class", .class, nil, .any, .low, .readOnly,
            "Plugin class that determines client quotas."),
        define(
            "leader.replication.throttled.rate", .long, "9223372036854775807", .atLeast(0), .medium,
            .clusterWide,
            "Maximum bytes per second that a leader sends for throttled replicas. It can only be "
                + "set dynamically."),
        define(
            "follower.replication.throttled.rate", .long, "9223372036854775807", .atLeast(0),
            .medium, .clusterWide,
            "Maximum bytes per second that a follower fetches for throttled replicas. It can only "
                + "be set dynamically."),
        define(
            "replica.alter.log.dirs.io.max.bytes.per.second", .long, "9223372036854775807",
            .atLeast(0), .medium, .clusterWide,
            "Maximum bytes per second for moving replicas between log directories. It can only be "
                + "set dynamically."),
        define(
            "metrics.num.samples", .int, "2", .atLeast(1), .low, .readOnly,
            "Number of samples over which metrics are computed."),
        define(
            "metrics.sample.window.ms", .long, "30000", .atLeast(1), .low, .readOnly,
            "Length in milliseconds of each metrics sample."),
        define(
            "metric.reporters", .list, "org.apache.kafka.common.metrics.JmxReporter",
            .list(of: [], allowsEmpty: true), .low, .clusterWide,
            "Metrics reporter classes."),
        define(
            "metrics.recording.level", .string, "INFO", .any, .low, .readOnly,
            "Recording level of metrics: INFO, DEBUG or TRACE."),
        define(
            "kafka.metrics.reporters", .list, "", .list(of: [], allowsEmpty: true), .low, .readOnly,
            "Reporter classes for Kafka's Yammer metrics."),
        define(
            "kafka.metrics.polling.interval.secs", .int, "10", .atLeast(1), .low, .readOnly,
            "Seconds between polls by the reporters in `kafka.metrics.reporters`."),
        define(
            "telemetry.max.bytes", .int, "1048576", .atLeast(1), .low, .readOnly,
            "Maximum size in bytes, after compression, of the metrics that a client pushes "
                + "(KIP-714)."),
    ]
}
