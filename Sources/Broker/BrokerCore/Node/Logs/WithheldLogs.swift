import BrokerMetrics
import ClusterController
import KafkaWire
import LogStorage
import PartitionCells

/// The logs that have no other copy and cannot be opened, although no empty log may replace them
/// (ADR 71). They stay closed and unchanged, and the rest of their directory is served.
struct WithheldLogs {
    let context: NodeContext
    let damage: DamageReports
    let removals: ReplicaRemovals

    /// Why a log is withheld.
    enum Cause {
        /// Recovery cannot find the log's end.
        case badBlock(FileError)
        /// `partition.metadata` has nearly the topic's ID.
        case damagedTopicID
        /// `log.dirs` no longer lists the log's directory.
        case unlisted
        /// The log has a `JournalMark` that no replay has removed.
        case separatedFromJournal

        fileprivate func describe(_ plan: PlannedOpen) -> (reason: String, remedy: String) {
            switch self {
            case .badBlock(let error):
                (
                    "cannot \(error)",
                    "restore the file or, to continue without the records from that block on, "
                        + "replace it with a copy from dd bs=4096 conv=noerror,sync"
                )
            case .damagedTopicID:
                (
                    "\(plan.load.path)/\(PartitionMetadataFile.fileName) has a damaged topic ID",
                    "correct the line to topic_id: \(plan.topic.id)"
                )
            case .unlisted:
                (
                    "the log is in \(plan.directory), which log.dirs no longer lists",
                    "list that directory again or, unless it has a \(Journal.fileName) with the "
                        + "newest records, move \(plan.load.path) into a listed one. To continue "
                        + "without its records, delete it or unmount its disk"
                )
            case .separatedFromJournal:
                (
                    "\(plan.load.path) was copied or moved without the journal that has its end",
                    "move the log back if it was moved. Start and stop a node on the original log "
                        + "directory, and replace this whole copy. Only to continue without the "
                        + "newest records, delete \(JournalMark.path(in: plan.load.path))"
                )
            }
        }
    }

    /// Keeps a log closed, and shows it as a blocked repair.
    func withhold(_ plan: PlannedOpen, because cause: Cause) {
        let name = plan.load.name.topicPartition
        let (reason, remedy) = cause.describe(plan)
        let obstacle =
            "\(reason), and no other replica can lead. The partition is offline, so that it "
            + "reuses no offset. Stop the broker and \(remedy)"
        var status = RepairStatus(
            partition: name, topicID: plan.topic.id, segment: plan.load.recoveryPoint,
            reason: reason)
        status.state = .blocked
        status.obstacle = obstacle
        damage.publish([status], of: name)
        context.directories.setWithheld(plan, for: name)
        context.report(.log(.repair(.blocked(name, reason: obstacle))))
    }

    /// Returns whether the partition's log is withheld. The log becomes a stray instead once the
    /// partition has moved, or has another leader to copy from.
    func holds(_ partition: PartitionImage, of topic: TopicImage) -> Bool {
        let name = TopicPartition(topic: topic.name, partition: partition.id)
        guard let plan = context.directories.withheld[name] else { return false }
        let isLedElsewhere = partition.leader >= 0 && partition.leader != context.nodeID
        guard isLedElsewhere || !partition.hasReplica(on: context.nodeID) else { return true }
        release(plan)
        return false
    }

    /// Removes the withheld logs of a topic that the metadata no longer has.
    func remove(_ topic: TopicImage) {
        let plans = context.directories.withheld.filter { $0.value.topic.id == topic.id }
        for (_, plan) in plans.sorted(by: { $0.key < $1.key }) { release(plan) }
    }

    /// Removes the withheld logs that have left this node while the logs were being opened.
    func removeUnassigned(in metadata: CommittedMetadata) {
        for (name, plan) in context.directories.withheld.sorted(by: { $0.key < $1.key })
        where !metadata.isAssignedHere(plan.topic.id, name.partition) {
            release(plan)
        }
    }

    private func release(_ plan: PlannedOpen) {
        let name = plan.load.name.topicPartition
        context.directories.setWithheld(nil, for: name)
        damage.publish([], of: name)
        guard !context.directories.unlisted.contains(plan.directory) else { return }
        removals.removeUnserved(plan.load, in: plan.directory, "cannot be opened")
    }
}

extension LogDirectoryPlan.Load {
    /// Returns the value that a checkpoint had at startup.
    func offset(_ kind: OffsetCheckpoint.Kind) -> Offset {
        switch kind {
        case .recoveryPoint: recoveryPoint
        case .highWatermark: highWatermark
        case .logStartOffset: logStartOffset
        case .cleaner: cleanedOffset
        }
    }
}
