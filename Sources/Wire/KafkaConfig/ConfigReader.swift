/// Parsed broker configs, including defaults.
struct ConfigReader: ConfigValues {
    /// The keys that are set, with their parsed values.
    let set: ConfigSet
    private let keys: ConfigKeyKinds

    /// Parses all keys that are set.
    ///
    /// - Throws: `ConfigError` for the first invalid key in name order, or `missing` for an unset
    ///   required key.
    init(_ texts: [String: String]) throws(ConfigError) {
        set = try ConfigSet(checking: texts)
        keys = ConfigKeyKinds(texts)
        for name in BrokerConfigs.required where set.value(name) == nil {
            throw .missing(name: name)
        }
    }

    func value(_ name: String) -> ConfigValue? {
        set.value(name) ?? BrokerConfigs.defaultValues[name]
    }

    /// Returns one warning for unknown keys, one for unimplemented keys, one for dynamic-only keys,
    /// and one per suspicious combination.
    func warnings(implemented: Set<String>?) -> [String] {
        var warnings: [String] = []
        func add(_ sentence: String, _ names: [String]) {
            if names.isEmpty { return }
            warnings.append("\(sentence): \(names.joined(separator: ", "))")
        }
        add("These config keys are not known and are ignored", keys.unknown)
        if let implemented {
            add(
                "These config keys are known but have no effect in Martlet yet",
                keys.withoutEffect(implemented: implemented))
        }
        add("These config keys can only be set dynamically and are ignored", keys.dynamicOnly)
        return warnings + consistencyWarnings
    }

    private var consistencyWarnings: [String] {
        var warnings: [String] = []
        let heartbeat = number("broker.heartbeat.interval.ms")
        let session = number("broker.session.timeout.ms")
        if heartbeat * 2 > session {
            warnings.append(
                "broker.heartbeat.interval.ms (\(heartbeat)) should be at most half of "
                    + "broker.session.timeout.ms (\(session)), or one late heartbeat may get the "
                    + "broker fenced.")
        }
        if list("process.roles") == ["broker"] {
            let names = list("controller.listener.names")
            if names.count > 1 {
                warnings.append(
                    "A node without the controller role uses only the first entry of "
                        + "controller.listener.names: \(names[0])")
            }
            for key in ["create.topic.policy.class.name", "alter.config.policy.class.name"]
            where keys.known.contains(key) {
                warnings.append("\(key) takes effect only on controllers.")
            }
        }
        return warnings
    }
}
