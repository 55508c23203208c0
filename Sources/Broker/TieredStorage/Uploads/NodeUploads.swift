import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Uploads and expires the segments of this node's tiered partitions (ADR 44).
///
/// It keeps a `TieredReplica` for each of them. On the leader, that has a `PartitionUploader`,
/// which writes the catalogs, and whose `UploadPlanner` starts a `SegmentUpload` for each segment.
final class NodeUploads {
    /// The minimum time between searches for new partitions and leaders, in ms.
    private static let maxSearchDelayMs: Int64 = 200
    /// The time between the first checks of two partitions, in ms. It spreads the requests that
    /// follow a restart or failover.
    static let paceMs: Int64 = 2

    let services: UploadServices
    private let context: TieringContext
    /// The partitions that are tiered, or were during this process, in order of discovery.
    private var partitions: [TieredReplica] = []
    private var byCell: [ObjectIdentifier: TieredReplica] = [:]
    /// The topics that may have objects in the store, those that may have had some, and the configs
    /// that they were derived from.
    private var topics: (names: [String], disabled: [String], configs: ConfigsImage)?
    private let disabledTopics: DisabledTopics
    private var isSearchPending = false

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
        services = UploadServices(context, ownership: ownership)
        disabledTopics = DisabledTopics(context)
    }

    deinit {
        // Queued work and the partitions refer to each other.
        services.dropQueuedWork()
    }

    /// Handles a new view, or a change of the store's ownership.
    func viewChanged() {
        guard context.host.stores.own != nil, !isSearchPending else { return }
        isSearchPending = true
        let delay = min(Self.maxSearchDelayMs, services.intervalMs / 10)
        context.scheduler.after(ms: delay) { [self] in search() }
    }

    /// Calls `then` once `cell.remote` reflects a listing of the store that began after this call.
    func refresh(_ cell: PartitionCell, then: @escaping (StoreError?) -> Void) {
        guard context.host.stores.own != nil, isOpen(cell) else {
            let error = StoreError(.unavailable, "\(cell.topicPartition) is not tiered here")
            context.scheduler.after(ms: 0) { then(error) }
            return
        }
        partition(of: cell).refresh(then: then)
    }

    private func isOpen(_ cell: PartitionCell) -> Bool {
        let topic = context.host.topic(named: cell.topicPartition.topic)
        return topic?[cell.topicPartition.partition] === cell
    }

    private func search() {
        isSearchPending = false
        let host = context.host
        for partition in partitions where !isOpen(partition.cell) {
            partition.stop()
            byCell[ObjectIdentifier(partition.cell)] = nil
        }
        if partitions.count > byCell.count { partitions.removeAll(where: \.isStopped) }
        let (names, disabled) = topicNames(in: host)
        let stored = disabledTopics.withCatalogs(among: disabled) { [weak self] in
            self?.viewChanged()
        }
        for name in names + stored {
            for case let cell? in host.topic(named: name)?.partitions ?? [] { partition(of: cell) }
        }
        var delay: Int64 = 0
        for partition in partitions where partition.updateLeadership() {
            partition.wake(afterMs: delay % services.intervalMs)
            delay += Self.paceMs
        }
    }

    /// Returns the replica of an open partition, and starts to track it if it is new.
    @discardableResult
    func partition(of cell: PartitionCell) -> TieredReplica {
        if let known = byCell[ObjectIdentifier(cell)] { return known }
        let partition = TieredReplica(cell, services)
        byCell[ObjectIdentifier(cell)] = partition
        partitions.append(partition)
        viewChanged()
        return partition
    }

    private func topicNames(in host: any TierHost) -> (names: [String], disabled: [String]) {
        let configs = host.image.configs
        if let topics, topics.configs == configs { return (topics.names, topics.disabled) }
        var names = TopicName.backedUp
        var disabled = [String]()
        for resource in configs.resources where resource.type == .topic {
            let own = configs[resource]
            if own.flagIfSet(.remoteStorageEnable) == true || own.deletesOnDisable {
                names.append(resource.name)
            } else if own.disablesTiering {
                disabled.append(resource.name)
            }
        }
        topics = (names, disabled, configs)
        return (names, disabled)
    }
}

extension ConfigSet {
    /// Whether a topic with these configs sets `remote.log.delete.on.disable=true`.
    var deletesOnDisable: Bool { flagIfSet(.remoteLogDeleteOnDisable) == true }
    /// Whether a topic with these configs sets `remote.storage.enable=false`.
    var disablesTiering: Bool { flagIfSet(.remoteStorageEnable) == false }
}
