import KafkaWire

/// An append-only file of fixed-size big-endian entries.
///
/// New entries are buffered in memory and written a few kilobytes at a time. The file is opened on
/// demand and released by `closeFile`. Its contents are derived from the log: they are never synced
/// before the segment, and are rebuilt if suspect.
final class IndexFile {
    let entrySize: Int
    private(set) var path: String
    private let fileSystem: any FileSystem
    private var opened: (any StorageFile)?
    /// The number of entries in the file.
    private(set) var written: Int
    /// The buffered entries that have not been written yet.
    private(set) var tail: [UInt8] = []
    private static let tailLimit = 4096
    /// A cached page of entries from where the last search ended, which a sequential reader needs
    /// next.
    private var page: [UInt8] = []
    private var paged = 0..<0
    private var pageEntries: Int { 4096 / entrySize }
    var access: ReadAccess
    /// A reader without the log's lock must not recreate the index of a deleted segment.
    private var isReadOnly = false

    /// `count` is the number of valid entries in the file. Any data beyond them is truncated by the
    /// next write.
    init(path: String, entrySize: Int, count: Int, fileSystem: any FileSystem, access: ReadAccess) {
        self.path = path
        self.entrySize = entrySize
        self.fileSystem = fileSystem
        self.access = access
        written = count
    }

    /// Returns the entries that the file has now, for use without the log's lock.
    static func detached(_ path: String, _ entrySize: Int, _ fileSystem: any FileSystem)
        throws(FileError) -> IndexFile
    {
        let index = IndexFile(
            path: path, entrySize: entrySize,
            count: (try fileSystem.status(path)?.size ?? 0) / entrySize, fileSystem: fileSystem,
            access: ReadAccess())
        index.isReadOnly = true
        return index
    }

    var count: Int { written + tail.count / entrySize }

    private func file() throws(FileError) -> any StorageFile {
        if let opened { return opened }
        let file = try fileSystem.open(path, isReadOnly ? .read : .create)
        opened = file
        return file
    }

    /// Writes the buffer if it is full, so that several thousand more entries can be appended
    /// without failure.
    func makeRoom() throws(FileError) {
        if tail.count >= Self.tailLimit { try flush() }
    }

    func append(_ entry: (inout [UInt8]) -> Void) {
        entry(&tail)
        assert(tail.count.isMultiple(of: entrySize), "an index entry has the wrong size")
    }

    /// Writes the buffered entries to the file, without syncing.
    func flush() throws(FileError) {
        guard !tail.isEmpty else { return }
        let file = try file()
        let waiting = tail
        // Bytes have no padding.
        try unsafe file.write(waiting.span.bytes, at: written * entrySize)
        written += tail.count / entrySize
        tail.removeAll()
    }

    /// Writes the buffered entries and truncates the file after the last one, creating it if
    /// needed. Returns the open file, to be synced without the lock.
    @discardableResult
    func finish() throws(FileError) -> any StorageFile {
        try flush()
        let file = try file()
        if try file.size != written * entrySize { try file.truncate(to: written * entrySize) }
        return file
    }

    func truncate(toCount count: Int) throws(FileError) {
        precondition(
            count >= 0 && count <= self.count, "an index cannot be truncated to a larger size")
        if count >= written {
            tail.removeLast((self.count - count) * entrySize)
            return
        }
        tail.removeAll()
        written = count
        page = []
        paged = 0..<0
        try file().truncate(to: count * entrySize)
    }

    /// Releases the descriptor and the cached page. Buffered entries stay in memory.
    func closeFile() {
        opened = nil
        page = []
        paged = 0..<0
    }

    func moved(to path: String) {
        self.path = path
        opened = nil
    }

    /// Returns the big-endian integer at `offset` in entry `index`, which must exist.
    func integer<T: FixedWidthInteger & BitwiseCopyable>(
        _: T.Type, entry index: Int, at offset: Int
    ) throws(FileError) -> T {
        precondition(index >= 0 && index < count, "the index entry is out of range")
        func value(in bytes: [UInt8], from first: Int) -> T {
            let start = (index - first) * entrySize + offset
            return T(
                bigEndian: unsafe bytes.span.bytes.unsafeLoadUnaligned(
                    fromByteOffset: start, as: T.self))
        }
        if index >= written { return value(in: tail, from: written) }
        if paged.contains(index) { return value(in: page, from: paged.lowerBound) }
        return value(in: try read(index..<index + 1), from: index)
    }

    /// Caches a page starting at the first of `entries`, unless the last one is already in memory.
    func keepInMemory(_ entries: ClosedRange<Int>) throws(FileError) {
        guard entries.upperBound < written, !paged.contains(entries.upperBound) else { return }
        let wanted = entries.lowerBound..<min(entries.lowerBound + pageEntries, written)
        page = try read(wanted)
        paged = wanted
    }

    private func read(_ entries: Range<Int>) throws(FileError) -> [UInt8] {
        let file = try file()
        var bytes = [UInt8](repeating: 0, count: entries.count * entrySize)
        let count = try file.read(at: entries.lowerBound * entrySize, into: &bytes, access)
        if count == nil {
            // Prefetch only the last two entries if the read is for them, as when finding a
            // segment's largest timestamp. A search may need the whole file.
            let start = entries.lowerBound >= written - 2 ? max(written - 2, 0) * entrySize : 0
            let slice = FileSlice(file: file, position: start, count: written * entrySize - start)
            throw access.miss(slice, of: path)
        }
        guard count == bytes.count else {
            throw .damage(in: path, "the index file was truncated or removed")
        }
        return bytes
    }

    /// Returns the index of the last entry for which `isNotAbove` is true, or -1 if there is none.
    /// The predicate must be true for a prefix of the entries.
    func lastIndex(
        where isNotAbove: (Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        var low = -1
        var high = count - 1
        func narrow(at probe: Int) throws(FileError) {
            guard low < probe, probe <= high else { return }
            if try isNotAbove(probe) { low = probe } else { high = probe - 1 }
        }
        // Probe the entries in memory first: they need no read and are the most frequent targets.
        try narrow(at: written)
        if let first = paged.first, let last = paged.last {
            try narrow(at: first)
            try narrow(at: last)
        }
        while low < high {
            let middle = low + (high - low + 1) / 2
            if high - low < pageEntries / 2 { try keepInMemory(max(low, 0)...middle) }
            try narrow(at: middle)
        }
        return low
    }
}

extension [UInt8] {
    /// Appends an integer, big endian.
    mutating func appendBigEndian<T: FixedWidthInteger & UnsignedInteger>(_ value: T) {
        // An integer has no padding, and its bytes are copied before the closure returns.
        unsafe Swift.withUnsafeBytes(of: value.bigEndian) { unsafe append(contentsOf: $0) }
    }
}
