import ClusterController
import Foundation
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import MartletClient
import MetadataQuorum
import RemoteLog
import ToolSupport

/// `martlet metadata-quorum recover`: rebuilds a stopped controller's metadata log from the most
/// complete surviving one.
struct RecoverCommand {
    static let verb = Verb(
        name: "recover",
        summary: "Recover the quorum on a stopped controller after the permanent loss of a "
            + "majority of the voters.",
        options: [
            .value("--config", label: "file", help: "The server.properties of this controller."),
            .value(
                "--from", label: "directory",
                help: "The metadata log directory of another controller or broker, or a copy of "
                    + "it with meta.properties. Repeat it for each survivor.", isRepeatable: true),
            .value(
                "--use", label: "directory",
                help: "Recover from this log, even if it lacks records that another one has."),
            .flag("--dry-run", help: "List the logs and print the plan without changing a file."),
        ])

    private let controller: JoiningController
    private let files: any FileSystem
    private let console: Console
    private var clusterID: String?
    /// The logs, starting with this controller's, and their nodes.
    private var logs: [(node: String, log: SurvivingLog)] = []
    /// The locks that keep the nodes from starting, by directory.
    private var locks: [String: any FileLock] = [:]

    /// Runs the command. Throws `Failure` before any change if a check fails.
    static func run(_ options: ParsedOptions, _ files: any FileSystem, _ console: Console) throws {
        try options.forbid("--config", with: ["--bootstrap-server", "--bootstrap-controller"])
        let controller = try JoiningController(file: try options.required("--config"))
        var command = RecoverCommand(controller: controller, files: files, console: console)
        defer { for lock in command.locks.values { lock.unlock() } }
        let isDryRun = options.has("--dry-run")
        let target = try command.read(controller.metadataDirectory, createsLock: !isDryRun)
        for path in options.values("--from") { _ = try command.read(path) }
        let named = try options.value("--use").map { try command.read($0) }
        command.printLogs()
        try command.recover(target, from: try command.choose(named), isDryRun: isDryRun)
    }

    /// Reads the log at `path`: a log directory, its metadata log, or a log that was set aside.
    private mutating func read(_ path: String, createsLock: Bool = false) throws -> SurvivingLog {
        let url = URL(fileURLWithPath: path).resolvingSymlinksInPath()
        guard try files.status(url.path)?.isDirectory == true else {
            throw Failure("\(path) is not a directory.", remedy: Self.copyRemedy)
        }
        for root in sequence(first: url, next: { $0.deletingLastPathComponent() }).prefix(3) {
            guard let identity = try MetaProperties.read(from: root.path, in: files) else {
                continue
            }
            let directory = root == url ? "\(url.path)/\(QuorumReplica.topicPartition)" : url.path
            if let known = logs.first(where: { $0.log.directory == directory }) { return known.log }
            if logs.isEmpty { clusterID = identity.clusterID }
            guard identity.clusterID == clusterID else {
                throw Failure(
                    "\(path) belongs to cluster \(identity.clusterID ?? "?"), but this controller "
                        + "belongs to cluster \(clusterID ?? "?").",
                    remedy: "Format a new controller with the cluster ID of the surviving nodes.")
            }
            try lock(root.path, creating: createsLock)
            let log = try SurvivingLog(directory: directory, files)
            guard logs.isEmpty || log.hasFiles else {
                throw Failure("\(path) has no metadata log.", remedy: Self.copyRemedy)
            }
            logs.append((identity.nodeID.map { "\($0.rawValue)" } ?? "?", log))
            return log
        }
        throw Failure("\(path) has no meta.properties.", remedy: Self.copyRemedy)
    }

    private static let copyRemedy =
        "Copy meta.properties and __cluster_metadata-0 from the node's metadata.log.dir, or else "
        + "from the first of its log.dirs, into one directory."

    private mutating func lock(_ directory: String, creating: Bool) throws {
        let path = "\(directory)/\(LogDirectory.lockFileName)"
        guard locks[directory] == nil, try creating || files.status(path) != nil else { return }
        guard let lock = try files.lock(path) else {
            throw Failure("\(directory) is in use by a running node.", remedy: "Stop it first.")
        }
        locks[directory] = lock
    }

    private func printLogs() {
        let rows = logs.map { node, log in
            var topics = 0
            for case .topicRecord in log.contents.records { topics += 1 }
            for case .removeTopicRecord in log.contents.records { topics -= 1 }
            let state =
                if log.isDamaged { "damaged" } else if log.isRecovered {
                    "recovered"
                } else if log.end.offset == .zero { "empty" } else { "intact" }
            return [
                node, "\(log.end.epoch)", "\(log.end.offset)", "\(log.committed)", "\(topics)",
                state, log.directory,
            ]
        }
        let header = ["NODE", "EPOCH", "END-OFFSET", "COMMITTED", "TOPICS", "STATE", "DIRECTORY"]
        console.print(TextColumns.table(header, rows))
    }

    /// Returns `named`, or else the most complete log if it has all known committed records.
    private func choose(_ named: SurvivingLog?) throws(Failure) -> SurvivingLog {
        guard let source = named ?? QuorumRecovery.mostComplete(of: logs.map(\.log)),
            !source.contents.records.isEmpty
        else {
            throw Failure(
                "There are no metadata records to recover.",
                remedy: "Pass the log of each surviving controller and broker with --from.")
        }
        for (_, log) in logs {
            guard let reason = log.conflict(with: source) else { continue }
            let text = "\(source.directory) \(reason), according to \(log.directory)."
            guard named != nil else {
                throw Failure(
                    text,
                    remedy: "Add other survivors with --from. To accept the loss, inspect the logs "
                        + "with martlet metadata-shell, and name the one to keep with --use.")
            }
            console.error("Warning: \(text)")
        }
        return source
    }

    /// Returns this controller as the only voter of a dynamic quorum, or `nil` for a static one.
    private func voter(after source: SurvivingLog) throws(Failure) -> Voter? {
        guard let voters = source.contents.voters?.voters else {
            guard controller.isStaticVoter else {
                throw Failure(
                    "The quorum is static, but controller.quorum.voters does not include node "
                        + "\(controller.nodeID).", remedy: "Run the command on one of the voters.")
            }
            return nil
        }
        if source.isRecovered, let other = voters.first,
            (other.voterID, other.voterDirectoryID) != (controller.nodeID, controller.directoryID)
        {
            throw Failure(
                "The quorum has already been recovered on controller \(other.voterID).",
                remedy: "Start that controller, and add this one with add-controller.")
        }
        return Voter(
            key: MemberKey(BrokerID(controller.nodeID), controller.directoryID),
            listeners: controller.endpoints.map {
                QuorumListener(
                    name: $0.listener, endpoint: .init(host: $0.address.host, port: $0.address.port)
                )
            })
    }

    /// Returns the records that close the remote store's term where the source ends (ADR 52). The
    /// recovered offsets would otherwise hide that the store has seen later metadata.
    private func closingTerm(of image: MetadataImage, at end: Offset) -> [MetadataRecord] {
        let configs = image.configs[.allBrokers]
        guard let owner = configs[OwnerConfig.key].flatMap({ OwnerConfig($0) }) else { return [] }
        var history = HistoryConfig.stored(configs[HistoryConfig.key], of: owner.token)
        guard history.closed == nil else { return [] }
        history.closed = end.rawValue..<end.rawValue.saturatingSum(1)
        return [history.record]
    }

    private func recover(_ target: SurvivingLog, from source: SurvivingLog, isDryRun: Bool) throws {
        let recovery = try QuorumRecovery(from: source, among: logs.map(\.log))
        let id = recovery.id
        let voter = try voter(after: source)
        var image = MetadataImage.empty
        try image.replay(source.contents.records)
        try image.replay(closingTerm(of: image, at: source.end.offset))
        let contents = try recovery.contents(of: image.snapshotRecords(), voter: voter)
        let snapshot = try contents.encoded(epoch: id.epoch, now: contents.lastTimestamp) {
            image.metadataVersion.version(of: $0)
        }
        let plan =
            "controller \(controller.nodeID) from \(source.directory), in epoch \(id.epoch) at "
            + "offset \(id.endOffset)."
        guard !isDryRun else { return console.print("DRY RUN of recovering \(plan)") }
        try files.createDirectory(target.directory)
        try files.syncDirectory(controller.metadataDirectory)
        let kept = try recovery.install(snapshot, in: target)
        console.print("Recovered \(plan)")
        if let kept { console.print("Its previous log is in \(kept).") }
        console.print(
            voter == nil
                ? "Before you start any controller, run this command on each other voter, with a "
                    + "copy of \(controller.metadataDirectory) as --from."
                : "It is now the only voter. Start it, and add the others with add-controller.")
    }
}
