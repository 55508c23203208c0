/// A failed call to the file system.
public struct FileError: Error, Sendable, Equatable {
    /// The failed operation: `open`, `read`, `write`, `sync`, `rename`…
    public var operation: String
    public var path: String
    /// `errno`.
    public var code: Int32
    /// The system's description of `code`.
    public var message: String

    public init(operation: String, path: String, code: Int32, message: String) {
        self.operation = operation
        self.path = path
        self.code = code
        self.message = message
    }

    /// Whether the file or a parent directory does not exist (ENOENT).
    public var isNotFound: Bool { code == ErrorNumber.notFound }
    /// Whether the disk or the quota is full (ENOSPC, EDQUOT).
    public var isDiskFull: Bool { code == ErrorNumber.noSpace || code == ErrorNumber.quotaExceeded }
    /// Whether the call lacked space and was not a sync, whose failure may lose earlier writes.
    package var isWriteWithoutSpace: Bool { isDiskFull && !operation.hasPrefix("sync") }
    /// Whether the process or the system has no free file descriptor (EMFILE, ENFILE). The disk is
    /// healthy, and the call can be retried.
    public var isOutOfDescriptors: Bool {
        code == ErrorNumber.processFileLimit || code == ErrorNumber.systemFileLimit
    }
}

extension FileError: CustomStringConvertible {
    public var description: String { "\(operation) \(path): \(message) (errno \(code))" }
}

/// How a file is opened.
public enum OpenMode: Sendable {
    /// Reading only; the file must exist.
    case read
    /// Reading and writing; the file must exist.
    case readWrite
    /// Reading and writing; a missing file is created, and an existing file keeps its contents.
    case create
}

/// The result of `stat` for a path.
public struct FileStatus: Sendable, Equatable {
    public var isDirectory: Bool
    /// The size in bytes; meaningless for a directory.
    public var size: Int
    /// When the content last changed, in milliseconds since the epoch.
    public var modified: Int64

    public init(isDirectory: Bool, size: Int, modified: Int64) {
        self.isDirectory = isDirectory
        self.size = size
        self.modified = modified
    }
}

/// An inter-process file lock. It is released on deallocation at the latest.
public protocol FileLock: AnyObject, Sendable {
    func unlock()
}

/// The blocking file system calls that storage needs. Paths are absolute, or relative to the
/// working directory.
///
/// Creating, renaming or removing a file survives a power failure only once its directory is
/// synced. Written bytes survive only once their file is synced.
public protocol FileSystem: Sendable {
    func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any StorageFile
    /// Returns the sorted names in a directory, without `.` and `..`.
    func list(_ directory: String) throws(FileError) -> [String]
    /// Returns the status of `path`, or `nil` if it does not exist.
    func status(_ path: String) throws(FileError) -> FileStatus?
    /// Creates a directory and its missing parents. Succeeds if it already exists.
    func createDirectory(_ path: String) throws(FileError)
    /// Removes a file or an empty directory.
    func remove(_ path: String) throws(FileError)
    /// Removes a file, or a directory recursively. Succeeds if the path does not exist.
    func removeTree(_ path: String) throws(FileError)
    /// Renames atomically, replacing any existing file at `newPath`.
    func rename(_ path: String, to newPath: String) throws(FileError)
    /// Makes a directory's entries durable.
    func syncDirectory(_ path: String) throws(FileError)
    /// Locks a file against other processes, creating it if needed. Returns `nil` if another
    /// process holds the lock.
    func lock(_ path: String) throws(FileError) -> (any FileLock)?
    /// Returns the total and usable bytes of the volume that contains `path`, or `nil` if unknown.
    func space(of path: String) -> (total: Int64, usable: Int64)?
    /// The maximum number of files that a single operation should hold open at a time.
    var maxOpenFilesPerOperation: Int { get }
}

/// An open file. It stays readable after being unlinked, and closes when its last reference is
/// released.
public protocol StorageFile: AnyObject, Sendable {
    /// Fills the buffer from `position`. Returns the byte count, which is short only at the end of
    /// the file.
    func read(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int
    /// Reads like `read`, but only from the page cache. Returns `nil` if any byte would require
    /// disk I/O.
    func readCached(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int?
    /// Returns whether these bytes can be read without waiting for the disk.
    ///
    /// - Throws: if the check reveals that they cannot be read at all.
    func isCached(at position: Int, count: Int) throws(FileError) -> Bool
    /// Loads these bytes into the page cache, up to the end of the file. Blocks.
    func prefetch(at position: Int, count: Int) throws(FileError)
    /// Writes all of the bytes at `position`. After a failure any prefix may have been written.
    func write(_ bytes: RawSpan, at position: Int) throws(FileError)
    func truncate(to size: Int) throws(FileError)
    /// Makes the bytes durable (`fdatasync`). After a failure their state is permanently unknown.
    func sync() throws(FileError)
    /// Starts writeback of unsynced bytes. This is a hint with no durability guarantee.
    func startWriting()
    /// Writes the unsynced bytes of all files on this one's volume, unless they are many. Returns
    /// whether it did. Blocks. This is a hint with no durability guarantee.
    func writeVolume() -> Bool
    /// Writes these unsynced bytes to the disk as background work, which shortens the next `sync`.
    /// Blocks. A failure counts as one of `sync`, which may not report it again.
    func writeBack(_ positions: Range<Int>) throws(FileError)
    /// Hints that reads and writes should not use the page cache, and that they are aligned to 4096
    /// bytes in memory, position and size.
    func bypassCache()
    /// Hints that `read` and `sync` are background work from now on. Like every `prefetch`, they
    /// then let the syncs that requests wait for go first, so the caller must hold no log's lock.
    func yieldToSyncs()
    var size: Int { get throws(FileError) }
    /// Closes the file immediately. Every later call fails.
    func close()
    /// The descriptor for `sendfile`; `nil` if this is not an operating system file.
    var descriptor: Int32? { get }
}

extension StorageFile {
    /// Does nothing by default.
    public func bypassCache() {}
    /// Does nothing by default.
    public func yieldToSyncs() {}
    /// Does nothing by default.
    public func writeVolume() -> Bool { false }
    /// Does nothing by default.
    public func writeBack(_ positions: Range<Int>) throws(FileError) {}
}

extension FileSystem {
    public func space(of path: String) -> (total: Int64, usable: Int64)? { nil }
    /// Unlimited by default.
    public var maxOpenFilesPerOperation: Int { .max }
}
