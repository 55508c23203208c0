import KafkaConfig
import KafkaProtocol
import KafkaText

/// The valid configs of each resource type, and the validation of a whole set of configs.
enum ConfigSchema {
    /// Returns the definition of a key for a resource type, or `nil` if the key is unknown.
    static func definition(_ key: String, of type: ConfigResourceType) -> ConfigDefinition? {
        switch type {
        case .topic: TopicConfigs.definition(key)
        case .broker: BrokerConfigs.definition(key)
        case .group: GroupConfigs.definition(key)
        case .clientMetrics: ClientMetricsConfigs.definition(key)
        default: nil
        }
    }

    /// Returns whether the key is a list, and so supports APPEND and SUBTRACT.
    static func isList(_ key: String, of type: ConfigResourceType) -> Bool {
        definition(key, of: type)?.type == .list
    }

    static func defaultValue(of key: String, for type: ConfigResourceType) -> String? {
        definition(key, of: type)?.defaultValue
    }

    /// Checks all configs of a client-metrics subscription (KIP-714).
    static func validateClientMetrics(_ configs: [String: String]) throws(DecisionFailure) {
        for (key, value) in configs.sorted(by: { $0.key < $1.key }) {
            guard let definition = ClientMetricsConfigs.definition(key) else {
                throw .init(
                    .invalidRequest, "Unknown client metrics configuration: \(key)")
            }
            // Kafka reports an interval that is out of range as INVALID_REQUEST.
            if key == "interval.ms", let ms = Int32.parsedAsJava(value.javaTrimmed),
                !definition.allows(Int64(ms))
            {
                throw .init(
                    .invalidRequest,
                    "Invalid value \(ms) for interval.ms, interval must be between 100 and "
                        + "3600000 (1 hour)")
            }
            let parsed = try parse(value, as: definition)
            guard key == "match", case .list(let patterns) = parsed else { continue }
            for pattern in patterns where ClientMatchPattern(pattern) == nil {
                throw .init(.invalidConfig, "Illegal client matching pattern: \(pattern)")
            }
        }
    }

    /// Parses a value according to its definition. Throws INVALID_CONFIG on failure.
    static func parse(
        _ value: String, as definition: ConfigDefinition
    ) throws(DecisionFailure) -> ConfigValue {
        do throws(ConfigError) {
            return try definition.parse(value)
        } catch {
            throw .init(.invalidConfig, error.description)
        }
    }
}

extension Controller {
    /// Checks all configs that a resource will have, one by one and together.
    ///
    /// - Throws: INVALID_CONFIG; INVALID_REQUEST for brokers and unknown client-metrics keys.
    func validate(
        _ configs: [String: String], of resource: ConfigResource
    ) throws(DecisionFailure) {
        if resource.type == .topic || resource.type == .broker {
            try checkLinkKeys(configs, of: resource)
        }
        switch resource.type {
        case .topic:
            try validateTopic(configs, existing: image.configs[resource])
            try checkTiering(ConfigSet(configs), ofTopic: resource.name)
            try checkTable(configs, ofTopic: resource.name)
        case .broker:
            try validateBroker(configs, of: resource)
            try checkTiering(ConfigSet(configs), ofBroker: resource)
            try checkBalancerKeys(ConfigSet(configs), of: resource)
        case .group: try validateGroup(configs)
        case .clientMetrics: try ConfigSchema.validateClientMetrics(configs)
        default: break
        }
    }

    private func validateTopic(
        _ configs: [String: String], existing: ConfigSet
    ) throws(DecisionFailure) {
        do throws(ConfigError) {
            try TopicConfigs.validate(
                configs, defaults: brokerConfigs.topicDefaults, existing: existing,
                tieringObstacle: tieringObstacle)
            try FlushConfigs.check(
                changeFrom: existing, to: ConfigSet(configs), broker: brokerConfigs)
        } catch {
            throw .init(.invalidConfig, error.description)
        }
    }

    /// Validates dynamic broker configs: which keys may change at run time, and in which scope
    /// (KIP-226).
    private func validateBroker(
        _ configs: [String: String], of resource: ConfigResource
    ) throws(DecisionFailure) {
        func refuse(_ message: String, _ keys: [String]) throws(DecisionFailure) {
            if keys.isEmpty { return }
            throw .init(
                .invalidRequest, "\(message): [\(keys.sorted().joined(separator: ", "))]")
        }
        try refuse(
            "Cannot update these configs dynamically",
            configs.keys.filter { BrokerConfigs.scope($0) == .readOnly })
        try refuse(
            "These security configs can be dynamically updated only per-listener using the "
                + "listener prefix",
            configs.keys.filter(BrokerConfigs.dynamicOnlyWithListenerPrefix.contains))
        for (key, value) in configs.sorted(by: { $0.key < $1.key }) {
            // Accept unknown keys without validation, because plug-ins may read them.
            guard let definition = BrokerConfigs.definition(key) else { continue }
            do throws(ConfigError) {
                _ = try definition.parse(value)
            } catch {
                throw .init(.invalidRequest, error.description)
            }
        }
        if resource.name.isEmpty {
            try refuse(
                "Cannot update these configs at default cluster level, broker id must be "
                    + "specified",
                configs.keys.filter { BrokerConfigs.scope($0) == .perBroker })
        }
        // Check only changed keys, so that keys stored by an earlier version do not block other
        // changes.
        let existing = image.configs[resource]
        let changed = configs.keys.filter { configs[$0] != existing[$0] }
        func needsRestart(_ key: String) -> Bool {
            BrokerConfigs.changeEffect(key) == .afterRestart
                && !securesNewListener(key, among: configs, of: resource)
        }
        // A deletion counts too, because it would weaken the listener.
        try refuse(
            "These configs of an open listener cannot change. Remove the listener and add it "
                + "again, or change them in the configuration file if the listener is there",
            (changed + existing.names.filter { configs[$0] == nil }).filter {
                needsRestart($0) && !listeners(securedBy: $0, among: configs).isEmpty
            })
        try refuse(
            "These configs are read only at startup. Set them in the node's configuration file "
                + "and restart it", changed.filter(needsRestart))
        if resource == .allBrokers { try checkSharedProviders(changeFrom: existing, to: configs) }
        try checkChange(ConfigSet(configs), of: resource)
    }

    /// Only a broker can check that its variables still resolve, and it stops if they do not.
    private func checkSharedProviders(changeFrom old: ConfigSet, to new: [String: String])
        throws(DecisionFailure)
    {
        let keys = Set(old.names).union(new.keys).filter(DynamicSecurityConfigs.isProviderKey)
        guard keys.contains(where: { old[$0] != new[$0] }) else { return }
        for resource in image.configs.resources(of: .broker) {
            let own = DynamicSecurityConfigs(own: image.configs[resource], defaults: [:], file: [:])
            guard resource != .allBrokers, own.hasVariables else { continue }
            throw .init(
                .invalidRequest,
                "The cluster-wide config providers cannot change while the dynamic configs of "
                    + "broker \(resource.name) contain variables. Set config.providers for each "
                    + "broker instead"
            )
        }
    }

    private func listeners(securedBy key: String, among configs: [String: String]) -> [String] {
        BrokerConfigs.listeners(
            among: configs[ConfigKey.listeners.name]?.commaSeparated ?? [], securedBy: key)
    }

    /// Returns whether `key` is a TLS or SASL key of a listener that `configs` add to a broker.
    private func securesNewListener(
        _ key: String, among configs: [String: String], of resource: ConfigResource
    ) -> Bool {
        guard let broker = Int32(resource.name).flatMap({ image.brokers[$0] }) else { return false }
        let existing =
            broker.endpoints.map(\.listener)
            + (settings.staticConfigs.listIfSet(.controllerListenerNames) ?? []).map {
                $0.uppercased()
            }
        return listeners(securedBy: key, among: configs)
            .contains { !existing.contains($0) }
    }

    /// Checks that this broker can apply the new values. Another broker's configuration file is not
    /// known here, so each broker validates its own configs before forwarding the request.
    private func checkChange(
        _ configs: ConfigSet, of resource: ConfigResource
    ) throws(DecisionFailure) {
        let current = brokerConfigs
        var next = current
        if resource == .allBrokers {
            next.all = configs
        } else if resource == .broker(settings.nodeID) {
            next.own = configs
        } else {
            return
        }
        do throws(ConfigError) {
            try BrokerConfigs.checkChange(from: current, to: next)
            try FlushConfigs.check(
                changeFrom: image.configs[resource], to: configs, broker: current)
        } catch {
            throw .init(.invalidRequest, error.description)
        }
    }

    private func validateGroup(_ configs: [String: String]) throws(DecisionFailure) {
        do throws(ConfigError) {
            try GroupConfigs.validate(configs, broker: brokerConfigs)
        } catch {
            throw .init(.invalidConfig, error.description)
        }
    }
}
