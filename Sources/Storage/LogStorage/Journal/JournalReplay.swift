import KafkaRecords
import KafkaWire

/// Writes the batches of a journal to their segments, before any log is opened. An interrupted
/// replay can be repeated, because an entry states the position of its batches.
package struct JournalReplay {
    /// The findings of a replay.
    package struct Result: Sendable {
        /// The number of logs that were written to, and of bytes.
        package var logs = 0
        package var bytes = 0
        /// The batches that do not continue their log, or whose log another program has opened.
        package var setAside: [SetAside] = []
        /// The number of synced frames that cannot be read, and the path of the kept journal.
        package var damage: (frames: Int, kept: String)?
    }

    /// A partition directory with the name in an entry.
    private struct Replica {
        let directory: String
        let manifest: LogManifest?
        /// The topic ID, if it is known, and the base offset of the first segment. They are read
        /// only if there is no manifest.
        var topicID: KafkaUUID?
        var start = Offset.zero
    }

    private let directories: [String]
    private let fileSystem: any FileSystem
    private var replicas: [TopicPartition: Replica?] = [:]
    private var setAside: [String: SetAsideFiles] = [:]
    private var open: [String: any StorageFile] = [:]
    private var lastOpened = ""
    private var written: Set<String> = []
    /// The directories whose entries may be unsynced.
    private var changed: Set<String> = []
    private var result = Result()

    /// Replays the journal of `directory`, syncs the segments and removes the journal. Returns
    /// `nil` if there is none.
    ///
    /// - Parameters:
    ///   - directories: all log directories, because an operator may have moved a log.
    ///   - elsewhere: where the configuration places the journal, if not in `directory`.
    /// - Throws: `inconsistent` if the directory shows that a journal is missing.
    package static func run(
        in directory: String, among directories: [String], elsewhere: String? = nil,
        _ fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> Result? {
        let found = try io { () throws(FileError) in
            try JournalSite.find(in: directory, configured: elsewhere, fileSystem)
        }
        let path = found.site.path
        if let owner = found.foreign { throw foreign(path, of: owner) }
        if found.isUnexpected { throw unexpected(found.site) }
        guard let size = try io({ () throws(FileError) in try fileSystem.status(path)?.size })
        else {
            guard !found.isRequired else { throw lost(path, configured: elsewhere) }
            try io { () throws(FileError) in try found.site.remove(fileSystem) }
            return nil
        }
        var lock: (any FileLock)?
        defer { lock?.unlock() }
        if found.site.isElsewhere {
            lock = try io { () throws(FileError) in try fileSystem.lock(path) }
            guard lock != nil else { throw foreign(path, of: "a running node") }
        }
        let file = try io { () throws(FileError) in try fileSystem.open(path, .read) }
        let survey = try JournalSurvey(file, size: size, found)
        var replay = JournalReplay(directories: [directory] + directories, fileSystem: fileSystem)
        for position in survey.positions {
            let frame = try Self.frame(at: position, of: file, path: path)
            try io { () throws(FileError) in try replay.apply(frame) }
        }
        try io { () throws(FileError) in
            try replay.finish(found.site, missingFrames: survey.missing)
        }
        return replay.result
    }

    /// Returns the paths of the logs in `directories` that need the journal of `unlisted`, sorted.
    /// They were moved or copied from there before it was replayed. Changes no file.
    ///
    /// - Throws: if that journal cannot be read, or is missing although it is required.
    package static func separatedLogs(
        of unlisted: String, among directories: [String], _ fileSystem: any FileSystem
    ) throws(LogDirectoryError) -> [String] {
        let found = try io { () throws(FileError) in
            try JournalSite.find(in: unlisted, configured: nil, fileSystem)
        }
        let path = found.site.path
        guard let size = try io({ () throws(FileError) in try fileSystem.status(path)?.size })
        else {
            guard !found.isRequired else { throw .inconsistent("\(path) is missing") }
            return []
        }
        let file = try io { () throws(FileError) in try fileSystem.open(path, .read) }
        var replay = JournalReplay(directories: directories, fileSystem: fileSystem)
        var logs: Set<String> = []
        for position in try JournalSurvey(file, size: size, found).positions {
            for (entry, _) in try frame(at: position, of: file, path: path).entries {
                let replica = try io { () throws(FileError) in
                    try replay.replica(of: entry.partition)
                }
                guard let replica, let scope = replica.manifest?.journal,
                    scope.incarnation == entry.incarnation, entry.segment >= scope.firstSegment
                else { continue }
                logs.insert(replica.directory)
            }
        }
        return logs.sorted()
    }

    /// Reads a frame that a `JournalSurvey` has found.
    private static func frame(
        at position: Int, of file: any StorageFile, path: String
    ) throws(LogDirectoryError) -> JournalFrame {
        guard let frame = try JournalFrame.read(at: position, of: file, fileID: nil, path: path)
        else { throw .corrupt(path: path, reason: "two reads differ; check the disk") }
        return frame
    }

    /// Returns the cause and the remedy of an error of `run`.
    package static func describe(_ error: LogDirectoryError, in directory: String) -> String {
        let cause = "cannot replay the journal of \(directory): \(error)"
        if case .inconsistent = error { return cause }
        return "\(cause). Fix the cause, but do not delete the journal, which may hold "
            + "acknowledged records"
    }

    private static func lost(_ path: String, configured: String?) -> LogDirectoryError {
        let other = configured.flatMap { $0 == path ? nil : ", or at \($0)" } ?? ""
        return .inconsistent(
            "\(path) is missing, but the node did not stop cleanly. Mount the device that had it, "
                + "or put the file back\(other). Only if it is lost for good, put an empty file in "
                + "its place: the node then starts without the last records, which only other "
                + "replicas can restore")
    }

    private static func foreign(_ path: String, of owner: String) -> LogDirectoryError {
        .inconsistent(
            "\(path) is the journal of \(owner); leave it as it is. If this log directory is a "
                + "copy, set martlet.journal.dirs to a directory of its own, with the journal that "
                + "was copied with it")
    }

    private static func unexpected(_ site: JournalSite) -> LogDirectoryError {
        .inconsistent(
            "\(site.path) exists, but this log directory records no journal there. If the "
                + "directory is a copy, leave that file to the original, and set "
                + "martlet.journal.dirs to a directory of its own. If it is this directory's "
                + "journal, which was lost and has been found, move it to \(site.ownPath)")
    }

    private static func io<T>(_ body: () throws(FileError) -> T) throws(LogDirectoryError) -> T {
        do throws(FileError) { return try body() } catch { throw .io(error) }
    }

    private mutating func apply(_ frame: JournalFrame) throws(FileError) {
        for (entry, start) in frame.entries {
            guard let replica = try replica(of: entry.partition) else { continue }
            try apply(entry, Array(frame.bytes[start..<start + entry.count]), to: replica)
        }
    }

    private mutating func apply(
        _ entry: JournalEntry, _ batches: [UInt8], to replica: Replica
    ) throws(FileError) {
        let name = SegmentFileName(baseOffset: entry.segment, kind: .log).text
        let path = SmallFile.path(replica.directory, name)
        guard let manifest = replica.manifest else {
            // Apache Kafka or an earlier release has opened the log, and may have changed it.
            guard replica.topicID ?? entry.topicID == entry.topicID, entry.endOffset > replica.start
            else {
                return
            }
            let found = try existing(path)?.readZeroingBadBlocks(
                at: entry.position, count: entry.count)
            if found != batches { try keep(batches, as: name, beside: replica) }
            return
        }
        guard let scope = manifest.journal, scope.incarnation == entry.incarnation,
            entry.segment >= scope.firstSegment || PlantedBug.replayedClosedSegment.isPlanted
        else { return }
        let segment = try existing(path)
        if segment == nil, entry.endOffset <= manifest.logStartOffset { return }
        guard setAside[replica.directory] == nil, try entry.position <= segment?.size ?? 0,
            try segment?.hasOtherBatch(than: batches, at: entry.position) != true
        else {
            return try keep(batches, as: name, beside: replica)
        }
        // Equal bytes are written too: after a failed sync, they may exist only in the page cache.
        try write(batches, at: entry.position, of: path)
        result.bytes += entry.count
        if segment == nil || entry.segment > scope.firstSegment {
            changed.insert(replica.directory)
        }
    }

    private mutating func keep(
        _ batches: [UInt8], as name: String, beside replica: Replica
    ) throws(FileError) {
        var files =
            setAside[replica.directory]
            ?? SetAsideFiles(directory: replica.directory, fileSystem: fileSystem)
        // Bytes have no padding.
        let first = try? unsafe RecordBatchHeader(batches.span.bytes).baseOffset
        let path = SmallFile.path(try files.makeDirectory(first ?? .zero), name)
        let size = try existing(path)?.size ?? 0
        try write(batches, at: size, of: path)
        files.count(batches.count, files: size == 0 ? 1 : 0)
        setAside[replica.directory] = files
        changed.formUnion([replica.directory, SmallFile.parent(of: path)])
    }

    // MARK: Files

    private mutating func replica(of partition: TopicPartition) throws(FileError) -> Replica? {
        if let known = replicas[partition] { return known }
        var found: Replica?
        for parent in directories where found == nil {
            let directory = SmallFile.path(parent, "\(partition)")
            guard try fileSystem.status(directory)?.isDirectory == true else { continue }
            // Opening the log reports any corrupt file.
            let manifest = try LogManifest.read(in: directory, fileSystem).manifest
            found = Replica(directory: directory, manifest: manifest)
            if manifest != nil { break }
            // With an unknown ID, the entries are kept.
            found?.topicID = try? PartitionMetadataFile.read(directory, fileSystem)
            let first = try fileSystem.list(directory).lazy.compactMap { SegmentFileName($0) }
                .first { $0.kind == .log && $0.state == .live }
            found?.start = first?.baseOffset ?? .zero
        }
        replicas[partition] = .some(found)
        return found
    }

    private mutating func existing(_ path: String) throws(FileError) -> (any StorageFile)? {
        if let file = open[path] { return file }
        return try fileSystem.status(path) == nil ? nil : try file(path)
    }

    private mutating func file(_ path: String) throws(FileError) -> any StorageFile {
        if let file = open[path] { return file }
        // Logs recur in a cycle, in which the newest file is needed last.
        if open.count >= fileSystem.maxOpenFilesPerOperation { open[lastOpened] = nil }
        let file = try fileSystem.open(path, .create)
        open[path] = file
        lastOpened = path
        return file
    }

    private mutating func write(_ bytes: [UInt8], at position: Int, of path: String)
        throws(FileError)
    {
        // Bytes have no padding.
        try unsafe file(path).write(bytes.span.bytes, at: position)
        written.insert(path)
    }

    private mutating func finish(_ site: JournalSite, missingFrames: Int) throws(FileError) {
        sometimes(.journalReplayed, when: result.bytes > 0)
        let paths = written.sorted()
        for path in paths { try file(path).startWriting() }
        for path in paths { try file(path).sync() }
        for parent in changed.sorted() { try fileSystem.syncDirectory(parent) }
        result.logs = Set(paths.map(SmallFile.parent)).count - setAside.count
        result.setAside = setAside.sorted { $0.key < $1.key }.compactMap(\.value.result)
        try JournalMark.removeAll(of: site.directory, among: directories, fileSystem)
        guard missingFrames > 0 else { return try site.remove(fileSystem) }
        result.damage = (missingFrames, try site.keepAsDamaged(fileSystem))
    }
}

extension StorageFile {
    /// Returns whether an intact batch takes the place of one of `batches`. The log has then been
    /// continued while its journal was missing.
    fileprivate func hasOtherBatch(than batches: [UInt8], at position: Int) throws(FileError)
        -> Bool
    {
        let found = try readZeroingBadBlocks(at: position, count: batches.count)
        // Bytes have no padding.
        let expected = unsafe batches.span.bytes
        let actual = unsafe found.span.bytes
        if actual.hasSameBytes(as: expected) { return false }
        var iterator = BatchIterator(expected)
        while let range = (try? iterator.next())?.range, range.lowerBound < found.count {
            if found[range.lowerBound...].starts(with: batches[range]) { continue }
            let start = position + range.lowerBound
            guard let header = try? RecordBatchHeader(actual, at: range.lowerBound),
                try start + header.sizeInBytes <= size
            else { return false }
            let other = try readZeroingBadBlocks(at: start, count: header.sizeInBytes)
            // A torn page can zero the offset or the epoch, which the CRC does not cover.
            let isTorn = zip(other, batches[range]).allSatisfy { $0 == $1 || $0 == 0 }
            return !isTorn && LogSegment.isBatch(other)
        }
        return false
    }
}

extension RawSpan {
    /// Compares eight bytes at a time, which an array's `==` does not. Shorter spans never match.
    fileprivate func hasSameBytes(as other: RawSpan) -> Bool {
        guard byteCount == other.byteCount, byteCount >= 8 else { return false }
        for start in stride(from: 0, to: byteCount, by: 8) {
            let at = Swift.min(start, byteCount - 8)
            // Safe: the loads check their bounds, and any bits are an integer.
            let word = unsafe unsafeLoadUnaligned(fromByteOffset: at, as: UInt64.self)
            if unsafe word != other.unsafeLoadUnaligned(fromByteOffset: at, as: UInt64.self) {
                return false
            }
        }
        return true
    }
}
