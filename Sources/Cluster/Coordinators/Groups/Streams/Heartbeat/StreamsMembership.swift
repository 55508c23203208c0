import KafkaProtocol
import KafkaText

/// Finds or creates the member that a heartbeat names.
extension GroupMachine {
    /// Returns the member in its state before the heartbeat.
    func member(
        _ request: StreamsGroupHeartbeatRequest, in draft: inout StreamsGroupDraft
    ) throws(GroupFault) -> StreamsGroupMember {
        let memberID = request.memberID
        let isJoining = request.memberEpoch == 0
        guard let instanceID = request.instanceID else {
            guard let member = draft.state.members[memberID] else {
                if isJoining { return StreamsGroupMember(id: memberID) }
                throw GroupFault(
                    .unknownMemberID,
                    "Member \(memberID) is not a member of group \(draft.groupID).")
            }
            try checkEpoch(of: member, request)
            return member
        }
        let holder = draft.state.staticMember(instanceID)
        guard isJoining else {
            let member = try staticMember(holder, memberID, instanceID)
            try checkEpoch(of: member, request)
            return member
        }
        guard let holder else {
            return draft.state.members[memberID] ?? StreamsGroupMember(id: memberID)
        }
        guard holder.epoch == ConsumerGroupMember.leavingStatic else {
            throw GroupFault(
                .unreleasedInstanceID,
                "Static member \(memberID) with instance id \(instanceID) cannot join the group "
                    + "because the instance id is owned by \(holder.id) member.")
        }
        let new = StreamsGroupMember(id: memberID, inPlaceOf: holder)
        let target = draft.state.target(of: holder.id)
        draft.write(draft.state.tombstones(of: holder.id))
        draft.write(new.metadataRecord(of: draft.groupID))
        draft.write(draft.state.targetRecord(of: memberID, target))
        draft.write(new.assignmentRecord(of: draft.groupID))
        return new
    }

    /// Rejects an epoch that is neither the member's current one nor, after a lost response, its
    /// previous one.
    private func checkEpoch(
        of member: StreamsGroupMember, _ request: StreamsGroupHeartbeatRequest
    ) throws(GroupFault) {
        let received = request.memberEpoch
        guard received != 0, received != member.epoch else { return }
        let isRepeated =
            received == member.previousEpoch
            && request.reportedTasks.map { $0.isSubset(of: member.assigned) } ?? false
        guard received > member.epoch || !isRepeated else { return }
        let relation = received > member.epoch ? "greater" : "smaller"
        throw GroupFault(
            .fencedMemberEpoch,
            "The streams group member has a \(relation) member epoch (\(received)) than the one "
                + "known by the group coordinator (\(member.epoch)). The member must abandon all "
                + "its partitions and rejoin.")
    }

    /// Returns the task offsets that all members have reported, including those in this request.
    func offsets(
        in request: StreamsGroupHeartbeatRequest
    ) throws(GroupFault) -> UTF8Dictionary<StreamsGroup.TaskOffsets> {
        var offsets: UTF8Dictionary<StreamsGroup.TaskOffsets> = [:]
        if case .streams(let group) = groups[request.groupID] { offsets = group.offsets }
        guard request.taskOffsets != nil || request.taskEndOffsets != nil else { return offsets }
        var own = offsets[request.memberID] ?? .init()
        if let reached = request.taskOffsets { own.reached = try Self.byTask(reached) }
        if let ends = request.taskEndOffsets { own.ends = try Self.byTask(ends) }
        offsets[request.memberID] = own
        return offsets
    }

    private static func byTask(
        _ offsets: [StreamsGroupHeartbeatRequest.TaskOffset]
    ) throws(GroupFault) -> [StreamsTask: Int64] {
        var result: [StreamsTask: Int64] = [:]
        for entry in offsets {
            let task = StreamsTask(subtopology: entry.subtopologyID, partition: entry.partition)
            guard result.updateValue(entry.offset, forKey: task) == nil else {
                throw GroupFault(
                    .invalidRequest,
                    "Task offsets contain a duplicate entry for subtopology \(task.subtopology) "
                        + "and partition \(task.partition).")
            }
        }
        return result
    }
}
