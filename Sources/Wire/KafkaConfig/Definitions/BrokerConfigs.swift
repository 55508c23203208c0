/// Config keys of a node: all of Apache Kafka 4.4 and Martlet's own (`martlet.…`).
public enum BrokerConfigs {
    /// Every key, including internal and dynamic-only ones.
    public static let all: [ConfigDefinition] =
        node + network + log + replication + groups + shareGroups + transactions + tieredStorage
        + quotas + security + sasl + martlet + healing + balancer + limits + remoteStore
        + TableConfigs.node

    private static let byName = ConfigTable(all)

    /// The definition of a key. For `listener.name.NAME.KEY` and `listener.name.NAME.MECHANISM.KEY`
    /// it is that of KEY; nil when the key is not known.
    public static func definition(_ name: String) -> ConfigDefinition? {
        if let definition = byName[name] { return definition }
        if let key = LinkConfigs.split(name)?.key { return LinkConfigs.definition(key) }
        guard let base = listenerBaseName(name) else { return nil }
        return byName[base]
    }

    /// The default values, by key.
    public static var defaultValues: [String: ConfigValue] { byName.defaultValues }

    /// The keys that a config file must set.
    public static let required = ["process.roles", "node.id", "controller.listener.names"]

    /// The keys that can only be set dynamically. They are ignored in a config file.
    public static let dynamicOnly = [
        "leader.replication.throttled.rate", "follower.replication.throttled.rate",
        "martlet.internal.topics", "martlet.remote.history", "martlet.remote.owner",
        "martlet.links.deleted.topics", "martlet.repair.accepted.loss", "martlet.scrub.request",
        "martlet.remote.grace.periods", "replica.alter.log.dirs.io.max.bytes.per.second",
        "martlet.balance.paused", "martlet.balance.remove.brokers", "martlet.balance.state",
    ]

    /// Keys of TLS stores that may change dynamically only with a listener prefix.
    public static let dynamicOnlyWithListenerPrefix = [
        "ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password",
        "ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.password",
        "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.truststore.certificates",
    ]

    /// Keys with a listener prefix that may still be set for the whole cluster.
    static let clusterLevelListenerKeys = [
        "max.connections", "max.connection.creation.rate", "num.network.threads",
    ]

    /// Returns `KEY` from `listener.name.NAME.KEY`, dropping any SASL mechanism before it. Returns
    /// `nil` for a name without that prefix.
    public static func listenerBaseName(_ name: String) -> String? {
        let prefix = "listener.name."
        guard name.hasPrefix(prefix) else { return nil }
        let rest = name.dropFirst(prefix.count)
        guard let dot = rest.firstIndex(of: ".") else { return nil }
        let base = String(rest[rest.index(after: dot)...])
        guard byName[base] == nil, let next = base.firstIndex(of: ".") else { return base }
        let key = String(base[base.index(after: next)...])
        return key.hasPrefix("sasl.") || key == "connections.max.reauth.ms" ? key : base
    }

    private static let synonymGroups = [
        ["log.roll.ms", "log.roll.hours"],
        ["log.roll.jitter.ms", "log.roll.jitter.hours"],
        ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
    ]

    /// Returns the names under which a broker key can be set, highest precedence first (KIP-226).
    public static func synonyms(_ name: String) -> [String] {
        if let group = synonymGroups.first(where: { $0.contains(name) }) { return group }
        if name == "log.flush.interval.ms" { return [name, "log.flush.scheduler.interval.ms"] }
        if let base = listenerBaseName(name) { return [name, base] }
        return [name]
    }

    /// Returns the dynamic update scope of a key, or `nil` if it is unknown. Keys with a listener
    /// prefix are per-broker, except for a few that are cluster-wide.
    public static func scope(_ name: String) -> ConfigScope? {
        guard let definition = definition(name) else { return nil }
        guard let base = listenerBaseName(name) else { return definition.scope }
        return clusterLevelListenerKeys.contains(base) ? .clusterWide : .perBroker
    }
}

/// Definitions by name.
struct ConfigTable: Sendable {
    private let rows: [String: ConfigDefinition]
    /// The parsed default values.
    let defaultValues: [String: ConfigValue]

    /// Builds the index. A duplicate name is a programming error.
    init(_ definitions: [ConfigDefinition]) {
        rows = Dictionary(uniqueKeysWithValues: definitions.map { ($0.name, $0) })
        defaultValues = rows.compactMapValues { definition in
            definition.defaultValue.flatMap { try? definition.parse($0) }
        }
    }

    subscript(name: String) -> ConfigDefinition? { rows[name] }
}

extension TopicConfigs {
    private static let byName = ConfigTable(all)

    /// The definition of a topic key; nil when it is not known.
    public static func definition(_ name: String) -> ConfigDefinition? { byName[name] }

    /// The default values, by key.
    public static var defaultValues: [String: ConfigValue] { byName.defaultValues }
}

extension GroupConfigs {
    private static let byName = ConfigTable(all)

    /// The definition of a group key; nil when it is not known.
    public static func definition(_ name: String) -> ConfigDefinition? { byName[name] }
}

extension ClientMetricsConfigs {
    private static let byName = ConfigTable(all)

    /// The definition of a client metrics key; nil when it is not known.
    public static func definition(_ name: String) -> ConfigDefinition? { byName[name] }
}
