import KafkaConfig
import KafkaProtocol

/// A config with the value that counts and where it comes from.
public struct EffectiveConfig: Equatable, Sendable {
    public var name: String
    public var value: ConfigValue?
    public var source: ConfigSource
}

/// The configs of a broker as they are in force at one moment: what is set for it, for all brokers,
/// in its own configuration, or the default. The first that has a key decides.
public struct BrokerConfigsInForce: ConfigValues, Sendable {
    /// Set for the broker.
    var own: ConfigSet
    /// Set for all brokers.
    var all: ConfigSet
    let file: ConfigSet
    /// What this machine or program gives keys that have no default, or another one.
    let given: ConfigSet

    public func value(_ name: String) -> ConfigValue? {
        if let value = changed(name) { return value }
        return file.value(name) ?? given.value(name) ?? BrokerConfigs.defaultValues[name]
    }

    /// The value for a listener: what is set for the listener, or else for the broker.
    public func value(_ name: String, listener: String) -> ConfigValue? {
        let own = "listener.name.\(listener.lowercased()).\(name)"
        return changed(own) ?? file.value(own) ?? value(name)
    }

    /// What was set while the brokers ran, of keys that a running broker takes over.
    private func changed(_ name: String) -> ConfigValue? {
        value(name, in: (own, .dynamicBroker)) ?? value(name, in: (all, .dynamicDefaultBroker))
    }

    /// The dynamic configs that override the file's listener, TLS and SASL keys.
    public var security: DynamicSecurityConfigs {
        DynamicSecurityConfigs(own: own, defaults: all, file: file)
    }

    /// Keys that are set for this broker or for all and are not in force, in order: an earlier
    /// version, or Apache Kafka, has stored them.
    public var passedOver: [String] {
        let set = Set(own.names).union(all.names)
        return set.filter { BrokerConfigs.scope($0) != nil && changed($0) == nil }.sorted()
    }

    /// What is set for one scope, and for which.
    typealias Layer = (configs: ConfigSet, source: ConfigSource)

    /// The layers in which something is set, the strongest first.
    var layers: [Layer] {
        [(own, .dynamicBroker), (all, .dynamicDefaultBroker), (file, .staticBroker)]
    }

    /// What a layer sets a key to, if that is in force.
    func value(_ name: String, in layer: Layer) -> ConfigValue? {
        guard let value = layer.configs.value(name) else { return nil }
        if layer.source == .staticBroker { return value }
        guard BrokerConfigs.isDynamicSecurityKey(name) else {
            return BrokerConfigs.changeEffect(name) == .atOnce ? value : nil
        }
        let ignored = file.listIfSet(BrokerConfigs.ignoredDynamicConfigs) ?? []
        return layer.source == .dynamicBroker && !ignored.contains(name) ? value : nil
    }

    /// What broker-level configs give a topic key, under each name that the key has; `nil` when
    /// none does.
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

    /// What broker-level configs give all topics, by topic key: only what is set.
    var topicDefaults: [String: ConfigValue] {
        var defaults: [String: ConfigValue] = [:]
        for definition in TopicConfigs.all {
            defaults[definition.name] = value(ofTopicKey: definition.name)?.value
        }
        return defaults
    }
}

/// The configs of a topic as they are in force: its own, or else what brokers give it.
public struct TopicConfigsInForce: ConfigValues, Sendable {
    let own: ConfigSet
    let broker: BrokerConfigsInForce

    public func value(_ name: String) -> ConfigValue? {
        own.value(name) ?? broker.value(ofTopicKey: name)?.value ?? TopicConfigs.defaultValues[name]
    }

    /// The value of one key, and who gives it.
    func effective(_ definition: ConfigDefinition) -> EffectiveConfig {
        let name = definition.name
        if let value = own.value(name) {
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
    /// This broker's configs.
    public var brokerConfigs: BrokerConfigsInForce {
        BrokerConfigsInForce(
            own: image.configs[.broker(settings.nodeID)], all: image.configs[.allBrokers],
            file: settings.staticConfigs, given: settings.givenConfigs)
    }

    /// A topic's configs as this broker has them; those of topics that set none for a name that
    /// there is not.
    public func topicConfigs(of topic: String) -> TopicConfigsInForce {
        TopicConfigsInForce(own: image.configs[.topic(topic)], broker: brokerConfigs)
    }

    /// The configs that CreateTopics answers with from version 5 on (KIP-525).
    func effectiveConfigs(
        ofNew topic: CreateTopicsRequest.CreatableTopic
    ) -> [CreateTopicsResponse.CreatableTopicConfigs] {
        var own = ConfigSet()
        for config in topic.configs { own[config.name] = config.value }
        let configs = TopicConfigsInForce(own: own, broker: brokerConfigs)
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
