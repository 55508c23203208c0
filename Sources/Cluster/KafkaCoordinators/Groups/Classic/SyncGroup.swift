public import KafkaProtocol
import KafkaText
import KafkaWire

/// SyncGroup (key 14), with which the leader submits the assignment and the members receive it.
extension GroupMachine {
    /// Responds with the member's assignment once the leader has submitted it and it is in the log.
    public func syncGroup(
        _ request: SyncGroupRequest, version: Int16, _ caller: Caller, _ now: ClockReading
    ) {
        if let refusal = refusal(of: request, version) {
            return respondToSync(caller, SyncGroupResponse(errorCode: refusal.rawValue))
        }
        if case .consumer(let group) = groups[request.groupID] {
            return respondToSync(caller, sync(request, in: group, now))
        }
        guard case .classic(let group) = groups[request.groupID],
            let member = group.members[request.memberID]
        else { return respondToSync(caller, error: .unknownMemberID) }
        switch group.state {
        case .empty: respondToSync(caller, error: .unknownMemberID)
        case .preparingRebalance: respondToSync(caller, error: .rebalanceInProgress)
        case .stable:
            hasSynced(member, group)
            respondToSync(caller, group.syncResponse(for: member))
        case .completingRebalance:
            respondToSync(member, error: .rebalanceInProgress)
            member.syncWaiter = caller
            hasSynced(member, group)
            if group.isLeader(member.memberID) { assign(request.assignments, group, now) }
        }
    }

    private func refusal(of request: SyncGroupRequest, _ version: Int16) -> KafkaError? {
        if version >= 5, request.protocolType == nil || request.protocolName == nil {
            return .inconsistentGroupProtocol
        }
        guard !request.groupID.isEmpty else { return .invalidGroupID }
        // A consumer group validates the member itself.
        if case .consumer = groups[request.groupID] { return nil }
        guard case .classic(let group) = groups[request.groupID], !group.isEmpty else {
            return .unknownMemberID
        }
        let rejection = group.rejection(of: request.memberID, instanceID: request.groupInstanceID)
        guard rejection == .none else { return rejection }
        guard request.generationID == group.generation else { return .illegalGeneration }
        func differ(_ requested: String?, _ current: String?) -> Bool {
            if let requested, let current { !requested.hasSameBytes(as: current) } else { false }
        }
        let isOther =
            differ(request.protocolType, group.protocolType)
            || differ(request.protocolName, group.protocolName)
        return isOther ? .inconsistentGroupProtocol : nil
    }

    /// Stores the leader's assignment and makes the group stable. The responses are held until the
    /// record is committed.
    private func assign(
        _ assignments: [SyncGroupRequest.SyncGroupRequestAssignment], _ group: ClassicGroup,
        _ now: ClockReading
    ) {
        let byMember = UTF8Dictionary(assignments.map { ($0.memberID, $0.assignment) })
        for member in group.members.values { member.assignment = byMember[member.memberID] ?? [] }
        writeWithoutReplay([group.record])
        group.transition(to: .stable, now)
        for member in group.sortedMembers {
            guard let waiter = member.syncWaiter else { continue }
            member.syncWaiter = nil
            respondToSync(waiter, group.syncResponse(for: member))
            // Restart the session, which may have expired while the member waited.
            scheduleSession(member, of: group, now)
        }
    }

    private func hasSynced(_ member: ClassicMember, _ group: ClassicGroup) {
        group.pendingSyncMembers.remove(member.memberID)
        if group.pendingSyncMembers.isEmpty {
            timers.cancel(GroupTimer(kind: .classicSync, group: group.groupID))
        }
    }

    // MARK: Responses

    private func respondToSync(_ caller: Caller, error: KafkaError) {
        respondToSync(caller, SyncGroupResponse(errorCode: error.rawValue))
    }

    private func respondToSync(_ caller: Caller, _ response: SyncGroupResponse) {
        reply(to: caller, response) { SyncGroupResponse(errorCode: $0.rawValue) }
    }

    /// Fails the member's pending SyncGroup request, if it has one.
    func respondToSync(_ member: ClassicMember, error: KafkaError) {
        guard let waiter = member.syncWaiter else { return }
        member.syncWaiter = nil
        respondToSync(waiter, error: error)
    }
}

extension ClassicGroup {
    /// Returns the SyncGroup response for a member of a stable group.
    fileprivate func syncResponse(for member: ClassicMember) -> SyncGroupResponse {
        SyncGroupResponse(
            protocolType: protocolType, protocolName: protocolName, assignment: member.assignment)
    }
}
