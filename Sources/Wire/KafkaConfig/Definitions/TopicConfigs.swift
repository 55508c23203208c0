/// Config keys of a topic, in the order Apache Kafka 4.4 declares them.
public enum TopicConfigs {
    /// Every key, internal ones included.
    public static let all: [ConfigDefinition] = general + TableConfigs.topic

    private static let general: [ConfigDefinition] = [
        implemented(
            "segment.bytes", .int, "1073741824", .atLeast(1048576), .medium, .resource,
            "Size in bytes at which the active segment is rolled."),
        implemented(
            "segment.ms", .long, "604800000", .atLeast(1), .medium, .resource,
            "Milliseconds after which the active segment is rolled even if it is not full."),
        implemented(
            "segment.jitter.ms", .long, "0", .atLeast(0), .medium, .resource,
            "Maximum random milliseconds subtracted from `segment.ms`, so that segments do not "
                + "all roll at once."
        ),
        implemented(
            "segment.index.bytes", .int, "10485760", .atLeast(4), .medium, .resource,
            "Maximum size in bytes of each offset index and time index file."),
        irrelevant(
            "flush.messages", .long, "9223372036854775807", .atLeast(1), .medium, .resource,
            "Number of records after which Kafka syncs the log. Martlet syncs all records; with "
                + "`martlet.durability=replicated`, only the default is accepted."
        ),
        irrelevant(
            "flush.ms", .long, "9223372036854775807", .atLeast(0), .medium, .resource,
            "Maximum milliseconds before Kafka syncs a record. It is treated like `flush.messages`."
        ),
        implemented(
            "retention.bytes", .long, "-1", .any, .medium, .resource,
            "Maximum size in bytes of a partition before its oldest segments are deleted; -1 for "
                + "no limit."),
        implemented(
            "retention.ms", .long, "604800000", .atLeast(-1), .medium, .resource,
            "Age in milliseconds at which segments are deleted; -1 for no limit."),
        implemented(
            "max.message.bytes", .int, "1048588", .atLeast(0), .medium, .resource,
            "Maximum size in bytes of a record batch, after compression."),
        implemented(
            "index.interval.bytes", .int, "4096", .atLeast(0), .medium, .resource,
            "Bytes of log data between index entries."),
        implemented(
            "delete.retention.ms", .long, "86400000", .atLeast(0), .medium, .resource,
            "Milliseconds that a compacted topic retains tombstones."),
        implemented(
            "min.compaction.lag.ms", .long, "0", .atLeast(0), .medium, .resource,
            "Minimum milliseconds that a record stays uncompacted."),
        implemented(
            "max.compaction.lag.ms", .long, "9223372036854775807", .atLeast(1), .medium, .resource,
            "Maximum milliseconds before a record becomes eligible for compaction."),
        implemented(
            "file.delete.delay.ms", .long, "60000", .atLeast(0), .medium, .resource,
            "Milliseconds between removing a segment from the log and deleting its files."),
        implemented(
            "min.cleanable.dirty.ratio", .double, "0.5", .realBetween(0, 1), .medium, .resource,
            "Minimum fraction of a log that must be uncompacted before compaction starts."),
        implemented(
            "cleanup.policy", .list, "delete", .list(of: ["compact", "delete"], allowsEmpty: true),
            .medium, .resource,
            "Cleanup policy for old segments: `delete`, `compact`, both, or empty for neither."),
        implemented(
            "unclean.leader.election.enable", .boolean, "false", .any, .medium, .resource,
            "Allows a replica outside the ISR to become leader as a last resort, which may lose "
                + "records."
        ),
        implemented(
            "min.insync.replicas", .int, "1", .atLeast(1), .medium, .resource,
            "Minimum number of in-sync replicas required to accept a write with `acks=all`."),
        implemented(
            "compression.type", .string, "producer",
            .oneOf(["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), .medium,
            .resource,
            "Compression codec of stored batches; `producer` keeps the producer's codec."),
        implemented(
            "compression.gzip.level", .int, "-1", .gzipLevel, .medium, .resource,
            "Compression level used when `compression.type` is gzip."),
        implemented(
            "compression.lz4.level", .int, "9", .between(1, 17), .medium, .resource,
            "Compression level used when `compression.type` is lz4."),
        implemented(
            "compression.zstd.level", .int, "3", .between(-131072, 22), .medium, .resource,
            "Compression level used when `compression.type` is zstd."),
        irrelevant(
            "preallocate", .boolean, "false", .any, .medium, .resource,
            "Preallocates the disk space of a new segment."),
        implemented(
            "message.timestamp.type", .string, "CreateTime",
            .oneOf(["CreateTime", "LogAppendTime"]), .medium, .resource,
            "Whether a record's timestamp is set by the producer (`CreateTime`) or by the broker "
                + "(`LogAppendTime`)."),
        implemented(
            "message.timestamp.before.max.ms", .long, "9223372036854775807", .atLeast(0), .medium,
            .resource,
            "Maximum milliseconds that a record's timestamp may be earlier than the broker's "
                + "clock."),
        implemented(
            "message.timestamp.after.max.ms", .long, "3600000", .atLeast(0), .medium, .resource,
            "Maximum milliseconds that a record's timestamp may be later than the broker's clock."),
        implemented(
            "leader.replication.throttled.replicas", .list, "", .throttledReplicas, .medium,
            .resource,
            "Replicas throttled on the leader's side, as partition:broker pairs or `*`."),
        implemented(
            "follower.replication.throttled.replicas", .list, "", .throttledReplicas, .medium,
            .resource,
            "Replicas throttled on the follower's side, as partition:broker pairs or `*`."),
        implemented(
            "remote.storage.enable", .boolean, "false", .any, .medium, .resource,
            "Enables tiered storage for the topic. A compacted topic is uploaded, but stays whole "
                + "on local disk."),
        implemented(
            "local.retention.ms", .long, "-2", .atLeast(-2), .medium, .resource,
            "Age in milliseconds at which uploaded segments are deleted from local disk; -2 uses "
                + "`retention.ms`."
        ),
        implemented(
            "local.retention.bytes", .long, "-2", .atLeast(-2), .medium, .resource,
            "Maximum bytes kept on local disk before uploaded segments are deleted from it; -2 "
                + "uses `retention.bytes`."),
        implemented(
            "remote.log.copy.disable", .boolean, "false", .any, .medium, .resource,
            "Stops uploads to remote storage and keeps the remote data readable."),
        implemented(
            "remote.copy.lag.ms", .long, "0", .atLeast(-1), .medium, .resource,
            "Milliseconds after its last record at which a rolled segment may be uploaded; 0 for "
                + "immediately, -1 to use the local retention (KIP-1241)."
        ),
        implemented(
            "remote.copy.lag.bytes", .long, "-1", .atLeast(-1), .medium, .resource,
            "Bytes of newer log data after which a rolled segment may be uploaded; 0 for "
                + "immediately, -1 to use the local retention (KIP-1241)."
        ),
        implemented(
            "remote.log.delete.on.disable", .boolean, "false", .any, .medium, .resource,
            "Deletes the remote data when tiered storage is turned off for the topic."),
        implemented(
            "errors.deadletterqueue.group.enable", .boolean, "false", .any, .medium, .resource,
            "Allows share groups to use this topic as their dead-letter queue (KIP-1191)."),
        implemented(
            "internal.segment.bytes", .int, nil, .any, .medium, .resource,
            "Segment size for tests, exempt from the minimum of `segment.bytes`."
        ).hidden,
        implemented(
            "martlet.remote.upload.interval.ms", .long, "3600000", .atLeast(1), .medium, .resource,
            "Maximum milliseconds that records of a tiered topic stay in the active segment "
                + "before it is rolled and uploaded."
        ).hidden,
        implemented(
            "martlet.remote.source.topic", .string, nil, .nonEmptyString, .low, .resource,
            "Name of the topic in `martlet.remote.source` that this read-only topic serves. It "
                + "can be set only when the topic is created."
        ).hidden,
        implemented(
            "martlet.remote.deleting", .long, nil, .any, .low, .resource,
            "Grace period in milliseconds of a topic that is read-only, and is deleted as soon as "
                + "the remote store has its last records. Only the controller sets it."
        ).hidden,
        implemented(
            "martlet.read.only", .boolean, "false", .any, .medium, .resource,
            "Rejects produced records with a retriable error. Open transactions can still end."
        ).hidden,
        implemented(
            "martlet.link.state", .string, nil, .any, .low, .resource,
            "The link that copies or has copied the topic, and its progress. Only the controller "
                + "sets it."
        ).hidden,
        implemented(
            "martlet.link.report", .string, nil, .any, .low, .resource,
            "The records that the last promotion or truncation of a linked topic affected. Only "
                + "the controller sets it."
        ).hidden,
    ]
}
