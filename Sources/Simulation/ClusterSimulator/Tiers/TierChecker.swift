import BrokerCore
import ClusterController
import KafkaConfig
import KafkaWire
import RemoteLog

/// Checks at all times that the store and the replicas form one log, from the metadata, the
/// replicas' state and each change of the store.
final class TierChecker {
    private struct ReplicaKey: Hashable {
        let topicID: KafkaUUID
        let partition: Int32
        let node: Int32
    }

    unowned let world: SimulatedWorld
    let plan: TierPlan
    let store: SimulatedStore
    /// All partitions that have ever existed, in the order of their creation.
    private(set) var allPartitions: [StoredPartition] = []
    private var imageOffset: Int64 = -1
    /// The content of each object that was ever written.
    private var contents: [String: [UInt8]] = [:]
    /// The `.log` objects that a greatest catalog has named.
    private var cataloged: Set<String> = []
    /// The state of each replica at the last check.
    private var previous: [ReplicaKey: ReplicaState] = [:]
    /// The metadata offset that every node must reach before the switched topic is tiered on all of
    /// them; `nil` if it is.
    private var untieredUntil: Int64?
    /// Whether the newest view shows that topic as not tiered.
    private var isDisabled = false
    /// The requests to turn its tiering off that are in flight or have an unknown outcome. Such a
    /// request can be committed together with a later one, so that no view shows its effect.
    var unconfirmedDisables = 0

    /// When a view first showed each topic as being deleted, in ns.
    private var markedNs: [KafkaUUID: Int64] = [:]

    /// The interval between checks of the replicas, in ns.
    private static let intervalNs: Int64 = 200_000_000

    init(_ world: SimulatedWorld, _ plan: TierPlan, _ store: SimulatedStore) {
        self.world = world
        self.plan = plan
        self.store = store
    }

    /// The partitions of the topics that exist.
    var partitions: [StoredPartition] { allPartitions.filter { !$0.isDeleted } }

    func partition(_ key: PartitionKey) -> StoredPartition? {
        allPartitions.last { $0.key == key && !$0.isDeleted }
    }

    func start() {
        world.scheduler.after(Self.intervalNs) { [self] in
            allowSwitching()
            for partition in partitions { look(at: partition) }
            start()
        }
    }

    // MARK: Metadata

    /// Handles an image of the committed metadata that a node has published.
    func published(_ view: BrokerView) {
        defer { allowSwitching() }
        guard view.imageOffset.rawValue > imageOffset else { return }
        imageOffset = view.imageOffset.rawValue
        for partition in partitions where view.image.topics[partition.topicID] == nil {
            partition.isDeleted = true
            world.tierCounts.count(.deletedTopic)
            checkTail(of: partition)
        }
        for topic in view.image.topics.sorted where topic.name != "__transaction_state" {
            for image in topic.partitions { update(image, of: topic) }
            if view.image.isDeleting(topic.name), markedNs[topic.id] == nil {
                markedNs[topic.id] = world.scheduler.now
            }
        }
        let name = TierPlan.Topic.switched.rawValue
        if view.image.configs[.topic(name)].flagIfSet(.remoteStorageEnable) == false {
            if !isDisabled { world.tierCounts.count(.disabledTiering) }
            isDisabled = true
            untieredUntil = .max
        } else {
            isDisabled = false
            if untieredUntil == .max { untieredUntil = imageOffset }
        }
    }

    /// Checks that the store has the committed records of a topic whose deletion has completed
    /// well within its grace period.
    private func checkTail(of partition: StoredPartition) {
        guard let marked = markedNs[partition.topicID],
            world.scheduler.now - marked < Int64(plan.graceMs) * 900_000
        else { return }
        let ends = previous.filter {
            $0.key.topicID == partition.topicID && $0.key.partition == partition.key.partition
        }.map(\.value.highWatermark)
        let committed = ends.max() ?? 0
        let stored = partition.catalog?.endOffset.rawValue ?? 0
        world.trace.log(world.scheduler.now, "\(partition.key): deleted with its tail, \(stored)")
        guard stored < committed, !world.history.mayBeDeleted(before: committed, of: partition.key)
        else { return }
        world.violation("\(partition.key): its deletion lost the offsets \(stored)..<\(committed)")
    }

    private func update(_ image: PartitionImage, of topic: TopicImage) {
        let known = allPartitions.last { $0.topicID == topic.id && $0.key.partition == image.id }
        let partition = known ?? StoredPartition(world, topic, image)
        if known == nil { allPartitions.append(partition) }
        let isNewLeader = image.leader >= 0 && image.leaderEpoch != partition.image.leaderEpoch
        partition.image = image
        guard partition.topic == .unclean, image.isRecovering, isNewLeader else { return }
        partition.uncleanEpochs.insert(image.leaderEpoch)
        world.tierCounts.count(.uncleanElection)
    }

    /// Lets the switched topic lose the records that it has while any node sees it as not tiered.
    private func allowSwitching() {
        if unconfirmedDisables > 0 { untieredUntil = .max }
        guard let offset = untieredUntil,
            let partition = allPartitions.first(where: { $0.topic == .switched })
        else { return }
        let ends = world.nodes.compactMap(partition.replica).map(\.end)
        world.history.mayDelete(before: ends.max() ?? 0, of: partition.key)
        if world.nodes.allSatisfy({ $0.process?.view.imageOffset.rawValue ?? -1 >= offset }) {
            untieredUntil = nil
        }
    }

    // MARK: The store

    /// Handles a write that has taken effect.
    func written(_ key: String) {
        let bytes = store.memory.objects[key] ?? []
        let earlier = contents.updateValue(bytes, forKey: key)
        if let earlier, earlier != bytes { world.violation("\(key) has had two contents") }
        if key.hasSuffix(".rsm-manifest") { world.tierCounts.count(.upload) }
        guard case .catalog(let version)? = BucketLayout.parse(key)?.entry,
            let partition = partitions.first(where: { $0.owns(key) })
        else { return }
        world.tierCounts.count(.catalog)
        if partition.catalog.map({ $0.version < version }) ?? true { reload(partition) }
    }

    /// Handles a deletion that has removed these objects.
    func deleted(_ keys: [String]) {
        for key in keys where key.hasSuffix(".log") {
            world.tierCounts.count(cataloged.contains(key) ? .deletedSegment : .sweptSegment)
        }
        for partition in partitions where keys.contains(where: partition.owns) {
            guard let catalog = partition.catalog else { continue }
            if keys.contains(catalog.layout.catalogKey(catalog.version)) {
                reload(partition)
            } else {
                checkObjects(of: partition)
            }
        }
    }

    /// Reads the partition's greatest catalog, as a restore would.
    private func reload(_ partition: StoredPartition) {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        let earlier = partition.catalog
        allowSwitching()
        CatalogLoader(
            scheduler.client(), topicID: partition.topicID, partition: partition.key.partition
        ).newest(known: earlier) { [self] result in
            switch result {
            case .success(let catalog): partition.catalog = catalog
            case .failure(let error): world.violation("\(partition.key): \(error)")
            }
        }
        store.memory.drain(scheduler)
        if let catalog = partition.catalog {
            world.trace.log(world.scheduler.now, "\(partition.key): \(catalog.summary)")
            cataloged.formUnion(catalog.segments.map(\.logKey))
            let newest = catalog.abandoned.map(\.sinceMs).max()
            if let newest, earlier?.abandoned.contains(where: { $0.sinceMs == newest }) != true {
                world.tierCounts.count(.cut)
            }
            if !world.history.mayBeDeleted(
                before: catalog.logStartOffset.rawValue, of: partition.key)
            {
                world.violation(
                    "\(partition.key): the catalog starts at \(catalog.logStartOffset), which "
                        + "loses records")
            }
        }
        checkObjects(of: partition)
        if partition.topic == .keyed { checkRestore(of: partition) }
        for replica in partition.replicas { checkCoverage(of: replica, partition) }
    }

    /// Returns the offset below which the partition's records may be missing from the store.
    func floor(of partition: StoredPartition) -> Int64 {
        let start = partition.catalog?.logStartOffset.rawValue ?? 0
        guard partition.topic == .switched else { return start }
        return max(start, world.history.deletionLimit(of: partition.key))
    }

    /// Checks that the objects of the greatest catalog exist.
    private func checkObjects(of partition: StoredPartition) {
        let floor = floor(of: partition)
        let segments = (partition.catalog?.segments ?? []).lazy
            .filter { $0.used.upperBound.rawValue > floor }
        let objects = store.memory.objects
        guard let key = segments.flatMap(\.objectKeys).first(where: { objects[$0] == nil }) else {
            return
        }
        world.violation("\(partition.key): the catalog names \(key), which does not exist")
    }

    /// Checks that the copy of the compacted topic has the last values as of its end offset.
    private func checkRestore(of partition: StoredPartition) {
        guard let end = partition.catalog?.endOffset.rawValue else { return }
        var expected: [[UInt8]: UInt32] = [:]
        for (offset, write) in world.history.keyedWrites.prefix(Int(end)).enumerated() {
            expected[[write.key]] = write.isTombstone ? nil : UInt32(offset)
        }
        let found = DecodedBatch.lastValues(of: partition.storedBatches(in: store.memory))
            .compactMapValues { RecordID($0)?.number }
        guard let key = (0..<KeyedWorkload.keys).first(where: { found[[$0]] != expected[[$0]] })
        else { return }
        let texts = [found, expected].map { $0[[key]].map { "offset \($0)" } ?? "no value" }
        world.violation(
            "\(partition.key): the copy up to offset \(end) restores key \(key) to \(texts[0]) "
                + "instead of \(texts[1])")
    }

    // MARK: Replicas

    private func look(at partition: StoredPartition) {
        let replicas = partition.replicas
        for node in world.nodes {
            let key = ReplicaKey(
                topicID: partition.topicID, partition: partition.key.partition, node: node.id)
            if let replica = replicas.first(where: { $0.node == node.id }) {
                compare(replica, to: previous.updateValue(replica, forKey: key), partition)
                checkCoverage(of: replica, partition)
            } else if previous[key] != nil, !node.holdsReplica(of: partition.key) {
                previous[key] = nil
            }
        }
        if partition.topic == .log { checkProducers(of: replicas, partition) }
    }

    private func compare(
        _ replica: ReplicaState, to earlier: ReplicaState?, _ partition: StoredPartition
    ) {
        if world.trace.print != nil, replica.description != earlier?.description {
            world.trace.log(world.scheduler.now, "\(partition.key): \(replica)")
        }
        if partition.topic != .mirror, replica.localStart > max(replica.start, earlier?.end ?? 0) {
            world.tierCounts.count(.rebuiltFollower)
        }
        if !world.history.mayBeDeleted(before: replica.start, of: partition.key) {
            world.violation(
                "\(partition.key): the log on node \(replica.node) starts at \(replica.start), "
                    + "which loses records")
        }
        guard let earlier, earlier.generation == replica.generation, replica.leaderEpoch != nil,
            earlier.leaderEpoch == replica.leaderEpoch, replica.start < earlier.start
        else { return }
        world.violation(
            "\(partition.key): the leader's log start offset falls from \(earlier.start) to "
                + "\(replica.start)")
    }

    /// Checks that the catalog has the records that a replica has deleted or may delete. After an
    /// unclean election, that holds only once the replica has truncated its log.
    private func checkCoverage(of replica: ReplicaState, _ partition: StoredPartition) {
        guard partition.uncleanEpochs.isEmpty, !partition.isCompacted, partition.topic != .mirror
        else { return }
        let from = max(replica.start, floor(of: partition))
        let end = max(replica.localStart, replica.uploadedEnd)
        let catalog = partition.catalog
        guard from < end,
            catalog?.segmentIndex(of: Offset(from)) == nil
                || catalog?.segmentIndex(of: Offset(end - 1)) == nil
        else { return }
        world.violation(
            "\(partition.key): node \(replica.node) relies on the store for the offsets "
                + "\(from)..<\(end), which the greatest catalog does not cover")
    }

    /// Checks that a follower with the leader's log has the leader's producer state, however it was
    /// built. A replica that restarts after deleted records never learns of their producers.
    private func checkProducers(of replicas: [ReplicaState], _ partition: StoredPartition) {
        guard world.history.deletionLimit(of: partition.key) == 0,
            let leader = replicas.first(where: { $0.leaderEpoch == partition.image.leaderEpoch })
        else { return }
        for replica in replicas
        where replica.node != leader.node && replica.end == leader.end
            && replica.highWatermark == leader.end && replica.sequences != leader.sequences
        {
            let texts = [replica, leader].map { "\($0.sequences.sorted { $0.key < $1.key })" }
            world.violation(
                "\(partition.key): the producers' sequences are \(texts[0]) on node "
                    + "\(replica.node), and \(texts[1]) on the leader")
        }
    }
}

extension SimulatedNode {
    /// Returns whether a log directory has a replica of the partition.
    fileprivate func holdsReplica(of key: PartitionKey) -> Bool {
        NodeProcess.directories(world.options.changes.directories).contains {
            holds("\($0)/\(key)")
        }
    }
}
