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
        for name in BrokerConfigs.required where set.value(named: name) == nil {
            throw .missing(name: name)
        }
    }

    func value(named name: String) -> ConfigValue? {
        set.value(named: name) ?? BrokerConfigs.defaultValues[name]
    }

    /// One warning for unknown keys, one for dynamic-only keys, and one per suspicious combination.
    var warnings: [String] {
        var warnings: [String] = []
        func add(_ sentence: String, _ names: [String]) {
            if names.isEmpty { return }
            warnings.append("\(sentence): \(names.joined(separator: ", "))")
        }
        add("These config keys are not known and are ignored", keys.unknown)
        add("These config keys can only be set dynamically and are ignored", keys.dynamicOnly)
        // Earlier versions started with these values, so they are not errors.
        let rejected = (GroupConfigs.problems(ofBroker: self) + otherProblems).map {
            "Apache Kafka would not start with this configuration: \($0)"
        }
        return warnings + consistencyWarnings + rejected
    }

    /// The violations of Kafka's startup rules that are not about the bounds of group configs.
    private var otherProblems: [String] {
        var problems: [String] = []
        let listeners = list(.listeners).compactMap(ListenerEndpoint.name)
        for name in listIfSet(.earlyStartListeners) ?? []
        where !(listeners + list(.controllerListenerNames)).contains(name) {
            problems.append("early.start.listeners lists \(name), which is not a listener")
        }
        if !list(.groupCoordinatorRebalanceProtocols).contains("classic") {
            problems.append("group.coordinator.rebalance.protocols must include classic")
        }
        let tags = ConfigKey.groupStreamsRackAwareAssignmentTags
        if set[tags]?.commaSeparated.count ?? 0 > list(tags).count {
            problems.append("\(tags) must not contain duplicate tag keys")
        }
        for key: ConfigKey<Int64> in [
            .offsetsTopicCompressionCodec, .shareCoordinatorStateTopicCompressionCodec,
        ]
        where !(0...4).contains(number(key)) {
            problems.append("\(key) must be from 0 to 4")
        }
        return problems
    }

    private var consistencyWarnings: [String] {
        var warnings: [String] = []
        let heartbeat = number(.brokerHeartbeatIntervalMs)
        let session = number(.brokerSessionTimeoutMs)
        if heartbeat * 2 > session {
            warnings.append(
                "broker.heartbeat.interval.ms (\(heartbeat)) should be at most half of "
                    + "broker.session.timeout.ms (\(session)), or one late heartbeat may get the "
                    + "broker fenced.")
        }
        if list(.processRoles) == ["broker"] {
            let names = list(.controllerListenerNames)
            if names.count > 1 {
                warnings.append(
                    "A node without the controller role uses only the first entry of "
                        + "controller.listener.names: \(names[0])")
            }
        }
        let selector = text(.replicaSelectorClass) ?? ""
        if !["", "org.apache.kafka.common.replica.RackAwareReplicaSelector"].contains(selector) {
            warnings.append(
                "replica.selector.class is \(selector), but only Kafka's RackAwareReplicaSelector "
                    + "is supported, so consumers fetch from the leader.")
        }
        return warnings
    }
}
