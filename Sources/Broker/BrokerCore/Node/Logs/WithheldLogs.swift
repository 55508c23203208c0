import BrokerMetrics
import ClusterController
import KafkaWire
import LogStorage

/// The logs that have an unreadable block and no other copy, so that recovery cannot find their
/// end (ADR 71). They stay closed and unchanged, and the rest of their directory is served.
struct WithheldLogs {
    let context: NodeContext
    let damage: DamageReports
    let removals: ReplicaRemovals

    /// Keeps a log closed, and shows it as a blocked repair.
    func withhold(_ plan: PlannedOpen, because error: FileError) {
        let name = plan.load.name.topicPartition
        let obstacle =
            "cannot \(error), and no other replica is in sync. The partition is offline, so that "
            + "it reuses no offset. Stop the broker and restore the file or, to continue without "
            + "the records from that block on, replace it with a copy from dd bs=4096 "
            + "conv=noerror,sync"
        var status = RepairStatus(
            partition: name, topicID: plan.topic.id, segment: plan.load.recoveryPoint,
            reason: error.description)
        (status.state, status.obstacle) = (.blocked, obstacle)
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
        removals.removeUnserved(plan.load, in: plan.directory, "has an unreadable block")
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
