import KafkaWire

/// The configuration of a quorum member.
public struct QuorumSettings: Sendable {
    /// `controller.quorum.voters`, which applies until the log contains a voter set
    /// (`kraft.version` 1).
    public var staticVoters: VoterSet
    /// `controller.quorum.bootstrap.servers`; empty if static voters are used instead.
    public var bootstrap: [QuorumEndpoint]
    /// The listeners of this controller, the default one first; empty on a broker-only node.
    public var listeners: [QuorumListener]
    /// The first of `controller.listener.names`, which is the listener used to reach other members.
    public var listenerName: String
    /// Whether this node is a controller, and so may become a voter.
    public var mayVote: Bool
    /// `controller.quorum.auto.join.enable` (KIP-1186)
    public var autoJoin = false
    /// `controller.quorum.election.timeout.ms`
    public var electionTimeoutMs: Int64 = 1000
    /// `controller.quorum.fetch.timeout.ms`
    public var fetchTimeoutMs: Int64 = 2000
    /// How long a voter waits before starting an election after losing its connection to the
    /// leader, randomized up to twice this value. Voters that can still reach the leader reject the
    /// pre-vote.
    public var disconnectGraceMs: Int64 = 100
    /// `controller.quorum.election.backoff.max.ms`: the longest that a follower waits to start an
    /// election after the leader has resigned with EndQuorumEpoch.
    public var electionBackoffMaxMs: Int64 = 1000
    /// `controller.quorum.request.timeout.ms`
    public var requestTimeoutMs: Int64 = 2000
    /// `controller.quorum.retry.backoff.ms`
    public var retryBackoffMs: Int64 = 20
    /// `controller.quorum.fetch.max.bytes`
    public var fetchMaxBytes: Int32 = 1 << 20
    /// `controller.quorum.fetch.snapshot.max.bytes`
    public var fetchSnapshotMaxBytes: Int32 = 1 << 20
    /// `metadata.max.retention.bytes`: log and snapshots together; negative for no limit.
    public var retentionBytes: Int64 = 100 << 20
    /// `metadata.max.retention.ms`: the age of a snapshot's last record; negative for no limit.
    public var retentionMs: Int64 = 604_800_000
    /// `metadata.log.segment.bytes`
    public var segmentBytes = 1 << 30
    /// `metadata.log.segment.ms`
    public var segmentMs: Int64 = 604_800_000
    /// How long a leader may delay a fetch that has no new data.
    public var fetchMaxWaitMs: Int32 = 500
    /// Whether the operator has set `fetchTimeoutMs`, which then limits long polls.
    public var isFetchTimeoutExplicit = false
    /// Whether the operator has set `requestTimeoutMs`, which then also applies to long polls.
    public var isRequestTimeoutExplicit = false
    /// Whether the operator has set `retryBackoffMs`, which then never grows.
    public var isRetryBackoffExplicit = false

    /// How long a leader may delay the fetch of a broker whose heartbeats show that the leader is
    /// alive (ADR 49).
    var longPollMs: Int32 {
        var wait: Int64 = 10_000
        if isFetchTimeoutExplicit { wait = min(wait, fetchTimeoutMs / 2) }
        if isRequestTimeoutExplicit { wait = min(wait, requestTimeoutMs / 2) }
        return max(fetchMaxWaitMs, Int32(clamping: wait))
    }

    /// Whether the configuration names a controller other than this node.
    var namesOtherVoters: Bool {
        !mayVote || staticVoters.count > 1
            || bootstrap.contains { server in !listeners.contains { $0.endpoint == server } }
    }

    /// The request timeout of a long poll.
    var longPollTimeoutMs: Int64 {
        requestTimeoutMs + (isRequestTimeoutExplicit ? 0 : Int64(longPollMs - fetchMaxWaitMs))
    }

    public init(
        staticVoters: VoterSet = VoterSet(), bootstrap: [QuorumEndpoint] = [],
        listeners: [QuorumListener] = [], listenerName: String, mayVote: Bool
    ) {
        self.staticVoters = staticVoters
        self.bootstrap = bootstrap
        self.listeners = listeners
        self.listenerName = listenerName
        self.mayVote = mayVote
    }
}
