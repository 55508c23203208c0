import BrokerMetrics
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A fetcher's state for one of its partitions.
struct FetchedPartition {
    let cell: PartitionCell
    /// The leader epoch in which the partition is followed.
    let epoch: LeaderEpoch
    var phase = Phase.syncing
    /// The sequence number of the first Fetch request sent for the partition's current fetch
    /// offset; `nil` if none has been sent. Responses to earlier requests are stale and ignored.
    var fetchedBy: Int?
    var isRequested: Bool { fetchedBy != nil }
    /// The number of consecutive errors.
    var failures = 0
    /// Whether the last records did not fit on the disk. The partition is then fetched only to
    /// follow the leader's log start offset.
    var lacksSpace = false
    /// Until when an empty replica tries to skip the uploaded records (monotonic ns); `nil` before
    /// its first attempt.
    var skipDeadline: Int64?
    /// Whether the replica was in the ISR when its fetch position was last read.
    var wasInSync = false
    /// The replica's `isCatchingUp` at that time.
    var wasCatchingUp = false
    /// Until when this leader's gaps need no `GapReview` (monotonic ms); `nil` before the first
    /// one, and once the replica has caught up.
    var acceptsGapsUntilMs: Int64?

    /// The fetch state of a partition.
    enum Phase: Equatable {
        /// The partition is fetched from this position.
        case ready(PartitionReplica.FetchPosition)
        /// The appended records are not on disk yet.
        case syncing
        /// The log is being truncated.
        case truncating
        /// The fetch offset was out of range, and the leader's log start and end offsets are being
        /// requested.
        case comparing
        /// The leader's log has a gap, and a `GapReview` is running.
        case reviewing
        /// The log is being rebuilt from the remote store (`ReplicaRebuild`).
        case rebuilding
        /// The partition is backing off after an error, until the given time (monotonic ns).
        case backingOff(until: Int64)
    }

    /// Whether the log has stored a later start offset than the one that is being fetched with.
    var hasUnreportedStart: Bool {
        guard case .ready(let position) = phase else { return false }
        return position.storedStartOffset < cell.position.storedStartOffset
    }

    /// Returns whether a truncation would only repeat the last one, and reports that.
    func disputes(_ target: FollowerTruncation.Target, from leader: BrokerID, on loop: BrokerLoop)
        -> Bool
    {
        guard case .epoch(let shared) = target.kind else { return false }
        let isDisputed = cell.locked {
            $0.follows(leader, in: epoch)
                && $0.disputesDivergence(epoch: shared, endOffset: target.offset)
        }
        guard isDisputed else { return false }
        let reason =
            "its leader epochs contradict the records that it has just sent, which this replica "
            + "keeps; run martlet scrub start to correct them"
        let event = ReplicationEvent.cannotFollow(
            cell.topicPartition, leader: leader.rawValue, reason: reason)
        loop.emit(.report(.replication(event)))
        return true
    }

    /// Appends the records and applies the leader's high watermark. Returns the new position.
    func append(
        _ data: FetchResponse.PartitionData, _ records: RawSpan, from leader: BrokerID,
        at position: PartitionReplica.FetchPosition, on loop: BrokerLoop
    ) throws(NodeError) -> PartitionReplica.FetchPosition {
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.follows(leader, in: epoch),
            replica.log.logEndOffset == position.offset
        else {
            sometimes(.answerOfOldRole)
            throw NodeError("its role or log has changed")
        }
        do {
            if !records.isEmpty {
                try replica.appendAsFollower(records, epoch: epoch)
                loop.traffic.countReplicated(bytes: records.byteCount)
            }
            var wakes = try replica.learn(
                highWatermark: Offset(data.highWatermark),
                logStartOffset: Offset(data.logStartOffset))
            // Any other leader would leave an omitted partition waiting for the end of a poll.
            replica.isCatchingUp =
                !wasInSync && data.highWatermark > replica.log.logEndOffset.rawValue
                && loop.view.image.supportsLongPolls(broker: leader.rawValue)
            wakes += loop.view.damage?.check(replica) ?? []
            if !wakes.isEmpty { loop.emit(.wake(wakes)) }
            return replica.position
        } catch AppendError.io(let cause) {
            loop.emit(.directoryFailed(path: cell.logDirectory, cause))
            throw NodeError(cause.description)
        } catch AppendError.kafka(_, let reason) {
            throw NodeError(
                "the leader's log is damaged after offset \(position.offset): \(reason)")
        } catch {
            throw NodeError("\(error)")
        }
    }

    /// Returns whether the replica is empty and may start after the uploaded records (KIP-1023).
    /// One that has differed from the others must not rely on the store, which it may have filled.
    func maySkip(now: ClockReading, on loop: BrokerLoop) -> Bool {
        guard loop.view.settings.replication.skipsUploaded,
            now.monotonicNs < skipDeadline ?? .max
        else { return false }
        return cell.locked {
            $0.log.config.tiering?.mode == .tiered && $0.log.localStartOffset == $0.log.logEndOffset
                && $0.log.disputedFrom == nil
        }
    }
}

extension [ReplicaKey: FetchedPartition] {
    /// In order of topic and partition.
    var sortedKeys: [ReplicaKey] {
        sorted { $0.value.cell.topicPartition < $1.value.cell.topicPartition }.map(\.key)
    }
}

extension PartitionCell {
    /// The follower's next fetch offset, last epoch and log start offset, whether or not its
    /// records are synced to disk.
    var position: PartitionReplica.FetchPosition {
        locked { $0.position }
    }
}
