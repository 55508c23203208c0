import KafkaWire

/// Controls whether lookups in a log may block on the disk, and keeps their progress. The log's
/// segments and indexes share one instance.
final class ReadAccess {
    /// Set during a non-blocking lookup: the number of log bytes to prefetch from the lookup's
    /// position.
    private(set) var readAhead: Int?
    /// The number of segments whose first or largest timestamp a non-blocking lookup may read. It
    /// stops at the next such read, to release the lock.
    static let maxSurveys = 16
    private var surveys = 0
    /// The progress of lookups by time. It is kept here because segments invalidate it.
    var timestamps = TimestampSummary()
    private var missed: FileSlice?

    var mayWait: Bool { readAhead == nil }
    /// Whether the current lookup may read the timestamps of another segment.
    var maySurvey: Bool { surveys < Self.maxSurveys }
    /// Whether the current non-blocking lookup has stopped at data that is not in memory.
    var hasMissed: Bool { missed != nil }

    /// Runs a lookup, stopping it if it would block on the disk.
    func withoutWaiting<T>(
        readAhead: Int, _ lookUp: () throws(LogError) -> T
    ) throws(LogError) -> Result<T, ColdRead> {
        self.readAhead = readAhead
        defer {
            self.readAhead = nil
            surveys = 0
            missed = nil
        }
        do throws(LogError) {
            return .success(try lookUp())
        } catch {
            guard let missed else { throw error }
            return .failure(ColdRead(slice: missed, hasAdvanced: surveys > 0))
        }
    }

    /// Runs an operation that must not be interrupted, allowing it to block.
    func waiting(_ body: () throws(FileError) -> Void) throws(FileError) {
        let before = readAhead.take()
        defer { readAhead = before }
        try body()
    }

    func markSurveyed() { if !mayWait { surveys += 1 } }

    /// Records a cache miss for `slice` of the file at `path`, and returns the error that ends the
    /// lookup.
    func miss(_ slice: FileSlice, of path: String) -> FileError {
        missed = slice
        // EAGAIN
        return FileError(
            operation: "read", path: path, code: ErrorNumber.wouldBlock,
            message: "the data is not in the page cache")
    }
}

extension StorageFile {
    /// Reads into `buffer`. Returns `nil` if the read would block and `access` forbids that.
    func read(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer, _ access: ReadAccess
    ) throws(FileError) -> Int? {
        guard access.mayWait else { return try unsafe readCached(at: position, into: buffer) }
        return try unsafe read(at: position, into: buffer)
    }
}

/// The data that must be prefetched from disk before a lookup can continue.
public struct ColdRead: Error {
    public let slice: FileSlice
    /// Whether the lookup made progress that persists even if the page cache evicts data.
    public let hasAdvanced: Bool
}

extension PartitionLog {
    /// Runs a read-only lookup, stopping it if it would block on the disk. The caller then
    /// prefetches the missing data without the lock and retries.
    public func withoutWaiting<T>(
        _ lookUp: () throws(LogError) -> T
    ) throws(LogError) -> Result<T, ColdRead> {
        try access.withoutWaiting(readAhead: 0, lookUp)
    }
}
