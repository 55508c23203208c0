import KafkaWire

/// One directory of `log.dirs`: its path, ID and state.
public struct LogDirectory: Sendable {
    /// Whether the directory is in service. An offline directory stays offline until the node
    /// restarts.
    public enum State: Sendable, Equatable {
        case online
        /// Offline, with a description of the first failure for operators.
        case offline(reason: String)
    }

    /// The name of the lock file that prevents a second node from using the directory.
    public static let lockFileName = ".lock"

    public let path: String
    /// The `directory.id` from `meta.properties`; `nil` until the directory is formatted.
    public internal(set) var id: KafkaUUID?
    public internal(set) var state: State
    /// Whether the directory is excluded from new partitions (`cordoned.log.dirs`, KIP-1066).
    public var isCordoned = false
    /// The number of replicas in the directory, excluding those being moved into it.
    public internal(set) var partitionCount = 0
    var lock: (any FileLock)?

    public var isOnline: Bool { state == .online }

    /// Returns the directory's clean shutdown marker.
    public func cleanShutdownFile(in fileSystem: any FileSystem) -> CleanShutdownFile {
        CleanShutdownFile(in: path, fileSystem: fileSystem)
    }

    /// Returns the path of a partition directory within this log directory.
    public func path(of name: PartitionDirectoryName) -> String { SmallFile.path(path, name.name) }

    /// Renames a partition's directory durably: to delete it later, to set it aside as a stray, or
    /// to make a future replica the current one.
    public func rename(
        _ old: PartitionDirectoryName, to new: PartitionDirectoryName,
        in fileSystem: any FileSystem
    ) throws(FileError) {
        try fileSystem.rename(path(of: old), to: path(of: new))
        try fileSystem.syncDirectory(path)
    }
}
