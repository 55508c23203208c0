extension BrokerConfigs {
    /// Keys of share groups and their coordinator (KIP-932).
    static let shareGroups: [ConfigDefinition] = [
        implemented(
            "group.share.delivery.count.limit", .int, "5", .between(2, 10), .medium, .readOnly,
            "Maximum number of delivery attempts for a record in a share group."),
        implemented(
            "group.share.max.delivery.count.limit", .int, "10", .between(5, 25), .medium, .readOnly,
            "Maximum `share.delivery.count.limit` that a group may set."),
        implemented(
            "group.share.min.delivery.count.limit", .int, "2", .between(2, 5), .medium, .readOnly,
            "Minimum `share.delivery.count.limit` that a group may set."),
        implemented(
            "group.share.record.lock.duration.ms", .int, "30000", .between(1000, 3600000), .medium,
            .readOnly,
            "Milliseconds that a share group member holds the lock on an acquired record."),
        implemented(
            "group.share.min.record.lock.duration.ms", .int, "15000", .between(1000, 30000),
            .medium, .readOnly,
            "Minimum `share.record.lock.duration.ms` that a group may set."),
        implemented(
            "group.share.max.record.lock.duration.ms", .int, "60000", .between(30000, 3600000),
            .medium, .readOnly,
            "Maximum `share.record.lock.duration.ms` that a group may set."),
        implemented(
            "group.share.partition.max.record.locks", .int, "2000", .between(100, 10000), .medium,
            .readOnly,
            "Maximum number of record locks per share partition."),
        implemented(
            "group.share.max.partition.max.record.locks", .int, "4000", .between(2000, 10000),
            .medium, .readOnly,
            "Maximum `share.partition.max.record.locks` that a group may set."),
        implemented(
            "group.share.min.partition.max.record.locks", .int, "100", .between(100, 2000), .medium,
            .readOnly,
            "Minimum `share.partition.max.record.locks` that a group may set."),
        irrelevant(
            "share.fetch.purgatory.purge.interval.requests", .int, "1000", .any, .medium, .readOnly,
            "Number of completed requests after which the share fetch purgatory is purged."),
        implemented(
            "group.share.max.share.sessions", .int, "2000", .atLeast(1), .medium, .readOnly,
            "Maximum number of share sessions per broker."),
        unsupported(
            "group.share.persister.class.name", .string,
            "org.apache.kafka.server.share.persister.DefaultStatePersister", .any, .medium,
            .readOnly,
            "Class that persists share group state.",
            instead: "Use the built-in store, `__share_group_state`"
        ).hidden,
        unsupported(
            "group.share.dlq.manager.class.name", .string,
            "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", .any, .medium,
            .readOnly,
            "Class that writes share group records to dead-letter topics.",
            instead:
                "Choose a dead-letter topic with a group's `errors.deadletterqueue.topic.name`"
        ).hidden,
        implemented(
            "share.coordinator.state.topic.num.partitions", .int, "50", .atLeast(1), .high,
            .readOnly,
            "Number of partitions of `__share_group_state`. Do not change it after deployment."),
        implemented(
            "share.coordinator.state.topic.replication.factor", .short, "3", .atLeast(1), .high,
            .readOnly,
            "Replication factor of `__share_group_state`."),
        implemented(
            "share.coordinator.state.topic.min.isr", .short, "2", .atLeast(1), .high, .readOnly,
            "Minimum number of in-sync replicas for a write to `__share_group_state`."),
        implemented(
            "share.coordinator.state.topic.segment.bytes", .int, "104857600", .atLeast(1), .high,
            .readOnly,
            "Segment size of `__share_group_state`, in bytes."),
        irrelevant(
            "share.coordinator.threads", .int, "1", .atLeast(1), .medium, .readOnly,
            "Number of share coordinator threads."),
        implemented(
            "share.coordinator.snapshot.update.records.per.snapshot", .int, "500", .between(0, 500),
            .medium, .readOnly,
            "Number of update records between snapshots of a share partition."),
        irrelevant(
            "share.coordinator.load.buffer.size", .int, "5242880", .atLeast(1), .high, .readOnly,
            "Size in bytes of each read from `__share_group_state` when state is loaded."),
        implemented(
            "share.coordinator.state.topic.compression.codec", .int, "0", .any, .high, .readOnly,
            "Compression codec of `__share_group_state`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
        irrelevant(
            "share.coordinator.append.linger.ms", .int, "-1", .atLeast(-1), .medium, .readOnly,
            "Milliseconds that the share coordinator accumulates writes before appending them; -1 "
                + "adapts to the load."
        ),
        implemented(
            "share.coordinator.write.timeout.ms", .int, "5000", .atLeast(1), .high, .readOnly,
            "Milliseconds that a write of share group state waits to be replicated."),
        implemented(
            "share.coordinator.state.topic.prune.interval.ms", .int, "300000", .atLeast(1), .low,
            .readOnly,
            "Milliseconds between deletions of obsolete records from `__share_group_state`."
        ).hidden,
        implemented(
            "share.coordinator.cold.partition.snapshot.interval.ms", .int, "300000", .atLeast(1),
            .low, .readOnly,
            "Milliseconds after which a snapshot of an idle share partition is written."
        ).hidden,
        irrelevant(
            "share.coordinator.cached.buffer.max.bytes", .int, "1048588", .atLeast(524288), .medium,
            .clusterWide,
            "Maximum size in bytes of a write buffer that the share coordinator keeps for reuse."),
    ]
}
