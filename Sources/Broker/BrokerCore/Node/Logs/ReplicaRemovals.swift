import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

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

    /// Deletes a log that was found at startup and will not be served if its topic was deleted,
    /// and otherwise keeps it as a stray: the brokers that have the partition now may lack records.
    func removeUnserved(_ load: LogDirectoryPlan.Load, in directory: String, _ reason: String) {
        let name = load.name.topicPartition
        guard let id = topicID(in: load.path), removalCause(id, name.partition) == .topicDeleted
        else { return setAsideStray(load, in: directory, reason) }
        environment.report(
            .directory(.replicaRemoved(path: load.path, reason: "its topic was deleted")))
        if load.name.role == .future { return discardCopy(load.path, of: name, in: directory) }
        directories.countPartitions(1, in: directory)
        let delay = config(of: name.topic).fileDeleteDelayMs
        logOperations.add(
            .discard(discard(nil, of: name, in: directory, .topicDeleted, delayMs: delay)))
    }

    /// Returns why a replica that was in service leaves this node.
    func removalCause(of cell: PartitionCell) -> RemovalCause {
        let number = cell.topicPartition.partition
        let cause = removalCause(cell.topicID, number)
        guard cause == .reassigned, let partition = controller.image.topics[cell.topicID]?[number]
        else { return cause }
        let epoch = LeaderEpoch(partition.leaderEpoch)
        return cell.locked { $0.isRedundant(afterMoveIn: epoch) } ? .reassigned : .unexplained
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
