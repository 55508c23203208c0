import BrokerMetrics
import DequeModule
import KafkaConfig
import KafkaWire
import PartitionCells
import RemoteLog

/// The limits and queues that all tiered partitions of a node share.
final class UploadServices {
    /// The maximum number of partitions that read or write their catalogs at a time.
    private static let maxCatalogTasks = 32
    /// The maximum wait before the quota, which is dynamic, is read again, in ms.
    private static let maxQuotaPauseMs: Int64 = 1000

    let context: TieringContext
    let ownership: StoreOwnership
    let deletions: DelayedDeletions
    let pins: PinnedCatalogs
    /// Limits listings and the reads and writes of catalogs.
    let catalogTasks = WorkSlots { _ in UploadServices.maxCatalogTasks }
    /// Limits the segments that are being uploaded.
    let uploads: WorkSlots
    /// `remote.log.manager.task.interval.ms`.
    let intervalMs: Int64
    private let quota: RateBucket
    private var lastSession: Int64 = 0

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
        self.ownership = ownership
        deletions = DelayedDeletions(context, ownership: ownership)
        pins = PinnedCatalogs(context, ownership: ownership, deletions: deletions)
        intervalMs = context.number(.remoteLogManagerTaskIntervalMs)
        let seconds =
            context.number(.remoteLogManagerCopyQuotaWindowNum)
            * context.number(.remoteLogManagerCopyQuotaWindowSizeSeconds)
        quota = RateBucket(lock: context.host.makeLock(), seconds: Double(seconds))
        uploads = WorkSlots { running in
            let limit = Int(context.number(.remoteLogManagerCopierThreadPoolSize))
            context.metrics.setUploads(running: running, limit: limit)
            return limit
        }
    }

    /// The cluster's own store.
    var store: StoreClient { context.scheduler.client() }
    /// The monotonic time in ms.
    var nowMs: Int64 { context.scheduler.monotonicMs }

    /// Returns an id above all earlier ones of this process, or `nil` if it must not write.
    func newWriterID(epoch: LeaderEpoch) -> WriterID? {
        let brokerEpoch = context.host.brokerEpoch
        guard let generation = ownership.generation, brokerEpoch >= 0 else { return nil }
        lastSession += 1
        return WriterID(
            generation: generation, epoch: epoch, brokerEpoch: brokerEpoch, session: lastSession)
    }

    /// Calls `then` once `remote.log.manager.copy.max.bytes.per.second` admits another segment,
    /// or without using the quota once `isWanted` returns false.
    func awaitQuota(
        bytes: Int, waitedMs: Int64 = 0, while isWanted: @escaping () -> Bool,
        then: @escaping () -> Void
    ) {
        guard isWanted() else { return then() }
        let limit = context.number(.remoteLogManagerCopyMaxBytesPerSecond)
        let rate = limit == .max ? nil : limit
        let wallMs = context.scheduler.wallMs
        let now = ClockReading(wallMs: wallMs, monotonicNs: nowMs.saturatingProduct(1_000_000))
        if let pause = quota.pauseMs(rate: rate, now: now) {
            let delay = min(pause, Self.maxQuotaPauseMs)
            context.scheduler.after(ms: delay) { [self] in
                awaitQuota(bytes: bytes, waitedMs: waitedMs + delay, while: isWanted, then: then)
            }
            return
        }
        if waitedMs > 0 { context.metrics.record(.copyThrottle, ms: waitedMs, now: wallMs) }
        quota.use(bytes, rate: rate, now: now)
        then()
    }

    /// Reports an event to the operator.
    func report(_ event: UploadEvent) { context.host.report(.upload(event)) }

    /// Drops the work that is waiting for a slot.
    func dropQueuedWork() {
        catalogTasks.removeAll()
        uploads.removeAll()
    }
}

/// Runs asynchronous work in order of arrival, a limited number at a time.
final class WorkSlots {
    /// Work that must call its argument once when it is done.
    typealias Work = (_ release: @escaping () -> Void) -> Void

    private let limit: (_ running: Int) -> Int
    private var waiting = Deque<Work>()
    private var running = 0
    /// Prevents recursion when work completes synchronously.
    private var isStarting = false

    /// - Parameter limit: returns the current limit. It is called whenever `running` changes.
    init(limit: @escaping (_ running: Int) -> Int) { self.limit = limit }

    /// The current number of slots.
    var capacity: Int { limit(running) }

    /// Runs `work` once a slot is free, which may be immediately.
    func run(_ work: @escaping Work) {
        waiting.append(work)
        startWaiting()
    }

    /// Drops the work that has not started.
    func removeAll() { waiting.removeAll() }

    private func startWaiting() {
        guard !isStarting else { return }
        isStarting = true
        while running < capacity, let work = waiting.popFirst() {
            running += 1
            work { [self] in
                running -= 1
                startWaiting()
            }
        }
        isStarting = false
    }
}

/// Spaces the retries of one partition's task, and reports its failures at growing intervals.
struct RetryState {
    private(set) var failures = 0
    /// The last error, if it needs an operator.
    private(set) var problem: String?
    /// The earliest time of the next attempt, in monotonic ms.
    private(set) var nextMs = Int64.min

    /// The reason for the failures, once there are too many to be transient.
    var persistentFailure: String? {
        failures >= 3 ? problem ?? "the remote store is unavailable" : nil
    }

    /// Records a failed attempt.
    mutating func failed(_ error: StoreError, _ partition: TopicPartition, _ all: UploadServices) {
        failures += 1
        problem = error.kind == .unavailable ? nil : error.description
        nextMs = all.nowMs + all.context.backoffMs(afterFailures: failures)
        // A store that fails single requests needs no attention.
        guard failures.nonzeroBitCount == 1 || failures.isMultiple(of: 32),
            failures > 1 || error.kind != .unavailable
        else { return }
        all.report(.failed(partition, reason: error.description))
    }
}
