import KafkaRecords
import KafkaWire

/// States where some batches belong. The batches follow it in its frame.
struct JournalEntry: Equatable {
    var partition: TopicPartition
    /// Zero if the log has no topic ID.
    var topicID: KafkaUUID
    /// See `LogManifest.JournalScope`.
    var incarnation: Int64
    /// The base offset of the segment, and the offset after the last batch.
    var segment: Offset
    var endOffset: Offset
    /// The position and the size of the batches in the segment's `.log` file.
    var position: Int
    var count: Int

    /// The size without the topic's name and the batches.
    static let fixedBytes = 58
}

/// One write of the journal: a header and entries, padded to whole blocks so that a torn write
/// cannot affect another frame (docs/reference/formats.md).
struct JournalFrame {
    static let blockBytes = 4096
    static let maxBytes = 4 << 20
    static let headerBytes = 44
    /// "MartletJ" in ASCII.
    static let magic: Int64 = 0x4D61_7274_6C65_744A
    static let version: Int32 = 1
    /// The position of the first byte that the checksum covers.
    static let checkedFrom = 12

    /// A random number for each file. It distinguishes frames from a producer's imitation, and from
    /// those of a deleted journal whose blocks a power failure has exposed.
    let fileID: Int64
    /// Frames are numbered consecutively, and each is synced before the next is written.
    let sequence: Int64
    /// The batches of all frames below this number are synced in their segments.
    let firstLive: Int64
    /// The frame without its padding.
    let bytes: [UInt8]
    /// The entries, each with the position of its batches in `bytes`.
    private(set) var entries: [(entry: JournalEntry, start: Int)] = []

    /// Returns `count` rounded up to whole blocks.
    static func padded(_ count: Int) -> Int { (count + blockBytes - 1) / blockBytes * blockBytes }

    /// Reads the frame at `position`. Returns `nil` if there is none, or its checksum is wrong.
    ///
    /// - Parameter fileID: the required ID, if it is known.
    /// - Throws: `corrupt` if an intact frame cannot be understood.
    static func read(
        at position: Int, of file: any StorageFile, fileID: Int64?, path: String
    ) throws(LogDirectoryError) -> JournalFrame? {
        let bytes: [UInt8]
        do throws(FileError) {
            guard let header = Self.header(try file.readBytes(at: position, count: headerBytes)),
                header.fileID == fileID ?? header.fileID
            else { return nil }
            bytes = try file.readBytes(at: position, count: header.length)
            guard bytes.count == header.length else { return nil }
            // Bytes have no padding.
            let span = unsafe bytes.span.bytes
            guard CRC32C.checksum(span.extracting(checkedFrom..<bytes.count)) == header.checksum
            else { return nil }
        } catch {
            throw .io(error)
        }
        guard let frame = try? JournalFrame(bytes) else {
            throw .corrupt(
                path: path,
                reason: "the frame at position \(position) has an unknown format. Start and stop "
                    + "the version of Martlet that wrote it")
        }
        return frame
    }

    /// Parses the start of a frame, without verifying its checksum.
    static func header(_ bytes: [UInt8]) -> (checksum: UInt32, length: Int, fileID: Int64)? {
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span)
        guard (try? reader.readInt64()) == magic, let checksum = try? reader.readUInt32(),
            let length = try? Int(reader.readInt32()), (headerBytes...maxBytes).contains(length),
            let fileID = try? reader.readInt64()
        else { return nil }
        return (checksum, length, fileID)
    }

    private init?(_ bytes: [UInt8]) throws(WireError) {
        self.bytes = bytes
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span)
        _ = try reader.take(Self.checkedFrom + 4)
        fileID = try reader.readInt64()
        guard try reader.readInt32() == Self.version else { return nil }
        sequence = try reader.readInt64()
        firstLive = try reader.readInt64()
        guard 0 <= sequence, sequence < .max, (0...sequence + 1).contains(firstLive) else {
            return nil
        }
        while reader.remaining > 0 {
            let entry = try JournalEntry(
                partition: TopicPartition(
                    topic: reader.readString(compact: false), partition: reader.readInt32()),
                topicID: reader.readUUID(), incarnation: reader.readInt64(),
                segment: Offset(reader.readInt64()), endOffset: Offset(reader.readInt64()),
                position: Int(reader.readInt64()), count: Int(reader.readUInt32()))
            guard entry.segment >= .zero, entry.position >= 0,
                !entry.partition.topic.utf8.contains(UInt8(ascii: "/"))
            else { return nil }
            entries.append((entry, try reader.take(entry.count)))
        }
    }
}

/// Builds one frame at a time, in memory that is aligned for direct I/O.
@safe final class JournalFrameWriter {
    // Safe: the class owns `buffer`, and `reserve` checks every range that is written.
    private let buffer: UnsafeMutableRawBufferPointer
    /// The size of the frame so far.
    var count = JournalFrame.headerBytes

    /// - Parameter capacity: the largest frame in bytes, with its padding.
    init(capacity: Int) {
        unsafe buffer = .allocate(byteCount: capacity, alignment: JournalFrame.blockBytes)
    }

    deinit { unsafe buffer.deallocate() }

    var isEmpty: Bool { count == JournalFrame.headerBytes }

    private func reserve(_ size: Int) -> UnsafeMutableRawBufferPointer {
        precondition(unsafe count + size <= buffer.count, "the journal frame exceeds its buffer")
        count += size
        return unsafe UnsafeMutableRawBufferPointer(rebasing: buffer[count - size..<count])
    }

    private func put<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value) {
        unsafe reserve(MemoryLayout<Value>.size).storeBytes(of: value.bigEndian, as: Value.self)
    }

    /// Adds an entry, and copies the last batches of `segment` after writing them. Returns `false`
    /// if its file lacks some; the caller must then reset `count`.
    func add(_ entry: JournalEntry, from segment: LogSegment) throws(FileError) -> Bool {
        let name = entry.partition.topic.utf8
        put(Int16(name.count))
        unsafe reserve(name.count).copyBytes(from: name)
        put(entry.partition.partition)
        put(entry.topicID.high)
        put(entry.topicID.low)
        put(entry.incarnation)
        put(entry.segment.rawValue)
        put(entry.endOffset.rawValue)
        put(Int64(entry.position))
        put(UInt32(entry.count))
        let deferred = segment.unwritten.suffix(entry.count)
        let file = try segment.file()
        let stored = entry.count - deferred.count
        let read = try unsafe file.read(at: entry.position, into: reserve(stored))
        unsafe reserve(deferred.count).copyBytes(from: deferred)
        return read == stored
    }

    /// Completes the frame and writes it, followed by zeros up to `size` bytes.
    func write(
        fileID: Int64, sequence: Int64, firstLive: Int64, size: Int, to file: any StorageFile,
        at position: Int
    ) throws(FileError) {
        let length = count
        _ = unsafe reserve(size - length).initializeMemory(as: UInt8.self, repeating: 0)
        count = JournalFrame.checkedFrom
        put(Int32(length))
        put(fileID)
        put(JournalFrame.version)
        put(sequence)
        put(firstLive)
        let whole = unsafe UnsafeRawBufferPointer(rebasing: buffer[..<size])
        let bytes = unsafe RawSpan(_unsafeBytes: whole)
        count = 0
        put(JournalFrame.magic)
        put(CRC32C.checksum(bytes.extracting(JournalFrame.checkedFrom..<length)))
        count = length
        try file.write(bytes, at: position)
    }
}
