import KafkaProtocol
import KafkaReplication
import KafkaWire
import PartitionCells
import SharePartitions

/// One attempt of a fetch to acquire records of one share-partition.
package struct ShareAttempt {
    var request: AcquireRequest
    /// The bytes that remain for this partition in the response.
    var maxBytes: Int
    /// Whether the response has no records yet, so that its first batch may exceed `maxBytes`.
    var mayExceedMaxBytes: Bool
    /// Whether to return the size of the available records instead of acquiring them.
    var onlyMeasures: Bool
    /// The fetch's ticket, and whether it is to be woken if it acquires nothing.
    var ticket: WaitTicket
    package var waits: Bool

    package init(
        request: AcquireRequest, maxBytes: Int, mayExceedMaxBytes: Bool, onlyMeasures: Bool,
        ticket: WaitTicket, waits: Bool
    ) {
        self.request = request
        self.maxBytes = maxBytes
        self.mayExceedMaxBytes = mayExceedMaxBytes
        self.onlyMeasures = onlyMeasures
        self.ticket = ticket
        self.waits = waits
    }
}

/// The result of a `ShareAttempt`.
package enum ShareOutcome {
    case acquired(ShareRecords, Selection)
    case available(bytes: Int)
    /// No record can be acquired. If `isBusy`, a load, prefetch or sync is about to change that.
    case none(isBusy: Bool)
    /// The member must join the share-partition first.
    case notMember
    /// The share-partition must be looked up again.
    case unloaded
    case failed(ShareError)

    /// Whether the fetch still waits for this share-partition.
    package var keepsWaiting: Bool {
        switch self {
        case .available, .none: true
        case .acquired, .notMember, .unloaded, .failed: false
        }
    }
}

/// The state of a partition's log as a share-partition last saw it.
package struct ShareLogBounds {
    private var epoch: LeaderEpoch
    private var highWatermark = Offset.zero
    /// The log start offset.
    private(set) var start: Int64 = 0
    /// The end of the records that the group may read.
    private(set) var end: Int64 = 0
    /// Whether records were acknowledged to their producer but are not readable yet (ADR 5).
    private(set) var isSyncing = false

    init(epoch: LeaderEpoch) { self.epoch = epoch }

    /// Returns the current position, or `nil` if another broker may have led the partition since.
    /// An epoch that is one higher cannot have had another leader.
    func next(in partition: PartitionCell, readsCommitted: Bool) -> ShareLogBounds? {
        let replica = partition.enter()
        defer { partition.leave() }
        guard let current = replica.leaderEpoch, current.rawValue - 1 <= epoch.rawValue else {
            return nil
        }
        var next = ShareLogBounds(epoch: current)
        next.highWatermark = replica.highWatermark
        next.start = replica.log.logStartOffset.rawValue
        next.end = replica.visibleEnd(readCommitted: readsCommitted).rawValue
        next.isSyncing = replica.withholdsAcknowledged
        return next
    }

    /// Returns whether the role and the high watermark are unchanged.
    package func isCurrent(in replica: PartitionReplica) -> Bool {
        replica.leaderEpoch == epoch && replica.highWatermark == highWatermark
    }
}

/// The values by which a share-partition recognizes its own stored state.
package struct StoredPosition {
    var stateEpoch: Int32 = 0
    /// The last start offset that was read or committed.
    var startOffset: Int64 = 0
    /// Whether the share-partition has been without members, so that an administrator may have
    /// reset or deleted the state.
    var mayBeOutdated = false
}

/// The timers and pending notifications of a share-partition. Times are monotonic, in ms.
struct ShareSchedule {
    /// The wait of one event loop for the partition, on behalf of all fetches.
    enum Watch {
        case idle
        case requested
        case waiting(WaitTicket)
    }

    var watch = Watch.idle
    var isPrefetching = false
    var isDownloading = false
    /// Whether a read was interrupted, so that the waiting fetches must try again immediately.
    var retriesReading = false
    var nextCheckMs = Int64.max
    var idleSinceMs: Int64 = 0
    private var armedMs = Int64.max

    /// Returns the delay of a timer that must be set, or `nil` if an earlier one is set.
    mutating func arm(for deadlineMs: Int64, nowMs: Int64) -> Int64? {
        let next = retriesReading ? nowMs : max(nowMs, min(deadlineMs, nextCheckMs))
        guard next < armedMs else { return nil }
        armedMs = next
        return next - nowMs
    }

    /// Records that a timer has fired. Returns whether an interrupted read is to be repeated.
    mutating func fired(nowMs: Int64) -> Bool {
        if armedMs <= nowMs { armedMs = .max }
        defer { retriesReading = false }
        return retriesReading
    }
}

extension ShareError {
    /// The error for acknowledgements of records that an earlier leader or load has delivered.
    package static let locksLost = ShareError(
        .invalidRecordState,
        "The member holds no records of this partition. Its leader may have changed, in which "
            + "case the records are delivered again.")
}
