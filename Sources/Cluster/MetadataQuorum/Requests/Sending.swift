import KafkaProtocol
import KafkaWire

/// Outgoing requests, and the handling common to all their responses.
extension QuorumReplica {
    /// Sends a request, unless one is in flight to that endpoint and lane or the endpoint is in
    /// backoff. Returns whether it was sent.
    @discardableResult
    func send(
        _ message: any KafkaRequest, to endpoint: QuorumEndpoint, _ node: BrokerID,
        for purpose: RequestPurpose, versions: ClosedRange<Int16>? = nil,
        lane: QuorumLane = .control, timeoutMs: Int64? = nil
    ) -> Bool {
        let target = OutgoingRequests.Target(endpoint: endpoint, lane: lane)
        guard requests.isReady(target, now: now.monotonicMs) else { return false }
        let id = requests.begin(purpose, target, node)
        emit(
            .send(
                QuorumRequest(
                    id: id, endpoint: endpoint, node: node, lane: lane, message: message,
                    versions: versions ?? type(of: message).validVersions,
                    timeoutMs: timeoutMs ?? settings.requestTimeoutMs)))
        return true
    }

    /// Handles the outcome of a request. A failure puts the endpoint into backoff.
    func take(
        _ outcome: QuorumOutcome, of ended: OutgoingRequests.Pending
    ) throws(QuorumError) {
        let before = transitions
        var isGood = false
        let fetcher = ended.target.lane == .fetch ? role.follower : nil
        fetcher?.isLongPolling = false
        switch outcome {
        case .answered(let version, let body):
            isGood = try handleResponse(body, version, of: ended)
        case .unsupportedVersion:
            if case .vote(_, isPreVote: true) = ended.purpose, case .prospective = role {
                // The voter does not support pre-vote, so start a real election.
                return try becomeCandidate()
            }
        case .disconnected, .failed:
            if case .disconnected = outcome { handleDisconnect(ended) }
            // The next connection may reach another process that claims the same epoch.
            if fetcher != nil, ended.target.endpoint == leaderEndpoint { history.setChecked(false) }
        }
        guard !isGood else { return }
        fetcher?.isFetching = false
        fetcher?.mayLongPoll = false
        if case .apiVersions(let key) = ended.purpose { newVoterDidNotRespond(key) }
        // Put the endpoint into backoff only if the role is unchanged: a new role starts without
        // any.
        guard transitions == before else { return }
        let backoff = retryBackoff()
        requests.pause(ended.target.endpoint, until: now.monotonicMs + backoff)
    }

    /// Decodes and handles a response. Returns `false` if the endpoint should go into backoff.
    private func handleResponse(
        _ body: [UInt8], _ version: Int16, of ended: OutgoingRequests.Pending
    ) throws(QuorumError) -> Bool {
        func decoded<Response: KafkaResponse>(_ type: Response.Type) -> Response? {
            do throws(WireError) {
                return try Response(decoding: body, version: version)
            } catch {
                let sender = "node \(ended.node.rawValue)"
                emit(.report(.refuses("Cannot decode a response from \(sender): \(error)")))
                return nil
            }
        }
        switch ended.purpose {
        case .vote(let voter, let isPreVote):
            guard let response = decoded(VoteResponse.self) else { return false }
            reportRejection(response.errorCode, by: ended.target.endpoint)
            return try take(response, from: voter, isPreVote: isPreVote)
        case .beginQuorumEpoch:
            guard let response = decoded(BeginQuorumEpochResponse.self) else { return false }
            return try take(response)
        case .endQuorumEpoch(let voter):
            guard let response = decoded(EndQuorumEpochResponse.self) else { return false }
            return try take(response, from: voter)
        case .fetch(let check):
            guard let response = decoded(FetchResponse.self) else { return false }
            let partitionError = response.responses.first?.partitions.first?.errorCode ?? 0
            reportRejection(
                response.errorCode == 0 ? partitionError : response.errorCode,
                by: ended.target.endpoint)
            return try take(response, in: body, from: ended.target.endpoint, check)
        case .leaderCheck:
            guard let response = decoded(FetchResponse.self) else { return false }
            return try takeLeaderCheck(response)
        case .fetchSnapshot:
            guard let response = decoded(FetchSnapshotResponse.self) else { return false }
            return try take(response, in: body)
        case .apiVersions(let key):
            guard let response = decoded(ApiVersionsResponse.self) else { return false }
            return try take(response, of: key)
        case .addVoter:
            guard let response = decoded(AddRaftVoterResponse.self) else { return false }
            return handleVoterResponse(response.errorCode, besides: .duplicateVoter)
        case .removeVoter:
            guard let response = decoded(RemoveRaftVoterResponse.self) else { return false }
            return handleVoterResponse(response.errorCode, besides: .voterNotFound)
        case .updateVoter:
            guard let response = decoded(UpdateRaftVoterResponse.self) else { return false }
            return try take(response)
        }
    }

    /// Reports the errors that only an operator can correct.
    private func reportRejection(_ errorCode: Int16, by endpoint: QuorumEndpoint) {
        let error = KafkaError(code: errorCode)
        let cause: String
        switch error {
        case .clusterAuthorizationFailed, .topicAuthorizationFailed:
            cause =
                "this node's principal needs CLUSTER_ACTION on the cluster, or a place in "
                + "super.users"
        case .unknownTopicID, .unknownTopicOrPartition:
            cause = "that port is not a controller listener"
        default: return
        }
        emit(.report(.rejected(by: endpoint, reason: "\(error.name), so \(cause)")))
    }

    // MARK: Leader and epoch

    /// Applies the leader and epoch in a response.
    ///
    /// - Returns: `nil` if the caller should process the rest of the response; otherwise whether
    ///   the response was handled successfully.
    func applyLeaderAndEpoch(
        _ errorCode: Int16, leader: Int32, epoch: Int32, _ endpoints: [(Int32, QuorumEndpoint)]
    ) throws(QuorumError) -> Bool? {
        let error = KafkaError(rawValue: errorCode) ?? .unknownServerError
        let leader = leader < 0 ? nil : BrokerID(leader)
        let endpoint = leader.flatMap { id in
            self.endpoint(of: id, named: endpoints.first { $0.0 == id.rawValue }?.1)
        }
        if epoch < state.leaderEpoch || error == .unknownLeaderEpoch { return false }
        if epoch > state.leaderEpoch || error == .fencedLeaderEpoch || error == .notLeaderOrFollower
        {
            return try learn(leader, LeaderEpoch(epoch), endpoint)
        }
        // Follow the leader that the response names if none is known or reachable. After a restart,
        // the leader's endpoint is unknown unless the log contains the voters.
        if leader != nil, state.leader == nil || role.isUnattached {
            guard try learn(leader, LeaderEpoch(epoch), endpoint) else { return false }
            return error == .none ? nil : true
        }
        switch error {
        case .brokerNotAvailable, .invalidVoterKey: return false
        case .invalidRequest:
            emit(
                .report(
                    .refuses("Another controller rejected a quorum request with INVALID_REQUEST")))
            return false
        default: return nil
        }
    }

    /// Returns where this member reaches the leader that a response names. The sender names the
    /// listener that it uses itself, which is another one while the listeners are being replaced.
    private func endpoint(of leader: BrokerID, named: QuorumEndpoint?) -> QuorumEndpoint? {
        guard let voter = voters[leader] else { return named }
        let isStatic = controls.votersOffset == nil
        let isKnown = voter.listeners.contains { $0.endpoint == named }
        let own = voter.endpoint(settings.listenerName)
        return isStatic || isKnown ? own : named ?? own
    }

    /// Transitions to the leader and epoch in a message. Returns whether they were new information.
    func learn(
        _ leader: BrokerID?, _ epoch: LeaderEpoch, _ endpoint: QuorumEndpoint?
    ) throws(QuorumError) -> Bool {
        guard agrees(leader, epoch), epoch.rawValue < .max else { return false }
        if epoch > self.epoch {
            if let leader, let endpoint {
                try becomeFollower(of: leader, at: endpoint, in: epoch)
            } else {
                try becomeUnattached(in: epoch)
            }
            return true
        }
        guard epoch == self.epoch, let leader, let endpoint,
            state.leader == nil || leaderEndpoint == nil
        else { return false }
        try becomeFollower(of: leader, at: endpoint, in: epoch)
        return true
    }

    /// Returns whether `leader` is consistent with the known leader of `epoch`. An epoch has only
    /// one leader, and this member knows whether it is that leader.
    func agrees(_ leader: BrokerID?, _ epoch: LeaderEpoch) -> Bool {
        guard let leader else { return true }
        if leader == nodeID { return epoch == self.epoch && role.leader != nil }
        return epoch != self.epoch || state.leader == nil || state.leader == leader
    }

    // MARK: Time

    /// The next time to call `tick`, in monotonic milliseconds, or `nil` if nothing is scheduled.
    public var nextDeadline: Int64? {
        guard failure == nil else { return nil }
        let roleDeadline =
            switch role {
            case .unattached(let role): mayStartElection ? role.electionDeadline : .max
            case .prospective(let role), .candidate(let role): role.electionDeadline
            case .resigned(let role): role.electionDeadline
            case .follower(let role):
                min(
                    role.voterUpdateDue, leaderCheckDue(role),
                    mayStartElection ? role.fetchDeadline : .max)
            case .leader(let role): role.nextDeadline
            }
        let next = min(roleDeadline, requests.nextPauseEnd(after: now.monotonicMs) ?? .max)
        return next == .max ? nil : next
    }
}

extension RecordsField {
    /// Returns the records' bytes, or `nil` if they are not in memory.
    func bytes(in frame: [UInt8]) -> [UInt8]? {
        switch self {
        case .null: []
        case .bytes(let bytes): bytes
        case .inFrame(let range): Array(frame[range])
        case .external: nil
        }
    }
}
