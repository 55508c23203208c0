import KafkaProtocol
import KafkaText
import KafkaWire

/// SyncGroup, Heartbeat and LeaveGroup from classic protocol members of a consumer group.
extension GroupMachine {
    /// Returns the SyncGroup response with the member's current assignment.
    func sync(
        _ request: SyncGroupRequest, in group: ConsumerGroup, _ now: ClockReading
    ) -> SyncGroupResponse {
        do throws(GroupError) {
            let member = try classicMember(
                request.memberID, request.groupInstanceID, request.generationID, in: group.state)
            let name = member.details.classic?.supportedProtocols.first?.name
            if request.protocolType ?? "consumer" != "consumer"
                || !name.hasSameBytes(as: request.protocolName ?? name)
            {
                throw GroupError(
                    .inconsistentGroupProtocol, "The protocol differs from the member's.")
            }
            // Make the member rejoin if there is a newer target assignment, unless it is revoking
            // partitions: it has then already rejoined, and must finish revoking first.
            if group.state.assignmentEpoch > member.epoch, member.state != .unrevoked {
                scheduleJoinTimeout(member, in: group.groupID, now)
                throw GroupError(.rebalanceInProgress, "The target assignment has changed.")
            }
            timers.cancel(
                GroupTimer(kind: .consumerSync, group: group.groupID, member: member.id))
            restartSession(
                of: member.id, in: group.groupID,
                timeoutMs: member.details.classic?.sessionTimeoutMs ?? 0, now)
            let assignment = member.assigned.mapValues { Array($0.keys) }
                .classicAssignment(environment.metadata)
            return SyncGroupResponse(
                protocolType: request.protocolType, protocolName: request.protocolName,
                assignment: ClassicProtocolCoding.written(
                    assignment, for: member.classicSubscription))
        } catch {
            return SyncGroupResponse(errorCode: error.code.rawValue)
        }
    }

    /// Handles a Heartbeat. Returns REBALANCE_IN_PROGRESS if the member must rejoin.
    func heartbeat(
        _ request: HeartbeatRequest, in group: ConsumerGroup, _ now: ClockReading
    ) -> KafkaError {
        do throws(GroupError) {
            let member = try classicMember(
                request.memberID, request.groupInstanceID, request.generationID, in: group.state)
            restartSession(
                of: member.id, in: group.groupID,
                timeoutMs: member.details.classic?.sessionTimeoutMs ?? 0, now)
            guard mustJoin(member, group.state) else { return .none }
            scheduleJoinTimeout(member, in: group.groupID, now)
            return .rebalanceInProgress
        } catch {
            return error.code
        }
    }

    /// Returns whether a classic protocol member must rejoin: there is a new target assignment, it
    /// must revoke partitions, or other members have released the partitions that it waits for.
    private func mustJoin(_ member: ConsumerGroupMember, _ state: ConsumerGroupState) -> Bool {
        if member.epoch < state.assignmentEpoch { return true }
        switch member.state {
        case .stable, .unknown: return false
        case .unrevoked: return true
        case .unreleased:
            return state.target(of: member.id).allSatisfy { topic, partitions in
                partitions.allSatisfy {
                    member.assigned[topic]?[$0] != nil || !state.details.isTaken(topic, $0)
                }
            }
        }
    }

    /// Gives the member its rebalance timeout to rejoin. Repeated calls do not restart the timer.
    private func scheduleJoinTimeout(
        _ member: ConsumerGroupMember, in group: String, _ now: ClockReading
    ) {
        let timer = GroupTimer(kind: .consumerJoin, group: group, member: member.id)
        guard timers.deadline(of: timer) == nil else { return }
        timers.set(timer, at: now.monotonicMs + Int64(member.rebalanceTimeoutMs))
    }

    private func classicMember(
        _ memberID: String, _ instanceID: String?, _ generation: Int32,
        in state: ConsumerGroupState
    ) throws(GroupError) -> ConsumerGroupMember {
        let member = try state.member(memberID, instanceID: instanceID)
        guard member.usesClassicProtocol else {
            throw GroupError(
                .unknownMemberID, "Member \(memberID) does not use the classic protocol.")
        }
        guard member.epoch == generation else {
            throw GroupError(.illegalGeneration, "The member's epoch is \(member.epoch).")
        }
        return member
    }

    /// Removes the members that a LeaveGroup request names. Returns each one's result, in order.
    func leave(
        _ identities: [LeaveGroupRequest.MemberIdentity], group: ConsumerGroup, _ now: ClockReading
    ) -> [KafkaError] {
        var leaving: UTF8Set = []
        let outcomes = identities.map { identity -> KafkaError in
            let member: ConsumerGroupMember?
            if let instanceID = identity.groupInstanceID {
                member = group.state.staticMember(instanceID)
                // Check the member id only if there is one: an administrator who removes a static
                // member provides only the instance id.
                if let member, !identity.memberID.isEmpty,
                    !member.id.hasSameBytes(as: identity.memberID)
                {
                    return .fencedInstanceID
                }
            } else {
                member = group.state.members[identity.memberID]
            }
            guard let member else { return .unknownMemberID }
            leaving.insert(member.id)
            return .none
        }
        fence(leaving.sortedByBytes(), of: group, now: now)
        return outcomes
    }
}
