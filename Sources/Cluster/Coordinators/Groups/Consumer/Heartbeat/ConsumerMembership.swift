import KafkaProtocol
import KafkaText
import KafkaWire

/// Finds or creates the group and the member that a request names.
extension GroupMachine {
    /// Returns a draft of the group. For a joining member, it creates the group or converts a
    /// classic one if needed.
    func consumerDraft(
        of groupID: String, isJoining: Bool
    ) throws(GroupFault) -> ConsumerGroupDraft {
        switch groups[groupID] {
        case .consumer(let group): return ConsumerGroupDraft(group.state)
        case .classic(let group) where isJoining && group.isEmpty:
            return ConsumerGroupDraft(ConsumerGroupState(groupID), after: group.tombstones())
        case .classic(let group) where isJoining: return try upgradeDraft(of: group)
        case nil where shareGroups.contains(groupID):
            throw GroupFault(.groupIDNotFound, "Group \(groupID) is not a consumer group.")
        case nil where isJoining: return ConsumerGroupDraft(ConsumerGroupState(groupID))
        case nil: throw GroupFault(.groupIDNotFound, "Consumer group \(groupID) not found.")
        case .classic, .streams:
            throw GroupFault(.groupIDNotFound, "Group \(groupID) is not a consumer group.")
        }
    }

    /// Returns the member that sent a heartbeat, in its state before the heartbeat.
    func member(
        _ memberID: String, _ request: ConsumerGroupHeartbeatRequest,
        in draft: inout ConsumerGroupDraft
    ) throws(GroupFault) -> ConsumerGroupMember {
        let isJoining = request.memberEpoch == 0
        guard let instanceID = request.instanceID else {
            let member = draft.state.members[memberID]
            guard isJoining || member != nil else {
                sometimes(.heartbeatOfStranger)
                throw GroupFault(
                    .unknownMemberID,
                    "Member \(memberID) is not a member of group \(draft.groupID).")
            }
            let found = member ?? ConsumerGroupMember(id: memberID)
            try checkEpoch(of: found, request)
            return found
        }
        let holder = draft.state.staticMember(instanceID)
        guard isJoining else {
            let member = try staticMember(holder, memberID, instanceID)
            try checkEpoch(of: member, request)
            return member
        }
        guard let holder else {
            return draft.state.members[memberID] ?? ConsumerGroupMember(id: memberID)
        }
        if !holder.usesClassicProtocol, holder.epoch != ConsumerGroupMember.leavingStatic {
            throw GroupFault(
                .unreleasedInstanceID,
                "Static member \(memberID) with instance id \(instanceID) cannot join the group "
                    + "because the instance id is owned by \(holder.id) member.")
        }
        return replace(holder, by: memberID, in: &draft)
    }

    /// Returns the holder of an instance id, and throws unless it has `memberID`.
    func staticMember<Member: AssignedMember>(
        _ holder: Member?, _ memberID: String, _ instanceID: String
    ) throws(GroupFault) -> Member {
        guard let holder else {
            throw GroupFault(.unknownMemberID, "Instance id \(instanceID) is unknown.")
        }
        guard holder.id.hasSameBytes(as: memberID) else {
            throw GroupFault(
                .fencedInstanceID,
                "Static member \(memberID) with instance id \(instanceID) was fenced by member "
                    + "\(holder.id).")
        }
        return holder
    }

    /// Replaces a static member with a new one that has the same instance id.
    func replace(
        _ old: ConsumerGroupMember, by memberID: String, in draft: inout ConsumerGroupDraft
    ) -> ConsumerGroupMember {
        let new = ConsumerGroupMember(id: memberID, inPlaceOf: old)
        let target = draft.state.target(of: old.id)
        draft.write(draft.state.tombstones(of: old.id))
        draft.write(new.metadataRecord(of: draft.groupID))
        draft.write(draft.state.targetRecord(of: memberID, target))
        draft.write(new.assignmentRecord(of: draft.groupID))
        return new
    }

    /// Rejects an epoch that is neither the member's current one nor, after a lost response, its
    /// previous one.
    private func checkEpoch(
        of member: ConsumerGroupMember, _ request: ConsumerGroupHeartbeatRequest
    ) throws(GroupFault) {
        let received = request.memberEpoch
        guard received != 0, received != member.epoch else { return }
        let isRepeated =
            received == member.previousEpoch
            && hasOnly(request.topicPartitions, of: member.assigned)
        sometimes(.heartbeatRepeated, when: received < member.epoch && isRepeated)
        guard received > member.epoch || !isRepeated else { return }
        sometimes(.memberEpochFenced)
        let relation = received > member.epoch ? "greater" : "smaller"
        throw GroupFault(
            .fencedMemberEpoch,
            "The consumer group member has a \(relation) member epoch (\(received)) than the one "
                + "known by the group coordinator (\(member.epoch)). The member must abandon all "
                + "its partitions and rejoin.")
    }

    private func hasOnly(
        _ owned: [ConsumerGroupHeartbeatRequest.TopicPartitions]?, of assigned: EpochsByTopic
    ) -> Bool {
        guard let owned else { return false }
        return owned.allSatisfy { topic in
            topic.partitions.allSatisfy { assigned[topic.topicID]?[$0] != nil }
        }
    }
}
