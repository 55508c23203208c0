import KafkaProtocol
import KafkaWire

/// Handling of incoming Vote, BeginQuorumEpoch and EndQuorumEpoch requests.
extension QuorumReplica {
    // MARK: Vote

    func vote(_ request: VoteRequest, _ version: Int16) throws(QuorumError) -> VoteResponse {
        guard request.topics.count == 1, request.topics[0].partitions.count == 1,
            case let requested = request.topics[0].partitions[0],
            Self.isMetadata(request.topics[0].topicName, requested.partitionIndex)
        else { return VoteResponse(errorCode: KafkaError.invalidRequest.rawValue) }
        // A candidate has just started its epoch, so its log cannot have a record of that epoch.
        let isImpossible =
            requested.preVote
            ? requested.lastOffsetEpoch > requested.replicaEpoch
            : requested.lastOffsetEpoch >= requested.replicaEpoch
        if requested.lastOffset < 0 || requested.lastOffsetEpoch < 0 || isImpossible {
            return voteResponse(.invalidRequest, false, version)
        }
        notePeerLog(of: requested.replicaID, end: requested.lastOffset)
        if let rejection = rejection(of: requested.replicaID, in: requested.replicaEpoch) {
            sometimes(.voteOfOldEpoch, when: rejection == .fencedLeaderEpoch)
            return voteResponse(rejection, false, version)
        }
        if requested.replicaEpoch > state.leaderEpoch {
            try becomeUnattached(in: LeaderEpoch(requested.replicaEpoch))
        }
        guard isRecipient(request.voterID, requested.voterDirectoryID) else {
            sometimes(.voteForLostDisk)
            return voteResponse(.invalidVoterKey, false, version)
        }
        let candidate = MemberKey(BrokerID(requested.replicaID), requested.replicaDirectoryID)
        let end = LogEnd(
            epoch: LeaderEpoch(requested.lastOffsetEpoch), offset: Offset(requested.lastOffset))
        let isUpToDate =
            end >= log.end && objection(to: end) == nil || PlantedBug.staleCandidate.isPlanted
        sometimes(.candidateLacksRecords, when: !isUpToDate)
        let isGranted =
            requested.preVote
            ? grantsPreVote(isUpToDate) : try grantsVote(to: candidate, isUpToDate)
        if requested.preVote, isGranted, candidate.id < nodeID, case .prospective(let role) = role {
            role.hasYielded = true
        }
        sometimes(.preVoteRefused, when: requested.preVote && !isGranted)
        return voteResponse(.none, isGranted, version)
    }

    private func grantsPreVote(_ isUpToDate: Bool) -> Bool {
        switch role {
        case .leader: false
        case .follower(let role): isUpToDate && !role.hasFetched
        default: isUpToDate
        }
    }

    /// Grants and persists a vote if allowed. Returns whether `candidate` has this member's vote.
    private func grantsVote(
        to candidate: MemberKey, _ isUpToDate: Bool
    ) throws(QuorumError) -> Bool {
        switch role {
        case .unattached, .prospective: break
        default: return false
        }
        guard candidate.id != nodeID else { return false }
        if let voted = state.voted, !PlantedBug.doubleVote.isPlanted {
            sometimes(.voteAskedTwice)
            return voted.matches(candidate)
        }
        guard state.leader == nil, isUpToDate else { return false }
        sometimes(.voteGranted)
        try election.vote(for: candidate, in: epoch, controls)
        // Reset the election timeout to give the candidate time to win.
        if case .prospective = role {
            try becomeProspective()
        } else {
            enter(
                .unattached(
                    UnattachedRole(electionDeadline: mayStartElection ? electionDeadline() : .max)))
        }
        return true
    }

    private func voteResponse(
        _ error: KafkaError, _ isGranted: Bool, _ version: Int16
    ) -> VoteResponse {
        let partition = VoteResponse.PartitionData(
            partitionIndex: Self.topicPartition.partition, errorCode: error.rawValue,
            leaderID: leaderID, leaderEpoch: state.leaderEpoch, voteGranted: isGranted)
        var response = VoteResponse(
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])])
        response.nodeEndpoints = leaderEndpoints(version >= 1) {
            .init(nodeID: $0, host: $1, port: $2)
        }
        return response
    }

    // MARK: BeginQuorumEpoch

    func begin(
        _ request: BeginQuorumEpochRequest, _ version: Int16
    ) throws(QuorumError) -> BeginQuorumEpochResponse {
        guard request.topics.count == 1, request.topics[0].partitions.count == 1,
            case let reported = request.topics[0].partitions[0],
            Self.isMetadata(request.topics[0].topicName, reported.partitionIndex)
        else { return BeginQuorumEpochResponse(errorCode: KafkaError.invalidRequest.rawValue) }
        let listeners = request.leaderEndpoints.map {
            QuorumListener(name: $0.name, endpoint: .init(host: $0.host, port: $0.port))
        }
        let error = try applyLeaderClaim(
            of: reported.leaderID, in: reported.leaderEpoch, at: listeners)
        guard error == .none else { return beginEpochResponse(error, version) }
        guard isRecipient(request.voterID, reported.voterDirectoryID) else {
            return beginEpochResponse(.invalidVoterKey, version)
        }
        return beginEpochResponse(.none, version)
    }

    /// Applies a leader's claim to an epoch. Returns the error for rejecting it, or `none`.
    private func applyLeaderClaim(
        of id: Int32, in number: Int32, at listeners: [QuorumListener]
    ) throws(QuorumError) -> KafkaError {
        if let rejection = rejection(of: id, in: number) { return rejection }
        let leader = BrokerID(id)
        let epoch = LeaderEpoch(number)
        guard agrees(leader, epoch) else { return .invalidRequest }
        _ = try learn(leader, epoch, address(of: leader, listeners))
        return .none
    }

    private func address(
        of leader: BrokerID, _ listeners: [QuorumListener]
    ) -> QuorumEndpoint? {
        Voter(key: MemberKey(leader), listeners: listeners).endpoint(settings.listenerName)
            ?? voters[leader]?.endpoint(settings.listenerName)
    }

    private func beginEpochResponse(_ error: KafkaError, _ version: Int16)
        -> BeginQuorumEpochResponse
    {
        let partition = BeginQuorumEpochResponse.PartitionData(
            partitionIndex: Self.topicPartition.partition, errorCode: error.rawValue,
            leaderID: leaderID, leaderEpoch: state.leaderEpoch)
        var response = BeginQuorumEpochResponse(
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])])
        response.nodeEndpoints = leaderEndpoints(version >= 1) {
            .init(nodeID: $0, host: $1, port: $2)
        }
        return response
    }

    // MARK: EndQuorumEpoch

    func end(
        _ request: EndQuorumEpochRequest, _ version: Int16
    ) throws(QuorumError) -> EndQuorumEpochResponse {
        guard request.topics.count == 1, request.topics[0].partitions.count == 1,
            case let reported = request.topics[0].partitions[0],
            Self.isMetadata(request.topics[0].topicName, reported.partitionIndex)
        else { return EndQuorumEpochResponse(errorCode: KafkaError.invalidRequest.rawValue) }
        let listeners = request.leaderEndpoints.map {
            QuorumListener(name: $0.name, endpoint: .init(host: $0.host, port: $0.port))
        }
        let error = try applyLeaderClaim(
            of: reported.leaderID, in: reported.leaderEpoch, at: listeners)
        guard error == .none else { return endEpochResponse(error, version) }
        if let role = role.follower, role.leader == BrokerID(reported.leaderID) {
            var successors = reported.preferredCandidates.map {
                MemberKey(BrokerID($0.candidateID), $0.candidateDirectoryID)
            }
            if version == 0 {
                successors = reported.preferredSuccessors.map { MemberKey(BrokerID($0)) }
            }
            role.fetchDeadline = now.monotonicMs + turn(among: successors)
        }
        return endEpochResponse(.none, version)
    }

    /// Returns this member's election backoff in milliseconds, by its rank among the preferred
    /// successors. The first does not wait, and the backoff doubles with each later rank.
    private func turn(among successors: [MemberKey]) -> Int64 {
        guard let position = successors.firstIndex(where: { $0.matches(key) }) else {
            return settings.electionBackoffMaxMs
        }
        if position == 0 {
            sometimes(.successorStands)
            return 0
        }
        let longest = settings.electionBackoffMaxMs
        let shift = min(successors.count - 1, 62)
        return min(longest, max(1, longest >> shift) << min(position - 1, 16))
    }

    private func endEpochResponse(_ error: KafkaError, _ version: Int16) -> EndQuorumEpochResponse {
        let partition = EndQuorumEpochResponse.PartitionData(
            partitionIndex: Self.topicPartition.partition, errorCode: error.rawValue,
            leaderID: leaderID, leaderEpoch: state.leaderEpoch)
        var response = EndQuorumEpochResponse(
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])])
        response.nodeEndpoints = leaderEndpoints(version >= 1) {
            .init(nodeID: $0, host: $1, port: $2)
        }
        return response
    }
}
