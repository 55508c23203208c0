import KafkaProtocol
import KafkaWire

/// The state of a leader that has resigned. It notifies the voters so that they need not wait for
/// their timeouts, and keeps this role for one election timeout. It grants no votes in the epoch.
final class ResignedRole {
    let electionDeadline: QuorumInstant
    /// The other voters, in descending order of log end offset if that is known.
    let successors: [MemberKey]
    /// Whether this process was the leader, as opposed to its predecessor before a restart.
    let isHandover: Bool
    var unacknowledged: Set<BrokerID>

    init(
        electionDeadline: QuorumInstant, successors: [MemberKey], isHandover: Bool,
        unacknowledged: Set<BrokerID>
    ) {
        self.electionDeadline = electionDeadline
        self.successors = successors
        self.isHandover = isHandover
        self.unacknowledged = unacknowledged
    }
}

extension QuorumReplica {
    /// Whether this member has resigned and no other voter has acknowledged that yet.
    public var isResigning: Bool {
        guard case .resigned(let role) = role, role.isHandover, !role.successors.isEmpty else {
            return false
        }
        return role.unacknowledged.count == role.successors.count
    }

    func becomeResigned(from leader: LeaderRole) {
        let successors = leader.votersByProgress.map(\.key).filter { $0.id != nodeID }
        emit(.report(.lostLeadership(epoch)))
        enterResigned(successors: successors, isHandover: true)
    }

    func enterResigned(successors: [MemberKey], isHandover: Bool) {
        election.resign(at: settings.listeners.first?.endpoint)
        enter(
            .resigned(
                ResignedRole(
                    electionDeadline: electionDeadline(), successors: successors,
                    isHandover: isHandover,
                    unacknowledged: Set(voters.ids.filter { $0 != nodeID }))))
    }

    func poll(_ role: ResignedRole) throws(QuorumError) {
        // Move to the next epoch after the election timeout. The current epoch still names this
        // member as leader, although it has resigned.
        if now.monotonicMs >= role.electionDeadline {
            sometimes(.resignedLeaderMovesOn)
            return try becomeUnattached(in: nextEpoch())
        }
        for id in role.unacknowledged.sorted() {
            guard let endpoint = voters[id]?.endpoint(settings.listenerName) else { continue }
            send(endRequest(role), to: endpoint, id, for: .endQuorumEpoch(id))
        }
    }

    private func endRequest(_ role: ResignedRole) -> EndQuorumEpochRequest {
        let partition = EndQuorumEpochRequest.PartitionData(
            partitionIndex: Self.topicPartition.partition, leaderID: nodeID.rawValue,
            leaderEpoch: epoch.rawValue,
            preferredSuccessors: role.successors.map(\.id.rawValue),
            preferredCandidates: role.successors.map {
                .init(candidateID: $0.id.rawValue, candidateDirectoryID: $0.directoryID)
            })
        return EndQuorumEpochRequest(
            clusterID: clusterID,
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])],
            leaderEndpoints: settings.listeners.map {
                .init(name: $0.name, host: $0.endpoint.host, port: $0.endpoint.port)
            })
    }

    func take(_ response: EndQuorumEpochResponse, from voter: BrokerID) throws(QuorumError) -> Bool
    {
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
        if case .resigned(let role) = role { role.unacknowledged.remove(voter) }
        return true
    }
}
