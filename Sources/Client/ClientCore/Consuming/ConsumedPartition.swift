import KafkaWire

/// A consumer's state for one assigned partition.
///
/// The states are `unknown` (no position) → `requesting` (ListOffsets in flight) → `fetching`, and
/// back to `unknown` if the offset is out of range. When the leader epoch changes, `fetching` →
/// `validating` checks that the position is still in the log (KIP-320). `failed` lasts until a
/// seek or a retry; a denial is retried automatically.
final class ConsumedPartition {
    enum State {
        /// The partition has no position. It must be looked up with ListOffsets, as the search
        /// specifies.
        case unknown(OffsetSearch)
        /// The group's committed offset is being fetched.
        case awaitingCommitted
        case requesting
        case fetching
        case validating
        /// A retry repeats `search`, or else fetches from the position if there is one.
        case failed(ClientError? = nil, search: OffsetSearch? = nil)
    }

    let id: TopicPartition
    var state: State
    /// A number that increases whenever the position is moved or reset. Data that was fetched under
    /// an earlier number is discarded.
    var generation: UInt64
    /// The generation at which the partition was assigned, or last rewound. The offsets of data
    /// from earlier generations must not be committed.
    var ownedSince: UInt64
    /// The ID of the topic that `fetchOffset` belongs to, once a fetch has succeeded.
    var topicID: KafkaUUID?
    /// The position after the last seek or lookup. No record before it was handed out since.
    var startOffset: Offset?
    /// During a rewind, the offsets that the committed one may have. The first applies otherwise.
    var rewinding: ClosedRange<Offset>?
    /// Whether the application has chosen a position, so that the group's offset may be unrelated.
    private var isSought = false
    /// The highest offset that was passed to a commit or a transaction since that choice.
    private var highestClaim: Offset?
    /// Why the position that is being looked up replaces an invalid one.
    var resetReason: String?
    /// The invalid position that is being replaced; `nil` if the consumer had none.
    var resetCause: PositionReset.Cause?
    /// The last offset that was added to a transaction since `startOffset`.
    var sentOffset: Offset?
    /// The last delivery that `commit(after:)` has declared done.
    var lastDone: ConsumedInput?
    /// The next offset to fetch.
    var fetchOffset = Offset.zero
    /// The leader epoch of the last batch before the fetch offset, for detecting log truncation;
    /// `.none` if unknown.
    var fetchEpoch = LeaderEpoch.none
    /// The next offset to return to the application.
    var position: Offset?
    var positionEpoch = LeaderEpoch.none
    /// The leader epoch in which the position was last validated.
    var validatedEpoch = LeaderEpoch.none
    var isPaused = false
    /// Whether the partition is being revoked, so no more of its records are returned.
    var isRevoked = false
    /// The ticket of the `assigned` event whose handler must return before any fetch.
    var handlerTicket: UInt64?
    /// The last known committed offset.
    var committed: Offset?
    /// The bytes fetched but not yet consumed.
    var bufferedBytes = 0
    /// The end of the retry backoff; no request is sent before it.
    var retryAt: ClientInstant?
    var failures = 0
    /// The error of the last fetch or position lookup, which remains during its retry.
    var lastError: ClientError?
    var highWatermark: Offset?
    var lastStableOffset: Offset?
    var logStartOffset: Offset?
    /// The preferred read replica (KIP-392), valid until `preferredUntil`.
    var preferredReplica: BrokerID?
    var preferredUntil: ClientInstant?

    init(_ id: TopicPartition, generation: UInt64, _ search: OffsetSearch) {
        self.id = id
        self.generation = generation
        ownedSince = generation
        state = .unknown(search)
    }

    /// Whether records may be fetched and handed out.
    var isOpen: Bool { !isPaused && !isRevoked && handlerTicket == nil }

    /// Whether a request for its position is in progress.
    var isStarting: Bool {
        switch state {
        case .awaitingCommitted, .requesting: failures == 0
        default: false
        }
    }

    /// Whether the application has processed records whose offsets are in no transaction.
    var hasUnsentInput: Bool {
        guard let position, let sent = sentOffset ?? startOffset else { return false }
        return position > sent
    }

    /// The offsets that the group can have committed for the records since `startOffset`.
    var committable: ClosedRange<Offset>? {
        startOffset.map { $0...max($0, isSought ? highestClaim ?? $0 : fetchOffset) }
    }

    /// The position that `auto.offset.reset` has chosen, if records follow it and no offset was
    /// committed or added to a transaction since.
    var uncommittedStart: Offset? {
        guard !isSought, committed == nil, sentOffset == nil, let startOffset,
            highWatermark ?? startOffset > startOffset
        else { return nil }
        return startOffset
    }

    /// Records that the application has moved the position.
    func recordSeek() {
        isSought = true
        highestClaim = nil
    }

    /// Records an offset that may become the group's.
    func recordClaim(_ offset: Offset) { highestClaim = max(highestClaim ?? offset, offset) }

    /// Sets the position to `offset` and starts fetching.
    func seek(to offset: Offset, epoch: LeaderEpoch = .none, generation: UInt64) {
        self.generation = generation
        fetchOffset = offset
        fetchEpoch = epoch
        position = offset
        positionEpoch = epoch
        startOffset = offset
        sentOffset = nil
        resetReason = nil
        resetCause = nil
        rewinding = nil
        topicID = nil
        validatedEpoch = .none
        bufferedBytes = 0
        failures = 0
        lastError = nil
        retryAt = nil
        preferredReplica = nil
        state = .fetching
    }

    /// Clears the partition's position, so that a new one is looked up with ListOffsets.
    func lookUp(_ search: OffsetSearch, generation: UInt64) {
        self.generation = generation
        position = nil
        startOffset = nil
        resetReason = nil
        resetCause = nil
        rewinding = nil
        topicID = nil
        bufferedBytes = 0
        lastError = nil
        preferredReplica = nil
        state = .unknown(search)
    }
}

/// Which offset a consumer looks up with ListOffsets for a partition that has no position.
enum OffsetSearch {
    case earliest
    case latest
    /// The first record no older than this duration (KIP-1106).
    case age(Duration)
}
