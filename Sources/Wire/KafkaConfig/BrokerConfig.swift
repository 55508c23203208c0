import KafkaText

/// The static configuration of a node, from `server.properties`, the environment and the command
/// line. It is parsed and validated once at startup.
public struct BrokerConfig: Sendable, ConfigValues {
    /// Roles of `process.roles`.
    public enum Role: String, Sendable {
        case broker, controller
    }

    /// The point at which a replica counts a batch as durable (`martlet.durability`).
    public enum Durability: String, Sendable {
        /// Once it is synced to disk.
        case flushed
        /// Once it is in the page cache.
        case replicated
    }

    /// Every key that is set: the static layer of DescribeConfigs.
    public let staticConfigs: ConfigSet
    /// The warnings to log at startup, one sentence each.
    public let warnings: [String]

    public let roles: [Role]
    public let nodeID: Int32
    /// All listeners.
    public let listeners: [ListenerEndpoint]
    /// The names in `controller.listener.names`, in uppercase.
    public let controllerListenerNames: [String]
    /// The addresses advertised to clients. A `nil` host means this machine's host name.
    public let advertisedListeners: [ListenerEndpoint]
    /// The controller addresses advertised to other controllers and brokers.
    public let advertisedControllerListeners: [ListenerEndpoint]
    /// The name of the inter-broker listener, in uppercase.
    public let interBrokerListenerName: String
    public let interBrokerSecurityProtocol: SecurityProtocol
    /// Security protocol of each listener name.
    public let securityProtocols: [String: SecurityProtocol]
    /// Data directories.
    public let logDirs: [String]
    /// The static voters; empty in a dynamic quorum.
    public let quorumVoters: [QuorumVoter]
    /// The controllers to contact for discovering the quorum.
    public let quorumBootstrapServers: [HostPort]
    /// The sources that config providers read. Dynamic configs may refer to them too.
    private var providerSources: (files: any ConfigFiles, environment: [String: String])?

    /// Parses a node's configuration.
    ///
    /// - Parameters:
    ///   - file: The entries of the config file. If `nil`, the node is a combined broker and
    ///     controller on localhost:9092 with its data in `./data`.
    ///   - environment: All environment variables. Those that begin with `MARTLET_` set configs.
    ///   - overrides: The `key=value` arguments of the command line.
    ///   - files: The files that config providers read. If `nil`, variables are not resolved.
    /// - Throws: `ConfigError` for a value that is out of range or conflicts with another.
    public init(
        file: [PropertiesFile.Entry]?, environment: [String: String] = [:],
        overrides: [PropertiesFile.Entry] = [],
        files: (any ConfigFiles)? = nil
    ) throws(ConfigError) {
        var layers = ConfigLayers()
        layers.add(file ?? ConfigLayers.withoutFile)
        layers.add(ConfigLayers.entries(of: environment))
        layers.add(overrides)
        var unresolved: [String] = []
        if let files {
            var providers = try ConfigProviders(
                layers.values, files: files, environment: environment)
            layers = ConfigLayers(values: try providers.resolve(layers.values))
            unresolved = providers.warnings
        }
        if file == nil { layers.completeWithoutFile() }
        try self.init(set: layers.values, warnings: unresolved)
        providerSources = files.map { ($0, environment) }
    }

    /// Returns this configuration with `dynamic` overriding it, variables resolved.
    ///
    /// - Throws: `ConfigError` if a provider fails or the result is inconsistent.
    public func overridden(by dynamic: DynamicSecurityConfigs) throws(ConfigError) -> BrokerConfig {
        var overrides = dynamic.values.texts
        if let providerSources, dynamic.hasVariables {
            var configs = staticConfigs.texts.merging(overrides) { $1 }
            // Dynamic providers add to those of the file.
            let key = ConfigKey.configProviders.name
            configs[key] = [staticConfigs[key], overrides[key]].compactMap { $0 }.joined(
                separator: ",")
            var providers = try ConfigProviders(
                configs, files: providerSources.files,
                environment: providerSources.environment)
            overrides = try providers.resolve(overrides)
            // The text of a variable would otherwise become a password that anyone can guess.
            if let (name, variable) = providers.unresolved.first {
                throw .conflict(
                    "\(name): no config provider has a value for \(variable). Correct the "
                        + "variable, its source or config.providers")
            }
        }
        return try BrokerConfig(
            set: staticConfigs.texts.merging(overrides) { $1 }, warnings: [])
    }

    /// Returns a link's connection settings with their secrets resolved. It reads files.
    ///
    /// The creator of a link chooses the host that receives these values. So only providers
    /// with `allowed.paths` or `allowlist.pattern` are used, and stores must be under those paths.
    ///
    /// - Throws: `ConfigError` naming the key that cannot be resolved.
    package func resolve(link values: [String: String]) throws(ConfigError) -> [String: String] {
        var resolved = values
        for (key, value) in values.sorted(by: { $0.key < $1.key }) {
            let isFile = LinkConfigs.files.contains(key)
            guard isFile || LinkConfigs.secrets.contains(key) else { continue }
            var found: String?
            if let (files, environment) = providerSources {
                let providers = try ConfigProviders(
                    staticConfigs.texts, files: files, environment: environment)
                found = isFile ? providers.restrictedPath(value) : try providers.restricted(value)
            }
            guard let found else {
                throw .invalidValue(
                    name: key, value: value,
                    reason: "It must exist, and be under the allowed.paths (or match the "
                        + "allowlist.pattern) of a provider in each broker's config.providers")
            }
            resolved[key] = found
        }
        return resolved
    }

    private init(
        set: [String: String], warnings unresolved: [String]
    ) throws(ConfigError) {
        var set = set
        // The two keys are synonyms, so each defaults to the other.
        if set["node.id"] == nil { set["node.id"] = set["broker.id"] }
        if set["broker.id"] == nil { set["broker.id"] = set["node.id"] }
        if set["martlet.remote.storage"]?.isEmpty == false {
            for key in BrokerConfigs.impliedByRemoteStore where set[key] == nil {
                set[key] = "true"
            }
        }
        let reader = try ConfigReader(set)
        let network = try NetworkConfig(reader)
        staticConfigs = reader.set
        roles = reader.list(.processRoles).compactMap(Role.init)
        nodeID = Int32(truncatingIfNeeded: reader.number(.nodeID))
        listeners = network.listeners
        controllerListenerNames = network.controllerNames
        advertisedListeners = network.advertised
        advertisedControllerListeners = network.advertisedControllers
        interBrokerListenerName = network.interBrokerName
        interBrokerSecurityProtocol = network.interBrokerProtocol
        securityProtocols = network.protocols
        logDirs = reader.listIfSet(.logDirs) ?? reader.list(.logDir)
        quorumVoters = try QuorumVoter.parse(reader.list(.controllerQuorumVoters))
        var servers: [HostPort] = []
        for entry in reader.list(.controllerQuorumBootstrapServers) {
            servers.append(try HostPort(bootstrapServer: entry))
        }
        quorumBootstrapServers = servers
        warnings = unresolved + reader.warnings
        try check()
    }

    /// Listeners that serve clients and brokers.
    public var brokerListeners: [ListenerEndpoint] {
        listeners.filter { !controllerListenerNames.contains($0.name) }
    }

    /// Listeners that serve the quorum.
    public var controllerListeners: [ListenerEndpoint] {
        listeners.filter { controllerListenerNames.contains($0.name) }
    }

    public var isBroker: Bool { roles.contains(.broker) }

    public var isController: Bool { roles.contains(.controller) }

    public var durability: Durability {
        Durability(rawValue: text(.martletDurability) ?? "") ?? .flushed
    }

    /// `martlet.memory.max` in bytes, or `nil` for a quarter of RAM.
    public var memoryMax: Int? { numberIfSet(.martletMemoryMax).map(Int.init) }

    /// `num.network.threads`, or `nil` for one per core.
    public var networkThreads: Int? { numberIfSet(.numNetworkThreads).map(Int.init) }

    /// Directory of the metadata log: `metadata.log.dir`, or the first data directory.
    public var metadataLogDir: String { text(.metadataLogDir) ?? logDirs[0] }

    public func value(named name: String) -> ConfigValue? {
        staticConfigs.value(named: name) ?? BrokerConfigs.defaultValues[name]
    }

    /// Returns the effective values for one listener.
    public func values(ofListener name: String) -> ListenerValues {
        ListenerValues(config: self, prefix: "listener.name.\(name.lowercased()).")
    }

    /// The values that topics inherit from explicitly set broker keys, by topic key.
    public var topicDefaults: [String: ConfigValue] {
        TopicConfigs.defaults { self.staticConfigs.value(named: $0) }
    }
}

/// Values of one listener: `listener.name.NAME.KEY` where that is set, else `KEY`.
public struct ListenerValues: ConfigValues {
    let config: BrokerConfig
    /// The prefix of keys that apply only to this listener.
    public let prefix: String

    public func value(named name: String) -> ConfigValue? {
        ownValue(named: name) ?? config.value(named: name)
    }

    /// Returns the value that is set with this listener's prefix.
    public func ownValue(named name: String) -> ConfigValue? {
        config.staticConfigs.value(named: prefix + name)
    }

    /// Returns the string that is set with this listener's prefix.
    public func ownText(_ key: ConfigKey<String>) -> String? { ownValue(named: key.name)?.text }
}
