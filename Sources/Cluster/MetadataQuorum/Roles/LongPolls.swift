import KafkaProtocol
import KafkaWire

/// How a broker that is not a controller follows the leader at little cost (ADR 49).
///
/// Its heartbeats show that the leader is alive, so its fetches may wait much longer than the fetch
/// timeout. While a heartbeat is overdue, it queries the other voters for a newer leader.
extension QuorumReplica {
    /// The time after which an unanswered heartbeat is overdue.
    private static let overdueMs: Int64 = 250
    /// The interval between leader checks.
    private static let leaderCheckMs: Int64 = 400
    /// The maximum retry backoff.
    private static let maxRetryBackoffMs: Int64 = 1000

    /// Records that this node has sent a broker heartbeat to the leader.
    public func heartbeatSent(now: ClockReading) {
        guard !settings.mayVote, let role = role.follower else { return }
        role.nextLeaderCheck = min(role.nextLeaderCheck, now.monotonicMs + Self.overdueMs)
    }

    /// Records that `leader` has accepted a heartbeat.
    ///
    /// - Parameter intervalMs: The time until the next heartbeat, or `nil` if the leader does not
    ///   support long polls.
    public func heartbeatAccepted(by leader: BrokerID, intervalMs: Int64?, now: ClockReading) {
        guard !settings.mayVote, let role = role.follower, role.leader == leader else { return }
        role.nextLeaderCheck = .max
        role.mayLongPoll = role.isFetching && (intervalMs ?? .max) <= settings.fetchTimeoutMs
        guard role.mayLongPoll else { return }
        contact.responded(at: now)
        if role.isCaughtUp { contact.caughtUp(at: now) }
    }

    /// Records that a heartbeat has failed. A long poll is replaced with a short one, because its
    /// connection may be broken as well.
    public func heartbeatFailed(now: ClockReading) {
        guard let role = role.follower else { return }
        role.mayLongPoll = false
        guard role.isLongPolling else { return }
        role.isLongPolling = false
        history.setChecked(false)
        perform(now) { self.requests.forget(.fetch) }
    }

    /// Returns the time of the next leader check. The voters keep a silent leader for a fetch
    /// timeout, so an earlier check would be in vain.
    func leaderCheckDue(_ role: FollowerRole) -> QuorumInstant {
        max(role.nextLeaderCheck, contact.silentSince + settings.fetchTimeoutMs)
    }

    /// Queries a random voter other than the leader.
    func checkLeader(_ role: FollowerRole) {
        role.nextLeaderCheck = now.monotonicMs + Self.leaderCheckMs
        let others = discoveryEndpoints.filter {
            $0.endpoint != leaderEndpoint
                && requests.isReady(
                    .init(endpoint: $0.endpoint, lane: .control), now: now.monotonicMs)
        }
        guard !others.isEmpty else { return }
        let (node, endpoint) = others[Int.random(in: 0..<others.count, using: &random)]
        send(fetchRequest(waitMs: 0), to: endpoint, node, for: .leaderCheck)
    }

    /// Follows the leader of a later epoch if the response to a leader check names one. An epoch
    /// without a leader is ignored, because the search for one could block on the silent leader.
    func takeLeaderCheck(_ response: FetchResponse) throws(QuorumError) -> Bool {
        guard let reply = response.responses.first?.partitions.first else { return false }
        let named = reply.currentLeader
        guard named.leaderEpoch > state.leaderEpoch, named.leaderID >= 0 else { return true }
        let endpoints = response.nodeEndpoints.map {
            ($0.nodeID, QuorumEndpoint(host: $0.host, port: UInt16(clamping: $0.port)))
        }
        return try applyLeaderAndEpoch(
            reply.errorCode, leader: named.leaderID, epoch: named.leaderEpoch, endpoints) ?? true
    }

    /// Returns the backoff after a failed request. On a broker it grows with the number of brokers
    /// and with the time without a leader, so that their search does not starve the election.
    func retryBackoff() -> Int64 {
        let base = settings.retryBackoffMs
        guard !settings.mayVote, !settings.isRetryBackoffExplicit else { return base }
        let since = contact.last.map { $0 + 3 * settings.fetchTimeoutMs } ?? contact.openedAt
        let longest = min(
            Self.maxRetryBackoffMs, max(Int64(brokerCount / 4), (now.monotonicMs - since) / 8))
        guard longest > base else { return base }
        return Int64.random(in: max(base, longest / 2)...longest, using: &random)
    }
}
