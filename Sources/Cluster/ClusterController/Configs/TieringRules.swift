import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The rules for the configs of tiered storage that depend on the cluster's state.
extension Controller {
    private static let enableKey = ConfigKey.remoteStorageEnable
    private static let sourceKey = ConfigKey.martletRemoteSourceTopic
    private static let stateKeys = [
        "martlet.remote.owner", "martlet.remote.history", ConfigKey.martletRemoteGracePeriods.name,
    ]
    private static let deletingKey = ConfigKey.martletRemoteDeleting
    private static let newTopicsKey = ConfigKey.martletRemoteNewTopics

    /// Returns whether the legacy AlterConfigs keeps a key that the request omits. Operators cannot
    /// change these keys.
    static func isPreserved(_ key: String) -> Bool {
        key == sourceKey.name || key == deletingKey.name || stateKeys.contains(key)
            || isLinkKey(key) || key == BalancerState.key.name
    }

    /// The reason why no topic can enable tiered storage, with the remedy; `nil` if there is none.
    var tieringObstacle: String? {
        broker(lacking: SupportedFeatures.tieredStorage).map {
            "\($0) has no remote store. Set martlet.remote.storage on every broker and restart it, "
                + "or unregister brokers that no longer exist."
        }
    }

    private func broker(lacking feature: String) -> String? {
        if image.brokers.isEmpty { return "the cluster" }
        return image.brokers.ids(lacking: feature).first.map { "broker \($0)" }
    }

    /// Checks a topic's configs against its name and its current configs.
    func checkTiering(_ configs: ConfigSet, ofTopic name: String) throws(DecisionFailure) {
        let existing = image.configs[.topic(name)]
        guard configs[Self.deletingKey] == existing[Self.deletingKey] else {
            throw .init(
                .invalidConfig,
                "\(Self.deletingKey) is maintained by the controller and cannot be altered.")
        }
        let isTiered = configs.flagIfSet(Self.enableKey) == true
        if isTiered, configs[Self.enableKey] != existing[Self.enableKey],
            TopicName.neverTiered.contains(name)
        {
            throw .init(.invalidConfig, "The internal topic \(name) cannot use tiered storage.")
        }
        let old = existing[Self.sourceKey]
        let new = configs[Self.sourceKey]
        if let new, isTiered {
            throw .init(
                .invalidConfig,
                "\(Self.sourceKey)=\(new) makes the topic read-only, so it has no records to "
                    + "upload. Remove \(Self.enableKey).")
        }
        guard new != old else { return }
        if let new, image.topics.id(of: name) == nil { return try checkSource(new, of: name) }
        throw .init(
            .invalidConfig,
            "\(Self.sourceKey) can be set only when a topic is created. Create another topic.")
    }

    private func checkSource(_ source: String, of topic: String) throws(DecisionFailure) {
        func reject(_ reason: String) -> DecisionFailure {
            .init(.invalidConfig, "\(Self.sourceKey) cannot be set to \(source): \(reason)")
        }
        guard Self.isValidSource(source) else {
            throw reject("expected a topic name, optionally followed by a colon and the topic ID.")
        }
        if TopicName.backedUp.contains(topic) || TopicName.neverTiered.contains(topic) {
            throw reject("the internal topic \(topic) cannot be read-only. Use another name.")
        }
        if let broker = broker(lacking: SupportedFeatures.remoteSource) {
            throw reject(
                "\(broker) has no source store. Set martlet.remote.source on every broker and "
                    + "restart it.")
        }
    }

    /// Returns whether the value has the form `NAME` or `NAME:ID`.
    private static func isValidSource(_ value: String) -> Bool {
        let parts = value.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 1 || parts.count == 2 && KafkaUUID(parts[1]) != nil else {
            return false
        }
        return TopicName.flaw(of: parts[0]) == nil
    }

    /// Requires ALTER on the cluster for a read-only topic. Like an ACL, it grants access to
    /// records: the source cluster's ACLs do not apply to it.
    func authorizeSource(
        of topic: CreateTopicsRequest.CreatableTopic, _ context: DecisionContext
    ) throws(DecisionFailure) {
        guard topic.configs.contains(where: { $0.name == Self.sourceKey.name }),
            !context.allows(.alter, .cluster, ACLResource.clusterName, true)
        else { return }
        throw .init(
            .clusterAuthorizationFailed,
            "Setting \(Self.sourceKey) requires the ALTER permission on the cluster.")
    }

    /// Checks a change to the dynamic configs of one broker or of all brokers.
    func checkTiering(
        _ configs: ConfigSet, ofBroker resource: ConfigResource
    ) throws(DecisionFailure) {
        let existing = image.configs[resource]
        if let key = Self.stateKeys.first(where: { configs[$0] != existing[$0] }) {
            throw .init(
                .invalidRequest,
                "\(key) is maintained by the controller and cannot be altered.")
        }
        if configs.flagIfSet(Self.newTopicsKey) == true,
            configs[Self.newTopicsKey] != existing[Self.newTopicsKey],
            let obstacle = tieringObstacle
        {
            throw .init(.invalidRequest, "\(Self.newTopicsKey) cannot be enabled: \(obstacle)")
        }
        let policyKey = ConfigKey.logCleanupPolicy
        guard configs[policyKey] != existing[policyKey],
            configs.listIfSet(policyKey)?.contains("compact") == true
        else { return }
        for topic in image.topics.sorted {
            let effective = topicConfigs(of: topic.name)
            guard effective.flag(Self.enableKey), effective.own[.cleanupPolicy] == nil,
                !effective.list(.cleanupPolicy).contains("compact")
            else { continue }
            throw .init(
                .invalidRequest,
                "\(policyKey) cannot change to compact, because the tiered topic \(topic.name) "
                    + "inherits it. Set cleanup.policy=delete on that topic first.")
        }
    }

    /// Returns the topic with `remote.storage.enable=true` if `martlet.remote.new.topics` applies
    /// to it. That default never makes a creation fail.
    func withDefaultTiering(
        _ topic: CreateTopicsRequest.CreatableTopic
    ) -> CreateTopicsRequest.CreatableTopic {
        guard usesDefaultTiering(topic), defaultTieringObstacle(for: topic) == nil else {
            return topic
        }
        return Self.tiered(topic)
    }

    /// Returns why `martlet.remote.new.topics` leaves a topic untiered; `nil` if it tiers the topic
    /// or does not apply to it.
    package func defaultTieringObstacle(for topic: CreateTopicsRequest.CreatableTopic) -> String? {
        guard usesDefaultTiering(topic) else { return nil }
        if mayHoldConnectorConfigs(topic) {
            return "It is compacted and has one partition, like the config topic of Kafka Connect, "
                + "which holds secrets."
        }
        do throws(DecisionFailure) {
            _ = try creationConfigs(of: Self.tiered(topic))
            return nil
        } catch {
            // For example, the topic's retention is shorter than the default local retention.
            return error.message ?? error.error.message
        }
    }

    private func usesDefaultTiering(_ topic: CreateTopicsRequest.CreatableTopic) -> Bool {
        brokerConfigs.flag(Self.newTopicsKey)
            && !topic.configs.contains {
                $0.name == Self.enableKey.name || $0.name == Self.sourceKey.name
            }
            && !TopicName.backedUp.contains(topic.name)
            && !TopicName.neverTiered.contains(topic.name)
    }

    private static func tiered(
        _ topic: CreateTopicsRequest.CreatableTopic
    ) -> CreateTopicsRequest.CreatableTopic {
        var tiered = topic
        tiered.configs.append(.init(name: enableKey.name, value: "true"))
        return tiered
    }

    /// Returns whether the topic could be the `config.storage.topic` of Kafka Connect, which holds
    /// secrets in clear text. That topic can have any name, but is compacted and has one partition.
    private func mayHoldConnectorConfigs(_ topic: CreateTopicsRequest.CreatableTopic) -> Bool {
        var own = ConfigSet()
        for config in topic.configs { own[config.name] = config.value }
        let policy = EffectiveTopicConfigs(own: own, broker: brokerConfigs).list(.cleanupPolicy)
        let requested = topic.numPartitions == -1 ? settings.defaultPartitions : topic.numPartitions
        let partitions = topic.assignments.isEmpty ? Int(requested) : topic.assignments.count
        // Kafka Streams uses this suffix for the topics behind its state stores.
        return partitions == 1 && policy.contains("compact") && !topic.name.hasSuffix("-changelog")
    }
}
