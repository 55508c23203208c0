import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// What reading one partition gave.
struct PartitionFetch {
    var highWatermark = Offset(-1)
    var lastStableOffset = Offset(-1)
    var logStartOffset = Offset(-1)
    var records: FetchedRecords?
    /// Where the client's log has left the leader's (KIP-595); only for those that said their
    /// epoch.
    var divergingEpoch: (epoch: LeaderEpoch, endOffset: Offset)?
    /// The follower that the consumer shall read from instead (KIP-392).
    var preferredReadReplica: BrokerID?
    var error: KafkaError = .none
    /// The reader is told of aborted transactions, be there none.
    var listsAborted = false
    /// All that can be read was read, and records that are acknowledged follow.
    var endsBeforeAcknowledged = false

    static func failed(_ error: KafkaError) -> PartitionFetch { PartitionFetch(error: error) }

    /// An error, a divergence or another replica: nothing to wait for.
    var isUrgent: Bool { error != .none || divergingEpoch != nil || preferredReadReplica != nil }
}

/// The records that a partition has for a fetch. A class, since most partitions have none, and what
/// is found of those is then cheap to copy.
final class FetchedRecords {
    let slice: FileSlice?
    /// What has to be prefetched first; then the read is to be tried again.
    let cold: FileSlice?
    let byteCount: Int
    let aborted: [AbortedTransaction]
    /// They count against the rate of throttled replicas.
    var isThrottled = false
    /// The partition that a consumer has them of.
    var cell: PartitionCell?

    init(_ read: LogRead) {
        slice = read.slice
        cold = read.cold
        aborted = read.aborted
        byteCount = read.slice?.count ?? 0
    }
}

/// What reading all partitions of a session gave, in the order of service.
struct FetchFindings {
    /// A partition that the answer tells of.
    struct Told {
        let place: FetchSession.Place
        let partition: Int32
        let fetch: PartitionFetch
    }

    /// An incremental answer holds only the partitions that have something to say.
    private(set) var told: [Told] = []
    /// Those that have a slice.
    private(set) var served: [FetchedRecords] = []
    private(set) var bytes = 0
    /// What is not in memory.
    private(set) var cold: [FileSlice] = []
    private let leastBytes: Int
    private let budget: Int
    /// The client is beyond its quota, and gets nothing.
    private let isThrottled: Bool
    private let cachedOnly: Bool
    private let isIncremental: Bool
    /// The fetcher pauses by itself after an error, as followers do, to which a partition that is
    /// new may be known before it is here.
    private let pauses: Bool
    private var mustAnswer = false
    /// Partitions that exist: one that does not shall not make its client ask without a pause.
    private var known: Int

    /// - Parameters:
    ///   - reading: how many partitions of the session are read.
    ///   - mostBytes: of any answer.
    init(of state: PendingFetch, reading: Int, mostBytes: Int32) {
        let mostBytes = Int(min(state.request.maxBytes, mostBytes))
        leastBytes = min(Int(state.request.minBytes), mostBytes)
        budget = min(mostBytes, state.quotaBytes)
        isThrottled = state.throttleMs > 0
        cachedOnly = state.warmings < PartitionCell.mostWarmings
        isIncremental = state.isIncremental
        pauses = state.reader.isReplica
        known = state.session.count - reading
        if !isIncremental { told.reserveCapacity(reading) }
    }

    /// What the next partition may give.
    func bounds(_ interest: FetchInterest) -> FetchBounds {
        FetchBounds(
            maxBytes: min(budget - min(budget, bytes), Int(interest.maxBytes)),
            atLeastOneBatch: bytes == 0 && !isThrottled, cachedOnly: cachedOnly)
    }

    /// Whether the answer would tell of it.
    @discardableResult
    mutating func add(
        _ fetch: PartitionFetch, for interest: FetchInterest, at place: FetchSession.Place
    ) -> Bool {
        var isNews =
            !isIncremental || fetch.isUrgent || interest.toldError
            || fetch.highWatermark != interest.toldHighWatermark
            || fetch.logStartOffset != interest.toldLogStartOffset
        if let records = fetch.records {
            if let missing = records.cold { cold.append(missing) }
            if records.slice != nil {
                served.append(records)
                bytes += records.byteCount
                isNews = true
            }
        }
        if isNews { told.append(Told(place: place, partition: interest.partition, fetch: fetch)) }
        let isUnknown = fetch.error == .unknownTopicID || fetch.error == .unknownTopicOrPartition
        if !isUnknown || pauses {
            known += 1
            if fetch.isUrgent { mustAnswer = true }
        }
        return isNews
    }

    /// Whether the answer need not wait for more.
    var isEnough: Bool { mustAnswer || known == 0 || bytes >= leastBytes }
}
