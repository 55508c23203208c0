public import KafkaWire
import LogStorage

/// The leader side of replication.
extension PartitionReplica {
    /// The result of processing a follower's fetch or checking the followers' lag.
    public struct FollowerProgress: Sendable {
        public var wakes: Wakes = []
        /// An ISR change to send to the controller.
        public var proposal: IsrProposal?
    }

    /// `min.insync.replicas`, capped at the number of replicas.
    public var minInSyncReplicas: Int { min(log.config.minInSyncReplicas, followers.count + 1) }

    /// The ISR size, including a replica that the controller has not confirmed yet.
    public var inSyncCount: Int { followers.isEmpty ? 1 : inSync.maximalCount }

    /// Whether `acks=-1` requests are rejected because the ISR is too small.
    public var lacksReplicas: Bool {
        !followers.isEmpty && inSync.committed.count < minInSyncReplicas
    }

    /// Whether this replica leads, and an in-sync follower lacks some of its records.
    package var awaitsFollowers: Bool {
        leaderEpoch != nil && highWatermark < log.logEndOffset
            && followers.contains { $0.logEndOffset < log.logEndOffset && isInSync($0.broker) }
    }

    /// Returns whether `broker` is a follower of this leader.
    public func follows(_ broker: BrokerID) -> Bool {
        followers.contains { $0.broker == broker }
    }

    /// Returns whether `broker` is in the ISR that the controller has committed.
    public func isInSync(_ broker: BrokerID) -> Bool { inSync.committed.contains(broker) }

    /// Returns whether the follower has nothing to fetch until the next append: it is in the ISR,
    /// it has the whole log, and the whole log is committed.
    public func isQuiet(for broker: BrokerID) -> Bool {
        let end = log.logEndOffset
        return highWatermark == end && isInSync(broker)
            && followers.contains { $0.broker == broker && $0.logEndOffset == end }
    }

    /// Records a follower's fetch offset, which may advance the high watermark or expand the ISR.
    ///
    /// - Parameters:
    ///   - isEligible: Whether the broker may join the ISR: it is neither fenced nor shutting down,
    ///     and its broker epoch is current (KIP-841, KIP-903).
    ///   - now: The monotonic time in milliseconds.
    public func followerFetched(
        _ fetch: FollowerFetch, isEligible: Bool, now: Int64, maxLagMs: Int64,
        durability: Durability
    ) -> FollowerProgress {
        var progress = FollowerProgress()
        guard leaderEpoch != nil,
            let index = followers.firstIndex(where: { $0.broker == fetch.broker })
        else { return progress }
        // A delayed fetch of the follower's previous process describes another log, and its epoch
        // would make the controller reject every ISR with this follower. A lower epoch is current
        // only after a quorum recovery.
        let isOlder = fetch.brokerEpoch < followers[index].brokerEpoch ?? -1
        if isOlder, fetch.brokerEpoch >= 0, !isEligible { return progress }
        if !quietSessions.isEmpty { interruptQuiet(ofFollowerAt: index, by: fetch, now: now) }
        let before = followers[index]
        let leaderEnd = log.logEndOffset
        let isMember = inSync.contains(fetch.broker)
        followers[index].fetched(fetch, leaderEnd: leaderEnd, isInSync: isMember, now: now)
        if !isMember {
            followers[index].isJoining =
                isEligible
                && followers[index].isCaughtUp(leaderEnd: leaderEnd, now: now, maxLagMs: maxLagMs)
            progress.proposal = isEligible ? expansion(by: followers[index]) : nil
        }
        let affectsIsr = before.isJoining != followers[index].isJoining || progress.proposal != nil
        if affectsIsr || fetch.offset != before.logEndOffset {
            progress.wakes = advanceHighWatermark(durability: durability)
        }
        if affectsIsr || fetch.offset < before.logEndOffset {
            progress.wakes += waiters.takeLagCheck()
        }
        return progress
    }

    /// Proposes adding a follower to the ISR once it has reached both the high watermark and the
    /// start of this leader's epoch. Below that start, it could lack committed records. It must
    /// also have stored the confirmed deletions, which its election would otherwise undo.
    private func expansion(by follower: FollowerState) -> IsrProposal? {
        let hasAll =
            follower.logEndOffset >= highWatermark && follower.logEndOffset >= epochStartOffset
            && max(follower.logStartOffset, .zero) >= confirmedStartOffset
        guard inSync.pending == nil, hasAll || PlantedBug.earlyJoiner.isPlanted else { return nil }
        sometimes(.isrExpanded)
        return propose(inSync.committed + [follower.broker])
    }

    private func propose(_ isr: [BrokerID]) -> IsrProposal? {
        guard let leaderEpoch, let topicID = log.topicID else { return nil }
        let proposal = IsrProposal(
            topicID: topicID, partition: log.topicPartition.partition, leaderEpoch: leaderEpoch,
            partitionEpoch: inSync.partitionEpoch,
            isr: isr.map { broker in
                let follower = followers.first { $0.broker == broker }
                return .init(broker: broker, brokerEpoch: follower?.brokerEpoch ?? -1)
            })
        inSync.propose(proposal)
        return proposal
    }

    /// Checks the followers' lag on a timer. Proposes an ISR without those that have not caught up
    /// within `maxLagMs` (`replica.lag.time.max.ms`), or resends a lost proposal.
    ///
    /// - Parameters:
    ///   - mayShrink: `false` while the leader itself may be the cause of the lag.
    ///   - isEligible: Whether a broker may join the ISR. The high watermark waits only for
    ///     eligible joiners.
    public func checkFollowers(
        now: Int64, maxLagMs: Int64, durability: Durability, mayShrink: Bool = true,
        isEligible: (BrokerID) -> Bool
    ) -> FollowerProgress {
        var progress = FollowerProgress()
        guard leaderEpoch != nil, !followers.isEmpty else { return progress }
        let leaderEnd = log.logEndOffset
        var late: [BrokerID] = []
        for index in followers.indices {
            let broker = followers[index].broker
            // Start measuring an ISR member's lag now if it has not yet been seen to catch up, as
            // after a leader change.
            if followers[index].lastCaughtUp == nil, inSync.contains(broker) {
                followers[index].lastCaughtUp = now
            }
            let isCaughtUp = followers[index].isCaughtUp(
                leaderEnd: leaderEnd, now: now, maxLagMs: maxLagMs)
            if followers[index].isJoining, !isCaughtUp || !isEligible(broker) {
                sometimes(.joinerFallsBehind)
                followers[index].isJoining = false
            }
            if !isCaughtUp, !hasQuietSession(broker) { late.append(broker) }
        }
        if let lost = inSync.takeLost() {
            progress.proposal = lost
        } else if inSync.pending == nil, mayShrink {
            let kept = inSync.committed.filter { !late.contains($0) }
            if kept.count < inSync.committed.count {
                sometimes(.isrShrunk)
                sometimes(.isrShrunkToOne, when: kept.count == 1)
                progress.proposal = propose(kept)
            }
        }
        progress.wakes = advanceHighWatermark(durability: durability)
        return progress
    }

    /// Applies the AlterPartition response and returns the requests to wake. A response to an older
    /// proposal is ignored.
    public func isrProposalCompleted(
        _ proposal: IsrProposal, _ response: IsrProposalResult, durability: Durability
    ) -> Wakes {
        guard let leaderEpoch,
            inSync.answered(proposal, response, leaderEpoch: leaderEpoch)
        else { return [] }
        let wakes = advanceHighWatermark(durability: durability)
        guard case .accepted = response else { return wakes }
        return wakes + waiters.takeAfterIsrChange()
    }

    // MARK: Reading from followers (KIP-392)

    /// Returns the in-sync followers that have `offset`, with their log end offsets, in the order
    /// of `replicas`.
    public func readableFollowers(at offset: Offset) -> [(broker: BrokerID, logEndOffset: Offset)] {
        followers.filter {
            inSync.committed.contains($0.broker) && $0.logEndOffset >= offset
                && $0.logStartOffset <= offset
        }.map { ($0.broker, $0.logEndOffset) }
    }

    /// Returns whether the ISR and the other `awaited` followers have stored a log start offset of
    /// at least `offset`. If so, no follower joins the ISR without it.
    package func confirmDeletion(below offset: Offset, awaited: (BrokerID) -> Bool) -> Bool {
        guard leaderEpoch != nil,
            lowWatermark(isAlive: { inSync.contains($0) || awaited($0) }) >= offset
        else { return false }
        confirmedStartOffset = max(confirmedStartOffset, offset)
        return true
    }

    /// Returns the lowest log start offset among the live replicas.
    public func lowWatermark(isAlive: (BrokerID) -> Bool) -> Offset {
        followers.filter { isAlive($0.broker) }.reduce(log.logStartOffset) {
            min($0, $1.logStartOffset)
        }
    }

    /// Whether the end offset must be withheld from clients because the high watermark has not
    /// reached the start of this leader's epoch (KIP-207).
    public var isEndUnknown: Bool { leaderEpoch != nil && highWatermark < epochStartOffset }
}
