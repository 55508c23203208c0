import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage

/// Fetch handling for followers, and for consumers that may be redirected to a follower.
extension FetchHandler {
    /// Records the arrival of an authorized follower's request.
    func recordContact(_ request: FetchRequest, of broker: BrokerID, now: ClockReading) {
        let view = loop.view
        let contacts = loop.view.withdrawals.contacts
        view.expiryClock?.observe(request, of: broker, now: now)
        contacts.record(broker, in: view, now: now.monotonicMs)
        // A request that opens no session may be only a sign of life.
        guard request.sessionEpoch != -1 || !request.topics.isEmpty,
            contacts.recordConfirmation(by: broker, now: now.monotonicMs) ?? 0 > 0,
            view.settings.durability != .flushed
        else { return }
        // No sync of the leader starts the check.
        loop.emit(.wake(view.syncs.requestCheck()))
    }

    /// Reports a follower's position to the leader replica. The caller holds the cell's lock.
    func report(_ fetch: FollowerFetch, to replica: PartitionReplica, now: ClockReading) {
        let broker = fetch.broker
        let isWithdrawn = !replica.isInSync(broker) && isWithdrawn(broker, from: replica)
        // A replica that has withdrawn as unreachable returns once such a request reaches it.
        if isWithdrawn { loop.fetchers.contacts.send(to: broker, on: loop, now: now) }
        let progress = replica.followerFetched(
            fetch,
            isEligible: !isWithdrawn
                && loop.view.isEligible(fetch.broker, epoch: fetch.brokerEpoch),
            now: now.monotonicNs / 1_000_000, maxLagMs: loop.view.settings.replication.maxLagMs,
            durability: loop.view.settings.durability)
        if !progress.wakes.isEmpty { loop.emit(.wake(progress.wakes)) }
        if let proposal = progress.proposal { loop.emit(.isr([proposal])) }
    }

    /// Returns whether a follower has withdrawn from the replica's partition.
    func isWithdrawn(_ broker: BrokerID, from replica: PartitionReplica) -> Bool {
        let topic = replica.log.topicID.flatMap { loop.view.image.topics[$0] }
        return topic?[replica.log.topicPartition.partition]?.isWithdrawn(broker.rawValue) == true
    }

    // MARK: Quiet polls (ADR 48)

    /// Returns when a fetch that is about to wait expires (monotonic ns), and records whether it
    /// waits as a quiet poll.
    func deadline(of state: PendingFetch, now: ClockReading) -> Int64 {
        let maxWaitMs = Int64(state.request.maxWaitMs)
        guard state.reader.isReplica, state.request.offersQuietPoll else {
            return now.deadline(afterMs: maxWaitMs)
        }
        let settings = loop.view.settings
        let waitMs = min(
            maxWaitMs, QuietPoll.waitMs(within: settings.replication.maxLagMs),
            (loop.limits.idleNs ?? .max) / 2_000_000)
        state.isQuietPoll = waitMs > QuietPoll.normalWaitMs && isQuiet(state)
        guard state.isQuietPoll else {
            return now.deadline(afterMs: min(maxWaitMs, QuietPoll.normalWaitMs))
        }
        return QuietPoll.deadline(within: waitMs, now: now)
    }

    /// Returns whether the last pass has left all partitions of the fetch's session quiet.
    func isQuiet(_ state: PendingFetch) -> Bool {
        loop.fetchSessions.watch(of: state)?.isQuiet == true
    }

    // MARK: Throttles (KIP-73)

    /// Returns whether follower fetches from this replica count against the leader's replication
    /// throttle.
    func isThrottled(_ replica: PartitionReplica) -> Bool {
        guard loop.view.settings.replication.leaderThrottledRate != nil else { return false }
        return replica.log.config.leaderThrottled.contains(
            partition: replica.log.topicPartition.partition,
            broker: loop.view.settings.nodeID.rawValue)
    }

    /// Returns whether to withhold a throttled replica's records from a follower: the rate is
    /// exceeded and the follower is not in the ISR, so no request waits for it.
    func mustThrottle(
        _ replica: PartitionReplica, from broker: BrokerID, now: ClockReading
    ) -> Bool {
        guard let quotas = loop.view.quotas, !replica.isInSync(broker) else { return false }
        return quotas.leader.isExceeded(
            rate: loop.view.settings.replication.leaderThrottledRate, now: now)
    }

    /// Charges a response's throttled bytes to the replication throttle.
    func countThrottled(_ results: FetchResults, now: ClockReading) {
        let bytes = results.served.reduce(0) { $0 + ($1.isThrottled ? $1.byteCount : 0) }
        loop.view.quotas?.leader.use(
            bytes, rate: loop.view.settings.replication.leaderThrottledRate, now: now)
    }

    // MARK: Reading from followers (KIP-392)

    /// Returns whether a consumer that chooses replicas by `rack` must return to the leader,
    /// because this follower is outside the ISR and may receive no more records.
    func mustReturnToLeader(from rack: String, _ replica: PartitionReplica) -> Bool {
        guard !rack.isEmpty, case .follower = replica.role else { return false }
        return !replica.isInSync(loop.view.settings.nodeID)
    }

    /// Returns the preferred read replica in the consumer's rack, if this broker is the leader and
    /// is not in that rack (KIP-392). Among several followers, picks the one with the highest log
    /// end offset.
    func preferredReadReplica(
        to rack: String, _ replica: PartitionReplica, _ interest: FetchInterest,
        _ fetch: PartitionFetch
    ) -> BrokerID? {
        guard !rack.isEmpty, loop.view.settings.replication.selectsByRack, fetch.error == .none,
            fetch.divergingEpoch == nil, replica.leaderEpoch != nil,
            // Only reads from the leader make it poll the source.
            !replica.log.config.isReadOnly,
            loop.view.image.brokers[loop.view.settings.nodeID.rawValue]?.rack?.hasSameBytes(
                as: rack) != true
        else { return nil }
        var nearest: (broker: BrokerID, logEndOffset: Offset)?
        for follower in replica.readableFollowers(at: interest.fetchOffset) {
            guard let broker = loop.view.image.brokers[follower.broker.rawValue], !broker.isFenced,
                broker.rack.hasSameBytes(as: rack)
            else { continue }
            if let nearest, nearest.logEndOffset >= follower.logEndOffset { continue }
            nearest = follower
        }
        return nearest?.broker
    }
}

extension BrokerView {
    /// Returns whether a broker may join an ISR: it is neither fenced nor shutting down, and it
    /// fetches with its registered broker epoch. An epoch of -1 skips the epoch check (KIP-841,
    /// KIP-903).
    func isEligible(_ broker: BrokerID, epoch: Int64 = -1) -> Bool {
        guard let known = image.brokers[broker.rawValue], known.isActive else { return false }
        return epoch == -1 || epoch == known.epoch
    }
}
