import KafkaRecords
import KafkaWire

/// Reads a file from the disk instead of the page cache, where the file system allows that. A
/// cached copy would hide damage, and reading old data would evict the data that consumers need.
final class UncachedReader {
    /// The size of one read, in bytes. A sync may have to wait for it.
    static let chunkBytes = 64 << 10
    /// The maximum size of a message in format 0 or 1, whose checksum needs it in memory at once.
    static let maxLegacyBytes = 128 << 20
    private static let alignment = 4096

    let path: String
    private let fileSystem: any FileSystem
    /// The number of bytes that the file must have; `nil` to accept the size that it has.
    private var written: Int?
    /// The bytes that follow those of the file, which its owner had not written yet.
    private let tail: [UInt8]
    private var file: (any StorageFile)?
    private var buffer: [UInt8] = []
    /// The positions that `buffer` holds, and the index of the first one.
    private var loaded = 0..<0
    private var firstIndex = 0
    /// The number of bytes requested from the disk so far.
    private(set) var bytesRead = 0

    /// Performs no I/O.
    init(_ path: String, written: Int? = nil, tail: [UInt8] = [], in fileSystem: any FileSystem) {
        self.path = path
        self.written = written
        self.tail = tail
        self.fileSystem = fileSystem
    }

    /// Returns the size of the contents, in bytes.
    ///
    /// - Parameter isOptional: whether a missing file of unknown size counts as empty.
    func size(isOptional: Bool = false) throws(FileError) -> Int {
        if let written { return written + tail.count }
        let size = try isOptional ? fileSystem.status(path)?.size ?? 0 : opened().size
        written = size
        return size + tail.count
    }

    /// Returns the big-endian integer at `position`, which must lie within the contents.
    func integer<T: FixedWidthInteger>(_: T.Type, at position: Int) throws(FileError) -> T {
        let range = try load(T.bitWidth / 8, at: position)
        return buffer[range].reduce(0) { $0 << 8 | T($1) }
    }

    /// Returns the header at `position`, or `nil` if it is invalid or its batch is incomplete.
    func header(at position: Int) throws(FileError) -> RecordBatchHeader? {
        let remaining = try size() - position
        let header = try withBytes(min(RecordBatchHeader.byteCount, remaining), at: position) {
            try? RecordBatchHeader($0)
        }
        return header.flatMap { $0.sizeInBytes <= remaining ? $0 : nil }
    }

    /// Returns whether the batch at `position` has the right checksum. It is read in pieces,
    /// because a damaged length may cover most of the file.
    func hasValidCRC(_ header: RecordBatchHeader, at position: Int) throws(FileError) -> Bool {
        guard header.magic >= 2 else {
            guard header.sizeInBytes <= Self.maxLegacyBytes else { return false }
            return try withBytes(header.sizeInBytes, at: position) {
                (try? RecordBatchHeader.verifyCRC($0, header: header)) != nil
            }
        }
        // The checksum starts at the attributes.
        var next = position + 21
        var checksum = UInt32(0)
        let end = position + header.sizeInBytes
        while next < end {
            _ = try load(1, at: next)
            let count = min(end, loaded.upperBound) - next
            checksum = try withBytes(count, at: next) { CRC32C.update(checksum, $0) }
            next += count
        }
        return checksum == header.crc || PlantedBug.blindScrub.isPlanted
    }

    /// Calls `body` with a part of the contents.
    ///
    /// - Throws: `damage` if the file is shorter than it must be.
    func withBytes<T>(
        _ count: Int, at position: Int, _ body: (RawSpan) -> T
    ) throws(FileError) -> T {
        let range = try load(count, at: position)
        let bytes = buffer
        // Bytes have no padding.
        return unsafe body(bytes.span.bytes.extracting(range))
    }

    /// Returns the indexes of these bytes in `buffer`, after reading them if necessary.
    private func load(_ count: Int, at position: Int) throws(FileError) -> Range<Int> {
        if position < loaded.lowerBound || position + count > loaded.upperBound {
            let written = try size() - tail.count
            if position >= written {
                buffer = tail
                loaded = written..<written + tail.count
                firstIndex = 0
            } else {
                let start = position - position % Self.alignment
                try read(start..<min(written, max(start + Self.chunkBytes, position + count)))
            }
            guard position + count <= loaded.upperBound else {
                throw .damage(in: path, "the file ends before position \(position + count)")
            }
        }
        let first = firstIndex + position - loaded.lowerBound
        return first..<first + count
    }

    private func read(_ range: Range<Int>) throws(FileError) {
        let file = try opened()
        let alignment = Self.alignment
        let count = (range.count + alignment - 1) / alignment * alignment
        var bytes = exchange(&buffer, with: [])
        if bytes.count < count + alignment { bytes = .init(repeating: 0, count: count + alignment) }
        loaded = 0..<0
        bytesRead += count
        var span = bytes.mutableSpan
        // The array has room for `count` bytes after its first aligned address.
        let found = unsafe try span.withUnsafeMutableBytes { (all) throws(FileError) in
            firstIndex = (0 &- Int(bitPattern: all.baseAddress)) & (alignment - 1)
            return unsafe try file.read(
                at: range.lowerBound, into: .init(rebasing: all[firstIndex..<firstIndex + count]))
        }
        buffer = bytes
        loaded = range.prefix(found)
    }

    private func opened() throws(FileError) -> any StorageFile {
        if let file { return file }
        let opened = try fileSystem.open(path, .read)
        opened.bypassCache()
        opened.yieldToSyncs()
        file = opened
        return opened
    }

    /// Returns whether `error` shows a fault of this file: wrong contents, an unreadable block
    /// (EIO, or EBADMSG from a file system's checksum), or its absence from its directory.
    func isDamage(_ error: FileError) -> Bool {
        error.isDamage || error.isUnreadable
            || error.isNotFound && (try? fileSystem.status(SmallFile.parent(of: path))) != nil
    }
}
