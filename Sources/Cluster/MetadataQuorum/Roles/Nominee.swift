import KafkaProtocol
import KafkaWire

/// The prospective and candidate roles, which run elections (KIP-595, KIP-996).
///
/// A prospective member requests pre-votes without bumping the epoch, so that a partitioned or
/// lagging member cannot disrupt a healthy leader. Only with a majority of pre-votes does it start
/// the next epoch, vote for itself and request votes.
extension QuorumReplica {
    func becomeProspective() throws(QuorumError) {
        if abstains() { return }
        let former = leaderEndpoint == nil ? nil : state.leader
        let nominee = nominee(formerLeader: former)
        enter(.prospective(nominee))
        if nominee.votes.isWon { try becomeCandidate() }
    }

    func becomeCandidate() throws(QuorumError) {
        precondition(mayStartElection, "only a voter may become a candidate")
        try election.vote(for: key, in: try nextEpoch(), controls)
        let nominee = nominee(formerLeader: nil)
        enter(.candidate(nominee))
        emit(.report(.requestsVotes(epoch)))
        if nominee.votes.isWon { try becomeLeader(grantedBy: nominee.votes.granted) }
    }

    func nextEpoch() throws(QuorumError) -> LeaderEpoch {
        guard epoch.rawValue < .max else { throw .lastEpoch }
        return LeaderEpoch(epoch.rawValue + 1)
    }

    private func nominee(formerLeader: BrokerID?) -> NomineeRole {
        var votes = ElectionVotes(voters)
        votes.record(nodeID, granted: true)
        return NomineeRole(
            votes, electionDeadline: electionDeadline(), formerLeader: formerLeader)
    }

    func poll(prospective role: NomineeRole) throws(QuorumError) {
        guard mayStartElection else { return try becomeUnattached(in: epoch) }
        if abstains() { return }
        if now.monotonicMs >= role.electionDeadline || role.votes.isLost {
            return try endLostPreVote(role)
        }
        requestVotes(role, isPreVote: true)
    }

    func poll(candidate role: NomineeRole) throws(QuorumError) {
        guard mayStartElection else { return try becomeUnattached(in: epoch) }
        if abstains() { return }
        // Start over with a pre-vote only once the election times out, even if it is already lost.
        // The rest of the timeout serves as the backoff.
        if now.monotonicMs >= role.electionDeadline {
            sometimes(.candidateTimesOut)
            return try becomeProspective()
        }
        if !role.votes.isLost { requestVotes(role, isPreVote: false) }
    }

    private func endLostPreVote(_ role: NomineeRole) throws(QuorumError) {
        if let leader = role.formerLeader, let leaderEndpoint {
            sometimes(.leadershipResumed)
            return try becomeFollower(of: leader, at: leaderEndpoint, in: epoch)
        }
        try becomeUnattached(in: epoch)
    }

    private func requestVotes(_ role: NomineeRole, isPreVote: Bool) {
        for voter in role.votes.open {
            guard let endpoint = voter.endpoint(settings.listenerName) else { continue }
            // Send a pre-vote only as Vote version 2, because no other version supports it.
            send(
                voteRequest(to: voter, isPreVote: isPreVote), to: endpoint, voter.key.id,
                for: .vote(voter.key.id, isPreVote: isPreVote),
                versions: isPreVote ? 2...2 : VoteRequest.validVersions)
        }
    }

    private func voteRequest(to voter: Voter, isPreVote: Bool) -> VoteRequest {
        let partition = VoteRequest.PartitionData(
            partitionIndex: Self.topicPartition.partition, replicaEpoch: epoch.rawValue,
            replicaID: nodeID.rawValue, replicaDirectoryID: directoryID,
            voterDirectoryID: voter.key.directoryID, lastOffsetEpoch: log.lastEpoch.rawValue,
            lastOffset: endOffset.rawValue, preVote: isPreVote)
        return VoteRequest(
            clusterID: clusterID, voterID: voter.key.id.rawValue,
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])])
    }

    /// Handles a Vote response.
    func take(
        _ response: VoteResponse, from voter: BrokerID, isPreVote: Bool
    ) throws(QuorumError) -> Bool {
        guard response.errorCode == KafkaError.none.rawValue,
            let reply = response.topics.first?.partitions.first
        else { return false }
        let endpoints = response.nodeEndpoints.map {
            ($0.nodeID, QuorumEndpoint(host: $0.host, port: $0.port))
        }
        let common = try applyLeaderAndEpoch(
            reply.errorCode, leader: reply.leaderID, epoch: reply.leaderEpoch, endpoints)
        if let common { return common }
        guard reply.errorCode == KafkaError.none.rawValue else { return false }
        switch role {
        case .prospective(let role) where isPreVote:
            role.votes.record(voter, granted: reply.voteGranted)
            if role.votes.isWon, !role.hasYielded { try becomeCandidate() }
        case .candidate(let role) where !isPreVote:
            role.votes.record(voter, granted: reply.voteGranted)
            if role.votes.isWon { try becomeLeader(grantedBy: role.votes.granted) }
        default: break
        }
        return true
    }
}
