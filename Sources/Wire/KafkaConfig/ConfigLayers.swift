public import KafkaText

/// Merges a node's config sources. In order of precedence: the command line, the environment, the
/// file, and the defaults for a node without a file.
struct ConfigLayers {
    /// The effective value of each key that is set.
    private(set) var values: [String: String] = [:]

    init(values: [String: String] = [:]) { self.values = values }

    /// Sets a key and removes its synonyms from lower layers, so that an override of
    /// `log.retention.hours` wins over `log.retention.ms` in the file.
    ///
    /// - Parameter layerKeys: The keys that this layer has set so far, which are kept.
    private mutating func set(_ key: String, _ value: String, layerKeys: Set<String>) {
        for name in Self.synonymKeys(key) where name != key && !layerKeys.contains(name) {
            values[name] = nil
        }
        values[key] = value
    }

    /// Adds a layer that overrides the existing values.
    mutating func add(_ entries: [PropertiesFile.Entry]) {
        var layerKeys: Set<String> = []
        for entry in entries {
            set(entry.key, entry.value, layerKeys: layerKeys)
            layerKeys.insert(entry.key)
        }
    }

    /// Returns the keys that configure the same setting as `key`.
    private static func synonymKeys(_ key: String) -> [String] {
        switch key {
        case "log.dir", "log.dirs": ["log.dir", "log.dirs"]
        case "node.id", "broker.id": ["node.id", "broker.id"]
        case "log.flush.interval.ms", "log.flush.scheduler.interval.ms": [key]
        case "security.inter.broker.protocol", "inter.broker.listener.name":
            ["security.inter.broker.protocol", "inter.broker.listener.name"]
        default: BrokerConfigs.listenerBaseName(key) == nil ? BrokerConfigs.synonyms(key) : [key]
        }
    }

    /// Returns the config key of an environment variable that begins with `MARTLET_`, and nil for
    /// any other. The prefix of Martlet's own keys is optional: `MARTLET_DURABILITY`.
    static func key(ofVariable variable: String) -> String? {
        guard let key = BrokerConfig.key(ofVariable: variable, prefix: "MARTLET_") else {
            return nil
        }
        let own = "martlet." + key
        // Kubernetes sets these variables for a service that is named `martlet-connect`.
        let isService = ["connect.port", "connect.service."].contains(where: key.hasPrefix)
        let isOwn =
            BrokerConfigs.definition(own) != nil
            || ConfigKeyKinds.addOnPrefixes.contains(where: own.hasPrefix) && !isService
        return isOwn && BrokerConfigs.definition(key) == nil ? own : key
    }

    /// Returns the configs that the environment sets, sorted by variable name.
    static func entries(of environment: [String: String]) -> [PropertiesFile.Entry] {
        environment.sorted { $0.key < $1.key }.compactMap { variable, value in
            key(ofVariable: variable).map { .init(key: $0, value: value) }
        }
    }

    fileprivate static func mark(_ underscores: Int) -> String {
        switch underscores {
        case 0: ""
        case 1: "."
        case 2: "_"
        case 3: "-"
        default: String(repeating: "_", count: underscores)
        }
    }

    /// The defaults for a node without a config file: a combined broker and controller on
    /// localhost.
    static let withoutFile: [PropertiesFile.Entry] = [
        .init(key: "process.roles", value: "broker,controller"),
        .init(key: "node.id", value: "1"),
        .init(key: "listeners", value: "PLAINTEXT://localhost:9092,\(controllerListener)"),
        .init(key: "controller.listener.names", value: "CONTROLLER"),
        .init(key: "log.dirs", value: "./data"),
    ]

    private static let controllerListener = "CONTROLLER://localhost:9093"

    /// Completes the configs of a node without a file. Custom listeners get an added controller
    /// listener on a free port, so that several such nodes can run on one machine. The node is the
    /// sole voter unless a quorum is configured.
    mutating func completeWithoutFile() {
        let listeners = values["listeners"]?.commaSeparated ?? []
        let names = values["controller.listener.names"]?.commaSeparated ?? []
        if names == ["CONTROLLER"], !listeners.isEmpty,
            !listeners.contains(where: { ListenerEndpoint.name(of: $0) == "CONTROLLER" })
        {
            values["listeners"] = (listeners + ["CONTROLLER://localhost:0"]).joined(separator: ",")
            nameControllerProtocol()
        }
        let quorumKeys = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"]
        if quorumKeys.allSatisfy({ values[$0] == nil }) {
            let id = values["node.id"] ?? values["broker.id"] ?? "1"
            values["controller.quorum.voters"] = "\(id.javaTrimmed)@localhost:9093"
        }
    }

    /// Maps the added controller listener to PLAINTEXT if it would have no default protocol, as
    /// when other listeners use TLS or SASL. Only this node uses that listener.
    private mutating func nameControllerProtocol() {
        let key = "listener.security.protocol.map"
        let map = values[key] ?? BrokerConfigs.definition(key)?.defaultValue ?? ""
        let isNamed = map.commaSeparated.contains { $0.uppercased().hasPrefix("CONTROLLER:") }
        let names = (values["listeners"] ?? "").commaSeparated.compactMap(ListenerEndpoint.name)
        if !isNamed, SecurityProtocol.protects(names) || values[key] != nil {
            values[key] = map + ",CONTROLLER:PLAINTEXT"
        }
    }
}

extension BrokerConfig {
    /// Returns the raw, unvalidated values from a config file and the environment. The environment
    /// takes precedence.
    public static func properties(
        file: [PropertiesFile.Entry], environment: [String: String]
    ) -> [String: String] {
        properties(layers: [file, ConfigLayers.entries(of: environment)])
    }

    /// Merges sources of configs. A later source overrides a key, and its synonyms, in earlier
    /// ones.
    package static func properties(layers sources: [[PropertiesFile.Entry]]) -> [String: String] {
        var layers = ConfigLayers()
        for source in sources { layers.add(source) }
        return layers.values
    }

    /// Returns the key that an environment variable spells after `prefix`, or nil without that
    /// prefix. `_` stands for a dot, `__` for an underscore and `___` for a hyphen.
    package static func key(ofVariable variable: String, prefix: String) -> String? {
        guard variable.hasPrefix(prefix), variable.utf8.count > prefix.utf8.count else {
            return nil
        }
        var key = ""
        var underscores = 0
        for character in variable.dropFirst(prefix.count) {
            if character == "_" {
                underscores += 1
                continue
            }
            key += ConfigLayers.mark(underscores) + character.lowercased()
            underscores = 0
        }
        return key + ConfigLayers.mark(underscores)
    }
}
