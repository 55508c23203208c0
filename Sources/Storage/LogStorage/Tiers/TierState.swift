import KafkaWire

/// The state that a log keeps for tiered storage (KIP-405).
struct TierState {
    var uploadedEnd: Offset?
    var truncationCount = 0
    var cleaningCount = 0
    /// The offset that `RemoteStartFile` is known to hold durably.
    var storedStart: Offset?
    var mayHaveStartFile = false
}

/// The two start offsets of a tiered log. The records from `logStartOffset` to `localStartOffset`,
/// its remote head, exist only in the remote store. The leader epochs cover both tiers.
extension PartitionLog {
    /// Whether some of the log's records exist only in the remote store.
    package var hasRemoteHead: Bool { logStartOffset < localStartOffset }

    /// The offset below which the remote store is known to hold the log's records; `nil` if
    /// unknown. Local retention deletes only segments below it or below the log start offset.
    ///
    /// It is not stored, and is reset whenever `truncationCount` changes.
    package var uploadedEnd: Offset? {
        get { tier.uploadedEnd }
        set { tier.uploadedEnd = newValue }
    }

    /// Changes whenever knowledge about the remote store becomes invalid: the log is truncated or
    /// restarted, or tiering is turned off. A move to another log directory preserves it.
    package var truncationCount: Int { tier.truncationCount }

    /// Changes whenever the cleaner rewrites a segment. A move to another directory preserves it.
    package var cleaningCount: Int { tier.cleaningCount }

    /// The leader epochs of both tiers, ascending. The last one may have no records yet.
    package var epochHistory: [EpochStart] { epochs.entries }

    /// Whether the log start offset is stored instead of derived from the first segment. A flush
    /// then also makes the log start offset durable.
    package var keepsRemoteHead: Bool { config.tiering?.mode == .tiered || hasRemoteHead }

    /// Whether the cleaner may rewrite segments, which requires the whole log on local disk.
    package var allowsCleaning: Bool {
        !hasRemoteHead && (config.tiering == nil || config.tiering?.mode == .backup)
    }

    /// Whether a flush must store the log start offset or, for a tiered log, sync closed segments.
    /// Uploads and local retention wait for that.
    package var needsFlushForTiering: Bool {
        guard logEndOffset > .zero else { return false }
        if unsynced.start { return true }
        return config.tiering != nil
            && (syncedClosedEnd < active.baseOffset || !unsynced.snapshots.isEmpty)
    }

    /// The end of the closed segments that are durable, with their indexes and leader epochs.
    var syncedClosedEnd: Offset {
        min(unsynced.segments.first?.baseOffset ?? active.baseOffset, flushedOffset)
    }

    /// Advances the log start offset to the first local segment, because the topic no longer uses
    /// tiered storage (KIP-950).
    package func dropRemoteHead() {
        forgetUploads()
        raiseStart(to: segments[0].baseOffset)
        updateUnsyncedStart()
    }

    func forgetUploads() {
        tier.uploadedEnd = nil
        tier.truncationCount += 1
    }

    /// Records whether the next flush must write or remove `RemoteStartFile`.
    func updateUnsyncedStart() {
        unsynced.start =
            keepsRemoteHead ? tier.storedStart != logStartOffset : tier.mayHaveStartFile
    }

    /// Returns the change to `RemoteStartFile` for a flush that is starting.
    func beginStartChange() -> RemoteStartFile.Change {
        let change = RemoteStartFile.Change(
            directory: directory, start: keepsRemoteHead ? logStartOffset : nil)
        tier.mayHaveStartFile = true
        if change.start == nil { tier.storedStart = nil }
        return change
    }

    /// Applies the result of that flush. If the log was truncated meanwhile, the file's contents
    /// are treated as unknown.
    func completeStartChange(_ change: RemoteStartFile.Change, isCurrent: Bool) {
        tier.storedStart = isCurrent ? change.start : nil
        tier.mayHaveStartFile = change.start != nil || !isCurrent
        updateUnsyncedStart()
    }

    /// Adopts the knowledge of the log that this copy replaces.
    func inheritUploads(from source: PartitionLog) {
        tier.uploadedEnd = source.tier.uploadedEnd
        tier.truncationCount = source.tier.truncationCount
        tier.cleaningCount = source.tier.cleaningCount
        for segment in segments { segment.revision = tier.cleaningCount }
    }
}
