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
    /// When the last committed record was written, in milliseconds since 1970.
    public var lastCommittedMs: Int64
    public var commits: CommitLatency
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
        QuorumMetrics(
            state: stateName, leader: state.leaderID, vote: state.votedID,
            epoch: state.leaderEpoch, highWatermark: highWatermark.rawValue,
            logEndOffset: endOffset.rawValue, voterCount: voters.count,
            lastCommittedMs: lastCommittedTimestamp, commits: commitWaits)
    }

    /// Returns whether this member is the active leader, or has fetched from a leader within the
    /// fetch timeout. Knowing a leader's id is not enough, because that is kept after it fails.
    ///
    /// - Parameter now: monotonic, in ms.
    public func hasLeader(at now: Int64) -> Bool {
        isActiveLeader || lastLeaderContact.map { now - $0 <= settings.fetchTimeoutMs } ?? false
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
