/// Config keys of a group: consumer (KIP-848), share (KIP-932) and streams (KIP-1071).
public enum GroupConfigs {
    /// Every key, internal ones included.
    public static let all: [ConfigDefinition] = [
        implemented(
            "consumer.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .resource,
            "Milliseconds without a heartbeat after which a member is removed."),
        implemented(
            "consumer.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .resource,
            "Milliseconds between heartbeats of a member."),
        implemented(
            "consumer.assignment.interval.ms", .int, "1000", .atLeast(0), .medium, .resource,
            "Minimum milliseconds between assignment updates."),
        irrelevant(
            "consumer.assignor.offload.enable", .boolean, "true", .any, .medium, .resource,
            "Computes assignments on a background thread."
        ).hidden,
        implemented(
            "share.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .resource,
            "Milliseconds without a heartbeat after which a member is removed."),
        implemented(
            "share.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .resource,
            "Milliseconds between heartbeats of a member."),
        implemented(
            "share.record.lock.duration.ms", .int, "30000", .atLeast(1000), .medium, .resource,
            "Milliseconds that a member holds the lock on an acquired record."),
        implemented(
            "share.delivery.count.limit", .int, "5", .atLeast(2), .medium, .resource,
            "Maximum number of delivery attempts for a record."),
        implemented(
            "share.partition.max.record.locks", .int, "2000", .atLeast(100), .medium, .resource,
            "Maximum number of record locks per share partition."),
        implemented(
            "share.auto.offset.reset", .string, "latest", .shareOffsetReset, .medium, .resource,
            "Initial offset of a share partition: `earliest`, `latest`, or `by_duration:` "
                + "followed by an ISO 8601 duration."
        ),
        implemented(
            "share.isolation.level", .string, "read_uncommitted",
            .oneOf(["read_committed", "read_uncommitted"]), .medium, .resource,
            "Whether records of open and aborted transactions are delivered."),
        implemented(
            "share.renew.acknowledge.enable", .boolean, "true", .any, .medium, .resource,
            "Allows members to renew the lock on a record."),
        implemented(
            "share.assignment.interval.ms", .int, "1000", .atLeast(0), .medium, .resource,
            "Minimum milliseconds between assignment updates."),
        irrelevant(
            "share.assignor.offload.enable", .boolean, "true", .any, .medium, .resource,
            "Computes assignments on a background thread."
        ).hidden,
        implemented(
            "streams.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .resource,
            "Milliseconds without a heartbeat after which a member is removed."),
        implemented(
            "streams.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .resource,
            "Milliseconds between heartbeats of a member."),
        implemented(
            "streams.num.standby.replicas", .int, "0", .atLeast(0), .medium, .resource,
            "Number of standby replicas for each task."),
        implemented(
            "streams.initial.rebalance.delay.ms", .int, "3000", .atLeast(0), .medium, .resource,
            "Milliseconds that a new group waits for more members before its first rebalance."),
        implemented(
            "streams.assignment.interval.ms", .int, "1000", .atLeast(0), .medium, .resource,
            "Minimum milliseconds between assignment updates."),
        irrelevant(
            "streams.assignor.offload.enable", .boolean, "true", .any, .medium, .resource,
            "Computes assignments on a background thread."
        ).hidden,
        implemented(
            "streams.task.offset.interval.ms", .int, "60000", .atLeast(1), .medium, .resource,
            "Milliseconds between a member's reports of its tasks' changelog offsets."
        ).hidden,
        irrelevant(
            "streams.num.warmup.replicas", .int, "2", .atLeast(0), .medium, .resource,
            "Maximum number of concurrent warm-up tasks."
        ).hidden,
        implemented(
            "streams.rack.aware.assignment.tags", .list, "", .list(of: [], allowsEmpty: true), .low,
            .resource,
            "Client tag keys used to spread standby replicas across racks."),
        implemented(
            "streams.acceptable.recovery.lag", .long, "10000", .atLeast(0), .medium, .resource,
            "Maximum changelog lag, in offsets, at which a client counts as caught up on a task."
        ).hidden,
        unsupported(
            "streams.assignor.name", .string, nil, .any, .medium, .resource,
            "Assignor of this group, one of `group.streams.assignors`.",
            instead: "Use the `sticky` assignor", accepts: ["sticky"]),
        implemented(
            "errors.deadletterqueue.topic.name", .string, "", .any, .medium, .resource,
            "Dead-letter topic of this share group; empty for none (KIP-1191)."),
        implemented(
            "errors.deadletterqueue.copy.record.enable", .boolean, "false", .any, .medium,
            .resource,
            "Copies the original key and value into the dead-letter record (KIP-1191)."),
        implemented(
            "martlet.share.retry.backoff.ms", .long, "0", .between(0, 86_400_000), .medium,
            .resource,
            "Milliseconds that a record waits after its first failed delivery; 0 for no backoff."),
        implemented(
            "martlet.share.retry.backoff.multiplier", .double, "2.0", .realBetween(1, 100), .low,
            .resource, "Factor by which the retry backoff grows with each further delivery."),
        implemented(
            "martlet.share.retry.backoff.max.ms", .long, "300000", .between(1, 86_400_000), .low,
            .resource, "Maximum retry backoff in milliseconds."),
        implemented(
            "martlet.share.order", .string, "none", .oneOf(["none", "key"]), .medium, .resource,
            "With `key`, a record is first delivered only after all earlier records with its key "
                + "in the partition are finished."),
        implemented(
            "martlet.share.delay.ms", .long, "0", .between(0, 31_536_000_000), .medium, .resource,
            "Milliseconds after its batch's largest timestamp before a record is delivered."),
        implemented(
            "martlet.share.delay.max.ms", .long, "0", .between(0, 31_536_000_000), .medium,
            .resource,
            "Maximum milliseconds after its timestamp by which the header `martlet.deliver.at` "
                + "delays a record; 0 ignores the header."),
        implemented(
            "martlet.share.look.ahead.records", .int, "50000", .between(100, 1_000_000), .low,
            .resource,
            "Maximum number of unfinished records that a partition tracks for backoff, key order "
                + "and header delays."),
        implemented(
            "martlet.share.fairness.enable", .boolean, "false", .any, .medium, .resource,
            "Limits each member to an equal part of a partition's in-flight records."),
    ]
}
