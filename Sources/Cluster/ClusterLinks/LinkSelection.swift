import ClusterController
import KafkaConfig
import KafkaSecurity
import NodeStatus

/// The parts of the source that a link copies. `martlet link verify` compares the same ones.
extension LinkSettings {
    /// Returns whether the link starts to copy a topic of the source.
    package func copies(topic name: String) -> Bool {
        // Two catalogs must not own the same files.
        if TopicName.isInternal(name) || name == TopicName.tables { return false }
        return name == TopicName.schemas ? copiesSchemas : selects(topic: name)
    }

    /// Returns whether a topic config follows the source.
    package func copies(config name: String) -> Bool {
        CopiedConfigs.all.contains(name)
            && (followsRetention || !CopiedConfigs.retention.contains(name))
    }

    /// Returns whether a group's offsets follow the source. The source's table writers report in
    /// a group, as this cluster's do.
    package func copies(group id: String) -> Bool { selects(group: id) && id != TableConfigs.group }

    /// Returns whether the link selects an ACL.
    ///
    /// - Parameters:
    ///   - topics: names that include those of the link's topics.
    ///   - isCopied: returns whether a topic is one of the link's.
    package func copies(
        _ acl: ACL, topics: @autoclosure () -> [String], isCopied: (String) -> Bool
    ) -> Bool {
        guard acls == .selected else { return acls == .all }
        let isSingle = acl.pattern == .literal && acl.name != ACL.wildcard
        switch acl.resource {
        case .topic where isSingle: return selects(topic: acl.name) || isCopied(acl.name)
        case .topic:
            return acl.name == ACL.wildcard || selects(topic: acl.name)
                || topics().contains { acl.covers($0) && isCopied($0) }
        case .group: return isSingle ? selects(group: acl.name) : copiesGroups
        case .transactionalID: return true
        case .cluster: return acl.operation == .idempotentWrite
        case .delegationToken, .user: return false
        }
    }
}
