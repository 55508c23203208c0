import KafkaWire

/// File operations on the directory of a replica that a node no longer serves.
///
/// Its `set-aside-*` subdirectories may hold the only copy of records, so they outlive the replica
/// unless its topic is deleted.
package enum RemovedReplica {
    /// The start of the name of a set-aside directory.
    static let setAsidePrefix = "set-aside-"

    /// Returns the size of a `-stray` directory, or of the set-aside directories in another one.
    package static func retainedBytes(
        in path: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> Int {
        let isStray = path.hasSuffix(PartitionDirectoryName.Role.stray.rawValue)
        return try size(of: path, prefix: isStray ? "" : setAsidePrefix, fileSystem)
    }

    /// Returns the size of a file, or of those entries of a directory that start with `prefix`.
    private static func size(
        of path: String, prefix: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> Int {
        guard let status = try fileSystem.status(path) else { return 0 }
        guard status.isDirectory else { return status.size }
        var bytes = 0
        for name in try fileSystem.list(path) where name.hasPrefix(prefix) {
            bytes += try size(of: "\(path)/\(name)", prefix: "", fileSystem)
        }
        return bytes
    }

    /// Deletes a directory. A `-delete` directory with set-aside records is instead reduced to
    /// those and its topic ID, and renamed to `-stray`. An interrupted call can be repeated.
    ///
    /// - Returns: The path of the `-stray` directory, if any.
    static func delete(_ path: String, _ fileSystem: any FileSystem) throws(FileError) -> String? {
        let suffix = PartitionDirectoryName.Role.delete.rawValue
        var names: [String] = []
        if path.hasSuffix(suffix) {
            // Otherwise a power failure could bring back a part of the log under its former name.
            try fileSystem.syncDirectory(SmallFile.parent(of: path))
            names = try fileSystem.list(path)
        }
        guard names.contains(where: { $0.hasPrefix(setAsidePrefix) }) else {
            try fileSystem.removeTree(path)
            return nil
        }
        for name in names
        where !name.hasPrefix(setAsidePrefix) && name != PartitionMetadataFile.fileName {
            try fileSystem.removeTree("\(path)/\(name)")
        }
        let stray = String(path.dropLast(suffix.count)) + PartitionDirectoryName.Role.stray.rawValue
        try fileSystem.rename(path, to: stray)
        try fileSystem.syncDirectory(SmallFile.parent(of: path))
        return stray
    }

    /// Renames the set-aside subdirectories of a deleted topic's replica, so that they are deleted
    /// with it.
    package static func releaseSetAside(
        in path: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        for name in try fileSystem.list(path) where name.hasPrefix(setAsidePrefix) {
            try fileSystem.rename("\(path)/\(name)", to: "\(path)/deleted-\(name)")
        }
    }
}
