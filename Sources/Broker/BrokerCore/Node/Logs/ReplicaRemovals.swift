import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage

/// Why a replica leaves this node, which determines what happens to its files.
enum RemovalCause: Sendable {
    /// A committed record deleted the topic. All files are deleted.
    case topicDeleted
    /// The partition is assigned to other brokers. Only set-aside records are kept.
    case reassigned
    /// The metadata merely lacks the partition. The directory is kept as a stray.
    case unexplained
}

/// The evidence for deleting replica directories.
struct ReplicaRemovals {
    /// The topics whose deletion this process has replayed but not yet applied to all its files.
    fileprivate(set) var deletedTopics: Set<KafkaUUID> = []
    /// The paths of the `-stray` directories, by topic.
    fileprivate var strays: [KafkaUUID: [String]] = [:]

    /// Records the topic deletions among committed records.
    mutating func note(_ records: [MetadataRecord]) {
        for case .removeTopicRecord(let topic) in records { deletedTopics.insert(topic.topicID) }
    }
}

/// Decides whether a replica that the metadata does not assign to this node is deleted or kept.
extension NodeController {
    /// Returns why the image has no replica of a partition on this node.
    func removalCause(_ topicID: KafkaUUID, _ partition: Int32) -> RemovalCause {
        guard let topic = controller.image.topics[topicID] else {
            return removals.deletedTopics.contains(topicID) ? .topicDeleted : .unexplained
        }
        let isElsewhere = topic[partition]?.hasReplica(on: options.nodeID.rawValue) == false
        return isElsewhere ? .reassigned : .unexplained
    }

    /// Deletes a log that was found at startup and will not be served if the metadata explains that,
    /// and otherwise keeps it as a stray for the given reason.
    func removeUnserved(_ load: LogDirectoryPlan.Load, in directory: String, _ reason: String) {
        let name = load.name.topicPartition
        let cause = removalCause(of: load)
        guard cause != .unexplained else { return setAsideStray(load, in: directory, reason) }
        let evidence =
            cause == .reassigned ? "it was reassigned to other brokers" : "its topic was deleted"
        environment.report(.directory(.replicaRemoved(path: load.path, reason: evidence)))
        if load.name.role == .future { return discardCopy(load.path, of: name, in: directory) }
        directories.countPartitions(1, in: directory)
        let delay = config(of: name.topic).fileDeleteDelayMs
        logOperations.add(.discard(discard(nil, of: name, in: directory, cause, delayMs: delay)))
    }

    private func removalCause(of load: LogDirectoryPlan.Load) -> RemovalCause {
        guard let id = topicID(in: load.path) else { return .unexplained }
        let number = load.name.topicPartition.partition
        let cause = removalCause(id, number)
        guard cause == .reassigned else { return cause }
        // Removing a replica starts a leader epoch, so metadata without a later epoch may be older
        // than the log. Unreadable epochs prove nothing.
        guard let partition = controller.image.topics[id]?[number], partition.leader >= 0,
            let latest = try? RemovedReplica.latestEpoch(in: load.path, environment.fileSystem),
            latest.rawValue < partition.leaderEpoch
        else { return .unexplained }
        return .reassigned
    }

    /// Returns `nil` also if the ID is unreadable, in which case the directory is kept.
    private func topicID(in path: String) -> KafkaUUID? {
        try? PartitionMetadataFile.read(path, environment.fileSystem)
    }

    /// Renames a log directory that will not be served, keeping it for an operator to inspect.
    func setAsideStray(_ load: LogDirectoryPlan.Load, in directory: String, _ reason: String) {
        let name = PartitionDirectoryName(
            load.name.topicPartition, role: .stray, uniqueID: KafkaUUID.random(using: &random))
        do throws(FileError) {
            try environment.fileSystem.rename(load.path, to: "\(directory)/\(name.name)")
            environment.report(
                .recovery(.logSetAside(path: load.path, reason: reason, name: name.name)))
            noteStray("\(directory)/\(name.name)")
        } catch {
            takeOffline(directory, reason: error.description)
        }
    }

    /// Records a `-stray` directory, so that it is deleted with its topic.
    func noteStray(_ path: String) {
        if let id = topicID(in: path) { removals.strays[id, default: []].append(path) }
    }

    /// Deletes the strays of the deleted topics, once their replicas have been handled.
    func finishTopicDeletions() {
        guard hasOpenedPartitions, openTransaction == nil else { return }
        // A topic still exists if its deletion was part of an aborted transaction.
        for id in removals.deletedTopics.sorted() where controller.image.topics[id] == nil {
            for path in removals.strays.removeValue(forKey: id) ?? [] {
                environment.report(
                    .directory(.replicaRemoved(path: path, reason: "its topic was deleted")))
                pendingDeletions.add(path, due: clock().wallMs, isDirectory: true)
            }
        }
        removals.deletedTopics = []
    }
}
