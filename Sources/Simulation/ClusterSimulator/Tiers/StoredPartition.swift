import BrokerCore
import ClusterController
import KafkaRecords
import KafkaWire
import RemoteLog

/// The checker's knowledge of one partition that may have objects in the store.
final class StoredPartition {
    private struct Position: Hashable {
        let offset: Offset
        let epoch: LeaderEpoch
    }

    unowned let world: SimulatedWorld
    let key: PartitionKey
    let topicID: KafkaUUID
    /// The workload; `nil` for an internal topic.
    let topic: TierPlan.Topic?
    /// The partition in the newest metadata that contains it.
    var image: PartitionImage
    var isDeleted = false
    /// The greatest catalog in the store.
    var catalog: Catalog?
    /// The leader epochs that began with an unclean election.
    var uncleanEpochs: Set<Int32> = []
    /// The checksum of each batch that was read from any tier. Epoch and offset identify a batch,
    /// even after unclean elections.
    private var checksums: [Position: UInt32] = [:]
    private let prefixes: [String]

    init(_ world: SimulatedWorld, _ topic: TopicImage, _ image: PartitionImage) {
        self.world = world
        self.image = image
        topicID = topic.id
        key = PartitionKey(topic: topic.name, partition: image.id)
        self.topic = TierPlan.Topic(rawValue: topic.name)
        let layout = BucketLayout(topicID: topic.id, partition: image.id)
        prefixes = [layout.catalogsPrefix, layout.segmentsPrefix(topic: topic.name)]
    }

    /// Whether the store has only a copy of the log, which stays whole on local disk.
    var isCompacted: Bool { topic == .keyed || topic == nil }

    /// Returns whether an object or prefix belongs to this partition.
    func owns(_ key: String) -> Bool { prefixes.contains { key.utf8.starts(with: $0.utf8) } }

    /// Returns the replica on a node, or `nil` if the node is down or has none.
    func replica(on node: SimulatedNode) -> ReplicaState? {
        let cells = node.process?.view.topic(id: topicID, name: key.topic, version: 13)
        return cells?[key.partition].map { ReplicaState($0, on: node) }
    }

    /// The replicas that running nodes serve.
    var replicas: [ReplicaState] {
        world.nodes.compactMap(replica).filter { $0.currentEpoch != nil }
    }

    /// Checks a batch of a log that is not compacted against all earlier reads, and against the
    /// epochs of these replicas.
    func check(_ batch: DecodedBatch, in source: String, against replicas: [ReplicaState]) {
        let offset = batch.header.baseOffset
        let epoch = batch.header.partitionLeaderEpoch
        for replica in replicas where offset.rawValue >= replica.start {
            // A crash can undo an advance of the log start offset after the epochs were trimmed to
            // it. The records that reappear were deleted on purpose, and have no epochs.
            if let first = replica.epochs.first?.startOffset, offset < first,
                world.history.mayBeDeleted(before: first.rawValue, of: key)
            {
                continue
            }
            guard replica.epochs.last(where: { $0.startOffset <= offset })?.epoch != epoch else {
                continue
            }
            world.violation(
                "\(key): offset \(offset) has epoch \(epoch) in \(source), but the epochs of node "
                    + "\(replica.node) are \(replica.epochs.summary)")
        }
        let known = checksums.updateValue(
            batch.header.crc, forKey: Position(offset: offset, epoch: epoch))
        if let known, known != batch.header.crc {
            world.violation("\(key): offset \(offset) of epoch \(epoch) differs in \(source)")
        }
        guard topic?.keepsAcknowledgedRecords == true, !batch.header.isControl else { return }
        let origin = world.history.source(of: key)
        for record in batch.records {
            guard let id = RecordID(record.value) else { continue }
            if let fault = world.history.see(id, at: record.offset.rawValue, of: origin) {
                world.violation("\(fault), in \(source) for \(key)")
            }
        }
    }

    /// Returns the batches that the catalog assigns to the log. Reports those that are unreadable.
    func storedBatches(in store: MemoryStore) -> [DecodedBatch] {
        (catalog?.segments ?? []).flatMap { segment -> [DecodedBatch] in
            guard let bytes = store.objects[segment.logKey], bytes.count == segment.size,
                let batches = try? DecodedBatch.all(in: bytes)
            else {
                world.violation("\(key): \(segment.logKey) is missing or damaged")
                return []
            }
            return batches.filter {
                $0.header.nextOffset > segment.used.lowerBound
                    && $0.header.baseOffset < segment.used.upperBound
            }
        }
    }
}
