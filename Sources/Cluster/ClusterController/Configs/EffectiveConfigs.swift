import KafkaConfig
import KafkaProtocol

/// A config with its effective value and the source of that value.
public struct EffectiveConfig: Equatable, Sendable {
    public var name: String
    public var value: ConfigValue?
    public var source: ConfigSource
}

/// A snapshot of a broker's effective configs. In order of precedence: per-broker dynamic configs,
/// cluster-wide dynamic configs, the static configuration, and defaults.
public struct EffectiveBrokerConfigs: ConfigValues, Sendable {
    /// The per-broker dynamic configs.
    var own: ConfigSet
    /// The cluster-wide dynamic configs.
    var all: ConfigSet
    let file: ConfigSet
    /// Machine- or program-specific defaults, which supply or replace the built-in ones.
    let given: ConfigSet

    public func value(named name: String) -> ConfigValue? {
        if let value = changed(name) { return value }
        return file.value(named: name) ?? given.value(named: name)
            ?? BrokerConfigs.defaultValues[name]
    }

    /// Returns the listener-prefixed value if it is set, or else the broker's value.
    public func number(_ key: ConfigKey<Int64>, listener: String) -> Int64 {
        let own = "listener.name.\(listener.lowercased()).\(key.name)"
        return (changed(own) ?? file.value(named: own))?.number ?? number(key)
    }

    /// Returns the per-broker or else the cluster-wide dynamic value of a key. Returns `nil` if
    /// there is none, or if a running broker does not apply changes of that key.
    private func changed(_ name: String) -> ConfigValue? {
        value(name, in: (own, .dynamicBroker)) ?? value(name, in: (all, .dynamicDefaultBroker))
    }

    /// The dynamic configs that override the file's listener, TLS and SASL keys.
    public var security: DynamicSecurityConfigs {
        DynamicSecurityConfigs(own: own, defaults: all, file: file)
    }

    /// The sorted keys that are set dynamically, per broker or cluster-wide, but are not in effect.
    /// An earlier version or Apache Kafka stored them.
    public var ignoredKeys: [String] {
        let set = Set(own.names).union(all.names)
        return set.filter { BrokerConfigs.scope($0) != nil && changed($0) == nil }.sorted()
    }

    /// The broker configs of one source: per-broker dynamic, cluster-wide dynamic, or static.
    typealias Layer = (configs: ConfigSet, source: ConfigSource)

    /// The config layers, highest precedence first.
    var layers: [Layer] {
        [(own, .dynamicBroker), (all, .dynamicDefaultBroker), (file, .staticBroker)]
    }

    /// Returns the value of a key in `layer`, or `nil` if it is unset or not in effect.
    func value(_ name: String, in layer: Layer) -> ConfigValue? {
        guard let value = layer.configs.value(named: name) else { return nil }
        if layer.source == .staticBroker { return value }
        guard
            BrokerConfigs.isDynamicSecurityKey(name)
                || DynamicSecurityConfigs.listenerKeys.contains(name)
        else {
            return BrokerConfigs.changeEffect(name) == .atOnce ? value : nil
        }
        let ignored = file.listIfSet(.martletDynamicConfigsIgnored) ?? []
        return layer.source == .dynamicBroker && !ignored.contains(name) ? value : nil
    }

    /// Returns the value that a topic key inherits from any of its broker-level synonyms, or `nil`
    /// if none is set.
    func value(ofTopicKey key: String) -> (value: ConfigValue, source: ConfigSource)? {
        let synonyms = TopicConfigs.synonyms(key)
        if synonyms.isEmpty { return nil }
        for layer in layers {
            for synonym in synonyms {
                guard let value = value(synonym.name, in: layer) else { continue }
                return (synonym.convert(value), layer.source)
            }
        }
        return nil
    }

    /// The values that topics inherit from explicitly set broker configs, by topic key.
    var topicDefaults: [String: ConfigValue] {
        var defaults: [String: ConfigValue] = [:]
        for definition in TopicConfigs.all {
            defaults[definition.name] = value(ofTopicKey: definition.name)?.value
        }
        return defaults
    }
}

/// The effective configs of a topic: its overrides, or else the broker's defaults.
public struct EffectiveTopicConfigs: ConfigValues, Sendable {
    let own: ConfigSet
    let broker: EffectiveBrokerConfigs

    public func value(named name: String) -> ConfigValue? {
        own.value(named: name) ?? broker.value(ofTopicKey: name)?.value
            ?? TopicConfigs.defaultValues[name]
    }

    /// Returns the effective value of a key and its source.
    func effective(_ definition: ConfigDefinition) -> EffectiveConfig {
        let name = definition.name
        if let value = own.value(named: name) {
            return EffectiveConfig(name: name, value: value, source: .dynamicTopic)
        }
        if let (value, source) = broker.value(ofTopicKey: name) {
            return EffectiveConfig(name: name, value: value, source: source)
        }
        let value = TopicConfigs.defaultValues[name]
        return EffectiveConfig(name: name, value: value, source: .defaultValue)
    }
}

extension Controller {
    /// This broker's effective configs, from the image's dynamic configs and its static ones.
    public var brokerConfigs: EffectiveBrokerConfigs {
        EffectiveBrokerConfigs(
            own: image.configs[.broker(settings.nodeID)], all: image.configs[.allBrokers],
            file: settings.staticConfigs, given: settings.givenConfigs)
    }

    /// Returns a topic's effective configs on this broker. An unknown topic is treated as having no
    /// overrides.
    public func topicConfigs(of topic: String) -> EffectiveTopicConfigs {
        EffectiveTopicConfigs(own: image.configs[.topic(topic)], broker: brokerConfigs)
    }

    /// Returns the configs for the CreateTopics response, version 5 and later (KIP-525).
    func effectiveConfigs(
        ofNew topic: CreateTopicsRequest.CreatableTopic
    ) -> [CreateTopicsResponse.CreatableTopicConfigs] {
        var own = ConfigSet()
        for config in topic.configs { own[config.name] = config.value }
        let configs = EffectiveTopicConfigs(own: own, broker: brokerConfigs)
        let shown = TopicConfigs.all.filter { !$0.isInternal || own[$0.name] != nil }
        return shown.sorted { $0.name < $1.name }.map { definition in
            let config = configs.effective(definition)
            return .init(
                name: config.name,
                value: definition.isSensitive ? nil : config.value?.description, readOnly: false,
                configSource: config.source.rawValue, isSensitive: definition.isSensitive)
        }
    }
}
