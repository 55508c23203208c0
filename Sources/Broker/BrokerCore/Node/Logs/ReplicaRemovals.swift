import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Why a replica leaves this node, which determines what happens to its files.
enum RemovalCause: Sendable {
    /// A committed record deleted the topic. All files are deleted.
    case topicDeleted
    /// The partition is assigned to other brokers. Only set-aside records are kept.
    case reassigned
    /// The metadata merely lacks the partition, or its other replicas may lack records. The
    /// directory is kept as a stray.
    case unexplained
}

/// Decides whether a replica that the metadata does not assign to this node is deleted or kept, and
/// deletes files once their delay has passed.
final class ReplicaRemovals {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let logs: LocalLogs
    private let failures: NodeFailures
    /// The topics whose deletion this process has replayed but not yet applied to all its files.
    private var deletedTopics: Set<KafkaUUID> = []
    /// The paths of the `-stray` directories, by topic.
    private var strays: [KafkaUUID: [String]] = [:]
    private var pendingDeletions = PendingDeletions()

    init(
        _ context: NodeContext, metadata: CommittedMetadata, logs: LocalLogs, failures: NodeFailures
    ) {
        self.context = context
        self.metadata = metadata
        self.logs = logs
        self.failures = failures
    }

    // MARK: Evidence

    /// Records the topic deletions among committed records.
    func recordDeletions(in records: [MetadataRecord]) {
        guard context.options.isBroker else { return }
        for case .removeTopicRecord(let topic) in records { deletedTopics.insert(topic.topicID) }
    }

    /// Returns whether a record that is being applied has deleted the topic.
    func wasDeleted(_ topicID: KafkaUUID) -> Bool { deletedTopics.contains(topicID) }

    /// Returns why the image has no replica of a partition on this node.
    private func removalCause(_ topicID: KafkaUUID, _ partition: Int32) -> RemovalCause {
        guard let topic = metadata.image.topics[topicID] else {
            return deletedTopics.contains(topicID) ? .topicDeleted : .unexplained
        }
        let isElsewhere = topic[partition]?.hasReplica(on: context.nodeID) == false
        return isElsewhere ? .reassigned : .unexplained
    }

    /// Returns why a replica that was in service leaves this node.
    private func removalCause(of cell: PartitionCell) -> RemovalCause {
        let number = cell.topicPartition.partition
        let cause = removalCause(cell.topicID, number)
        guard cause == .reassigned, let partition = metadata.image.topics[cell.topicID]?[number]
        else { return cause }
        // While the replicas differ, this may be the right one.
        if cell.locked({ $0.log.disputedFrom != nil }) { return .unexplained }
        let epoch = LeaderEpoch(partition.leaderEpoch)
        return cell.locked { $0.isRedundant(afterMoveIn: epoch) } ? .reassigned : .unexplained
    }

    /// Returns `nil` also if the ID is unreadable, in which case the directory is kept.
    func topicID(in path: String) -> KafkaUUID? {
        try? PartitionMetadataFile.read(path, context.fileSystem)
    }

    // MARK: Replicas

    /// Queues the removal of a log that no longer belongs on this node. Its directory is renamed,
    /// and its files are deleted after `file.delete.delay.ms` as far as `RemovalCause` allows.
    func discard(_ cell: PartitionCell) {
        endMove(of: cell)
        let directory = cell.logDirectory
        let name = cell.topicPartition
        context.directories.recordCleaned(name, to: nil, in: directory)
        // Skip the deletion if the log directory is offline; the next startup finds the log.
        guard context.directories.isOnline(directory) else { return }
        let delay = cell.locked { $0.log.config.fileDeleteDelayMs }
        let cause = removalCause(of: cell)
        logs.enqueue(.discard(planDiscard(cell, of: name, in: directory, cause, delayMs: delay)))
    }

    /// Cancels any move between log directories of a replica that is no longer assigned to this
    /// node.
    private func endMove(of cell: PartitionCell) {
        let target = context.directories.moves.move(of: cell.topicPartition)?.target
        do throws(FileError) {
            context.wake(
                try context.directories.moves.abandon(cell, durability: context.options.durability))
        } catch {
            failures.takeOffline(target ?? cell.logDirectory, reason: error.description)
        }
    }

    /// Queues the removal of a log whose partition left this node while the log was being created.
    func discardUnused(_ plan: PlannedCreation) {
        logs.enqueueFirst(
            .discard(planDiscard(nil, of: plan.name, in: plan.directory, .reassigned, delayMs: 0)))
    }

    /// Deletes a log that was found at startup and will not be served if its topic was deleted,
    /// and otherwise keeps it as a stray: the brokers that have the partition now may lack records.
    func removeUnserved(_ load: LogDirectoryPlan.Load, in directory: String, _ reason: String) {
        let name = load.name.topicPartition
        guard let id = topicID(in: load.path), removalCause(id, name.partition) == .topicDeleted
        else { return setAsideStray(load, in: directory, reason) }
        context.report(
            .directory(.replicaRemoved(path: load.path, reason: "its topic was deleted")))
        if load.name.role == .future { return discardCopy(load.path, of: name, in: directory) }
        context.directories.countPartitions(1, in: directory)
        let delay = logs.config(of: name.topic).fileDeleteDelayMs
        logs.enqueue(
            .discard(planDiscard(nil, of: name, in: directory, .topicDeleted, delayMs: delay)))
    }

    /// Returns why a log that was found at startup is not assigned to this node.
    func explainUnassigned(_ load: LogDirectoryPlan.Load) -> String {
        let name = load.name.topicPartition
        guard let topic = metadata.image.topics[name.topic] else {
            return "does not belong to any topic in this cluster"
        }
        if let id = topicID(in: load.path), id != topic.id {
            return "belongs to an earlier topic with the same name"
        }
        guard let partition = topic[name.partition] else {
            return "is of a partition that its topic does not have"
        }
        let brokers = partition.replicas.map(String.init).joined(separator: ", ")
        return "was reassigned to brokers \(brokers) while this broker was down. It is kept in "
            + "case they lack records or have other ones, so compare it before you delete it"
    }

    private func planDiscard(
        _ cell: PartitionCell?, of name: TopicPartition, in directory: String,
        _ cause: RemovalCause, delayMs: Int64
    ) -> PlannedDiscard {
        let renamed = PartitionDirectoryName(
            name, role: cause == .unexplained ? .stray : .delete,
            uniqueID: context.randomUUID())
        return PlannedDiscard(
            cell: cell, name: name, directory: directory, target: "\(directory)/\(renamed.name)",
            cause: cause, delayMs: delayMs)
    }

    /// Reports a renamed directory that is kept, or schedules the deletion of one that is not.
    func finishDiscard(_ plan: PlannedDiscard) {
        if plan.cause == .unexplained {
            let path = "\(plan.directory)/\(plan.name)"
            let reason =
                "is not assigned to this node, but may have records that no replica has, or be one "
                + "side of a difference between replicas"
            context.report(.recovery(.logSetAside(path: path, reason: reason, name: plan.target)))
            logs.table.damage.retained.track(plan.target)
        } else {
            scheduleDeletion(of: plan.target, afterMs: plan.delayMs, isDirectory: true)
        }
        context.directories.countPartitions(-1, in: plan.directory)
    }

    /// Renames an obsolete future replica's directory and schedules its deletion.
    func discardCopy(_ path: String, of partition: TopicPartition, in directory: String) {
        let name = PartitionDirectoryName(
            partition, role: .delete, uniqueID: context.randomUUID())
        do throws(FileError) {
            let target = "\(directory)/\(name.name)"
            try context.fileSystem.rename(path, to: target)
            scheduleDeletion(of: target, isDirectory: true)
        } catch {
            failures.takeOffline(directory, reason: error.description)
        }
    }

    // MARK: Strays

    /// Renames a log directory that will not be served, keeping it for an operator to inspect.
    func setAsideStray(_ load: LogDirectoryPlan.Load, in directory: String, _ reason: String) {
        let name = PartitionDirectoryName(
            load.name.topicPartition, role: .stray, uniqueID: context.randomUUID())
        do throws(FileError) {
            try context.fileSystem.rename(load.path, to: "\(directory)/\(name.name)")
            context.report(
                .recovery(.logSetAside(path: load.path, reason: reason, name: name.name)))
            recordStray("\(directory)/\(name.name)")
        } catch {
            failures.takeOffline(directory, reason: error.description)
        }
    }

    /// Records a `-stray` directory, so that it is measured, and deleted with its topic.
    func recordStray(_ path: String) {
        logs.table.damage.retained.track(path)
        if let id = topicID(in: path) { strays[id, default: []].append(path) }
    }

    /// Deletes the strays of the deleted topics, once their replicas have been handled.
    func finishTopicDeletions() {
        guard logs.stage == .open, !metadata.hasOpenTransaction else { return }
        // A topic still exists if its deletion was part of an aborted transaction.
        for id in deletedTopics.sorted() where metadata.image.topics[id] == nil {
            for path in strays.removeValue(forKey: id) ?? [] {
                context.report(
                    .directory(.replicaRemoved(path: path, reason: "its topic was deleted")))
                scheduleDeletion(of: path, isDirectory: true)
            }
        }
        deletedTopics = []
    }

    // MARK: Files

    /// When `removeDueFiles` next has work, in ms since 1970; `nil` if no file is waiting.
    var nextFileRemoval: Int64? { pendingDeletions.nextDue }

    /// Schedules the deletion of a file, or of a directory with its contents.
    func scheduleDeletion(of path: String, afterMs delay: Int64 = 0, isDirectory: Bool) {
        let due = context.clock().wallMs.saturatingSum(delay)
        pendingDeletions.add(path, due: due, isDirectory: isDirectory)
    }

    /// Starts a job that deletes the files whose delay has passed, or whose directory is full.
    func removeDueFiles() {
        let now = context.clock().wallMs
        for path in context.directories.space.fullDirectories {
            pendingDeletions.expedite(in: path, now: now)
        }
        let due = pendingDeletions.takeDue(now)
        if !due.isEmpty { context.runInBackground(.removals(due)) }
    }

    /// Handles the result of that job, which has kept the set-aside records at the paths `kept`.
    func filesRemoved(_ error: FileError?, kept: [String]) {
        for path in kept {
            context.report(.directory(.setAsideKept(path: path)))
            recordStray(path)
        }
        if let error { context.report(.log(.filesNotRemoved(reason: "\(error)"))) }
    }
}
