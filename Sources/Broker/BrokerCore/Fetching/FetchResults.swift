import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The result of reading one partition.
struct PartitionFetch {
    var highWatermark = Offset(-1)
    var lastStableOffset = Offset(-1)
    var logStartOffset = Offset(-1)
    var records: FetchedRecords?
    /// The point where the fetcher's log diverges from the leader's (KIP-595). Set only if the
    /// fetcher sent its last fetched epoch.
    var divergingEpoch: (epoch: LeaderEpoch, endOffset: Offset)?
    /// The follower that the consumer should read from instead (KIP-392).
    var preferredReadReplica: BrokerID?
    var error: KafkaError = .none
    /// Whether the response includes the list of aborted transactions, even if it is empty.
    var listsAborted = false
    /// Whether the read reached the high watermark while later records, already acknowledged to
    /// their producer, are still withheld because they are not synced to disk.
    var endsBeforeAcknowledged = false
    /// Whether `error` is from a remote read, for which `RemoteFetch` decides when to respond.
    var isRemoteError = false

    static func failed(_ error: KafkaError) -> PartitionFetch { PartitionFetch(error: error) }

    /// Whether the result must be sent without waiting: an error, a divergence or a preferred read
    /// replica.
    var isUrgent: Bool { error != .none || divergingEpoch != nil || preferredReadReplica != nil }

    /// Whether the error is one that a new leader returns until it has applied its election.
    var mayPrecedeLeadership: Bool { error == .notLeaderOrFollower || error == .unknownLeaderEpoch }
}

/// The records read from one partition. A class, because most partitions have no records and their
/// results are then cheap to copy.
final class FetchedRecords {
    let slice: FileSlice?
    /// The file range that is not in the page cache and must be prefetched before the read is
    /// retried.
    let cold: FileSlice?
    let byteCount: Int
    let aborted: [AbortedTransaction]
    /// Whether the records count against the replication throttle.
    var isThrottled = false
    /// Whether they go to a follower that is catching up. It may be throttled, so the time until
    /// its next fetch shows nothing about its speed.
    var isCatchUp = false
    /// The partition that the records were read from; set for consumers only.
    var cell: PartitionCell?

    init(_ read: LogRead) {
        slice = read.slice
        cold = read.cold
        aborted = read.aborted
        byteCount = read.slice?.count ?? 0
    }
}

/// The results of reading a session's partitions, in the order in which they are served.
struct FetchResults {
    /// A partition that is included in the response.
    struct Entry {
        let place: FetchSession.Place
        let partition: Int32
        let fetch: PartitionFetch
    }

    /// The partitions in the response. An incremental response includes only those with records,
    /// changes or errors.
    private(set) var entries: [Entry] = []
    /// The records that the response returns, one entry for each partition that has any.
    private(set) var served: [FetchedRecords] = []
    private(set) var bytes = 0
    /// The file ranges that are not in the page cache and must be prefetched before the fetch is
    /// retried.
    private(set) var cold: [FileSlice] = []
    private let minBytes: Int
    private let budget: Int
    /// Whether the client has exceeded its quota and receives no records.
    private let isThrottled: Bool
    private let cachedOnly: Bool
    private let isIncremental: Bool
    private let isFollower: Bool
    private var mustRespond = false
    /// Whether a follower has requested a partition that this node may be about to lead. The fetch
    /// then waits for new metadata, which is faster and cheaper than the follower's retries.
    private(set) var awaitsMetadata = false
    /// The number of the session's partitions not found to be unknown. For a consumer, an unknown
    /// partition ends the wait only if all are unknown, so that it does not cause a busy fetch
    /// loop.
    private var known: Int

    /// - Parameters:
    ///   - reading: the number of the session's partitions that are read.
    ///   - maxResponseBytes: the maximum size of any response.
    init(of state: PendingFetch, reading: Int, maxResponseBytes: Int32) {
        let maxResponseBytes = Int(min(state.request.maxBytes, maxResponseBytes))
        minBytes = min(Int(state.request.minBytes), maxResponseBytes)
        budget = min(maxResponseBytes, state.quotaBytes)
        isThrottled = state.throttleMs > 0
        cachedOnly = state.warmings < PartitionCell.maxPrefetches
        isIncremental = state.isIncremental
        isFollower = state.reader.isReplica
        known = state.session.count - reading
        if !isIncremental { entries.reserveCapacity(reading) }
    }

    /// Returns the limits for reading the next partition.
    func bounds(_ interest: FetchInterest) -> FetchBounds {
        FetchBounds(
            maxBytes: min(budget - min(budget, bytes), Int(interest.maxBytes)),
            atLeastOneBatch: bytes == 0 && !isThrottled, cachedOnly: cachedOnly)
    }

    /// Adds a partition's result. Returns whether the response includes it.
    @discardableResult
    mutating func add(
        _ fetch: PartitionFetch, for interest: FetchInterest, at place: FetchSession.Place
    ) -> Bool {
        var hasChanged =
            !isIncremental || fetch.isUrgent || interest.reportedError
            || fetch.highWatermark != interest.reportedHighWatermark
            || fetch.logStartOffset != interest.reportedLogStartOffset
        if let records = fetch.records {
            if let missing = records.cold { cold.append(missing) }
            if records.slice != nil {
                served.append(records)
                bytes += records.byteCount
                hasChanged = true
            }
        }
        if hasChanged {
            entries.append(Entry(place: place, partition: interest.partition, fetch: fetch))
        }
        let isUnknown = fetch.error == .unknownTopicID || fetch.error == .unknownTopicOrPartition
        if isFollower, isUnknown || fetch.mayPrecedeLeadership {
            known += 1
            awaitsMetadata = true
        } else if !isUnknown {
            known += 1
            if fetch.isUrgent, !fetch.isRemoteError { mustRespond = true }
        }
        return hasChanged
    }

    /// Whether the response can be sent now: `minBytes` is reached, a partition has an error, a
    /// divergence or a preferred read replica to report, or no requested partition exists.
    var isEnough: Bool { mustRespond || known == 0 || bytes >= minBytes }
}
