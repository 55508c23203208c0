extension BrokerConfigs {
    /// Keys of tiered storage (KIP-405).
    static let tieredStorage: [ConfigDefinition] = [
        implemented(
            "remote.log.storage.system.enable", .boolean, "false", .any, .medium, .readOnly,
            "Allows topics to enable tiered storage. Setting `martlet.remote.storage` changes "
                + "the default to true."),
        implemented(
            "remote.log.storage.manager.impl.prefix", .string, "rsm.config.", .nonEmptyString,
            .medium, .readOnly,
            "Prefix of the configs that are passed to the remote storage manager."),
        irrelevant(
            "remote.log.metadata.manager.impl.prefix", .string, "rlmm.config.", .nonEmptyString,
            .medium, .readOnly,
            "Prefix of the configs that are passed to the remote log metadata manager."),
        implemented(
            "remote.log.storage.manager.class.name", .string, nil, .nonEmptyString, .medium,
            .readOnly,
            "Class name of the remote storage manager. With Aiven's class, Martlet takes the "
                + "store's location from that plug-in's keys; it runs no plug-in."),
        irrelevant(
            "remote.log.storage.manager.class.path", .string, nil, .any, .medium, .readOnly,
            "Class path of the remote storage manager."),
        irrelevant(
            "remote.log.metadata.manager.class.name", .string,
            "org.apache.kafka.server.log.remote.metadata.storage."
                + "TopicBasedRemoteLogMetadataManager",
            .nonEmptyString, .medium, .readOnly,
            "Class name of the remote log metadata manager. The default stores the metadata in a "
                + "topic."),
        irrelevant(
            "remote.log.metadata.manager.class.path", .string, nil, .any, .medium, .readOnly,
            "Class path of the remote log metadata manager."),
        irrelevant(
            "remote.log.metadata.manager.listener.name", .string, nil, .nonEmptyString, .medium,
            .readOnly,
            "Listener of this broker that the remote log metadata manager connects to."),
        irrelevant(
            "remote.log.metadata.custom.metadata.max.bytes", .int, "128", .atLeast(0), .low,
            .readOnly,
            "Maximum size in bytes of a remote segment's custom metadata."),
        irrelevant(
            "remote.log.index.file.cache.total.size.bytes", .long, "1073741824", .atLeast(1), .low,
            .clusterWide,
            "Bytes of local disk for cached remote indexes."),
        irrelevant(
            "remote.log.index.file.cache.ttl.ms", .long, "900000", .atLeast(-1), .low, .readOnly,
            "Milliseconds an unused cached index is kept; -1 for no limit."
        ).hidden,
        irrelevant(
            "remote.log.manager.thread.pool.size", .int, "2", .atLeast(1), .medium, .readOnly,
            "Number of threads that track remote offsets. Superseded by the copier, expiration "
                + "and follower thread pools."),
        implemented(
            "remote.log.manager.copier.thread.pool.size", .int, "10", .atLeast(1), .medium,
            .clusterWide,
            "Maximum number of segments that the broker uploads at a time."),
        irrelevant(
            "remote.log.manager.expiration.thread.pool.size", .int, "10", .atLeast(1), .medium,
            .clusterWide,
            "Number of threads that delete expired remote segments."),
        irrelevant(
            "remote.log.manager.follower.thread.pool.size", .int, "2", .atLeast(1), .medium,
            .clusterWide,
            "Number of threads that track remote offsets for follower partitions."),
        implemented(
            "remote.log.manager.task.interval.ms", .long, "30000", .atLeast(1), .low, .readOnly,
            "Milliseconds between runs of the tasks that upload and expire remote segments."),
        implemented(
            "remote.log.manager.task.retry.backoff.ms", .long, "500", .atLeast(1), .low, .readOnly,
            "Initial backoff in milliseconds before a failed remote log task is retried."
        ).hidden,
        implemented(
            "remote.log.manager.task.retry.backoff.max.ms", .long, "30000", .atLeast(1), .low,
            .readOnly,
            "Maximum backoff in milliseconds before a failed remote log task is retried."
        ).hidden,
        implemented(
            "remote.log.manager.task.retry.jitter", .double, "0.2", .realBetween(0, 0.5), .low,
            .readOnly,
            "Random jitter applied to the retry backoff of remote log tasks, as a fraction."
        ).hidden,
        implemented(
            "remote.log.reader.threads", .int, "10", .atLeast(1), .medium, .clusterWide,
            "Maximum number of downloads that the broker runs at a time."),
        irrelevant(
            "remote.log.reader.max.pending.tasks", .int, "100", .atLeast(1), .medium, .readOnly,
            "Maximum number of queued remote reads; further fetches are rejected."),
        implemented(
            "log.local.retention.ms", .long, "-2", .atLeast(-2), .medium, .clusterWide,
            "Default of `local.retention.ms` for topics."),
        implemented(
            "log.local.retention.bytes", .long, "-2", .atLeast(-2), .medium, .clusterWide,
            "Default of `local.retention.bytes` for topics."),
        implemented(
            "log.remote.copy.lag.ms", .long, "0", .atLeast(-1), .medium, .clusterWide,
            "Default of `remote.copy.lag.ms` for topics."),
        implemented(
            "log.remote.copy.lag.bytes", .long, "-1", .atLeast(-1), .medium, .clusterWide,
            "Default of `remote.copy.lag.bytes` for topics."),
        implemented(
            "remote.log.manager.copy.max.bytes.per.second", .long, "9223372036854775807",
            .atLeast(1), .medium, .clusterWide,
            "Maximum bytes per second uploaded to remote storage."),
        implemented(
            "remote.log.manager.copy.quota.window.num", .int, "11", .atLeast(1), .medium, .readOnly,
            "Number of samples retained for the remote upload quota."),
        implemented(
            "remote.log.manager.copy.quota.window.size.seconds", .int, "1", .atLeast(1), .medium,
            .readOnly,
            "Length in seconds of each sample for the remote upload quota."),
        implemented(
            "remote.log.manager.fetch.max.bytes.per.second", .long, "9223372036854775807",
            .atLeast(1), .medium, .clusterWide,
            "Maximum bytes per second fetched from remote storage."),
        implemented(
            "remote.log.manager.fetch.quota.window.num", .int, "11", .atLeast(1), .medium,
            .readOnly,
            "Number of samples retained for the remote fetch quota."),
        implemented(
            "remote.log.manager.fetch.quota.window.size.seconds", .int, "1", .atLeast(1), .medium,
            .readOnly,
            "Length in seconds of each sample for the remote fetch quota."),
        implemented(
            "remote.fetch.max.wait.ms", .int, "500", .atLeast(1), .medium, .clusterWide,
            "Milliseconds a fetch waits for a remote read."),
        implemented(
            "remote.list.offsets.request.timeout.ms", .long, "30000", .atLeast(1), .medium,
            .clusterWide,
            "Milliseconds an offset lookup waits for remote storage."),
    ]
}
