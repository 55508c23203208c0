import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaWire
import RemoteLog

/// Polls the topics that are marked for deletion: a broker stores its parts of them, and the active
/// controller deletes each once the store has all parts (ADR 84).
///
/// The state is soft. After a restart or a change of leader, the mark starts the work again.
final class DeferredDeletions {
    /// This node's work on one marked topic.
    private final class Deletion {
        let reporter: DeletionReporter
        /// When this node first saw the mark as the active controller: the monotonic time in ms,
        /// and the metadata offset.
        var seen: (ms: Int64, offset: Offset)?
        var isChecking = false
        /// The reason why the last check did not complete the deletion.
        var obstacle = "the remote store has not responded"
        var nextWarningMs = Int64.min

        init(_ reporter: DeletionReporter) { self.reporter = reporter }
    }

    private static let polls = Backoff(first: 20, longest: 2000)
    /// How long a topic whose uploads are disabled waits for its reports, in ms.
    private static let forcedWaitMs: Int64 = 5000
    /// The time before the first warning about a deletion, and between later ones, in ms.
    private static let firstWarningMs: Int64 = 10_000
    private static let warningIntervalMs: Int64 = 300_000

    private let context: TieringContext
    private let uploads: NodeUploads
    private let backups: MetadataBackups
    private var deletions: [KafkaUUID: Deletion] = [:]
    /// The configs from which `deletions` was derived.
    private var configs: ConfigsImage?
    private var timer: StoreScheduler.Ticket?
    private var pollCount = 0
    private var nowMs: Int64 { context.scheduler.monotonicMs }

    init(_ context: TieringContext, uploads: NodeUploads, backups: MetadataBackups) {
        self.context = context
        self.uploads = uploads
        self.backups = backups
    }

    /// Handles a new view.
    func viewChanged() {
        let image = context.host.image
        guard context.host.stores.own != nil, configs != image.configs else { return }
        configs = image.configs
        let marked = image.configs.resources.filter { $0.type == .topic }.map(\.name)
            .filter(image.isDeleting).compactMap { image.topics.id(of: $0) }
        let earlier = exchange(&deletions, with: [:])
        for id in marked {
            deletions[id] = earlier[id] ?? Deletion(DeletionReporter(id, context, uploads))
        }
        pollCount = 0
        schedule()
    }

    private func schedule() {
        if let timer { context.scheduler.cancel(timer) }
        timer = nil
        guard !deletions.isEmpty else { return }
        pollCount += 1
        timer = context.scheduler.after(ms: Self.polls.delay(after: pollCount)) { [self] in
            for (id, deletion) in deletions.sorted(by: { $0.key < $1.key }) {
                guard let topic = context.host.image.topics[id] else { continue }
                deletion.reporter.advance(topic)
                if context.host.isActiveController { decide(topic, deletion) }
            }
            schedule()
        }
    }

    // MARK: The active controller

    /// The wait also ends with the grace period, after which no restore could use the records.
    private func decide(_ topic: TopicImage, _ deletion: Deletion) {
        let controller = context.host.controller
        let seen = deletion.seen ?? (ms: nowMs, offset: context.host.imageOffset)
        deletion.seen = seen
        let isForced =
            !controller.isUploaded(topic.name)
            || controller.topicConfigs(of: topic.name).flag(.remoteLogCopyDisable)
        let limitMs = min(
            controller.gracePeriodMs(of: topic.name), isForced ? Self.forcedWaitMs : .max)
        guard nowMs - seen.ms < limitMs else { return complete(topic.id, markedAt: seen.offset) }
        if nowMs - seen.ms >= Self.firstWarningMs, nowMs >= deletion.nextWarningMs {
            deletion.nextWarningMs = nowMs + Self.warningIntervalMs
            let reason =
                "the deletion of topic \(topic.name) waits, because \(deletion.obstacle). To "
                + "delete it without its last records, set \(Controller.forcedDeletionConfigs)"
            context.host.report(.storeOwner(.backupFailed(reason: reason)))
        }
        check(topic.id, deletion, markedAt: seen.offset, isForced: isForced)
    }

    private func check(
        _ id: KafkaUUID, _ deletion: Deletion, markedAt offset: Offset, isForced: Bool
    ) {
        let ownership = uploads.services.ownership
        guard let generation = ownership.generation else {
            deletion.obstacle = ownership.pause.description
            return
        }
        backups.hasten(through: offset)
        guard !deletion.isChecking else { return }
        deletion.isChecking = true
        context.scheduler.client().loadDeletionReport(of: id, since: generation) { [self] result in
            deletion.isChecking = false
            guard let topic = context.host.image.topics[id] else { return }
            switch result {
            case .failure(let error): deletion.obstacle = error.description
            case .success(let report):
                let unsaved = backups.covers(offset) ? nil : "no metadata backup has its configs"
                let missing = gap(in: report, of: topic, isForced: isForced) ?? unsaved
                guard let obstacle = missing ?? awaitedOffsets(in: report, deletion) else {
                    return complete(id, markedAt: offset)
                }
                deletion.obstacle = obstacle
            }
        }
    }

    /// Describes offsets whose transaction still has time to end; `nil` if there are none.
    private func awaitedOffsets(in report: DeletionReport, _ deletion: Deletion) -> String? {
        guard let seen = deletion.seen, nowMs - seen.ms < DeletionReporter.transactionWaitMs,
            report.coordinators.values.contains(where: { !$0.pending.isEmpty })
        else { return nil }
        return "an open transaction has offsets in it"
    }

    /// Describes a part of the topic that the store lacks; `nil` if there is none.
    private func gap(in report: DeletionReport, of topic: TopicImage, isForced: Bool) -> String? {
        for partition in topic.partitions {
            let name = TopicPartition(topic: topic.name, partition: partition.id)
            guard let log = report.logs[partition.id] else {
                return "no leader of \(name) has stored its log end offset"
            }
            if !log.isFinal, !isForced {
                return "\(name) is not uploaded up to offset \(log.offsets.upperBound)"
            }
        }
        let missing = context.host.image.positionCoordinators.first {
            report.coordinators[$0.name] == nil
        }
        return missing.map { "no leader of \($0.name) has stored the offsets of its groups" }
    }

    private func complete(_ id: KafkaUUID, markedAt offset: Offset) {
        let isBackedUp = backups.covers(offset)
        context.effects.controllerJobs.append {
            $0.completeDeletion(of: id, isBackedUp: isBackedUp)
        }
    }
}
