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
package struct JournalFrame {
    static let blockBytes = 4096
    static let maxBytes = 4 << 20
    static let headerBytes = 44
    /// "MartletJ" in ASCII.
    static let magic: Int64 = 0x4D61_7274_6C65_744A
    static let version: Int32 = 1
    /// The position of the first byte that the checksum covers.
    static let checkedFrom = 12
    static let versionPosition = 24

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

    /// Returns a frame without padding, given its contents from the version on.
    package static func encoded(fileID: Int64, _ contents: [UInt8]) -> [UInt8] {
        var body = WireWriter()
        body.write(Int32(versionPosition + contents.count))
        body.write(fileID)
        body.writeRaw(contents)
        var frame = WireWriter()
        frame.write(magic)
        frame.write(CRC32C.checksum(body.bytes))
        frame.writeRaw(body.bytes)
        return frame.toArray()
    }

    /// Reads the frame at `position`. Returns `nil` if there is none, or its checksum is wrong.
    ///
    /// - Parameter fileID: the required ID, if it is known.
    /// - Throws: `corrupt` if an intact frame cannot be understood.
    static func read(
        at position: Int, of file: any StorageFile, fileID: Int64?, path: String
    ) throws(LogDirectoryError) -> JournalFrame? {
        let found: (fileID: Int64, bytes: [UInt8])?
        do throws(FileError) {
            found = try intactBytes(at: position, of: file, fileID: fileID)
        } catch {
            throw .io(error)
        }
        guard let bytes = found?.bytes else { return nil }
        guard let frame = try? JournalFrame(bytes) else {
            throw .corrupt(
                path: path,
                reason: "the frame at position \(position) has an unknown format. Start and stop "
                    + "the version of Martlet that wrote it")
        }
        return frame
    }

    /// Like `read`, but returns the frame's bytes, whatever its version.
    static func intactBytes(
        at position: Int, of file: any StorageFile, fileID: Int64?
    ) throws(FileError) -> (fileID: Int64, bytes: [UInt8])? {
        guard let header = Self.header(try file.readBytes(at: position, count: headerBytes)),
            header.fileID == fileID ?? header.fileID
        else { return nil }
        let bytes = try file.readBytes(at: position, count: header.length)
        guard bytes.count == header.length else { return nil }
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        let checksum = CRC32C.checksum(span.extracting(checkedFrom..<bytes.count))
        return checksum == header.checksum ? (header.fileID, bytes) : nil
    }

    /// Returns the sequence number that a damaged frame of this journal seems to have.
    static func unverifiedSequence(_ bytes: [UInt8], fileID: Int64) -> Int64? {
        guard header(bytes)?.fileID == fileID else { return nil }
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span.extracting(droppingFirst: versionPosition))
        return (try? reader.readInt32()) == version ? try? reader.readInt64() : nil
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

    /// Adds an entry with the last batches of `segment`, which are read from its file only if they
    /// are not in memory. Returns `false` if the file lacks some; the caller must reset `count`.
    func add(_ entry: JournalEntry, from segment: LogSegment) throws(FileError) -> Bool {
        var name = entry.partition.topic
        put(Int16(name.utf8.count))
        name.withUTF8 { unsafe reserve($0.count).copyMemory(from: UnsafeRawBufferPointer($0)) }
        put(entry.partition.partition)
        put(entry.topicID.high)
        put(entry.topicID.low)
        put(entry.incarnation)
        put(entry.segment.rawValue)
        put(entry.endOffset.rawValue)
        put(Int64(entry.position))
        put(UInt32(entry.count))
        let kept = min(entry.count, segment.tail.count)
        let stored = entry.count - kept
        if stored > 0,
            try unsafe segment.openFile().read(at: entry.position, into: reserve(stored)) < stored
        {
            return false
        }
        let block = segment.tail.file(withLast: kept)
        unsafe block?.copy(from: entry.position + stored, into: reserve(kept))
        segment.tail.secured()
        return true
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
