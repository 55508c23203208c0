import KafkaConfig
import KafkaProtocol
public import KafkaSecurity
import KafkaText

/// One change of one config key.
struct ConfigChange: Equatable {
    /// The operation codes of KIP-339.
    enum Operation: Int8 {
        case set = 0
        case delete = 1
        case append = 2
        case subtract = 3
    }

    var key: String
    var operation: Operation
    /// The value to set, append or subtract; `nil` for `delete`.
    var value: String?
}

extension Controller {
    /// Handles the legacy AlterConfigs, which replaces all configs of a resource.
    ///
    /// Each resource is changed or rejected atomically. Errors: TOPIC_, GROUP_ or
    /// CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST (a duplicate resource or key, a null value, an
    /// unknown type or a malformed name), INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION,
    /// BROKER_ID_NOT_REGISTERED.
    public func alterConfigs(
        _ request: AlterConfigsRequest, allows: AccessCheck = { _, _, _, _ in true }
    ) -> Decision<AlterConfigsResponse> {
        var decision = Decision(AlterConfigsResponse())
        let resources = request.resources.map { Self.resource($0.resourceType, $0.resourceName) }
        let counts = Dictionary(resources.map { ($0, 1) }, uniquingKeysWith: +)
        var minimums: Set<String> = []
        for (resource, requested) in zip(resources, request.resources) {
            var result = AlterConfigsResponse.AlterConfigsResourceResponse()
            result.errorMessage = nil
            result.resourceType = requested.resourceType
            result.resourceName = requested.resourceName
            do throws(DecisionFailure) {
                try Self.checkOnce(resource, counts)
                try resource.checkAlteration(allows)
                let changes = requested.configs.map {
                    ConfigChange(key: $0.name, operation: .set, value: $0.value)
                }
                let found = try records(of: changes, to: resource, replacing: true, allows)
                decision.records += found
                if Self.setsMinimum(changes, found, of: resource) { minimums.insert(resource.name) }
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message ?? error.error.message
            }
            decision.response.responses.append(result)
        }
        decision.records += recordsMarking(manualMinimum: minimums)
        decision.records = request.validateOnly ? [] : withClearedELR(decision.records)
        return decision
    }

    /// Handles IncrementalAlterConfigs, which sets, deletes, appends to or subtracts from
    /// individual keys (KIP-339).
    ///
    /// Errors are those of `alterConfigs`, plus INVALID_CONFIG for appending to a key that is not a
    /// list.
    public func incrementalAlterConfigs(
        _ request: IncrementalAlterConfigsRequest, allows: AccessCheck = { _, _, _, _ in true }
    ) -> Decision<IncrementalAlterConfigsResponse> {
        var decision = Decision(IncrementalAlterConfigsResponse())
        let resources = request.resources.map { Self.resource($0.resourceType, $0.resourceName) }
        let counts = Dictionary(resources.map { ($0, 1) }, uniquingKeysWith: +)
        var minimums: Set<String> = []
        for (resource, requested) in zip(resources, request.resources) {
            var result = IncrementalAlterConfigsResponse.AlterConfigsResourceResponse()
            result.errorMessage = nil
            result.resourceType = requested.resourceType
            result.resourceName = requested.resourceName
            do throws(DecisionFailure) {
                try Self.checkOnce(resource, counts)
                try resource.checkAlteration(allows)
                let changes = try Self.changes(requested)
                let found = try records(of: changes, to: resource, replacing: false, allows)
                decision.records += found
                if Self.setsMinimum(changes, found, of: resource) { minimums.insert(resource.name) }
            } catch {
                result.errorCode = error.error.rawValue
                result.errorMessage = error.message ?? error.error.message
            }
            decision.response.responses.append(result)
        }
        decision.records += recordsMarking(manualMinimum: minimums)
        decision.records = request.validateOnly ? [] : withClearedELR(decision.records)
        return decision
    }

    /// Returns whether a topic's `min.insync.replicas` is set, even to its current value, or
    /// removed.
    private static func setsMinimum(
        _ changes: [ConfigChange], _ records: [MetadataRecord], of resource: ConfigResource
    ) -> Bool {
        let key = "min.insync.replicas"
        let isChanged = records.contains { record in
            if case .configRecord(let config) = record { config.name == key } else { false }
        }
        return resource.type == .topic && (isChanged || changes.contains { $0.key == key })
    }

    private static func changes(
        _ requested: IncrementalAlterConfigsRequest.AlterConfigsResource
    ) throws(DecisionFailure) -> [ConfigChange] {
        var changes: [ConfigChange] = []
        for config in requested.configs {
            guard let operation = ConfigChange.Operation(rawValue: config.configOperation) else {
                throw .init(
                    .invalidRequest, "Unknown operations type \(config.configOperation)")
            }
            let value = operation == .delete ? nil : config.value
            changes.append(ConfigChange(key: config.name, operation: operation, value: value))
        }
        return changes
    }

    /// Returns the resource that a request names.
    static func resource(_ type: Int8, _ name: String) -> ConfigResource {
        ConfigResource(ConfigResourceType(rawValue: type), name)
    }

    private static func checkOnce(
        _ resource: ConfigResource, _ counts: [ConfigResource: Int]
    ) throws(DecisionFailure) {
        if counts[resource] != 1 {
            throw .init(.invalidRequest, "Each resource must appear at most once.")
        }
    }
}

extension Controller {
    /// Validates the changes to one resource and returns their records.
    private func records(
        of changes: [ConfigChange], to resource: ConfigResource, replacing: Bool,
        _ allows: AccessCheck
    ) throws(DecisionFailure) -> [MetadataRecord] {
        try Self.check(changes)
        try checkResource(resource)
        let current = image.configs[resource].texts
        var next = replacing ? current.filter { Self.isPreserved($0.key) } : current
        var records: [ConfigRecord] = []
        for change in changes {
            let old = replacing ? nil : current[change.key]
            let value = try Self.value(after: change, from: old, of: resource)
            next[change.key] = value
            // Write a broker config's record even if its value is unchanged, because the record
            // makes brokers reload the files that the config names.
            if !current[change.key].hasSameBytes(as: value) || resource.type == .broker {
                records.append(ConfigRecord(resource, change.key, value))
            }
        }
        if replacing {
            records += current.keys.filter { next[$0] == nil }.sorted().map {
                ConfigRecord(resource, $0, nil)
            }
        }
        if resource.type == .topic {
            try authorizeTable(changedKeys: records.map(\.name), ofTopic: resource.name, allows)
        }
        for record in records { try checkRecord(record, on: resource) }
        try validate(next, of: resource)
        if resource.type == .topic { try checkCopiedConfigs(next, of: resource.name) }
        return records.map { .configRecord($0) }
    }

    private static func check(_ changes: [ConfigChange]) throws(DecisionFailure) {
        if Set(changes.map(\.key)).count != changes.count {
            throw .init(.invalidRequest, "Error due to duplicate config keys")
        }
        let nulls = changes.filter { $0.operation != .delete && $0.value == nil }.map(\.key)
        if !nulls.isEmpty {
            throw .init(
                .invalidRequest,
                "Null value not supported for : \(nulls.joined(separator: ", "))")
        }
    }

    private static func value(
        after change: ConfigChange, from old: String?, of resource: ConfigResource
    ) throws(DecisionFailure) -> String? {
        switch change.operation {
        case .set: return change.value
        case .delete: return nil
        case .append, .subtract:
            let isAppend = change.operation == .append
            guard ConfigSchema.isList(change.key, of: resource.type) else {
                throw .init(
                    .invalidConfig,
                    "Can't \(isAppend ? "APPEND" : "SUBTRACT") to key \(change.key) because its "
                        + "type is not LIST.")
            }
            let start = old ?? ConfigSchema.defaultValue(of: change.key, for: resource.type)
            var items = (start ?? "").commaSeparated.filter { !$0.isEmpty }
            for item in (change.value ?? "").commaSeparated where !item.isEmpty {
                if !isAppend {
                    items.removeAll { $0.hasSameBytes(as: item) }
                } else if !items.containsBytes(of: item) {
                    items.append(item)
                }
            }
            return items.joined(separator: ",")
        }
    }

    /// Checks that the resource has a valid type and name, and that it exists.
    private func checkResource(_ resource: ConfigResource) throws(DecisionFailure) {
        let name = resource.name
        switch resource.type {
        case .topic:
            if name.isEmpty {
                throw .init(
                    .invalidRequest, "Default topic resources are not allowed.")
            }
            if let flaw = TopicName.flaw(of: name) { throw .init(.invalidTopicException, flaw) }
            if image.topics.id(of: name) == nil {
                throw .init(
                    .unknownTopicOrPartition, "The topic '\(name)' does not exist.")
            }
        case .broker: try checkBroker(name)
        case .group:
            if name.isEmpty {
                throw .init(
                    .invalidRequest, "Default group resources are not allowed.")
            }
        case .clientMetrics:
            if name.isEmpty {
                throw .init(.invalidRequest, "Subscription name can't be empty")
            }
        case .brokerLogger:
            throw .init(
                .invalidRequest,
                "The controller cannot change log levels. Send IncrementalAlterConfigs to the "
                    + "broker itself.")
        default:
            throw .init(
                .invalidRequest, "Unknown resource type \(resource.type.rawValue)")
        }
    }

    private func checkBroker(_ name: String) throws(DecisionFailure) {
        if name.isEmpty { return }
        guard let id = Int32(name) else {
            throw .init(
                .invalidRequest, "Unable to parse broker name as a base 10 number.")
        }
        if id < 0 { throw .init(.invalidRequest, "Invalid negative broker ID.") }
        let isKnown =
            image.brokers[id] != nil || image.controllers[id] != nil
            || settings.quorumNodeIDs.contains(id)
        if !isKnown {
            throw .init(.brokerIDNotRegistered, "No node with id \(id) found.")
        }
    }
}

extension Controller {
    /// The maximum length of a config value, in UTF-16 code units.
    static let maxConfigValueLength = Int(Int16.max)

    private func checkRecord(
        _ record: ConfigRecord, on resource: ConfigResource
    ) throws(DecisionFailure) {
        if let value = record.value, value.utf16.count > Self.maxConfigValueLength {
            throw .init(
                .invalidConfig,
                "The configuration value cannot be added because it exceeds the maximum value "
                    + "size of \(Self.maxConfigValueLength) bytes.")
        }
        if resource.type == .group, record.value != nil, record.name.hasPrefix("martlet.share."),
            let node = node(lacking: SupportedFeatures.shareExtensions)
        {
            throw .init(
                .invalidConfig,
                "\(record.name) cannot be set because \(node) does not support it. Run this version "
                    + "of Martlet on every broker and controller, or unregister that node.")
        }
        guard resource.type == .broker else { return }
        if record.name == "min.insync.replicas", image.features.keepsEligibleLeaders {
            if !resource.name.isEmpty {
                throw .init(
                    .invalidConfig,
                    "Broker-level min.insync.replicas cannot be altered while ELR is enabled.")
            }
            if record.value == nil {
                throw .init(
                    .invalidConfig,
                    "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.")
            }
        }
        if record.name == "cordoned.log.dirs", !image.metadataVersion.supportsCordonedDirectories {
            throw .init(
                .invalidConfig,
                "The cordoned.log.dirs configuration value cannot be set because it requires "
                    + "metadata.version >= 4.3-IV0")
        }
    }

    /// Returns a node that would ignore or drop a feature's keys, such as one of Apache Kafka.
    package func node(lacking name: String) -> String? {
        if let broker = image.sortedBrokers.first(where: { $0.features[name] == nil }) {
            return "broker \(broker.id)"
        }
        guard image.metadataVersion.supportsControllerRegistration else { return nil }
        let others = (image.sortedControllers.map(\.id) + settings.quorumNodeIDs).filter {
            $0 != settings.nodeID && image.controllers[$0]?.features[name] == nil
        }
        return others.min().map { "controller \($0)" }
    }

    /// Appends a `ClearElrRecord` for each change of `min.insync.replicas`, which invalidates the
    /// ELR computed under the old value.
    func withClearedELR(_ records: [MetadataRecord]) -> [MetadataRecord] {
        guard image.features.keepsEligibleLeaders else { return records }
        var cleared: [MetadataRecord] = []
        for case .configRecord(let record) in records where record.name == "min.insync.replicas" {
            let isTopic = record.resourceType == ConfigResourceType.topic.rawValue
            cleared.append(
                .clearElrRecord(ClearElrRecord(topicName: isTopic ? record.resourceName : "")))
        }
        return records + cleared + restoredELR(after: cleared)
    }

    /// Returns the records that restore the ELR of leaderless partitions after `cleared`. They
    /// commit nothing under either value, and without it only an unclean election could follow.
    private func restoredELR(after cleared: [MetadataRecord]) -> [MetadataRecord] {
        var names: Set<String> = []
        for case .clearElrRecord(let record) in cleared { names.insert(record.topicName) }
        guard !names.isEmpty, image.brokers.allSupport(SupportedFeatures.logReports) else {
            return []
        }
        return image.topics.awaitingComparison.filter { topic, partition in
            partition.hasEligibleLeaders && (names.contains("") || names.contains(topic.name))
        }.prefix(Self.maxRecordsPerRequest).map { topic, partition in
            .partitionChangeRecord(
                PartitionChangeRecord(
                    partitionID: partition.id, topicID: topic.id,
                    eligibleLeaderReplicas: partition.eligibleLeaderReplicas,
                    lastKnownElr: partition.lastKnownELR))
        }
    }

    /// Validates the configs of a new topic and returns their records, sorted by key.
    func creationConfigs(
        of topic: CreateTopicsRequest.CreatableTopic
    ) throws(DecisionFailure) -> [ConfigRecord] {
        let nulls = topic.configs.filter { $0.value == nil }.map(\.name)
        if !nulls.isEmpty {
            throw .init(
                .invalidConfig,
                "Null value not supported for topic configs: \(nulls.joined(separator: ","))")
        }
        let resource = ConfigResource.topic(topic.name)
        var configs: [String: String] = [:]
        for config in topic.configs { configs[config.name] = config.value }
        var records: [ConfigRecord] = []
        for (key, value) in configs.sorted(by: { $0.key < $1.key }) {
            let record = ConfigRecord(resource, key, value)
            try checkRecord(record, on: resource)
            records.append(record)
        }
        try validate(configs, of: resource)
        return records
    }
}
