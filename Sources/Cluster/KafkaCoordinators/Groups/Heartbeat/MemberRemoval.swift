import KafkaProtocol
import KafkaText
import KafkaWire

/// Removes members that leave or whose timers expire.
extension GroupMachine {
    /// Handles a heartbeat with a negative epoch.
    ///
    /// A static member that leaves temporarily keeps its assignment until its session expires. The
    /// assignment epochs are reset to 0, so that it can commit under its next member id.
    func leave<Request: GroupHeartbeatRequest>(_ request: Request, now: ClockReading)
        throws(GroupError)
    {
        guard let group = groups[request.groupID].flatMap(Request.Details.unwrap) else {
            throw Request.Details.wrongType(request.groupID)
        }
        var member = try group.state.member(request.memberID, instanceID: request.instanceID)
        guard request.instanceID != nil, request.memberEpoch == MemberEpoch.leavingStatic else {
            return fence([member.id], of: group, now: now)
        }
        member.leave(withEpoch: MemberEpoch.leavingStatic)
        write([member.assignmentRecord(of: group.groupID)])
    }

    /// Removes members from the group and bumps its epoch.
    func fence<Details>(_ ids: [String], of group: HeartbeatGroup<Details>, now: ClockReading) {
        let former = group.state
        guard !ids.isEmpty, !Details.convert(former, without: ids, in: self, now: now) else {
            return
        }
        var draft = GroupDraft(former)
        for id in ids { draft.write(former.tombstones(of: id)) }
        Details.bumpEpoch(of: &draft, afterRemovalFrom: former, in: self)
        if draft.state.members.isEmpty {
            sometimes(.groupEmptied)
            // Write the empty target assignment with timestamp 0, so that the next member to join
            // does not wait for the assignment interval.
            draft.write(draft.state.targetRecord(epoch: draft.state.groupEpoch, timestamp: 0))
        }
        write(draft.records)
        Details.didRemove(ids, from: group, in: self)
        for id in ids { cancelTimers(of: id, in: group.groupID) }
    }

    // MARK: Timers

    /// Restarts the member's session after a heartbeat, and starts or cancels its revocation timer.
    func setTimers<Details>(
        of member: HeartbeatMember<Details>, changedFrom before: HeartbeatMember<Details>,
        in groupID: String, _ intervals: GroupIntervals, now: ClockReading
    ) {
        restartSession(of: member.id, in: groupID, timeoutMs: intervals.sessionTimeoutMs, now)
        let revocation = GroupTimer(kind: .memberRevocation, group: groupID, member: member.id)
        guard member.state == .unrevoked else { return timers.cancel(revocation) }
        guard
            member.state != before.state || member.epoch != before.epoch
                || member.pendingRevocation != before.pendingRevocation
        else { return }
        timers.set(revocation, at: now.monotonicMs + Int64(member.rebalanceTimeoutMs))
    }

    func restartSession(of member: String, in group: String, timeoutMs: Int32, _ now: ClockReading)
    {
        timers.set(
            GroupTimer(kind: .memberSession, group: group, member: member),
            at: now.monotonicMs + Int64(timeoutMs))
    }

    func cancelTimers(of member: String, in group: String) {
        for kind in [
            GroupTimer.Kind.memberSession, .memberRevocation, .consumerJoin, .consumerSync,
        ] {
            timers.cancel(GroupTimer(kind: kind, group: group, member: member))
        }
    }

    /// Starts the members' timers once the log is loaded.
    func startTimers<Details>(of group: HeartbeatGroup<Details>, _ now: ClockReading) {
        let intervals = intervals(of: group.groupID, Details.self)
        for member in group.state.members.valuesSortedByKey() {
            setTimers(
                of: member, changedFrom: HeartbeatMember(id: member.id), in: group.groupID,
                intervals, now: now)
        }
    }

    /// Fences the member whose timer has expired, if it still exists.
    func memberTimerExpired(_ timer: GroupTimer, _ now: ClockReading) {
        func expire<Details>(in group: HeartbeatGroup<Details>) {
            guard group.state.members[timer.member] != nil else { return }
            sometimes(.memberExpired)
            fence([timer.member], of: group, now: now)
        }
        switch groups[timer.group] {
        case .consumer(let group): expire(in: group)
        case .streams(let group): expire(in: group)
        case .share(let group): expire(in: group)
        case .classic, nil: break
        }
    }
}
