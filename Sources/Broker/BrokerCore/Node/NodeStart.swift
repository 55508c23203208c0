import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import TieredStorage

/// Starts a node: directories, metadata log, registration, partitions; in this order.
///
/// New directories are formatted (`MountCheck`); a set that Kafka wrote opens in place, unless it
/// holds state that opening it would damage (`TieredTopics`, `StoredMetadata`).
public enum NodeStart {
    /// - Throws: `NodeError` with cause and remedy.
    public static func start(
        _ options: NodeOptions, settings: (String) -> ControllerSettings,
        environment: NodeEnvironment, seed: UInt64, clock: @escaping @Sendable () -> ClockReading
    ) throws(NodeError) -> NodeController {
        var random = SplitMix64(seed: seed)
        // Until the directories are opened, no file is changed or created.
        let fileSystem = environment.fileSystem
        let stored = try StoredMetadata(
            in: options.metadataDirectory, fileSystem, isAlone: options.isAlone)
        let mounts = try MountCheck(options, environment)
        if options.isAlone,
            let reason = LogDirectoryScan.misplacedMetadata(
                in: options.logDirectories, expected: options.metadataDirectory, fileSystem)
        {
            throw NodeError(reason)
        }
        let tiered = TieredTopics(directories: options.logDirectories, fileSystem)
        if let reason = TieredTopics.startFailure(stored.replicasLackingStore(tiered, environment))
        {
            throw NodeError(reason)
        }
        do {
            let (directories, ensemble, replays) = try openDirectories(
                options, environment, mounts, &random)
            guard let clusterID = ensemble.clusterID else {
                throw NodeError("no log directory has a cluster id")
            }
            let quorum = try openQuorum(
                options, ensemble, clusterID, environment, seed: random.next(), clock(),
                isIntact: stored.isIntact)
            if let found = quorum.setAside { environment.report(NodeEvent(found)) }
            var settings = settings(clusterID)
            settings.supportedFeatures = stored.admittingStoredLevels(settings.supportedFeatures)
            let context = NodeContext(
                options: options, environment: environment, directories: directories,
                random: random, clock: clock)
            let node = NodeController(
                context, settings: settings,
                bootstrap: try stored.bootstrap ?? BootstrapRecords.records(at: .latestProduction),
                quorum: quorum, plans: try planLoads(directories, environment),
                tieredTopics: tiered)
            for replay in replays {
                node.logs.table.damage.count(replay)
                node.logReporter.journalReplayed(replay)
            }
            try node.start()
            return node
        } catch let error as NodeError {
            throw error
        } catch {
            throw NodeError("\(error)")
        }
    }

    // MARK: Directories

    private static func openDirectories(
        _ options: NodeOptions, _ environment: NodeEnvironment, _ mounts: MountCheck,
        _ random: inout SplitMix64
    ) throws -> (NodeDirectories, MetaPropertiesEnsemble, [JournalReplay.Result]) {
        let fileSystem = environment.fileSystem
        var directories = try LogDirectories.open(
            options.logDirectories, keepingOffline: mounts.unmounted, in: fileSystem)
        let isApart = directories.directory(at: options.metadataDirectory) == nil
        let metadata =
            isApart ? try LogDirectories.open([options.metadataDirectory], in: fileSystem) : nil
        var ensemble = MetaPropertiesEnsemble.load(
            directories: options.logDirectories, metadataDirectory: options.metadataDirectory,
            from: fileSystem)
        try ensemble.verify(nodeID: options.nodeID)
        let space = DiskSpace(
            (directories.online + (metadata?.online ?? [])).map(\.path), environment)
        if ensemble.clusterID == nil {
            guard options.isAlone else { throw MountCheck.unformatted(options) }
            let clusterID = KafkaUUID.random(using: &random).description
            ensemble.complete(
                clusterID: clusterID, nodeID: options.nodeID, in: fileSystem, using: &random)
            try format(options, ensemble, fileSystem)
        } else {
            try mounts.markReplacedVoter()
            ensemble.complete(
                clusterID: nil, nodeID: nil, skipping: Set(mounts.unmounted.keys), in: fileSystem,
                using: &random)
        }
        mounts.storeList(of: ensemble)
        directories.adopt(ensemble)
        let replays = try replayJournals(&directories, options, environment)
        for (path, reason) in directories.offline {
            environment.report(.directory(.offlineAtStart(path, reason: reason)))
        }
        let shared = NodeDirectories(
            directories, metadata: metadata, unlisted: mounts.unlisted, fileSystem: fileSystem,
            space: space,
            random: SplitMix64(seed: random.next()), makeLock: environment.makeLock)
        return (shared, ensemble, replays)
    }

    /// A directory whose journal cannot be replayed starts offline, because its logs may lack
    /// acknowledged records.
    private static func replayJournals(
        _ directories: inout LogDirectories, _ options: NodeOptions, _ environment: NodeEnvironment
    ) throws(NodeError) -> [JournalReplay.Result] {
        var results: [JournalReplay.Result] = []
        for directory in directories.online {
            let path = directory.path
            do throws(LogDirectoryError) {
                let online = directories.online.map(\.path)
                guard
                    let result = try JournalReplay.run(
                        in: path, among: online, elsewhere: options.journalPath(of: directory),
                        environment.fileSystem)
                else { continue }
                results.append(result)
                for event in result.events(in: path) {
                    environment.report(.recovery(.journal(event)))
                }
            } catch {
                let reason = JournalReplay.describe(error, in: path)
                guard path != options.metadataDirectory, directories.online.count > 1 else {
                    throw NodeError(reason)
                }
                directories.fail(path, reason: reason)
            }
        }
        return results
    }

    /// Writes `bootstrap.checkpoint` and the quorum's first voter, like `storage format
    /// --standalone`.
    private static func format(
        _ options: NodeOptions, _ ensemble: MetaPropertiesEnsemble, _ fileSystem: any FileSystem
    ) throws {
        guard let directoryID = ensemble.directoryID(of: options.metadataDirectory) else {
            throw NodeError(
                "the metadata log directory \(options.metadataDirectory) has no directory id")
        }
        let records = try BootstrapRecords.records(at: .latestProduction)
        try QuorumFormat.write(
            [
                QuorumFormat.Voter(
                    nodeID: options.nodeID, directoryID: directoryID,
                    listener: options.controllerListener.name,
                    host: options.controllerListener.host, port: options.controllerListener.port)
            ],
            bootstrap: records, in: options.metadataDirectory, fileSystem: fileSystem
        ) { MetadataVersion.latestProduction.version(of: $0) }
    }

    private static func planLoads(
        _ directories: NodeDirectories, _ environment: NodeEnvironment
    ) throws -> [LogDirectoryPlan] {
        try directories.online.map { directory in
            let plan = try LogDirectoryScan.plan(directory.path, in: environment.fileSystem)
            directories.recordCheckpoint(plan.checkpointed, in: plan.directory)
            environment.retainedFiles.trackDamagedJournals(plan.damagedJournals, in: plan.directory)
            for damage in plan.damage {
                environment.report(.directory(.fileDamaged(damage.description)))
            }
            return plan
        }
    }

    // MARK: Metadata

    private static func openQuorum(
        _ options: NodeOptions, _ ensemble: MetaPropertiesEnsemble, _ clusterID: String,
        _ environment: NodeEnvironment, seed: UInt64, _ now: ClockReading, isIntact: Bool
    ) throws -> QuorumReplica {
        guard let directoryID = ensemble.directoryID(of: options.metadataDirectory) else {
            throw NodeError(
                "the metadata log directory \(options.metadataDirectory) has no directory id")
        }
        return try QuorumReplica(
            logDirectory: options.metadataDirectory, nodeID: options.nodeID,
            directoryID: directoryID, clusterID: clusterID, settings: options.quorumSettings,
            fileSystem: environment.fileSystem, random: SplitMix64(seed: seed),
            now: now, isIntact: isIntact)
    }
}

extension JournalReplay.Result {
    fileprivate func events(in directory: String) -> [JournalEvent] {
        var events = [JournalEvent.replayed(path: directory, logs: logs, bytes: bytes)]
        events += setAside.map { .setAside(path: $0.log, bytes: $0.bytes, kept: $0.directory) }
        guard let damage else { return events }
        return events + [.damaged(path: directory, frames: damage.frames, kept: damage.kept)]
    }
}
