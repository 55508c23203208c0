extension TopicConfigs {
    /// Validates a topic's overrides: their names, their values, and their consistency with each
    /// other and with the defaults.
    ///
    /// - Parameters:
    ///   - overrides: The keys set for the topic.
    ///   - defaults: The values for keys that are not overridden, by topic key. A missing key gets
    ///     Apache Kafka's default.
    ///   - existing: The overrides before the change; empty for a new topic.
    ///   - tieringObstacle: Why tiered storage cannot be enabled, with the remedy; `nil` if it can.
    /// - Throws: `ConfigError` for the first invalid key in name order.
    public static func validate(
        _ overrides: [String: String], defaults: [String: ConfigValue] = [:],
        existing: ConfigSet = [:], tieringObstacle: String? = nil
    ) throws(ConfigError) {
        var values = defaultValues.merging(defaults) { $1 }
        for name in overrides.keys.sorted() {
            guard let definition = definition(name), let text = overrides[name] else {
                throw .unknownKey(name: name, resource: "topic")
            }
            values[name] = try definition.parse(text)
        }
        try checkCompactionLag(KnownValues(values: values))
        let oldPolicy =
            existing.listIfSet(.cleanupPolicy)
            ?? KnownValues(values: defaults).listIfSet(.cleanupPolicy)
        try checkTiering(
            KnownValues(values: values),
            wasRemote: existing.flagIfSet(.remoteStorageEnable) == true,
            wasCompacted: oldPolicy?.contains("compact") == true, obstacle: tieringObstacle)
    }

    private static func checkCompactionLag(_ values: KnownValues) throws(ConfigError) {
        let minimum = values.number(.minCompactionLagMs)
        let maximum = values.number(.maxCompactionLagMs)
        if minimum > maximum {
            throw .conflict(
                "conflict topic config setting min.compaction.lag.ms (\(minimum)) > "
                    + "max.compaction.lag.ms (\(maximum))")
        }
    }

    private static func checkTiering(
        _ values: KnownValues, wasRemote: Bool, wasCompacted: Bool, obstacle: String?
    ) throws(ConfigError) {
        if values.flag(.remoteStorageEnable) {
            // A topic that already has tiered storage enabled can still be altered.
            if let obstacle, !wasRemote {
                throw .conflict(
                    "Tiered Storage functionality is disabled in the broker: \(obstacle)")
            }
            if wasRemote, !wasCompacted, values.list(.cleanupPolicy).contains("compact") {
                throw .conflict(
                    "cleanup.policy of a tiered topic cannot change to compact, because compaction "
                        + "needs the whole log on local disk. Copy the records to a new topic "
                        + "that has cleanup.policy=compact.")
            }
            try checkRemote(values)
        } else if wasRemote, !values.flag(.remoteLogDeleteOnDisable) {
            throw .conflict(
                "remote.storage.enable cannot be turned off while the topic's remote data is "
                    + "retained. Keep the data readable with remote.storage.enable=true and "
                    + "remote.log.copy.disable=true, or delete it with "
                    + "remote.storage.enable=false and remote.log.delete.on.disable=true.")
        }
    }

    private static func checkRemote(_ values: KnownValues) throws(ConfigError) {
        typealias Key = ConfigKey<Int64>
        let limits: [(String, Key, Key, Key)] = [
            ("bytes", .retentionBytes, .localRetentionBytes, .remoteCopyLagBytes),
            ("ms", .retentionMs, .localRetentionMs, .remoteCopyLagMs),
        ]
        for (unit, totalKey, localKey, lagKey) in limits {
            let total = values.number(totalKey)
            let local = values.number(localKey)
            try checkLocalRetention(unit, local: local, total: total)
            try checkCopyLag(unit, lag: values.number(lagKey), local: local == -2 ? total : local)
            if values.flag(.remoteLogCopyDisable), local != -2, local != total {
                throw .conflict(
                    "remote.log.copy.disable=true requires local.retention.\(unit) (\(local)) to "
                        + "be -2 or equal to retention.\(unit) (\(total)).")
            }
        }
    }

    private static func checkLocalRetention(
        _ unit: String, local: Int64, total: Int64
    ) throws(ConfigError) {
        guard total > -1, local != -2 else { return }
        if local == -1 {
            throw .invalidValue(
                name: "local.retention.\(unit)", value: "-1",
                reason: "Value must not be -1 as retention.\(unit) value is set as \(total).")
        }
        if local > total {
            throw .invalidValue(
                name: "local.retention.\(unit)", value: String(local),
                reason: "Value must not be more than retention.\(unit) property value: \(total)")
        }
    }

    private static func checkCopyLag(
        _ unit: String, lag: Int64, local: Int64
    ) throws(ConfigError) {
        guard lag > 0, local >= 0, lag > local else { return }
        throw .invalidValue(
            name: "remote.copy.lag.\(unit)", value: String(lag),
            reason: "Value must not exceed local.retention.\(unit) (effective value: \(local))")
    }
}
