import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The steps that give this cluster the source's topics, partitions and topic configs.
struct TopicPlan {
    private(set) var steps: [LinkStep] = []
    private(set) var findings: [LinkFinding] = []
    /// Whether every selected topic of the source was examined.
    private(set) var isComplete = true
    private let link: LinkSettings
    private let controller: Controller
    private let cluster: SourceCluster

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
        for (name, result) in configs.sorted(by: { $0.key < $1.key }) {
            let own = controller.image.linkState(of: name).flatMap {
                $0.linkID == link.id ? $0 : nil
            }
            if own?.phase.copies == false { continue }
            do throws(LinkFinding) {
                let source = try cluster.topic(name, copiedAs: own).get()
                try add(name, source, try result.get(), own: own, occupied)
            } catch {
                findings.append(error)
                if error.kind == .unavailable { isComplete = false }
            }
        }
    }

    private mutating func add(
        _ name: String, _ source: SourceCluster.Topic, _ configs: SourceConfigs, own: LinkedTopic?,
        _ occupied: Set<KafkaUUID>
    ) throws(LinkFinding) {
        let local = controller.image.topics[name]
        let upstream = configs.linkState
        let isFromHere = upstream?.sourceClusterID == controller.settings.clusterID
        if own == nil, isFromHere, upstream?.phase != .promoted {
            throw LinkFinding(.conflict, name, "The source's topic is a copy of this cluster's.")
        }
        var state = LinkedTopic(
            link: link.name, linkID: link.id, phase: .copying, sourceClusterID: cluster.id,
            sourceTopicID: source.topicID)
        state.generation = min(upstream?.generation ?? 0, .max - 1) + 1
        if let local, own == nil {
            return try adopt(local, source, state, isFromHere ? upstream : nil, occupied)
        }
        let changes = configs.changes(
            of: name, in: controller, followsRetention: link.followsRetention)
        findings += changes.findings
        var step = local.map { LinkStep(.update, $0, own) } ?? LinkStep(.create)
        step.partitions = Int32(source.partitions.count)
        step.configs = changes.configs
        step.firstEpoch = Self.firstEpoch(after: source)
        if let local {
            if step.configs.isEmpty, step.partitions <= local.partitions.count { return }
        } else {
            // The deleted original of that topic had the same ID in this cluster.
            step.topic = name
            step.topicID = isFromHere ? .zero : source.topicID
            step.state = state
        }
        steps.append(step)
    }

    /// Returns the leader epoch for new copies of a source that is far ahead. A failover may start
    /// before their leaders reach the source, and its gap covers only a small lead.
    private static func firstEpoch(after source: SourceCluster.Topic) -> Int32? {
        let highest = source.partitions.map(\.leaderEpoch).max() ?? 0
        return highest > TakeoverGaps.epoch / 10 ? highest : nil
    }

    /// - Parameter promoted: the state of the source's topic, if it was copied from this cluster.
    private mutating func adopt(
        _ local: TopicImage, _ source: SourceCluster.Topic, _ state: LinkedTopic,
        _ promoted: LinkedTopic?, _ occupied: Set<KafkaUUID>
    ) throws(LinkFinding) {
        func conflict(_ text: String) -> LinkFinding { LinkFinding(.conflict, local.name, text) }
        let old = controller.image.linkState(of: local.name)
        if controller.image.isLinked(local.name) {
            throw conflict("Link \(old?.link ?? "") already copies a topic with this name.")
        }
        guard local.partitions.count <= source.partitions.count else {
            throw conflict("A local topic has this name, and more partitions than the source's.")
        }
        var step = LinkStep(.adopt, local, old)
        step.state = state
        step.firstEpoch = Self.firstEpoch(after: source)
        if let promoted, promoted.sourceTopicID == local.id,
            promoted.generation > old?.generation ?? 0
        {
            guard link.isReverse else {
                throw conflict("The source's topic was promoted from this one. Use reverse.")
            }
            step.state?.alignment = .truncate
            step.state?.syncedMs = promoted.syncedMs
            step.state?.startOffsets = promoted.startOffsets
            step.state?.sharedPartitions = promoted.sharedPartitions
        } else if local.name == TopicName.schemas, old == nil, !occupied.contains(local.id) {
            step.state?.alignment = .requireEmpty
        } else if local.name == TopicName.schemas {
            throw conflict(
                "This cluster has its own schemas, whose IDs would clash with the source's. "
                    + "Delete the topic, or set schemas=false.")
        } else {
            throw conflict("A local topic has this name. Delete it, or add it to topics.exclude.")
        }
        steps.append(step)
    }
}
