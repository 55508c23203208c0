import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Surveys one tiered replica periodically, and runs the work of its role.
///
/// A survey sends no request to the store. Surveys follow each other quickly while the log changes,
/// and slow down to `remote.log.manager.task.interval.ms` while it does not.
final class TieredReplica {
    /// The time until the next survey after a change, in ms.
    private static let minDelayMs: Int64 = 250
    /// The minimum time between a follower's listings, in ms.
    private static let minRefreshMs: Int64 = 1000
    /// The maximum time between the listings of a follower that is waiting, in task intervals.
    private static let maxRefreshIntervals: Int64 = 8

    let cell: PartitionCell
    private(set) var isStopped = false
    private let services: UploadServices
    private let known: CatalogTracker
    private let deletionLag: DelayedDeletions.Lag
    private var uploader: PartitionUploader?
    /// The leader epoch and the store's ownership at the last `updateLeadership`.
    private var lastLeadership: (epoch: Int32?, generation: Int32?, conflict: OwnershipConflict?)?
    /// Whether the topic was tiered at any time that this process has seen.
    private var wasTiered = false

    private var timer: StoreScheduler.Ticket?
    private var isSurveying = false
    private var surveysAgain = false
    private var delayMs: Int64
    private var surveyRetry = RetryState()
    /// The offsets of the last survey whose change means that the log is busy.
    private var lastOffsets: [Offset] = []
    /// The earliest time of the next check of total retention, in monotonic ms.
    private var nextExpiryMs = Int64.min
    private var wasStartSettled = true
    /// The uploaded end when local retention was last applied.
    private var trimmedEnd: Offset?
    /// The offset through which a recovery point is waiting for the uploads.
    private var pointEnd: Offset?
    /// The offset through which the topic's deletion is waiting for them.
    private var deletionEnd: Offset?
    private var awaitedEnd: Offset? { [pointEnd, deletionEnd].compactMap { $0 }.max() }

    private var isRefreshing = false
    private var refreshDelayMs: Int64 = 0
    private var nextRefreshMs = Int64.min
    private var refreshRetry = RetryState()

    private var context: TieringContext { services.context }

    init(_ cell: PartitionCell, _ services: UploadServices) {
        self.cell = cell
        self.services = services
        known = CatalogTracker(cell, services)
        deletionLag = DelayedDeletions.Lag(topic: cell.topicPartition.topic)
        delayMs = services.intervalMs
    }

    /// Returns whether the partition's leader or the store's ownership changed since the last call.
    func updateLeadership() -> Bool {
        let image = context.host.image.topics[cell.topicID]?[cell.topicPartition.partition]
        let ownership = services.ownership
        // A replica that resumes from the store starts to lead without a new epoch.
        let epoch = context.host.resuming[cell.topicPartition] == nil ? image?.leaderEpoch : nil
        let current = (epoch, ownership.generation, ownership.conflict)
        if let lastLeadership, lastLeadership == current { return false }
        if let generation = lastLeadership?.generation, generation != ownership.generation {
            known.distrust()
        }
        lastLeadership = (current.0, current.1, current.2)
        refreshDelayMs = 0
        nextRefreshMs = .min
        return true
    }

    /// Calls `then` once `cell.remote` reflects a listing of the store that began after this call.
    func refresh(then: @escaping (StoreError?) -> Void) {
        known.load { [self] error in
            then(error)
            if error == nil, known.isUnconfirmed, uploader != nil { wake() }
        }
    }

    /// Schedules the next survey.
    func wake(afterMs delay: Int64) {
        guard !isStopped else { return }
        if let timer { context.scheduler.cancel(timer) }
        timer = context.scheduler.after(ms: delay) { [self] in wake() }
    }

    /// Ends all work, because the replica has left this node.
    func stop() {
        isStopped = true
        if let timer { context.scheduler.cancel(timer) }
        resign()
    }

    private func wake() {
        guard !isStopped else { return }
        guard !isSurveying else {
            surveysAgain = true
            return
        }
        isSurveying = true
        let (mode, uploadedEnd) = cell.locked { ($0.log.config.tiering?.mode, $0.log.uploadedEnd) }
        wasTiered = wasTiered || mode == .tiered || mode == .backup
        // Raising the start again before the followers have it would delay the catalog for ever.
        let expires =
            wasStartSettled && services.ownership.conflict?.hasRival != true
            && services.nowMs >= nextExpiryMs
        if expires { nextExpiryMs = services.nowMs.saturatingSum(services.intervalMs) }
        let survey = ReplicaSurvey(
            cell: cell, host: context.host, nowMs: context.scheduler.wallMs,
            expiryMs: context.expiryMs(of: cell), expires: expires,
            rolls: uploader?.needsRoll == true,
            trims: mode == .tiered && uploadedEnd != trimmedEnd, pointEnd: awaitedEnd)
        trimmedEnd = uploadedEnd
        context.scheduler.inBackground({ survey.run() }, then: { [self] in surveyed($0) })
    }

    private func surveyed(_ report: ReplicaSurvey.Report) {
        isSurveying = false
        context.effects.outcome.wakes += report.outcome.wakes
        context.effects.outcome.failures += report.outcome.failures
        context.effects.outcome.deletions += report.outcome.deletions
        if let event = report.expiry { services.report(event) }
        guard !isStopped else { return }
        let quick = min(Self.minDelayMs, services.intervalMs)
        delayMs = min(delayMs.saturatingProduct(2), services.intervalMs)
        var deadlines: [Int64] = []
        wasStartSettled = true
        switch report.role {
        case .failure(let error): surveyRetry.failed(error, cell.topicPartition, services)
        case .success(.none): resign()
        case .success(.follower(let awaitsUpload)):
            resign()
            if awaitsUpload { deadlines.append(follow()) }
        case .success(.leader(let survey)):
            let offsets = [survey.lineage.logStartOffset, survey.dueEnd, survey.closedEnd]
            if offsets != lastOffsets {
                lastOffsets = offsets
                delayMs = quick
            }
            if let awaitedEnd, survey.dueEnd < awaitedEnd { delayMs = quick }
            wasStartSettled = survey.isStartSettled
            deadlines = lead(survey)
            if known.isWithheld, services.ownership.token != nil { deadlines.append(follow()) }
        }
        if case .success = report.role { surveyRetry = RetryState() }
        let now = services.nowMs
        wake(afterMs: deadlines.filter { $0 > now }.reduce(delayMs) { min($0, $1 - now) })
        guard surveysAgain else { return }
        surveysAgain = false
        wake()
    }

    /// Runs the leader's work. Returns the monotonic times at which it needs another survey.
    private func lead(_ survey: LeaderLogState) -> [Int64] {
        // The controller lets a topic turn tiering off only with `remote.log.delete.on.disable`.
        let configs = context.host.image.configs[.topic(cell.topicPartition.topic)]
        let isDisabled = wasTiered || configs.deletesOnDisable || configs.disablesTiering
        guard survey.config.tiering != nil || isDisabled else {
            resign()
            return []
        }
        if uploader?.epoch != survey.epoch { resign() }
        let uploader =
            uploader
            ?? PartitionUploader(cell, survey, known, deletionLag, services) { [weak self] in
                self?.wake()
            }
        self.uploader = uploader
        uploader.advance(survey)
        return uploader.deadlines + [services.nowMs.saturatingSum(survey.rollsInMs ?? 0)]
    }

    private func resign() {
        uploader?.stop()
        uploader = nil
    }

    /// Loads the catalog that local retention is waiting for, at growing intervals while it does
    /// not appear. Returns the monotonic time of the next attempt.
    private func follow() -> Int64 {
        let due = max(nextRefreshMs, refreshRetry.nextMs)
        guard !isRefreshing, services.nowMs >= due else { return due }
        isRefreshing = true
        services.catalogTasks.run { [self] release in
            let before = cell.locked { $0.log.uploadedEnd }
            known.load { [self] error in
                release()
                isRefreshing = false
                if let error {
                    return refreshRetry.failed(error, cell.topicPartition, services)
                }
                refreshRetry = RetryState()
                let hasAdvanced = cell.locked { $0.log.uploadedEnd } != before
                let interval = services.intervalMs
                let longer = min(
                    refreshDelayMs.saturatingProduct(2),
                    interval.saturatingProduct(Self.maxRefreshIntervals))
                refreshDelayMs = max(min(Self.minRefreshMs, interval), hasAdvanced ? 0 : longer)
                nextRefreshMs = services.nowMs.saturatingSum(refreshDelayMs)
                if hasAdvanced { delayMs = refreshDelayMs }
                wake()
            }
        }
        return due
    }
}

/// The uploads for a recovery point or a deletion.
extension TieredReplica {
    /// Rolls and uploads the records below `end`, despite open transactions and the copy lag.
    func upload(through end: Offset, afterMs delay: Int64) {
        guard pointEnd != end else { return }
        pointEnd = end
        wake(afterMs: delay)
    }

    /// Like `upload(through:afterMs:)`, until the topic is deleted.
    func uploadBeforeDeletion(through end: Offset) {
        if exchange(&deletionEnd, with: end) != end { wake(afterMs: 0) }
    }

    /// Ends the effect of `upload(through:afterMs:)`.
    func resumeSchedule() { pointEnd = nil }

    /// Returns the size of the segments with records below `end` that are not known to be uploaded.
    func bytesToUpload(through end: Offset) -> Int64 {
        cell.locked { replica in
            let log = replica.log
            let start = max(log.uploadedEnd ?? .zero, log.localStartOffset)
            let closed = log.closedSegments(endingAbove: start)
            let needed = closed.prefix { $0.offsets.lowerBound < end }.reduce(0) { $0 + $1.size }
            let isRolled = log.activeSegmentBaseOffset >= end
            return Int64(isRolled ? needed : log.sizeInBytes(endingAbove: start))
        }
    }

    /// Returns `PartitionUploader.confirmedCatalog` if this replica leads in `epoch`.
    func confirmedCatalog(in epoch: LeaderEpoch) -> Catalog? {
        uploader?.epoch == epoch ? uploader?.confirmedCatalog : nil
    }

    /// The reason why the uploads keep failing; `nil` if they do not.
    var persistentFailure: String? { surveyRetry.persistentFailure ?? uploader?.persistentFailure }
}
