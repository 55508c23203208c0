import BrokerCore
import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage
import MetadataQuorum
import RemoteLog
import TieredStorage

/// Formatting, restoring and wiping of a node's log directories.
extension SimulatedNode {
    private var directories: [String] {
        NodeProcess.directories(world.options.changes.directories)
    }

    /// Formats the log directories for the cluster, as `storage format` does.
    func format(clusterID: String) {
        format(clusterID: clusterID, seed: world.random.next())
    }

    private func format(clusterID: String, seed: UInt64) {
        var random = SplitMix64(seed: seed)
        do throws(FileError) {
            for directory in directories { try disk.createDirectory(directory) }
            try disk.syncDirectory("/")
        } catch {
            preconditionFailure("cannot format a log directory on an empty disk: \(error)")
        }
        var ensemble = properties
        ensemble.complete(clusterID: clusterID, nodeID: BrokerID(id), in: disk, using: &random)
    }

    /// Formats the metadata log for a dynamic quorum with the given initial voters, which may be
    /// empty.
    func formatQuorum(_ voters: [QuorumFormat.Voter]) {
        do {
            try QuorumFormat.write(
                voters, bootstrap: try BootstrapRecords.records(at: .latestProduction),
                in: directories[0], fileSystem: disk
            ) { MetadataVersion.latestProduction.version(of: $0) }
        } catch {
            preconditionFailure("cannot create the metadata log on an empty disk: \(error)")
        }
    }

    private var properties: MetaPropertiesEnsemble {
        .load(directories: directories, metadataDirectory: directories[0], from: disk)
    }

    /// The id of each log directory, by path.
    var directoryIDs: [String: KafkaUUID] {
        properties.valid.reduce(into: [:]) { $0[$1.directory] = $1.properties.directoryID }
    }

    /// Returns whether `path` exists on the disk.
    func holds(_ path: String) -> Bool {
        do throws(FileError) {
            return try disk.status(path) != nil
        } catch {
            return false
        }
    }

    /// The identity of this machine's metadata log replica; `nil` while there is none.
    var memberKey: MemberKey? {
        properties.directoryID(of: directories[0]).map { MemberKey(BrokerID(id), $0) }
    }

    /// This controller as an initial voter for formatting.
    var asFirstVoter: QuorumFormat.Voter {
        QuorumFormat.Voter(
            nodeID: BrokerID(id), directoryID: memberKey?.directoryID ?? .zero,
            listener: "CONTROLLER", host: "node-\(id)", port: NodeProcess.controllerPort)
    }

    // MARK: Restoring

    /// Returns this machine's part in a restore of the cluster.
    func restorer(_ store: MemoryStore) -> ClusterRestore<MemoryStore> {
        var restorer = ClusterRestore(
            store: store, nodeID: id, staticConfigs: ConfigSet(world.options.configs),
            nowMs: now.wallMs)
        restorer.options.brokers = world.options.topology.brokers
        return restorer
    }

    /// Fills the empty log directories from a plan, as `remote-storage restore` does.
    func restore(_ stored: StoredPlan, from store: MemoryStore) throws {
        disk.setTime(now.wallMs)
        var restored = try RestoredDirectories(directories, disk)
        try restored.begin()
        try restorer(store).restoreReplicas(of: stored, in: directories, restored)
        if world.options.topology.controllers.contains(id) {
            let metadata = try RestoredMetadata(stored.plan, owner: stored.owner)
            let bootstrap = try SnapshotContents(records: metadata.records).encoded(
                epoch: LeaderEpoch(0), now: now.wallMs
            ) { metadata.image.metadataVersion.version(of: $0) }
            try disk.replaceFile(
                "\(directories[0])/\(QuorumFormat.bootstrapFileName)", with: bootstrap,
                syncingDirectory: directories[0])
        }
        try stored.markRestored(id, quorum: nil, store)
        try restored.finish { _ in
            MetaProperties(
                clusterID: stored.plan.clusterID, nodeID: BrokerID(id),
                directoryID: .random(using: &world.random))
        }
    }

    // MARK: Loss

    /// Replaces all disks and formats the machine as one that joins the cluster.
    func wipe() {
        replaceDisk(with: MemoryFileSystem())
        world.quorumChecker.forget(id)
        format(clusterID: SimulatedWorld.clusterID, seed: world.operators.next())
        if world.options.changes.hasDynamicVoters { formatQuorum([]) }
    }

    /// Replaces the disk of one log directory other than the metadata directory.
    func wipe(_ directory: String) {
        do throws(FileError) {
            try disk.removeTree(directory)
            try disk.createDirectory(directory)
            let marker = "\(directory)/\(KnownDirectories.replacedMarkerName)"
            try disk.replaceFile(marker, with: [], syncingDirectory: directory)
            try disk.syncDirectory("/")
        } catch {
            preconditionFailure("cannot empty a directory: \(error)")
        }
    }
}
