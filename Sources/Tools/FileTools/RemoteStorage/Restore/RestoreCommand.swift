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
    private var expiredRecords: ExpiredRecords?
    /// Returns whether a node is running at an address.
    var isListening: (HostPort) -> Bool = { $0.acceptsConnections() }

    private var node: NodeProperties { store.node }
    private var isAlone: Bool {
        node.isController && store.config.quorumBootstrapServers.isEmpty
            && store.config.quorumVoters.allSatisfy { $0.id == node.nodeID }
    }

    /// Parses the options.
    init(_ store: NodeStore, _ options: ParsedOptions, _ console: Console) throws {
        (self.store, self.options, self.console) = (store, options, console)
        if let text = options.value(ExpiredRecords.option) {
            expiredRecords = ExpiredRecords(rawValue: text)
            guard expiredRecords != nil else {
                throw Failure.usage(
                    "\(ExpiredRecords.option) expects keep or delete, not '\(text)'.")
            }
        }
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
            let planned = try stored ?? draft(after: nil, expiredRecords ?? .delete).stored
            planned.print(console)
            try StoreReports.checkObjects(of: planned.plan, store, console)
            return console.print("This was a dry run: nothing was changed.")
        }
        let voters = try initialVoters()
        var directories = try RestoredDirectories(node.directories, fileSystem)
        let quorum = quorumID(voters)
        let stored = try existingPlan(directories, quorum: quorum) ?? createPlan()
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
        try stored.markRestored(node.nodeID, quorum: quorum, store)
        var random = SystemRandomNumberGenerator()
        try directories.finish { path in
            let id = path == node.metadataDirectory ? voters.ownDirectoryID : nil
            return MetaProperties(
                clusterID: stored.plan.clusterID, nodeID: BrokerID(node.nodeID),
                directoryID: id ?? .random(using: &random))
        }
        try printSummary(report, stored)
    }

    /// A single node needs no quorum option. With `controller.quorum.bootstrap.servers`, its
    /// configuration does not show that it is the only controller.
    private func initialVoters() throws -> InitialVoters {
        let flags = ["--standalone", "--initial-controllers", "--no-initial-controllers"]
        guard isAlone, node.staticVoters.isEmpty, !flags.contains(where: options.has) else {
            return try InitialVoters(options, node)
        }
        let specs = RemoteStorageTool.verbs.filter { $0.name == "restore" }.flatMap(\.options)
        return try InitialVoters(try ParsedOptions(["--standalone"], specs: specs), node)
    }

    /// Identifies the metadata quorum that this node starts; `nil` if it only joins one.
    private func quorumID(_ initial: InitialVoters) -> KafkaUUID? {
        guard node.isController else { return nil }
        var random = SystemRandomNumberGenerator()
        return isAlone && initial.isStatic
            ? KafkaUUID.random(using: &random) : initial.voters.map(\.directoryID).min()
    }

    private func controller(_ metadata: RestoredMetadata, clusterID: String) -> Controller {
        let settings = ControllerSettings(
            nodeID: node.nodeID, clusterID: clusterID, staticConfigs: store.config.staticConfigs)
        return Controller(image: metadata.image, settings: settings)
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
    private func existingPlan(
        _ directories: RestoredDirectories, quorum: KafkaUUID?
    ) throws -> StoredPlan? {
        guard !options.has("--new-plan") else { return nil }
        let config = store.config
        let voters = config.quorumVoters.filter { $0.id != node.nodeID }.map(\.address)
        let controllers = voters + config.quorumBootstrapServers
        let objects = try store.run { $0.listCluster(then: $1) }
        if let stored = try StoredPlan.newest(in: objects, store) {
            let isSecond = quorum.map { objects.hasQuorum(otherThan: $0, by: stored.owner) } == true
            if try !stored.hasStarted(objects, store) {
                if !isSecond { return try checked(stored) }
                // A new plan keeps the earlier copy of a single node from starting.
                guard isAlone, stored.plan.brokers.count == 1 else { throw stored.secondQuorum }
            } else if directories.wasInterrupted
                || !objects.isRestored(node.nodeID, by: stored.owner)
            {
                guard controllers.contains(where: isListening) else {
                    throw Failure(
                        "Cluster \(stored.plan.clusterID) was restored without this node and has "
                            + "run, but none of its controllers accepts connections.",
                        remedy: "To add this node to it, start its other nodes first. If it is "
                            + "lost too, pass --new-plan.")
                }
                if isSecond { throw stored.secondQuorum }
                return try checked(stored)
            }
        }
        let own = config.advertisedListeners.map {
            HostPort(host: $0.host ?? "localhost", port: Int($0.port))
        }
        guard let address = (controllers + own).first(where: isListening) else { return nil }
        throw Failure(
            "A node is running at \(address), and a restore would take the store away from its "
                + "cluster.",
            remedy: "To replace one node's disks, use martlet storage format. To restore the whole "
                + "cluster, stop all its nodes first, or pass --new-plan.")
    }

    /// Returns `stored` unless the options contradict it.
    private func checked(_ stored: StoredPlan) throws(Failure) -> StoredPlan {
        let plan = stored.plan
        let excluded = options.values("--exclude-topic")
        guard brokers ?? plan.brokers == plan.brokers,
            options.value("--cluster-id") ?? plan.clusterID == plan.clusterID,
            !plan.topics.contains(where: { excluded.contains($0.name) }),
            expiredRecords?.contradicts(plan) != true
        else {
            throw Failure(
                "A restore of cluster \(plan.clusterID) on \(Formatting.brokers(plan.brokers)) has "
                    + "already started, with other options.",
                remedy: "Use the same options, or pass --new-plan and restore all nodes again.")
        }
        try checkBroker(in: plan, remedy: "Check node.id, or pass --new-plan and --brokers.")
        let age = StoreReports.age(stored.entry.writtenMs)
        console.print("Using the plan that was stored \(age) ago.")
        return stored
    }

    private func checkBroker(in plan: ClusterBackup, remedy: String) throws(Failure) {
        guard store.config.isBroker, !plan.brokers.contains(node.nodeID) else { return }
        throw Failure(
            "Node \(node.nodeID) is not among \(Formatting.brokers(plan.brokers)).", remedy: remedy)
    }

    /// The first draft finds errors before the store is changed; the second reads the catalogs
    /// after they were fenced.
    private func createPlan() throws -> StoredPlan {
        let first = try draft(after: nil, expiredRecords)
        try first.stored.fence(first.survey, store)
        let second = try draft(after: first.stored, expiredRecords)
        let stored = second.stored
        // A skipped replica relies on the claim of each partition (`NodeRestore`).
        if stored.plan.sourceCount != first.stored.plan.sourceCount {
            try stored.fence(second.survey, store)
        }
        try stored.writeAdopted(second.survey, second.adopted, store)
        try stored.publish(deleted: second.deleted, store)
        return stored
    }

    /// A plan that is not stored yet.
    private struct Draft {
        let stored: StoredPlan
        let survey: StoreSurvey
        /// The version of the catalogs in `survey` that were built from Apache Kafka's segments.
        let adopted: CatalogVersion
        /// The deleted topics that still have objects.
        let deleted: [KafkaUUID]
    }

    private func draft(after earlier: StoredPlan?, _ expired: ExpiredRecords?) throws -> Draft {
        let listed = try store.survey()
        guard let previous = listed.objects.owners.last, previous.generation < .max else {
            throw Failure(
                "No Martlet cluster owns the remote store \(store.location).",
                remedy: "Check its location, and that it has the objects below "
                    + "\(ClusterObjects.prefix).")
        }
        _ = try store.run { $0.loadOwner(previous, then: $1) }
        var random = SystemRandomNumberGenerator()
        let token = OwnerToken(generation: previous.generation + 1, id: .random(using: &random))
        let entry =
            earlier?.entry ?? ClusterObjects.Backup(owner: token, offset: 0, writtenMs: Clocks.wall)
        // Concurrent restores share a writer, and must not write to the same key.
        let adopted = CatalogVersion(
            writer: .restore(generation: entry.owner.generation),
            sequence: .random(in: 1..<1_000_000_000_000, using: &random))
        let untiered = Set(listed.backup?.topics.filter { !$0.isUploaded }.map(\.id) ?? [])
        let survey = try store.run {
            listed.adopting(as: adopted, ignoring: untiered, from: $0, then: $1)
        }
        let isSingle = isAlone && store.config.isBroker && survey.backup?.brokers.count ?? 1 == 1
        let planner = RestorePlanner(
            survey: survey, brokers: brokers ?? (isSingle ? [node.nodeID] : nil),
            excludedTopics: options.values("--exclude-topic"),
            staticConfigs: store.config.staticConfigs)
        let clusterID = options.value("--cluster-id") ?? "\(KafkaUUID.random(using: &random))"
        let planned = try planner.plan(clusterID: clusterID, using: &random)
        var plan = planned.plan
        try checkBroker(
            in: plan, remedy: "Pass the IDs of the restored cluster's brokers with --brokers.")
        let restored = try metadata(of: StoredPlan(plan: plan, entry: entry))
        try ExpiredRecords.apply(
            expired, to: &plan, survey, controller(restored, clusterID: clusterID),
            nowMs: entry.writtenMs)
        return Draft(
            stored: StoredPlan(plan: plan, entry: entry), survey: survey, adopted: adopted,
            deleted: planned.deleted)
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
        let controller = controller(metadata, clusterID: stored.plan.clusterID)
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
        var changes = options.has("--new-plan") ? " Omit --new-plan there." : ""
        if options.has("--standalone") {
            changes += " Pass --no-initial-controllers instead of --standalone."
        }
        console.print(
            "Run this command on \(others)every controller that is not restored yet, and start the "
                + "nodes.\(changes)")
    }
}

extension ClusterBackup {
    /// The number of partitions that are restored from a catalog.
    fileprivate var sourceCount: Int {
        topics.reduce(0) { $0 + $1.partitions.count { $0.source != nil } }
    }
}
