import ClusterController
import KafkaWire
import LogStorage
import PartitionCells

/// Takes this node's partitions from startup to shutdown. It runs the file operations that
/// `PartitionStartup`, `PartitionReconciler` and `ReplicaRemovals` plan, and returns each result to
/// its planner.
final class LocalPartitions {
    /// While many logs are being created, the new partitions are published to the event loops at
    /// this interval, in ms. Each publication makes every event loop examine all partitions.
    private static let bulkViewMs: Int64 = 100

    private let context: NodeContext
    private let logs: LocalLogs
    private let startup: PartitionStartup
    private let reconciler: PartitionReconciler
    private let removals: ReplicaRemovals
    private let failures: NodeFailures
    /// While log creations are still queued: when to next publish the partitions created so far to
    /// the event loops, in monotonic ms.
    private var nextBulkView = Int64.min

    init(
        _ context: NodeContext, logs: LocalLogs, startup: PartitionStartup,
        reconciler: PartitionReconciler, removals: ReplicaRemovals, failures: NodeFailures
    ) {
        self.context = context
        self.logs = logs
        self.startup = startup
        self.reconciler = reconciler
        self.removals = removals
        self.failures = failures
    }

    /// Whether the logs on disk are open and no file operation is pending.
    var isReady: Bool { logs.stage == .open && logs.isIdle }
    /// Whether a replica has lost committed records that another broker may have.
    var hasLostRecords: Bool { startup.hasLostRecords }
    /// The contents of the log directories; empty once opening has begun.
    var unopenedPlans: [LogDirectoryPlan] { startup.plans }

    /// Starts to open the logs on I/O threads, or fails the node if they must not be opened.
    /// Returns `false` if opening has begun before.
    func beginOpening() -> Bool {
        guard logs.stage == .unopened else { return false }
        // The metadata checked at startup may have been behind the cluster's.
        if let reason = reconciler.missingStoreFailure() {
            failures.failNode(reason)
            return true
        }
        logs.markOpening()
        reconciler.start()
        let opens = startup.selectLogs()
        for open in opens { logs.enqueue(.open(open)) }
        if opens.isEmpty { finishOpening() }
        runOperations()
        return true
    }

    /// Finishes startup once the logs on disk are open. Catches up with the image, which may have
    /// changed meanwhile; from now on, partitions follow it.
    private func finishOpening() {
        logs.markOpen()
        reconciler.removeUnassigned()
        removals.finishTopicDeletions()
        startup.resumeMoves()
        reconciler.updateAll()
        logs.publish()
    }

    /// Applies a metadata change to the partitions, once opening has begun, and requests a view.
    ///
    /// - Parameter local: the changed partitions that have or had a replica on this node.
    func apply(
        _ delta: MetadataDelta, local: [(topic: TopicImage, partitions: [Int32])],
        since before: MetadataImage
    ) {
        if logs.stage != .unopened {
            reconciler.apply(delta, local: local, since: before)
            runOperations()
        }
        logs.publish()
    }

    /// See `PartitionReconciler.resumeAdvanced`.
    func resumeAdvanced(_ cell: PartitionCell) { reconciler.resumeAdvanced(cell) }

    /// Whether `refreshConfigs` has work.
    var hasStaleConfigs: Bool { reconciler.firstStaleTopic != nil }

    /// See `PartitionReconciler.refreshConfigs`.
    func refreshConfigs() { reconciler.refreshConfigs() }

    // MARK: File operations

    /// Runs the queued log opens, creations and deletions: on the controller thread if there are
    /// few and startup is complete, otherwise on I/O threads.
    func runOperations() {
        while logs.mayRunInline, let steps = logs.startJob() {
            finished(steps, runNow(steps))
        }
        while let steps = logs.startJob() { context.runInBackground(.steps(steps)) }
    }

    private func runNow(_ steps: [LogOperation]) -> [LogOperationResult] {
        guard case .steps(_, let results) = context.runNow(.steps(steps)) else {
            preconditionFailure("a job of log operations returned the outcome of other work")
        }
        return results
    }

    /// Applies the results of a job.
    func finished(_ steps: [LogOperation], _ results: [LogOperationResult]) {
        logs.finishJob(steps)
        for result in results { handle(result) }
        if logs.stage != .open {
            if logs.isIdle { finishOpening() }
        } else if logs.isIdle || context.clock().monotonicMs >= nextBulkView {
            logs.publish()
            nextBulkView = context.clock().monotonicMs + Self.bulkViewMs
        }
    }

    private func handle(_ result: LogOperationResult) {
        switch result {
        case .opened(let plan, let opened?): startup.adopt(opened, plan)
        case .opened(let plan, nil): startup.removeForeign(plan)
        case .created(let plan, let log): reconciler.adopt(log, plan)
        case .discarded(let plan): removals.finishDiscard(plan)
        case .failed(.open(let plan), .separatedFromJournal(let path)):
            startup.handleSeparated(plan, reason: "\(LogError.separatedFromJournal(path))")
        case .failed(.open(let plan), .corrupt(let reason)) where startup.hasOtherCopy(plan):
            startup.replace(plan, because: reason)
        case .failed(.open(let plan), .io(let error)) where error.isUnreadable:
            if let failure = startup.handleBadBlock(error, in: plan) {
                failures.takeOffline(plan.directory, reason: failure.description)
            }
        case .failed(let step, let error):
            failures.takeOffline(step.directory, reason: "\(step.directory)/\(step.name): \(error)")
            if case .create(let plan) = step { reconciler.retry(plan) }
        }
    }

    /// Finishes the queued work at shutdown. Deleted logs are renamed now, because the next startup
    /// might not know that they were deleted. Pending creations and opens are left to the next
    /// startup.
    func finishOperations() {
        let discards = logs.removeAllOperations().filter {
            if case .discard = $0 { true } else { false }
        }
        for result in runNow(discards) { handle(result) }
    }
}
