import BrokerMetrics
import ClusterController
import KafkaWire
import LogStorage

/// The controller thread's part in the file operations on partition logs.
extension NodeController {
    /// Applies the result of a disk job.
    public func finished(_ result: DiskJobResult) {
        take(result)
        scheduleLogOperations()
        settle()
    }

    /// Runs a short disk job on the controller thread instead of an I/O thread, and applies its
    /// result.
    func runNow(_ work: DiskJob.Work) { take(job(work).run()) }

    /// While many logs are being created, the new partitions are published to the event loops at
    /// this interval, in ms. Each publication makes every event loop examine all partitions.
    private static var bulkViewMs: Int64 { 100 }

    /// Runs the queued log opens, creations and deletions: on the controller thread if there are
    /// few and startup is complete, otherwise on I/O threads.
    func scheduleLogOperations() {
        while hasOpenedPartitions, logOperations.isSmall, let steps = takeSteps() {
            take(job(.steps(steps)).run())
        }
        while let steps = takeSteps() { effects.jobs.append(job(.steps(steps))) }
    }

    private func takeSteps() -> [LogOperation]? {
        logOperations.takeJob { step in
            if isWanted(step) { return true }
            directories.countPartitions(-1, in: step.directory)
            return false
        }
    }

    func job(_ work: DiskJob.Work) -> DiskJob {
        DiskJob(
            work: work, directories: directories, fileSystem: environment.fileSystem,
            now: clock().wallMs)
    }

    /// Returns `false` for a queued log creation whose partition is no longer assigned to this
    /// node.
    private func isWanted(_ step: LogOperation) -> Bool {
        guard case .create(let plan) = step else { return true }
        return isAssignedHere(plan.topicID, plan.name.partition)
    }

    /// Whether the image has a replica of the partition on this node.
    func isAssignedHere(_ topicID: KafkaUUID, _ partition: Int32) -> Bool {
        controller.image.topics[topicID]?[partition]?.hasReplica(on: options.nodeID.rawValue)
            == true
    }

    private func take(_ result: DiskJobResult) {
        switch result.outcome {
        case .removals(let error, let strays):
            for path in strays {
                environment.report(.directory(.setAsideKept(path: path)))
                noteStray(path)
            }
            if let error { environment.report(.log(.filesNotRemoved(reason: "\(error)"))) }
        case .snapshot(let draft, let error): snapshotEnded(draft, error)
        case .steps(let steps, let results):
            logOperations.finished(steps)
            knownConfigs = [:]
            for result in results { take(result) }
            if !hasOpenedPartitions {
                if logOperations.isEmpty { finishOpening() }
            } else if logOperations.isEmpty || clock().monotonicMs >= nextBulkView {
                publish()
                nextBulkView = clock().monotonicMs + Self.bulkViewMs
            }
        }
    }

    private func take(_ result: LogOperationResult) {
        switch result {
        case .opened(let plan, let opened?): adopt(opened, plan)
        case .opened(let plan, nil):
            removeUnserved(
                plan.load, in: plan.directory,
                "belongs to a deleted topic with the same name, or has records but no topic ID")
        case .created(let plan, let log): adopt(log, plan)
        case .discarded(let plan) where plan.cause == .unexplained:
            let path = "\(plan.directory)/\(plan.name)"
            let reason = "is not assigned to this node, but may have records that no replica has"
            environment.report(
                .recovery(.logSetAside(path: path, reason: reason, name: plan.target)))
            directories.countPartitions(-1, in: plan.directory)
        case .discarded(let plan):
            pendingDeletions.add(
                plan.target, due: clock().wallMs.saturatingSum(plan.delayMs), isDirectory: true)
            directories.countPartitions(-1, in: plan.directory)
        case .failed(let step, let error): failed(step, error)
        }
    }

    private func adopt(_ opened: OpenedPartition, _ plan: PlannedOpen) {
        table.damage.opened(opened.log)
        guard directories.isOnline(plan.directory) else { return }
        if opened.log.logEndOffset < plan.load.highWatermark {
            reportIncomplete(
                opened.log.topicPartition, in: plan.directory, end: opened.log.logEndOffset,
                highWatermark: plan.load.highWatermark)
        }
        opened.log.config = config(of: plan.topic.name)
        if opened.log.hasRemoteHead, controller.tieringMode(of: plan.topic.name) == nil {
            opened.log.dropRemoteHead()
        }
        // The checkpoint is beyond the log end if the node crashed right after a truncation.
        let cleaned = min(plan.load.cleanedOffset, opened.log.logEndOffset)
        table.adopt(opened, of: plan.topic)
        if cleaned > .zero {
            directories.recordCleaned(opened.log.topicPartition, to: cleaned, in: plan.directory)
        }
        directories.countPartitions(1, in: plan.directory)
    }

    private func adopt(_ log: PartitionLog, _ plan: PlannedCreation) {
        let partition = plan.name.partition
        guard let topic = controller.image.topics[plan.topicID],
            isAssignedHere(plan.topicID, partition)
        else {
            // The partition was removed from this node while its log was being created.
            return logOperations.addFirst(
                .discard(discard(nil, of: plan.name, in: plan.directory, .reassigned, delayMs: 0)))
        }
        // If the directory has failed in the meantime, the log is not adopted and `update` picks
        // another directory.
        if directories.isOnline(plan.directory) {
            log.config = config(of: topic.name)
            table.adopt(
                OpenedPartition(log: log, highWatermark: .zero, directory: plan.directory),
                of: topic)
        }
        update(partition, of: topic, isNew: true)
    }

    private func failed(_ step: LogOperation, _ error: LogError) {
        takeOffline(step.directory, reason: "\(step.directory)/\(step.name): \(error)")
        guard case .create(let plan) = step else { return }
        directories.countPartitions(-1, in: plan.directory)
        if let topic = controller.image.topics[plan.topicID] {
            update(plan.name.partition, of: topic, isNew: true)
        }
    }

    /// Returns a topic's log configuration, cached for the duration of one image change or job.
    func config(of topic: String) -> LogConfig {
        if let known = knownConfigs[topic] { return known }
        let config = controller.logConfig(of: topic, stores: environment.stores)
        knownConfigs[topic] = config
        return config
    }

    func discard(
        _ cell: PartitionCell?, of name: TopicPartition, in directory: String,
        _ cause: RemovalCause, delayMs: Int64
    ) -> PlannedDiscard {
        let renamed = PartitionDirectoryName(
            name, role: cause == .unexplained ? .stray : .delete,
            uniqueID: KafkaUUID.random(using: &random))
        return PlannedDiscard(
            cell: cell, name: name, directory: directory, target: "\(directory)/\(renamed.name)",
            cause: cause, delayMs: delayMs)
    }

    // MARK: Files

    /// Schedules files for deletion, each after its delay in ms.
    public func removeLater(_ files: [(path: String, delayMs: Int64)]) {
        for (path, delay) in files {
            pendingDeletions.add(path, due: clock().wallMs.saturatingSum(delay))
        }
    }

    /// Schedules directories for recursive deletion, each after its delay in ms.
    public func removeLater(directories: [(path: String, delayMs: Int64)]) {
        for (path, delay) in directories {
            pendingDeletions.add(path, due: clock().wallMs.saturatingSum(delay), isDirectory: true)
        }
    }

    /// Starts a job that deletes the files whose delay has passed.
    public func removeDueFiles() {
        let due = pendingDeletions.takeDue(clock().wallMs)
        if !due.isEmpty { effects.jobs.append(job(.removals(due))) }
    }

    // MARK: Stop

    /// Finishes the queued work at shutdown. Deleted logs are renamed now, because the next startup
    /// might not know that they were deleted. Pending creations and opens are left to the next
    /// startup.
    func finishLogOperations() {
        let discards = logOperations.takeAll().filter {
            if case .discard = $0 { true } else { false }
        }
        guard case .steps(_, let results) = job(.steps(discards)).run().outcome else { return }
        for result in results { take(result) }
    }
}

extension NodeEvent {
    /// Creates the event that reports that log recovery truncated a log and moved the data after
    /// its new end to a separate directory.
    init(_ found: SetAside) {
        self = .recovery(
            .logEndSetAside(
                path: found.log, end: found.logEndOffset,
                files: found.files, bytes: found.bytes, kept: found.directory))
    }
}
