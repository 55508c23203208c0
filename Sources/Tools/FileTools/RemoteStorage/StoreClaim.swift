import LogStorage
import MetadataQuorum
import PosixFiles
import RemoteLog
import ToolSupport

/// `martlet remote-storage claim`.
enum StoreClaim {
    /// Makes the node's cluster the owner of a store that has none, or undoes the restores that
    /// have taken the store away from it.
    static func run(_ store: NodeStore, _ console: Console) throws {
        let (directory, fileSystem) = (store.node.metadataDirectory, PosixFileSystem())
        var stored: OwnerConfig?
        try StoredRecords.forEach(in: directory, fileSystem) { stored = OwnerConfig($0) ?? stored }
        guard let config = stored, !config.isPending,
            let clusterID = try MetaProperties.read(from: directory, in: fileSystem)?.clusterID
        else {
            throw Failure(
                "The metadata in \(directory) has never had a remote store.",
                remedy: "Start the cluster, which then claims an empty store by itself.")
        }
        let token = config.token
        let objects = try store.run { $0.listCluster(then: $1) }
        if objects.owners.isEmpty {
            try store.run { $0.put(StoreOwner(token: token, clusterID: clusterID), then: $1) }
        } else if objects.owners.contains(token) {
            if try undoRestores(after: token, objects, store) {
                console.print("Undid a restore. Empty the log directories that it has written.")
            }
        } else {
            let conflict = try store.run {
                $0.conflict(in: objects, clusterID: clusterID, token: nil, then: $1)
            }
            throw Failure("Cannot claim the store: \(conflict.message(store.location)).")
        }
        console.print("The remote store \(store.location) belongs to cluster \(clusterID).")
    }

    /// Deletes the objects of later generations, and returns whether there were any. Until its
    /// cluster starts, a restore has only added objects to the store.
    static func undoRestores(
        after token: OwnerToken, _ objects: ClusterObjects, _ store: NodeStore
    ) throws -> Bool {
        let generation = token.generation
        var keys: [String] = []
        let backups = objects.backups.filter { $0.owner.generation > generation }
        var hasStarted = backups.contains { !$0.isPlan }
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
                remedy: "Copy the records that only this cluster has to the restored one.")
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
