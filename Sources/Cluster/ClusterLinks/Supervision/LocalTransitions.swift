import ClusterController
import KafkaConfig
import KafkaWire
import NodeStatus

/// The supervisor's work that needs only this cluster, so that an unreachable source never delays
/// a failover.
final class LocalTransitions {
    private(set) var findings: [LinkFinding] = []
    private let context: LinkContext
    private var schedule = RoundSchedule()
    private var checkpoints = RoundSchedule()

    init(_ context: LinkContext) { self.context = context }

    func startIfDue() {
        checkpoint()
        let topics = context.topics { [.aligning, .stopping, .sealing, .finishing].contains($0) }
        guard !topics.isEmpty else {
            findings = []
            return
        }
        guard schedule.start(context.host.now, pauseMs: 0) else { return }
        let needsGroups = topics.contains(where: \.state.needsClamp)
        let awaited = topics.filter { $0.state.phase != .stopping }
        context.statuses(of: awaited, coordinators: needsGroups) { [self] progress in
            let due = progress.clamped(among: topics)
            let isCovered = progress.covers(due, shards: context.groupShardCount, by: \.finalClamp)
            let clamped = Set(isCovered ? due.map(\.image.id) : [])
            let shards = context.image.topics[TopicName.consumerOffsets]?.partitions ?? []
            let hasCoordinators = shards.allSatisfy { $0.leader >= 0 }
            var steps: [LinkStep] = []
            var waiting: [LinkFinding] = []
            for topic in topics {
                let isClamped = clamped.contains(topic.image.id)
                do throws(LinkFinding) {
                    steps.append(
                        try Self.step(
                            for: topic, progress, isClamped: isClamped,
                            hasCoordinators: hasCoordinators))
                } catch {
                    waiting.append(error)
                }
            }
            context.occupiedTopics.formUnion(steps.filter { $0.action == .release }.map(\.topicID))
            context.submit(steps) { [self, waiting] failures in
                findings = failures + waiting
                schedule.end(context.host.now)
            }
        }
    }

    /// Returns a topic's next step.
    ///
    /// - Throws: the reason why it must wait.
    static func step(
        for topic: LinkContext.Topic, _ progress: LinkProgress, isClamped: Bool,
        hasCoordinators: Bool = true
    ) throws(LinkFinding) -> LinkStep {
        if topic.state.phase == .stopping { return LinkStep(topic, to: .sealing) }
        let partitions = try progress.settled(topic).get()
        guard isClamped || !topic.state.needsClamp else {
            throw LinkFinding(
                .waiting, topic.image.name,
                "The groups' offsets are being clamped."
                    + (hasCoordinators ? "" : " A partition of __consumer_offsets has no leader."))
        }
        func offsets(_ status: PartitionLinkStatus, _ start: Int64, _ end: Int64)
            -> LinkReport.Offsets
        {
            .init(
                partition: status.partition.partition, start: start, end: end, broker: status.leader
            )
        }
        switch topic.state.phase {
        case .aligning:
            if topic.state.alignment == .requireEmpty,
                partitions.contains(where: { $0.highWatermark > 0 })
            {
                return LinkStep(.release, topic.image, topic.state)
            }
            let removed = partitions.compactMap { status in
                status.setAside.map { offsets(status, $0.lowerBound, $0.upperBound) }
            }
            return LinkStep(topic, to: .copying, report: LinkReport(setAside: removed))
        case .sealing:
            let uncopied = partitions.map { status in
                let end = status.highWatermark
                let known = status.sourceEndOffset.map { max($0, end) } ?? -1
                return offsets(status, end, topic.state.isForced ? known : end)
            }
            let report = LinkReport(
                uncopied: uncopied, aborted: partitions.flatMap(\.openTransactions))
            let seen = partitions.compactMap(\.maxProducerID).max()
            return LinkStep(topic, to: .finishing, number: seen, report: report)
        default: return LinkStep(topic, to: .promoted)
        }
    }

    /// Stores when compacted topics last had all tombstones, four times per `delete.retention.ms`.
    private func checkpoint() {
        let now = context.host.now
        let controller = context.host.controller
        guard checkpoints.start(now, pauseMs: context.settings.syncIntervalMs) else { return }
        let due = context.topics { $0.copies }.filter { topic, state in
            let configs = controller.topicConfigs(of: topic.name)
            return configs.list(.cleanupPolicy).contains("compact")
                && now.wallMs - state.syncedMs > configs.number(.deleteRetentionMs) / 4
        }
        context.statuses(of: due) { [self] progress in
            let steps = due.compactMap { topic -> LinkStep? in
                var step = LinkStep(.synced, topic.image, topic.state)
                step.number = topic.image.partitions.map {
                    progress.status(of: $0.id, in: topic)?.syncedMs ?? 0
                }.min()
                return step.number ?? 0 > topic.state.syncedMs ? step : nil
            }
            // A failure only leaves the earlier time, and the next round repeats the step.
            context.submit(steps) { [self] _ in checkpoints.end(context.host.now) }
        }
    }
}
