import BrokerCore
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaTLS
import KafkaWire
import LogStorage
import MetadataQuorum
import PosixFiles
import RemoteLog
import TieredStorage
import ToolSupport

/// `martlet remote-storage claim`.
enum StoreClaim {
    static let rollbackOption = "--after-rollback"

    /// Makes the node's cluster the owner of a store that has none, or undoes the restores that
    /// have taken the store away from it. It also accepts a controller's files after a move.
    static func run(_ store: NodeStore, _ options: ParsedOptions, _ console: Console) throws {
        let directory = store.node.metadataDirectory
        let fileSystem = PosixFileSystem()
        var records: [MetadataRecord] = []
        try StoredRecords.forEach(in: directory, fileSystem, isAlone: true) { records.append($0) }
        var image = MetadataImage.empty
        try image.replay(records)
        let configs = image.configs[.allBrokers]
        guard let config = configs[OwnerConfig.key].flatMap({ OwnerConfig($0) }), !config.isPending,
            let clusterID = try MetaProperties.read(from: directory, in: fileSystem)?.clusterID
        else {
            throw Failure(
                "The metadata in \(directory) has never had a remote store.",
                remedy: "Start the cluster, which then claims an empty store by itself.")
        }
        let token = config.token
        let objects = try store.run { $0.listCluster(then: $1) }
        if options.has(rollbackOption), objects.owners.contains(token) {
            let history = HistoryConfig.stored(configs[HistoryConfig.key], of: token)
            try takeOver(objects, as: history, from: token, clusterID: clusterID, store)
            console.print("Each partition's leader sets the records of the other history aside.")
        } else if objects.owners.isEmpty, !options.has(rollbackOption) {
            let count = try acceptLoss(of: image, generation: token.generation, store)
            console.print(
                "Accepted the loss of the remote records of "
                    + "\(Formatting.count(count, "partition"))."
            )
            try store.run { $0.put(StoreOwner(token: token, clusterID: clusterID), then: $1) }
        } else if objects.owners.contains(token) {
            if try undoRestores(after: token, objects, store) {
                // A claim after a rollback writes neither a plan nor directories.
                let wasRestore = objects.backups.contains { $0.owner.generation > token.generation }
                console.print(
                    wasRestore
                        ? "Undid a restore. Empty the log directories that it has written."
                        : "Undid an unfinished restore or a claim with \(rollbackOption).")
            }
        } else {
            let conflict = try store.run {
                $0.conflict(in: objects, clusterID: clusterID, token: nil, then: $1)
            }
            throw Failure("Cannot claim the store: \(conflict.message(store.location)).")
        }
        if store.node.isController, let stamp = FileStamp(directory + "/meta.properties") {
            // The node adds its addresses when it next checks the store.
            let site = SiteMarker(node: store.node.nodeID, files: stamp.inode, addresses: [])
            try store.run { $0.claim(site, of: token, in: objects, then: $1) }
        }
        // The active controller responds with a mark, without which the store is incomplete.
        try StoredPlan.put(
            [(key: ClusterObjects.claimProbeKey, bytes: ClusterObjects.marker)], store)
        console.print("The remote store \(store.location) belongs to cluster \(clusterID).")
    }

    /// Writes the owner object that the active controller of `history` adopts (ADR 52).
    private static func takeOver(
        _ objects: ClusterObjects, as history: HistoryConfig, from token: OwnerToken,
        clusterID: String, _ store: NodeStore
    ) throws {
        guard history.pendingTakeover(in: objects, from: token) == nil else { return }
        for later in objects.owners where later.generation > token.generation {
            let owner = try store.run { $0.loadOwner(later, then: $1) }
            let conflict = OwnershipConflict(clusterID: clusterID, token: token, owner: owner)
            guard conflict == .ahead else {
                throw Failure("Cannot claim the store: \(conflict.message(store.location)).")
            }
        }
        guard let next = history.takeover(of: objects) else {
            throw Failure("The remote store \(store.location) has reached its last generation.")
        }
        try store.run { $0.put(StoreOwner(token: next, clusterID: clusterID), then: $1) }
    }

    /// Writes a catalog that accepts the loss for each uploaded partition that has neither a
    /// catalog nor a segment in the store. Returns their number.
    private static func acceptLoss(
        of image: MetadataImage, generation: Int32, _ store: NodeStore
    ) throws -> Int {
        let withSegments = try store.run { $0.listTopics(then: $1) }.names
        var cataloged: Set<BucketLayout> = []
        for object in try store.run({ $0.list(BucketLayout.partitionsPrefix, then: $1) }) {
            guard let (layout, entry) = BucketLayout.parse(object.key), case .catalog = entry else {
                continue
            }
            cataloged.insert(layout)
        }
        var catalogs: [(key: String, bytes: [UInt8])] = []
        for topic in image.topics.sorted where withSegments[topic.id] == nil {
            let isTiered =
                image.configs[.topic(topic.name)].flagIfSet(.remoteStorageEnable) == true
            guard isTiered || TopicName.backedUp.contains(topic.name) else { continue }
            for partition in topic.partitions {
                let layout = BucketLayout(topicID: topic.id, partition: partition.id)
                guard !cataloged.contains(layout) else { continue }
                let encoding = CatalogEncoding(
                    .acceptingLoss(topic: topic.name, layout, generation: generation))
                catalogs.append((encoding.key, encoding.bytes))
            }
        }
        try StoredPlan.put(catalogs, store)
        return catalogs.count
    }

    /// Deletes the objects of later generations, and returns whether there were any. Until its
    /// cluster starts, a restore has only added objects to the store.
    static func undoRestores(
        after token: OwnerToken, _ objects: ClusterObjects, _ store: NodeStore
    ) throws -> Bool {
        let generation = token.generation
        var keys: [String] = []
        let backups = objects.backups.filter { $0.owner.generation > generation }
        var hasStarted =
            backups.contains { !$0.isPlan }
            || objects.marks.contains { $0.owner.generation > generation }
        for object in try store.run({ $0.list(BucketLayout.partitionsPrefix, then: $1) }) {
            guard let writer = BucketLayout.parse(object.key)?.entry.writer,
                writer.generation > generation
            else { continue }
            keys.append(object.key)
            if writer != .restore(generation: writer.generation) { hasStarted = true }
        }
        guard !hasStarted else {
            throw Failure(
                "A cluster was restored from \(store.location) and has written to it since.",
                remedy: "To read the records that only this cluster has, set "
                    + "martlet.remote.storage to a new, empty location on its nodes, run this "
                    + "command again, and start them where its former clients cannot reach them.")
        }
        let owners = objects.owners.filter { $0.generation > generation }
        keys += backups.map(\.key) + owners.flatMap { objects.restoredKeys(by: $0) }
        keys += objects.deletions.filter { $0.generation > generation }.map(\.key)
        // The owners go first, so that no restored node can start while the fences are removed.
        for batch in [owners.map { ClusterObjects.key(of: $0) }, keys] where !batch.isEmpty {
            try store.run { $0.delete(batch, then: $1) }
        }
        return !keys.isEmpty || !owners.isEmpty
    }
}
