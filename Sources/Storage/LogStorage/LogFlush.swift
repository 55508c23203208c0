public import KafkaWire

/// The work of one flush. It is created under the log's lock, run without the lock, and completed
/// under it.
public final class FlushTicket: Sendable {
    /// All lower offsets are durable once `run` has succeeded.
    public let endOffset: Offset
    let appendedBytes: Int
    let generation: Int
    private let log: LogIdentity
    /// The offsets of the rolled segments and the snapshots that this flush syncs.
    let segments: Set<Offset>
    let snapshots: Set<Offset>
    /// The log's count of directory entry changes when the ticket was created.
    let nameCount: Int
    let files: [any StorageFile]
    /// The active segment's file, and the part of it that is not synced.
    private let newest: (file: any StorageFile, positions: Range<Int>)?
    let snapshotWrites: [SnapshotWrite]
    let epochs: (path: String, text: String)?
    let start: RemoteStartFile.Change?
    let manifest: (directory: String, contents: LogManifest)?
    let directories: [String]
    let fileSystem: any FileSystem
    /// The error that occurred before the flush could run: the log had failed, or its files could
    /// not be opened.
    let failure: FileError?

    init(
        endOffset: Offset, appendedBytes: Int, of log: LogIdentity, files: [any StorageFile],
        newest: (file: any StorageFile, positions: Range<Int>)?,
        unsynced: UnsyncedFiles, snapshots: Set<Offset>, snapshotWrites: [SnapshotWrite],
        epochs: (path: String, text: String)?,
        start: RemoteStartFile.Change?, manifest: (directory: String, contents: LogManifest)?,
        directories: [String], fileSystem: any FileSystem, failure: FileError? = nil
    ) {
        self.failure = failure
        self.log = log
        self.endOffset = endOffset
        self.appendedBytes = appendedBytes
        generation = unsynced.generation
        segments = Set(unsynced.segments.lazy.map(\.baseOffset))
        self.snapshots = snapshots
        nameCount = unsynced.nameCount
        self.files = files
        self.newest = newest
        self.snapshotWrites = snapshotWrites
        self.epochs = epochs
        self.start = start
        self.manifest = manifest
        self.directories = directories
        self.fileSystem = fileSystem
    }

    func isFlush(of log: LogIdentity) -> Bool { self.log === log }

    /// Starts writeback of the data that `run` will wait for. This is a hint; any failure surfaces
    /// in `run`.
    public func startWriting() {
        for file in files { file.startWriting() }
    }

    /// Like `startWriting` for flushes on one volume, but may block.
    ///
    /// On XFS, the page at a file's former end and the new pages are two requests to the disk. The
    /// kernel joins them only when it writes a whole volume (ADR 98).
    package static func startWriting(together tickets: [FlushTicket]) {
        if tickets.count >= minForVolume, tickets[0].files.first?.writeVolume() == true { return }
        for ticket in tickets { ticket.startWriting() }
    }

    /// Fewer flushes do not reach a volume's limit on requests.
    private static let minForVolume = 16

    /// Syncs the files. Blocks, and needs no lock. Always pass the result to
    /// `PartitionLog.completeFlush`, even after a failure.
    public func run() -> FlushResult { run(yielding: false) }

    /// - Parameter yielding: whether to let the syncs that requests wait for go first.
    package func run(yielding: Bool) -> FlushResult {
        do throws(FileError) {
            if yielding, failure == nil, let newest { try newest.file.writeBack(newest.positions) }
            try sync()
            return FlushResult(ticket: self, failure: nil)
        } catch {
            if PlantedBug.ignoredSyncError.isPlanted {
                return FlushResult(ticket: self, failure: nil)
            }
            return FlushResult(ticket: self, failure: error)
        }
    }

    private func sync() throws(FileError) {
        if let failure { throw failure }
        if PlantedBug.unsyncedAck.isPlanted { return }
        for file in files { try file.sync() }
        for write in snapshotWrites { try write.run() }
        if let manifest { try manifest.contents.write(in: manifest.directory, fileSystem) }
        try start?.apply(fileSystem)
        if let epochs { try fileSystem.replaceFile(epochs.path, with: Array(epochs.text.utf8)) }
        if PlantedBug.unsyncedNames.isPlanted { return }
        for directory in directories { try fileSystem.syncDirectory(directory) }
    }
}

/// The result of a flush. After a failure the state on disk is unknown, even if a later sync
/// succeeds.
public struct FlushResult: Sendable {
    let ticket: FlushTicket
    let failure: FileError?
}

extension PartitionLog {
    /// Returns a ticket that makes the log's current contents durable, or `nil` if they already
    /// are.
    ///
    /// A log that never held a record needs no flush, because its files are recreated if they are
    /// lost.
    ///
    /// The ticket of a failed log fails when it is run. A retired log returns `nil`.
    public func beginFlush() -> FlushTicket? {
        if isRetired { return nil }
        let isClean =
            logEndOffset == .zero && (manifest.stored == nil || !manifest.isUnsynced)
            || flushedOffset >= logEndOffset && unsynced.segments.isEmpty && !epochs.isUnsynced
                && !unsynced.names && !unsynced.directory && !tier.isStartUnsynced
                && !manifest.isUnsynced
        if isClean && failure == nil { return nil }
        if let failure { return ticket([], [], failure) }
        do throws(FileError) {
            return ticket(try filesToSync(), try snapshotWrites(), nil)
        } catch {
            markFailed(error)
            return ticket([], [], error)
        }
    }

    private func ticket(
        _ files: [any StorageFile], _ writes: [SnapshotWrite], _ failure: FileError?
    ) -> FlushTicket {
        let start =
            tier.isStartUnsynced ? tier.beginStartChange(to: startToStore, in: directory) : nil
        let firstUnsynced = active.size - min(appendedBytes - journaled.flushedBytes, active.size)
        return FlushTicket(
            endOffset: logEndOffset, appendedBytes: appendedBytes, of: identity, files: files,
            newest: active.log.map { ($0, firstUnsynced..<active.size) },
            unsynced: unsynced, snapshots: snapshots.unsynced, snapshotWrites: writes,
            epochs: epochs.isUnsynced ? (epochPath, epochs.cache.text) : nil, start: start,
            manifest: manifest.isUnsynced ? (directory, currentManifest) : nil,
            directories: directoriesToSync, fileSystem: fileSystem, failure: failure)
    }

    /// Returns the files to sync, oldest first, so that a power failure leaves a prefix of the log
    /// on disk.
    private func filesToSync() throws(FileError) -> [any StorageFile] {
        var files: [any StorageFile] = []
        if unsynced.metadata {
            let path = directory + "/" + PartitionMetadataFile.fileName
            files.append(try fileSystem.open(path, .readWrite))
        }
        for segment in unsynced.segments where !PlantedBug.unsyncedRoll.isPlanted {
            files.append(try segment.file())
            files += try segment.finishIndexes()
            segment.closeFiles()
            try syncIfAtLimit(&files)
        }
        for offset in snapshots.unsynced.sorted() where snapshots.deferred[offset] == nil {
            try syncIfAtLimit(&files)
            files.append(try fileSystem.open(SnapshotFiles.path(offset, in: directory), .create))
        }
        if active.size > 0 || unsynced.names { files.append(try active.file()) }
        active.tail.secured()
        // Recovery compares the batches at gaps with their index entries.
        if hasUnrecordedGaps, active.size > 0, active.baseOffset < manifest.gaps.denseFrom {
            files.append(try active.loadedIndexes().offset.file.finish())
        }
        return files
    }

    /// Opens the files of the deferred snapshots. Those beyond the limit of open files for one
    /// operation are written now, under the log's lock.
    private func snapshotWrites() throws(FileError) -> [SnapshotWrite] {
        var writes: [SnapshotWrite] = []
        for (offset, states) in snapshots.deferred.sorted(by: { $0.key < $1.key }) {
            let file = try fileSystem.open(SnapshotFiles.path(offset, in: directory), .create)
            writes.append(SnapshotWrite(states: states, file: file))
            if writes.count > fileSystem.maxOpenFilesPerOperation { try writes.removeFirst().run() }
        }
        return writes
    }

    /// Syncs and releases `files` now, under the log's lock, if they have reached the limit of open
    /// files for one operation.
    private func syncIfAtLimit(_ files: inout [any StorageFile]) throws(FileError) {
        guard files.count >= fileSystem.maxOpenFilesPerOperation else { return }
        for file in files { try file.sync() }
        files.removeAll()
    }

    private var epochPath: String { directory + "/" + LeaderEpochCache.fileName }

    private var directoriesToSync: [String] {
        var directories: [String] = []
        if unsynced.names || epochs.isUnsynced || tier.isStartUnsynced || manifest.isUnsynced
            || unsynced.directory
        {
            directories.append(directory)
        }
        if unsynced.directory, let slash = directory.lastIndex(of: "/") {
            directories.append(String(directory[..<slash]))
        }
        return directories
    }

    /// Applies the result of a flush. A failure permanently fails the log, and its owner takes the
    /// directory offline. Results from a log that this one has replaced are ignored.
    public func completeFlush(_ result: FlushResult) throws(FileError) {
        guard result.ticket.isFlush(of: identity) else { return }
        if let error = result.failure {
            sometimes(.syncFailed)
            markFailed(error)
            throw error
        }
        let ticket = result.ticket
        journaled.flushEnded()
        if let written = ticket.manifest {
            manifest.written(written.contents)
            updateUnsyncedManifest()
        }
        if let start = ticket.start {
            tier.completeStartChange(start, isCurrent: ticket.generation == unsynced.generation)
            updateUnsyncedStart()
        }
        // Ignore a flush that started before a truncation: records below its end offset may have
        // been replaced.
        guard ticket.generation == unsynced.generation else {
            return
        }
        let end = min(ticket.endOffset, logEndOffset)
        if !moving.holdFlush(upTo: end) { offsets.raiseFlushed(to: end) }
        journaled.flushed(bytes: ticket.appendedBytes)
        if let written = ticket.epochs { epochs.flushed(written.text) }
        snapshots.flushed(ticket.snapshots)
        unsynced.flushed(ticket)
    }

    /// Flushes synchronously on the caller's thread.
    public func flush() throws(LogError) {
        guard let ticket = beginFlush() else { return }
        let result = ticket.run()
        try failingLog { () throws(FileError) in try completeFlush(result) }
    }
}
