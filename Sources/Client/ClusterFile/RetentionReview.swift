import KafkaConfig

/// Records that a plan would free.
package struct RecordLoss: Sendable {
    /// The name with which a user permits it: a topic, or else a broker config.
    package let name: String
    /// Whether nothing is lost if the topic is empty.
    package let needsRecords: Bool
    package let place: Place
    package fileprivate(set) var reason: String
}

/// Follows the effective configs of each topic on each broker through a plan. Every step counts,
/// because retention may run between two of them.
package struct RetentionReview: Sendable {
    fileprivate static let gracePeriod = ConfigKey.martletRemoteDeletedTopicRetentionMs.name
    /// The broker configs that matter, each with the name that it has in a `Retention`.
    fileprivate static let brokerKeys = Dictionary(
        Retention.topicKeys.flatMap { key in TopicConfigs.synonyms(key).map { ($0.name, key) } }
            + (Retention.brokerKeys + [gracePeriod]).map { ($0, $0) }
    ) { $1 }
    /// The compacted topics of the coordinators, which need only the last record of each key.
    private static let stateTopics = [
        "__consumer_offsets", "__transaction_state", "__share_group_state",
    ]

    /// The configs of topics and brokers at one step.
    private struct State {
        var topics: [String: [String: String]]
        var brokers: [BrokerLayers] { didSet { defaults = brokers.map(Retention.init) } }
        /// What a topic without configs of its own has on each broker.
        private(set) var defaults: [Retention]

        init(_ topics: [String: [String: String]], _ brokers: [BrokerLayers]) {
            self.topics = topics
            self.brokers = brokers
            defaults = brokers.map(Retention.init)
        }
    }

    private let topics: [String: ClusterSpec.Resource]
    private let initial: State
    private let hidesTopics: Bool

    /// - Parameters:
    ///   - resources: the cluster's topics that the plan concerns; all, if it changes a broker.
    ///   - brokers: the live brokers; none if the user may not describe their configs.
    ///   - hidesTopics: whether there may be further topics, which the user may not describe.
    package init(resources: [ClusterSpec.Resource], brokers: [BrokerLayers], hidesTopics: Bool) {
        var topics: [String: ClusterSpec.Resource] = [:]
        for resource in resources {
            if case .topic(let name) = resource.owner { topics[name] = resource }
        }
        self.topics = topics
        initial = State(topics.mapValues { $0.configs.compactMapValues(\.value) }, brokers)
        self.hidesTopics = hidesTopics
    }

    /// Returns the losses, sorted by name, if the changes are made in this order.
    package func losses(of changes: [ClusterPlan.Change]) -> [RecordLoss] {
        let steps = changes.filter(\.concernsRecords)
        let showsValues = !steps.contains { $0.action.settings.values.contains(where: \.isSecret) }
        var state = initial
        var found: [String: RecordLoss] = [:]
        var deleted: [String: RecordLoss] = [:]
        for change in steps {
            var affected: [String] = []
            switch change.action {
            case .deleteTopic(let name):
                deleted[name] = RecordLoss(
                    name: name, needsRecords: topics[name]?.isOffline != true, place: change.place,
                    reason: "The topic \(name) would be deleted, because no file lists it.")
            case .configure(.topic(let name), let updates):
                for (key, setting) in updates { state.topics[name]?[key] = setting?.value }
                affected = [name]
            default:
                for index in state.brokers.indices { state.brokers[index].apply(change.action) }
                affected = Array(topics.keys)
                for loss in lossesOfUnseenTopics(state, change) where found[loss.name] == nil {
                    found[loss.name] = loss
                }
            }
            for name in affected where found[name] == nil {
                found[name] = loss(of: name, in: state, change.place, showsValues)
            }
        }
        for (name, first) in found where topics[name] != nil {
            guard loss(of: name, in: state, first.place, showsValues) == nil else { continue }
            found[name]?.reason += " A later change undoes that, so apply the two separately."
        }
        return found.merging(deleted) { $1 }.values.sorted { $0.name < $1.name }
    }

    private func loss(
        of name: String, in state: State, _ place: Place, _ showsValues: Bool
    ) -> RecordLoss? {
        guard let topic = topics[name] else { return nil }
        let keepsHistory = !Self.stateTopics.contains(name)
        for (old, new) in comparisons(of: name, in: state) {
            let key =
                if new.requestsTableChange(unlike: old) {
                    Retention.tableRequest
                } else if topic.isOffline, new.electsUncleanly(unlike: old) {
                    Retention.uncleanElection
                } else {
                    new.keyFreeingRecords(of: old, keepsHistory: keepsHistory)
                }
            guard let key else { continue }
            let before = old.values[key]?.description.yaml ?? "no value"
            let after =
                new.values[key]?.description.yaml
                ?? (topic.hasOfflineReplicas
                    ? "the unknown default of a stopped broker"
                    : "a default that this user cannot read")
            return RecordLoss(
                name: name, needsRecords: !topic.isOffline && key != Retention.tableRequest,
                place: place,
                reason: "The topic \(name) may lose records, because its \(key) would change"
                    + (showsValues ? " from \(before) to \(after)." : "."))
        }
        return lossOfOfflinePartition(of: name, in: state, place)
    }

    /// No live broker has the records of a partition without a leader, so none shows how long they
    /// are kept.
    private func lossOfOfflinePartition(of name: String, in state: State, _ place: Place)
        -> RecordLoss?
    {
        guard let topic = topics[name], topic.isOffline, topic.hasOfflineReplicas,
            let old = retentions(of: name, initial).last,
            let new = retentions(of: name, state).last,
            let key = new.keyReplacingUnknown(of: old, ownKeys: topic.configs.keys)
        else { return nil }
        return RecordLoss(
            name: name, needsRecords: false, place: place,
            reason: "The topic \(name) may lose records, because its \(key) would replace the "
                + "unknown default of a stopped broker.")
    }

    /// Returns a topic's retention before and after, on each broker. Where that of a stopped broker
    /// is unknown, it may have kept as much as any live one.
    private func comparisons(of name: String, in state: State) -> [(Retention, Retention)] {
        let pairs = Array(zip(retentions(of: name, initial), retentions(of: name, state)))
        guard topics[name]?.hasOfflineReplicas == true, let (old, new) = pairs.last else {
            return pairs
        }
        return pairs
            + pairs.dropLast().map { live, _ in (old.completed(by: live), new.completed(by: live)) }
    }

    /// Returns a topic's retention on each broker.
    private func retentions(of name: String, _ state: State) -> [Retention] {
        let defaults =
            state.brokers.isEmpty ? topics[name].map { [Retention(inheritedBy: $0)] } : nil
        return ((defaults ?? state.defaults) + stoppedBroker(of: name, state)).map {
            $0.overridden(by: state.topics[name] ?? [:])
        }
    }

    /// Returns what a topic inherits on a stopped broker, if it has a replica there. Only the
    /// cluster's defaults are known, and the broker's own configs may override even those.
    private func stoppedBroker(of name: String, _ state: State) -> [Retention] {
        guard topics[name]?.hasOfflineReplicas == true else { return [] }
        var broker = BrokerLayers(id: -1)
        broker.shared = state.brokers.first?.shared ?? [:]
        var retention = Retention(broker)
        for key in Retention.topicKeys + Retention.brokerKeys {
            let synonyms =
                Retention.brokerKeys.contains(key) ? [key] : TopicConfigs.synonyms(key).map(\.name)
            let isKnown =
                synonyms.contains { broker.shared[$0] != nil } && initial.topics[name]?[key] == nil
            if !synonyms.isEmpty, !isKnown { retention.values[key] = nil }
        }
        return [retention]
    }

    /// Returns the losses of deleted topics, and of those that the user may not describe.
    private func lossesOfUnseenTopics(_ state: State, _ change: ClusterPlan.Change) -> [RecordLoss]
    {
        guard case .configure(_, let updates) = change.action else { return [] }
        return updates.keys.compactMap { key in
            guard let name = Self.brokerKeys[key] else { return nil }
            let victims: String
            if key == Self.gracePeriod {
                let pairs = zip(initial.brokers, state.brokers)
                guard pairs.contains(where: { $1.gracePeriodMs < $0.gracePeriodMs }) else {
                    return nil
                }
                victims = "Deleted topics that can still be restored"
            } else {
                let pairs = zip(initial.defaults, state.defaults)
                guard hidesTopics, pairs.contains(where: { $1.mayFreeRecords(of: $0, by: name) })
                else { return nil }
                victims = "Topics that this user may not describe"
            }
            return RecordLoss(
                name: key, needsRecords: false, place: change.place,
                reason: "\(victims) may lose records through the change of \(key).")
        }
    }
}

extension ClusterPlan.Change {
    /// Whether the change deletes a topic, or changes a config on which its records depend.
    package var concernsRecords: Bool {
        switch action {
        case .deleteTopic: true
        case .configure(.topic, let updates):
            updates.keys.contains(where: Retention.topicKeys.contains)
        case .configure(.broker, let updates):
            updates.keys.contains { RetentionReview.brokerKeys[$0] != nil }
        default: false
        }
    }
}

extension BrokerLayers {
    fileprivate var gracePeriodMs: Int64 {
        let key = RetentionReview.gracePeriod
        guard case .number(let period)? = BrokerConfigs.definition(key)?.value(text(key)) else {
            return 0
        }
        return period
    }
}

extension Retention {
    /// The retention of a topic without configs of its own.
    fileprivate init(_ broker: BrokerLayers) {
        self.init()
        for key in Self.topicKeys { values[key] = broker.inherited(key) }
        for key in Self.brokerKeys {
            values[key] = BrokerConfigs.definition(key)?.value(broker.text(key))
        }
    }

    /// The same, as far as the description of a topic reveals it.
    fileprivate init(inheritedBy topic: ClusterSpec.Resource) {
        self.init()
        for key in Self.topicKeys {
            let text = topic.inherited[key]
            guard text != nil || TopicConfigs.synonyms(key).isEmpty else { continue }
            values[key] = TopicConfigs.definition(key)?.value(text)
        }
    }

    fileprivate func completed(by other: Retention) -> Retention {
        Retention(values: values.merging(other.values) { own, _ in own })
    }

    fileprivate func overridden(by configs: [String: String]) -> Retention {
        var result = self
        for key in Self.topicKeys {
            if let text = configs[key] {
                result.values[key] = TopicConfigs.definition(key)?.value(text)
            }
        }
        return result
    }

    /// Returns whether the change of one default frees records of a topic with unknown configs.
    fileprivate func mayFreeRecords(of old: Retention, by key: String) -> Bool {
        var before = old.overridden(by: [
            "cleanup.policy": "compact,delete", "remote.storage.enable": "true",
            "retention.ms": "1",
        ])
        before.values[key] = old.values[key]
        var after = before
        after.values[key] = values[key]
        return after.keyFreeingRecords(of: before, keepsHistory: true) != nil
    }
}
