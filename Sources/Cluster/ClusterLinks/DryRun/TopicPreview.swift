import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

/// The findings of a dry run about the topics that a link would copy, beyond those of its plan.
struct TopicPreview {
    /// The topics that follow the source or would, each with its start offsets if it has any.
    private(set) var copies: [String: [Int64]] = [:]
    /// Those for which the source reports no lack of READ, in order of name.
    private(set) var readable: [String] = []
    private(set) var findings: [LinkFinding] = []
    private let link: LinkSettings
    private let states: [String: LinkedTopic]

    init(
        _ context: LinkContext, _ cluster: SourceCluster,
        configs: [String: Result<SourceConfigs, LinkFinding>], steps: [LinkStep]
    ) {
        link = context.settings
        states = context.states
        for (name, state) in states where state.phase.copies { copies[name] = state.startOffsets }
        add(steps.filter { $0.action != .update }, context.host.controller)
        for name in copies.keys.sorted() {
            if ACLOperation.read.isAmong(cluster.topics[name]?.topicAuthorizedOperations) {
                readable.append(name)
            } else {
                findings.append(omission(LinkFinding(.topicAuthorizationFailed, name, "Fetch")))
            }
            if case .success(let own)? = configs[name] { check(name, own, cluster.topics[name]) }
        }
        findings += TopicSelection(link, cluster).notes
        checkLink(cluster)
    }

    /// Returns a failure with its item, if the source has denied access to a topic.
    func omission(_ failure: LinkFinding) -> LinkFinding {
        let name = failure.subject
        guard failure.kind == .denied, copies[name] != nil else { return failure }
        return failure.about(.topic(name), in: states[name] == nil ? [] : [name])
    }

    private mutating func add(_ steps: [LinkStep], _ controller: Controller) {
        let rejections = rejections(of: steps.filter { $0.action == .create }, controller)
        for step in steps {
            if let message = rejections[step.topic] {
                findings.append(step.omission(LinkFinding(.conflict, step.topic, message)))
            } else {
                findings.append(LinkFinding(.selected, step.topic, Self.effect(of: step)))
                copies[step.topic] = step.action == .create ? step.state?.startOffsets : []
            }
        }
    }

    /// Returns the controller's error for each topic that it would not create.
    private func rejections(of steps: [LinkStep], _ controller: Controller) -> [String: String] {
        var random = SplitMix64(seed: 0)
        var found: [String: String] = [:]
        for chunk in steps.chunks(of: 1000) {
            let topics = chunk.map { step in
                var topic = controller.newTopic(for: step, of: link)
                topic.numPartitions = 1
                return topic
            }
            let decision = controller.createTopics(
                CreateTopicsRequest(topics: topics), context: .node, using: &random)
            for result in decision.response.topics where result.errorCode != 0 {
                let error = KafkaError(code: result.errorCode)
                let remedy =
                    error == .invalidReplicationFactor ? " Set the link's replication.factor." : ""
                found[result.name] =
                    "It cannot be created here: \(result.errorMessage ?? error.message)\(remedy)"
            }
        }
        return found
    }

    private static func effect(of step: LinkStep) -> String {
        switch step.state?.alignment {
        case nil where step.partitions == 1: "It would be copied, with 1 partition."
        case nil: "It would be copied, with \(step.partitions) partitions."
        case .requireEmpty: "It would be copied if the local topic is empty."
        case .truncate, .recopy: "It would follow the source, and set aside what that lacks."
        }
    }

    private mutating func check(
        _ name: String, _ configs: SourceConfigs, _ topic: SourceCluster.Topic?
    ) {
        if configs.isCompacted, copies[name]?.contains(where: { $0 > 0 }) == true {
            let remedy =
                states[name] == nil
                ? "Set start=earliest" : "Copy it whole with martlet link recopy"
            let message =
                "It is compacted, and its copy lacks the keys that were last written before the "
                + "link's start. \(remedy)."
            findings.append(LinkFinding(.omitted, name, message))
        }
        let format = configs["message.format.version"] ?? ""
        let isOld = ["0.8", "0.9", "0.10"].contains { format.hasPrefix($0) }
        if isOld
            || topic?.partitions.contains(where: { $0.leaderID >= 0 && $0.leaderEpoch < 0 }) == true
        {
            let message =
                "Its records have no leader epochs"
                + (isOld ? " (message.format.version=\(format))" : "")
                + ", so the check by epoch for a truncated source is off. \(Self.verification)"
            findings.append(LinkFinding(.unsupported, name, message))
        }
    }

    private static let verification = "Run martlet link verify before you promote."

    private mutating func checkLink(_ cluster: SourceCluster) {
        guard !copies.isEmpty else { return }
        if copies.keys.contains(where: { cluster.topics[$0]?.topicID == .zero }) {
            let message =
                "The source reports no topic IDs, so the check by ID for a recreated topic is off. "
            findings.append(LinkFinding(.unsupported, "", message + Self.verification))
        }
        if link.followsRetention {
            let message =
                "Deletions would follow: a purge or a shorter retention at the source also removes "
                + "the copies' records. For a second region, set retention=own."
            findings.append(LinkFinding(.selected, "", message))
        }
    }
}
