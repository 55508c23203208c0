import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import LogStorage
import PosixFiles
import RemoteLog
import ToolSupport

/// `martlet remote-storage restore` (ADR 46).
///
/// The first node stores a plan, and the others use it. Each node then writes its replicas and, if
/// it is a controller, the restored metadata as its bootstrap records.
struct RestoreCommand {
    private let store: NodeStore
    private let options: ParsedOptions
    private let console: Console
    private let fileSystem = PosixFileSystem()
    /// The value of `--brokers`, ascending.
    private var brokers: [Int32]?
    private var credentials: [MetadataRecord] = []
    /// Returns the address of a controller that is running.
    var runningController: () -> HostPort?

    private var node: NodeProperties { store.node }
    private var isAlone: Bool {
        node.isController && store.config.quorumBootstrapServers.isEmpty
            && store.config.quorumVoters.allSatisfy { $0.id == node.nodeID }
    }

    /// Parses the options.
    init(_ store: NodeStore, _ options: ParsedOptions, _ console: Console) throws {
        (self.store, self.options, self.console) = (store, options, console)
        runningController = store.config.listeningController
        if let text = options.value("--brokers") {
            let parts = text.split(separator: ",")
            let ids = Set(parts.compactMap { Int32(String($0).trimmed) }.filter { $0 >= 0 })
            guard !ids.isEmpty, ids.count == parts.count else {
                throw Failure.usage("--brokers expects distinct node IDs, not '\(text)'.")
            }
            brokers = ids.sorted()
        }
        if options.value("--cluster-id")?.isEmpty == true {
            throw Failure.usage("--cluster-id must not be empty.")
        }
        for argument in options.values("--add-scram") {
            credentials.append(.userScramCredentialRecord(try ScramArgument(argument).record))
        }
    }

    func run() throws {
        guard !options.has("--dry-run") else {
            let objects = try store.run { $0.listCluster(then: $1) }
            var stored = try options.has("--new-plan") ? nil : StoredPlan.newest(in: objects, store)
            if try stored?.hasStarted(objects, store) == true { stored = nil }
            try (stored ?? draft(store.survey(), nil).stored).print(console)
            return console.print("This was a dry run: nothing was changed.")
        }
        let voters = try initialVoters()
        var directories = try RestoredDirectories(node.directories, fileSystem)
        let stored = try existingPlan(directories) ?? createPlan()
        let metadata = try metadata(of: stored)
        stored.print(console)
        try directories.begin()
        let report = try restoreReplicas(stored, metadata)
        for (path, logs) in report.logs { try directories.writeCheckpoints(logs, in: path) }
        if node.isController {
            try voters.write(
                bootstrap: metadata.records, at: metadata.image.metadataVersion,
                in: node.metadataDirectory, node, fileSystem)
        }
        try stored.markRestored(node.nodeID, store)
        var random = SystemRandomNumberGenerator()
        try directories.finish { path in
            let id = path == node.metadataDirectory ? voters.ownDirectoryID : nil
            return MetaProperties(
                clusterID: stored.plan.clusterID, nodeID: BrokerID(node.nodeID),
                directoryID: id ?? .random(using: &random))
        }
        try printSummary(report, stored)
    }

    /// A single node needs no quorum option, as it needs no `storage format`.
    private func initialVoters() throws -> InitialVoters {
        let flags = ["--standalone", "--initial-controllers", "--no-initial-controllers"]
        guard isAlone, node.staticVoters.isEmpty, !flags.contains(where: options.has) else {
            return try InitialVoters(options, node)
        }
        let specs = RemoteStorageTool.verbs.filter { $0.name == "restore" }.flatMap(\.options)
        return try InitialVoters(try ParsedOptions(["--standalone"], specs: specs), node)
    }

    private func metadata(of stored: StoredPlan) throws -> RestoredMetadata {
        let metadata = try RestoredMetadata(
            stored.plan, owner: stored.owner, credentials: credentials)
        // This checks that `metadata.version` supports the kind of quorum.
        _ = try BootstrapRecords.featureLevels(
            at: metadata.image.metadataVersion,
            features: [Feature.kraft.rawValue: node.staticVoters.isEmpty ? 1 : 0])
        return metadata
    }

    // MARK: The plan

    /// Returns the plan of the restore that this node is part of; `nil` if a new one must start.
    private func existingPlan(_ directories: RestoredDirectories) throws -> StoredPlan? {
        guard !options.has("--new-plan") else { return nil }
        let objects = try store.run { $0.listCluster(then: $1) }
        if let stored = try StoredPlan.newest(in: objects, store) {
            guard try stored.hasStarted(objects, store) else { return try checked(stored) }
            if directories.wasInterrupted || !objects.isRestored(node.nodeID, by: stored.owner) {
                guard runningController() == nil else { return try checked(stored) }
                throw Failure(
                    "Cluster \(stored.plan.clusterID) was restored without this node and has run, "
                        + "but none of its controllers accepts connections.",
                    remedy: "To add this node to it, start its other nodes first. If it is lost "
                        + "too, pass --new-plan.")
            }
        }
        guard let address = runningController() else { return nil }
        throw Failure(
            "The controller at \(address) is running, and a restore would take the store away from "
                + "its cluster.",
            remedy: "To replace one node's disks, use martlet storage format. To restore the whole "
                + "cluster, stop all its nodes first, or pass --new-plan.")
    }

    /// Returns `stored` unless the options contradict it.
    private func checked(_ stored: StoredPlan) throws(Failure) -> StoredPlan {
        let plan = stored.plan
        let excluded = options.values("--exclude-topic")
        guard brokers ?? plan.brokers == plan.brokers,
            options.value("--cluster-id") ?? plan.clusterID == plan.clusterID,
            !plan.topics.contains(where: { excluded.contains($0.name) })
        else {
            throw Failure(
                "A restore of cluster \(plan.clusterID) on \(Formatting.brokers(plan.brokers)) has "
                    + "already started, with other options.",
                remedy: "Use the same options, or pass --new-plan and restore all nodes again.")
        }
        let age = StoreReports.age(stored.entry.writtenMs)
        console.print("Using the plan that was stored \(age) ago.")
        return stored
    }

    /// The first draft finds errors before the store is changed; the second reads the catalogs
    /// after they were fenced.
    private func createPlan() throws -> StoredPlan {
        let before = try store.survey()
        let first = try draft(before, nil).stored
        try first.fence(before, store)
        let after = try store.survey()
        let (stored, deleted) = try draft(after, first)
        // A skipped replica relies on the claim of each partition (`NodeRestore`).
        if stored.plan.sourceCount != first.plan.sourceCount { try stored.fence(after, store) }
        try stored.publish(deleted: deleted, store)
        return stored
    }

    private func draft(
        _ survey: StoreSurvey, _ earlier: StoredPlan?
    ) throws -> (stored: StoredPlan, deleted: [KafkaUUID]) {
        guard let previous = survey.objects.owners.last, previous.generation < .max else {
            throw Failure(
                "No Martlet cluster owns the remote store \(store.location).",
                remedy: "Check its location, and that it has the objects below "
                    + "\(ClusterObjects.prefix).")
        }
        _ = try store.run { $0.loadOwner(previous, then: $1) }
        var random = SystemRandomNumberGenerator()
        let isSingle = isAlone && store.config.isBroker && survey.backup?.brokers.count ?? 1 == 1
        let planner = RestorePlanner(
            survey: survey, brokers: brokers ?? (isSingle ? [node.nodeID] : nil),
            excludedTopics: options.values("--exclude-topic"),
            staticConfigs: store.config.staticConfigs)
        let clusterID = options.value("--cluster-id") ?? "\(KafkaUUID.random(using: &random))"
        let (plan, deleted) = try planner.plan(clusterID: clusterID, using: &random)
        guard !store.config.isBroker || plan.brokers.contains(node.nodeID) else {
            throw Failure(
                "Node \(node.nodeID) is not among \(Formatting.brokers(plan.brokers)).",
                remedy: "Pass the IDs of the restored cluster's brokers with --brokers.")
        }
        let token = OwnerToken(generation: previous.generation + 1, id: .random(using: &random))
        let entry = ClusterObjects.Backup(
            owner: earlier?.owner ?? token, offset: 0, writtenMs: Clocks.wall)
        let stored = StoredPlan(plan: plan, entry: entry)
        _ = try metadata(of: stored)
        if earlier == nil { try stored.checkAdoption(survey, store) }
        return (stored, deleted)
    }

    // MARK: The node

    private func restoreReplicas(
        _ stored: StoredPlan, _ metadata: RestoredMetadata
    ) throws(Failure) -> NodeRestore.Report {
        guard store.config.isBroker else {
            guard stored.plan.brokers.contains(node.nodeID) else { return NodeRestore.Report() }
            throw Failure(
                "The plan assigns replicas to node \(node.nodeID), which is not a broker.",
                remedy: "Pass --new-plan, and the IDs of the brokers with --brokers.")
        }
        let settings = ControllerSettings(
            nodeID: node.nodeID, clusterID: stored.plan.clusterID,
            staticConfigs: store.config.staticConfigs)
        let controller = Controller(image: metadata.image, settings: settings)
        do throws(Failure) {
            return try store.run { client, done in
                NodeRestore(
                    stored.plan, stored.entry, controller, directories: store.config.logDirs,
                    client: client, fileSystem: fileSystem
                ).run(then: done)
            }
        } catch {
            throw Failure(
                error.message,
                remedy: "Fix the cause and repeat the command. To restore the cluster without "
                    + "that topic, pass --new-plan and --exclude-topic.")
        }
    }

    private func printSummary(_ report: NodeRestore.Report, _ stored: StoredPlan) throws {
        for note in report.notes { console.print(note) }
        let count = report.logs.values.reduce(0) { $0 + $1.count }
        console.print("Restored node \(node.nodeID) with \(Formatting.count(count, "replica")).")
        if report.skipped > 0 {
            console.print(
                "It copies \(Formatting.count(report.skipped, "further replica")) from the running "
                    + "cluster, which has already replaced their objects.")
        }
        guard !isAlone || stored.plan.brokers != [node.nodeID] else {
            return console.print("Start the node.")
        }
        let objects = try store.run { $0.listCluster(then: $1) }
        let missing = stored.plan.brokers.filter { !objects.isRestored($0, by: stored.owner) }
        let others = missing.isEmpty ? "" : "\(Formatting.brokers(missing)) and "
        console.print(
            "Run the same command on \(others)every controller that is not restored yet, and start "
                + "the nodes.")
    }
}

extension ClusterBackup {
    /// The number of partitions that are restored from a catalog.
    fileprivate var sourceCount: Int {
        topics.reduce(0) { $0 + $1.partitions.count { $0.source != nil } }
    }
}
