import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import RemoteLog

/// Decides when the active controller backs up the metadata and removes deleted topics' objects.
///
/// A round follows each change of the metadata. Further rounds, at growing intervals, remove the
/// objects of deleted topics that arrive late.
final class MetadataBackups {
    /// The longest wait before a change of topics, configs or ACLs is backed up, in ms.
    private static let promptMs: Int64 = 2000
    /// The maximum number of task intervals between two rounds.
    private static let maxIdleIntervals: Int64 = 32

    private let context: TieringContext
    private let ownership: StoreOwnership
    /// `nil` unless this node is the active controller and may write to the store.
    private var writer: BackupWriter?
    /// The view of the last successful round, and its backup.
    private var last: (host: any TierHost, backup: ClusterBackup)?
    private var lastStartMs: Int64 = 0
    private var timer: (ticket: StoreScheduler.Ticket, dueMs: Int64)?
    private var isRunning = false
    private var idleIntervals: Int64 = 1
    private var failures = 0
    /// The metadata offset that must be backed up without a delay.
    private var urgentOffset = Offset.zero

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
        self.ownership = ownership
    }

    /// Handles a new view, or a change of the ownership.
    func viewChanged() {
        let token = context.host.isActiveController ? ownership.token : nil
        if writer?.owner != token {
            writer = token.map { BackupWriter(context.scheduler.client(), owner: $0) }
            last = nil
            failures = 0
            cancelTimer()
        }
        guard writer != nil, !isRunning, failures == 0, let delay = backupDelayMs else { return }
        schedule(afterMs: delay)
    }

    /// Backs up the metadata through `offset` without the usual delay.
    func hasten(through offset: Offset) {
        guard urgentOffset < offset else { return }
        urgentOffset = offset
        viewChanged()
    }

    /// Returns whether the store is known to have the metadata through `offset`.
    func covers(_ offset: Offset) -> Bool { writer?.coveredOffset ?? -1 >= offset.rawValue }

    /// The time until the metadata must be backed up; `nil` if it has not changed.
    private var backupDelayMs: Int64? {
        guard let last else { return 0 }
        guard last.host.imageOffset != context.host.imageOffset else { return nil }
        if last.host.imageOffset < urgentOffset { return 0 }
        var interval = context.number(.martletRemoteBackupIntervalMs)
        if isUrgent(since: last.host.image) { interval = min(interval, Self.promptMs) }
        return max(0, interval - (context.scheduler.monotonicMs - lastStartMs))
    }

    /// Unchanged parts of an image share their storage, so the comparisons take constant time.
    private func isUrgent(since old: MetadataImage) -> Bool {
        let new = context.host.image
        return new.topics.count != old.topics.count
            || new.topics.partitionCount != old.topics.partitionCount || new.configs != old.configs
            || new.security.acls != old.security.acls
    }

    /// Starts a round after a delay, unless one is due earlier.
    private func schedule(afterMs delay: Int64) {
        let due = context.scheduler.monotonicMs + min(delay, Int64(Int32.max))
        guard due < timer?.dueMs ?? .max else { return }
        cancelTimer()
        timer = (context.scheduler.after(ms: delay) { [self] in start() }, due)
    }

    private func cancelTimer() {
        if let timer { context.scheduler.cancel(timer.ticket) }
        timer = nil
    }

    private func start() {
        timer = nil
        guard let writer else { return }
        isRunning = true
        let host = context.host
        if let last, backupDelayMs != 0 {
            idleIntervals = min(idleIntervals * 2, Self.maxIdleIntervals)
            return run(writer, last.backup, of: last.host)
        }
        lastStartMs = context.scheduler.monotonicMs
        idleIntervals = 1
        let image = host.image
        let offset = host.imageOffset.rawValue
        let clusterID = host.clusterID
        context.scheduler.inBackground(
            { ClusterBackup(image, clusterID: clusterID, offset: offset) },
            then: { [self] in run(writer, $0, of: host) })
    }

    private func run(_ writer: BackupWriter, _ backup: ClusterBackup, of host: any TierHost) {
        writer.retention.graceMs = context.number(.martletRemoteDeletedTopicRetentionMs)
        writer.retention.unsavedGraceMs = host.image.unsavedGraceMs
        writer.retention.sweepIntervalMs = context.number(.remoteLogManagerTaskIntervalMs)
            .saturatingProduct(Self.maxIdleIntervals)
        writer.update(to: backup) { [self] result in
            isRunning = false
            if writer === self.writer { finish(result, backup, of: host) }
            viewChanged()
        }
    }

    private func finish(
        _ result: Result<[BackupWriter.Removal], StoreError>, _ backup: ClusterBackup,
        of host: any TierHost
    ) {
        switch result {
        case .success(let removals):
            for removal in removals {
                report(.topicRemoved(id: "\(removal.topicID)", objects: removal.objects))
            }
            last = (host, backup)
            failures = 0
            let interval = context.number(.remoteLogManagerTaskIntervalMs)
            schedule(afterMs: interval.saturatingProduct(idleIntervals))
        case .failure(let error):
            failures += 1
            if error.kind == .rejected { ownership.recheck() }
            report(.backupFailed(reason: error.description))
            schedule(afterMs: context.backoffMs(afterFailures: failures))
        }
    }

    private func report(_ event: StoreOwnerEvent) { context.host.report(.storeOwner(event)) }
}
