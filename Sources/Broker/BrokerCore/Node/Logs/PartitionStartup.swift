import BrokerMetrics
import ClusterController
import Coordinators
import KafkaWire
import LogStorage
import Replication

extension NodeController {
    /// Opens the logs found in the directories on I/O threads, and sets aside those that no longer
    /// belong to a topic.
    func openPartitions(_ plans: [LogDirectoryPlan]) {
        holdsPartitions = true
        cordonDirectories()
        topicChanges = GroupTopicChanges(since: committedEnd.rawValue - 1)
        var opens: [PlannedOpen] = []
        let unknown = "does not belong to any topic in this cluster"
        reportMissingReplicas(plans)
        for plan in plans {
            for path in plan.stray { noteStray(path) }
            for path in plan.deleted {
                pendingDeletions.add(path, due: clock().wallMs, isDirectory: true)
            }
            for load in plan.future {
                if let planned = planOpen(load, in: plan.directory) {
                    foundCopies.append(planned)
                } else {
                    removeUnserved(load, in: plan.directory, unknown)
                }
            }
            for load in plan.current {
                if let planned = planOpen(load, in: plan.directory) {
                    opens.append(planned)
                } else {
                    removeUnserved(load, in: plan.directory, unknown)
                }
            }
        }
        unplaceCopies(&opens, &foundCopies)
        setAsideDuplicates(&opens)
        adoptAbandonedCopies(&opens, &foundCopies)
        for open in opens { logOperations.add(.open(open)) }
        if opens.isEmpty { finishOpening() }
        scheduleLogOperations()
    }

    /// Finishes startup once the logs on disk are open. Catches up with the image, which may have
    /// changed meanwhile; from now on, partitions follow it.
    func finishOpening() {
        hasOpenedPartitions = true
        directories.partitionsAreOpen()
        for cell in table.cells where !isAssignedHere(cell.topicID, cell.topicPartition.partition) {
            removeReplica(cell)
        }
        finishTopicDeletions()
        resumeMoves(foundCopies)
        foundCopies = []
        adoptRoles()
        publish()
    }

    /// Returns the plan for opening a log, or `nil` if its partition is not assigned to this node.
    private func planOpen(_ load: LogDirectoryPlan.Load, in directory: String) -> PlannedOpen? {
        let name = load.name.topicPartition
        guard let topic = controller.image.topics[name.topic],
            let partition = topic[name.partition],
            partition.hasReplica(on: options.nodeID.rawValue)
        else { return nil }
        return PlannedOpen(
            load: load, directory: directory, topic: topic, config: config(of: topic.name))
    }

    /// Resolves partitions found in two directories: keeps the one that the image names, or else
    /// the first.
    private func setAsideDuplicates(_ opens: inout [PlannedOpen]) {
        var chosen: [TopicPartition: PlannedOpen] = [:]
        for open in opens {
            let name = open.load.name.topicPartition
            guard let other = chosen[name] else {
                chosen[name] = open
                continue
            }
            let named = open.topic[name.partition]?.directory(of: options.nodeID.rawValue)
            let isNamed = directories.all.first { $0.path == open.directory }?.id == named
            chosen[name] = isNamed ? open : other
            let double = isNamed ? other : open
            setAsideStray(double.load, in: double.directory, "also exists in another log directory")
        }
        opens.removeAll { chosen[$0.load.name.topicPartition]?.directory != $0.directory }
    }

    /// Reports the assigned replicas that had committed records and are in no log directory.
    private func reportMissingReplicas(_ plans: [LogDirectoryPlan]) {
        let found = Set(plans.flatMap(\.current).map(\.name.topicPartition))
        for plan in plans {
            let missing = plan.highWatermarks.filter { $0.value > .zero && !found.contains($0.key) }
            for (name, highWatermark) in missing.sorted(by: { $0.key < $1.key }) {
                reportIncomplete(name, in: plan.directory, end: nil, highWatermark: highWatermark)
            }
        }
    }

    /// Reports a replica that has lost committed records. If another broker may have them, this one
    /// withdraws its claim of a clean shutdown, so that the other is elected (KIP-966).
    func reportIncomplete(
        _ name: TopicPartition, in directory: String, end: Offset?, highWatermark: Offset
    ) {
        guard let partition = controller.image.topics[name.topic]?[name.partition],
            partition.hasReplica(on: options.nodeID.rawValue)
        else { return }
        environment.report(
            .directory(
                .replicaIncomplete(
                    path: "\(directory)/\(name)", end: end?.rawValue,
                    highWatermark: highWatermark.rawValue)))
        if partition.replicas.count > 1 { lifecycle.recordDataLoss() }
    }

    /// Creates the image's partitions that are not on disk, and assigns all partitions their roles.
    private func adoptRoles() {
        for topic in controller.image.topics.sorted {
            for partition in topic.partitions
            where partition.hasReplica(on: options.nodeID.rawValue) {
                update(partition.id, of: topic, isNew: false)
            }
        }
    }
}
