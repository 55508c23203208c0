import BrokerCore
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import LogStorage
import PosixFiles
import RemoteLog
import StorageCommand
import TieredStorage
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
    private var limit: RestoreLimit?
    private var incomplete: IncompleteSegments?
    /// Returns whether a node is running at an address.
    var isListening: (HostPort) -> Bool = { $0.acceptsConnections() }

    private var node: NodeProperties { store.node }
    private var isAlone: Bool {
        node.isController && store.config.quorumBootstrapServers.isEmpty
            && store.config.quorumVoters.allSatisfy { $0.id == node.nodeID }
    }

    /// Parses the options.
    init(_ store: NodeStore, _ options: ParsedOptions, _ console: Console) throws {
        self.store = store
        self.options = options
        self.console = console
        expiredRecords = try options.choice(ExpiredRecords.option)
        limit = try options.choice(RestoreLimit.option)
        incomplete = try options.choice(IncompleteSegments.option)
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

    private var restore: ClusterRestore<NodeStore> {
        var restore = ClusterRestore(
            store: store, nodeID: node.nodeID, staticConfigs: store.config.staticConfigs,
            nowMs: Clocks.wall)
        restore.options.brokers = brokers
        restore.options.replacesSoleBroker = isAlone && store.config.isBroker
        restore.options.clusterID = options.value("--cluster-id")
        restore.options.excludedTopics = options.values("--exclude-topic")
        restore.options.expiredRecords =
            expiredRecords ?? (options.has("--dry-run") ? .delete : nil)
        restore.options.limit = limit ?? .consistent
        restore.options.incomplete = incomplete
        restore.validate = { stored in
            try checkBroker(
                in: stored.plan,
                remedy: "Pass the IDs of the restored cluster's brokers with --brokers.")
            _ = try metadata(of: stored)
        }
        return restore
    }

    func run() throws {
        var random = SystemRandomNumberGenerator()
        guard !options.has("--dry-run") else { return try dryRun(&random) }
        let voters = try initialVoters()
        var directories = try RestoredDirectories(node.directories, fileSystem)
        let quorum = quorumID(voters)
        let stored =
            try existingPlan(directories, quorum: quorum) ?? restore.createPlan(using: &random)
        let metadata = try metadata(of: stored)
        stored.print(console)
        try directories.begin()
        let report = try restoreReplicas(stored, directories)
        if node.isController {
            try voters.write(
                bootstrap: metadata.records, at: metadata.image.metadataVersion,
                in: node.metadataDirectory, node, fileSystem)
        }
        try stored.markRestored(node.nodeID, quorum: quorum, store)
        try directories.finish { path in
            let id = path == node.metadataDirectory ? voters.ownDirectoryID : nil
            return MetaProperties(
                clusterID: stored.plan.clusterID, nodeID: BrokerID(node.nodeID),
                directoryID: id ?? .random(using: &random))
        }
        try printSummary(report, stored)
    }

    private func dryRun(_ random: inout some RandomNumberGenerator) throws {
        let objects = try store.run { $0.listCluster(then: $1) }
        if !options.has("--new-plan"), let stored = try StoredPlan.newest(in: objects, store),
            try !stored.hasStarted(objects, store), hasChoices(of: stored.plan)
        {
            stored.print(console)
            if incomplete == nil { try StoreReports.checkObjects(of: stored.plan, store) }
        } else {
            let draft = try restore.previewPlan(using: &random)
            draft.stored.print(console)
            try draft.checkObjects()
        }
        console.print("This was a dry run: nothing was changed.")
    }

    /// Returns whether the options that select records are absent, or those of `plan`.
    private func hasChoices(of plan: ClusterBackup) -> Bool {
        [RestoreLimit.option, IncompleteSegments.option].allSatisfy { option in
            options.value(option).map { plan.choices.contains("\(option) \($0)") } ?? true
        }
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
        // A plan can replace an excluded share state topic with an empty one.
        let excluded = options.values("--exclude-topic").filter {
            !plan.choices.contains("--exclude-topic \($0)")
        }
        guard brokers ?? plan.brokers == plan.brokers,
            options.value("--cluster-id") ?? plan.clusterID == plan.clusterID,
            !plan.topics.contains(where: { excluded.contains($0.name) }),
            expiredRecords?.contradicts(plan) != true, hasChoices(of: plan)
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

    // MARK: The node

    private func restoreReplicas(
        _ stored: StoredPlan, _ directories: RestoredDirectories
    ) throws -> NodeRestore.Report {
        guard store.config.isBroker || !stored.plan.brokers.contains(node.nodeID) else {
            throw Failure(
                "The plan assigns replicas to node \(node.nodeID), which is not a broker.",
                remedy: "Pass --new-plan, and the IDs of the brokers with --brokers.")
        }
        do {
            return try restore.restoreReplicas(of: stored, in: store.config.logDirs, directories)
        } catch let error as Failure {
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

extension ParsedOptions {
    /// Returns the case that an option names; `nil` if the option is absent.
    func choice<Choice: CaseIterable & RawRepresentable<String>>(
        _ option: String
    ) throws(Failure) -> Choice? {
        guard let text = value(option) else { return nil }
        guard let choice = Choice(rawValue: text) else {
            let names = Choice.allCases.map(\.rawValue).joined(separator: " or ")
            throw Failure.usage("\(option) expects \(names), not '\(text)'.")
        }
        return choice
    }
}
