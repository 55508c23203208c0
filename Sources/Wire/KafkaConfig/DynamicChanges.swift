/// The effect of changing a broker config on a running node (KIP-226).
public enum ConfigChangeEffect: Sendable, Equatable {
    /// The new value takes effect immediately.
    case atOnce
    /// The node reads the key only from its static configuration, at startup.
    case afterRestart
}

extension BrokerConfigs {
    /// Returns the effect of setting a key, with or without a listener prefix, on a running node.
    /// Unknown keys, and irrelevant keys that are dynamic in Apache Kafka, count as `atOnce`, so
    /// that they are accepted and stored.
    public static func changeEffect(_ name: String) -> ConfigChangeEffect {
        guard let definition = definition(name) else { return .atOnce }
        if definition.keyClass == .irrelevant, !definition.isReadOnly { return .atOnce }
        if LinkConfigs.split(name) != nil { return .atOnce }
        let key = listenerBaseName(name) ?? name
        if appliedImmediately.contains(key) || isListenerStoreKey(name) { return .atOnce }
        return .afterRestart
    }

    /// The dynamic broker configs of Apache Kafka that Martlet applies immediately.
    static let appliedImmediately: Set<String> = [
        "compression.gzip.level", "compression.lz4.level", "compression.type",
        "compression.zstd.level", "config.providers", "cordoned.log.dirs",
        "errors.deadletterqueue.auto.create.topics.enable",
        "errors.deadletterqueue.topic.name.prefix", "follower.fetch.last.tiered.offset.enable",
        "follower.replication.throttled.rate", "group.consumer.assignment.interval.ms",
        "group.share.assignment.interval.ms", "leader.replication.throttled.rate",
        "listener.security.protocol.map", "listeners",
        "log.cleaner.backoff.ms", "log.cleaner.dedupe.buffer.size",
        "log.cleaner.delete.retention.ms", "log.cleaner.io.buffer.load.factor",
        "log.cleaner.io.buffer.size", "log.cleaner.io.max.bytes.per.second",
        "log.cleaner.max.compaction.lag.ms", "log.cleaner.min.cleanable.ratio",
        "log.cleaner.min.compaction.lag.ms", "log.cleaner.threads", "log.cleanup.policy",
        "log.index.interval.bytes", "log.index.size.max.bytes", "log.local.retention.bytes",
        "log.local.retention.ms", "log.message.timestamp.after.max.ms",
        "log.message.timestamp.before.max.ms", "log.message.timestamp.type",
        "log.remote.copy.lag.bytes", "log.remote.copy.lag.ms", "log.retention.bytes",
        "log.retention.ms", "log.roll.jitter.ms", "log.roll.ms", "log.segment.bytes",
        "log.segment.delete.delay.ms", "martlet.internal.topics", "martlet.remote.history",
        "martlet.remote.deleted.topic.retention.ms", "martlet.remote.resume.enable",
        "martlet.disk.min.free.bytes", "martlet.remote.new.topics", "martlet.repair.accepted.loss",
        "martlet.scrub.bytes.per.second", "martlet.scrub.interval.ms", "martlet.scrub.request",
        "martlet.replica.slow.ms", "martlet.tombstone.grace.ms", "martlet.remote.grace.periods",
        "martlet.links.deleted.topics", "martlet.remote.recovery.point.interval.ms",
        "martlet.remote.owner", "martlet.remote.upload.interval.ms", "max.connection.creation.rate",
        "max.connections", "max.connections.per.ip", "max.connections.per.ip.overrides",
        "message.max.bytes", "min.insync.replicas", "num.io.threads", "num.replica.fetchers",
        "producer.id.expiration.ms", "martlet.acls.max", "martlet.client.ids.max",
        "martlet.groups.max", "martlet.producer.ids.max", "martlet.transactional.ids.max",
        "remote.fetch.max.wait.ms", "remote.list.offsets.request.timeout.ms",
        "remote.log.manager.copier.thread.pool.size",
        "remote.log.manager.copy.max.bytes.per.second",
        "remote.log.manager.fetch.max.bytes.per.second", "remote.log.reader.threads",
        "replica.alter.log.dirs.io.max.bytes.per.second",
        "transaction.partition.verification.enable", "unclean.leader.election.enable",
        "martlet.balance", "martlet.balance.bytes.per.second", "martlet.balance.disk.percent",
        "martlet.balance.interval.ms", "martlet.balance.leader.rack", "martlet.balance.max.moves",
        "martlet.balance.paused", "martlet.balance.remove.brokers",
        "martlet.balance.replace.after.ms", "martlet.balance.state",
    ]
}

extension BrokerConfigs {
    /// Validates a config change on a running node. The new values must be consistent, and a thread
    /// pool may grow or shrink by at most a factor of two at a time.
    ///
    /// - Throws: `ConfigError` describing the allowed values.
    public static func checkChange(
        from old: some ConfigValues, to new: some ConfigValues
    ) throws(ConfigError) {
        for key: ConfigKey<Int64> in [.numIOThreads, .logCleanerThreads, .numReplicaFetchers] {
            try checkThreads(key.name, from: old.number(key), to: new.number(key))
        }
        for key: ConfigKey<Int64> in [.maxConnections, .maxConnectionCreationRate] {
            let value = new.number(key)
            guard value <= 0, old.number(key) != value else { continue }
            throw .invalidValue(
                name: key.name, value: String(value),
                reason:
                    "Value must be at least 1 on a running node, or no client could connect to it")
        }
        try checkConsistency(new)
        let known = GroupConfigs.problems(ofBroker: old)
        if let problem = GroupConfigs.problems(ofBroker: new).first(where: { !known.contains($0) })
        {
            throw .conflict(problem)
        }
        // Validate `cordoned.log.dirs` only if it changes, so that a stored invalid entry does not
        // block changes to other configs.
        if new.list(.cordonedLogDirs) != old.list(.cordonedLogDirs) { try checkCordoned(new) }
    }

    private static func checkThreads(
        _ name: String, from old: Int64, to new: Int64
    ) throws(ConfigError) {
        let reason: String? =
            if new == old {
                nil
            } else if new < 1 {
                "value should be at least 1"
            } else if new < old / 2 {
                "value should be at least half the current value \(old)"
            } else if new > old * 2 {
                "value should not be greater than double the current value \(old)"
            } else {
                nil
            }
        guard let reason else { return }
        throw .conflict(
            "Dynamic thread count update validation failed for \(name)=\(new), \(reason)")
    }

    private static func checkCordoned(_ values: some ConfigValues) throws(ConfigError) {
        let directories = values.listIfSet(.logDirs) ?? values.list(.logDir)
        // Skip the check if neither `log.dirs` nor `log.dir` is set: the node may have been given
        // its directories in another way.
        guard values.listIfSet(.logDirs) != nil || directories != defaultValues["log.dir"]?.list
        else { return }
        let cordoned = values.list(.cordonedLogDirs)
        for path in cordoned where path != "*" && !directories.contains(path) {
            throw .invalidValue(
                name: "cordoned.log.dirs", value: path,
                reason:
                    "Each entry must be one of the log directories: "
                    + "\(directories.joined(separator: ","))"
            )
        }
    }
}
