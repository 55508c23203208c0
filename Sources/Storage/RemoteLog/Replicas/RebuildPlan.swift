import KafkaWire
import LogStorage

/// The offsets that a leader reports for the two tiers of its log.
package struct LeaderTiers: Equatable, Sendable {
    package var logStartOffset: Offset
    package var localStartOffset: Offset
    /// The offset below which the store holds the log; at least `localStartOffset`.
    package var uploadedEnd: Offset
    /// The leader epoch at `uploadedEnd`.
    package var epoch: LeaderEpoch

    package init(
        logStartOffset: Offset, localStartOffset: Offset, uploadedEnd: Offset, epoch: LeaderEpoch
    ) {
        self.logStartOffset = logStartOffset
        self.localStartOffset = localStartOffset
        self.uploadedEnd = uploadedEnd
        self.epoch = epoch
    }

    /// Whether the leader has all of its records on local disk.
    package var isWhole: Bool { localStartOffset <= logStartOffset }
}

/// Where a follower restarts its log, so that it need not copy the records that are in the store.
///
/// It never relies on records beyond the leader's uploaded end, so the catalog need not be
/// confirmed: the leader has confirmed that the store keeps them.
package struct RebuildPlan: Equatable, Sendable {
    /// The follower's new local start offset.
    package let offset: Offset
    package let logStartOffset: Offset
    /// The segment that ends at `offset`, whose producer snapshot the follower needs; `nil` at the
    /// log start offset.
    package let segment: RemoteSegment?
    /// The offset up to which the follower then copies records from the store. It is above `offset`
    /// only if no segment ends within the leader's local log, as after an unclean election.
    package let copyEnd: Offset

    /// Returns `nil` if the catalog does not reach the leader's local log.
    ///
    /// - Parameters:
    ///   - agreedEnd: The offset below which the catalog's epochs are the leader's.
    ///   - skipsUploaded: Whether to start as late as possible, instead of as early as possible.
    package init?(_ catalog: Catalog, leader: LeaderTiers, agreedEnd: Offset, skipsUploaded: Bool) {
        let start = max(leader.logStartOffset, catalog.logStartOffset)
        let limit = min(agreedEnd, leader.uploadedEnd)
        guard limit >= leader.localStartOffset, limit > start else { return nil }
        // The snapshot of a segment that was cut describes records that the log does not have.
        let usable = catalog.segments.filter {
            $0.used.upperBound == $0.offsets.upperBound && $0.used.upperBound > start
                && $0.used.upperBound <= limit
        }
        let earliest = usable.first { $0.used.upperBound >= leader.localStartOffset }
        segment = skipsUploaded ? usable.last : earliest ?? usable.last
        offset = segment?.used.upperBound ?? start
        logStartOffset = start
        copyEnd = max(offset, leader.localStartOffset)
    }
}

/// Finds the offset below which a catalog and a leader's log have the same history, from the ends
/// of the leader's epochs (KIP-279).
package struct EpochSearch: Sendable {
    private let epochs: [EpochStart]
    /// An upper bound of the result, and the result once `next` is `nil`.
    package private(set) var end: Offset
    private var isDone = false

    /// Starts a search below `limit`.
    package init(_ catalog: Catalog, below limit: Offset) {
        epochs = catalog.epochs
        end = min(catalog.endOffset, limit)
    }

    /// The epoch whose end the leader must report next; `nil` once the search is complete.
    package var next: LeaderEpoch? { isDone ? nil : epochs.last { $0.startOffset < end }?.epoch }

    /// Applies the leader's response: its largest epoch up to `next`, and that epoch's end offset.
    package mutating func leaderReported(_ epoch: LeaderEpoch, endOffset: Offset) {
        guard let requested = next else { return }
        isDone = epoch >= requested
        end = min(end, endOffset, epochs.first { $0.epoch > epoch }?.startOffset ?? end)
    }
}
