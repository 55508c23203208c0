extension BrokerConfigs {
    /// Keys of the group coordinator.
    static let groups: [ConfigDefinition] = [
        implemented(
            "group.coordinator.rebalance.protocols", .list, "classic,consumer,streams",
            .list(of: ["consumer", "classic", "share", "streams"], allowsEmpty: false), .medium,
            .readOnly,
            "Rebalance protocols that are enabled. Deprecated in Apache Kafka."),
        irrelevant(
            "group.coordinator.threads", .int, "4", .atLeast(1), .high, .readOnly,
            "Number of group coordinator threads."),
        irrelevant(
            "group.coordinator.background.threads", .int, "2", .atLeast(1), .high, .readOnly,
            "Number of threads that compute assignments and resolve regular expressions."),
        irrelevant(
            "group.coordinator.append.linger.ms", .int, "-1", .atLeast(-1), .medium, .readOnly,
            "Milliseconds that the group coordinator accumulates writes before appending them; -1 "
                + "adapts to the load."
        ),
        implemented(
            "offsets.commit.timeout.ms", .int, "5000", .atLeast(1), .high, .readOnly,
            "Milliseconds that a response of the group coordinator waits for replication before it "
                + "becomes COORDINATOR_NOT_AVAILABLE. If the key is not set, there is no limit."),
        irrelevant(
            "offsets.load.buffer.size", .int, "5242880", .atLeast(1), .high, .readOnly,
            "Size in bytes of each read from `__consumer_offsets` when offsets are loaded."),
        implemented(
            "offsets.topic.replication.factor", .short, "3", .atLeast(1), .high, .readOnly,
            "Replication factor of `__consumer_offsets`."),
        implemented(
            "offsets.topic.num.partitions", .int, "50", .atLeast(1), .high, .readOnly,
            "Number of partitions of `__consumer_offsets`. Do not change it after deployment."),
        implemented(
            "offsets.topic.segment.bytes", .int, "104857600", .atLeast(1), .high, .readOnly,
            "Segment size of `__consumer_offsets`, in bytes."),
        implemented(
            "offsets.topic.compression.codec", .int, "0", .any, .high, .readOnly,
            "Compression codec of `__consumer_offsets`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
        irrelevant(
            "group.coordinator.cached.buffer.max.bytes", .int, "1048588", .atLeast(524288), .medium,
            .clusterWide,
            "Maximum size in bytes of a write buffer that the group coordinator keeps for reuse."),
        implemented(
            "offset.metadata.max.bytes", .int, "4096", .any, .high, .readOnly,
            "Maximum size in bytes of the metadata of an offset commit."),
        implemented(
            "offsets.retention.minutes", .int, "10080", .atLeast(1), .high, .readOnly,
            "Minutes that committed offsets are retained after their group becomes empty."),
        implemented(
            "offsets.retention.check.interval.ms", .long, "600000", .atLeast(1), .high, .readOnly,
            "Milliseconds between checks for expired offsets."),
        implemented(
            "group.min.session.timeout.ms", .int, "6000", .any, .medium, .readOnly,
            "Minimum session timeout that a classic group member may request, in milliseconds."),
        implemented(
            "group.max.session.timeout.ms", .int, "1800000", .any, .medium, .readOnly,
            "Maximum session timeout that a classic group member may request, in milliseconds."),
        implemented(
            "group.initial.rebalance.delay.ms", .int, "3000", .any, .medium, .readOnly,
            "Milliseconds that a new classic group waits for more members before its first "
                + "rebalance."),
        implemented(
            "group.max.size", .int, "2147483647", .atLeast(1), .medium, .readOnly,
            "Maximum number of members in a classic group."),
        implemented(
            "group.consumer.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Milliseconds without a heartbeat after which a consumer group member is removed."),
        implemented(
            "group.consumer.min.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Minimum `consumer.session.timeout.ms` that a group may set."),
        implemented(
            "group.consumer.max.session.timeout.ms", .int, "60000", .atLeast(1), .medium, .readOnly,
            "Maximum `consumer.session.timeout.ms` that a group may set."),
        implemented(
            "group.consumer.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between heartbeats of a consumer group member."),
        implemented(
            "group.consumer.min.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium,
            .readOnly,
            "Minimum `consumer.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.consumer.max.heartbeat.interval.ms", .int, "15000", .atLeast(1), .medium,
            .readOnly,
            "Maximum `consumer.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.consumer.max.size", .int, "2147483647", .atLeast(1), .medium, .readOnly,
            "Maximum number of members in a consumer group."),
        implemented(
            "group.consumer.assignors", .list, "uniform,range", .list(of: [], allowsEmpty: false),
            .medium, .readOnly,
            "Server-side assignors for consumer groups. The first is the default."),
        implemented(
            "group.consumer.migration.policy", .string, "bidirectional",
            .oneOfIgnoringCase(["BIDIRECTIONAL", "UPGRADE", "DOWNGRADE", "DISABLED"]), .medium,
            .readOnly,
            "Directions in which a running group may be converted between the classic and "
                + "consumer protocols."),
        implemented(
            "group.consumer.assignment.interval.ms", .int, "1000", .atLeast(0), .medium,
            .clusterWide,
            "Minimum milliseconds between assignment updates of a consumer group."),
        implemented(
            "group.consumer.min.assignment.interval.ms", .int, "0", .atLeast(0), .medium, .readOnly,
            "Minimum `consumer.assignment.interval.ms` that a group may set."),
        implemented(
            "group.consumer.max.assignment.interval.ms", .int, "15000", .atLeast(0), .medium,
            .readOnly,
            "Maximum `consumer.assignment.interval.ms` that a group may set."),
        irrelevant(
            "group.consumer.assignor.offload.enable", .boolean, "true", .any, .medium, .clusterWide,
            "Computes consumer group assignments on a background thread."
        ).hidden,
        implemented(
            "group.consumer.regex.refresh.interval.ms", .int, "600000", .atLeast(10000), .medium,
            .readOnly,
            "Milliseconds between refreshes of regular expression subscriptions."
        ).hidden,
        implemented(
            "group.share.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Milliseconds without a heartbeat after which a share group member is removed."),
        implemented(
            "group.share.min.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Minimum `share.session.timeout.ms` that a group may set."),
        implemented(
            "group.share.max.session.timeout.ms", .int, "60000", .atLeast(1), .medium, .readOnly,
            "Maximum `share.session.timeout.ms` that a group may set."),
        implemented(
            "group.share.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between heartbeats of a share group member."),
        implemented(
            "group.share.min.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .readOnly,
            "Minimum `share.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.share.max.heartbeat.interval.ms", .int, "15000", .atLeast(1), .medium, .readOnly,
            "Maximum `share.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.share.max.size", .int, "200", .between(1, 1000), .medium, .readOnly,
            "Maximum number of members in a share group."),
        implemented(
            "group.share.assignors", .list, "simple", .list(of: [], allowsEmpty: false), .medium,
            .readOnly,
            "Server-side assignor for share groups. The list must have exactly one entry."),
        implemented(
            "group.share.assignment.interval.ms", .int, "1000", .atLeast(0), .medium, .clusterWide,
            "Minimum milliseconds between assignment updates of a share group."),
        implemented(
            "group.share.min.assignment.interval.ms", .int, "0", .atLeast(0), .medium, .readOnly,
            "Minimum `share.assignment.interval.ms` that a group may set."),
        implemented(
            "group.share.max.assignment.interval.ms", .int, "15000", .atLeast(0), .medium,
            .readOnly,
            "Maximum `share.assignment.interval.ms` that a group may set."),
        irrelevant(
            "group.share.assignor.offload.enable", .boolean, "true", .any, .medium, .clusterWide,
            "Computes share group assignments on a background thread."
        ).hidden,
        implemented(
            "group.share.initialize.retry.interval.ms", .int, "30000", .atLeast(1), .low, .readOnly,
            "Milliseconds before the initialization of share group state is retried."
        ).hidden,
        implemented(
            "errors.deadletterqueue.auto.create.topics.enable", .boolean, "false", .any, .medium,
            .clusterWide,
            "Creates a share group's dead-letter topic if it does not exist (KIP-1191)."),
        implemented(
            "errors.deadletterqueue.topic.name.prefix", .string, "dlq.", .any, .medium,
            .clusterWide,
            "Required prefix of dead-letter topic names; empty allows any name (KIP-1191)."),
        implemented(
            "group.streams.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Milliseconds without a heartbeat after which a streams group member is removed."),
        implemented(
            "group.streams.min.session.timeout.ms", .int, "45000", .atLeast(1), .medium, .readOnly,
            "Minimum `streams.session.timeout.ms` that a group may set."),
        implemented(
            "group.streams.max.session.timeout.ms", .int, "60000", .atLeast(1), .medium, .readOnly,
            "Maximum `streams.session.timeout.ms` that a group may set."),
        implemented(
            "group.streams.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between heartbeats of a streams group member."),
        implemented(
            "group.streams.min.heartbeat.interval.ms", .int, "5000", .atLeast(1), .medium,
            .readOnly,
            "Minimum `streams.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.streams.max.heartbeat.interval.ms", .int, "15000", .atLeast(1), .medium,
            .readOnly,
            "Maximum `streams.heartbeat.interval.ms` that a group may set."),
        implemented(
            "group.streams.max.size", .int, "2147483647", .atLeast(1), .medium, .readOnly,
            "Maximum number of members in a streams group."),
        implemented(
            "group.streams.num.standby.replicas", .int, "0", .atLeast(0), .medium, .readOnly,
            "Number of standby replicas for each task."),
        implemented(
            "group.streams.max.standby.replicas", .int, "2", .atLeast(0), .medium, .readOnly,
            "Maximum `streams.num.standby.replicas` that a group may set."),
        implemented(
            "group.streams.initial.rebalance.delay.ms", .int, "3000", .atLeast(0), .medium,
            .readOnly,
            "Milliseconds that a new streams group waits for more members before its first "
                + "rebalance."),
        implemented(
            "group.streams.assignment.interval.ms", .int, "1000", .atLeast(0), .medium,
            .clusterWide,
            "Minimum milliseconds between assignment updates of a streams group."),
        implemented(
            "group.streams.min.assignment.interval.ms", .int, "0", .atLeast(0), .medium, .readOnly,
            "Minimum `streams.assignment.interval.ms` that a group may set."),
        implemented(
            "group.streams.max.assignment.interval.ms", .int, "15000", .atLeast(0), .medium,
            .readOnly,
            "Maximum `streams.assignment.interval.ms` that a group may set."),
        unsupported(
            "group.streams.assignors", .list, "sticky", .list(of: [], allowsEmpty: false), .medium,
            .readOnly,
            "Task assignors for streams groups. The first is the default.",
            instead: "Use the `sticky` assignor"),
        irrelevant(
            "group.streams.assignor.offload.enable", .boolean, "true", .any, .medium, .clusterWide,
            "Computes streams group assignments on a background thread."
        ).hidden,
        implemented(
            "group.streams.task.offset.interval.ms", .int, "60000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between a member's reports of its tasks' changelog offsets."
        ).hidden,
        implemented(
            "group.streams.min.task.offset.interval.ms", .int, "15000", .atLeast(1), .medium,
            .readOnly,
            "Minimum `streams.task.offset.interval.ms` that a group may set."
        ).hidden,
        irrelevant(
            "group.streams.num.warmup.replicas", .int, "2", .atLeast(0), .medium, .readOnly,
            "Maximum number of concurrent warm-up tasks."
        ).hidden,
        irrelevant(
            "group.streams.max.warmup.replicas", .int, "20", .atLeast(0), .medium, .readOnly,
            "Maximum `streams.num.warmup.replicas` that a group may set."
        ).hidden,
        implemented(
            "group.streams.rack.aware.assignment.tags", .list, "", .list(of: [], allowsEmpty: true),
            .low, .readOnly,
            "Client tag keys used to spread standby replicas across racks."),
        irrelevant(
            "group.streams.topology.description.plugin.class", .class, nil, .any, .medium,
            .readOnly,
            "Plugin class that stores topology descriptions (KIP-1331). If it is not set, none "
                + "are stored."),
        implemented(
            "group.streams.acceptable.recovery.lag", .long, "10000", .atLeast(0), .medium,
            .readOnly,
            "Maximum changelog lag, in offsets, at which a client counts as caught up on a task."
        ).hidden,
    ]
}
