import KafkaConfig
import KafkaProtocol

extension Controller {
    private typealias Result = DescribeConfigsResponse.DescribeConfigsResult
    private typealias Entry = DescribeConfigsResponse.DescribeConfigsResourceResult
    private typealias Synonym = DescribeConfigsResponse.DescribeConfigsSynonym

    /// Handles DescribeConfigs. Each config has its value and source and, if requested, its
    /// synonyms and documentation (KIP-226, KIP-569).
    ///
    /// Errors per resource: UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, INVALID_REQUEST
    /// (another broker's configs, an empty name, log levels, an unknown type).
    public func describeConfigs(_ request: DescribeConfigsRequest) -> DescribeConfigsResponse {
        var response = DescribeConfigsResponse()
        var shared = SharedEntries(request: request)
        for resource in request.resources {
            var result = Result()
            result.resourceType = resource.resourceType
            result.resourceName = resource.resourceName
            result.errorMessage = nil
            do throws(DecisionFailure) {
                let type = ConfigResourceType(rawValue: resource.resourceType)
                result.configs = try entries(
                    of: ConfigResource(type, resource.resourceName), &shared)
                // Filter by the requested keys. An empty list, like a null one, requests all keys.
                if let keys = resource.configurationKeys, !keys.isEmpty {
                    result.configs = result.configs.filter { keys.contains($0.name) }
                }
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message ?? error.error.message
            }
            response.results.append(result)
        }
        return response
    }

    /// The entries that the resources of one request have in common, so that each is computed once.
    private struct SharedEntries {
        let request: DescribeConfigsRequest
        /// The entries of a resource without overrides, by the code of its type's source.
        var defaults: [Int8: [Entry]] = [:]

        /// Returns an entry without the parts that were not requested.
        func trimmed(_ entry: Entry) -> Entry {
            var entry = entry
            if !request.includeSynonyms { entry.synonyms = [] }
            if !request.includeDocumentation { entry.documentation = nil }
            return entry
        }
    }

    private func entries(
        of resource: ConfigResource, _ shared: inout SharedEntries
    ) throws(DecisionFailure) -> [Entry] {
        switch resource.type {
        case .topic:
            if let flaw = TopicName.flaw(of: resource.name) {
                throw .init(.invalidTopicException, flaw)
            }
            guard image.topics.id(of: resource.name) != nil else {
                throw .init(.unknownTopicOrPartition)
            }
            return entries(
                TopicConfigs.all, of: resource, source: .dynamicTopic,
                brokerKey: { TopicConfigs.synonyms($0).first?.name },
                values: { EffectiveTopicConfigs(own: $0, broker: brokerConfigs) }, &shared)
        case .broker: return try brokerEntries(resource.name).map(shared.trimmed)
        case .clientMetrics:
            if resource.name.isEmpty {
                throw .init(
                    .invalidRequest, "Client metrics subscription name must not be empty")
            }
            return entries(
                ClientMetricsConfigs.all, of: resource, source: .clientMetrics,
                brokerKey: { _ in nil }, values: { $0 }, &shared)
        case .group:
            if resource.name.isEmpty {
                throw .init(.invalidRequest, "Group name must not be empty")
            }
            return entries(
                GroupConfigs.all, of: resource, source: .group,
                brokerKey: GroupConfigs.brokerSynonym,
                values: { EffectiveGroupConfigs(own: $0, broker: brokerConfigs) }, &shared)
        case .brokerLogger:
            throw .init(
                .invalidRequest,
                "Log levels are specific to each broker. Send DescribeConfigs to the broker "
                    + "itself.")
        default:
            throw .init(
                .invalidRequest, "Unsupported resource type: \(resource.type.rawValue)")
        }
    }
}

/// The effective configs of a group: its overrides, or else the broker's values.
private struct EffectiveGroupConfigs: ConfigValues {
    let own: ConfigSet
    let broker: EffectiveBrokerConfigs

    func value(named name: String) -> ConfigValue? {
        own.value(named: name)
            ?? GroupConfigs.brokerSynonym(name).flatMap { broker.value(named: $0) }
    }
}

extension Controller {
    /// Returns the entries of a topic, group or subscription, with overrides taking precedence over
    /// broker values.
    private func entries(
        _ definitions: [ConfigDefinition], of resource: ConfigResource, source: ConfigSource,
        brokerKey: (String) -> String?, values: (ConfigSet) -> some ConfigValues,
        _ shared: inout SharedEntries
    ) -> [Entry] {
        func describe(_ definition: ConfigDefinition, _ overrides: ConfigSet) -> Entry {
            var synonyms: [Synonym] = []
            if let value = overrides.value(named: definition.name)?.description {
                synonyms.append(
                    .init(name: definition.name, value: value, source: source.rawValue))
            }
            if let key = brokerKey(definition.name) {
                synonyms += brokerSynonyms(of: key)
            } else if source == .group, let value = definition.defaultValue {
                synonyms.append(
                    .init(
                        name: definition.name, value: value,
                        source: ConfigSource.defaultValue.rawValue))
            }
            let value = values(overrides).value(named: definition.name)?.description
            return shared.trimmed(
                entry(
                    definition.name, definition, value: value ?? definition.defaultValue,
                    synonyms: synonyms))
        }
        let defaults =
            shared.defaults[source.rawValue]
            ?? definitions.filter { !$0.isInternal }.map { describe($0, [:]) }
        shared.defaults[source.rawValue] = defaults
        let overrides = image.configs[resource]
        guard overrides.count > 0 else { return defaults }
        var rest = defaults[...]
        return definitions.compactMap { definition in
            let common = definition.isInternal ? nil : rest.popFirst()
            return overrides[definition.name] == nil ? common : describe(definition, overrides)
        }
    }

    /// Returns the synonyms of a broker key, highest precedence first, with their raw values. As in
    /// Kafka, a synonym under another name is listed only after one under the key's own name.
    private func brokerSynonyms(of key: String) -> [Synonym] {
        let names = BrokerConfigs.synonyms(key)
        let configs = brokerConfigs
        var synonyms: [Synonym] = []
        for layer in configs.layers {
            for name in names {
                guard configs.value(name, in: layer) != nil else { continue }
                synonyms.append(
                    .init(name: name, value: layer.configs[name], source: layer.source.rawValue))
            }
        }
        // A key with a listener prefix has no default of its own.
        for name in names where BrokerConfigs.listenerBaseName(name) == nil {
            let value = configs.given[name] ?? BrokerConfigs.definition(name)?.defaultValue
            guard let value else { continue }
            let source = ConfigSource.defaultValue.rawValue
            synonyms.append(.init(name: name, value: value, source: source))
        }
        return Array(synonyms.drop { $0.name != key })
    }

    /// Returns the DescribeConfigs entry of one key, with sensitive values hidden.
    ///
    /// - Parameter definition: `nil` for an unknown key, whose value is hidden because it might be
    ///   a secret.
    private func entry(
        _ name: String, _ definition: ConfigDefinition?, value: String?, synonyms: [Synonym],
        readOnly: Bool = false
    ) -> Entry {
        let isSensitive = definition?.isSensitive ?? true
        var entry = Entry()
        entry.name = name
        entry.isSensitive = isSensitive
        entry.value = isSensitive ? nil : value
        entry.readOnly = readOnly
        entry.configSource = synonyms.first?.source ?? ConfigSource.defaultValue.rawValue
        entry.synonyms = synonyms.map {
            .init(name: $0.name, value: isSensitive ? nil : $0.value, source: $0.source)
        }
        entry.configType = definition?.type.rawValue ?? 0
        entry.documentation = definition?.documentation
        return entry
    }

    /// Returns all configs of this broker or, for the empty name, the cluster-wide dynamic configs.
    private func brokerEntries(_ name: String) throws(DecisionFailure) -> [Entry] {
        if name.isEmpty {
            let configs = image.configs[.allBrokers]
            return configs.texts.sorted { $0.key < $1.key }.map { key, text in
                let source = ConfigSource.dynamicDefaultBroker
                return entry(
                    key, BrokerConfigs.definition(key),
                    value: configs.value(named: key)?.description ?? text,
                    synonyms: [.init(name: key, value: text, source: source.rawValue)],
                    readOnly: BrokerConfigs.changeEffect(key) != .atOnce)
            }
        }
        guard let id = Int32(name) else {
            throw .init(
                .invalidRequest, "Broker id must be an integer, but it is: \(name)")
        }
        guard id == settings.nodeID else {
            throw .init(
                .invalidRequest,
                "Unexpected broker id, expected \(settings.nodeID) or empty string, but received "
                    + name)
        }
        let configs = brokerConfigs
        let set = Set(configs.layers.flatMap(\.configs.names))
        // Kafka lists its throttles only while they are set.
        let throttles = BrokerConfigs.dynamicOnly.filter { !$0.hasPrefix("martlet.") }
        let known = BrokerConfigs.all.filter {
            set.contains($0.name) || !$0.isInternal && !throttles.contains($0.name)
        }.map(\.name)
        return (known + set.subtracting(known).sorted()).map { key in
            let definition = BrokerConfigs.definition(key)
            let synonyms = brokerSynonyms(of: key)
            return entry(
                key, definition,
                value: configs.value(named: key)?.description ?? synonyms.first?.value,
                synonyms: synonyms, readOnly: BrokerConfigs.changeEffect(key) != .atOnce)
        }
    }
}

extension DescribeConfigsRequest {
    /// Creates a request to a broker for a `StatusKey`, whose `keys` include its arguments.
    package init(status keys: [String], of broker: some CustomStringConvertible) {
        self.init(resources: [
            .init(
                resourceType: ConfigResourceType.broker.rawValue, resourceName: "\(broker)",
                configurationKeys: keys)
        ])
    }
}
