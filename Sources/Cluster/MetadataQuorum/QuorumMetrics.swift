import KafkaWire

/// The metrics of one member of the metadata quorum.
public struct QuorumMetrics: Sendable {
    /// The state, named as in Kafka's `current-state` metric, such as `leader`, `follower` or
    /// `observer`.
    public var state: String
    /// The leader's id, or -1 if unknown.
    public var leader: Int32
    /// The id that this member voted for in this epoch, or -1 if it has not voted.
    public var vote: Int32
    public var epoch: Int32
    public var highWatermark: Int64
    public var logEndOffset: Int64
    public var voterCount: Int
    /// When the last committed record was written or, if that is later, when this member was last
    /// known to have all committed records, in milliseconds since 1970.
    public var upToDateMs: Int64
    public var commits: CommitLatency
    /// The number of times that this member has found damage in its files.
    public var damageCount = 0
    /// Whether this member awaits a repair, or lacks records that it or its predecessor once had.
    public var isIncomplete = false
    /// The number of voters that have not fetched from this leader in the last `silenceMs`; 0 on
    /// other members. A node that has a voter's ID but another directory ID is not that voter.
    package var silentVoters = 0

    /// The time without a fetch after which a voter counts as silent, in ms.
    static let silenceMs: Int64 = 10_000
}

/// The commit latency of the batches that this member appended as leader.
public struct CommitLatency: Sendable {
    /// The number of batches that this member committed in its own epochs.
    public internal(set) var count = 0
    public internal(set) var waitedMs: Int64 = 0
}

extension QuorumReplica {
    /// Returns the member's current metrics.
    public func measures() -> QuorumMetrics {
        let since = now.monotonicMs - QuorumMetrics.silenceMs
        return QuorumMetrics(
            state: stateName, leader: state.leaderID, vote: state.votedID,
            epoch: state.leaderEpoch, highWatermark: highWatermark.rawValue,
            logEndOffset: endOffset.rawValue, voterCount: voters.count,
            upToDateMs: max(commits.lastTimestamp, contact.caughtUpMs), commits: commits.latency,
            damageCount: damage.count,
            isIncomplete: damage.isPending || storedObjection(to: log.end) != nil,
            silentVoters: role.leader?.inactiveVoters(since: since).count ?? 0)
    }

    /// Returns whether this member is the active leader, or has had a response from a leader within
    /// the fetch timeout. Knowing a leader's id is not enough, because that is kept after it fails.
    ///
    /// - Parameter now: monotonic, in ms.
    public func hasLeader(at now: Int64) -> Bool {
        // During long polls the responses are those to heartbeats, up to a fetch timeout apart.
        let margin = role.follower?.mayLongPoll == true ? settings.fetchTimeoutMs / 2 : 0
        let timeout = settings.fetchTimeoutMs + margin
        return isActiveLeader || contact.last.map { now - $0 <= timeout } ?? false
    }

    /// The instant until which this member may assume that it leads, because a majority has fetched
    /// recently, in monotonic ms. It is `Int64.min` unless this member is the active leader.
    public var leadershipLeaseEnd: Int64 {
        guard failure == nil, isActiveLeader, let role = role.leader else { return .min }
        if role.isOnlyVoter { return .max }
        return role.quorumDeadline - checkQuorumMs + settings.fetchTimeoutMs / 2
    }

    private var stateName: String {
        switch role {
        case .unattached: "unattached"
        case .follower: isVoter ? "follower" : "observer"
        case .prospective: "prospective"
        case .candidate: "candidate"
        case .leader: "leader"
        case .resigned: "resigned"
        }
    }
}
