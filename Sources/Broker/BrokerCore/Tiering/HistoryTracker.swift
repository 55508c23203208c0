import KafkaProtocol
import KafkaWire
import MetadataQuorum
import TieredStorage

/// Maintains the `HistoryPosition` on the controller thread.
final class HistoryTracker {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let role: ControllerRole
    private(set) var position = HistoryPosition()

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        role: ControllerRole
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.role = role
    }

    /// Records a committed batch.
    func apply(_ batch: MetadataBatch) { position.apply(batch) }

    /// Records an installed snapshot.
    func install(upTo offset: Offset) { position.install(upTo: offset) }

    /// Returns the first records of a new active controller. Unless it has followed a running one,
    /// they close the term before any leader epoch can be issued a second time.
    func closingTerm(after records: [MetadataRecord], wasStopped: Bool) -> [MetadataRecord] {
        guard context.environment.stores.own != nil, !position.isCurrent else { return records }
        guard var config = StoreConfigs(metadata.image, applying: records).history,
            config.closed == nil
        else { return records }
        position.wasStopped = wasStopped
        config.closed = position.end..<quorum.endOffset.rawValue
        return records + [config.record]
    }

    /// Returns whether a view must be published, because the committed records have made the
    /// position current or were awaited. The arguments are this process's incarnation IDs.
    func update(broker: KafkaUUID, controller: KafkaUUID) -> Bool {
        guard context.environment.stores.own != nil else { return false }
        let wasAwaited = position.awaited.map { position.lastRecord >= $0 } ?? false
        if wasAwaited { position.awaited = nil }
        guard !position.isCurrent else { return wasAwaited }
        let image = metadata.image
        let node = context.nodeID
        position.isCurrent =
            image.brokers[node]?.incarnationID == broker
            || image.controllers[node]?.incarnationID == controller
            || role.active.map { StoreConfigs($0.image) } == StoreConfigs(image)
        return wasAwaited || position.isCurrent
    }

    /// Appends records if this node is the active controller and the configs are still `expected`.
    /// A view follows their commit. Returns whether both conditions held.
    func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs) -> Bool {
        guard let active = role.writable, StoreConfigs(active.image) == expected else {
            return false
        }
        position.awaited = active.endOffset.rawValue
        // A write failure surfaces through `ActiveController.fault`.
        _ = active.write(records)
        return true
    }
}
