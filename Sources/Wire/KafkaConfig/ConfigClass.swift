/// How Martlet treats one of Apache Kafka's config keys. Every key is in exactly one class.
public enum ConfigClass: Sendable, Equatable {
    /// The key takes effect as in Apache Kafka.
    case implemented
    /// The key cannot change records, offsets or access here, so it is accepted and has no effect.
    case irrelevant
    /// The key would change results or protection. Only an empty value, the default and the values
    /// in `accepts` are allowed; `instead` describes the alternative.
    case unsupported(instead: String, accepts: [String])
}

extension ConfigDefinition {
    /// Returns the alternative if the key is unsupported and `text` is not one of its allowed
    /// values, and otherwise `nil`. Each entry of a list must be allowed.
    public func alternative(to text: String) -> String? {
        guard case .unsupported(let instead, let accepts) = keyClass else { return nil }
        let allowed = (accepts + (defaultValue?.commaSeparated ?? [])).map { $0.lowercased() }
        return text.commaSeparated.allSatisfy { allowed.contains($0.lowercased()) } ? nil : instead
    }
}

extension BrokerConfig {
    /// Checks that the node can honor every key that is set. The `ssl.*` keys are checked by the
    /// listeners that use TLS, because they have no effect on the others.
    ///
    /// - Throws: `ConfigError.notAllowed` with the key, its value and the alternative.
    public func checkSupported() throws(ConfigError) {
        for name in staticConfigs.names.sorted() {
            guard let definition = BrokerConfigs.definition(name), let value = value(named: name),
                !definition.name.hasPrefix("ssl."),
                let instead = definition.alternative(to: value.description)
            else { continue }
            throw .notAllowed(
                name: name,
                reason: "\(name) is set to \(value.description), which Martlet does not support "
                    + "and cannot safely ignore. \(instead), and remove \(name) from the "
                    + "configuration")
        }
        try FlushConfigs.check(changeFrom: [:], to: staticConfigs, broker: self)
    }

    /// The keys that are set but have no effect (`ConfigClass.irrelevant`), sorted.
    public var irrelevantKeys: [String] {
        staticConfigs.names.filter { BrokerConfigs.definition($0)?.keyClass == .irrelevant }
            .sorted()
    }
}

/// Kafka's keys that request syncs. They are redundant with `martlet.durability=flushed`, but
/// ignoring them with `replicated` would leave records unsynced.
public enum FlushConfigs {
    private static let names = [
        ConfigKey.flushMessages.name, ConfigKey.flushMs.name,
        ConfigKey.logFlushIntervalMessages.name, ConfigKey.logFlushIntervalMs.name,
        ConfigKey.logFlushSchedulerIntervalMs.name,
    ]

    /// Checks the keys that differ between two sets of topic or broker configs, so that a stored
    /// value blocks no other change.
    ///
    /// - Throws: `ConfigError.notAllowed` if one requests syncs that the broker does not perform.
    public static func check(
        changeFrom old: ConfigSet, to new: ConfigSet, broker: some ConfigValues
    ) throws(ConfigError) {
        guard broker.text(.martletDurability) == BrokerConfig.Durability.replicated.rawValue
        else { return }
        for name in names {
            guard let value = new.value(named: name)?.number, value != .max,
                value != old.value(named: name)?.number
            else { continue }
            throw .notAllowed(
                name: name,
                reason: "\(name) is set to \(value), but a node with martlet.durability=replicated "
                    + "does not sync on a schedule. Set martlet.durability=flushed, which syncs "
                    + "all records, or remove \(name)")
        }
    }
}
