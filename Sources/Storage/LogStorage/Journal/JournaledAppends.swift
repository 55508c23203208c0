package import KafkaWire

/// The part of a log that its directory's journal makes durable. Byte counts are values of
/// `PartitionLog.appendedBytes`.
struct JournaledAppends {
    /// See `LogManifest.JournalScope`; `nil` until the journal assigns one.
    private(set) var incarnation: Int64?
    /// The incarnation of the last entry.
    private var lastUsed: Int64?
    /// All lower offsets are durable, in the journal or in their segments.
    private(set) var endOffset = Offset.zero
    /// The bytes that are durable; `nil` if only a flush can establish that.
    private(set) var durableBytes: Int?
    /// The bytes that are synced in their segments.
    private(set) var flushedBytes = 0
    /// Whether a ticket has requested a flush since the last one completed.
    private var hasRequestedFlush = false
    var mark = JournalMark.State.absent

    init(incarnation: Int64?) { self.incarnation = incarnation }

    /// The number of bytes that are durable only in the journal.
    var unsyncedBytes: Int { (durableBytes ?? flushedBytes) - flushedBytes }

    /// Assigns the first incarnation.
    mutating func join(using random: inout SplitMix64) {
        precondition(incarnation == nil, "the log already has an incarnation")
        incarnation = Int64(random.next() >> 1)
    }

    /// Replaces the incarnation with an unrelated one.
    mutating func renew(now: Int64) {
        guard let old = incarnation else { return }
        var random = SplitMix64(seed: UInt64(bitPattern: old ^ now))
        incarnation = Int64(random.next() >> 1)
    }

    /// Returns whether a manifest with `scope` makes replay apply the log's last entry.
    func hasEntries(selectedBy scope: LogManifest.JournalScope?) -> Bool {
        lastUsed != nil && lastUsed == scope?.incarnation
    }

    /// Records that a frame has an entry of the current incarnation.
    mutating func addEntry() { lastUsed = incarnation }

    /// Records that the log no longer depends on its entries.
    mutating func releaseEntries() { lastUsed = nil }

    /// Records that the frame of a current ticket is durable.
    mutating func committed(upTo end: Offset, bytes: Int) {
        endOffset = end
        durableBytes = max(bytes, durableBytes ?? 0)
    }

    /// Returns whether a ticket may request a flush, which only one may until `flushEnded`.
    mutating func requestFlush() -> Bool {
        guard !hasRequestedFlush else { return false }
        hasRequestedFlush = true
        return true
    }

    /// Records the end of a flush, even of one that a truncation has made obsolete.
    mutating func flushEnded() { hasRequestedFlush = false }

    mutating func flushed(bytes: Int) {
        flushedBytes = bytes
        durableBytes = max(bytes, durableBytes ?? 0)
    }

    mutating func truncated(to end: Offset) {
        endOffset = min(endOffset, end)
        durableBytes = nil
    }
}

/// A log's share of one journal frame.
package struct JournalTicket {
    /// All lower offsets are durable once the frame is.
    package let endOffset: Offset
    /// Whether the log should be flushed soon, because a segment has rolled or its leader epochs
    /// or its manifest have changed. No request needs to wait for that.
    package let wantsFlush: Bool
    /// Whether the log has gathered enough batches for a `TailWrite`.
    package let wantsWrite: Bool
    fileprivate let log: LogIdentity
    fileprivate let generation: Int
    fileprivate let appendedBytes: Int
}

extension PartitionLog {
    /// The last `bytes` of the log, which start at `position` in the first of its last `segments`.
    typealias TailRange = (bytes: Int, segments: Int, position: Int)

    /// A power failure loses no lower offset. Those from `flushedOffset` depend on the journal.
    package var durableOffset: Offset { max(flushedOffset, journaled.endOffset) }

    var journalEntryBytes: Int { JournalEntry.fixedBytes + topicPartition.topic.utf8.count }

    /// Assigns an incarnation if the log has none. The next flush stores it.
    func joinJournal(using random: inout SplitMix64) {
        guard journaled.incarnation == nil, manifest.isKept else { return }
        journaled.join(using: &random)
        manifest.markUnsynced()
    }

    /// The batches that are not durable; `nil` if recovery needs more than them.
    var unjournaledRange: TailRange? {
        guard let durable = journaled.durableBytes, let scope = manifest.stored?.journal,
            scope.incarnation == journaled.incarnation, failure == nil, !moving.isActive,
            !unsynced.directory, !unsynced.metadata, !tier.isStartUnsynced, !hasUnrecordedGaps
        else { return nil }
        let bytes = appendedBytes - durable
        var position = -bytes
        for index in segments.indices.reversed() {
            guard segments[index].baseOffset >= scope.firstSegment else { break }
            position += segments[index].size
            if position >= 0 { return (bytes, segments.count - index, position) }
        }
        return nil
    }

    /// Adds an entry for each segment of `range`. Returns `nil` if a file is too short.
    func copy(_ range: TailRange, to frame: JournalFrameWriter) throws(FileError) -> JournalTicket?
    {
        guard let incarnation = journaled.incarnation else { return nil }
        var position = range.position
        for index in segments.count - range.segments..<segments.count {
            let segment = segments[index]
            let isActive = index == segments.count - 1
            let entry = JournalEntry(
                partition: topicPartition, topicID: topicID ?? .zero, incarnation: incarnation,
                segment: segment.baseOffset,
                endOffset: isActive ? logEndOffset : segments[index + 1].baseOffset,
                position: position, count: segment.size - position)
            position = 0
            if entry.count == 0 || !isActive && PlantedBug.unjournaledRoll.isPlanted { continue }
            journaled.addEntry()
            guard try frame.add(entry, from: segment) else { return nil }
            if !isActive { segment.closeFiles() }
        }
        let wantsFlush = (manifest.isUnsynced || epochs.isUnsynced) && journaled.requestFlush()
        return JournalTicket(
            endOffset: logEndOffset, wantsFlush: wantsFlush, wantsWrite: active.tail.requestWrite(),
            log: identity, generation: unsynced.generation, appendedBytes: appendedBytes)
    }

    /// Records that the ticket's frame is durable, unless the log was truncated or replaced since.
    package func complete(_ ticket: JournalTicket) {
        guard ticket.log === identity, ticket.generation == unsynced.generation else { return }
        journaled.committed(upTo: ticket.endOffset, bytes: ticket.appendedBytes)
    }

    /// Whether replay may write to the log.
    private var hasJournalEntries: Bool {
        journaled.hasEntries(selectedBy: manifest.stored?.journal)
    }

    /// Makes the next flush invalidate the log's entries, which a truncation would otherwise do
    /// under the log's lock. Returns whether there are any.
    package func prepareToLeaveJournal() -> Bool {
        let isPlanted =
            PlantedBug.replayedTruncation.isPlanted || PlantedBug.droppedJournalEntries.isPlanted
        guard hasJournalEntries, !isPlanted else { return false }
        sometimes(.journalEntriesInvalidated)
        journaled.renew(now: now)
        manifest.markUnsynced()
        return true
    }

    /// Durably invalidates the log's entries, so that replay cannot undo a truncation. No flush may
    /// be running, unless the log has no batches.
    func leaveJournal() throws(FileError) {
        if PlantedBug.replayedTruncation.isPlanted { return }
        journaled.renew(now: now)
        // The manifest of an empty log already excludes the entries of its deleted segments.
        guard hasJournalEntries, !hasNoBatches else { return }
        try releaseJournalEntries(syncing: !PlantedBug.droppedJournalEntries.isPlanted)
        try storeManifest()
    }

    /// Ends the dependence of a retired or truncated log on the journal. Blocks.
    ///
    /// - Parameter syncing: `false` if the log's records are being deleted.
    package func releaseJournalEntries(syncing: Bool) throws(FileError) {
        if syncing, hasJournalEntries, flushedOffset < logEndOffset {
            for segment in unsynced.segments + [active] {
                try segment.file().sync()
                segment.closeFiles()
            }
            try fileSystem.syncDirectory(directory)
        }
        journaled.releaseEntries()
        guard isRetired else { return }
        // A directory that is kept as a stray may be put back.
        if syncing { try removeJournalMark() }
        journaled.mark = .absent
    }
}
