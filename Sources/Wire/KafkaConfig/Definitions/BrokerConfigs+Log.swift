extension BrokerConfigs {
    /// Broker configs for log directories, logs and compaction, including defaults for topics.
    static let log: [ConfigDefinition] = [
        implemented(
            "num.partitions", .int, "1", .atLeast(1), .medium, .readOnly,
            "Default number of partitions of a new topic."),
        implemented(
            "log.dir", .list, "/tmp/kafka-logs", .list(of: [], allowsEmpty: false), .high,
            .readOnly,
            "Log directories, used when `log.dirs` is not set."),
        implemented(
            "log.dirs", .list, nil, .list(of: [], allowsEmpty: false), .high, .readOnly,
            "Directories in which partition logs are stored."),
        implemented(
            "cordoned.log.dirs", .list, "", .list(of: [], allowsEmpty: true), .medium, .perBroker,
            "Log directories that receive no new partitions; `*` for all (KIP-1066)."),
        implemented(
            "log.segment.bytes", .int, "1073741824", .atLeast(1048576), .high, .clusterWide,
            "Default of `segment.bytes` for topics, in bytes."),
        implemented(
            "log.roll.ms", .long, nil, .any, .high, .clusterWide,
            "Default of `segment.ms` for topics. Takes precedence over `log.roll.hours`."),
        implemented(
            "log.roll.hours", .int, "168", .atLeast(1), .high, .readOnly,
            "Default age at which segments roll, in hours."),
        implemented(
            "log.roll.jitter.ms", .long, nil, .any, .high, .clusterWide,
            "Default of `segment.jitter.ms` for topics. Takes precedence over "
                + "`log.roll.jitter.hours`."),
        implemented(
            "log.roll.jitter.hours", .int, "0", .atLeast(0), .high, .readOnly,
            "Default maximum random jitter subtracted from the segment roll time, in hours."),
        implemented(
            "log.retention.ms", .long, nil, .any, .high, .clusterWide,
            "Default of `retention.ms` for topics. Takes precedence over `log.retention.minutes` "
                + "and `log.retention.hours`."),
        implemented(
            "log.retention.minutes", .int, nil, .any, .high, .readOnly,
            "Default retention time in minutes. Takes precedence over `log.retention.hours`."),
        implemented(
            "log.retention.hours", .int, "168", .any, .high, .readOnly,
            "Default retention time in hours."),
        implemented(
            "log.retention.bytes", .long, "-1", .any, .high, .clusterWide,
            "Default of `retention.bytes` for topics."),
        implemented(
            "log.retention.check.interval.ms", .long, "300000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between checks for segments that are eligible for deletion."),
        implemented(
            "log.cleanup.policy", .list, "delete",
            .list(of: ["compact", "delete"], allowsEmpty: true), .medium, .clusterWide,
            "Default of `cleanup.policy` for topics."),
        implemented(
            "log.index.size.max.bytes", .int, "10485760", .atLeast(4), .medium, .clusterWide,
            "Default of `segment.index.bytes` for topics."),
        implemented(
            "log.index.interval.bytes", .int, "4096", .atLeast(0), .medium, .clusterWide,
            "Default of `index.interval.bytes` for topics."),
        irrelevant(
            "log.flush.interval.messages", .long, "9223372036854775807", .atLeast(1), .high,
            .clusterWide,
            "Default of `flush.messages` for topics."),
        implemented(
            "log.segment.delete.delay.ms", .long, "60000", .atLeast(0), .high, .clusterWide,
            "Default of `file.delete.delay.ms` for topics."),
        irrelevant(
            "log.flush.scheduler.interval.ms", .long, "9223372036854775807", .any, .high, .readOnly,
            "Milliseconds between checks for logs that need a flush."),
        irrelevant(
            "log.flush.interval.ms", .long, nil, .any, .high, .clusterWide,
            "Default of `flush.ms` for topics. If it is not set, "
                + "`log.flush.scheduler.interval.ms` is used."),
        implemented(
            "log.flush.offset.checkpoint.interval.ms", .int, "60000", .atLeast(0), .high, .readOnly,
            "Milliseconds between updates of the recovery point checkpoint."),
        implemented(
            "log.flush.start.offset.checkpoint.interval.ms", .int, "60000", .atLeast(0), .high,
            .readOnly,
            "Milliseconds between updates of the log start offset checkpoint."),
        irrelevant(
            "log.preallocate", .boolean, "false", .any, .medium, .clusterWide,
            "Default of `preallocate` for topics."),
        irrelevant(
            "num.recovery.threads.per.data.dir", .int, "2", .atLeast(1), .high, .clusterWide,
            "Number of threads per log directory that recover logs at startup and close them at "
                + "shutdown."),
        implemented(
            "auto.create.topics.enable", .boolean, "true", .any, .high, .readOnly,
            "Creates a topic automatically when a client first requests its metadata."),
        implemented(
            "min.insync.replicas", .int, "1", .atLeast(1), .high, .clusterWide,
            "Minimum number of in-sync replicas required to accept a write with `acks=all`."),
        implemented(
            "log.message.timestamp.type", .string, "CreateTime",
            .oneOf(["CreateTime", "LogAppendTime"]), .medium, .clusterWide,
            "Default of `message.timestamp.type` for topics."),
        implemented(
            "log.message.timestamp.before.max.ms", .long, "9223372036854775807", .atLeast(0),
            .medium, .clusterWide,
            "Default of `message.timestamp.before.max.ms` for topics."),
        implemented(
            "log.message.timestamp.after.max.ms", .long, "3600000", .atLeast(0), .medium,
            .clusterWide,
            "Default of `message.timestamp.after.max.ms` for topics."),
        unsupported(
            "create.topic.policy.class.name", .class, nil, .any, .low, .readOnly,
            "Policy class that validates topic creation (controller only).",
            instead: "Restrict topic creation with ACLs"),
        unsupported(
            "alter.config.policy.class.name", .class, nil, .any, .low, .readOnly,
            "Policy class that validates config changes (controller only).",
            instead: "Restrict config changes with ACLs"),
        implemented(
            "log.dir.failure.timeout.ms", .long, "30000", .atLeast(1), .low, .readOnly,
            "Milliseconds that a broker tries to report a failed log directory to the controller "
                + "before it shuts down. If the key is not set, the broker keeps trying."),
        implemented(
            "log.initial.task.delay.ms", .long, "30000", .atLeast(0), .low, .readOnly,
            "Milliseconds after startup before retention and compaction first run. If the key is "
                + "not set, only their intervals apply."
        ).hidden,
        implemented(
            "message.max.bytes", .int, "1048588", .atLeast(0), .high, .clusterWide,
            "Default of `max.message.bytes` for topics."),
        implemented(
            "compression.type", .string, "producer",
            .oneOf(["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), .high,
            .clusterWide,
            "Compression codec of stored batches; `producer` keeps the producer's codec."),
        implemented(
            "compression.gzip.level", .int, "-1", .gzipLevel, .medium, .clusterWide,
            "Compression level used when `compression.type` is gzip."),
        implemented(
            "compression.lz4.level", .int, "9", .between(1, 17), .medium, .clusterWide,
            "Compression level used when `compression.type` is lz4."),
        implemented(
            "compression.zstd.level", .int, "3", .between(-131072, 22), .medium, .clusterWide,
            "Compression level used when `compression.type` is zstd."),
        implemented(
            "log.cleaner.threads", .int, "1", .atLeast(0), .medium, .clusterWide,
            "Number of log cleaner threads, which compact logs."),
        implemented(
            "log.cleaner.io.max.bytes.per.second", .double, "1.7976931348623157E308", .any, .medium,
            .clusterWide,
            "Maximum bytes per second that all log cleaner threads together may read and write."),
        implemented(
            "log.cleaner.dedupe.buffer.size", .long, "134217728", .any, .medium, .clusterWide,
            "Total memory in bytes for the offset maps of all log cleaner threads."),
        implemented(
            "log.cleaner.io.buffer.size", .int, "524288", .atLeast(0), .medium, .clusterWide,
            "Total memory in bytes for the I/O buffers of all log cleaner threads."),
        implemented(
            "log.cleaner.io.buffer.load.factor", .double, "0.9", .any, .medium, .clusterWide,
            "Maximum load factor of the log cleaner's offset map."),
        implemented(
            "log.cleaner.backoff.ms", .long, "15000", .atLeast(0), .medium, .clusterWide,
            "Milliseconds that the log cleaner sleeps when no log needs compaction."),
        implemented(
            "log.cleaner.min.cleanable.ratio", .double, "0.5", .realBetween(0, 1), .medium,
            .clusterWide,
            "Default of `min.cleanable.dirty.ratio` for topics."),
        implemented(
            "log.cleaner.enable", .boolean, "true", .any, .medium, .readOnly,
            "Enables the log cleaner. Without it, compacted topics grow without limit."),
        implemented(
            "log.cleaner.delete.retention.ms", .long, "86400000", .atLeast(0), .medium,
            .clusterWide,
            "Default of `delete.retention.ms` for topics."),
        implemented(
            "log.cleaner.min.compaction.lag.ms", .long, "0", .atLeast(0), .medium, .clusterWide,
            "Default of `min.compaction.lag.ms` for topics."),
        implemented(
            "log.cleaner.max.compaction.lag.ms", .long, "9223372036854775807", .atLeast(1), .medium,
            .clusterWide,
            "Default of `max.compaction.lag.ms` for topics."),
    ]
}
