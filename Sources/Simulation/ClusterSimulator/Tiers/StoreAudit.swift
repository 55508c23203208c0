import ClusterController
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog

/// The checks of the store after the faults have healed.
extension TierChecker {
    /// The work that tiered storage has yet to do; `nil` once everything is uploaded, local and
    /// total retention have happened, and no orphaned object remains.
    var obstacle: String? {
        if store.pendingChanges > 0 { return "a change of the store is in flight" }
        for partition in partitions where partition.topic != .mirror {
            if let text = obstacle(of: partition) { return "\(partition.key): \(text)" }
        }
        return orphan
    }

    private func obstacle(of partition: StoredPartition) -> String? {
        let replicas = partition.replicas
        guard let leader = replicas.first(where: { $0.leaderEpoch == partition.image.leaderEpoch })
        else { return "no replica leads" }
        let catalog = partition.catalog
        guard let tiering = leader.tiering else {
            if partition.topic != .switched { return "the leader's log is not tiered" }
            if catalog?.segments.isEmpty == false { return "tiering is off, but segments remain" }
            return replicas.first { $0.start < $0.localStart }.map { "tiering is off, but \($0)" }
        }
        let uploaded = max(leader.start, catalog?.endOffset.rawValue ?? 0)
        if uploaded > leader.end { return "the catalog ends at \(uploaded), but \(leader)" }
        if let first = catalog?.segments.first, first.used.upperBound.rawValue <= leader.start {
            return "the catalog still has \(first.key), but \(leader)"
        }
        if let start = catalog?.logStartOffset.rawValue, start > leader.start {
            return "the catalog starts at \(start), but \(leader)"
        }
        guard !tiering.isCopyDisabled else { return nil }
        if uploaded < leader.end { return "only offsets below \(uploaded) are uploaded: \(leader)" }
        guard !partition.isCompacted else { return nil }
        // Retention deletes only whole segments.
        let maximum = (plan.localBytes ?? 0) + plan.segmentBytes
        if let replica = replicas.first(where: { $0.localBytes > maximum }) {
            return "\(replica.localBytes) bytes remain on local disk: \(replica)"
        }
        guard partition.topic == .expiring else { return nil }
        let size = catalog?.segments.reduce(0) { $0 + $1.estimatedSize(of: $1.used) } ?? 0
        let limit = plan.retentionBytes.map { $0 + 2 * plan.segmentBytes } ?? 0
        return size > limit ? "\(size) bytes remain in the store" : nil
    }

    /// Describes an object that nothing refers to, or returns `nil` if there is none.
    private var orphan: String? {
        var keys = Set(store.memory.objects.keys)
        for catalog in partitions.compactMap(\.catalog) { keys.subtract(catalog.referencedKeys) }
        // A partition keeps the claim of its latest writer.
        for partition in partitions {
            let claims = keys.filter { partition.owns($0) && Self.isClaim($0) }
            if let latest = claims.max() { keys.remove(latest) }
            keys.subtract(lostSegmentKeys(of: partition, among: keys))
        }
        keys = keys.filter { !$0.hasPrefix(BucketLayout.clusterPrefix) }
        guard let key = keys.min() else { return nil }
        let owner = allPartitions.first { $0.owns(key) }
        return "\(owner?.key.description ?? "no partition")"
            + "\(owner?.isDeleted == true ? " (deleted)" : ""): \(keys.count) objects are "
            + "orphaned, such as \(key)"
    }

    /// Returns the objects of the complete segments whose last record an unclean election has
    /// removed from the log. They stay until the log start offset passes them.
    private func lostSegmentKeys(of partition: StoredPartition, among keys: Set<String>) -> [String]
    {
        guard !partition.uncleanEpochs.isEmpty,
            let leader = partition.replicas.first(where: { $0.leaderEpoch != nil }),
            leader.tiering != nil
        else { return [] }
        return keys.sorted().flatMap { key -> [String] in
            guard partition.owns(key), key.hasSuffix(".rsm-manifest"),
                let name = BucketLayout.segmentKey(ofObject: key),
                let bytes = store.memory.objects[key],
                let manifest = try? SegmentManifest(parsing: bytes, segmentKey: name),
                keys.isSuperset(of: manifest.segment.objectKeys),
                manifest.segment.offsets.lowerBound.rawValue >= leader.start
            else { return [] }
            let end = manifest.segment.offsets.upperBound
            let epoch = leader.epochs.last { $0.startOffset < end }?.epoch
            let isInLog = end.rawValue <= leader.end && epoch == manifest.epochs.last?.epoch
            return isInLog ? [] : manifest.segment.objectKeys
        }
    }

    private static func isClaim(_ key: String) -> Bool {
        if case .claim? = BucketLayout.parse(key)?.entry { true } else { false }
    }

    /// Compares the records in the store with the replicas and with all that clients have seen.
    func auditStore() {
        for partition in partitions where partition.topic != .mirror {
            let replicas = partition.replicas
            guard let leader = replicas.first(where: { $0.leaderEpoch != nil }) else { continue }
            let stored = partition.storedBatches(in: store.memory)
            if partition.isCompacted {
                let values = leader.localBatches.map(DecodedBatch.lastValues)
                if values != DecodedBatch.lastValues(of: stored) {
                    world.violation(
                        "\(partition.key): the store's last values are not the leader's")
                }
            } else {
                audit(stored, of: partition, leader: leader, replicas)
            }
        }
    }

    private func audit(
        _ stored: [DecodedBatch], of partition: StoredPartition, leader: ReplicaState,
        _ replicas: [ReplicaState]
    ) {
        var next = leader.start
        for batch in stored where batch.header.nextOffset.rawValue > leader.start {
            let base = batch.header.baseOffset.rawValue
            if base > next || (base < next && next > leader.start) {
                world.violation("\(partition.key): in the store, \(base) follows \(next - 1)")
            }
            next = batch.header.nextOffset.rawValue
            partition.check(batch, in: "the store", against: replicas)
        }
        for replica in replicas {
            let source = "the local log of node \(replica.node)"
            if replica.localStart > max(next, replica.start, floor(of: partition)) {
                world.violation("\(partition.key): the store ends at \(next), but \(replica)")
            }
            guard let batches = replica.localBatches else {
                return world.violation("\(partition.key): \(source) cannot be read")
            }
            for batch in batches { partition.check(batch, in: source, against: [leader]) }
        }
    }
}
