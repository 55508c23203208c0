import KafkaProtocol
import KafkaWire

/// A voter change in progress on the leader. At most one runs at a time (KIP-853).
struct VoterChange {
    enum Kind { case add, remove }
    var kind: Kind
    /// The request that awaits the change, or `nil` once it has been responded to.
    var ticket: QuorumTicket?
    /// The voter to add, before its versions are known.
    var voter: Voter?
    var ackWhenCommitted = true
    /// The offset of the voters record, once it is written.
    var offset: Offset?
    var deadline: QuorumInstant
}

/// The leader's handling of AddRaftVoter and RemoveRaftVoter. Voters change one at a time, and only
/// after the previous change is committed, so that any two majorities overlap.
extension QuorumReplica {
    func addVoter(_ request: AddRaftVoterRequest, _ ticket: QuorumTicket) -> AddRaftVoterResponse? {
        guard let role = role.leader else { return added(.notLeaderOrFollower) }
        guard request.voterID >= 0, request.voterDirectoryID != .zero else {
            return added(.invalidRequest, "The request must specify a voter ID and a directory ID.")
        }
        let voter = Voter(
            key: MemberKey(BrokerID(request.voterID), request.voterDirectoryID),
            listeners: request.listeners.map {
                QuorumListener(name: $0.name, endpoint: .init(host: $0.host, port: $0.port))
            })
        guard let listener = voter.listeners.first(where: { $0.name == settings.listenerName })
        else {
            return added(
                .invalidRequest, "The new voter has no listener named \(settings.listenerName).")
        }
        if let (error, reason) = blocker(to: role) { return added(error, reason) }
        guard voters[voter.key.id] == nil else {
            return added(.duplicateVoter, "Node \(request.voterID) is already a voter.")
        }
        // First query the new voter's supported versions.
        guard requestAPIVersions(of: voter, at: listener.endpoint) else {
            return added(
                .requestTimedOut, "The new voter is currently unreachable. Try again later.")
        }
        sometimes(.voterAdditionBegun)
        role.change = VoterChange(
            kind: .add, ticket: ticket, voter: voter, ackWhenCommitted: request.ackWhenCommitted,
            deadline: now.monotonicMs + settings.requestTimeoutMs)
        return nil
    }

    func removeVoter(
        _ request: RemoveRaftVoterRequest, _ ticket: QuorumTicket
    ) throws(QuorumError) -> RemoveRaftVoterResponse? {
        guard let role = role.leader else { return removed(.notLeaderOrFollower) }
        guard request.voterID >= 0, request.voterDirectoryID != .zero else {
            return removed(
                .invalidRequest, "The request must specify a voter ID and a directory ID.")
        }
        if let (error, reason) = blocker(to: role) { return removed(error, reason) }
        let key = MemberKey(BrokerID(request.voterID), request.voterDirectoryID)
        guard let next = voters.removing(key) else {
            return removed(
                .voterNotFound,
                "Cannot remove node \(request.voterID): it is not a voter with that directory "
                    + "ID, or it is the only voter.")
        }
        sometimes(.voterRemovalBegun)
        sometimes(.leaderRemoved, when: key == self.key)
        role.change = VoterChange(
            kind: .remove, ticket: ticket, offset: endOffset,
            deadline: now.monotonicMs + settings.requestTimeoutMs)
        try appendControls([.voters(next.record)])
        return nil
    }

    /// Returns the reason that the voters cannot change now, or `nil` if they can.
    func blocker(to role: LeaderRole) -> (KafkaError, String)? {
        if role.change != nil {
            sometimes(.voterChangeUnderWay)
            return (.requestTimedOut, "Another voter change is in progress. Try again later.")
        }
        guard let highWatermark = role.highWatermark else {
            return (
                .requestTimedOut,
                "The new leader has not committed a record of its epoch yet. Try again later."
            )
        }
        guard controls.isReconfigurable else {
            return (
                .unsupportedVersion,
                "Voters cannot be changed at kraft.version \(controls.kraftVersion). Upgrade to "
                    + "kraft.version 1 first."
            )
        }
        guard let offset = controls.votersOffset, offset < highWatermark else {
            return (
                .requestTimedOut, "The previous voter change is not committed yet. Try again later."
            )
        }
        return nil
    }

    private func added(_ error: KafkaError, _ reason: String? = nil) -> AddRaftVoterResponse {
        AddRaftVoterResponse(errorCode: error.rawValue, errorMessage: reason)
    }
    private func removed(_ error: KafkaError, _ reason: String? = nil) -> RemoveRaftVoterResponse {
        RemoveRaftVoterResponse(errorCode: error.rawValue, errorMessage: reason)
    }

    // MARK: New voter

    /// Sends ApiVersions to the new voter. Only version 4 and later list features whose minimum
    /// level is 0, such as `kraft.version`.
    private func requestAPIVersions(of voter: Voter, at endpoint: QuorumEndpoint) -> Bool {
        var request = ApiVersionsRequest()
        request.clientSoftwareName = "martlet"
        request.clientSoftwareVersion = "1"
        return send(
            request, to: endpoint, voter.key.id, for: .apiVersions(voter.key), versions: 3...4)
    }

    /// Adds the voter if it supports the quorum's `kraft.version` and has caught up.
    func take(_ response: ApiVersionsResponse, of key: MemberKey) throws(QuorumError) -> Bool {
        guard let role = role.leader, var voter = role.change?.voter, voter.key == key,
            role.change?.offset == nil
        else { return true }
        guard response.errorCode == KafkaError.none.rawValue else { return false }
        let range = response.supportedFeatures.first { $0.name == "kraft.version" }
        guard let range, range.minVersion <= kraftVersion, range.maxVersion >= kraftVersion else {
            endVoterChange(
                role, .invalidRequest,
                "The new voter does not support kraft.version \(kraftVersion).")
            return true
        }
        let since = now.monotonicMs - LeaderRole.joinWindowMs
        guard let progress = role.progress(of: key), progress.lastCaughtUp != nil,
            progress.lastFetch ?? .min > since
        else {
            sometimes(.newVoterLags)
            endVoterChange(
                role, .requestTimedOut,
                "The new voter has not caught up with the metadata log yet. Try again later.")
            return true
        }
        voter.kraftVersions = range.minVersion...range.maxVersion
        role.change?.offset = endOffset
        let ticket = role.change?.ticket
        if role.change?.ackWhenCommitted == false { role.change?.ticket = nil }
        try appendControls([.voters(voters.adding(voter).record)])
        if let ticket, role.change?.ticket == nil, role.change != nil {
            emit(.answer(ticket, added(.none)))
        }
        return true
    }

    /// Fails the change because the new voter's ApiVersions request did not succeed.
    func newVoterDidNotRespond(_ key: MemberKey) {
        guard let role = role.leader, role.change?.voter?.key == key, role.change?.offset == nil
        else { return }
        sometimes(.newVoterSilent)
        endVoterChange(role, .requestTimedOut, "The new voter did not respond to ApiVersions.")
    }

    // MARK: Change completion

    func finishVoterChange(_ role: LeaderRole, _ highWatermark: Offset) {
        guard let offset = role.change?.offset, highWatermark > offset else { return }
        sometimes(.voterChangeCommitted)
        endVoterChange(role, .none, nil)
    }

    func expireVoterChange(_ role: LeaderRole) {
        guard let change = role.change, now.monotonicMs >= change.deadline else { return }
        sometimes(.voterChangeExpired)
        endVoterChange(
            role, .requestTimedOut, "The voter change was not committed before the timeout.")
    }

    func endVoterChange(_ role: LeaderRole, _ error: KafkaError, _ reason: String?) {
        guard let change = role.change else { return }
        role.change = nil
        guard let ticket = change.ticket else { return }
        switch change.kind {
        case .add: emit(.answer(ticket, added(error, reason)))
        case .remove: emit(.answer(ticket, removed(error, reason)))
        }
    }
}
