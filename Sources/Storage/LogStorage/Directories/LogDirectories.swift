import KafkaWire

/// All log directories of a node, in configuration order.
///
/// The owner synchronizes access to this value. A directory goes offline permanently at its first
/// failure; the others stay in service.
public struct LogDirectories: Sendable {
    /// Every directory, online or not.
    public private(set) var all: [LogDirectory]

    /// Creates any missing directories and locks all of them.
    ///
    /// A directory that fails with an I/O error starts offline. Throws `locked` if another node
    /// uses a directory, and `inconsistent` if one is listed twice or none is usable. In both cases
    /// the locks acquired so far are released.
    ///
    /// - Parameter offline: the directories that start offline without being accessed, with the
    ///   reason.
    public static func open(
        _ paths: [String], keepingOffline offline: [String: String] = [:],
        in fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> LogDirectories {
        var directories = LogDirectories(all: [])
        do throws(LogDirectoryError) {
            for path in paths.map(normalized) {
                guard !directories.all.contains(where: { $0.path == path }) else {
                    throw .inconsistent("the log directory \(path) is listed twice in log.dirs")
                }
                if let reason = offline[path] {
                    directories.all.append(
                        LogDirectory(path: path, state: .offline(reason: reason)))
                } else {
                    directories.all.append(try open(path, fileSystem))
                }
            }
            guard !directories.online.isEmpty else {
                let reasons = directories.offline.map { "\($0.directory): \($0.reason)" }
                throw .inconsistent(
                    "all log directories are offline: "
                        + reasons.joined(separator: "; "))
            }
        } catch {
            directories.releaseLocks()
            throw error
        }
        return directories
    }

    private static func open(
        _ path: String, _ fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> LogDirectory {
        let lock: (any FileLock)?
        do throws(FileError) {
            try create(path, fileSystem)
            lock = try fileSystem.lock(SmallFile.path(path, LogDirectory.lockFileName))
        } catch {
            let reason = LogDirectoryError.io(error).description
            return LogDirectory(path: path, state: .offline(reason: reason))
        }
        guard let lock else { throw .locked(directory: path) }
        return LogDirectory(path: path, state: .online, lock: lock)
    }

    /// Durably creates the directory and its missing parents. Otherwise a power failure could drop
    /// the directory entry, and with it all data stored there.
    private static func create(_ path: String, _ fileSystem: any FileSystem) throws(FileError) {
        var missing: [String] = []
        var next = path
        while next != "/", next != ".", try fileSystem.status(next) == nil {
            missing.append(next)
            next = SmallFile.parent(of: next)
        }
        try fileSystem.createDirectory(path)
        for made in missing.reversed() {
            try fileSystem.syncDirectory(SmallFile.parent(of: made))
        }
    }

    private static func normalized(_ path: String) -> String {
        var path = path
        while path.count > 1, path.hasSuffix("/") { path.removeLast() }
        return path
    }

    /// Adopts the directory IDs from `meta.properties`. A directory whose file cannot be read goes
    /// offline.
    public mutating func adopt(_ ensemble: MetaPropertiesEnsemble) {
        for index in all.indices {
            all[index].id = ensemble.directoryID(of: all[index].path)
        }
        for failed in ensemble.failedDirectories {
            fail(failed.directory, reason: failed.error.description)
        }
    }

    // MARK: State

    /// The online directories.
    public var online: [LogDirectory] { all.filter(\.isOnline) }
    /// The offline directories, with the reason.
    public var offline: [(directory: String, reason: String)] {
        all.compactMap { directory in
            guard case .offline(let reason) = directory.state else { return nil }
            return (directory.path, reason)
        }
    }
    /// Returns the directory with the given path.
    public func directory(at path: String) -> LogDirectory? { all.first { $0.path == path } }

    /// Takes a directory offline and releases its lock. Returns false if it was already offline.
    @discardableResult
    public mutating func fail(_ path: String, reason: String) -> Bool {
        guard let index = all.firstIndex(where: { $0.path == path }), all[index].isOnline else {
            return false
        }
        all[index].state = .offline(reason: reason)
        all[index].lock?.unlock()
        all[index].lock = nil
        return true
    }

    /// Marks exactly these paths as cordoned.
    public mutating func cordon(_ paths: Set<String>) {
        for index in all.indices { all[index].isCordoned = paths.contains(all[index].path) }
    }

    /// Adjusts the directory's replica count by `change`, which may be negative.
    public mutating func countPartitions(_ change: Int, in path: String) {
        guard let index = all.firstIndex(where: { $0.path == path }) else { return }
        all[index].partitionCount += change
        precondition(
            all[index].partitionCount >= 0, "the replica count of \(path) must not be negative")
    }

    /// Returns the candidate directories for a new replica, best first: the requested one if it is
    /// online, otherwise those with the fewest replicas. The result is empty if no directory is
    /// online.
    ///
    /// Cordoned directories are skipped unless there are no others.
    public func choices(preferring id: KafkaUUID? = nil) -> [LogDirectory] {
        let online = self.online
        if let id, let preferred = online.first(where: { $0.id == id }) { return [preferred] }
        let open = online.filter { !$0.isCordoned }
        guard !open.isEmpty else { return Array(online.prefix(1)) }
        // Ties keep the configuration order.
        return open.enumerated()
            .sorted {
                ($0.element.partitionCount, $0.offset) < ($1.element.partitionCount, $1.offset)
            }
            .map(\.element)
    }

    /// Releases every lock. This is a node's last operation on its directories.
    public mutating func releaseLocks() {
        for index in all.indices {
            all[index].lock?.unlock()
            all[index].lock = nil
        }
    }
}
