extension TopicConfigs {
    /// Validates a topic's overrides: their names, their values, and their consistency with each
    /// other and with the defaults.
    ///
    /// - Parameters:
    ///   - overrides: The keys set for the topic.
    ///   - defaults: The values for keys that are not overridden, by topic key. A missing key gets
    ///     Apache Kafka's default.
    ///   - existing: The overrides before the change; empty for a new topic.
    /// - Throws: `ConfigError` for the first invalid key in name order.
    public static func validate(
        _ overrides: [String: String], defaults: [String: ConfigValue] = [:],
        existing: ConfigSet = [:]
    ) throws(ConfigError) {
        var values = defaultValues.merging(defaults) { $1 }
        for name in overrides.keys.sorted() {
            guard let definition = definition(name), let text = overrides[name] else {
                throw .unknownKey(name: name, resource: "topic")
            }
            values[name] = try definition.parse(text)
        }
        try checkConsistency(
            KnownValues(values: values),
            wasRemote: existing.value("remote.storage.enable") == .boolean(true))
    }

    private static func checkConsistency(
        _ values: KnownValues, wasRemote: Bool
    ) throws(ConfigError) {
        let minimum = values.number("min.compaction.lag.ms")
        let maximum = values.number("max.compaction.lag.ms")
        if minimum > maximum {
            throw .conflict(
                "conflict topic config setting min.compaction.lag.ms (\(minimum)) > "
                    + "max.compaction.lag.ms (\(maximum))")
        }
        if values.flag("remote.storage.enable") {
            // Reject enabling tiered storage, unless the topic already has it enabled, so that its
            // other configs can still be altered.
            guard wasRemote else {
                throw .conflict(
                    "Tiered Storage functionality is disabled in the broker: Martlet does not "
                        + "support remote.storage.enable=true. Remove the config."
                )
            }
            try checkRemote(values)
        } else if wasRemote, !values.flag("remote.log.delete.on.disable") {
            throw .conflict(
                "remote.storage.enable cannot be turned off while the topic's remote data is "
                    + "retained. Keep the data readable with remote.storage.enable=true and "
                    + "remote.log.copy.disable=true, or delete it with "
                    + "remote.storage.enable=false and remote.log.delete.on.disable=true.")
        }
    }

    private static func checkRemote(_ values: KnownValues) throws(ConfigError) {
        let policies = values.list("cleanup.policy")
        guard policies.isEmpty || policies == ["delete"] else {
            throw .conflict(
                "remote.storage.enable=true requires cleanup.policy to be delete or empty, not "
                    + "\(policies.joined(separator: ",")).")
        }
        for unit in ["bytes", "ms"] {
            let total = values.number("retention.\(unit)")
            let local = values.number("local.retention.\(unit)")
            try checkLocalRetention(unit, local: local, total: total)
            try checkCopyLag(
                unit, lag: values.number("remote.copy.lag.\(unit)"),
                local: local == -2 ? total : local)
            if values.flag("remote.log.copy.disable"), local != -2, local != total {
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
