import KafkaWire
public import LogStorage

/// How soon the unsynced records of a partition have to be on disk (`martlet.durability=flushed`).
public enum FlushUrgency: Int, Comparable, Sendable {
    /// No request is waiting. Flush within the flush interval, together with later appends.
    case paced
    /// A consumer is waiting for records. Flush immediately if the disk keeps up, otherwise a few
    /// milliseconds later.
    case awaited
    /// A response is waiting, or too much data is unsynced. Flush immediately.
    case required

    public static func < (left: FlushUrgency, right: FlushUrgency) -> Bool {
        left.rawValue < right.rawValue
    }
}

extension PartitionReplica {
    /// Returns the urgency of the flush that the log needs, if it exceeds every urgency requested
    /// since the last flush began. The caller passes the request to the flush thread.
    ///
    /// - Parameter mostBytes: The number of unsynced bytes at which a flush is required
    ///   immediately.
    public func takeFlushRequest(durability: Durability, mostBytes: Int) -> FlushUrgency? {
        guard durability == .flushed || log.hasUnrecordedGaps, log.logEndOffset > flush.covered(log)
        else { return nil }
        let urgency = flushUrgency(mostBytes)
        if let asked = flush.asked, asked >= urgency { return nil }
        flush.asked = urgency
        return urgency
    }

    private func flushUrgency(_ mostBytes: Int) -> FlushUrgency {
        if let awaited = waiters.lastAwaitedOffset, awaited > flush.covered(log) {
            return .required
        }
        if log.appendedBytes - flush.bytesAtSyncStart >= mostBytes { return .required }
        return waiters.hasFetches ? .awaited : .paced
    }

    /// Begins a sync of the whole log. Returns `nil` if it is already on disk.
    public func beginFlush() -> FlushTicket? {
        flush.asked = nil
        flush.bytesAtSyncStart = log.appendedBytes
        let ticket = log.beginFlush()
        flush.syncingOffset = ticket?.endOffset
        return ticket
    }

    /// Applies the result of a sync and returns the requests to wake. After a failed sync, the log
    /// rejects all reads and writes.
    public func completeFlush(
        _ result: FlushResult, durability: Durability
    ) throws(FileError) -> Wakes {
        flush.syncingOffset = nil
        try log.completeFlush(result)
        return flushed(durability: durability)
    }

    /// Adds the records that are not durable to the journal's next frame, if it accepts them.
    package func stage(in journal: Journal, isAlone: Bool) -> Journal.Staging {
        let staging = journal.stage(log, isAlone: isAlone)
        if case .staged(let ticket) = staging {
            flush = FlushProgress(
                syncingOffset: ticket.endOffset, bytesAtSyncStart: log.appendedBytes)
        }
        return staging
    }

    /// Records that the journal has synced the ticket's records. Returns the requests to wake.
    package func complete(_ ticket: JournalTicket) -> Wakes {
        flush.syncingOffset = nil
        log.complete(ticket)
        return flushed(durability: .flushed)
    }

    /// Handles a possible advance of the durable offset. Returns the requests to wake.
    public func flushed(durability: Durability) -> Wakes {
        let synced = waiters.takeSynced(log.durableOffset)
        let wakes = advanceHighWatermark(durability: durability)
        return synced.isEmpty ? wakes : wakes + synced
    }
}

/// The state of a replica's requested and running syncs.
struct FlushProgress {
    /// The highest urgency requested for a sync that has not begun.
    var asked: FlushUrgency?
    /// The end offset of the sync in progress.
    var syncingOffset: Offset?
    /// The log's total appended bytes when the last sync began.
    var bytesAtSyncStart = 0

    /// Returns the offset below which records are on disk, or will be once the sync in progress
    /// completes.
    func covered(_ log: PartitionLog) -> Offset {
        max(syncingOffset ?? .zero, log.hasUnrecordedGaps ? log.flushedOffset : log.durableOffset)
    }
}
