import KafkaWire

/// A file of fixed-size big-endian entries that grows at its end.
///
/// New entries wait in memory and are written a few kilobytes at a time; the file is opened when it
/// is needed and let go by `closeFile`. What is in it is a cache of the log: never synced before
/// its segment is, and rebuilt when it is in doubt.
final class IndexFile {
    let entrySize: Int
    private(set) var path: String
    private let fileSystem: any FileSystem
    private var opened: (any StorageFile)?
    /// Entries in the file.
    private var written: Int
    /// Entries that wait to be written.
    private var tail: [UInt8] = []
    private static let tailLimit = 4096
    /// Entries from where the last search ended. Who reads on through the log asks for these next.
    private var page: [UInt8] = []
    private var paged = 0..<0
    private var pageEntries: Int { 4096 / entrySize }
    var access: ReadAccess

    /// `count`: how many entries the file holds; what is beyond them is cut off with the next
    /// write.
    init(path: String, entrySize: Int, count: Int, fileSystem: any FileSystem, access: ReadAccess) {
        self.path = path
        self.entrySize = entrySize
        self.fileSystem = fileSystem
        self.access = access
        written = count
    }

    var count: Int { written + tail.count / entrySize }

    private func file() throws(FileError) -> any StorageFile {
        if let opened { return opened }
        let file = try fileSystem.open(path, .create)
        opened = file
        return file
    }

    /// Opens the file if the last entry has to be read from it.
    func openForLastEntry() throws(FileError) {
        if tail.isEmpty, written > 0 { _ = try file() }
    }

    /// Makes room for more entries: after this, `append` of a few thousand cannot fail.
    func makeRoom() throws(FileError) {
        if tail.count >= Self.tailLimit { try flush() }
    }

    func append(_ entry: (inout [UInt8]) -> Void) {
        entry(&tail)
        assert(tail.count.isMultiple(of: entrySize), "an index entry of the wrong size")
    }

    /// Hands what waits to the operating system.
    func flush() throws(FileError) {
        guard !tail.isEmpty else { return }
        let file = try file()
        let waiting = tail
        // Bytes have no padding.
        try unsafe file.write(waiting.span.bytes, at: written * entrySize)
        written += tail.count / entrySize
        tail.removeAll()
    }

    /// Hands everything over and cuts off what is beyond the last entry; makes the file if it is
    /// absent. The open file, for a sync off the lock.
    @discardableResult
    func finish() throws(FileError) -> any StorageFile {
        try flush()
        let file = try file()
        if try file.size != written * entrySize { try file.truncate(to: written * entrySize) }
        return file
    }

    func truncate(toCount count: Int) throws(FileError) {
        precondition(count >= 0 && count <= self.count, "an index cannot be truncated upwards")
        if count >= written {
            tail.removeLast((self.count - count) * entrySize)
            return
        }
        tail.removeAll()
        written = count
        (page, paged) = ([], 0..<0)
        try file().truncate(to: count * entrySize)
    }

    /// Lets go of the descriptor and of what was read; what waits stays in memory.
    func closeFile() {
        opened = nil
        (page, paged) = ([], 0..<0)
    }

    func moved(to path: String) {
        self.path = path
        opened = nil
    }

    /// The big-endian integer at `offset` in entry `index`, which must exist.
    func integer<T: FixedWidthInteger & BitwiseCopyable>(
        _: T.Type, entry index: Int, at offset: Int
    ) throws(FileError) -> T {
        precondition(index >= 0 && index < count, "there is no such index entry")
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

    /// Reads a page from the first of the entries on, unless the last one is in memory.
    func keepInMemory(_ entries: ClosedRange<Int>) throws(FileError) {
        guard entries.upperBound < written, !paged.contains(entries.upperBound) else { return }
        let wanted = entries.lowerBound..<min(entries.lowerBound + pageEntries, written)
        (page, paged) = (try read(wanted), wanted)
    }

    private func read(_ entries: Range<Int>) throws(FileError) -> [UInt8] {
        let file = try file()
        var bytes = [UInt8](repeating: 0, count: entries.count * entrySize)
        let count = try file.read(at: entries.lowerBound * entrySize, into: &bytes, access)
        if count == nil {
            // A survey looks at the last two entries. A search goes all over the file.
            let start = entries.lowerBound >= written - 2 ? max(written - 2, 0) * entrySize : 0
            let slice = FileSlice(file: file, position: start, count: written * entrySize - start)
            throw access.miss(slice, of: path)
        }
        guard count == bytes.count else {
            throw FileError(
                operation: "read", path: path, code: 5, message: "the index is shorter than it was")
        }
        return bytes
    }

    /// The last entry for which `isNotAbove` holds; -1 when it holds for none. It must hold for a
    /// prefix of the entries.
    func lastIndex(
        where isNotAbove: (Int) throws(FileError) -> Bool
    ) throws(FileError) -> Int {
        var low = -1
        var high = count - 1
        func narrow(at probe: Int) throws(FileError) {
            guard low < probe, probe <= high else { return }
            if try isNotAbove(probe) { low = probe } else { high = probe - 1 }
        }
        // What is in memory costs no read, and is asked for most.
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
        for shift in stride(from: T.bitWidth - 8, through: 0, by: -8) {
            append(UInt8(truncatingIfNeeded: value >> T(shift)))
        }
    }
}
