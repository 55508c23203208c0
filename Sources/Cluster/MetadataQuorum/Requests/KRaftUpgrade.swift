import KafkaProtocol
import KafkaWire

/// The upgrade from a static to a dynamic quorum, which raises `kraft.version` from 0 to 1 and
/// writes the voters to the log (KIP-853).
extension QuorumReplica {
    /// The reason that this member cannot upgrade `kraft.version` to 1 now, or `nil` if it can. It
    /// must be the active leader and know each voter's directory id, which voters report with
    /// UpdateRaftVoter.
    public var upgradeBlocker: String? {
        guard let role = role.leader, isActiveLeader else {
            return "This node is not the leader of the metadata quorum."
        }
        guard !controls.isReconfigurable else { return nil }
        for voter in votersToWrite(role).voters {
            let id = voter.key.id.rawValue
            if voter.key.directoryID == .zero {
                return "Voter \(id) has not reported its directory ID yet."
            }
            if !voter.kraftVersions.contains(1) {
                return "Voter \(id) does not support kraft.version 1."
            }
        }
        return nil
    }

    /// Writes `kraft.version` 1 and the voters, in one batch; committed once a majority has it.
    ///
    /// - Precondition: `upgradeBlocker` is `nil`.
    public func raiseKRaftVersion(now: ClockReading) throws(QuorumError) {
        guard failure == nil, let role = role.leader else { throw .notLeader }
        guard !controls.isReconfigurable else { return }
        precondition(
            upgradeBlocker == nil, "cannot upgrade kraft.version while a voter is not ready")
        try performAppend(now) { () throws(QuorumError) in
            try appendControls([
                .kraftVersion(KRaftVersionRecord(kRaftVersion: 1)),
                .voters(votersToWrite(role).record),
            ])
        }
    }

    /// Returns the voters as they have reported themselves, including this member.
    private func votersToWrite(_ role: LeaderRole) -> VoterSet {
        role.describedVoters.updating(ownVoter, ignoringDirectory: true) ?? role.describedVoters
    }
}
