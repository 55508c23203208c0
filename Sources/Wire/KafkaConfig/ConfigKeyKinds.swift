/// A classification of the keys in a node's static configuration.
public struct ConfigKeyKinds: Sendable {
    /// The unknown keys, sorted.
    public private(set) var unknown: [String] = []
    /// The keys that can only be set dynamically, sorted.
    private(set) var dynamicOnly: [String] = []

    /// Classifies the keys of `texts`, which maps keys to raw values.
    public init(_ texts: [String: String]) {
        let prefixes = Self.plugInPrefixes(texts)
        for name in texts.keys.sorted() {
            if BrokerConfigs.definition(name) == nil {
                let isKnown =
                    Self.authorizerKeys.contains(name) || prefixes.contains(where: name.hasPrefix)
                if !isKnown { unknown.append(name) }
            } else if BrokerConfigs.dynamicOnly.contains(name) || LinkConfigs.split(name) != nil {
                dynamicOnly.append(name)
            }
        }
    }

    /// Keys that Apache Kafka's own authorizer reads.
    private static let authorizerKeys = ["super.users", "allow.everyone.if.no.acl.found"]

    /// Returns the prefixes of keys that plug-ins read, which are not reported as unknown.
    private static func plugInPrefixes(_ set: [String: String]) -> [String] {
        [
            set["remote.log.storage.manager.impl.prefix"] ?? "rsm.config.",
            set["remote.log.metadata.manager.impl.prefix"] ?? "rlmm.config.",
            "config.providers.",
        ] + addOnPrefixes
    }

    /// The prefixes of the keys that a node passes to its child processes.
    static let addOnPrefixes = [
        "martlet.connect.", TableConfigs.catalogPrefix, TableConfigs.clientPrefix,
        TableConfigs.registryPrefix,
    ]
}
