import KafkaProtocol
import KafkaText

/// Handling of members that leave or are fenced.
extension GroupMachine {
    func leaveStreams(
        _ request: StreamsGroupHeartbeatRequest, now: Moment
    ) throws(GroupFault) -> StreamsGroupHeartbeatResponse {
        guard case .streams(let group) = groups[request.groupID] else {
            throw GroupFault(.groupIDNotFound, "Group \(request.groupID) is not a streams group.")
        }
        if request.shutdownApplication { group.shutdownRequester = request.memberID }
        let response = StreamsGroupHeartbeatResponse(
            memberID: request.memberID, memberEpoch: request.memberEpoch, status: [])
        guard let instanceID = request.instanceID else {
            guard group.state.members[request.memberID] != nil else {
                throw GroupFault(
                    .unknownMemberID,
                    "Member \(request.memberID) is not a member of group \(request.groupID).")
            }
            fenceStreams(request.memberID, in: group)
            return response
        }
        let member = try staticMember(
            group.state.staticMember(instanceID), request.memberID, instanceID)
        guard request.memberEpoch == ConsumerGroupMember.leavingStatic else {
            fenceStreams(member.id, in: group)
            return response
        }
        // The static member keeps its tasks until its session expires. Their assignment epochs are
        // reset.
        var next = member
        next.epoch = ConsumerGroupMember.leavingStatic
        next.pendingRevocation = StreamsTasks()
        next.assignmentEpochs = [:]
        write([next.assignmentRecord(of: group.groupID)])
        return response
    }

    /// Removes a member from the group.
    private func fenceStreams(_ id: String, in group: StreamsGroup) {
        var draft = StreamsGroupDraft(group.state)
        draft.write(draft.state.tombstones(of: id))
        draft.write(draft.state.nextEpochRecord)
        if draft.state.members.isEmpty {
            // A timestamp of 0 spares the next member the assignment interval.
            draft.write(draft.state.targetRecord(epoch: draft.state.groupEpoch, timestamp: 0))
            timers.cancel(GroupTimer(kind: .streamsDelay, group: group.groupID))
        }
        write(draft.records)
        group.offsets[id] = nil
        for kind in [GroupTimer.Kind.streamsSession, .streamsRevocation] {
            timers.cancel(GroupTimer(kind: kind, group: group.groupID, member: id))
        }
    }

    // MARK: Timers

    /// Restarts the member's session after a heartbeat, and starts or cancels its revocation timer.
    func setTimers(
        of member: StreamsGroupMember, changedFrom before: StreamsGroupMember,
        in groupID: String, _ limits: StreamsLimits, now: Moment
    ) {
        timers.set(
            GroupTimer(kind: .streamsSession, group: groupID, member: member.id),
            at: now.monotonicMs + Int64(limits.sessionTimeoutMs))
        let revocation = GroupTimer(kind: .streamsRevocation, group: groupID, member: member.id)
        guard member.state == .unrevokedTasks else { return timers.cancel(revocation) }
        guard
            member.state != before.state || member.epoch != before.epoch
                || member.pendingRevocation != before.pendingRevocation
        else { return }
        timers.set(revocation, at: now.monotonicMs + Int64(member.rebalanceTimeoutMs))
    }

    /// Starts the members' sessions once the log is loaded.
    func streamsLoaded(_ group: StreamsGroup, _ now: Moment) {
        let limits = streamsLimits(of: group.groupID)
        for member in group.state.members.valuesSortedByKey() {
            setTimers(
                of: member, changedFrom: StreamsGroupMember(id: member.id), in: group.groupID,
                limits, now: now)
        }
    }

    /// Fences a member whose session or revocation timer has expired.
    func streamsMemberOver(_ timer: GroupTimer) {
        guard case .streams(let group) = groups[timer.group],
            group.state.members[timer.member] != nil
        else { return }
        fenceStreams(timer.member, in: group)
    }
}
