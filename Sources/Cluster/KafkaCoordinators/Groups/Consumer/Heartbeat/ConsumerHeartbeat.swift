public import KafkaProtocol
import KafkaWire

/// ConsumerGroupHeartbeat (KIP-848), with which members join, stay in and leave a group.
extension GroupMachine {
    /// Handles a member's heartbeat.
    public func consumerHeartbeat(
        _ request: ConsumerGroupHeartbeatRequest, from client: GroupClient, _ caller: Caller,
        _ now: ClockReading
    ) {
        respond(to: caller) { () throws(GroupError) -> ConsumerGroupHeartbeatResponse in
            try check(request, client.apiVersion)
            guard request.isLeaving else { return try heartbeat(request, from: client, now: now) }
            try leave(request, now: now)
            return .init(memberID: request.memberID, memberEpoch: request.memberEpoch)
        }
    }

    private func heartbeat(
        _ request: ConsumerGroupHeartbeatRequest, from client: GroupClient, now: ClockReading
    ) throws(GroupError) -> ConsumerGroupHeartbeatResponse {
        var draft = try draft(for: request)
        var request = request
        if request.memberID.isEmpty { request.memberID = newMemberID() }
        try checkCapacity(of: draft.state, for: request.memberID, request.instanceID)
        let before = try member(for: request, in: &draft)
        let assignor = preferredAssignor(of: draft.state)
        let change = try update(before, request, from: client, in: &draft, now: now)
        let hasAssignorChanged = assignor != preferredAssignor(of: draft.state)
        refreshMetadata(&draft, mustBump: change.mustBump || hasAssignorChanged)
        let intervals = intervals(of: request.groupID, ConsumerGroupDetails.self)
        updateTarget(&draft, intervals, now: now)
        try reconcile(
            before.id, hasSubscriptionChanged: change.hasChanged,
            reported: request.topicPartitions.map(PartitionsByTopic.init), in: &draft)
        let after = draft.state.members[before.id] ?? before
        commitWithUpgrade(draft, now)
        setTimers(of: after, changedFrom: before, in: request.groupID, intervals, now: now)
        var response = ConsumerGroupHeartbeatResponse(
            memberID: after.id, memberEpoch: after.epoch,
            heartbeatIntervalMs: intervals.heartbeatIntervalMs)
        if request.isJoining || request.isFull || before.assigned != after.assigned {
            response.assignment = .init(after.assigned)
        }
        return response
    }

    // MARK: Checks

    private func check(
        _ request: ConsumerGroupHeartbeatRequest, _ version: Int16
    ) throws(GroupError) {
        func invalid(_ message: String) -> GroupError { GroupError(.invalidRequest, message) }
        // From version 1, members generate their own ids (KIP-1082).
        if version >= 1 || request.memberEpoch > 0
            || request.memberEpoch == MemberEpoch.leaving
        {
            if isBlank(request.memberID) { throw invalid("MemberId can't be empty.") }
        }
        if isBlank(request.groupID) { throw invalid("GroupId can't be empty.") }
        if let id = request.instanceID, isBlank(id) { throw invalid("InstanceId can't be empty.") }
        if let rack = request.rackID, isBlank(rack) { throw invalid("RackId can't be empty.") }
        switch request.memberEpoch {
        case MemberEpoch.joining:
            if request.rebalanceTimeoutMs == -1 {
                throw invalid("RebalanceTimeoutMs must be provided in first request.")
            }
            guard let owned = request.topicPartitions, owned.isEmpty else {
                throw invalid("TopicPartitions must be empty when (re-)joining.")
            }
            if request.subscribedTopicNames == nil && request.subscribedTopicRegex == nil {
                throw invalid(
                    "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
                        + "(re-)joining.")
            }
        case MemberEpoch.leavingStatic:
            if request.instanceID == nil { throw invalid("InstanceId can't be null.") }
        case ..<MemberEpoch.leavingStatic: throw invalid("MemberEpoch is invalid.")
        default: break
        }
        let names = consumerAssignors.map(\.rawValue)
        if let name = request.serverAssignor, !names.contains(name) {
            throw GroupError(
                .unsupportedAssignor,
                "ServerAssignor \(name) is not supported. Supported assignors: "
                    + "\(names.joined(separator: ", ")).")
        }
    }

    private func isBlank(_ text: String) -> Bool { text.allSatisfy { $0.isWhitespace } }

    // MARK: Settings

    /// The assignors that members may request, the default first.
    var consumerAssignors: [PartitionAssignor] {
        settings.consumerAssignors.compactMap(PartitionAssignor.init(configured:))
    }

    /// Returns the assignor that the group's members prefer, or the default.
    func preferredAssignor(of state: ConsumerGroupState) -> PartitionAssignor {
        state.details.preferredAssignor.flatMap(PartitionAssignor.init(rawValue:))
            ?? consumerAssignors.first ?? .uniform
    }

    func newMemberID() -> String {
        var generator = random
        defer { random = generator }
        return KafkaUUID.random(using: &generator).description
    }
}

extension PartitionAssignor {
    /// Creates an assignor from its name or from Kafka's class name.
    init?(configured name: String) {
        switch name {
        case "uniform", "org.apache.kafka.coordinator.group.assignor.UniformAssignor":
            self = .uniform
        case "range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor": self = .range
        default: return nil
        }
    }
}

extension ConsumerGroupHeartbeatResponse: GroupHeartbeatResponse {}

extension ConsumerGroupHeartbeatRequest: GroupHeartbeatRequest {
    typealias Details = ConsumerGroupDetails

    func ownsOnly(_ assigned: EpochsByTopic) -> Bool {
        topicPartitions?.allSatisfy { topic in
            topic.partitions.allSatisfy { assigned[topic.topicID]?[$0] != nil }
        } ?? false
    }

    /// Whether the heartbeat includes the rebalance timeout, subscription and owned partitions. A
    /// member sends all of them when a response may have been lost.
    var isFull: Bool {
        rebalanceTimeoutMs != -1 && topicPartitions != nil
            && (subscribedTopicNames != nil || subscribedTopicRegex != nil)
    }
}

extension PartitionsByTopic {
    init(_ topics: [ConsumerGroupHeartbeatRequest.TopicPartitions]) {
        self.init(topics.map { ($0.topicID, $0.partitions) }, uniquingKeysWith: +)
        self = filter { !$0.value.isEmpty }
    }
}

extension ConsumerGroupHeartbeatResponse.Assignment {
    init(_ assigned: EpochsByTopic) {
        self.init(
            topicPartitions: assigned.sorted { $0.key < $1.key }.map {
                .init(topicID: $0.key, partitions: $0.value.keys.sorted())
            })
    }
}
