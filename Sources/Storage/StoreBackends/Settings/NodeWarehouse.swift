import KafkaConfig
import KafkaText

/// The unchecked configs of a node's warehouse and catalog, in the form that the node passes to its
/// add-ons. They include secrets.
package struct NodeWarehouse: Codable, Sendable {
    /// A directory or a bucket prefix that the node uses for other data.
    package struct Location: Codable, Sendable {
        /// The config that names it.
        package let key: String
        package let path: String
    }

    /// The keys that begin with `martlet.table.`.
    package private(set) var properties: [String: String]
    /// The directory at which relative paths start.
    package let workingDirectory: String
    /// Whether `martlet.table.warehouse` is not set.
    package let isDefault: Bool
    /// The locations that the warehouse must not overlap.
    package private(set) var others: [Location]

    /// Selects the configs.
    ///
    /// - Parameter warehouse: the value of `martlet.table.warehouse`, or its default.
    package init(_ config: BrokerConfig, warehouse: String, workingDirectory: String)
        throws(ConfigError)
    {
        let key = ConfigKey.martletTableWarehouse.name
        self.workingDirectory = workingDirectory
        isDefault = config.staticConfigs[key] == nil
        properties = config.staticConfigs.texts.filter { $0.key.hasPrefix(TableConfigs.prefix) }
        properties[key] = warehouse
        others = config.logDirs.map { Location(key: "log.dirs", path: $0) }
        for key in ["metadata.log.dir", "martlet.remote.cache.dir"] {
            if let path = config.staticConfigs[key]?.javaTrimmed, !path.isEmpty {
                others.append(Location(key: key, path: path))
            }
        }
        let stores = try StoreSettings(config, workingDirectory: workingDirectory)
        if let own = stores.own {
            others.append(Location(key: "martlet.remote.storage", path: own.location))
        }
        if let source = stores.source {
            others.append(Location(key: "martlet.remote.source", path: source.location))
        }
    }
}
