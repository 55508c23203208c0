import KafkaWire
import Synchronization

/// An in-memory file system with simulated power failures and fault injection, for tests and
/// simulation.
///
/// It guarantees no more than POSIX: a power failure loses some or all unsynced bytes and directory
/// entries. A single lock makes it thread-safe.
public final class MemoryFileSystem: FileSystem, @unchecked Sendable {
    // `@unchecked Sendable` is sound because `root`, its nodes and all other state are only
    // accessed under `lock`.
    private let lock = Mutex(())
    private var root: MemoryNode
    private var locked: Set<String> = []
    /// The modification time for changes, in milliseconds since the epoch.
    private var time: Int64 = 0
    private var failure: Failure?
    private var waits = 0
    private var syncs = 0
    /// The directories that are volumes of a limited size.
    private var volumes: [Volume] = []
    /// Caches directory lookups by path, until any directory is removed or renamed.
    private var directories: [String: MemoryNode] = [:]

    private struct Volume {
        let path: String
        let total: Int64
        /// The part of `total` that is available to the files under `path`.
        let capacity: Int64
    }

    /// A fault to inject.
    public struct Failure: Sendable {
        /// The number of changes (write, truncate, sync, create, rename, remove, directory sync)
        /// that succeed before the fault.
        public var after: Int
        /// Restricts the fault to this operation; `nil` matches all changes. File reads and
        /// lookups fail only if this is `read` or `status`.
        public var operation: String?
        /// Restricts the fault to paths with this suffix.
        public var suffix: String
        /// Restricts the fault to paths with this prefix, such as one disk of several.
        public var prefix: String
        public var code: Int32
        /// Whether all later changes also fail, as after a power failure. Otherwise only one fails.
        public var isPermanent: Bool
        /// The number of bytes that the failing write still writes.
        public var partialBytes: Int
        fileprivate var hasHappened = false

        public init(
            after: Int = 0, operation: String? = nil, suffix: String = "",
            prefix: String = "", code: Int32 = ErrorNumber.inputOutput, isPermanent: Bool = false,
            partialBytes: Int = 0
        ) {
            self.after = after
            self.operation = operation
            self.suffix = suffix
            self.prefix = prefix
            self.code = code
            self.isPermanent = isPermanent
            self.partialBytes = partialBytes
        }
    }

    public init() { root = MemoryNode(.directory) }
    private init(root: MemoryNode, time: Int64, volumes: [Volume]) {
        self.root = root
        self.volumes = volumes
        self.time = time
    }

    // MARK: Faults

    /// Returns the file system that a power failure at this moment would leave. The receiver is
    /// unchanged.
    ///
    /// Without a seed, no unsynced change survives. With a seed, a valid random subset survives.
    public func afterPowerCut(seed: UInt64? = nil) -> MemoryFileSystem {
        var survival = PowerCutSurvival(seed.map { .drawn(SplitMix64(seed: $0)) } ?? .nothing)
        return left(by: &survival)
    }

    func left(by survival: inout PowerCutSurvival) -> MemoryFileSystem {
        lock.withLock { _ in
            var made: [ObjectIdentifier: MemoryNode] = [:]
            return MemoryFileSystem(
                root: root.afterPowerCut(&survival, &made), time: time, volumes: volumes)
        }
    }

    /// Evicts all files from the simulated page cache. Each is read from disk until it is
    /// prefetched.
    public func dropCaches() {
        lock.withLock { _ in Self.dropCache(root) }
    }

    private static func dropCache(_ node: MemoryNode) {
        node.isCold = node.kind == .file
        for child in node.names.values { dropCache(child) }
    }

    /// The number of reads that had to wait for the disk since the first `dropCaches`.
    public var readsFromDisk: Int { lock.withLock { _ in waits } }

    /// The number of successful syncs of files and directories.
    package var syncCount: Int { lock.withLock { _ in syncs } }

    /// Returns the file system as it would be after the process is killed, with all writes intact.
    public func afterKill() -> MemoryFileSystem {
        lock.withLock { _ in
            var made: [ObjectIdentifier: MemoryNode] = [:]
            return MemoryFileSystem(root: Self.copy(root, &made), time: time, volumes: volumes)
        }
    }

    private static func copy(
        _ node: MemoryNode, _ made: inout [ObjectIdentifier: MemoryNode]
    ) -> MemoryNode {
        if let known = made[ObjectIdentifier(node)] { return known }
        let duplicate = MemoryNode(node.kind)
        made[ObjectIdentifier(node)] = duplicate
        duplicate.modified = node.modified
        duplicate.badBlock = node.badBlock
        duplicate.bytes = node.bytes
        duplicate.durableBytes = node.durableBytes
        duplicate.changes = node.changes
        for (name, child) in node.names.sorted(by: { $0.key < $1.key }) {
            duplicate.names[name] = copy(child, &made)
        }
        for (name, child) in node.durableNames.sorted(by: { $0.key < $1.key }) {
            duplicate.durableNames[name] = copy(child, &made)
        }
        for change in node.nameChanges {
            duplicate.nameChanges.append(change.map { ($0.name, $0.node.map { copy($0, &made) }) })
        }
        return duplicate
    }

    /// The number of changes that will succeed before the injected fault; `nil` once it has
    /// occurred.
    public var callsToFailure: Int? {
        lock.withLock { _ in failure.flatMap { $0.hasHappened ? nil : $0.after } }
    }
    /// Sets the next fault, or none.
    public func fail(_ next: Failure?) { lock.withLock { _ in failure = next } }
    /// Makes reads of these positions of a file fail with EIO, until the file is replaced.
    package func setBadBlock(_ positions: Range<Int>, of path: String) {
        lock.withLock { _ in find(path)?.badBlock = positions }
    }
    /// Sets the modification time for later changes.
    public func setTime(_ ms: Int64) { lock.withLock { _ in time = ms } }

    /// Counts a call, and throws if the injected fault applies to it. Must be called under the
    /// lock.
    private func willCall(_ operation: String, _ path: String) throws(FileError) {
        if var next = failure, next.operation ?? operation == operation,
            path.hasSuffix(next.suffix), path.hasPrefix(next.prefix)
        {
            if next.after <= 0 {
                next.hasHappened = true
                failure = next.isPermanent ? next : nil
                throw FileError(
                    operation: operation, path: path, code: next.code, message: "injected fault")
            }
            next.after -= 1
            failure = next
        }
    }

    // MARK: Space

    /// Turns a directory into a volume of `total` bytes, of which `usable` are free now. Writes
    /// beyond that fail with ENOSPC, and deletions free space. The limit survives crashes.
    package func setSpace(of directory: String, total: Int64, usable: Int64) {
        lock.withLock { _ in
            let capacity = (find(directory)?.usedBytes ?? 0) + usable
            volumes.removeAll { $0.path == directory }
            volumes.append(Volume(path: directory, total: total, capacity: capacity))
        }
    }

    public func space(of path: String) -> (total: Int64, usable: Int64)? {
        lock.withLock { _ in lockedSpace(of: path) }
    }

    private func lockedSpace(of path: String) -> (total: Int64, usable: Int64)? {
        volumes.first { path == $0.path || path.hasPrefix($0.path + "/") }
            .map { ($0.total, max(0, $0.capacity - (find($0.path)?.usedBytes ?? 0))) }
    }

    /// Writes the part that fits and throws ENOSPC, unless the volume has space for all bytes.
    private func requireSpace(
        for bytes: [UInt8], at position: Int, of node: MemoryNode, _ path: String
    ) throws(FileError) {
        let growth = position + bytes.count - node.bytes.count
        guard growth > 0, let usable = lockedSpace(of: path)?.usable, usable < growth else {
            return
        }
        let part = Array(bytes.dropLast(growth - Int(usable)))
        if !part.isEmpty { node.apply(.write(part, at: position)) }
        throw FileError(
            operation: "write", path: path, code: ErrorNumber.noSpace,
            message: "no space left on device")
    }

    // MARK: Lookup

    private static func missing(_ operation: String, _ path: String) -> FileError {
        FileError(
            operation: operation, path: path, code: ErrorNumber.notFound,
            message: "no such file or directory")
    }

    private static func split(_ path: String) -> (parent: String, name: String) {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return ("", path) }
        return (String(path[..<slash]), String(path[path.utf8.index(after: slash)...]))
    }

    private func find(_ path: String) -> MemoryNode? {
        let (parent, name) = Self.split(path)
        if let holder = directories[parent] { return name.isEmpty ? holder : holder.names[name] }
        guard let holder = walk(parent), holder.kind == .directory else { return nil }
        directories[parent] = holder
        return name.isEmpty ? holder : holder.names[name]
    }

    private func walk(_ path: String) -> MemoryNode? {
        var node = root
        for name in path.split(separator: "/") {
            guard let next = node.names[String(name)] else { return nil }
            node = next
        }
        return node
    }

    private func directory(
        _ path: String, _ operation: String
    ) throws(FileError) -> MemoryNode {
        if let known = directories[path] { return known }
        guard let node = find(path), node.kind == .directory else {
            throw Self.missing(operation, path)
        }
        return node
    }

    /// `Mutex.withLock` with a typed throw.
    private func locked<T>(
        _ body: () throws(FileError) -> T
    ) throws(FileError) -> T {
        try lock.withLock { _ throws(FileError) in try body() }
    }

    // MARK: FileSystem

    public func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any StorageFile {
        try locked { () throws(FileError) in
            if let node = find(path) {
                guard node.kind == .file else { throw Self.missing("open", path) }
                return MemoryFile(self, node, path)
            }
            guard mode == .create else { throw Self.missing("open", path) }
            let (parent, name) = Self.split(path)
            let holder = try directory(parent, "open")
            try willCall("create", path)
            let node = MemoryNode(.file)
            node.modified = time
            holder.apply([(name, node)])
            return MemoryFile(self, node, path)
        }
    }

    public func list(_ path: String) throws(FileError) -> [String] {
        try locked { () throws(FileError) in try directory(path, "list").names.keys.sorted() }
    }

    public func status(_ path: String) throws(FileError) -> FileStatus? {
        try locked { () throws(FileError) in
            if failure?.operation == "status" { try willCall("status", path) }
            guard let node = find(path) else { return nil }
            return FileStatus(
                isDirectory: node.kind == .directory, size: node.bytes.count,
                modified: node.modified)
        }
    }

    public func createDirectory(_ path: String) throws(FileError) {
        try locked { () throws(FileError) in
            var node = root
            for name in path.split(separator: "/") {
                if let next = node.names[String(name)] {
                    node = next
                } else {
                    try willCall("createDirectory", path)
                    let new = MemoryNode(.directory)
                    node.apply([(String(name), new)])
                    node = new
                }
            }
        }
    }

    public func remove(_ path: String) throws(FileError) {
        try locked { () throws(FileError) in
            guard let node = find(path) else { throw Self.missing("remove", path) }
            guard node.names.isEmpty else {
                throw FileError(
                    operation: "remove", path: path, code: ErrorNumber.notEmpty,
                    message: "directory not empty")
            }
            let (parent, name) = Self.split(path)
            try willCall("remove", path)
            try directory(parent, "remove").apply([(name, nil)])
            if node.kind == .directory { directories = [:] }
        }
    }

    public func removeTree(_ path: String) throws(FileError) {
        guard let status = try status(path) else { return }
        if status.isDirectory {
            for name in try list(path) { try removeTree("\(path)/\(name)") }
        }
        try remove(path)
    }

    public func rename(_ path: String, to newPath: String) throws(FileError) {
        try locked { () throws(FileError) in
            guard let node = find(path) else { throw Self.missing("rename", path) }
            let (parent, name) = Self.split(path)
            let (newParent, newName) = Self.split(newPath)
            let from = try directory(parent, "rename")
            let to = try directory(newParent, "rename")
            try willCall("rename", path)
            if node.kind == .directory { directories = [:] }
            if from === to {
                from.apply([(name, nil), (newName, node)])
            } else {
                to.apply([(newName, node)])
                from.apply([(name, nil)])
            }
        }
    }

    public func syncDirectory(_ path: String) throws(FileError) {
        try locked { () throws(FileError) in
            let node = try directory(path, "syncDirectory")
            try willCall("syncDirectory", path)
            node.syncNames()
            syncs += 1
        }
    }

    public func lock(_ path: String) throws(FileError) -> (any FileLock)? {
        _ = try open(path, .create)
        let isNew = lock.withLock { _ in locked.insert(path).inserted }
        return isNew ? MemoryFileLock(self, path) : nil
    }

    fileprivate func unlock(_ path: String) { lock.withLock { _ in _ = locked.remove(path) } }

    // MARK: Files

    fileprivate func isCold(_ node: MemoryNode, _ positions: Range<Int>) -> Bool {
        lock.withLock { _ in node.isCold || node.badBlock.overlaps(positions) }
    }

    fileprivate func prefetch(_ node: MemoryNode) { lock.withLock { _ in node.isCold = false } }

    fileprivate func read(
        _ node: MemoryNode, _ path: String, at position: Int,
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int {
        try locked { () throws(FileError) in
            if failure?.operation == "read" { try willCall("read", path) }
            if node.isCold { waits += 1 }
            let count = max(0, min(buffer.count, node.bytes.count - position))
            guard count > 0 else { return 0 }
            if node.badBlock.overlaps(position..<position + count) {
                throw FileError(
                    operation: "read", path: path, code: ErrorNumber.inputOutput,
                    message: "bad block")
            }
            // `count` bytes fit into the buffer.
            unsafe buffer.copyBytes(from: node.bytes[position..<position + count])
            return count
        }
    }

    fileprivate func change(
        _ node: MemoryNode, _ path: String, _ change: MemoryNode.FileChange
    ) throws(FileError) {
        try locked { () throws(FileError) in
            let partial = failure?.partialBytes ?? 0
            switch change {
            case .truncate: try willCall("truncate", path)
            case .write(let bytes, let position):
                do throws(FileError) {
                    try willCall("write", path)
                } catch {
                    if partial > 0 {
                        node.apply(.write(Array(bytes.prefix(partial)), at: position))
                    }
                    throw error
                }
                try requireSpace(for: bytes, at: position, of: node, path)
            }
            node.apply(change)
            node.modified = time
        }
    }

    fileprivate func sync(_ node: MemoryNode, _ path: String) throws(FileError) {
        try locked { () throws(FileError) in
            try willCall("sync", path)
            node.sync()
            syncs += 1
        }
    }

    fileprivate func size(_ node: MemoryNode) -> Int { lock.withLock { _ in node.bytes.count } }
}

/// An open file of a `MemoryFileSystem`, whose lock guards the node.
private final class MemoryFile: StorageFile, @unchecked Sendable {
    // `@unchecked Sendable` is sound because only the file system accesses the node, under its
    // lock.
    private let fileSystem: MemoryFileSystem
    private let node: MemoryNode
    private let path: String

    init(_ fileSystem: MemoryFileSystem, _ node: MemoryNode, _ path: String) {
        self.fileSystem = fileSystem
        self.node = node
        self.path = path
    }

    func read(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int {
        try unsafe fileSystem.read(node, path, at: position, into: buffer)
    }
    func readCached(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int? {
        if fileSystem.isCold(node, position..<position + buffer.count) { return nil }
        return try unsafe fileSystem.read(node, path, at: position, into: buffer)
    }
    func isCached(at position: Int, count: Int) throws(FileError) -> Bool {
        if fileSystem.isCold(node, position..<position + max(count, 0)) { return false }
        _ = try readBytes(at: position, count: 1)
        return true
    }
    func prefetch(at position: Int, count: Int) throws(FileError) {
        fileSystem.prefetch(node)
        // Only a bad block is still not in memory, and reading it throws.
        if fileSystem.isCold(node, position..<position + max(count, 0)) {
            _ = try readBytes(at: position, count: count)
        }
    }
    func write(_ bytes: RawSpan, at position: Int) throws(FileError) {
        let copy = unsafe bytes.withUnsafeBytes { unsafe Array($0) }
        try fileSystem.change(node, path, .write(copy, at: position))
    }
    func truncate(to size: Int) throws(FileError) {
        try fileSystem.change(node, path, .truncate(to: size))
    }
    func sync() throws(FileError) { try fileSystem.sync(node, path) }
    func startWriting() {}
    var size: Int { get throws(FileError) { fileSystem.size(node) } }
    func close() {}
    var descriptor: Int32? { nil }
}

/// A lock of a `MemoryFileSystem`.
private final class MemoryFileLock: FileLock {
    private let fileSystem: MemoryFileSystem
    private let path: String
    init(_ fileSystem: MemoryFileSystem, _ path: String) {
        self.fileSystem = fileSystem
        self.path = path
    }
    deinit { unlock() }
    func unlock() { fileSystem.unlock(path) }
}
