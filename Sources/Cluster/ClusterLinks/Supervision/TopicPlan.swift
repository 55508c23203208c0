import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The steps that give this cluster the source's topics, partitions and topic configs.
struct TopicPlan {
    private(set) var steps: [LinkStep] = []
    /// The topics that do not carry over, with their items, and the failed requests.
    fileprivate(set) var obstacles: [LinkFinding] = []
    /// The differences that hold no promotion back.
    private(set) var notes: [LinkFinding] = []
    /// Whether every selected topic of the source was examined.
    private(set) var isComplete = true
    private let link: LinkSettings
    private let controller: Controller
    private let cluster: SourceCluster

    /// The number of notes in `findings`. More would displace other findings from a status.
    static let maxNotes = 50

    /// The obstacles, and the first notes.
    var findings: [LinkFinding] {
        guard notes.count > Self.maxNotes else { return obstacles + notes }
        let message =
            "\(notes.count - Self.maxNotes) more differences between topics and their copies are "
            + "listed by martlet link promote --dry-run."
        return obstacles + notes.prefix(Self.maxNotes) + [LinkFinding(.omitted, "", message)]
    }

    /// Returns the topics of the source that the link selects or has, in order of name.
    static func names(
        in cluster: SourceCluster, _ link: LinkSettings, linked: [String: LinkedTopic]
    ) -> [String] {
        cluster.topics.filter { name, topic in
            linked[name] != nil || !topic.isInternal && link.copies(topic: name)
        }.keys.sorted()
    }

    /// - Parameter occupied: the local topics that are known not to be empty.
    init(
        _ link: LinkSettings, _ controller: Controller, _ cluster: SourceCluster,
        configs: [String: Result<SourceConfigs, LinkFinding>], occupied: Set<KafkaUUID> = []
    ) {
        self.link = link
        self.controller = controller
        self.cluster = cluster
        obstacles = TopicSelection(link, cluster).overruled
        let retired = RetiredTopics(link)
        for (name, result) in configs.sorted(by: { $0.key < $1.key }) {
            let own = controller.image.linkState(of: name).flatMap {
                $0.linkID == link.id ? $0 : nil
            }
            // The topic may still be released, and is then an item.
            if own?.alignment == .requireEmpty { isComplete = false }
            if own?.phase.copies == false { continue }
            do throws(LinkFinding) {
                let source = try cluster.topic(name, copiedAs: own).get()
                if own == nil, retired.contains(name, sourceID: source.topicID) {
                    noteRetired(name)
                } else {
                    try add(name, source, try result.get(), own: own, occupied)
                }
            } catch {
                fail(name, error, isLinked: own != nil)
            }
        }
        if link.isReverse { noteLocalTopics() }
    }

    /// Notes the selected topics that the source may have deleted before the reversal.
    private mutating func noteLocalTopics() {
        let image = controller.image
        for name in image.topics.names
        where link.selects(topic: name) && !cluster.isReserved(name) && name != TopicName.schemas
            && cluster.topics[name] == nil && !image.isLinked(name)
        {
            let message =
                "Only this cluster has the topic. If it was deleted at the source on purpose, "
                + "delete it here too, or the next reversal brings it back."
            notes.append(LinkFinding(.omitted, name, message))
        }
    }

    fileprivate mutating func fail(_ name: String, _ failure: LinkFinding, isLinked: Bool) {
        if failure.kind == .unavailable { isComplete = false }
        // A topic that is gone has nothing to copy, or its partitions report that.
        guard failure.kind != .unavailable, !failure.kind.stops else {
            return obstacles.append(failure)
        }
        let finding = LinkFinding(failure.kind, name, failure.message)
        obstacles.append(finding.about(.topic(name), in: isLinked ? [name] : []))
    }

    private mutating func noteRetired(_ name: String) {
        guard controller.image.topics[name] == nil else { return }
        let message =
            "It was promoted and then deleted here, so this link does not copy it again. If you "
            + "need the source's records, create another link."
        notes.append(LinkFinding(.omitted, name, message))
    }

    /// Removes the item of a topic that is not copied, but has no records at the source.
    fileprivate mutating func excuse(_ name: String) {
        obstacles = obstacles.map {
            $0.item == .topic(name) ? LinkFinding($0.kind, $0.subject, $0.message) : $0
        }
    }

    private mutating func add(
        _ name: String, _ source: SourceCluster.Topic, _ configs: SourceConfigs, own: LinkedTopic?,
        _ occupied: Set<KafkaUUID>
    ) throws(LinkFinding) {
        let upstream = configs.linkState
        let isFromHere = upstream?.sourceClusterID == controller.settings.clusterID
        if own == nil, isFromHere, upstream?.phase != .promoted {
            throw LinkFinding(.conflict, name, "The source's topic is a copy of this cluster's.")
        }
        switch (controller.image.topics[name], own) {
        case (let local?, let own?): update(local, own, source, configs)
        case (let local?, nil): try adopt(local, source, configs, occupied)
        case (nil, _): create(name, source, configs, keepsID: !isFromHere)
        }
        if let upstream, !isFromHere, upstream.phase.isCopy {
            let message =
                "The source's topic is itself a copy from cluster \(upstream.sourceClusterID), "
                + "and may lack its records. Promote link \(upstream.link) at the source first."
            obstacles.append(LinkFinding(.omitted, name, message).about(.topic(name), in: [name]))
        }
    }

    /// - Parameter keepsID: `false` if the topic's deleted original had its ID in this cluster.
    private mutating func create(
        _ name: String, _ source: SourceCluster.Topic, _ configs: SourceConfigs, keepsID: Bool
    ) {
        var step = LinkStep(.create)
        step.topic = name
        step.topicID = keepsID ? source.topicID : .zero
        step.number = Int64(source.replicationFactor)
        follow(source, configs, in: &step)
        start(source, configs, in: &step)
        steps.append(step)
        let replicas = controller.replicationFactor(of: link, source: source.replicationFactor)
        compare(replicas: Int(replicas), of: name, with: source, "Set replication.factor")
    }

    private mutating func update(
        _ local: TopicImage, _ state: LinkedTopic, _ source: SourceCluster.Topic,
        _ configs: SourceConfigs
    ) {
        var step = LinkStep(.update, local, state)
        follow(source, configs, in: &step)
        if !link.followsRetention {
            let changes = configs.laterRetention(of: local.name, state, link, in: controller)
            step.configs.merge(changes.configs) { $1 }
            obstacles += changes.findings.filter { $0.item != nil }
            notes += changes.findings.filter { $0.item == nil }
        }
        if !step.configs.isEmpty || step.partitions > local.partitions.count { steps.append(step) }
        let replicas = local.partitions.map(\.replicas.count).max() ?? 0
        compare(replicas: replicas, of: local.name, with: source, "Reassign its partitions")
    }

    private mutating func adopt(
        _ local: TopicImage, _ source: SourceCluster.Topic, _ configs: SourceConfigs,
        _ occupied: Set<KafkaUUID>
    ) throws(LinkFinding) {
        let clash = NameClash(local, source, upstream: configs.linkState, cluster, controller)
        let promoted = try clash.resolve(for: link, isOccupied: occupied.contains(local.id))
        var step = LinkStep(.adopt, local, controller.image.linkState(of: local.name))
        step.firstEpoch = source.firstEpoch
        start(source, configs, in: &step)
        step.state?.alignment = promoted == nil ? .requireEmpty : .truncate
        if let promoted {
            step.state?.syncedMs = promoted.syncedMs
            step.state?.startOffsets = promoted.startOffsets
            step.state?.sharedPartitions = promoted.sharedPartitions
        } else {
            // A topic that turns out to have records is released unchanged.
            step.configs = [:]
        }
        steps.append(step)
    }

    /// Gives a step the source's partitions and configs.
    private mutating func follow(
        _ source: SourceCluster.Topic, _ configs: SourceConfigs, in step: inout LinkStep
    ) {
        let changes = configs.changes(
            of: step.topic, in: controller, followsRetention: link.followsRetention)
        notes += changes.findings
        step.configs = changes.configs
        step.partitions = Int32(source.partitions.count)
        step.firstEpoch = source.firstEpoch
    }

    /// Gives a step the state and the retention with which its topic starts to follow.
    private func start(
        _ source: SourceCluster.Topic, _ configs: SourceConfigs, in step: inout LinkStep
    ) {
        if !link.followsRetention {
            step.configs.merge(configs.initialRetention(of: step.topic, in: controller)) { $1 }
        }
        var state = LinkedTopic(
            link: link.name, linkID: link.id, phase: .copying, sourceClusterID: cluster.id,
            sourceTopicID: source.topicID)
        state.generation = min(configs.linkState?.generation ?? 0, .max - 1) + 1
        state.absentConfigs = configs.absentKeys
        step.state = state
    }

    private mutating func compare(
        replicas: Int, of name: String, with source: SourceCluster.Topic, _ remedy: String
    ) {
        let wanted = source.replicationFactor
        guard replicas < wanted else { return }
        let brokers = controller.image.brokers.count
        let message =
            "The replication factor is \(replicas) here and \(wanted) at the source, so the copy "
            + "survives fewer failures. "
            + (brokers < wanted ? "It needs \(wanted) brokers." : "\(remedy) to add replicas.")
        notes.append(LinkFinding(.omitted, name, message))
    }
}

extension SourceCluster.Topic {
    /// The highest number of replicas of a partition.
    fileprivate var replicationFactor: Int { partitions.map(\.replicaNodes.count).max() ?? 0 }

    /// The leader epoch for new copies of a source that is far ahead. A failover may start before
    /// their leaders reach the source, and its gap covers only a small lead.
    fileprivate var firstEpoch: Int32? {
        let highest = partitions.map(\.leaderEpoch).max() ?? 0
        return highest > TakeoverGaps.epoch / 10 ? highest : nil
    }
}

extension LinkContext {
    /// Plans the topics that have an entry in `configs`.
    ///
    /// - Parameter examined: the copies whose first offsets are compared with the source's.
    func planTopics(
        _ client: SourceClient, _ cluster: SourceCluster,
        configs: [String: Result<SourceConfigs, LinkFinding>], examining examined: [Topic],
        then: @escaping (TopicPlan) -> Void
    ) {
        var plan = TopicPlan(
            settings, host.controller, cluster, configs: configs, occupied: occupiedTopics)
        let schemas = TopicName.schemas
        let isOmitted = plan.obstacles.contains { $0.item == .topic(schemas) && $0.topics.isEmpty }
        let latest = SpecialTimestamp.latest.rawValue
        client.offsets(ofTopics: isOmitted ? [schemas] : [], in: cluster, at: latest) { [self] in
            if (try? $0[schemas]?.get())?.allSatisfy({ $0 == 0 }) == true { plan.excuse(schemas) }
            MissingHeads(context: self, client: client, cluster: cluster).find(in: examined) {
                [self] findings in
                plan.obstacles += findings
                addHiddenTopics(to: plan, client, cluster, then: then)
            }
        }
    }

    /// The source lists no topic that the principal may not describe, but denies it by name.
    private func addHiddenTopics(
        to plan: TopicPlan, _ client: SourceClient, _ cluster: SourceCluster,
        then: @escaping (TopicPlan) -> Void
    ) {
        let linked = states
        let names = TopicSelection(settings, cluster).unlisted.filter { linked[$0] == nil }
        guard !names.isEmpty else { return then(plan) }
        client.metadata(of: names) { result in
            var plan = plan
            for name in names {
                let topic = result.flatMap { $0.topic(name, copiedAs: nil) }
                guard case .failure(let failure) = topic, failure.kind != .deleted else { continue }
                plan.fail(name, failure, isLinked: false)
            }
            then(plan)
        }
    }
}

extension LinkStep {
    /// Returns the controller's lasting rejection of the step with the item that it leaves behind.
    func omission(_ rejection: LinkFinding) -> LinkFinding {
        switch action {
        case .create, .adopt: rejection.about(.topic(topic))
        case .update: rejection.about(.topic(topic), in: [topic])
        case .addACL, .removeACL: rejection.about(.acls)
        default: rejection
        }
    }
}
