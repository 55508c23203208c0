import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The instruction in CreateTopics to create a topic whose catalogs are already in the remote store
/// (ADR 62). It has the form of a config, but is not stored.
package struct RestoredTopic: CustomStringConvertible {
    package static let key = "martlet.remote.restore"
    /// Registered by the brokers whose empty leaders resume from the store. Never finalized.
    package static let feature = "martlet.remote.resume"
    /// The highest first leader epoch, which leaves room for elections.
    package static let maxLeaderEpoch: Int64 = 1 << 30

    /// The name of the topic that the records are from.
    let source: String
    /// The id of the new topic.
    let id: KafkaUUID
    /// The first leader epoch, above those of all restored records.
    let leaderEpoch: Int64

    package init(source: String, id: KafkaUUID, leaderEpoch: Int64) {
        self.source = source
        self.id = id
        self.leaderEpoch = leaderEpoch
    }

    /// Parses `description`. Ids whose upper half is zero are reserved.
    init?(_ text: String) {
        let fields = text.split(separator: ":", maxSplits: 2).map(String.init)
        guard fields.count == 3, TopicName.flaw(of: fields[0]) == nil,
            let id = KafkaUUID(fields[1]), id.high != 0, let epoch = Int64(fields[2]),
            1...Self.maxLeaderEpoch ~= epoch
        else { return nil }
        self.init(source: fields[0], id: id, leaderEpoch: epoch)
    }

    package var description: String { "\(source):\(id):\(leaderEpoch)" }

    /// Returns a new partition's record with only the leader in sync: the followers are empty.
    func adapt(_ new: PartitionRecord) -> PartitionRecord {
        var record = new
        record.isr = [new.leader]
        record.leaderEpoch = Int32(leaderEpoch)
        return record
    }
}

extension Controller {
    /// Returns the effective configs that a topic with these overrides would have.
    package func topicConfigs(overriddenBy own: ConfigSet) -> EffectiveTopicConfigs {
        EffectiveTopicConfigs(own: own, broker: brokerConfigs)
    }

    /// Removes the instruction to restore from a topic's configs, checks it, and returns it.
    func takeRestore(
        from topic: inout CreateTopicsRequest.CreatableTopic, isOnlyTopic: Bool,
        _ context: DecisionContext
    ) throws(DecisionFailure) -> RestoredTopic? {
        let key = RestoredTopic.key
        guard let config = topic.configs.last(where: { $0.name == key }) else { return nil }
        guard context.allows(.alter, .cluster, ACLResource.clusterName, true) else {
            throw .init(
                .clusterAuthorizationFailed,
                "Restoring a topic requires the ALTER permission on the cluster.")
        }
        // A repeated request has the same name too, and fails with TOPIC_ALREADY_EXISTS.
        guard isOnlyTopic, let restored = config.value.flatMap(RestoredTopic.init),
            image.topics[restored.id]?.name ?? topic.name == topic.name
        else {
            throw .init(
                .invalidConfig, "\(key) is invalid. Use martlet remote-storage restore-topic.")
        }
        if let obstacle = restoreObstacle(of: topic.name) {
            throw .init(.invalidRequest, "Topic \(topic.name) cannot be restored: \(obstacle)")
        }
        if let reader = additionalReader(of: topic.name, comparedTo: restored.source) {
            throw .init(
                .policyViolation,
                "The ACLs give \(reader) more access to read \(topic.name) than "
                    + "\(restored.source). Choose another name, or change the ACLs.")
        }
        let enableKey = ConfigKey.remoteStorageEnable.name
        topic.configs.removeAll {
            $0.name == key || $0.name == enableKey || Self.isLinkKey($0.name)
        }
        topic.configs.append(.init(name: enableKey, value: "true"))
        return restored
    }

    private func restoreObstacle(of name: String) -> String? {
        if TopicName.isInternal(name) { return "it is an internal topic. Choose another name." }
        if let obstacle = tieringObstacle { return obstacle }
        if let broker = image.brokers.ids(lacking: RestoredTopic.feature).first {
            return "broker \(broker) runs an earlier release. Upgrade or unregister it."
        }
        let key = ConfigKey.martletRemoteResumeEnable
        return brokerConfigs.flag(key) ? nil : "\(key) is false. Set it to true."
    }

    /// Returns a principal that may be able to read `name` but not `source`.
    private func additionalReader(of name: String, comparedTo source: String) -> String? {
        guard let authorization = settings.authorization else { return nil }
        let everyone = "User:" + ACL.wildcard
        func rules(_ topic: String, _ permission: ACLPermission) -> [ACL] {
            var filter = ACLFilter()
            filter.resource = .topic
            filter.pattern = .covering
            filter.name = topic
            var found = image.security.aclIndex.matches(of: filter)
            if found.isEmpty, authorization.allowsWithoutRules {
                found = [ACL(.allow, everyone, .read, .topic, topic)]
            }
            return found.filter {
                $0.permission == permission && ($0.operation == .read || $0.operation == .all)
            }
        }
        func unmatched(_ rules: [ACL], in others: [ACL]) -> ACL? {
            rules.first { rule in
                !others.contains {
                    ($0.principal == everyone
                        || $0.principal.utf8.elementsEqual(rule.principal.utf8))
                        && ($0.host == ACL.wildcard || $0.host == rule.host)
                }
            }
        }
        let allowed = rules(name, .allow)
        let denied = rules(source, .deny).filter { denial in
            allowed.contains {
                [everyone, denial.principal].contains($0.principal) || denial.principal == everyone
            }
        }
        let rule =
            unmatched(allowed, in: rules(source, .allow))
            ?? unmatched(denied, in: rules(name, .deny))
        return rule?.principal
    }
}
