import ClusterController
import Coordinators
import KafkaText
import KafkaWire
import LogStorage
import Replication

/// Reconciliation of this node's partitions with the committed metadata.
extension NodeController {
    /// Applies a metadata change to partitions and views.
    ///
    /// Until the directories have been read, only the image changes; its partitions are opened at
    /// that point.
    ///
    /// - Parameter local: the changed partitions that have or had a replica on this node.
    func apply(
        _ delta: MetadataDelta, local: [(topic: TopicImage, partitions: [Int32])],
        since before: MetadataImage
    ) {
        guard holdsPartitions else { return publish() }
        knownConfigs = [:]
        for topic in delta.sortedDeletedTopics { remove(topic) }
        for (topic, partitions) in local {
            let known = before.topics[topic.id]
            for partition in partitions {
                let isNew = known?[partition]?.hasReplica(on: options.nodeID.rawValue) != true
                update(partition, of: topic, isNew: isNew)
            }
        }
        for resource in delta.sortedConfigs { applyConfig(resource) }
        applyTieringChanges(delta, since: before)
        recordTopicChanges(delta, since: before)
        scheduleLogOperations()
        publish()
    }

    /// Records the changed topics for the group coordinators. Assignments depend on the partitions
    /// and the racks of their replicas, but not on leaders and ISRs.
    private func recordTopicChanges(_ delta: MetadataDelta, since before: MetadataImage) {
        let version = committedEnd.rawValue - 1
        let image = controller.image
        let changesRacks = delta.brokers.contains { id in
            let (old, new) = (before.brokers[id]?.rack, image.brokers[id]?.rack)
            return !old.hasSameBytes(as: new)
        }
        guard !changesRacks else {
            // An empty history makes the coordinators examine all subscribed topics.
            topicChanges = GroupTopicChanges(since: version)
            return
        }
        for topic in delta.sortedDeletedTopics {
            topicChanges.note(.init(topic: topic.name, version: version, isCreation: false))
        }
        for id in delta.reassignedTopics.sorted() {
            guard let topic = image.topics[id] else { continue }
            let isNew = delta.createdTopics.contains(id)
            topicChanges.note(.init(topic: topic.name, version: version, isCreation: isNew))
        }
    }

    private func applyConfig(_ resource: ConfigResource) {
        if resource.type == .topic, table.idsByName[resource.name] != nil {
            effects.wakes += table.setConfig(config(of: resource.name), of: resource.name)
        } else if appliesToThisBroker(resource) {
            for name in table.idsByName.keys.sorted() {
                effects.wakes += table.setConfig(config(of: name), of: name)
            }
            cordonDirectories()
        }
    }

    /// Returns whether the resource holds this broker's dynamic configs or the cluster-wide ones.
    func appliesToThisBroker(_ resource: ConfigResource) -> Bool {
        resource.type == .broker
            && (resource == .allBrokers || resource == .broker(options.nodeID.rawValue))
    }

    /// Reconciles one partition with the image.
    ///
    /// - Parameter isNew: whether the partition was just assigned to this node, so that it has no
    ///   log on disk yet.
    func update(_ partition: Int32, of topic: TopicImage, isNew: Bool) {
        guard hasOpenedPartitions, let image = topic[partition] else { return }
        guard image.hasReplica(on: options.nodeID.rawValue) else {
            return removeReplica(partition, of: topic)
        }
        if lacksStore(for: topic.name, in: controller.image) {
            return withholdTieredReplica(partition, of: topic, image)
        }
        if table.topics[topic.id]?[partition] == nil {
            // The log may be in an offline directory. Creating an empty one in another directory
            // would lose acknowledged records.
            if isNew || hasNoDirectory(image) { create(partition, of: topic, image) }
            return
        }
        effects.wakes += table.updateRole(of: partition, in: topic)
        if let cell = table.topics[topic.id]?[partition] { coordinators.update(cell) }
        collectControllerUpdates(partition, of: topic, image)
    }

    /// Returns whether an unopened partition's log is known not to exist on this node, so that an
    /// empty one may be created: either all log directories are online, or the one that the
    /// metadata names is. If all are online, an unknown directory in the metadata must have been
    /// replaced.
    private func hasNoDirectory(_ partition: PartitionImage) -> Bool {
        let id = partition.directory(of: options.nodeID.rawValue)
        let online = directories.online
        return online.count == directories.all.count || online.contains { $0.id == id }
    }

    /// Queues the creation of a partition's log in the directory that its record names, or else in
    /// the emptiest one.
    private func create(_ partition: Int32, of topic: TopicImage, _ image: PartitionImage) {
        guard !logOperations.isCreating(ReplicaKey(topicID: topic.id, partition: partition)) else {
            return
        }
        let name = TopicPartition(topic: topic.name, partition: partition)
        let preferred = directories.moves.takePreference(for: name)
            .flatMap { path in directories.online.first { $0.path == path }?.id }
        let wanted = preferred ?? image.directory(of: options.nodeID.rawValue)
        guard let directory = directories.choices(preferring: wanted).first else { return }
        directories.countPartitions(1, in: directory.path)
        logOperations.add(
            .create(
                PlannedCreation(
                    name: name, topicID: topic.id, directory: directory.path,
                    config: config(of: topic.name))))
    }

    private func remove(_ topic: TopicImage) {
        let (cells, wakes) = table.remove(topic)
        effects.wakes += wakes
        for cell in cells { discard(cell) }
        // The offsets of a topic that a snapshot merely lacks are left to expire, unless they would
        // apply to a new topic with the same name.
        if removals.deletedTopics.contains(topic.id) || controller.image.topics[topic.name] != nil {
            coordinators.topicDeleted(topic.name, topic.id)
        }
    }

    /// Deletes the log of a partition that a reassignment has removed from this node.
    private func removeReplica(_ partition: Int32, of topic: TopicImage) {
        guard let cell = table.topics[topic.id]?[partition] else { return }
        removeReplica(cell)
    }

    /// Takes a replica that is no longer assigned to this node out of service.
    func removeReplica(_ cell: PartitionCell) {
        effects.wakes += table.remove(cell)
        discard(cell)
    }

    /// Queues the removal of a log that no longer belongs on this node. Its directory is renamed,
    /// and its files are deleted after `file.delete.delay.ms` as far as `RemovalCause` allows.
    private func discard(_ cell: PartitionCell) {
        coordinators.remove(cell)
        endMove(of: cell)
        let directory = cell.logDirectory
        let name = cell.topicPartition
        directories.recordCleaned(name, to: nil, in: directory)
        // Skip the deletion if the log directory is offline; the next startup finds the log.
        guard directories.isOnline(directory) else { return }
        let delay = cell.locked { $0.log.config.fileDeleteDelayMs }
        let cause = removalCause(of: cell)
        logOperations.add(.discard(discard(cell, of: name, in: directory, cause, delayMs: delay)))
    }
}
