import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells
import TieredStorage

/// Reconciles this node's replicas with the committed metadata: sets their roles and configs, and
/// queues the creation and removal of their logs.
final class PartitionReconciler {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let logs: LocalLogs
    private let removals: ReplicaRemovals
    private let coordinators: NodeCoordinators
    private let updates: ControllerUpdates
    private let directoryReports: DirectoryReports
    private let tieredTopics: TieredTopics
    /// The topics from this name on may still have the defaults of earlier broker configs.
    private(set) var firstStaleTopic: String?
    /// Whether the broker configs have changed again since the earlier topics were refreshed.
    private var needsAnotherPass = false

    /// The maximum number of topics to which one step applies changed broker configs.
    static let maxRefreshedTopics = 500

    init(
        _ context: NodeContext, metadata: CommittedMetadata, logs: LocalLogs,
        removals: ReplicaRemovals, coordinators: NodeCoordinators, updates: ControllerUpdates,
        directoryReports: DirectoryReports, tieredTopics: TieredTopics
    ) {
        self.context = context
        self.metadata = metadata
        self.logs = logs
        self.removals = removals
        self.coordinators = coordinators
        self.updates = updates
        self.directoryReports = directoryReports
        self.tieredTopics = tieredTopics
    }

    private var withheld: WithheldLogs {
        WithheldLogs(context: context, damage: logs.table.damage, removals: removals)
    }

    // MARK: Startup

    /// Returns why this node must not open its logs, if at all.
    func missingStoreFailure() -> String? {
        tieredTopics.missingStoreFailure(metadata.controller, context.environment.stores)
    }

    /// Takes the current image as the one that `apply` continues from.
    func start() {
        applyNodeConfigs()
        coordinators.resetTopicChanges(at: metadata.lastOffset.rawValue)
    }

    /// Removes the replicas that have left this node while their logs were being opened.
    func removeUnassigned() {
        withheld.removeUnassigned(in: metadata)
        for cell in logs.table.cells
        where !metadata.isAssignedHere(cell.topicID, cell.topicPartition.partition) {
            removeReplica(cell)
        }
    }

    /// Creates the image's partitions that are not on disk, and assigns all partitions their roles.
    func updateAll() {
        for topic in metadata.image.topics.sorted {
            for partition in topic.partitions
            where partition.hasReplica(on: context.nodeID) {
                update(partition.id, of: topic, isNew: false)
            }
        }
    }

    // MARK: Changes

    /// Applies a metadata change.
    ///
    /// - Parameter local: the changed partitions that have or had a replica on this node.
    func apply(
        _ delta: MetadataDelta, local: [(topic: TopicImage, partitions: [Int32])],
        since before: MetadataImage
    ) {
        logs.invalidateConfigs()
        for topic in delta.sortedDeletedTopics { remove(topic) }
        for (topic, partitions) in local {
            // A log must be known as a copy before it leads, or it would record the local epoch.
            if delta.configs.contains(.topic(topic.name)), metadata.image.isLinked(topic.name) {
                applyConfig(.topic(topic.name))
            }
            let known = before.topics[topic.id]
            for partition in partitions {
                let isNew = known?[partition]?.hasReplica(on: context.nodeID) != true
                update(partition, of: topic, isNew: isNew)
                if known?[partition]?.leader == context.nodeID {
                    cancelHandover(partition, of: topic)
                }
            }
        }
        for resource in delta.sortedConfigs { applyConfig(resource) }
        applyTieringChanges(delta, since: before)
        coordinators.recordTopicChanges(
            delta, from: before, to: metadata.image, version: metadata.lastOffset.rawValue)
    }

    /// Cancels the withdrawal of an unreachable leader that was replaced in another way.
    private func cancelHandover(_ partition: Int32, of topic: TopicImage) {
        guard let image = topic[partition], image.leader != context.nodeID,
            !image.isWithdrawn(context.nodeID)
        else { return }
        let key = ReplicaKey(topicID: topic.id, partition: partition)
        context.wake(context.environment.withdrawals.set(.unreachable, isOn: false, for: key))
    }

    private func applyConfig(_ resource: ConfigResource) {
        if resource.type == .topic {
            applyConfig(ofTopic: resource.name)
        } else if context.appliesToThisBroker(resource) {
            // A pass in progress continues, or frequent changes would starve the last topics.
            needsAnotherPass = firstStaleTopic != nil
            firstStaleTopic = firstStaleTopic ?? ""
            refreshConfigs()
            applyNodeConfigs()
        }
    }

    private func applyConfig(ofTopic name: String) {
        guard logs.table.idsByName[UTF8Key(name)] != nil else { return }
        context.wake(logs.table.setConfig(logs.config(of: name), of: name))
    }

    /// Applies changed broker configs to the logs of the next `maxRefreshedTopics` topics.
    func refreshConfigs() {
        guard let first = firstStaleTopic else { return }
        var names = Array(
            metadata.image.topics.names(from: first).prefix(Self.maxRefreshedTopics + 1))
        if names.count > Self.maxRefreshedTopics {
            firstStaleTopic = names.removeLast()
        } else {
            firstStaleTopic = exchange(&needsAnotherPass, with: false) ? "" : nil
        }
        for name in names { applyConfig(ofTopic: name) }
        logs.invalidateConfigs()
    }

    private func applyNodeConfigs() {
        let configs = metadata.controller.brokerConfigs
        directoryReports.cordon(configs.list(.cordonedLogDirs))
        logs.table.setFetchersPerLeader(Int32(clamping: configs.number(.numReplicaFetchers)))
    }

    /// Assigns a replica its role again, because its `ResumeMarker` has changed.
    func resumeAdvanced(_ cell: PartitionCell) {
        let partition = cell.topicPartition.partition
        guard let topic = metadata.image.topics[cell.topicID],
            logs.table.topics[topic.id]?[partition] === cell
        else { return }
        update(partition, of: topic, isNew: false)
        logs.publish()
    }

    /// Reconciles one partition with the image.
    ///
    /// - Parameter isNew: whether the partition was just assigned to this node, so that it has no
    ///   log on disk yet.
    private func update(_ partition: Int32, of topic: TopicImage, isNew: Bool) {
        guard logs.stage == .open, let image = topic[partition], !withheld.holds(image, of: topic)
        else { return }
        guard image.hasReplica(on: context.nodeID) else {
            return removeReplica(partition, of: topic)
        }
        if lacksStore(for: topic.name, in: metadata.image) {
            return withholdTieredReplica(partition, of: topic, image)
        }
        if logs.table.topics[topic.id]?[partition] == nil {
            // The log may be in an offline directory. Creating an empty one in another directory
            // would lose acknowledged records.
            if isNew || hasNoDirectory(image) { create(partition, of: topic, image, isNew: isNew) }
            return
        }
        context.wake(logs.table.updateRole(of: partition, in: topic))
        if let cell = logs.table.topics[topic.id]?[partition] { coordinators.update(cell) }
        updates.collect(partition, of: topic, image)
    }

    // MARK: Creation

    /// Returns whether an unopened partition's log is known not to exist on this node, so that an
    /// empty one may be created: either all log directories are online, or the one that the
    /// metadata names is. If all are online, an unknown directory in the metadata must have been
    /// replaced.
    private func hasNoDirectory(_ partition: PartitionImage) -> Bool {
        let id = partition.directory(of: context.nodeID)
        let online = context.directories.online
        return online.count == context.directories.all.count || online.contains { $0.id == id }
    }

    /// Queues the creation of a partition's log in the directory that its record names, or else in
    /// the emptiest one.
    private func create(
        _ partition: Int32, of topic: TopicImage, _ image: PartitionImage, isNew: Bool
    ) {
        guard !logs.isCreating(ReplicaKey(topicID: topic.id, partition: partition)) else {
            return
        }
        let name = TopicPartition(topic: topic.name, partition: partition)
        let preferred = context.directories.moves.takePreference(for: name)
            .flatMap { path in context.directories.online.first { $0.path == path }?.id }
        let wanted = preferred ?? image.directory(of: context.nodeID)
        let choices = context.directories.choices(preferring: wanted)
        // A creation on a hung disk would block this thread, and so get the broker fenced.
        let avoided = context.environment.syncs.slowDirectories.union(
            context.directories.space.fullDirectories)
        guard let directory = choices.first(where: { !avoided.contains($0.path) }) ?? choices.first
        else { return }
        context.directories.countPartitions(1, in: directory.path)
        let config = logs.config(of: topic.name)
        let mayResume =
            config.isUploaded && (!isNew || image.leaderEpoch > 0 || image.isReassigning)
            && metadata.image.configs[.allBrokers][.martletRemoteOwner] != nil
        logs.enqueue(
            .create(
                PlannedCreation(
                    name: name, topicID: topic.id, directory: directory.path,
                    config: config, mayResume: mayResume)))
    }

    /// Puts a log that has been created in service.
    func adopt(_ log: PartitionLog, _ plan: PlannedCreation) {
        let partition = plan.name.partition
        guard let topic = metadata.image.topics[plan.topicID],
            metadata.isAssignedHere(plan.topicID, partition)
        else {
            return removals.discardUnused(plan)
        }
        // If the directory has failed in the meantime, the log is not adopted and `update` picks
        // another directory.
        if context.directories.isOnline(plan.directory) {
            log.config = logs.config(of: topic.name)
            logs.table.adopt(
                OpenedPartition(
                    log: log, highWatermark: .zero, directory: plan.directory,
                    resumeMarker: plan.mayResume ? .empty : nil),
                of: topic)
        }
        update(partition, of: topic, isNew: true)
    }

    /// Repeats a failed creation in another directory.
    func retry(_ plan: PlannedCreation) {
        context.directories.countPartitions(-1, in: plan.directory)
        if let topic = metadata.image.topics[plan.topicID] {
            update(plan.name.partition, of: topic, isNew: true)
        }
    }

    // MARK: Removal

    private func remove(_ topic: TopicImage) {
        let (cells, wakes) = logs.table.remove(topic)
        context.wake(wakes)
        for cell in cells { discard(cell) }
        withheld.remove(topic)
        // The offsets of a topic that a snapshot merely lacks are left to expire, unless they would
        // apply to a new topic with the same name.
        if removals.wasDeleted(topic.id) || metadata.image.topics[topic.name] != nil {
            coordinators.topicDeleted(topic.name, topic.id)
        }
    }

    /// Deletes the log of a partition that a reassignment has removed from this node.
    private func removeReplica(_ partition: Int32, of topic: TopicImage) {
        guard let cell = logs.table.topics[topic.id]?[partition] else { return }
        removeReplica(cell)
    }

    /// Takes a replica that is no longer assigned to this node out of service.
    private func removeReplica(_ cell: PartitionCell) {
        context.wake(logs.table.remove(cell))
        discard(cell)
    }

    private func discard(_ cell: PartitionCell) {
        coordinators.remove(cell)
        removals.discard(cell)
    }

    // MARK: Tiered topics

    private func lacksStore(for topic: String, in image: MetadataImage) -> Bool {
        tieredTopics.lacksStore(for: topic, in: image, context.environment.stores)
    }

    /// Takes this node's replica of a tiered partition offline, or leaves it uncreated, and reports
    /// it as lost so that the controller moves leadership and shrinks the ISR.
    private func withholdTieredReplica(
        _ partition: Int32, of topic: TopicImage, _ image: PartitionImage
    ) {
        if let cell = logs.table.topics[topic.id]?[partition] {
            context.wake(logs.table.takeOffline(cell, reason: "the topic uses tiered storage"))
        }
        context.report(.log(.tieredReplicaOffline(topic: topic.name)))
        // Report the replica as lost unless it is the last member of the ISR. That member stays in
        // the ISR, and so leads again once it has a store, or the topic no longer needs one.
        if metadata.image.metadataVersion.supportsDirectories,
            image.isr.contains(where: { $0 != context.nodeID }),
            image.directory(of: context.nodeID) != DirectoryID.lost
        {
            updates.reportLost(partition, of: topic)
        }
    }

    /// Updates the replicas of the topics that a config change made tiered, or local again.
    private func applyTieringChanges(_ delta: MetadataDelta, since before: MetadataImage) {
        let names =
            delta.configs.contains(.topic(TieredTopics.metadataTopic))
            ? metadata.image.topics.sorted.map(\.name)
            : delta.sortedConfigs.filter { $0.type == .topic }.map(\.name)
        for name in names {
            guard lacksStore(for: name, in: before) != lacksStore(for: name, in: metadata.image),
                let topic = metadata.image.topics[name],
                !delta.createdTopics.contains(topic.id)
            else { continue }
            for partition in topic.partitions { update(partition.id, of: topic, isNew: false) }
        }
    }
}
