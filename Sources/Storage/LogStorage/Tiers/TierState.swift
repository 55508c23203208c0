import KafkaWire

/// The state that a log keeps for tiered storage (KIP-405).
struct TierState {
    /// See the properties of `PartitionLog` with the same names.
    private(set) var uploadedEnd: Offset?
    private(set) var truncationCount = 0
    private(set) var cleaningCount = 0
    /// The offset that `RemoteStartFile` is known to hold durably. Local retention relies on it.
    private(set) var storedStart: Offset?
    private var mayHaveStartFile: Bool
    /// The first offset that local retention must keep, although it is uploaded.
    var disputedFrom: Offset?
    /// Whether the next flush must write or remove `RemoteStartFile`.
    private(set) var isStartUnsynced = false

    /// Starts with the contents of `RemoteStartFile`; `nil` if there is none.
    init(start: Offset?, isDurable: Bool) {
        storedStart = isDurable ? start : nil
        mayHaveStartFile = start != nil
    }

    // MARK: Uploads

    /// Records the offset below which the remote store holds the log's records; `nil` if unknown.
    mutating func uploaded(upTo end: Offset?) { uploadedEnd = end }

    /// Invalidates the knowledge about the remote store, and the uploads in progress.
    mutating func forgetUploads() {
        uploadedEnd = nil
        truncationCount += 1
    }

    /// Returns the revision of a newly cleaned segment, which invalidates its earlier exports.
    mutating func nextRevision() -> Int {
        cleaningCount += 1
        return cleaningCount
    }

    fileprivate mutating func inheritUploads(from source: TierState) {
        uploadedEnd = source.uploadedEnd
        truncationCount = source.truncationCount
        cleaningCount = source.cleaningCount
    }

    // MARK: The start file

    fileprivate mutating func compareStart(with start: Offset?) {
        isStartUnsynced = start == nil ? mayHaveStartFile : storedStart != start
    }

    /// Returns the change to the file for a flush that is starting.
    mutating func beginStartChange(
        to start: Offset?, in directory: String
    ) -> RemoteStartFile.Change {
        mayHaveStartFile = true
        if start == nil { storedStart = nil }
        return RemoteStartFile.Change(directory: directory, start: start)
    }

    /// Applies the result of that flush. If the log was truncated meanwhile, the file's contents
    /// are treated as unknown.
    mutating func completeStartChange(_ change: RemoteStartFile.Change, isCurrent: Bool) {
        if isCurrent { return startStored(change.start) }
        storedStart = nil
        mayHaveStartFile = true
    }

    /// Records that the file durably holds `start` or, for `nil`, is removed.
    mutating func startStored(_ start: Offset?) {
        storedStart = start
        mayHaveStartFile = start != nil
    }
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
        set { tier.uploaded(upTo: newValue) }
    }

    /// Changes whenever knowledge about the remote store becomes invalid: the log is truncated or
    /// restarted, or tiering is turned off. A move to another log directory preserves it.
    package var truncationCount: Int { tier.truncationCount }

    /// Changes whenever the cleaner rewrites a segment. A move to another directory preserves it.
    package var cleaningCount: Int { tier.cleaningCount }

    /// The leader epochs of both tiers, ascending. The last one may have no records yet.
    package var epochHistory: [EpochStart] { epochs.cache.entries }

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
        if tier.isStartUnsynced { return true }
        return config.tiering != nil
            && (syncedClosedEnd < active.baseOffset || !snapshots.unsynced.isEmpty)
    }

    /// The end of the closed segments that are durable, with their indexes and leader epochs.
    var syncedClosedEnd: Offset {
        min(unsynced.segments.first?.baseOffset ?? active.baseOffset, flushedOffset)
    }

    /// Advances the log start offset to the first local segment, because the topic no longer uses
    /// tiered storage (KIP-950).
    package func dropRemoteHead() {
        sometimes(.tierRemoteHeadDropped, when: hasRemoteHead)
        tier.forgetUploads()
        raiseStart(to: segments[0].baseOffset)
        updateUnsyncedStart()
    }

    /// The offset that `RemoteStartFile` must hold; `nil` if the log must have no such file.
    var startToStore: Offset? { keepsRemoteHead ? logStartOffset : nil }

    /// Records whether the next flush must write or remove `RemoteStartFile`.
    func updateUnsyncedStart() { tier.compareStart(with: startToStore) }

    /// Adopts the knowledge of the log that this copy replaces.
    func inheritUploads(from source: PartitionLog) {
        tier.inheritUploads(from: source.tier)
        for segment in segments { segment.revision = tier.cleaningCount }
    }
}
