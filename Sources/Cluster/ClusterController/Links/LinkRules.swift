import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

extension SupportedFeatures {
    /// Registered by the nodes that keep linked topics read-only (ADR 66). Never finalized.
    package static let links = "martlet.links"
    /// Registered by the nodes that know a link's `version` and `verdict`. Never finalized.
    package static let linkVerdicts = "martlet.link.verdicts"
}

/// The rules that keep other requests from changing the state of links.
extension Controller {
    /// The number of deleted topics whose IDs are remembered. They must fit into a config value.
    private static let maxDeletedTopics = 1000

    /// Returns whether only the decisions of links may change a key.
    static func isLinkKey(_ key: String) -> Bool {
        key.utf8.starts(with: LinkConfigs.prefix.utf8)
            || key == ConfigKey.martletLinksDeletedTopics.name
    }

    /// Checks that new configs of a topic or broker leave the keys of links unchanged.
    func checkLinkKeys(
        _ configs: [String: String], of resource: ConfigResource
    ) throws(DecisionFailure) {
        let existing = image.configs[resource]
        let keys = (Array(configs.keys) + existing.names).filter(Self.isLinkKey)
        if let key = keys.filter({ configs[$0] != existing[$0] }).min() {
            throw .init(.invalidConfig, "\(key) cannot be altered this way. Use martlet link.")
        }
        let readOnly = ConfigKey.martletReadOnly.name
        if resource.type == .topic, configs[readOnly] != nil, existing[readOnly] == nil {
            try checkLinkSupport("\(readOnly) cannot be set")
        }
    }

    /// Whether every node can read a link with a verdict (ADR 82).
    package var storesLinkVerdicts: Bool { node(lacking: SupportedFeatures.linkVerdicts) == nil }

    /// Throws unless every node supports links.
    func checkLinkSupport(_ subject: String) throws(DecisionFailure) {
        guard let node = node(lacking: SupportedFeatures.links) else { return }
        throw .init(
            .invalidConfig,
            "\(subject) because \(node) does not support links. Run this version of Martlet on "
                + "every broker and controller, or unregister that node.")
    }

    /// Returns the error for a registering node that would treat linked topics as writable.
    func linkObstacle(toNodeWith features: [String]) -> DecisionFailure? {
        guard !features.contains(SupportedFeatures.links), image.hasLinks else { return nil }
        return .init(
            .unsupportedVersion,
            "The cluster has links, which this node does not support. Promote and delete them.")
    }

    /// Returns the records that remember the linked topics that `records` delete. Stale replicas
    /// and remote segments would belong to a new copy with the same ID.
    func recordsRetiringLinkedTopics(in records: [MetadataRecord]) -> [MetadataRecord] {
        var ids: [String] = []
        var topics: [(name: String, state: LinkedTopic)] = []
        for case .removeTopicRecord(let record) in records {
            guard let name = image.topics[record.topicID]?.name,
                let state = image.linkState(of: name)
            else { continue }
            ids.append("\(record.topicID)")
            topics.append((name, state))
        }
        guard !ids.isEmpty else { return [] }
        let value = (deletedLinkedTopics + ids).suffix(Self.maxDeletedTopics).joined(separator: ",")
        let key = ConfigKey.martletLinksDeletedTopics.name
        return [.configRecord(ConfigRecord(.allBrokers, key, value))] + recordsRetiring(topics)
    }

    /// The IDs that `recordsRetiringLinkedTopics` has stored.
    var deletedLinkedTopics: [String] {
        image.configs[.allBrokers].listIfSet(.martletLinksDeletedTopics) ?? []
    }
}

extension IncrementalAlterConfigsRequest {
    /// Whether the request names a key of a link, and so belongs to `Controller.alterLinks`.
    package var altersLinks: Bool {
        resources.contains { resource in
            resource.resourceType == ConfigResourceType.broker.rawValue
                && resource.configs.contains { LinkConfigs.split($0.name) != nil }
        }
    }
}
