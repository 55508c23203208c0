import KafkaWire

/// Makes the small appends of all logs in a log directory durable with one sync (ADR 54).
///
/// The owner calls `stage` for each log, then `commit`, then `PartitionLog.complete` for each log.
/// Between `beginCheckpoint` and `completeCheckpoint`, it flushes all logs that were committed
/// before. Not thread-safe.
package final class Journal {
    /// The file's name in the log directory.
    package static let fileName = "martlet.journal"
    /// The smallest size in bytes at which a journal can work.
    package static let minBytes = 32 * JournalFrame.blockBytes
    private static let maxChunkBytes = 16 << 20
    private static let checkpointBytesPerLog = 512 << 10
    /// Above this many bytes, writing a log's batches twice costs more than syncing its segment.
    static let maxAppendBytes = 256 << 10
    /// The same limit for a log that would not share the journal's sync.
    static let maxLoneAppendBytes = 32 << 10

    /// The same limit while the disk is saturated.
    static let maxSaturatedAppendBytes = 8 << 10

    /// The result of `stage`.
    package enum Staging {
        case staged(JournalTicket)
        /// Stage the log again after `commit`.
        case frameIsFull
        /// The log must be flushed, because that is cheaper.
        case bypassed
        /// The log must be flushed, because replay could not restore its state.
        case ineligible
    }

    private let site: JournalSite
    private let tails: (any TailBudget)?
    private let fileSystem: any FileSystem
    private let maxBytes: Int
    private let chunkBytes: Int
    private let frameBytes: Int
    private var random: SplitMix64
    private var frame: JournalFrameWriter?
    private var file: JournalFile?
    /// The contents of the logs' marks, while the file exists.
    private var owner: [UInt8] = []
    /// Keeps a copy of the log directory from replaying a file that is elsewhere.
    private var lock: (any FileLock)?
    /// The first frame that the running checkpoint does not cover.
    private var checkpointEnd: Int64?
    /// Whether a frame has found no room since the last checkpoint.
    private var isFull = false
    /// Whether a write has failed. The file is then kept as it is, for the next start.
    package private(set) var hasFailed = false
    /// Whether another file may have taken its place, so that replay would miss its entries.
    package private(set) var isReplaced = false
    /// The total size of the committed frames.
    package private(set) var committedBytes = 0
    /// The total size of the batches that `stage` has accepted or bypassed.
    package private(set) var offeredBytes = 0
    /// Whether the disk lacks the bandwidth to write batches twice, so that most are bypassed.
    package var isSaturated = false

    /// Creates a journal without touching the disk. `JournalReplay` must have run.
    ///
    /// - Parameters:
    ///   - elsewhere: the path of the file, if it is not in the log directory.
    ///   - maxBytes: the largest size of the file, at least `minBytes`.
    ///   - tails: the memory for batches that their segments lack. Without it, `stage` writes them.
    package init(
        in directory: String, elsewhere: String? = nil, maxBytes: Int,
        tails: (any TailBudget)? = nil, fileSystem: any FileSystem, seed: UInt64
    ) {
        precondition(maxBytes >= Self.minBytes, "the journal is too small")
        site = JournalSite(directory, elsewhere: elsewhere)
        self.tails = tails
        self.maxBytes = maxBytes
        self.fileSystem = fileSystem
        chunkBytes = min(maxBytes / Self.minBytes * 2 * JournalFrame.blockBytes, Self.maxChunkBytes)
        frameBytes = min(chunkBytes / 2, JournalFrame.maxBytes)
        random = SplitMix64(seed: seed)
    }

    /// Whether the file exists.
    package var isOpen: Bool { file != nil }
    /// The share of the journal that is in use, from 0 to 1.
    package var usage: Double { isFull ? 1 : Double(liveBytes) / Double(maxBytes) }
    private var liveBytes: Int { file?.liveBytes ?? 0 }

    /// Returns whether enough is journaled to justify a sync of each of `logs`.
    package func needsCheckpoint(of logs: Int) -> Bool {
        usage > 0.5 || liveBytes > max(4 * chunkBytes, logs * Self.checkpointBytesPerLog)
    }

    // MARK: Appends

    /// Copies the batches of `log` that are not durable to the next frame. The caller holds the
    /// log's lock, and must see to the write of its tail if it `holdsTail`. An I/O error fails the
    /// log.
    ///
    /// - Parameter isAlone: whether no other log is waiting for a sync.
    package func stage(_ log: PartitionLog, isAlone: Bool) -> Staging {
        log.joinJournal(using: &random)
        guard !hasFailed, let pending = log.unjournaledRange else { return .ineligible }
        let size = pending.bytes + pending.segments * log.journalEntryBytes
        let isCheaper =
            !isOpen || pending.bytes > max(Self.maxLoneAppendBytes, log.journaled.unsyncedBytes)
        guard pending.bytes <= (isSaturated ? Self.maxSaturatedAppendBytes : Self.maxAppendBytes),
            JournalFrame.headerBytes + size <= frameBytes, !(isAlone && isCheaper)
        else {
            // On a saturated disk, a sync must not be prolonged by the appends that follow it.
            log.tailBudget = isSaturated ? tails : nil
            offeredBytes += pending.bytes
            return .bypassed
        }
        let frame = frame ?? JournalFrameWriter(capacity: frameBytes + JournalFile.maxFillBytes)
        self.frame = frame
        guard frame.count + size <= frameBytes else { return .frameIsFull }
        let start = frame.count
        do throws(FileError) {
            if let ticket = try log.copy(pending, to: frame) {
                let mayKeepTail =
                    try tails != nil && isOpen ? log.markAsJournaled(by: owner) : false
                if !mayKeepTail { try log.writeDeferred() }
                if log.tailBudget == nil { log.tailBudget = tails }
                offeredBytes += pending.bytes
                return .staged(ticket)
            }
        } catch {
            log.markFailed(error)
        }
        frame.count = start
        return .ineligible
    }

    /// Makes the staged batches durable. Blocks. Returns `false` if their logs must be flushed
    /// instead, because the journal or the disk is full, or no file descriptor is free.
    package func commit() throws(FileError) -> Bool {
        guard let frame, !frame.isEmpty else { return true }
        defer { frame.count = JournalFrame.headerBytes }
        do throws(FileError) {
            guard try append(frame) else {
                sometimes(.journalFull)
                isFull = true
                return false
            }
            try file?.sync()
            committedBytes += frame.count
            return true
        } catch {
            hasFailed = true
            throw error
        }
    }

    private func append(_ frame: JournalFrameWriter) throws(FileError) -> Bool {
        do throws(FileError) {
            if file == nil, mayGrow(to: chunkBytes) { file = try create() }
            return try file?.append(frame, mayGrow: mayGrow) ?? false
        } catch {
            if error.isOutOfDescriptors { return false }
            guard error.isWriteWithoutSpace else { throw error }
            return false
        }
    }

    private func create() throws(FileError) -> JournalFile {
        try Self.checkOwner(self, of: site, fileSystem)
        owner = try JournalMark.owner(site.directory, fileSystem)
        lock = nil
        // Another node's new journal has no entries yet, so only its lock shows that it is in use.
        if site.isElsewhere, try fileSystem.status(site.path) != nil { try takeLock() }
        lock = nil
        try site.remove(fileSystem)
        let id = Int64(bitPattern: random.next())
        try site.point(to: id, fileSystem)
        if site.isElsewhere { try takeLock() }
        let created = try fileSystem.open(site.path, .create)
        if !PlantedBug.unnamedJournal.isPlanted {
            try fileSystem.syncDirectory(SmallFile.parent(of: site.path))
        }
        created.bypassCache()
        let file = try JournalFile(created, id: id, chunkBytes: chunkBytes)
        if site.isElsewhere || tails != nil { try site.mark(id, fileSystem) }
        return file
    }

    /// Locks the file that is elsewhere. If another process has it, the log directory must not
    /// point to it.
    private func takeLock() throws(FileError) {
        lock = try fileSystem.lock(site.path)
        guard lock == nil else { return }
        isReplaced = true
        try site.removePointer(fileSystem)
        throw FileError(
            operation: "lock", path: site.path, code: ErrorNumber.exists,
            message: "another process uses this journal, such as a node with a copy of "
                + "\(site.directory); set martlet.journal.dirs to a directory of this node's own")
    }

    /// The journal takes at most a fifth of the space that the logs have left.
    private func mayGrow(to bytes: Int) -> Bool {
        bytes <= maxBytes
            && fileSystem.space(of: SmallFile.parent(of: site.path))?.usable ?? .max > 4 * bytes
    }

    // MARK: Checkpoints

    /// Starts a checkpoint of all committed frames. A file that was deleted from the log
    /// directory is created again. Elsewhere, its device may have been unmounted.
    package func beginCheckpoint() throws(FileError) {
        if try fileSystem.status(site.path) == nil {
            guard !site.isElsewhere || file == nil else {
                throw Self.disown(self, at: site.path, because: "the file has disappeared")
            }
            file = nil
        }
        do throws(FileError) { try Self.checkOwner(self, of: site, fileSystem) } catch {
            // The check is repeated before the file is removed.
            if !error.isOutOfDescriptors { throw error }
        }
        checkpointEnd = file?.nextSequence
    }

    /// Allows the frames that the checkpoint covers to be overwritten.
    package func completeCheckpoint() {
        if let end = checkpointEnd.take() { file?.firstLive = end }
        isFull = false
    }

    /// Frees the file and the memory until the next append. A checkpoint must cover all frames.
    package func close() throws(FileError) {
        precondition(liveBytes == 0, "the journal has records that are not synced elsewhere")
        try Self.checkOwner(self, of: site, fileSystem)
        file = nil
        frame = nil
        defer { lock = nil }
        try site.remove(fileSystem)
    }

    /// Throws if the directory's file may have entries that `journal` did not write, because an
    /// operator has put it there since startup. Only the next replay can judge them.
    private static func checkOwner(
        _ journal: Journal?, of site: JournalSite, _ fileSystem: any FileSystem
    ) throws(FileError) {
        for path in site.isElsewhere ? [site.path, site.ownPath] : [site.path] {
            // The first block never has entries.
            guard try fileSystem.status(path)?.size ?? 0 > JournalFrame.blockBytes else { continue }
            if let id = journal?.file?.id {
                let start = try fileSystem.open(path, .read)
                    .readBytes(at: 0, count: JournalFrame.headerBytes)
                if JournalFrame.header(start)?.fileID == id { continue }
            }
            throw disown(journal, at: path, because: "the file was added or replaced after startup")
        }
    }

    /// Lets another process replay the file. No commit may follow.
    package func unlock() { lock = nil }

    /// Throws unless a shutdown may remove the directory's file. The error is never transient.
    package static func checkRemovable(
        _ journal: Journal?, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        let site = journal?.site ?? JournalSite(directory)
        do throws(FileError) { try checkOwner(journal, of: site, fileSystem) } catch {
            guard error.isOutOfDescriptors else { throw error }
            throw disown(journal, at: error.path, because: "its writer is unknown: \(error)")
        }
    }

    private static func disown(_ journal: Journal?, at path: String, because reason: String)
        -> FileError
    {
        journal?.hasFailed = true
        journal?.isReplaced = true
        return FileError(
            operation: "check", path: path, code: ErrorNumber.exists,
            message: "\(reason); restart the node to replay it")
    }

    /// Durably removes a directory's journal, if it has one. All its logs must be flushed.
    package static func remove(in directory: String, _ fileSystem: any FileSystem) throws(FileError)
    {
        try JournalSite.find(in: directory, configured: nil, fileSystem).site.remove(fileSystem)
    }
}

extension PartitionLog {
    /// The active segment's `.log` file, if it is open. Deferred batches may be missing from it.
    package var openActiveFile: (any StorageFile)? { active.log }
}
