import KafkaProtocol
import KafkaText
import KafkaWire

/// Handling of requests from other members.
extension QuorumReplica {
    /// Handles a request of the given version. Exactly one response is emitted as an effect. It is
    /// delayed for a fetch with no new data and for a voter change.
    public func receive(
        _ message: QuorumMessage, version: Int16, ticket: QuorumTicket, now: ClockReading
    ) {
        if failure != nil { return emit(.answer(ticket, message.failure(.kafkaStorageError))) }
        perform(now) { () throws(QuorumError) in
            if let handle = try self.handle(to: message, version, ticket) {
                self.emit(.answer(ticket, handle))
            }
        }
    }

    /// Returns the response to a request, or `nil` if it is delayed.
    private func handle(
        to message: QuorumMessage, _ version: Int16, _ ticket: QuorumTicket
    ) throws(QuorumError) -> (any KafkaResponse)? {
        if let claimed = message.clusterID, !claimed.hasSameBytes(as: clusterID) {
            return message.failure(.inconsistentClusterID)
        }
        switch message {
        case .vote(let request): return try vote(request, version)
        case .beginQuorumEpoch(let request): return try begin(request, version)
        case .endQuorumEpoch(let request): return try end(request, version)
        case .fetch(let request): return try fetch(request, version, ticket)
        case .fetchSnapshot(let request): return fetchSnapshot(request, version)
        case .describeQuorum(let request): return describe(request, version)
        case .addRaftVoter(let request): return addVoter(request, ticket)
        case .removeRaftVoter(let request): return try removeVoter(request, ticket)
        case .updateRaftVoter(let request): return try updateVoter(request)
        }
    }

    /// The leader's id, or -1 if unknown.
    var leaderID: Int32 { state.leaderID }
    func leaderAddress(_ hasRoom: Bool) -> (id: Int32, endpoint: QuorumEndpoint)? {
        guard hasRoom, let leader = state.leader, let endpoint = endpoint(of: leader) else {
            return nil
        }
        return (leader.rawValue, endpoint)
    }

    /// Returns the quorum leader's address as the `nodeEndpoints` of a response. The list is empty
    /// if the address is unknown or the response version has no such field (`hasRoom` is false).
    func leaderEndpoints<Endpoint>(
        _ hasRoom: Bool, _ make: (_ nodeID: Int32, _ host: String, _ port: UInt16) -> Endpoint
    ) -> [Endpoint] {
        leaderAddress(hasRoom).map { [make($0.id, $0.endpoint.host, $0.endpoint.port)] } ?? []
    }

    /// Validates a request from a leader or candidate. Returns the error, or `nil` if it is valid.
    func rejection(of node: Int32, in epoch: Int32) -> KafkaError? {
        if epoch < state.leaderEpoch { return .fencedLeaderEpoch }
        // Reject the maximum epoch, after which no election would be possible.
        return node < 0 || epoch == .max ? .invalidRequest : nil
    }

    /// Validates a request to the leader of `epoch`. Returns the error, or `nil` if it is valid.
    func rejection(byLeaderOf epoch: Int32) -> KafkaError? {
        sometimes(.quorumFetchOfOldEpoch, when: epoch < state.leaderEpoch)
        if epoch < state.leaderEpoch { return .fencedLeaderEpoch }
        sometimes(.quorumFetchOfEpochToCome, when: epoch > state.leaderEpoch)
        if epoch > state.leaderEpoch { return .unknownLeaderEpoch }
        return role.leader == nil ? .notLeaderOrFollower : nil
    }

    /// Returns whether a request is addressed to this member. Old versions name no voter and always
    /// match.
    func isRecipient(_ id: Int32, _ directoryID: KafkaUUID) -> Bool {
        id < 0 || MemberKey(BrokerID(id), directoryID).matches(key)
    }

    static func isMetadata(_ topic: String, _ partition: Int32) -> Bool {
        topic == topicPartition.topic && partition == topicPartition.partition
    }
}

extension QuorumMessage {
    /// The cluster id in the request, or `nil` if it has none.
    var clusterID: String? {
        switch self {
        case .vote(let request): request.clusterID
        case .beginQuorumEpoch(let request): request.clusterID
        case .endQuorumEpoch(let request): request.clusterID
        case .fetch(let request): request.clusterID
        case .fetchSnapshot(let request): request.clusterID
        case .describeQuorum: nil
        case .addRaftVoter(let request): request.clusterID
        case .removeRaftVoter(let request): request.clusterID
        case .updateRaftVoter(let request): request.clusterID
        }
    }

    /// Returns a response with `error` as its top-level error.
    func failure(_ error: KafkaError) -> any KafkaResponse {
        let code = error.rawValue
        switch self {
        case .vote: return VoteResponse(errorCode: code)
        case .beginQuorumEpoch: return BeginQuorumEpochResponse(errorCode: code)
        case .endQuorumEpoch: return EndQuorumEpochResponse(errorCode: code)
        case .fetch: return FetchResponse(errorCode: code)
        case .fetchSnapshot: return FetchSnapshotResponse(errorCode: code)
        case .describeQuorum: return DescribeQuorumResponse(errorCode: code, errorMessage: nil)
        case .addRaftVoter: return AddRaftVoterResponse(errorCode: code, errorMessage: nil)
        case .removeRaftVoter: return RemoveRaftVoterResponse(errorCode: code, errorMessage: nil)
        case .updateRaftVoter: return UpdateRaftVoterResponse(errorCode: code)
        }
    }
}
