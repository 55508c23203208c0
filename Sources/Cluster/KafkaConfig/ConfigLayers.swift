public import KafkaText

/// Puts a node's configs together from where they are given: command line over environment over
/// file over what a node without a file begins with.
struct ConfigLayers {
    /// The value that counts of each key that is set.
    private(set) var values: [String: String] = [:]

    init(values: [String: String] = [:]) { self.values = values }

    /// Sets a key. What a weaker layer gave under another name of the same thing goes: an override
    /// `log.retention.hours` beats a `log.retention.ms` of the file.
    ///
    /// - Parameter fresh: keys that this layer has set so far; they stay.
    private mutating func set(_ key: String, _ value: String, fresh: Set<String>) {
        for name in Self.relatives(key) where name != key && !fresh.contains(name) {
            values[name] = nil
        }
        values[key] = value
    }

    /// Lays entries over what is there.
    mutating func add(_ entries: [PropertiesFile.Entry]) {
        var fresh: Set<String> = []
        for entry in entries {
            set(entry.key, entry.value, fresh: fresh)
            fresh.insert(entry.key)
        }
    }

    /// The names of one thing.
    private static func relatives(_ key: String) -> [String] {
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
        if BrokerConfigs.definition(key) == nil, BrokerConfigs.definition("martlet." + key) != nil {
            return "martlet." + key
        }
        return key
    }

    /// What the environment sets, in the order of the variables' names.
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

    /// What a node begins with that was given no file: controller and broker in one, on localhost.
    static let withoutFile: [PropertiesFile.Entry] = [
        .init(key: "process.roles", value: "broker,controller"),
        .init(key: "node.id", value: "1"),
        .init(key: "listeners", value: "PLAINTEXT://localhost:9092,\(controllerListener)"),
        .init(key: "controller.listener.names", value: "CONTROLLER"),
        .init(key: "log.dirs", value: "./data"),
    ]

    private static let controllerListener = "CONTROLLER://localhost:9093"

    /// Completes a node without a file: own listeners still get a controller listener beside them,
    /// on a free port, so that several such nodes run on one machine; and the node is the one voter
    /// unless a quorum is named.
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

    /// Where listeners are protected, that of the controller has no protocol by itself; this one is
    /// for the node alone.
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
    /// The text of each key that a config file and the environment set for a node, the
    /// environment's where both do. Nothing is checked.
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
