import KafkaRecords
public import KafkaWire

/// Data that recovery or a follower's truncation removed from a log without evidence that it is
/// obsolete. It is kept in a subdirectory of the partition directory, which is never loaded.
public struct SetAside: Sendable, Equatable {
    /// The subdirectory that holds the files.
    public let directory: String
    /// The new log end offset, which excludes the set-aside data.
    public let logEndOffset: Offset
    public internal(set) var files = 0
    public internal(set) var bytes = 0

    /// The partition's directory.
    public var log: String { SmallFile.parent(of: directory) }
}

/// Moves log files into a set-aside directory, which is created on first use.
struct SetAsideFiles {
    /// The partition's directory.
    let directory: String
    let fileSystem: any FileSystem
    private(set) var result: SetAside?
    private static let chunkBytes = 1 << 20

    init(directory: String, fileSystem: any FileSystem) {
        self.directory = directory
        self.fileSystem = fileSystem
    }

    /// Moves a segment's files aside, or deletes them if the segment is empty.
    mutating func take(_ segment: LogSegment, behind end: Offset) throws(FileError) {
        segment.closeFiles()
        var target: String?
        if segment.size > 0 { target = try makeDirectory(end) }
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let path = segment.path(kind)
            guard try fileSystem.status(path) != nil else { continue }
            if let target {
                let name = SegmentFileName(baseOffset: segment.baseOffset, kind: kind)
                try fileSystem.rename(path, to: "\(target)/\(name.text)")
            } else {
                try fileSystem.remove(path)
            }
        }
        if target != nil { count(segment.size) }
    }

    /// Copies the tail of a segment before it is truncated, unless the tail looks like an
    /// interrupted write.
    ///
    /// - Parameter largestBatch: the maximum batch size in bytes.
    mutating func copyEnd(
        of segment: LogSegment, from position: Int, behind end: Offset, largestBatch: Int
    ) throws(FileError) {
        guard try !segment.endsInPart(at: position, largestBatch: largestBatch) else { return }
        sometimes(.damagedEndKept)
        let tail = FileSlice(
            file: try segment.file(), position: position, count: segment.size - position)
        try copy(tail, ofSegment: segment.baseOffset, behind: end)
        try sync()
    }

    /// Copies and syncs a part of a segment, under the name of its `.log` file. Bad blocks become
    /// zeros.
    mutating func copy(
        _ part: FileSlice, ofSegment base: Offset, behind end: Offset
    ) throws(FileError) {
        let target = try makeDirectory(end)
        guard part.count > 0 else { return }
        let name = SegmentFileName(baseOffset: base, kind: .log)
        let copy = try fileSystem.open("\(target)/\(name.text)", .create)
        for copied in stride(from: 0, to: part.count, by: Self.chunkBytes) {
            let count = min(Self.chunkBytes, part.count - copied)
            let bytes = try part.file.readZeroingBadBlocks(at: part.position + copied, count: count)
            // Bytes have no padding; the array outlives the call.
            try unsafe copy.write(bytes.span.bytes, at: copied)
        }
        try copy.sync()
        count(part.count)
    }

    /// Makes the file moves durable.
    func sync() throws(FileError) {
        if let result { try fileSystem.syncDirectory(result.directory) }
        try fileSystem.syncDirectory(directory)
    }

    /// Adds data that was written to the directory to `result`.
    mutating func count(_ bytes: Int, files: Int = 1) {
        result?.files += files
        result?.bytes += bytes
    }

    /// Returns the path of the directory, which is named after `end` if it is new.
    mutating func makeDirectory(_ end: Offset) throws(FileError) -> String {
        if let result { return result.directory }
        var path = "\(directory)/set-aside-\(end)"
        var number = 1
        while try fileSystem.status(path) != nil {
            number += 1
            path = "\(directory)/set-aside-\(end)-\(number)"
        }
        try fileSystem.createDirectory(path)
        result = SetAside(directory: path, logEndOffset: end)
        return path
    }
}

extension LogSegment {
    /// Returns whether the bytes after `position` are a single partial batch, or zeros that were
    /// never overwritten.
    fileprivate func endsInPart(
        at position: Int, largestBatch: Int
    ) throws(FileError) -> Bool {
        let rest = size - position
        guard rest >= RecordBatchHeader.logOverhead else { return true }
        let file = try file()
        let start = try file.readBytes(at: position, count: RecordBatchHeader.logOverhead)
        let length = start[8..<12].reduce(0) { $0 << 8 | Int($1) }
        if length > rest - start.count, length <= largestBatch {
            return !Self.hasWrongLength(try file.readBytes(at: position, count: rest))
        }
        var checked = 0
        while checked < rest {
            let bytes = try file.readBytes(
                at: position + checked, count: min(rest - checked, 1 << 20))
            guard !bytes.isEmpty, bytes.allSatisfy({ $0 == 0 }) else { return false }
            checked += bytes.count
        }
        return true
    }

    /// Returns whether a batch that seems to be incomplete is whole, and only its length is wrong.
    /// It then ends where its successor's base offset appears, or else with `bytes`.
    private static func hasWrongLength(_ bytes: [UInt8]) -> Bool {
        // Bytes have no padding.
        guard let header = try? unsafe RecordBatchHeader(bytes.span.bytes) else { return false }
        var successor: [UInt8] = []
        successor.appendBigEndian(UInt64(bitPattern: header.nextOffset.rawValue))
        // Records may contain the same bytes, so a few candidates are tried.
        let ends = bytes.indices.dropFirst(RecordBatchHeader.byteCount).lazy
            .filter { bytes[$0...].starts(with: successor) }.prefix(16)
        return (Array(ends) + [bytes.count]).contains { end in
            var batch = Array(bytes[..<8])
            batch.appendBigEndian(UInt32(end - RecordBatchHeader.logOverhead))
            return isBatch(batch + bytes[RecordBatchHeader.logOverhead..<end])
        }
    }
}
