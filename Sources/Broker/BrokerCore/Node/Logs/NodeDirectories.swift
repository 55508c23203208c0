import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The node's log directories, shared by the controller and the I/O threads, behind a lock.
public final class NodeDirectories: DirectoryAccess, @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.
    private let lock: any PartitionLock
    /// Held while a checkpoint is written, so that the last one written includes the state of all
    /// earlier ones. Each directory has its own, so that a hung disk does not block the others.
    private let checkpointLocks: [String: any PartitionLock]
    private var directories: LogDirectories
    /// The metadata log's directory, if it is not one of the log directories.
    private var metadata: LogDirectories?
    private let fileSystem: any FileSystem
    /// See `MountCheck.unlisted`. The node never changes them.
    let unlisted: [String]
    public let moves: ReplicaMoves
    public let space: DiskSpace
    /// The most recently published partitions of this node, used for the directories' checkpoints.
    private var topics: ShardedDictionary<KafkaUUID, TopicCells> = [:]
    /// Whether all partitions found on disk at startup have been opened. No checkpoint is written
    /// before that, because it would lose the entries of the others.
    private var isComplete = false
    /// The offset up to which each log is compacted, by directory.
    private var cleaned: [String: [TopicPartition: Offset]] = [:]
    /// The partitions that may appear in each directory's checkpoints.
    private var checkpointed: [String: Set<TopicPartition>] = [:]
    /// The contents of each directory's high watermark checkpoint. That file is due every few
    /// seconds and is not rewritten if unchanged. The other checkpoints always are, so that an idle
    /// node still detects a disk failure.
    private var highWatermarks: [String: [(TopicPartition, Offset)]] = [:]
    private var withheldLogs: [TopicPartition: PlannedOpen] = [:]

    init(
        _ directories: LogDirectories, metadata: LogDirectories?, unlisted: [String] = [],
        fileSystem: any FileSystem,
        space: DiskSpace, random: SplitMix64, makeLock: () -> any PartitionLock
    ) {
        self.directories = directories
        self.metadata = metadata
        self.unlisted = unlisted
        self.space = space
        for failed in directories.offline { space.remove(failed.directory) }
        self.fileSystem = fileSystem
        moves = ReplicaMoves(fileSystem: fileSystem, random: random, makeLock: makeLock)
        lock = makeLock()
        checkpointLocks = directories.all.reduce(into: [:]) { $0[$1.path] = makeLock() }
    }

    package var online: [LogDirectory] { lock.locked { directories.online } }
    var all: [LogDirectory] { lock.locked { directories.all } }
    func isOnline(_ path: String) -> Bool {
        lock.locked { directories.directory(at: path)?.isOnline ?? false }
    }

    /// Returns the candidate directories for a new replica, best first, and the full ones last.
    func choices(preferring id: KafkaUUID?) -> [LogDirectory] {
        let all = lock.locked { directories.choices(preferring: id) }
        let full = space.fullDirectories
        return all.filter { !full.contains($0.path) } + all.filter { full.contains($0.path) }
    }
    func countPartitions(_ change: Int, in path: String) {
        lock.locked { directories.countPartitions(change, in: path) }
    }
    func cordon(_ paths: Set<String>) { lock.locked { directories.cordon(paths) } }
    func fail(_ path: String, reason: String) -> Bool {
        space.remove(path)
        return lock.locked { directories.fail(path, reason: reason) }
    }
    func releaseLocks() {
        lock.locked {
            directories.releaseLocks()
            metadata?.releaseLocks()
        }
    }

    /// The `WithheldLogs`. The checkpoints keep their entries.
    var withheld: [TopicPartition: PlannedOpen] { lock.locked { withheldLogs } }
    func setWithheld(_ plan: PlannedOpen?, for name: TopicPartition) {
        lock.locked { withheldLogs[name] = plan }
    }

    // MARK: DirectoryAccess

    public func statuses() -> [DirectoryStatus] {
        all.map { directory in
            guard directory.isOnline else {
                return DirectoryStatus(
                    path: directory.path, error: .kafkaStorageError, totalBytes: -1,
                    usableBytes: -1)
            }
            let space = fileSystem.space(of: directory.path)
            var status = DirectoryStatus(
                path: directory.path, error: .none, totalBytes: space?.total ?? -1,
                usableBytes: space?.usable ?? -1)
            status.isCordoned = directory.isCordoned
            return status
        }
    }

    /// Enables checkpoints, once all partitions found on disk have been opened.
    func partitionsAreOpen() { lock.locked { isComplete = true } }

    /// Sets the partitions that later checkpoints cover.
    func publish(_ topics: ShardedDictionary<KafkaUUID, TopicCells>) {
        lock.locked { self.topics = topics }
    }

    /// Frees file descriptors by closing the files of all partitions that no other thread is using.
    ///
    /// Never waits for a partition, so the caller may hold the lock of one.
    public func closeIdleFiles() {
        for topic in lock.locked({ topics }).values {
            for case let cell? in topic.partitions { cell.closeFilesUnlessBusy() }
        }
    }

    private func cells(in directory: String) -> [PartitionCell] {
        lock.locked { topics }.values.flatMap { $0.partitions.compactMap { $0 } }
            .filter { $0.logDirectory == directory }
    }

    public func cleanedOffset(of partition: TopicPartition, in directory: String) -> Offset? {
        lock.locked { cleaned[directory]?[partition] }
    }

    @discardableResult
    public func recordCleaned(
        _ partition: TopicPartition, to offset: Offset?, in directory: String
    ) -> Bool {
        lock.locked {
            let old = cleaned[directory]?[partition]
            cleaned[directory, default: [:]][partition] = offset
            return old != offset
        }
    }

    public func recordMove(_ partition: TopicPartition, from source: String, to target: String) {
        lock.locked {
            cleaned[target, default: [:]][partition] = cleaned[source]?.removeValue(
                forKey: partition)
            directories.countPartitions(-1, in: source)
            directories.countPartitions(1, in: target)
        }
    }

    public func checkpoint(
        _ kind: OffsetCheckpoint.Kind, of directory: String
    ) throws(FileError) {
        checkpointLocks[directory]?.enter()
        defer { checkpointLocks[directory]?.leave() }
        guard lock.locked({ isComplete }) else { return }
        var entries = moves.offsets(kind, in: directory).map { ($0.key, $0.value) }
        for cell in cells(in: directory) {
            let recorded = cell.locked { offset(kind, of: $0, in: directory) }
            if let recorded { entries.append((cell.topicPartition, recorded)) }
        }
        for (name, plan) in withheld where plan.directory == directory {
            entries.append((name, plan.load.offset(kind)))
        }
        let file = OffsetCheckpoint(kind, in: directory, fileSystem: fileSystem)
        if kind == .highWatermark,
            let written = lock.locked({ highWatermarks.removeValue(forKey: directory) }),
            // The order depends on hashing, but rarely changes.
            written.elementsEqual(entries, by: ==)
                || Dictionary(written, uniquingKeysWith: { $1 })
                    == Dictionary(entries, uniquingKeysWith: { $1 }),
            try fileSystem.status(file.path) != nil
        {
            lock.locked { highWatermarks[directory] = entries }
            return
        }
        let offsets = Dictionary(entries) { $1 }
        recordCheckpoint(Set(offsets.keys), in: directory)
        try file.write(offsets)
        if kind == .highWatermark { lock.locked { highWatermarks[directory] = entries } }
    }

    /// Records partitions that may appear in the directory's checkpoints from now on.
    func recordCheckpoint(_ names: Set<TopicPartition>, in directory: String) {
        lock.locked { checkpointed[directory, default: []].formUnion(names) }
    }

    public func forget(
        _ names: Set<TopicPartition>, in directory: String
    ) throws(FileError) {
        checkpointLocks[directory]?.enter()
        defer { checkpointLocks[directory]?.leave() }
        let isNamed = lock.locked { !(checkpointed[directory]?.isDisjoint(with: names) ?? true) }
        guard isNamed else { return }
        sometimes(.checkpointForgets)
        lock.locked { highWatermarks[directory] = nil }
        for kind in OffsetCheckpoint.Kind.allCases {
            try OffsetCheckpoint(kind, in: directory, fileSystem: fileSystem).remove(names)
        }
        lock.locked { checkpointed[directory, default: []].subtract(names) }
    }

    /// Returns a replica's checkpoint value, or `nil` if it can be derived from the log itself.
    private func offset(
        _ kind: OffsetCheckpoint.Kind, of replica: PartitionReplica, in directory: String
    ) -> Offset? {
        // Omit a deleted log from the checkpoint: a new log may already use its topic name and
        // partition.
        if replica.log.isRetired { return nil }
        switch kind {
        case .recoveryPoint: return replica.log.flushedOffset
        case .highWatermark: return replica.highWatermark
        case .logStartOffset:
            let start = replica.log.logStartOffset
            let isStored = start > replica.log.firstSegmentOffset || replica.log.keepsRemoteHead
            return isStored ? start : nil
        case .cleaner: return cleanedOffset(of: replica.log.topicPartition, in: directory)
        }
    }
}

extension DirectoryAccess {
    /// Returns the log directory that `text` names, or else `text`. Empty and `.` components do not
    /// matter, and a relative path names the shortest directory that ends with it.
    func path(spelled text: String) -> String {
        func components(_ path: String) -> [Substring] {
            path.split(separator: "/").filter { $0 != "." }
        }
        let wanted = components(text)
        let compared = text.hasPrefix("/") || wanted.isEmpty ? Int.max : wanted.count
        return space.all.map(\.path).filter {
            components($0).suffix(compared).elementsEqual(wanted)
        }
        .min { $0.count < $1.count } ?? text
    }
}
