import BrokerCore
import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Inspects the nodes' internal state. Their views of each other must be consistent at all times,
/// and their replicas must be identical after healing.
final class ClusterChecker {
    private struct EpochKey: Hashable {
        let topic: KafkaUUID
        let partition: Int32
        let epoch: Int32
    }
    private struct ReplicaKey: Hashable {
        let topic: KafkaUUID
        let partition: Int32
    }

    unowned var world: SimulatedWorld!
    /// The image at each recent offset, from the first node that published it.
    private var images: [Int64: (node: Int32, image: MetadataImage)] = [:]
    /// The newest image that any node ever had.
    private var newest: (offset: Int64, image: MetadataImage) = (-1, .empty)
    /// The topics of the newest image, sorted by name.
    private var topics: [TopicImage] = []
    private var leaders: [EpochKey: Int32] = [:]
    /// The highest high watermark that a leader ever had.
    private var highWatermarks: [ReplicaKey: Offset] = [:]
    private var lastChecked = Int64.min
    private var wasConverged = false

    /// The number of images kept for comparison.
    private static let imagesKept: Int64 = 500
    /// The interval between cluster checks, in ms.
    private static let intervalMs: Int64 = 200

    func start() {
        guard world.nodes.count > 1 else { return }
        world.scheduler.after(Self.intervalMs * 1_000_000) { [self] in
            look()
            start()
        }
    }

    /// The newest metadata that any node ever had; empty in a world of one node.
    var image: MetadataImage { newest.image }

    /// Returns the partitions of these topics in the newest image, in order.
    func partitions(of topics: [String]) -> [(key: PartitionKey, partition: PartitionImage)] {
        topics.flatMap { name in
            (image.topics[name]?.partitions ?? []).map {
                (PartitionKey(topic: name, partition: $0.id), $0)
            }
        }
    }

    /// Returns the offset that a reader must reach to have all committed records, based on the high
    /// watermarks of the partition's leaders and on the offsets that clients received.
    ///
    /// A new leader's high watermark may start lower and catches up once its followers have
    /// fetched, so a reader that stops at the high watermark may not have read everything.
    func committed(_ key: PartitionKey) -> Int64 {
        guard let topic = image.topics[key.topic] else { return 0 }
        let known = highWatermarks[ReplicaKey(topic: topic.id, partition: key.partition)] ?? .zero
        // The samples miss the previous leader's last commits, which the new leader's log contains.
        let current = leader(of: key).flatMap { replica($0, topic, key.partition) }?.locked {
            $0.isEndUnknown ? $0.log.logEndOffset : $0.highWatermark
        }
        return max(known.rawValue, current?.rawValue ?? 0, world.history.end(of: key))
    }

    /// Returns the partition's leader according to the newest metadata on any node.
    func leader(of key: PartitionKey) -> Int32? {
        newest.image.topics[key.topic]?[key.partition]?.leader
    }

    // MARK: Runtime checks

    /// Checks an image of the committed metadata that a node has published.
    func published(_ view: BrokerView, by node: Int32) {
        guard world.nodes.count > 1 else { return }
        let offset = view.imageOffset.rawValue
        if let known = images[offset] {
            // This image has already been checked.
            if known.image == view.image { return }
            world.violation(
                "the metadata at offset \(offset) differs between nodes \(known.node) and \(node)")
        } else {
            images[offset] = (node, view.image)
            images[offset - Self.imagesKept] = nil
        }
        let all = view.image.topics.sorted
        if offset > newest.offset {
            logChanges(to: view.image)
            checkFenced(view.image)
            newest = (offset, view.image)
            topics = all
            world.damageChecker?.recordLeaders()
        }
        for topic in all {
            for partition in topic.partitions where partition.leader >= 0 {
                record(partition, of: topic, by: node)
            }
        }
    }

    private func record(_ partition: PartitionImage, of topic: TopicImage, by node: Int32) {
        let key = EpochKey(
            topic: topic.id, partition: partition.id, epoch: partition.leaderEpoch)
        if let other = leaders[key], other != partition.leader {
            world.violation(
                "\(topic.name)-\(partition.id) is led by \(other) and by \(partition.leader) in "
                    + "epoch \(partition.leaderEpoch)")
        }
        leaders[key] = partition.leader
    }

    /// Checks that no fenced broker is in an ISR (KIP-841), unless it is the last member.
    private func checkFenced(_ image: MetadataImage) {
        let fenced = Set(image.brokers.values.filter(\.isFenced).map(\.id))
        guard !fenced.isEmpty else { return }
        for topic in image.topics.sorted {
            for partition in topic.partitions where partition.isr.count > 1 {
                guard let id = partition.isr.first(where: fenced.contains) else { continue }
                world.violation(
                    "\(topic.name)-\(partition.id): broker \(id) is fenced but still in the ISR")
            }
        }
    }

    /// Traces the leader and replica state of each partition that has changed.
    private func logChanges(to image: MetadataImage) {
        guard world.trace.print != nil else { return }
        for topic in image.topics.sorted {
            let before = newest.image.topics[topic.id]
            for partition in topic.partitions where before?[partition.id] != partition {
                world.trace.log(
                    world.scheduler.now,
                    "\(topic.name)-\(partition.id): leader \(partition.leader) in epoch "
                        + "\(partition.leaderEpoch), in sync \(partition.isr) of "
                        + "\(partition.replicas), eligible \(partition.eligibleLeaderReplicas), "
                        + "last known \(partition.lastKnownELR)")
            }
        }
    }

    private func look() {
        // `LinkSite` checks the logs, which a link may cut on command.
        guard world.options.links == nil else { return }
        for topic in topics {
            for partition in topic.partitions { look(at: partition, of: topic) }
        }
    }

    /// Checks that every ISR member has all records that any leader has committed, and that the log
    /// start offset advances only if records were deleted.
    private func look(at partition: PartitionImage, of topic: TopicImage) {
        let key = ReplicaKey(topic: topic.id, partition: partition.id)
        for id in partition.replicas {
            guard let replica = replica(id, topic, partition.id) else { continue }
            let start = replica.locked { $0.log.logStartOffset.rawValue }
            checkStart(start, of: partition, of: topic, on: id)
            replica.locked {
                guard $0.leaderEpoch != nil else { return }
                highWatermarks[key] = max(highWatermarks[key] ?? .zero, $0.highWatermark)
            }
        }
        // An unclean election may lose committed records. A read-only partition's records are all
        // in the store, and a new leader serves them up to its own end.
        guard let committed = highWatermarks[key], topic.name != TierPlan.Topic.unclean.rawValue,
            world.history.sources[topic.name] == nil,
            world.damageChecker?.mayHaveDiverged(topic.name) != true
        else { return }
        for id in partition.isr where !world.isDamaged(id) {
            guard let replica = replica(id, topic, partition.id) else { continue }
            replica.locked {
                guard $0.currentEpoch != nil, $0.log.logEndOffset < committed else { return }
                world.violation(
                    "\(topic.name)-\(partition.id): node \(id) is in the ISR with log end offset "
                        + "\($0.log.logEndOffset), below the committed offset \(committed)")
            }
        }
    }

    private func checkStart(
        _ start: Int64, of partition: PartitionImage, of topic: TopicImage, on node: Int32
    ) {
        let key = PartitionKey(topic: topic.name, partition: partition.id)
        if let damage = world.damageChecker { return damage.checkStart(start, of: key, on: node) }
        if let healing = world.healingChecker { return healing.checkStart(start, on: node) }
        guard start > 0, !world.history.mayBeDeleted(before: start, of: key) else { return }
        world.violation(
            "\(key): the log on node \(node) starts at \(start), but no client deleted records")
    }

    /// Returns a node's replica; `nil` unless its process has one.
    func replica(of key: PartitionKey, on node: Int32) -> PartitionCell? {
        image.topics[key.topic].flatMap { replica(node, $0, key.partition) }
    }

    private func replica(
        _ node: Int32, _ topic: TopicImage, _ partition: Int32
    ) -> PartitionCell? {
        world.node(node)?.process?.view.topic(id: topic.id, name: topic.name, version: 13)?[
            partition]
    }

    // MARK: Final checks

    /// Whether the cluster has recovered: all nodes have the newest metadata, each partition has a
    /// leader and all of its replicas in sync.
    var isConverged: Bool {
        guard world.nodes.count > 1 else { return true }
        // Reuse the last result within the check interval, because checking convergence is too
        // expensive to do for every event.
        guard world.scheduler.now >= lastChecked + Self.intervalMs * 1_000_000 else {
            return wasConverged
        }
        lastChecked = world.scheduler.now
        wasConverged = obstacle == nil
        return wasConverged
    }

    /// Whether each partition has more than one replica.
    var hasSpareReplicas: Bool {
        topics.allSatisfy { $0.partitions.allSatisfy { $0.replicas.count > 1 } }
    }

    /// Why the cluster has not recovered; `nil` once it has.
    var obstacle: String? {
        guard world.nodes.count > 1 else { return nil }
        for node in world.nodes
        where !world.isDamaged(node.id) && !world.absentNodes.contains(node.id) {
            guard let process = node.process else { return "\(node.name) is down" }
            // The metadata may still show the registration of its previous process.
            if world.options.topology.brokers.contains(node.id), !process.serves {
                return "\(node.name) does not serve clients"
            }
            let known = process.controller.committedEnd.rawValue - 1
            if known < newest.offset {
                return "\(node.name) has metadata up to offset \(known), but the newest is "
                    + "\(newest.offset)"
            }
        }
        for id in world.presentBrokers
        where newest.image.brokers[id]?.isActive != true && !world.isDamaged(id) {
            return "broker \(id) is fenced or not registered"
        }
        for topic in topics {
            for partition in topic.partitions {
                if let reason = obstacle(partition, of: topic) {
                    return "\(topic.name)-\(partition.id): \(reason)"
                }
            }
        }
        return nil
    }

    /// Returns the replicas that must be in sync after healing. Nothing repairs a damaged replica,
    /// and the others cannot catch up while it leads or while an election waits for it.
    private func recoverable(_ partition: PartitionImage) -> [Int32] {
        let sources =
            partition.leader >= 0
            ? [partition.leader]
            : partition.isr + partition.eligibleLeaderReplicas + partition.lastKnownELR
        let replicas = sources.contains(where: world.isDamaged) ? partition.isr : partition.replicas
        return replicas.filter { !world.isDamaged($0) }
    }

    private func obstacle(_ partition: PartitionImage, of topic: TopicImage) -> String? {
        let replicas = recoverable(partition)
        if replicas.isEmpty { return nil }
        if partition.leader < 0 || !replicas.allSatisfy(partition.isr.contains) {
            return "leader \(partition.leader), in sync \(partition.isr) of "
                + "\(partition.replicas)"
        }
        let missing = replicas.filter { id in
            replica(id, topic, partition.id)?.locked { $0.currentEpoch } == nil
        }
        return missing.isEmpty ? nil : "not served by \(missing)"
    }

    /// Compares the replicas of each partition, up to the high watermark.
    func compareReplicas(except excluded: Set<Int32> = []) {
        guard world.nodes.count > 1 else { return }
        for topic in topics {
            for partition in topic.partitions where !world.isDamaged(partition.leader) {
                let nodes = recoverable(partition).filter { !excluded.contains($0) }
                compare(partition.id, of: topic, on: nodes)
            }
        }
    }

    private func compare(_ partition: Int32, of topic: TopicImage, on nodes: [Int32]) {
        let name = "\(topic.name)-\(partition)"
        let cells = nodes.compactMap { replica($0, topic, partition) }
        guard cells.count == nodes.count else {
            return world.violation("\(name): a replica is missing")
        }
        guard let isCompacted = cells.first?.locked({ $0.log.config.compact }) else { return }
        // Compaction may have used records that an unclean election has removed since.
        if isCompacted, world.damageChecker?.mayHaveDiverged(topic.name) == true { return }
        let start = cells.map { $0.locked { $0.log.localStartOffset } }.max() ?? .zero
        let end = cells.map { $0.locked { $0.highWatermark } }.max() ?? .zero
        let logs = cells.map { $0.locked { Self.bytes($0.log, start, end) } }
        for (node, log) in zip(nodes, logs).dropFirst() {
            let difference =
                isCompacted
                ? CompactedContents(logs[0]).difference(from: CompactedContents(log))
                : log == logs[0] ? nil : "\(logs[0]?.count ?? -1), \(log?.count ?? -1) bytes"
            guard let difference else { continue }
            world.violation(
                "\(name): nodes \(nodes[0]) and \(node) differ below offset \(end): \(difference)")
        }
    }

    /// Returns the bytes of all batches between two offsets, or `nil` if they cannot be read.
    static func bytes(_ log: PartitionLog, _ start: Offset, _ end: Offset) -> [UInt8]? {
        var bytes: [UInt8] = []
        var position = start
        do {
            while position < end {
                let read = try log.read(
                    from: position, maxBytes: 1 << 20, upTo: end, atLeastOneBatch: true)
                guard let slice = read.slice, read.nextOffset > position else {
                    // Compaction may have removed all batches up to `end`.
                    return log.config.compact && end <= log.logEndOffset ? bytes : nil
                }
                bytes += try slice.bytes()
                position = read.nextOffset
            }
            return bytes
        } catch {
            return nil
        }
    }
}
