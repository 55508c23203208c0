import KafkaText

/// The static configuration of a node: what `server.properties`, the environment and the command
/// line give, read and checked once at start.
public struct BrokerConfig: Sendable, ConfigValues {
    /// Roles of `process.roles`.
    public enum Role: String, Sendable {
        case broker, controller
    }

    /// When a replica counts as holding a batch: `martlet.durability`.
    public enum Durability: String, Sendable {
        /// Once it is synced to disk.
        case flushed
        /// Once it is in the page cache.
        case replicated
    }

    /// Every key that is set: the static layer of DescribeConfigs.
    public let staticConfigs: ConfigSet
    /// What an operator should see in the log at start, a sentence each.
    public let warnings: [String]

    public let roles: [Role]
    public let nodeID: Int32
    /// All listeners.
    public let listeners: [ListenerEndpoint]
    /// Names of `controller.listener.names`, in capitals.
    public let controllerListenerNames: [String]
    /// Addresses that clients are told; host nil stands for this machine's name.
    public let advertisedListeners: [ListenerEndpoint]
    /// Addresses that controllers and brokers are told.
    public let advertisedControllerListeners: [ListenerEndpoint]
    /// Listener between brokers, in capitals.
    public let interBrokerListenerName: String
    public let interBrokerSecurityProtocol: SecurityProtocol
    /// Security protocol of each listener name.
    public let securityProtocols: [String: SecurityProtocol]
    /// Data directories.
    public let logDirs: [String]
    /// Fixed voters; empty in a dynamic quorum.
    public let quorumVoters: [QuorumVoter]
    /// Controllers to ask first.
    public let quorumBootstrapServers: [HostPort]
    /// Where config providers read; dynamic configs may refer to them too.
    private var providerSources: (files: any ConfigFiles, environment: [String: String])?

    /// Reads a node's configuration.
    ///
    /// - Parameters:
    ///   - file: entries of the config file; nil when none was given, then the node is broker and
    ///     controller in one on localhost:9092 over `./data`.
    ///   - environment: all environment variables; those that begin with `MARTLET_` count.
    ///   - overrides: `key=value` of the command line.
    ///   - implemented: keys that have an effect; the others that are set are named in one warning.
    ///     Nil leaves that warning out.
    ///   - files: where config providers read; without it variables stay as they are.
    /// - Throws: `ConfigError` for a value that is out of range or contradicts another.
    public init(
        file: [PropertiesFile.Entry]?, environment: [String: String] = [:],
        overrides: [PropertiesFile.Entry] = [], implemented: Set<String>? = nil,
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
        // What a node without a file begins with nobody has asked for, so nobody is warned of it;
        // and each of a node's two ids is made from the other.
        let ours = file == nil ? ConfigLayers.withoutFile.map(\.key) : ["node.id", "broker.id"]
        try self.init(
            set: layers.values, implemented: implemented?.union(ours), warnings: unresolved)
        providerSources = files.map { ($0, environment) }
    }

    /// Returns this configuration with `dynamic` overriding it, variables resolved.
    ///
    /// - Throws: `ConfigError` if a provider fails or the result is inconsistent.
    public func overridden(by dynamic: DynamicSecurityConfigs) throws(ConfigError) -> BrokerConfig {
        var overrides = dynamic.values.texts
        if let providerSources, dynamic.hasVariables {
            var providers = try ConfigProviders(
                staticConfigs.texts.merging(overrides) { $1 }, files: providerSources.files,
                environment: providerSources.environment)
            overrides = try providers.resolve(overrides)
        }
        return try BrokerConfig(
            set: staticConfigs.texts.merging(overrides) { $1 }, implemented: nil, warnings: [])
    }

    private init(
        set: [String: String], implemented: Set<String>?, warnings unresolved: [String]
    ) throws(ConfigError) {
        var set = set
        // Two names of one number: whichever is asked for tells it.
        if set["node.id"] == nil { set["node.id"] = set["broker.id"] }
        if set["broker.id"] == nil { set["broker.id"] = set["node.id"] }
        let reader = try ConfigReader(set)
        let network = try NetworkConfig(reader)
        staticConfigs = reader.set
        roles = reader.list("process.roles").compactMap(Role.init)
        nodeID = Int32(truncatingIfNeeded: reader.number("node.id"))
        listeners = network.listeners
        controllerListenerNames = network.controllerNames
        advertisedListeners = network.advertised
        advertisedControllerListeners = network.advertisedControllers
        interBrokerListenerName = network.interBrokerName
        interBrokerSecurityProtocol = network.interBrokerProtocol
        securityProtocols = network.protocols
        logDirs = reader.listIfSet("log.dirs") ?? reader.list("log.dir")
        quorumVoters = try QuorumVoter.parse(reader.list("controller.quorum.voters"))
        var servers: [HostPort] = []
        for entry in reader.list("controller.quorum.bootstrap.servers") {
            servers.append(try HostPort(bootstrapServer: entry))
        }
        quorumBootstrapServers = servers
        warnings = unresolved + reader.warnings(implemented: implemented)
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
        Durability(rawValue: text("martlet.durability") ?? "") ?? .flushed
    }

    /// `martlet.memory.max` in bytes; nil for a quarter of RAM.
    public var memoryMax: Int? { numberIfSet("martlet.memory.max").map(Int.init) }

    /// `num.network.threads`; nil for one a core.
    public var networkThreads: Int? { numberIfSet("num.network.threads").map(Int.init) }

    /// Directory of the metadata log: `metadata.log.dir`, or the first data directory.
    public var metadataLogDir: String { text("metadata.log.dir") ?? logDirs[0] }

    public func value(_ name: String) -> ConfigValue? {
        staticConfigs.value(name) ?? BrokerConfigs.defaultValues[name]
    }

    /// The values that hold for one listener.
    public func values(ofListener name: String) -> ListenerValues {
        ListenerValues(config: self, prefix: "listener.name.\(name.lowercased()).")
    }

    /// Values that the node gives all topics, by topic key: only keys whose broker key is set.
    public var topicDefaults: [String: ConfigValue] {
        TopicConfigs.defaults { self.staticConfigs.value($0) }
    }
}

/// Values of one listener: `listener.name.NAME.KEY` where that is set, else `KEY`.
public struct ListenerValues: ConfigValues {
    let config: BrokerConfig
    /// What comes before a key that is for this listener alone.
    public let prefix: String

    public func value(_ name: String) -> ConfigValue? { ownValue(name) ?? config.value(name) }

    /// The value that is set for this listener alone.
    public func ownValue(_ name: String) -> ConfigValue? {
        config.staticConfigs.value(prefix + name)
    }
}
