import KafkaProtocol
import KafkaText
import KafkaWire

/// JoinGroup from a classic protocol member of a consumer group.
///
/// The coordinator assigns its partitions as for any other member. The response names no leader,
/// its generation is the member epoch, and SyncGroup returns the assignment.
extension GroupMachine {
    func joinConsumerGroup(
        _ group: ConsumerGroup, _ request: JoinGroupRequest, from client: GroupClient,
        _ caller: Caller, _ now: ClockReading
    ) {
        var response = JoinGroupResponse()
        do throws(GroupError) {
            response = try join(group.state, request, client, now)
        } catch {
            response.errorCode = error.code.rawValue
        }
        let waiter = ClassicMember.JoinWaiter(caller: caller, version: client.apiVersion)
        respondToJoin(waiter, response.memberID, response)
    }

    private func join(
        _ state: ConsumerGroupState, _ request: JoinGroupRequest, _ client: GroupClient,
        _ now: ClockReading
    ) throws(GroupError) -> JoinGroupResponse {
        guard migrationPolicy.allowsMixing else {
            throw GroupError(.inconsistentGroupProtocol, "Online group migration is disabled.")
        }
        let memberID = request.memberID.isEmpty ? newMemberID() : request.memberID
        try checkCapacity(of: state, for: memberID, request.groupInstanceID)
        let metadata = try checkedMetadata(of: request, in: state)
        if client.apiVersion >= 4, request.memberID.isEmpty, request.groupInstanceID == nil {
            return JoinGroupResponse(
                errorCode: KafkaError.memberIDRequired.rawValue, memberID: memberID)
        }
        guard let subscription = ClassicProtocolCoding.subscription(metadata) else {
            throw GroupError(.inconsistentGroupProtocol, "The member's subscription is malformed.")
        }
        var draft = ConsumerGroupDraft(state)
        // Downgrade to a classic group if this member replaces a static member that was the last
        // one to use the consumer protocol.
        let replaced = state.staticMember(request.groupInstanceID)
        let shouldDowngrade =
            replaced.map {
                !$0.usesClassicProtocol && self.shouldDowngrade(state, replacing: $0)
            } ?? false
        let before = try classicMember(memberID, request, in: &draft)
        var member = before
        member.instanceID = request.groupInstanceID ?? before.instanceID
        member.rackID = subscription.rackID.flatMap { $0.isEmpty ? nil : $0 } ?? before.rackID
        member.rebalanceTimeoutMs = request.rebalanceTimeoutMs
        member.details.topicNames = ConsumerMemberDetails.normalized(subscription.topics)
        member.details.topicRegex = ""
        member.clientID = client.clientID
        member.clientHost = client.host
        member.details.classic = .init(
            sessionTimeoutMs: request.sessionTimeoutMs,
            supportedProtocols: request.protocols.map {
                .init(name: $0.name, metadata: $0.metadata)
            })
        let change = try update(before, to: member, from: client, in: &draft, now: now)
        refreshMetadata(&draft, mustBump: change.mustBump || change.hasChanged)
        let isStale = draft.state.assignmentEpoch < draft.state.groupEpoch
        if !shouldDowngrade {
            updateTarget(&draft, intervals(of: state.groupID, ConsumerGroupDetails.self), now: now)
        }
        if !shouldDowngrade || !isStale {
            try reconcile(
                memberID, hasSubscriptionChanged: change.hasChanged,
                reported: PartitionsByTopic(
                    subscription.ownedPartitions.map { ($0.topic, $0.partitions) },
                    environment.metadata), in: &draft)
        }
        let joined = draft.state.members[memberID] ?? member
        if shouldDowngrade {
            downgrade(state, to: draft.state, without: [], isRebalancing: isStale, now: now)
        } else {
            commit(draft)
            setTimers(afterJoinOf: joined, in: state.groupID, request, now)
        }
        return JoinGroupResponse(
            generationID: joined.epoch, protocolType: "consumer",
            protocolName: request.protocols.first?.name, memberID: memberID)
    }

    private func checkedMetadata(
        of request: JoinGroupRequest, in state: ConsumerGroupState
    ) throws(GroupError) -> [UInt8] {
        let isSupported =
            request.protocolType == "consumer"
            && request.protocols.contains {
                state.details.classicProtocolVotes[$0.name, default: 0]
                    == state.details.classicMemberCount
            }
        guard isSupported, let first = request.protocols.first else {
            throw GroupError(
                .inconsistentGroupProtocol, "The group supports none of the member's protocols.")
        }
        return first.metadata
    }

    private func classicMember(
        _ memberID: String, _ request: JoinGroupRequest, in draft: inout ConsumerGroupDraft
    ) throws(GroupError) -> ConsumerGroupMember {
        guard let instanceID = request.groupInstanceID else {
            return draft.state.members[memberID] ?? ConsumerGroupMember(id: memberID)
        }
        guard request.memberID.isEmpty else {
            return try draft.state.member(memberID, instanceID: instanceID)
        }
        guard let owner = draft.state.staticMember(instanceID) else {
            return ConsumerGroupMember(id: memberID)
        }
        return draft.replace(owner, by: memberID)
    }

    private func shouldDowngrade(
        _ state: ConsumerGroupState, replacing member: ConsumerGroupMember
    ) -> Bool {
        state.members.values.allSatisfy {
            $0.id.hasSameBytes(as: member.id) || $0.usesClassicProtocol
        }
            && migrationPolicy.allowsDowngrade && state.members.count <= Int(settings.maxSize)
    }

    private func setTimers(
        afterJoinOf member: ConsumerGroupMember, in group: String, _ request: JoinGroupRequest,
        _ now: ClockReading
    ) {
        timers.cancel(GroupTimer(kind: .consumerJoin, group: group, member: member.id))
        timers.cancel(GroupTimer(kind: .memberRevocation, group: group, member: member.id))
        restartSession(of: member.id, in: group, timeoutMs: request.sessionTimeoutMs, now)
        timers.set(
            GroupTimer(kind: .consumerSync, group: group, member: member.id),
            at: now.monotonicMs + Int64(request.rebalanceTimeoutMs))
    }
}
