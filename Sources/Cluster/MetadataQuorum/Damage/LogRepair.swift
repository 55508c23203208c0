import KafkaWire
import LogStorage

/// A `set-aside-OFFSET` directory that keeps the replaced files of a metadata log.
struct KeptFiles {
    private static let chunkBytes = 1 << 20

    let path: String
    private let directory: String
    private let fileSystem: any FileSystem

    /// Creates a new directory within the log's `directory`.
    init(in directory: String, at offset: Offset, _ fileSystem: any FileSystem) throws(FileError) {
        var path = "\(directory)/set-aside-\(offset)"
        var number = 1
        while try fileSystem.status(path) != nil {
            number += 1
            path = "\(directory)/set-aside-\(offset)-\(number)"
        }
        try fileSystem.createDirectory(path)
        try fileSystem.syncDirectory(directory)
        self.path = path
        self.directory = directory
        self.fileSystem = fileSystem
    }

    /// Durably moves a file of the log here.
    func move(_ name: String) throws(FileError) {
        try fileSystem.rename("\(directory)/\(name)", to: "\(path)/\(name)")
        try fileSystem.syncDirectory(path)
        try fileSystem.syncDirectory(directory)
    }

    /// Durably copies a file of the log here.
    func copy(_ name: String) throws(FileError) {
        try copy(name, bytes: 0..<Int.max, to: name, in: path)
    }

    /// Durably copies the log's segments, snapshots and state here.
    func copyLog() throws(FileError) {
        let names = try fileSystem.list(directory)
        for segment in MetadataLogFiles.segments(among: names) { try copy(segment.text) }
        let state = [QuorumState.fileName, CommittedOffsetFile.name]
        for name in names where SnapshotID(fileName: name) != nil || state.contains(name) {
            try copy(name)
        }
    }

    /// Copies a range of a file of the log to `newName` in `target`, atomically and durably. A
    /// copy in this directory has zeros in place of bad blocks.
    func copy(
        _ name: String, bytes: Range<Int>, to newName: String, in target: String
    ) throws(FileError) {
        let source = try fileSystem.open("\(directory)/\(name)", .read)
        let temporary = "\(target)/copy.tmp"
        let file = try fileSystem.open(temporary, .create)
        try file.truncate(to: 0)
        let end = min(bytes.upperBound, try source.size)
        for start in stride(from: bytes.lowerBound, to: end, by: Self.chunkBytes) {
            let count = min(Self.chunkBytes, end - start)
            let chunk =
                target == path
                ? try source.readZeroingBadBlocks(at: start, count: count)
                : try source.readBytes(at: start, count: count)
            // Safe because `UInt8` has no padding.
            try unsafe file.write(chunk.span.bytes, at: start - bytes.lowerBound)
        }
        try file.sync()
        try fileSystem.rename(temporary, to: "\(target)/\(newName)")
        try fileSystem.syncDirectory(target)
    }
}

extension LogSurvey {
    /// Reduces a closed log to its intact part, and returns the directory that keeps the other
    /// segments and snapshots. After a crash, a new survey finds the same intact part.
    func repair() throws(FileError) -> String {
        let kept = try KeptFiles(in: directory, at: end.offset, fileSystem)
        try removeDerivedFiles()
        if !hasValidTopicID { try kept.move(PartitionMetadataFile.fileName) }
        var remaining: [SegmentFileName] = []
        for part in parts {
            let old = part.segment.text
            let new = SegmentFileName(baseOffset: part.baseOffset, kind: .log)
            remaining.append(new)
            guard try fileSystem.status(path(old))?.size != part.bytes.count else { continue }
            if new == part.segment { try kept.copy(old) }
            try kept.copy(old, bytes: part.bytes, to: new.text, in: directory)
        }
        for segment in MetadataLogFiles.segments(among: names) where !remaining.contains(segment) {
            try kept.move(segment.text)
        }
        for id in MetadataLogFiles.snapshots(among: names) where id != snapshot {
            try kept.move(id.fileName)
        }
        return kept.path
    }

    /// Removes the indexes, manifest and leader epochs, which opening the log rebuilds.
    func removeDerivedFiles() throws(FileError) {
        for name in names
        where SegmentFileName(name).map({ $0.kind != .log }) ?? (name == "leader-epoch-checkpoint")
        {
            try fileSystem.remove(path(name))
        }
        try fileSystem.syncDirectory(directory)
    }
}
