import CFileCalls
import Glibc
import LogStorage
import Synchronization

/// Reads from the page cache, as `mf_read_cached` does. Tests can replace it.
typealias CachedRead = @Sendable (Int32, Int64, UnsafeMutableRawPointer, Int) -> Int

/// An open operating system file. It closes when its last reference is released.
final class PosixFile: DiscardableFile {
    private let path: String
    private let cachedRead: CachedRead
    /// The file descriptor; -1 once closed.
    private let number: Atomic<Int32>
    private let space: ReclaimableSpace
    private let isDiscardable = Atomic(false)
    private let wasDiscarded = Atomic(false)
    /// Whether `read` and `sync` are background work.
    private let isYielding = Atomic(false)
    private let knownTurns = AtomicLazyReference<DiskTurns>()
    private let dirty = Mutex(DirtyRange())
    /// The block at which a read has failed last, and until when it counts as unreadable.
    private let badBlock = Mutex<(Range<Int>, FileError, ContinuousClock.Instant)?>(nil)
    private static let badBlockMemory = Duration.seconds(10)

    init(descriptor: Int32, path: String, space: ReclaimableSpace, cachedRead: @escaping CachedRead)
    {
        self.space = space
        number = Atomic(descriptor)
        self.path = path
        self.cachedRead = cachedRead
    }

    deinit { closeDescriptor() }

    var descriptor: Int32? {
        let value = number.load(ordering: .relaxed)
        return value < 0 ? nil : value
    }

    func close() {
        // A concurrent `discard` could otherwise empty a file that has reused the descriptor.
        if !isDiscardable.load(ordering: .relaxed) { closeDescriptor() }
    }

    private func closeDescriptor() {
        let value = number.exchange(-1, ordering: .relaxed)
        if value >= 0 { Glibc.close(value) }
    }

    func allowDiscarding() {
        isDiscardable.store(true, ordering: .relaxed)
        space.add(self)
    }

    var isDiscarded: Bool { wasDiscarded.load(ordering: .sequentiallyConsistent) }

    /// Empties the file, which frees its space even while readers keep it open. Returns whether
    /// that succeeded.
    func discard() -> Bool {
        wasDiscarded.store(true, ordering: .sequentiallyConsistent)
        return retrying { ftruncate(number.load(ordering: .relaxed), 0) } == 0
    }

    /// Must follow a read, which may have overlapped `discard`.
    private func checkNotDiscarded(_ operation: String) throws(FileError) {
        guard isDiscarded else { return }
        throw FileError(
            operation: operation, path: path, code: ENOSPC,
            message: "the cached file was discarded because a disk is full; free up disk space")
    }

    func yieldToSyncs() { isYielding.store(true, ordering: .relaxed) }

    /// The turns of the file's device, which are looked up once.
    private var turns: DiskTurns? {
        if let known = knownTurns.load() { return known }
        return descriptor.flatMap(DiskTurns.of(descriptor:)).map { knownTurns.storeIfNil($0) }
    }

    /// Calls `transfer` with a range of the file: whole, or in chunks that take turns if syncs
    /// contend for the disk. It returns the number of bytes transferred, and a short count ends the
    /// work. Returns the total.
    ///
    /// - Parameter needsDisk: whether a chunk must wait for its turn.
    private func inTurns(
        _ range: Range<Int>, needsDisk: (Range<Int>) -> Bool = { _ in true },
        _ transfer: (Range<Int>) throws(FileError) -> Int
    ) throws(FileError) -> Int {
        guard let turns, turns.isContended else { return try transfer(range) }
        var rest = range
        while !rest.isEmpty {
            let chunk = rest.prefix(DiskTurns.chunkBytes)
            let count =
                needsDisk(chunk)
                ? try turns.inTurn { () throws(FileError) in try transfer(chunk) }
                : try transfer(chunk)
            rest = rest.dropFirst(count)
            if count < chunk.count { break }
        }
        return range.count - rest.count
    }

    private func isOnlyOnDisk(_ range: Range<Int>) -> Bool {
        mf_is_cached(number.load(ordering: .relaxed), Int64(range.lowerBound), range.count) != 1
    }

    func read(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int {
        guard isYielding.load(ordering: .relaxed) else { return try fill(buffer, at: position) }
        return try inTurns(position..<position + buffer.count, needsDisk: isOnlyOnDisk) {
            chunk throws(FileError) in
            let part = buffer[chunk.lowerBound - position..<chunk.upperBound - position]
            return try fill(UnsafeMutableRawBufferPointer(rebasing: part), at: chunk.lowerBound)
        }
    }

    private func fill(
        _ buffer: UnsafeMutableRawBufferPointer, at position: Int
    ) throws(FileError) -> Int {
        let descriptor = number.load(ordering: .relaxed)
        var done = 0
        while done < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[done...])
            let count = retrying {
                pread(descriptor, rest.baseAddress, rest.count, off_t(position + done))
            }
            guard count >= 0 else {
                let error = FileError.current("read", path)
                // Direct I/O rejects the unaligned read that follows a short one.
                if error.code == EINVAL, mf_set_direct(descriptor, 0) == 1 { continue }
                if error.isUnreadable { recordBadBlock(at: position + done, error) }
                throw error
            }
            if count == 0 { break }
            done += count
        }
        try checkNotDiscarded("read")
        return done
    }

    private func recordBadBlock(at position: Int, _ error: FileError) {
        let start = position - position % FileError.blockBytes
        let expiry = ContinuousClock.now + Self.badBlockMemory
        badBlock.withLock { $0 = (start..<start + FileError.blockBytes, error, expiry) }
    }

    /// Throws if bytes that are not in memory have just been found unreadable. A caller that must
    /// not block would otherwise prefetch them again, and each attempt may take a disk seconds.
    private func checkNoBadBlock(at position: Int, count: Int) throws(FileError) {
        guard let (block, error, expiry) = badBlock.withLock({ $0 }),
            block.overlaps(position..<position + count), ContinuousClock.now < expiry
        else { return }
        throw error
    }

    func readCached(
        at position: Int, into buffer: UnsafeMutableRawBufferPointer
    ) throws(FileError) -> Int? {
        let descriptor = number.load(ordering: .relaxed)
        guard let target = buffer.baseAddress else { return 0 }
        let count = retrying { cachedRead(descriptor, Int64(position), target, buffer.count) }
        if count < 0, errno != EAGAIN { return try fill(buffer, at: position) }
        if count >= 0 { try checkNotDiscarded("read") }
        if count == buffer.count { return count }
        // A short read means the end of either the file or the cached data: Linux 5.9 and 5.10
        // return 0 instead of EAGAIN.
        if count >= 0, try position + count >= size { return count }
        try checkNoBadBlock(at: position, count: buffer.count)
        return nil
    }

    func isCached(at position: Int, count: Int) throws(FileError) -> Bool {
        if !isDiscarded, dirty.withLock({ $0.contains(position..<position + count) }) {
            return true
        }
        let status = mf_is_cached(number.load(ordering: .relaxed), Int64(position), count)
        // The page cache check failed. Read one byte, which throws if the disk has failed and
        // succeeds if the check is merely unsupported.
        if status < 0 { _ = try readBytes(at: position, count: 1) }
        try checkNotDiscarded("read")
        if status == 0 { try checkNoBadBlock(at: position, count: count) }
        return status != 0
    }

    func prefetch(at position: Int, count: Int) throws(FileError) {
        var done = try inTurns(position..<position + max(count, 0), needsDisk: isOnlyOnDisk) {
            mf_bring_in(number.load(ordering: .relaxed), Int64($0.lowerBound), $0.count)
        }
        guard done < count else { return }
        // Read the remainder to distinguish the end of the file from an I/O error.
        let scratch = UnsafeMutableRawBufferPointer.allocate(
            byteCount: min(count - done, Self.scratchBytes), alignment: 64)
        defer { scratch.deallocate() }
        while done < count {
            let part = UnsafeMutableRawBufferPointer(
                rebasing: scratch[..<min(scratch.count, count - done)])
            let read = try fill(part, at: position + done)
            if read == 0 { return }
            done += read
        }
    }

    private static let scratchBytes = 131_072

    func write(_ bytes: RawSpan, at position: Int) throws(FileError) {
        try checkNotDiscarded("write")
        let failed = bytes.withUnsafeBytes { buffer in writeAll(buffer, at: position) }
        if let failed { throw failed }
        let range = position..<position + bytes.byteCount
        dirty.withLock { $0.add(range) }
    }

    private func writeAll(_ buffer: UnsafeRawBufferPointer, at position: Int) -> FileError? {
        let descriptor = number.load(ordering: .relaxed)
        var done = 0
        while done < buffer.count {
            let rest = UnsafeRawBufferPointer(rebasing: buffer[done...])
            func call() -> Int {
                pwrite(descriptor, rest.baseAddress, rest.count, off_t(position + done))
            }
            let mayReclaim = !isDiscardable.load(ordering: .relaxed)
            let count = mayReclaim ? space.reclaiming(call) : retrying(call)
            guard count >= 0 else {
                let error = FileError.current("write", path)
                // Direct I/O may need a coarser alignment than the caller's.
                if error.code == EINVAL, mf_set_direct(descriptor, 0) == 1 { continue }
                return error
            }
            done += count
        }
        return nil
    }

    func truncate(to size: Int) throws(FileError) {
        dirty.withLock { $0 = DirtyRange() }
        guard retrying({ ftruncate(number.load(ordering: .relaxed), off_t(size)) }) == 0 else {
            throw FileError.current("truncate", path)
        }
    }

    func sync() throws(FileError) {
        dirty.withLock { $0 = DirtyRange() }
        if isYielding.load(ordering: .relaxed) { try writeBack(0..<size) }
        guard retrying({ fdatasync(number.load(ordering: .relaxed)) }) == 0 else {
            throw FileError.current("sync", path)
        }
    }

    func writeBack(_ positions: Range<Int>) throws(FileError) {
        _ = try inTurns(positions) { chunk throws(FileError) in
            let descriptor = number.load(ordering: .relaxed)
            let result = retrying {
                mf_write_range(descriptor, Int64(chunk.lowerBound), chunk.count)
            }
            // Without the call, the sync writes everything at once.
            guard result == 0 || errno == ENOSYS else { throw FileError.current("sync", path) }
            return chunk.count
        }
    }

    func writeVolume() -> Bool {
        DirtyPages.areFew && mf_write_file_system(number.load(ordering: .relaxed)) == 0
    }

    func startWriting() {
        mf_start_writing(number.load(ordering: .relaxed))
    }

    func bypassCache() { _ = mf_set_direct(number.load(ordering: .relaxed), 1) }

    var size: Int {
        get throws(FileError) {
            var info = stat()
            guard fstat(number.load(ordering: .relaxed), &info) == 0 else {
                throw FileError.current("status", path)
            }
            return Int(info.st_size)
        }
    }
}

/// A whole-file `fcntl` open file description lock, which Java's `FileLock` also respects.
final class PosixFileLock: FileLock {
    private let number: Atomic<Int32>

    /// Acquires the lock. Returns `nil` if another process holds it.
    init?(descriptor: Int32, path: String) throws(FileError) {
        number = Atomic(descriptor)
        var range = Glibc.flock()
        range.l_type = Int16(F_WRLCK)
        range.l_whence = Int16(SEEK_SET)
        // F_OFD_SETLK: unlike F_SETLK, the lock is not released when another descriptor of the file
        // is closed.
        let result = retrying { fcntl(descriptor, 37, &range) }
        guard result == -1 else { return }
        let failure = FileError.current("lock", path)
        unlock()
        guard failure.code == EACCES || failure.code == EAGAIN else { throw failure }
        return nil
    }

    deinit { unlock() }

    func unlock() {
        let value = number.exchange(-1, ordering: .relaxed)
        if value >= 0 { Glibc.close(value) }
    }
}
