import KafkaProtocol
import KafkaText
import KafkaWire

/// The rebalances and timers of classic groups.
extension GroupMachine {
    /// Starts a rebalance, or completes the join phase of the current one if all members have
    /// joined.
    func rebalanceOrCompleteJoin(_ group: ClassicGroup, _ now: ClockReading) {
        switch group.state {
        case .empty, .completingRebalance, .stable: prepareRebalance(group, now)
        case .preparingRebalance: completeJoinIfAllJoined(group, now)
        }
    }

    /// Starts a rebalance, which requires all members to rejoin.
    ///
    /// - Precondition: The group is not already preparing a rebalance.
    func prepareRebalance(_ group: ClassicGroup, _ now: ClockReading) {
        if group.state == .completingRebalance {
            for member in group.sortedMembers {
                member.assignment = []
                guard member.syncWaiter != nil else { continue }
                respondToSync(member, error: .rebalanceInProgress)
                scheduleSession(member, of: group, now)
            }
        }
        group.pendingSyncMembers = []
        timers.cancel(GroupTimer(kind: .classicSync, group: group.groupID))
        if group.state == .empty {
            // Delay the first generation, because more members are likely to join (KIP-134).
            let delay = settings.initialRebalanceDelayMs
            group.initialDelay = ClassicGroup.InitialDelay(
                roundMs: delay,
                remainingMs: max(group.rebalanceTimeoutMs.saturatingDifference(delay), 0))
            setJoinTimer(group, afterMs: delay, now)
            group.transition(to: .preparingRebalance, now)
        } else {
            group.transition(to: .preparingRebalance, now)
            if group.hasAllJoined {
                completeJoin(group, now)
            } else {
                setJoinTimer(group, afterMs: group.rebalanceTimeoutMs, now)
            }
        }
    }

    /// Completes the join phase if all members have joined. A first generation waits for its
    /// initial delay instead.
    func completeJoinIfAllJoined(_ group: ClassicGroup, _ now: ClockReading) {
        guard group.state == .preparingRebalance, group.previousState != .empty,
            group.hasAllJoined
        else { return }
        completeJoin(group, now)
    }

    private func setJoinTimer(_ group: ClassicGroup, afterMs delay: Int32, _ now: ClockReading) {
        timers.set(
            GroupTimer(kind: .classicJoin, group: group.groupID),
            at: now.monotonicMs + Int64(delay))
    }

    /// Starts the next generation, removing the dynamic members that have not rejoined.
    private func completeJoin(_ group: ClassicGroup, _ now: ClockReading) {
        timers.cancel(GroupTimer(kind: .classicJoin, group: group.groupID))
        group.initialDelay = nil
        for member in group.sortedMembers where !member.isAwaitingJoin && member.instanceID == nil {
            group.remove(member.memberID)
            cancelSession(member.memberID, of: group)
        }
        if !group.electJoinedLeader(), !group.members.isEmpty {
            // Only static members remain, and none has rejoined. Wait until one does or they
            // expire. Their rebalance timeout may be 0, so wait at least 1 ms to keep the timer
            // from looping.
            return setJoinTimer(group, afterMs: max(1, group.rebalanceTimeoutMs), now)
        }
        group.beginGeneration(now)
        if group.state == .empty { return writeWithoutReplay([group.record]) }
        for member in group.sortedMembers {
            if let waiter = member.joinWaiter {
                member.joinWaiter = nil
                let isLeader = group.isLeader(member.memberID)
                respondToJoin(
                    waiter, member.memberID,
                    group.joinResponse(for: member.memberID, withMembers: isLeader))
            }
            scheduleSession(member, of: group, now)
            member.isNew = false
            group.pendingSyncMembers.insert(member.memberID)
        }
        timers.set(
            GroupTimer(kind: .classicSync, group: group.groupID),
            at: now.monotonicMs + Int64(group.rebalanceTimeoutMs))
    }

    // MARK: Timers

    /// Restarts a member's session timer, with `timeoutMs` or else its session timeout.
    func scheduleSession(
        _ member: ClassicMember, of group: ClassicGroup, _ now: ClockReading,
        timeoutMs: Int32? = nil
    ) {
        timers.set(
            GroupTimer(kind: .classicSession, group: group.groupID, member: member.memberID),
            at: now.monotonicMs + Int64(timeoutMs ?? member.sessionTimeoutMs))
    }

    func cancelSession(_ memberID: String, of group: ClassicGroup) {
        timers.cancel(
            GroupTimer(kind: .classicSession, group: group.groupID, member: memberID))
    }

    /// Handles the expired session of a member, or of a pending member id that never joined.
    func classicSessionExpired(_ timer: GroupTimer, _ now: ClockReading) {
        guard case .classic(let group) = groups[timer.group] else { return }
        if group.pendingJoinMembers.contains(timer.member) {
            group.remove(timer.member)
        } else if let member = group.members[timer.member], !member.isExemptFromHeartbeats {
            respondToJoin(member, error: .unknownMemberID)
            group.remove(timer.member)
            if group.state == .stable || group.state == .completingRebalance {
                return rebalanceOrCompleteJoin(group, now)
            }
        } else {
            return
        }
        if group.state == .preparingRebalance, group.hasAllJoined { completeJoin(group, now) }
    }

    /// Handles the timeout of a rebalance's join phase by starting the next generation. During the
    /// initial rebalance delay, waits again instead if a member has joined and time remains.
    func classicJoinExpired(_ timer: GroupTimer, _ now: ClockReading) {
        guard case .classic(let group) = groups[timer.group], group.state == .preparingRebalance
        else { return }
        guard let delay = group.initialDelay, delay.memberAdded, delay.remainingMs > 0 else {
            return completeJoin(group, now)
        }
        let round = min(settings.initialRebalanceDelayMs, delay.remainingMs)
        group.initialDelay = ClassicGroup.InitialDelay(
            roundMs: round, remainingMs: max(delay.remainingMs - delay.roundMs, 0))
        setJoinTimer(group, afterMs: round, now)
    }

    /// Removes the members that joined a generation but did not send SyncGroup in time.
    func classicSyncExpired(_ timer: GroupTimer, _ now: ClockReading) {
        guard case .classic(let group) = groups[timer.group],
            group.state == .completingRebalance || group.state == .stable,
            !group.pendingSyncMembers.isEmpty
        else { return }
        for memberID in group.pendingSyncMembers.sortedByBytes() {
            group.remove(memberID)
            cancelSession(memberID, of: group)
        }
        prepareRebalance(group, now)
    }
}
