import KafkaProtocol
import KafkaWire

/// Keeps a member's own entry in the voter set current (KIP-853, KIP-1186), on both the member's
/// and the leader's side.
extension QuorumReplica {
    // MARK: Member side

    /// Reports changed listeners or versions to the leader, or joins the voters if auto-join is
    /// enabled.
    func maintainOwnVoterEntry(_ role: FollowerRole, _ leader: QuorumEndpoint) {
        var wasSent = true
        if isVoter {
            if needsUpdate(role) { wasSent = sendUpdate(role, leader) }
        } else if settings.autoJoin, settings.mayVote, controls.isReconfigurable {
            wasSent = joinVoters(role, leader)
        }
        role.voterUpdateDue =
            now.monotonicMs + (wasSent ? settings.fetchTimeoutMs : settings.retryBackoffMs)
    }

    private func needsUpdate(_ role: FollowerRole) -> Bool {
        guard !settings.listeners.isEmpty else { return false }
        return controls.isReconfigurable ? voters[nodeID] != ownVoter : !role.hasUpdatedLeader
    }

    private func sendUpdate(_ role: FollowerRole, _ leader: QuorumEndpoint) -> Bool {
        let versions = ownVoter.kraftVersions
        let request = UpdateRaftVoterRequest(
            clusterID: clusterID, currentLeaderEpoch: state.leaderEpoch,
            voterID: nodeID.rawValue, voterDirectoryID: directoryID,
            listeners: settings.listeners.map {
                .init(name: $0.name, host: $0.endpoint.host, port: $0.endpoint.port)
            },
            kRaftVersionFeature: .init(
                minSupportedVersion: versions.lowerBound,
                maxSupportedVersion: versions.upperBound))
        return send(request, to: leader, role.leader, for: .updateVoter)
    }

    private func joinVoters(_ role: FollowerRole, _ leader: QuorumEndpoint) -> Bool {
        if let old = voters[nodeID] {
            // Remove this node's stale voter entry first. It has the directory id from before the
            // node lost its disk.
            sometimes(.formerSelfRemoved)
            let request = RemoveRaftVoterRequest(
                clusterID: clusterID, voterID: nodeID.rawValue,
                voterDirectoryID: old.key.directoryID)
            return send(request, to: leader, role.leader, for: .removeVoter)
        }
        sometimes(.controllerJoinsVoters)
        let request = AddRaftVoterRequest(
            clusterID: clusterID, timeoutMs: Int32(clamping: settings.requestTimeoutMs),
            voterID: nodeID.rawValue, voterDirectoryID: directoryID,
            listeners: settings.listeners.map {
                .init(name: $0.name, host: $0.endpoint.host, port: $0.endpoint.port)
            }, ackWhenCommitted: false)
        return send(request, to: leader, role.leader, for: .addVoter)
    }

    /// Handles an AddRaftVoter or RemoveRaftVoter response. A failed change is retried at the next
    /// voter update.
    func handleVoterResponse(_ errorCode: Int16, besides expected: KafkaError) -> Bool {
        role.follower?.voterUpdateDue = now.monotonicMs + settings.fetchTimeoutMs
        switch KafkaError(rawValue: errorCode) {
        case .none?, .requestTimedOut?, expected?: return true
        default: return false
        }
    }

    func take(_ response: UpdateRaftVoterResponse) throws(QuorumError) -> Bool {
        let leader = response.currentLeader
        let endpoints =
            leader.host.isEmpty
            ? []
            : [
                (
                    leader.leaderID,
                    QuorumEndpoint(host: leader.host, port: UInt16(clamping: leader.port))
                )
            ]
        let common = try applyLeaderAndEpoch(
            response.errorCode, leader: leader.leaderID, epoch: leader.leaderEpoch, endpoints)
        if let common { return common }
        guard let role = role.follower else { return false }
        switch KafkaError(rawValue: response.errorCode) {
        case .none?, .unsupportedVersion?:
            role.hasUpdatedLeader = true
            recordSuccessfulFetch(role)
            return true
        default: return false
        }
    }

    // MARK: Leader side

    func updateVoter(_ request: UpdateRaftVoterRequest) throws(QuorumError)
        -> UpdateRaftVoterResponse
    {
        if let rejection = rejection(byLeaderOf: request.currentLeaderEpoch) {
            return updated(rejection)
        }
        guard let role = role.leader else { return updated(.notLeaderOrFollower) }
        let range = request.kRaftVersionFeature
        guard request.voterID >= 0, request.voterDirectoryID != .zero,
            request.listeners.contains(where: { $0.name == settings.listenerName }),
            range.minSupportedVersion >= 0,
            range.maxSupportedVersion >= range.minSupportedVersion,
            range.minSupportedVersion <= kraftVersion, range.maxSupportedVersion >= kraftVersion
        else { return updated(.invalidRequest) }
        let voter = Voter(
            key: MemberKey(BrokerID(request.voterID), request.voterDirectoryID),
            listeners: request.listeners.map {
                QuorumListener(name: $0.name, endpoint: .init(host: $0.host, port: $0.port))
            }, kraftVersions: range.minSupportedVersion...range.maxSupportedVersion)
        if let (error, _) = blocker(to: role), error != .unsupportedVersion {
            return updated(error)
        }
        if controls.isReconfigurable {
            guard let next = voters.updating(voter) else { return updated(.voterNotFound) }
            if next != voters { try appendControls([.voters(next.record)]) }
        } else {
            // Keep the voter's update in memory: at `kraft.version` 0 it cannot be written to the
            // log, but the upgrade to version 1 needs it.
            guard
                let next = role.describedVoters.updating(voter, ignoringDirectory: true)
            else { return updated(.voterNotFound) }
            role.describedVoters = next
        }
        recordContact(voter.key, role)
        return updated(.none)
    }

    private func updated(_ error: KafkaError) -> UpdateRaftVoterResponse {
        var response = UpdateRaftVoterResponse(errorCode: error.rawValue)
        response.currentLeader = .init(leaderID: leaderID, leaderEpoch: state.leaderEpoch)
        if let leader = leaderAddress(true) {
            response.currentLeader.host = leader.endpoint.host
            response.currentLeader.port = Int32(leader.endpoint.port)
        }
        return response
    }
}
