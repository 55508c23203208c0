import KafkaProtocol
import LogStorage
import MetadataQuorum
import RemoteLog

/// The check at startup that a node's store does not belong to another cluster.
///
/// A node's copy of the metadata may be missing or behind, so the check rejects only certain
/// conflicts. `StoreOwnership` finds the others once the node runs.
package enum StoreOwnerCheck {
    /// Compares the node's directories with the store, and changes neither.
    ///
    /// - Parameter then: Receives the reason that the node must not start, or `nil`.
    package static func run(
        _ options: some StartingNode, _ fileSystem: any FileSystem, location: String,
        client: StoreClient, then: @escaping StoreClient.Then<String?>
    ) {
        let clusterID = MetaPropertiesEnsemble.load(
            directories: options.logDirectories, metadataDirectory: options.metadataDirectory,
            from: fileSystem
        ).clusterID
        let config: OwnerConfig?
        do throws(QuorumError) {
            config = try storedConfig(
                in: options.metadataDirectory, fileSystem, isAlone: options.isAlone)
        } catch {
            // The start of the node runs into the same error, and reports it with its remedy.
            return then(.success(nil))
        }
        client.listCluster { result in
            result.continuing(then) { objects in
                guard let newest = objects.newestOwner else { return then(.success(nil)) }
                let own = config.flatMap { objects.isOwned(by: $0.token) ? $0.token : nil }
                client.loadOwner(own ?? newest) { result in
                    result.continuing(then) { owner in
                        let found = conflict(options, clusterID, config, owner, objects)
                        then(.success(found?.message(location)))
                    }
                }
            }
        }
    }

    private static func conflict(
        _ options: some StartingNode, _ clusterID: String?, _ config: OwnerConfig?,
        _ owner: StoreOwner,
        _ objects: ClusterObjects
    ) -> OwnershipConflict? {
        // Another controller may have replaced a pending token that was never committed.
        let isCertain = options.isAlone || config?.isPending == false
        if config?.token != owner.token, isCertain || clusterID != owner.clusterID {
            let found = OwnershipConflict(clusterID: clusterID, token: config?.token, owner: owner)
            // The node may catch up with the quorum, or its controller may adopt the new owner.
            return found == .ahead ? nil : found
        }
        let node = options.nodeID.rawValue
        guard !objects.isRestored(node, by: owner.token) else { return nil }
        // An empty broker could become a partition's first leader, and an empty controller could
        // write the first metadata records.
        let isStarting = objects.newestBackup?.isPlan == true
        let isNeeded =
            owner.brokers.contains(node) || options.isController && isStarting && config == nil
        return isNeeded ? .nodeNotRestored : nil
    }

    /// Returns `martlet.remote.owner` from the metadata on disk, whether or not it is committed.
    package static func storedConfig(
        in directory: String, _ fileSystem: any FileSystem, isAlone: Bool = false
    ) throws(QuorumError) -> OwnerConfig? {
        var config: OwnerConfig?
        func apply(_ record: MetadataRecord) { config = OwnerConfig(record) ?? config }
        try QuorumFormat.readBootstrap(in: directory, fileSystem)?.forEach(apply)
        try StoredRecords.forEach(in: directory, fileSystem, isAlone: isAlone, apply)
        return config
    }
}
