import KafkaReplication
import KafkaWire
import LogStorage

/// Makes the partitions of one log directory durable: small appends together through the journal,
/// others by a flush of their own. Also schedules the writes of the segments and the journal's
/// checkpoints (ADRs 54 and 93).
///
/// Used only by the directory's flush thread. Times are monotonic, in ns.
package final class GroupCommit {
    /// The work that the caller must do.
    package struct Effects {
        package var wakes: [WaitTicket] = []
        /// Partitions to flush on the caller's thread.
        package var inline: [PartitionCell] = []
        /// Partitions to pass to `PartitionCell.flushTogether` on the caller's thread.
        package var together: [PartitionCell] = []
        /// Partitions to flush at once on other threads, so that the journal does not wait.
        package var concurrent: [PartitionCell] = []
        /// Followers that are catching up, to pass to `PartitionCell.flushYielding`.
        package var yielding: [PartitionCell] = []
        /// Partitions to flush in the background. No request waits for them.
        package var background: [PartitionCell] = []
        /// Partitions whose writeback should start in the background. The caller may skip them.
        package var writeback: [PartitionCell] = []
    }

    /// The arguments for a call of `PartitionCell.writeTail`.
    package struct Write: Sendable {
        package let cell: PartitionCell
        package let releases: Bool
    }

    /// For this long after a commit, another is expected.
    private static let busyNs: Int64 = 1_000_000_000
    private static let maxPauseNs: Int64 = 20_000_000
    /// Two steps of writeback are at least this far apart, in journaled bytes and in time.
    private static let writebackStep = (bytes: 256 << 10, ns: Int64(20_000_000))
    /// A step has at least one partition for so many journaled bytes, so that it keeps pace.
    private static let writebackPieceBytes = 512 << 10

    /// The log directory.
    package let directory: String
    private let journal: Journal?
    private let fileSystem: any FileSystem
    private let checkpointNs: Int64
    private var staged: [(cell: PartitionCell, ticket: JournalTicket)] = []
    /// The partitions that the next checkpoint must flush, and when the first was added.
    private var dirty: [PartitionCell] = []
    private var dirtyIDs: Set<CellID> = []
    private var dirtySince: Int64 = 0
    private var lastCommit: Int64?
    /// The partitions with a `JournalMark`, which must be removed before the journal is.
    private var marked: [PartitionCell] = []
    /// The partitions of the running checkpoint.
    private var checkpointing: [PartitionCell]?
    private var fullPause: Int64 = 0
    /// When the next step of writeback is due, and its first index in `dirty`.
    private var nextWriteback = (bytes: writebackStep.bytes, time: Int64.min, index: 0)
    private var writes = TailWrites()
    private var saturation: DiskSaturation
    /// The journal's totals when the current round began, and the segments that it syncs.
    private var roundStart = (offeredBytes: 0, committedBytes: 0)
    private var roundSegments = 0
    /// The memory for batches that their segments lack; `nil` if they are written before a commit.
    package let tails: TailMemory?

    /// - Parameters:
    ///   - journalPath: the journal's path, if it is outside the log directory.
    ///   - lock: guards `tails`, which all threads use.
    package init(
        directory: String, journalPath: String? = nil, durability: Durability, pace: FlushPace,
        fileSystem: any FileSystem, lock: any PartitionLock, seed: UInt64
    ) {
        self.directory = directory
        self.fileSystem = fileSystem
        checkpointNs = pace.checkpointMs * 1_000_000
        saturation = DiskSaturation(pace.saturation)
        let hasJournal = durability == .flushed && pace.journalBytes >= Journal.minBytes
        tails =
            hasJournal && pace.tailBytes > 0
            ? TailMemory(
                maxBytes: pace.tailBytes, volumeBytes: fileSystem.space(of: directory)?.total,
                lock: lock) : nil
        journal =
            hasJournal
            ? Journal(
                in: directory, elsewhere: journalPath, maxBytes: pace.journalBytes, tails: tails,
                fileSystem: fileSystem, seed: seed) : nil
    }

    // MARK: Rounds

    /// Removes partitions from `round` until it is empty or the journal's next frame is full.
    /// `commit` must follow.
    package func stage(_ round: inout ArraySlice<PartitionCell>, now: Int64) -> Effects {
        guard let journal else { return Effects(inline: Array(exchange(&round, with: []))) }
        var effects = Effects()
        let isAlone = round.count == 1
        staging: while let cell = round.first {
            PartitionCell.prefetch(after: round.startIndex, below: round.endIndex, for: .read) {
                round[$0]
            }
            let replica = cell.enter()
            defer { cell.leave() }
            let isHere = cell.isIn(directory)
            var hasLargePiece = false
            let wasMarked = replica.log.hasJournalMark
            let isAwaited = !replica.isCatchingUp
            switch isHere && isAwaited ? replica.stage(in: journal, isAlone: isAlone) : .ineligible
            {
            case .staged(let ticket):
                staged.append((cell, ticket))
                hasLargePiece = ticket.wantsWrite
            case .frameIsFull: break staging
            case .ineligible where !isAwaited: effects.yielding.append(cell)
            case .ineligible where !isAlone: effects.concurrent.append(cell)
            case .bypassed where journal.isSaturated: effects.together.append(cell)
            case .ineligible, .bypassed: effects.inline.append(cell)
            }
            if !wasMarked, replica.log.hasJournalMark { marked.append(cell) }
            if replica.log.holdsTail { writes.staged(cell, hasLargePiece: hasLargePiece, now: now) }
            round.removeFirst()
        }
        roundSegments += effects.together.count
        if !staged.isEmpty || lastCommit.map({ now - $0 < Self.busyNs }) == true {
            effects.concurrent += exchange(&effects.inline, with: [])
        }
        return effects
    }

    /// Whether `commit` has anything to sync.
    package var hasStaged: Bool { !staged.isEmpty }

    /// Writes and syncs the staged batches. Blocks.
    ///
    /// - Throws: if the journal has failed. The caller takes the directory offline.
    package func commit(now: Int64) throws(FileError) -> Effects {
        guard let journal, !staged.isEmpty else { return Effects() }
        defer { staged.removeAll(keepingCapacity: true) }
        // Flushing inline slows the producers to the speed of the segments' syncs.
        guard try journal.commit() else { return Effects(inline: staged.map(\.cell)) }
        lastCommit = now
        if dirty.isEmpty { dirtySince = now }
        var effects = Effects()
        effects.wakes.reserveCapacity(2 * staged.count)
        for (cell, ticket) in staged {
            if dirtyIDs.insert(CellID(cell)).inserted { dirty.append(cell) }
            if ticket.wantsFlush { effects.background.append(cell) }
            effects.wakes += cell.locked { $0.complete(ticket) }
        }
        effects.writeback = dueWriteback(committedBytes: journal.committedBytes, now: now)
        return effects
    }

    /// Records that all partitions of a round are durable or with other threads. Returns the time
    /// for which the next round should wait.
    package func endRound(began: Int64, now: Int64) -> Int64 {
        guard let journal else { return 0 }
        let before = exchange(&roundStart, with: (journal.offeredBytes, journal.committedBytes))
        let pause = saturation.record(
            .init(
                began: began, ended: now, bytes: journal.offeredBytes - before.offeredBytes,
                journaledBytes: journal.committedBytes - before.committedBytes,
                segments: exchange(&roundSegments, with: 0)))
        journal.isSaturated = saturation.isSaturated
        return pause
    }

    /// Whether segments are synced because the disk is too slow to write batches twice.
    package var isSaturated: Bool { saturation.isSaturated }

    /// When `takeWrites` has work; `nil` if it has none.
    package var nextWrite: Int64? { writes.nextDue }

    /// Removes and returns the writes of segments that are due. No request waits for them, so the
    /// caller runs them on another thread.
    package func takeWrites(now: Int64) -> [Write] {
        writes.takeDue(now: now, usage: tails?.usage ?? 0)
    }

    /// Selects a few journaled partitions in rotation. The kernel would otherwise write the
    /// segments of all at once, and the journal's syncs would wait behind them.
    private func dueWriteback(committedBytes: Int, now: Int64) -> [PartitionCell] {
        guard committedBytes >= nextWriteback.bytes, now >= nextWriteback.time else { return [] }
        let step = Self.writebackStep
        let first = nextWriteback.index % dirty.count
        let pieces = (committedBytes - nextWriteback.bytes + step.bytes) / Self.writebackPieceBytes
        let cells = dirty[first...].prefix(max(min(1 + dirty.count / 128, 4), pieces))
        nextWriteback = (committedBytes + step.bytes, now + step.ns, cells.endIndex)
        return Array(cells)
    }

    /// Ends the last round.
    ///
    /// - Throws: if the shutdown must keep the journal. The caller takes the directory offline.
    package func stop() throws(FileError) {
        journal?.unlock()
        try Journal.checkRemovable(journal, in: directory, fileSystem)
    }

    /// The partitions to flush before a failure takes the directory offline. If another file has
    /// replaced the journal, their newest records exist only in the page cache.
    package var unprotected: [PartitionCell] {
        journal?.isReplaced == true ? (checkpointing ?? []) + dirty : []
    }

    // MARK: Checkpoints

    /// When `beginCheckpoint` has work; `nil` if it has none.
    package var nextDue: Int64? {
        guard let journal, let lastCommit, checkpointing == nil, !journal.hasFailed else {
            return nil
        }
        if dirty.isEmpty { return lastCommit + 2 * checkpointNs }
        return journal.needsCheckpoint(of: dirty.count) ? 0 : dirtySince + checkpointNs
    }

    /// How long the running checkpoint should pause between two partitions, which leaves the disk
    /// to the journal. The pauses last a third of the time in which the journal filled, and get
    /// shorter as its free space does.
    package var checkpointPause: Int64 {
        let start = Self.hurryUsage.lowerBound
        let end = Self.hurryUsage.upperBound
        let share = (end - (journal?.usage ?? 0)) / (end - start)
        return Int64(Double(fullPause) * max(0, min(1, share)))
    }

    /// The used fractions of the journal over which the pauses shrink from their full length to 0.
    private static let hurryUsage = 0.5...0.75

    /// Starts a checkpoint if one is due. An idle journal gets one more, which removes its marks,
    /// and is then removed itself. The caller passes each
    /// returned partition to `PartitionCell.checkpoint`, and calls `completeCheckpoint` only if all
    /// succeed. Nothing may be staged.
    package func beginCheckpoint(now: Int64) throws(FileError) -> [PartitionCell]? {
        guard let journal, let due = nextDue, due <= now else { return nil }
        marked.removeAll { cell in
            !dirtyIDs.contains(CellID(cell))
                && cell.locked { !$0.log.hasJournalMark || !cell.isIn(directory) }
        }
        if dirty.isEmpty {
            dirty = exchange(&marked, with: [])
            for cell in dirty {
                cell.locked { if cell.isIn(directory) { $0.log.expireJournalMark() } }
            }
        }
        guard !dirty.isEmpty else {
            lastCommit = now  // Schedules another attempt if this one fails.
            try journal.close()
            lastCommit = nil
            return nil
        }
        let cells = exchange(&dirty, with: [])
        checkpointing = cells
        dirtyIDs = []
        try journal.beginCheckpoint()
        fullPause = min((now - dirtySince) / Int64(3 * cells.count), Self.maxPauseNs)
        return PlantedBug.skippedCheckpoint.isPlanted ? [] : cells
    }

    /// Frees the space in the journal that the running checkpoint covers.
    package func completeCheckpoint() {
        checkpointing = nil
        journal?.completeCheckpoint()
    }
}

extension PartitionCell {
    /// Syncs the segments for which the journal of `directory` has entries. Blocks. Returns the
    /// requests to wake.
    package func checkpoint(in directory: String) throws(FileError) -> [WaitTicket] {
        // A log is flushed before it leaves a directory.
        let wakes = try flush(.flushed) { _ in logDirectory == directory }
        try releaseJournalEntriesIfRetired(syncing: true)
        try betweenFlushes { () throws(FileError) in
            guard let (log, fileSystem) = try removeExpiredMark() else { return }
            try fileSystem.syncDirectory(log)
        }
        return wakes
    }

    private func removeExpiredMark() throws(FileError) -> (String, any FileSystem)? {
        let log = enter().log
        defer { leave() }
        return try log.removeExpiredJournalMark().map { ($0, log.fileSystem) }
    }

    /// Flushes skip a retired log, but its directory may be kept as a stray.
    package func releaseJournalEntriesIfRetired(syncing: Bool) throws(FileError) {
        let log = enter().log
        defer { leave() }
        if log.isRetired { try log.releaseJournalEntries(syncing: syncing) }
    }
}
