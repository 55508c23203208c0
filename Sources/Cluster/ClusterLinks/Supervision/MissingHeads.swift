import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// Finds the copies that lack the source's first records, although neither the link's `start` nor
/// their own retention explains it. A reversal does that to a topic that was purged here.
struct MissingHeads {
    private typealias Starts = [TopicPartition: Int64]

    let context: LinkContext
    let client: SourceClient
    let cluster: SourceCluster

    /// `then` receives a finding with an item for each such topic, and for each `syncing` one that
    /// could not be examined.
    func find(in topics: [LinkContext.Topic], then: @escaping ([LinkFinding]) -> Void) {
        let limits = Dictionary(grouping: topics.filter(hasNoSizeLimit), by: retentionMs)
        guard !limits.isEmpty else { return then([]) }
        context.statuses(of: limits.values.flatMap { $0 }.sorted { $0.image.name < $1.image.name })
        {
            progress in
            gather(limits.sorted { $0.key < $1.key }, limit: 4) { group, done in
                find(in: group.value, retentionMs: group.key, progress, then: done)
            } then: { (found: [[LinkFinding]]) in
                then(found.flatMap { $0 })
            }
        }
    }

    private func find(
        in topics: [LinkContext.Topic], retentionMs: Int64, _ progress: LinkProgress,
        then: @escaping ([LinkFinding]) -> Void
    ) {
        var starts: Starts = [:]
        var leaders: [TopicPartition: SourceCluster.Leader] = [:]
        for (image, state) in topics {
            for partition in image.partitions {
                let name = TopicPartition(topic: image.name, partition: partition.id)
                starts[name] = progress.logStartOffset(of: name)
                guard starts[name] ?? 0 > state.startOffset(of: partition.id) else { continue }
                leaders[name] = try? cluster.leader(of: name, copiedAs: state).get()
            }
        }
        let oldestMs = context.host.now.wallMs - retentionMs
        let isUnlimited = retentionMs < 0 || oldestMs < 0
        let timestamp = isUnlimited ? SpecialTimestamp.earliest.rawValue : oldestMs
        client.offsets(of: leaders, at: timestamp) { [starts] firsts in
            then(topics.compactMap { finding(for: $0, starts, firsts) })
        }
    }

    /// - Parameter firsts: the source's first offsets that the copies' retention would keep.
    private func finding(
        for topic: LinkContext.Topic, _ starts: Starts,
        _ firsts: [TopicPartition: Result<Int64, LinkFinding>]
    ) -> LinkFinding? {
        let name = topic.image.name
        var isExamined = true
        for partition in topic.image.partitions {
            let id = TopicPartition(topic: name, partition: partition.id)
            let selected = topic.state.startOffset(of: partition.id)
            guard starts[id] ?? .max > selected else { continue }
            guard let start = starts[id], case .success(let first)? = firsts[id] else {
                isExamined = false
                continue
            }
            guard first >= 0, first < start else { continue }
            let message =
                "The source has offsets \(max(first, selected)) to \(start - 1) of \(id), which "
                + "were deleted here. Copy them with martlet link recopy --force --topics \(name), "
                + "or delete them at the source too."
            return LinkFinding(.omitted, name, message).about(.topic(name), in: [name])
        }
        guard !isExamined, topic.state.phase == .syncing else { return nil }
        return LinkFinding(
            .waiting, name, "Its first offsets are being compared with the source's."
        )
        .about(.topic(name), in: [name])
    }

    /// A limit on the size can explain any start.
    private func hasNoSizeLimit(_ topic: LinkContext.Topic) -> Bool {
        deletion(.retentionBytes, of: topic) < 0
    }

    private func retentionMs(of topic: LinkContext.Topic) -> Int64 {
        deletion(.retentionMs, of: topic)
    }

    /// Returns a limit of the copy's retention; -1 if it does not apply.
    private func deletion(_ key: ConfigKey<Int64>, of topic: LinkContext.Topic) -> Int64 {
        let configs = context.host.controller.topicConfigs(of: topic.image.name)
        return configs.list(.cleanupPolicy).contains("delete") ? configs.number(key) : -1
    }
}
