import KafkaProtocol
import KafkaText

/// Members that leave, and those that are put out.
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
        // It keeps its tasks until its session is over, whose epochs begin anew.
        var next = member
        next.epoch = ConsumerGroupMember.leavingStatic
        next.pendingRevocation = StreamsTasks()
        next.assignmentEpochs = [:]
        write([next.assignmentRecord(of: group.groupID)])
        return response
    }

    /// Takes a member out of the group.
    private func fenceStreams(_ id: String, in group: StreamsGroup) {
        var draft = StreamsGroupDraft(group.state)
        draft.write(draft.state.tombstones(of: id))
        draft.write(draft.state.nextEpochRecord)
        if draft.state.members.isEmpty {
            // No time: the next member need not wait for the assignment interval.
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

    /// A heartbeat has come: the session goes on, and so does the time to give up tasks.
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

    /// The log has been replayed: the group's members have a session from now on.
    func streamsLoaded(_ group: StreamsGroup, _ now: Moment) {
        let limits = streamsLimits(of: group.groupID)
        for member in group.state.members.valuesSortedByKey() {
            setTimers(
                of: member, changedFrom: StreamsGroupMember(id: member.id), in: group.groupID,
                limits, now: now)
        }
    }

    /// A member has been silent for too long, or has not given up tasks in its time.
    func streamsMemberOver(_ timer: GroupTimer) {
        guard case .streams(let group) = groups[timer.group],
            group.state.members[timer.member] != nil
        else { return }
        fenceStreams(timer.member, in: group)
    }
}
