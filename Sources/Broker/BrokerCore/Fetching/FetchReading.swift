import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The kind of fetcher, which determines the readable records.
enum FetchReader: Equatable, Sendable {
    /// A consumer reads committed records and, from version 11, may fetch from followers (KIP-392).
    case consumer(readCommitted: Bool, mayReadFollower: Bool)
    /// A follower reads up to the log end offset.
    case replica(BrokerID, brokerEpoch: Int64)

    init(_ request: FetchRequest, version: Int16) {
        if request.replicaState.replicaID >= 0 {
            self = .replica(
                BrokerID(request.replicaState.replicaID),
                brokerEpoch: request.replicaState.replicaEpoch)
        } else if request.replicaID >= 0 {
            self = .replica(BrokerID(request.replicaID), brokerEpoch: -1)
        } else {
            self = .consumer(
                readCommitted: request.isolationLevel == 1, mayReadFollower: version >= 11)
        }
    }

    var isReplica: Bool {
        if case .replica = self { true } else { false }
    }
}

extension PartitionReplica {
    /// Reads for a consumer, validating the epochs and the offset range according to KIP-320.
    func fetch(
        _ interest: FetchInterest, readCommitted: Bool, mayReadFollower: Bool,
        _ bounds: FetchBounds
    ) throws(LogError) -> PartitionFetch {
        if let error = epochError(
            of: interest, epoch: mayReadFollower && resumeMarker == nil ? currentEpoch : leaderEpoch
        ) {
            return .failed(error)
        }
        var fetch = try checked(interest)
        guard fetch.error == .none, fetch.divergingEpoch == nil else {
            return try awaitingSource(interest) ?? fetch
        }
        var end = readCommitted ? fetch.lastStableOffset : highWatermark
        if PlantedBug.uncommittedRead.isPlanted { end = log.logEndOffset }
        fetch.listsAborted = readCommitted
        let nextOffset = try read(interest, upTo: end, bounds, isConsumer: true, into: &fetch)
        fetch.endsBeforeAcknowledged = nextOffset >= highWatermark && withholdsAcknowledged
        return fetch
    }

    /// Returns an empty result for an offset beyond the end of a read-only partition, else `nil`.
    /// The offset may exist in the source, so the consumer must wait instead of being reset.
    private func awaitingSource(_ interest: FetchInterest) throws(LogError) -> PartitionFetch? {
        guard log.config.isReadOnly, interest.fetchOffset > log.logEndOffset else { return nil }
        hasIdleConsumer = true
        var atEnd = interest
        atEnd.fetchOffset = log.logEndOffset
        return try checked(atEnd)
    }

    /// Reads for a follower. `report` records the follower's fetch offset before the high watermark
    /// is read for the response.
    func fetch(
        _ interest: FetchInterest, asFollower broker: BrokerID, _ bounds: FetchBounds,
        report: () -> Void
    ) throws(LogError) -> PartitionFetch {
        if let error = epochError(of: interest, epoch: leaderEpoch) { return .failed(error) }
        guard follows(broker) else {
            // This leader's metadata may be the stale one, so return an error that the follower
            // retries.
            return .failed(
                interest.currentLeaderEpoch == .none ? .notLeaderOrFollower : .unknownLeaderEpoch)
        }
        var fetch = try checked(interest)
        guard fetch.error == .none, fetch.divergingEpoch == nil else { return fetch }
        report()
        fetch.highWatermark = highWatermark
        _ = try read(interest, upTo: log.logEndOffset, bounds, isConsumer: false, into: &fetch)
        return fetch
    }

    /// Returns whether the consumer or follower has fetched everything available to it, so that the
    /// partition need not be read again until it signals new data.
    func isQuiet(_ interest: FetchInterest, for reader: FetchReader) -> Bool {
        switch reader {
        case .consumer(let readCommitted, _):
            interest.fetchOffset >= visibleEnd(readCommitted: readCommitted)
        case .replica(let broker, _): isQuiet(for: broker)
        }
    }

    /// Validates the fetcher's leader epoch against `epoch`, in which this replica may serve.
    /// Returns the error, or `nil` if the fetch may proceed.
    private func epochError(of interest: FetchInterest, epoch: LeaderEpoch?) -> KafkaError? {
        guard let epoch else { return unavailableError }
        guard interest.currentLeaderEpoch != .none, !PlantedBug.unfencedFetch.isPlanted
        else { return nil }
        if interest.currentLeaderEpoch < epoch {
            sometimes(.fetchOfOldEpoch)
            return .fencedLeaderEpoch
        }
        sometimes(.fetchOfEpochToCome, when: interest.currentLeaderEpoch > epoch)
        return interest.currentLeaderEpoch > epoch ? .unknownLeaderEpoch : nil
    }

    /// Returns the partition's offsets before any read, with the divergence point or an
    /// out-of-range error if either applies.
    private func checked(_ interest: FetchInterest) throws(LogError) -> PartitionFetch {
        let log = log
        var fetch = PartitionFetch()
        fetch.highWatermark = highWatermark
        fetch.lastStableOffset = log.lastStableOffset(highWatermark: highWatermark)
        fetch.logStartOffset = log.logStartOffset
        guard interest.fetchOffset >= log.logStartOffset else {
            return .failed(.offsetOutOfRange)
        }
        if interest.lastFetchedEpoch != .none, !PlantedBug.unseenDivergence.isPlanted {
            var (epoch, end) = log.endOffset(forEpoch: interest.lastFetchedEpoch)
            // A copy has no entry for the local epoch, and a follower may have copied further.
            if epoch == .none, log.config.access.isLinked {
                (epoch, end) = endOffset(forEpoch: interest.lastFetchedEpoch)
            }
            guard epoch != .none, end >= .zero else { return .failed(.offsetOutOfRange) }
            if epoch < interest.lastFetchedEpoch || end < interest.fetchOffset {
                sometimes(.divergenceTold)
                fetch.divergingEpoch = (epoch, end)
                return fetch
            }
        }
        guard interest.fetchOffset <= log.logEndOffset else {
            return .failed(.offsetOutOfRange)
        }
        return fetch
    }

    /// Reads records below `end`. Returns the offset at which the next read continues.
    private func read(
        _ interest: FetchInterest, upTo end: Offset, _ bounds: FetchBounds, isConsumer: Bool,
        into fetch: inout PartitionFetch
    ) throws(LogError) -> Offset {
        guard interest.fetchOffset < end, bounds.maxBytes > 0 || bounds.atLeastOneBatch else {
            if isConsumer { hasIdleConsumer = true }
            return interest.fetchOffset
        }
        let read = try log.read(
            from: interest.fetchOffset, maxBytes: max(0, bounds.maxBytes), upTo: end,
            atLeastOneBatch: bounds.atLeastOneBatch, listingAborted: fetch.listsAborted,
            cachedOnly: bounds.cachedOnly, verifying: isConsumer)
        if read.slice != nil || read.cold != nil { fetch.records = FetchedRecords(read) }
        return read.nextOffset
    }
}
