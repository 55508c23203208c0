import KafkaWire
import RemoteLog
import ToolSupport

/// The plan of a restore, with its entry in the store.
struct StoredPlan {
    let plan: ClusterBackup
    let entry: ClusterObjects.Backup

    private static let parallelRequests = 32

    var owner: OwnerToken { entry.owner }

    /// Reads the plan of the store's newest owner; `nil` if no restore created that owner.
    static func newest(in objects: ClusterObjects, _ store: NodeStore) throws -> StoredPlan? {
        guard let owner = objects.owners.last,
            let entry = objects.backups.first(where: { $0.owner == owner && $0.isPlan })
        else { return nil }
        return StoredPlan(plan: try store.run { $0.load(entry, then: $1) }, entry: entry)
    }

    /// Returns whether the restored cluster has written a backup or claimed a partition.
    func hasStarted(_ objects: ClusterObjects, _ store: NodeStore) throws -> Bool {
        if objects.backups.contains(where: { $0.owner == owner && !$0.isPlan }) { return true }
        let fence = WriterID.restore(generation: owner.generation)
        return try store.run { $0.list(BucketLayout.partitionsPrefix, then: $1) }.contains {
            guard let writer = BucketLayout.parse($0.key)?.entry.writer else { return false }
            return writer.generation == owner.generation && writer > fence
        }
    }

    /// Throws if a partition has only segments of Apache Kafka. Its restored leader would start at
    /// offset 0 and then delete them.
    func checkAdoption(_ survey: StoreSurvey, _ store: NodeStore) throws {
        for topic in plan.topics where topic.isUploaded {
            let prefix = BucketLayout.segmentsPrefix(topic: topic.name, topicID: topic.id)
            guard let stored = survey.topics[topic.id], stored.prefixes.contains(prefix),
                topic.partitions.contains(where: { $0.source == nil })
            else { continue }
            for object in try store.run({ $0.list(prefix, then: $1) }) {
                guard StoreVerification.isKafkas(object.key),
                    let index = StoreVerification.partition(ofSegment: object.key),
                    stored.partitions[index]?.catalog == nil
                else { continue }
                throw RestorePlanner.unusable(
                    topic.name, "Apache Kafka uploaded \(object.key), and no catalog names it")
            }
        }
    }

    /// Claims the partitions, so that a surviving leader of the lost cluster can no longer confirm
    /// a catalog, and therefore deletes nothing that a later reading of the catalogs names.
    func fence(_ survey: StoreSurvey, _ store: NodeStore) throws {
        let writer = WriterID.restore(generation: owner.generation)
        let claims = plan.topics.flatMap { topic in
            // The offset makes the claim useless as evidence of a deletion.
            let bytes = Claim(topic: topic.name, topicID: topic.id, metadataOffset: Offset(.max))
                .bytes
            return (survey.topics[topic.id]?.partitions.keys.sorted() ?? []).map {
                (key: BucketLayout(topicID: topic.id, partition: $0).claimKey(writer), bytes: bytes)
            }
        }
        try store.run { client, done in
            inParallel(
                claims, limit: Self.parallelRequests,
                { client.put($0.key, [.bytes($0.bytes)], then: $1) }, then: done)
        }
    }

    /// Writes the plan, and then the owner object that makes it current.
    ///
    /// - Parameter deleted: The topics whose objects the restored cluster must remove.
    func publish(deleted: [KafkaUUID], _ store: NodeStore) throws {
        for id in deleted {
            try store.run { $0.recordDeletion(of: id, generation: owner.generation, then: $1) }
        }
        try store.run { $0.put(plan, as: entry, then: $1) }
        let object = StoreOwner(token: owner, clusterID: plan.clusterID, brokers: plan.brokers)
        try store.run { $0.put(object, then: $1) }
        // Of two concurrent restores, at least one sees the other.
        let owners = try store.run { $0.listCluster(ClusterObjects.ownerPrefix, then: $1) }.owners
        guard owners.filter({ $0.generation >= owner.generation }) == [owner] else {
            try store.run { $0.delete([ClusterObjects.key(of: owner), entry.key], then: $1) }
            throw Self.superseded
        }
    }

    /// Records that `node` has its replicas. Throws if another restore has replaced the plan.
    func markRestored(_ node: Int32, _ store: NodeStore) throws {
        let objects = try store.run { $0.listCluster(ClusterObjects.ownerPrefix, then: $1) }
        guard objects.isOwned(by: owner) else { throw Self.superseded }
        let key = ClusterObjects.restoredKey(node, by: owner)
        try store.run { $0.put(key, [.bytes(ClusterObjects.marker)], then: $1) }
    }

    private static let superseded = Failure(
        "Another restore has started at the same time.",
        remedy: "Repeat the command, which then uses the plan of that restore.")

    /// Prints where each partition ends, and the items that are not restored.
    func print(_ console: Console) {
        var rows: [[String]] = []
        for topic in plan.topics where topic.isUploaded && !topic.isReadOnly {
            for (index, partition) in topic.partitions.enumerated() {
                let offsets = partition.source?.offsets ?? .zero..<Offset.zero
                rows.append([
                    topic.name, "\(index)", "\(offsets.lowerBound)", "\(offsets.upperBound)",
                    StoreReports.age(partition.source?.maxTimestamp ?? -1),
                    partition.replicas.map { "\($0)" }.joined(separator: ","),
                ])
            }
        }
        console.print(
            "Cluster \(plan.clusterID), generation \(owner.generation): "
                + "\(Formatting.count(plan.topics.count, "topic")) on "
                + "\(Formatting.brokers(plan.brokers)).\n")
        console.write(
            TextColumns.table(["TOPIC", "PARTITION", "START", "END", "AGE", "REPLICAS"], rows))
        console.print("\nNot restored:")
        console.print("- the records from each partition's END on; AGE is that of its last record")
        for item in plan.omitted { console.print("- \(item)") }
        console.print()
        console.flush()
    }
}
