import BrokerMetrics
import KafkaWire
import LogStorage
import MetadataQuorum

/// Decides which directories without a `meta.properties` are new, and which may be the mount point
/// of a disk that the node had (ADR 71). A node never writes to one of the latter.
struct MountCheck {
    private static let markerName = KnownDirectories.replacedMarkerName

    private let options: NodeOptions
    private let environment: NodeEnvironment
    private var fileSystem: any FileSystem { environment.fileSystem }
    private let ensemble: MetaPropertiesEnsemble
    /// The intact `KnownDirectories` file of each directory.
    private var stored: [String: KnownDirectories] = [:]
    /// The directories that the node had and that are not found, with their paths.
    private var missing: [KafkaUUID: String] = [:]
    /// The log directories that must start offline, with the reason.
    private(set) var unmounted: [String: String] = [:]
    /// The directories that the node had and that still exist, but that its configs no longer list.
    private(set) var unlisted: [String] = []
    /// Whether a voter starts with an empty metadata log after it has had another one.
    private var replacesVoter = false

    /// Examines the directories without changing a file.
    ///
    /// - Throws: `NodeError` if the node cannot start without a directory that is empty or
    ///   omitted.
    init(_ options: NodeOptions, _ environment: NodeEnvironment) throws(NodeError) {
        self.options = options
        self.environment = environment
        ensemble = MetaPropertiesEnsemble.load(
            directories: options.logDirectories, metadataDirectory: options.metadataDirectory,
            from: environment.fileSystem)
        if ensemble.valid.isEmpty, ensemble.failedDirectories.isEmpty, !options.isAlone {
            throw Self.unformatted(options)
        }
        readLists()
        try checkMetadataDirectory()
        // A controller keeps nothing in its other directories.
        guard options.isBroker else { return }
        try checkLogDirectories()
        unlisted = missing.filter(exists).values.sorted()
        for directory in unlisted { try checkJournal(ofUnlisted: directory) }
        let listed =
            options.logDirectories + [options.metadataDirectory, KnownDirectories.unknownPath]
        for path in missing.values.sorted() where !(listed + unlisted).contains(path) {
            environment.report(.directory(.dropped(path: path)))
        }
    }

    /// Returns the error for a node of a multi-node cluster that has no cluster ID.
    static func unformatted(_ options: NodeOptions) -> NodeError {
        let flags = options.hasDynamicQuorum ? "--no-initial-controllers " : ""
        let voter = ", and with \(flags)--replacement if it replaces a voter\(rejoining(options))"
        return NodeError(
            "log directories \(options.logDirectories.joined(separator: ", ")) are not formatted. "
                + "If this node has run before, mount its disks. Otherwise run martlet storage "
                + "format --cluster-id ID --config FILE, with the same cluster id on every node"
                + (options.isController ? voter : ""))
    }

    /// Returns the steps that follow the replacement of a voter's metadata directory, if any.
    private static func rejoining(_ options: NodeOptions) -> String {
        guard options.hasDynamicQuorum, !options.isAlone else { return "" }
        return ". The node then only observes the quorum: run martlet metadata-quorum "
            + "remove-controller with its old directory ID, and add-controller on its machine"
    }

    // MARK: Evidence

    private mutating func readLists() {
        var known: [KafkaUUID: String] = [:]
        for (directory, _) in ensemble.valid {
            do throws(LogDirectoryError) {
                stored[directory] = try KnownDirectories.read(from: directory, in: fileSystem)
            } catch {
                environment.report(.directory(.fileDamaged(error.description)))
            }
            known.merge(stored[directory]?.paths ?? [:]) { first, _ in first }
        }
        missing = known.filter { !isFound($0.key) }.mapValues { path in
            // Another of the node's disks has taken the path, so the mount points have changed.
            let isTaken = ensemble.directoryID(of: path).map { known[$0] != nil } == true
            return isTaken ? KnownDirectories.unknownPath : path
        }
    }

    private func exists(_ id: KafkaUUID, at path: String) -> Bool {
        path != KnownDirectories.unknownPath
            && MetaPropertiesEnsemble.load(
                directories: [path], metadataDirectory: nil, from: fileSystem
            )
            .directoryID(of: path) == id
    }

    private func isFound(_ id: KafkaUUID) -> Bool {
        ensemble.valid.contains { $0.properties.directoryID == id }
    }

    private func mayBeMissing(_ directory: String) -> Bool {
        missing.values.contains { $0 == directory || $0 == KnownDirectories.unknownPath }
    }

    /// An error counts as absence, which never permits a write to an empty directory.
    private func contains(_ name: String, in directory: String) -> Bool {
        do throws(FileError) {
            return try fileSystem.status("\(directory)/\(name)") != nil
        } catch {
            return false
        }
    }

    // MARK: Decisions

    private mutating func checkMetadataDirectory() throws(NodeError) {
        let directory = options.metadataDirectory
        let log = "\(QuorumReplica.topicPartition)"
        // A controller leaves only its lock file in a log directory.
        guard ensemble.emptyDirectories.contains(directory),
            ensemble.hasBeenUsed(in: fileSystem)
                || !options.isBroker
                    && ensemble.valid.contains(where: {
                        contains(LogDirectory.lockFileName, in: $0.directory)
                    })
        else { return }
        replacesVoter = options.isController && !options.isAlone
        guard !contains(Self.markerName, in: directory) else { return }
        let former = ensemble.valid.map(\.directory).first { contains(log, in: $0) }
        if mayBeMissing(directory) || stored.isEmpty && former == nil {
            throw NodeError(
                "cannot use the metadata log directory \(directory): \(reason(for: directory))")
        }
        guard options.isAlone else { return }
        throw NodeError(
            "the metadata log directory \(directory) is new, and this node is the only voter, so "
                + "it would lose all topics. No file was changed. Set metadata.log.dir to "
                + (former ?? "the directory that contains \(log)"))
    }

    private mutating func checkLogDirectories() throws(NodeError) {
        let empty = ensemble.emptyDirectories.filter {
            $0 != options.metadataDirectory && !contains(Self.markerName, in: $0)
        }
        guard !empty.isEmpty, !ensemble.valid.isEmpty else { return }
        do throws(QuorumError) {
            // Apache Kafka and earlier releases write no list.
            for id in try RegisteredDirectories(options, fileSystem).ids
            where !isFound(id) && missing[id] == nil {
                missing[id] = KnownDirectories.unknownPath
            }
        } catch {
            throw NodeError(
                "cannot read the metadata log in \(options.metadataDirectory): \(error)")
        }
        for directory in empty where mayBeMissing(directory) {
            unmounted[directory] = reason(for: directory)
        }
    }

    /// Throws if a listed directory has a log whose newest records are in this one's journal. A
    /// journal that cannot be read is only logged, because its disk may be omitted for that reason.
    private func checkJournal(ofUnlisted directory: String) throws(NodeError) {
        let failed = ensemble.failedDirectories.map(\.directory)
        let listed = options.logDirectories.filter { !failed.contains($0) }
        let logs: [String]
        do throws(LogDirectoryError) {
            logs = try JournalReplay.separatedLogs(of: directory, among: listed, fileSystem)
        } catch {
            let text =
                "cannot read the journal of \(directory), which log.dirs no longer lists: "
                + "\(error). A log that was moved out of it may lack acknowledged records"
            return environment.report(.directory(.fileDamaged(text)))
        }
        guard let first = logs.first else { return }
        let others = logs.count > 1 ? " and of \(logs.count - 1) more" : ""
        throw NodeError(
            "acknowledged records of \(first)\(others) are in the journal of "
                + "\(directory), which log.dirs no longer lists. No file was changed. Move the "
                + "logs back, list \(directory) again, and start and stop the node before you "
                + "move them. Only to continue without those records, delete "
                + "\(directory)/\(Journal.fileName), and any \(JournalMark.path(in: "LOG"))")
    }

    private func reason(for directory: String) -> String {
        let isVoter = options.isController && directory == options.metadataDirectory
        var flags = ""
        if options.isController, options.hasDynamicQuorum {
            flags += isVoter && options.isAlone ? " --standalone" : " --no-initial-controllers"
        }
        if isVoter, !options.isAlone { flags += " --replacement" }
        let loss =
            isVoter && options.isAlone
            ? ". The node is the only voter, so it then has no topics until you recover its "
                + "metadata with martlet metadata-quorum recover" : ""
        return "it has no \(MetaProperties.fileName), and a directory that this node had is "
            + "missing, so nothing was written to it. Mount its disk and restart the node. If that "
            + "disk is lost, mount a new one, stop the node, and run martlet storage format "
            + "--ignore-formatted\(flags) --cluster-id=\(ensemble.clusterID ?? "ID") --config FILE "
            + "or, without a config file, create the empty file \(directory)/\(Self.markerName)"
            + loss + (isVoter ? Self.rejoining(options) : "")
    }

    // MARK: Changes

    /// Keeps a voter whose metadata directory is about to be formatted out of elections until it
    /// has caught up, because it may have voted and acknowledged records in its former log.
    func markReplacedVoter() throws(FileError) {
        guard replacesVoter else { return }
        let log = "\(options.metadataDirectory)/\(QuorumReplica.topicPartition)"
        try fileSystem.createDirectory(log)
        try fileSystem.replaceFile(
            "\(log)/\(QuorumFormat.replacementFileName)", with: [], syncingDirectory: log)
        try fileSystem.syncDirectory(options.metadataDirectory)
    }

    /// Stores the list in each formatted directory. A failure is only logged, because a node must
    /// start on a full disk.
    ///
    /// - Parameter formatted: the directories after the new ones have been formatted.
    func storeList(of formatted: MetaPropertiesEnsemble) {
        let absent = formatted.emptyDirectories + formatted.failedDirectories.map(\.directory)
        var list = KnownDirectories(
            paths: missing.filter {
                $0.value == KnownDirectories.unknownPath
                    ? !absent.isEmpty : (absent + unlisted).contains($0.value)
            })
        for (directory, properties) in formatted.valid {
            if let id = properties.directoryID { list.paths[id] = directory }
        }
        guard list.paths.count > 1 || !stored.isEmpty else { return }
        for (directory, _) in formatted.valid where stored[directory] != list {
            do throws(FileError) {
                try list.write(to: directory, in: fileSystem)
            } catch {
                let text = "cannot store the list of the node's directories: \(error)"
                environment.report(.directory(.fileDamaged(text)))
            }
        }
    }
}

extension NodeOptions {
    fileprivate var hasDynamicQuorum: Bool { quorum?.staticVoters.ids.isEmpty != false }
}
