import KafkaProtocol
import KafkaText
import KafkaWire

/// ShareGroupHeartbeat (key 76), with which members join, stay in and leave a share group.
extension GroupMachine {
    /// Handles a member's heartbeat.
    public func shareHeartbeat(
        _ request: ShareGroupHeartbeatRequest, from client: GroupClient, _ caller: Caller,
        _ now: ClockReading
    ) {
        respond(to: caller) { () throws(GroupError) -> ShareGroupHeartbeatResponse in
            if let problem = request.problem { throw GroupError(.invalidRequest, problem) }
            guard request.isLeaving else { return try heartbeat(request, from: client, now: now) }
            try leave(request, now: now)
            return .init(memberID: request.memberID, memberEpoch: request.memberEpoch)
        }
    }

    private func heartbeat(
        _ request: ShareGroupHeartbeatRequest, from client: GroupClient, now: ClockReading
    ) throws(GroupError) -> ShareGroupHeartbeatResponse {
        var draft = try draft(for: request)
        try checkCapacity(of: draft.state, for: request.memberID, nil)
        let before = try member(for: request, in: &draft)
        var updated = before
        updated.update(from: request, client)
        if let names = request.subscribedTopicNames {
            updated.details.topicNames = ConsumerMemberDetails.normalized(names)
        }
        if updated != before { draft.write(updated.metadataRecord(of: request.groupID)) }
        if updated.details != before.details || isOutdated(draft.state) { bumpEpoch(of: &draft) }
        let intervals = intervals(of: request.groupID, ShareGroupDetails.self)
        draft.updateTarget(intervals, now: now) { assign($0) }
        let after = reconciled(updated, in: draft.state)
        if after != updated { draft.write(after.assignmentRecord(of: request.groupID)) }
        if let group = commit(draft) { initializeNewPartitions(of: group, now) }
        setTimers(of: after, changedFrom: before, in: request.groupID, intervals, now: now)
        var response = ShareGroupHeartbeatResponse(
            memberID: after.id, memberEpoch: after.epoch,
            heartbeatIntervalMs: intervals.heartbeatIntervalMs)
        // A member that repeats its previous epoch has missed the last response.
        if request.subscribedTopicNames != nil || before.assigned != after.assigned
            || request.memberEpoch != before.epoch
        {
            response.assignment = .init(
                topicPartitions: after.assigned.sortedByTopic.map {
                    .init(topicID: $0.key, partitions: $0.value)
                })
        }
        return response
    }

    /// Writes the group's next epoch, with the current hash of its topics.
    func bumpEpoch(of draft: inout ShareGroupDraft) {
        let value = ShareGroupMetadataValue(
            epoch: draft.state.groupEpoch + 1, metadataHash: metadataHash(of: draft.state))
        draft.write(.shareGroup(.init(groupID: draft.groupID), value))
        shareRebalances += 1
    }

    private func metadataHash(of state: ShareGroupState) -> Int64 {
        topicSubscriptions.metadataHash(of: state.details.subscribers.keys, environment.metadata)
    }

    /// Returns whether the group's topics have changed, or have initialized partitions that the
    /// target assignment lacks.
    private func isOutdated(_ state: ShareGroupState) -> Bool {
        guard shareGroup(state.groupID)?.needsMetadataRefresh == true else { return false }
        if metadataHash(of: state) != state.metadataHash { return true }
        guard state.assignmentEpoch >= state.groupEpoch else { return false }
        var assigned: [KafkaUUID: Set<Int32>] = [:]
        for target in state.targets.values {
            for (id, partitions) in target { assigned[id, default: []].formUnion(partitions) }
        }
        return topicIDs(state.details.subscribers.keys).contains { id in
            Set(state.details.topics.initialized[id] ?? []) != assigned[id] ?? []
        }
    }

    private func topicIDs(_ names: [String]) -> [KafkaUUID] {
        names.compactMap(environment.metadata.topicID(of:)).sorted()
    }

    private func assign(_ state: ShareGroupState) -> [(key: String, value: PartitionsByTopic)] {
        let members = state.members.valuesSortedByKey().map {
            AssignmentTask.Member(
                id: $0.id, topics: topicIDs($0.details.topicNames),
                previous: state.target(of: $0.id))
        }
        let targets = SimpleAssignor.assign(state.details.topics.initialized, to: members)
        return zip(members, targets).map { ($0.id, $1) }
    }

    /// Returns the member with its whole target, as far as it still subscribes to the topics.
    private func reconciled(
        _ member: ShareGroupMember, in state: ShareGroupState
    ) -> ShareGroupMember {
        var next = member
        let subscribed = Set(topicIDs(member.details.topicNames))
        next.assigned = state.target(of: member.id).filter { subscribed.contains($0.key) }
        next.state = .stable
        if member.epoch != state.assignmentEpoch {
            next.previousEpoch = member.epoch
            next.epoch = state.assignmentEpoch
        }
        return next
    }
}

extension ShareGroupHeartbeatResponse: GroupHeartbeatResponse {}

extension ShareGroupHeartbeatRequest: GroupHeartbeatRequest {
    typealias Details = ShareGroupDetails

    var instanceID: String? { nil }
    var rebalanceTimeoutMs: Int32 { -1 }
    func ownsOnly(_ assigned: PartitionsByTopic) -> Bool { true }

    /// The reason that the request is invalid, or `nil`.
    fileprivate var problem: String? {
        if memberID.isEmpty || memberID.utf16.count > 36 {
            return "Invalid member id in the request: it must have 1 to 36 characters."
        }
        for (name, text) in [("MemberId", memberID), ("GroupId", groupID), ("RackId", rackID)]
        where text?.allSatisfy(\.isWhitespace) == true {
            return "\(name) can't be empty."
        }
        if isJoining, subscribedTopicNames?.isEmpty != false {
            return "SubscribedTopicNames must be set in first request."
        }
        return memberEpoch < MemberEpoch.leaving ? "MemberEpoch is invalid." : nil
    }
}
