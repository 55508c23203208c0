import KafkaWire

/// Whether lookups in a log may wait for the disk. Its segments and their indexes share one.
final class ReadAccess {
    /// Set while they may not: so many bytes of log from the place of a lookup on are of use.
    private(set) var readAhead: Int?
    /// The lookup that may not wait has surveyed a segment.
    private(set) var hasSurveyed = false
    private var missed: FileSlice?

    var mayWait: Bool { readAhead == nil }

    /// Runs a lookup up to where it would wait for the disk.
    func withoutWaiting<T>(
        readAhead: Int, _ lookUp: () throws(LogError) -> T
    ) throws(LogError) -> Result<T, ColdRead> {
        self.readAhead = readAhead
        defer { (self.readAhead, hasSurveyed, missed) = (nil, false, nil) }
        do throws(LogError) {
            return .success(try lookUp())
        } catch {
            guard let missed else { throw error }
            return .failure(ColdRead(slice: missed, hasAdvanced: hasSurveyed))
        }
    }

    /// Runs what must not be given up half-way.
    func waiting(_ body: () throws(FileError) -> Void) throws(FileError) {
        let before = readAhead.take()
        defer { readAhead = before }
        try body()
    }

    func noteSurvey() { hasSurveyed = !mayWait }

    /// The error that ends a lookup for want of `slice`, which is of the file at `path`.
    func miss(_ slice: FileSlice, of path: String) -> FileError {
        missed = slice
        // EAGAIN
        return FileError(operation: "read", path: path, code: 11, message: "not in memory")
    }
}

extension StorageFile {
    /// Reads as `access` allows; `nil` when that would wait for the disk.
    func read(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer, _ access: ReadAccess
    ) throws(FileError) -> Int? {
        guard access.mayWait else { return try unsafe readCached(at: position, into: buffer) }
        return try unsafe read(at: position, into: buffer)
    }
}

/// What has to come from the disk before a lookup can go on.
public struct ColdRead: Error {
    public let slice: FileSlice
    /// The lookup has learnt something that stays known, whatever the system's cache drops.
    public let hasAdvanced: Bool
}

extension PartitionLog {
    /// Runs a lookup that changes nothing, up to where it would wait for the disk. It is to be
    /// tried again once what it lacks has been prefetched, off the lock.
    public func withoutWaiting<T>(
        _ lookUp: () throws(LogError) -> T
    ) throws(LogError) -> Result<T, ColdRead> {
        try access.withoutWaiting(readAhead: 0, lookUp)
    }
}
