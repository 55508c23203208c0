import KafkaWire
import RemoteLog

/// The plan of a restore, with its entry in the store.
package struct StoredPlan {
    package let plan: ClusterBackup
    package let entry: ClusterObjects.Backup

    private static let parallelRequests = 32

    package var owner: OwnerToken { entry.owner }

    /// Reads the plan of the store's newest owner; `nil` if no restore created that owner.
    package static func newest(in objects: ClusterObjects, _ store: some SynchronousStore) throws
        -> StoredPlan?
    {
        guard let owner = objects.newestOwner,
            let entry = objects.backups.first(where: { $0.owner == owner && $0.isPlan })
        else { return nil }
        return StoredPlan(plan: try store.run { $0.load(entry, then: $1) }, entry: entry)
    }

    /// Returns whether the restored cluster has written a backup or claimed a partition.
    package func hasStarted(_ objects: ClusterObjects, _ store: some SynchronousStore) throws
        -> Bool
    {
        if objects.backups.contains(where: { $0.owner == owner && !$0.isPlan }) { return true }
        let fence = WriterID.restore(generation: owner.generation)
        return try store.run { $0.list(BucketLayout.partitionsPrefix, then: $1) }.contains {
            guard let writer = BucketLayout.parse($0.key)?.entry.writer else { return false }
            return writer.generation == owner.generation && writer > fence
        }
    }

    /// Claims the partitions, so that a surviving leader of the lost cluster can no longer confirm
    /// a catalog, and therefore deletes nothing that a later reading of the catalogs names.
    func fence(_ survey: StoreSurvey, _ store: some SynchronousStore) throws {
        let writer = WriterID.restore(generation: owner.generation)
        let claims = plan.topics.flatMap { topic in
            // The offset makes the claim useless as evidence of a deletion.
            let bytes = Claim(topic: topic.name, topicID: topic.id, metadataOffset: Offset(.max))
                .bytes
            return (survey.topics[topic.id]?.partitions.keys.sorted() ?? []).map {
                (key: BucketLayout(topicID: topic.id, partition: $0).claimKey(writer), bytes: bytes)
            }
        }
        try Self.put(claims, store)
    }

    /// Writes the catalogs that this restore has built as `version`.
    func writeCatalogs(
        _ survey: StoreSurvey, _ version: CatalogVersion, _ store: some SynchronousStore
    ) throws {
        let all = plan.topics.compactMap { survey.topics[$0.id] }.flatMap(\.partitions.values)
        let built = all.compactMap(\.catalog).filter { $0.version == version }
        let encodings = built.map { CatalogEncoding($0) }
        try Self.put(encodings.flatMap(\.newPages), store)
        try Self.put(encodings.map { (key: $0.key, bytes: $0.bytes) }, store)
    }

    /// Writes objects in parallel.
    package static func put(
        _ objects: [(key: String, bytes: [UInt8])], _ store: some SynchronousStore
    ) throws {
        try store.run { client, done in
            inParallel(
                objects, limit: parallelRequests,
                { client.put($0.key, [.bytes($0.bytes)], then: $1) }, then: done)
        }
    }

    /// Writes the plan, and then the owner object that makes it current.
    ///
    /// - Parameter deleted: The topics whose objects the restored cluster must remove.
    func publish(deleted: [KafkaUUID], _ store: some SynchronousStore) throws {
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
    ///
    /// - Parameter quorum: Identifies the metadata quorum that the node starts, if it starts one.
    package func markRestored(_ node: Int32, quorum: KafkaUUID?, _ store: some SynchronousStore)
        throws
    {
        let quorumKeys = quorum.map { [ClusterObjects.quorumKey($0, by: owner)] } ?? []
        try Self.put(quorumKeys.map { (key: $0, bytes: ClusterObjects.marker) }, store)
        // Of two concurrent runs that start different quorums, at least one sees the other.
        let objects = try store.run { $0.listCluster(then: $1) }
        let rivals = objects.owners.filter { $0 != owner && $0.generation == owner.generation }
        guard objects.isOwned(by: owner), rivals.allSatisfy({ objects.restoredKeys(by: $0) == [] })
        else { throw Self.superseded }
        if let quorum, objects.hasQuorum(otherThan: quorum, by: owner) { throw secondQuorum }
        let key = ClusterObjects.restoredKey(node, by: owner)
        try Self.put([(key: key, bytes: ClusterObjects.marker)], store)
    }

    /// The error for a node that would start a second cluster with the same owner token. Each of
    /// the two would delete the other's objects.
    package var secondQuorum: RestoreError {
        RestoreError(
            "The restore of cluster \(plan.clusterID) has already created another metadata quorum.",
            remedy: "Pass the same --initial-controllers on all controllers, or --standalone on "
                + "one and --no-initial-controllers on the others. To start again, pass "
                + "--new-plan.")
    }

    private static let superseded = RestoreError(
        "Another restore has started at the same time.",
        remedy: "Repeat the command, which then uses the plan of that restore.")
}
