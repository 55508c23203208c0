import KafkaWire

/// The signs that tiered storage (KIP-405) leaves in log directories.
///
/// A node without a remote store writes none of them, so they distinguish a topic that was tiered
/// from one that merely has `remote.storage.enable=true`. Reading them changes no file.
public struct TieredStorageTraces: Sendable {
    /// The directory of a replica, or of a future replica.
    public struct Replica: Sendable {
        /// The partition that the directory is named after.
        public let partition: TopicPartition
        /// The path of the replica's directory.
        public let path: String

        /// Returns whether Martlet has tiered this replica.
        package func hasRemoteStart(in fileSystem: any FileSystem) throws(FileError) -> Bool {
            try fileSystem.status(SmallFile.path(path, RemoteStartFile.name)) != nil
        }
    }

    /// The replicas in the directories that were read.
    public private(set) var replicas: [Replica] = []
    /// Whether a directory has `remote-log-index-cache`, which a broker with tiered storage
    /// creates at every start.
    public private(set) var hasIndexCache = false
    /// The topics that were checkpointed as tiered at the last clean shutdown.
    public private(set) var checkpointedTopics: Set<String> = []

    public init() {}

    /// Adds the traces in one log directory, which need not exist.
    public mutating func read(
        _ directory: String, in fileSystem: any FileSystem
    ) throws(LogDirectoryError) {
        let found: [PartitionDirectoryName]
        do throws(FileError) {
            guard try fileSystem.status(directory)?.isDirectory == true else { return }
            let names = try fileSystem.list(directory)
            hasIndexCache = hasIndexCache || names.contains(LogDirectoryScan.remoteIndexCache)
            found = names.compactMap { PartitionDirectoryName(parsing: $0) }
        } catch {
            throw .io(error)
        }
        for name in found where name.role == .current || name.role == .future {
            replicas.append(
                Replica(partition: name.topicPartition, path: SmallFile.path(directory, name.name)))
        }
        // Use the log start offset checkpoint only after a clean shutdown. After a crash, an
        // untiered log's entry can also precede its first segment.
        guard try CleanShutdownFile(in: directory, fileSystem: fileSystem).read() != nil else {
            return
        }
        let starts = try OffsetCheckpoint(.logStartOffset, in: directory, fileSystem: fileSystem)
            .read()
        for name in found where name.role == .current {
            // Kafka checkpoints an untiered log's start offset only if it is above the first
            // segment's base offset, so any other entry indicates tiering.
            guard let start = starts[name.topicPartition],
                let base = try Self.firstSegment(SmallFile.path(directory, name.name), fileSystem),
                start <= base
            else { continue }
            checkpointedTopics.insert(name.topicPartition.topic)
        }
    }

    private static func firstSegment(
        _ directory: String, _ fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> Offset? {
        do throws(FileError) {
            return try fileSystem.list(directory).compactMap { SegmentFileName($0) }
                .filter { $0.kind == .log && $0.state == .live }.map(\.baseOffset).min()
        } catch {
            throw .io(error)
        }
    }
}
