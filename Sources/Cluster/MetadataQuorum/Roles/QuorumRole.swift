import KafkaWire

/// The current role of a quorum member. Each role has its own file, with its transitions.
///
///     unattached ── election timeout ──▶ prospective ── majority of pre-votes ──▶ candidate
///         ▲                                   │                                       │
///         │ higher epoch                      │ rejected                   majority   ▼
///     resigned ◀── no majority fetches ── leader ◀───────────────────────────── of votes
///     follower ── fetch timeout ──▶ prospective;  any ── leader of the epoch known ──▶ follower
///
/// The epoch, leader and vote are in `ElectionState`, which mirrors the file on disk.
enum QuorumRole {
    case unattached(UnattachedRole)
    case follower(FollowerRole)
    case prospective(NomineeRole)
    case candidate(NomineeRole)
    case leader(LeaderRole)
    case resigned(ResignedRole)

    var isUnattached: Bool { if case .unattached = self { true } else { false } }
    var leader: LeaderRole? { if case .leader(let role) = self { role } else { nil } }
    var follower: FollowerRole? { if case .follower(let role) = self { role } else { nil } }
}

/// A point in time, in monotonic milliseconds.
typealias QuorumInstant = Int64

/// The tally of one election or pre-vote.
struct ElectionVotes {
    private let voters: VoterSet
    private(set) var granted: Set<BrokerID> = []
    private(set) var rejected: Set<BrokerID> = []

    init(_ voters: VoterSet) { self.voters = voters }

    mutating func record(_ id: BrokerID, granted isGranted: Bool) {
        guard voters[id] != nil else { return }
        if isGranted {
            granted.insert(id)
            rejected.remove(id)
        } else {
            rejected.insert(id)
            granted.remove(id)
        }
    }

    /// The voters that have not responded.
    var open: [Voter] {
        voters.voters.filter { !granted.contains($0.key.id) && !rejected.contains($0.key.id) }
    }
    var isWon: Bool { granted.count >= voters.majority }
    var isLost: Bool { granted.count + open.count < voters.majority }
}

/// The state of a member that requests pre-votes as a prospective (KIP-996) or votes as a
/// candidate.
final class NomineeRole {
    var votes: ElectionVotes
    let electionDeadline: QuorumInstant
    /// The epoch's leader before the fetch timeout. The member follows it again if the pre-vote is
    /// lost.
    let formerLeader: BrokerID?
    /// Whether this prospective granted a pre-vote to a member with a lower id. It then does not
    /// become a candidate in this round: if both did, the vote would split, and the quorum would
    /// have no leader for a whole election timeout.
    var hasYielded = false

    init(_ votes: ElectionVotes, electionDeadline: QuorumInstant, formerLeader: BrokerID? = nil) {
        self.votes = votes
        self.electionDeadline = electionDeadline
        self.formerLeader = formerLeader
    }
}
