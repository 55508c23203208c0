import KafkaRecords
public import KafkaWire

/// Unexplained data that recovery found beyond the log end. It is kept in a subdirectory of the
/// partition directory, which is never loaded as a log.
public struct SetAside: Sendable, Equatable {
    /// The subdirectory that holds the files that recovery set aside.
    public let directory: String
    /// The log end offset after recovery, which excludes the set-aside data.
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
        let name = SegmentFileName(baseOffset: segment.baseOffset, kind: .log)
        let copy = try fileSystem.open("\(makeDirectory(end))/\(name.text)", .create)
        let file = try segment.file()
        var copied = 0
        while position + copied < segment.size {
            let count = min(Self.chunkBytes, segment.size - position - copied)
            let bytes = try file.readBytes(at: position + copied, count: count)
            // Bytes have no padding; the array outlives the call.
            try unsafe copy.write(bytes.span.bytes, at: copied)
            copied += count
        }
        try copy.sync()
        count(copied)
    }

    /// Makes the file moves durable.
    func sync() throws(FileError) {
        if let result { try fileSystem.syncDirectory(result.directory) }
        try fileSystem.syncDirectory(directory)
    }

    private mutating func count(_ bytes: Int) {
        result?.files += 1
        result?.bytes += bytes
    }

    private mutating func makeDirectory(_ end: Offset) throws(FileError) -> String {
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
        if length > rest - start.count, length <= largestBatch { return true }
        var checked = 0
        while checked < rest {
            let bytes = try file.readBytes(
                at: position + checked, count: min(rest - checked, 1 << 20))
            guard !bytes.isEmpty, bytes.allSatisfy({ $0 == 0 }) else { return false }
            checked += bytes.count
        }
        return true
    }
}
