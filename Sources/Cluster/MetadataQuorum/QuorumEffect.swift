import KafkaProtocol
import KafkaWire

/// Identifies an incoming request, so that the caller can match the response to it.
public struct QuorumTicket: Hashable, Sendable {
    public var rawValue: UInt64
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// A request to a quorum member.
public enum QuorumMessage: Sendable {
    case vote(VoteRequest)
    case beginQuorumEpoch(BeginQuorumEpochRequest)
    case endQuorumEpoch(EndQuorumEpochRequest)
    case fetch(FetchRequest)
    case fetchSnapshot(FetchSnapshotRequest)
    case describeQuorum(DescribeQuorumRequest)
    case addRaftVoter(AddRaftVoterRequest)
    case removeRaftVoter(RemoveRaftVoterRequest)
    case updateRaftVoter(UpdateRaftVoterRequest)
}

/// Selects which connection to a node carries a request.
public enum QuorumLane: Hashable, Sendable {
    /// Short requests.
    case control
    /// Fetch, which the leader may hold, and FetchSnapshot.
    case fetch
}

/// An outgoing request from a quorum member. The caller must report exactly one outcome for it.
public struct QuorumRequest: Sendable {
    /// An id that is unique within the sending member.
    public var id: UInt64
    public var endpoint: QuorumEndpoint
    /// The id of the node at the endpoint, or a negative value if only the endpoint is known.
    public var node: BrokerID
    public var lane: QuorumLane
    public var message: any KafkaRequest
    /// The versions that can express the whole message. The highest one that both sides support is
    /// used.
    public var versions: ClosedRange<Int16>
    public var timeoutMs: Int64

    public var apiKey: APIKey { type(of: message).apiKey }
}

/// The outcome of an outgoing request.
public enum QuorumOutcome: Sendable {
    /// A response arrived. `body` excludes the header.
    case answered(version: Int16, body: [UInt8])
    /// The request timed out or its response was malformed.
    case failed(String)
    /// The connection could not be established or was lost, so the peer may be down.
    case disconnected(String)
    /// The peer supports none of the request's versions.
    case unsupportedVersion
}

/// An action that the caller must perform for a quorum member. Effects are performed in order.
public enum QuorumEffect: Sendable {
    /// A snapshot replaces all state applied so far.
    case installed(SnapshotID, SnapshotContents)
    /// These batches are committed and directly follow those applied before.
    case committed([MetadataBatch])
    /// The known leader changed. This member reports itself as leader only after the first record
    /// of its epoch, and thus every earlier record, has been committed and emitted.
    case leadership(leader: BrokerID?, epoch: LeaderEpoch, isSelf: Bool)
    case send(QuorumRequest)
    case answer(QuorumTicket, any KafkaResponse)
    /// An event to report to the operator.
    case report(QuorumReport)
    /// The member cannot continue: its disk failed, or the quorum contradicts committed records.
    case failed(String)
}

/// An event that a member reports to the operator.
public enum QuorumReport: Sendable, Equatable {
    case requestsVotes(LeaderEpoch)
    case leads(LeaderEpoch, from: Offset)
    case lostLeadership(LeaderEpoch)
    /// No majority of the voters has fetched from this leader for `silentMs` milliseconds.
    case lostMajority(silentMs: Int64)
    /// The log diverges from the leader's and is truncated to `at`.
    case truncatesLog(at: Offset)
    case fetchesSnapshot(String)
    case cannotReadSnapshot(String)
    /// A file of this member's log is damaged.
    case damaged(path: String, reason: String)
    /// The damaged files are in the directory `kept`, and the log is intact up to `end`.
    case repaired(end: Offset, kept: String)
    /// The quorum was recovered from another log. A copy of this member's is in `kept`.
    case superseded(kept: String)
    /// This voter starts no election, for the given reason.
    case abstains(String)
    /// Another member sent invalid data or rejected a request as invalid. Carries the description.
    case refuses(String)
    /// The node at an endpoint rejects this member, or is no controller.
    case rejected(by: QuorumEndpoint, reason: String)
}
