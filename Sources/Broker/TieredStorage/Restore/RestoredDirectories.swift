import KafkaWire
import LogStorage

/// A node's directories while a restore writes them.
///
/// Each directory has a marker file, which the last step renames to `meta.properties`. A node does
/// not start before that, and a repeated restore deletes only the contents of marked directories.
package struct RestoredDirectories {
    static let markerName = "restore-in-progress"
    /// The names that an empty directory may contain.
    private static let ignored = [LogDirectory.lockFileName, "lost+found"]

    /// Whether an earlier restore of these directories was interrupted.
    package private(set) var wasInterrupted = false
    private let paths: [String]
    let fileSystem: any FileSystem
    private var locks: LogDirectories

    /// Creates and locks the directories. Throws if one has other contents than those of an
    /// interrupted restore.
    package init(_ paths: [String], _ fileSystem: any FileSystem) throws {
        self.paths = paths
        self.fileSystem = fileSystem
        for path in paths where try fileSystem.status(path) != nil {
            let names = try fileSystem.list(path).filter { !Self.ignored.contains($0) }
            if names.contains(Self.markerName), !names.contains(MetaProperties.fileName) {
                wasInterrupted = true
            } else if !names.isEmpty {
                throw RestoreError(
                    "The log directory \(path) is not empty.",
                    remedy: "A restore replaces all of a node's data: move the contents away, or "
                        + "configure other directories.")
            }
        }
        locks = try LogDirectories.open(paths, in: fileSystem)
        if let (path, reason) = locks.offline.first {
            throw RestoreError("The log directory \(path) cannot be used: \(reason).")
        }
    }

    /// Marks the directories, and deletes the files of an interrupted restore.
    package func begin() throws {
        for path in paths {
            try fileSystem.open("\(path)/\(Self.markerName)", .create).close()
            try fileSystem.syncDirectory(path)
            for name in try fileSystem.list(path)
            where name != Self.markerName && !Self.ignored.contains(name) {
                try fileSystem.removeTree("\(path)/\(name)")
            }
        }
    }

    /// Writes the checkpoints of the replicas in a log directory, which must be closed.
    func writeCheckpoints(_ logs: [TopicPartition: Range<Offset>], in path: String) throws {
        let starts = logs.mapValues(\.lowerBound)
        let ends = logs.mapValues(\.upperBound)
        try OffsetCheckpoint(.logStartOffset, in: path, fileSystem: fileSystem).write(starts)
        try OffsetCheckpoint(.recoveryPoint, in: path, fileSystem: fileSystem).write(ends)
        try OffsetCheckpoint(.highWatermark, in: path, fileSystem: fileSystem).write(ends)
        // The logs need no recovery, but the broker has no earlier epoch.
        try CleanShutdownFile(in: path, fileSystem: fileSystem).write(brokerEpoch: -1)
    }

    /// Formats the directories, and releases their locks.
    package mutating func finish(_ properties: (String) -> MetaProperties) throws {
        for path in paths {
            try fileSystem.replaceFile(
                "\(path)/\(Self.markerName)", with: properties(path).encoded())
        }
        for path in paths {
            try fileSystem.rename(
                "\(path)/\(Self.markerName)", to: "\(path)/\(MetaProperties.fileName)")
            try fileSystem.syncDirectory(path)
        }
        locks.releaseLocks()
    }
}
