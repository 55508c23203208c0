import KafkaWire

/// The state of a member that knows no reachable leader. A voter may have voted in the epoch; it
/// searches for a leader and starts an election after a random timeout. An observer only searches.
struct UnattachedRole {
    let electionDeadline: QuorumInstant
}

extension QuorumReplica {
    /// Enters the initial role from the persisted state. A former leader must not resume its epoch,
    /// because it may have lost records of that epoch.
    func enterFirstRole() throws(QuorumError) {
        if isVoter, voters.count == 1 { return try becomeProspective() }
        if state.leader == nodeID {
            sometimes(.restartedAsLeader)
            // Name successors, although their logs are unknown. Otherwise all voters would wait for
            // the maximum backoff, and then start their elections at the same time.
            let others = voters.voters.map(\.key).filter { $0.id != nodeID }
            return enterResigned(successors: others, isHandover: false)
        }
        if let leader = state.leader, let endpoint = voters[leader]?.endpoint(settings.listenerName)
        {
            return try becomeFollower(of: leader, at: endpoint, in: epoch)
        }
        enter(
            .unattached(
                UnattachedRole(electionDeadline: mayStartElection ? electionDeadline() : .max)))
    }

    /// Becomes unattached in an epoch that has no known reachable leader.
    func becomeUnattached(in epoch: LeaderEpoch) throws(QuorumError) {
        let deadline = remainingElectionDeadline()
        try election.detach(in: epoch, controls)
        enter(.unattached(UnattachedRole(electionDeadline: deadline)))
    }

    /// Returns the election deadline, keeping a running one so that other members' epoch bumps
    /// cannot prevent this voter from ever starting an election.
    private func remainingElectionDeadline() -> QuorumInstant {
        guard mayStartElection else { return .max }
        switch role {
        case .candidate(let role): return role.electionDeadline
        case .prospective(let role) where !role.votes.isLost: return role.electionDeadline
        case .unattached(let role) where role.electionDeadline < .max:
            return role.electionDeadline
        case .resigned(let role): return role.electionDeadline
        default: return electionDeadline()
        }
    }

    func poll(_ role: UnattachedRole) throws(QuorumError) {
        if mayStartElection, now.monotonicMs >= role.electionDeadline {
            return try becomeProspective()
        }
        try fetchFromRandomEndpoint()
    }
}
