import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// The error returned for the next requests of an API.
struct GroupRefusal: Sendable, CustomTestStringConvertible {
    var key: APIKey
    var error: KafkaError
    var testDescription: String { "\(key.name) \(error.name)" }

    static func each(_ key: APIKey, _ errors: [KafkaError]) -> [GroupRefusal] {
        errors.map { GroupRefusal(key: key, error: $0) }
    }
}

private let coordination: [KafkaError] = [
    .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator,
]

/// Tests how a group member handles errors from its coordinator.
@Suite struct GroupErrorTests {
    private let cluster = ScriptedCluster()
    private let ids = [0, 1].map { TopicPartition(topic: "t", partition: $0) }

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0, 1])
    }

    private func member(
        _ groupProtocol: GroupProtocol = .classic, _ subscription: Subscription = .topics(["t"]),
        _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws -> ConsumerDriver {
        let driver = ConsumerDriver(cluster) {
            var group = GroupSettings(id: "g")
            group.groupProtocol = groupProtocol
            group.heartbeatInterval = .milliseconds(500)
            $0.group = group
            configure(&$0)
        }
        try driver.core.subscribe(subscription, now: driver.now)
        return driver
    }

    @Test(arguments: [KafkaError.unknownTopicOrPartition, .topicAuthorizationFailed])
    func aClassicMemberGetsATopicThatWasMissingOrDenied(error: KafkaError) throws {
        cluster.topics = [.init(errorCode: error.code, name: "t")]
        let driver = try member()
        try driver.run { driver.isStable }
        #expect(driver.core.assignment == [])
        let start = driver.now
        cluster.add("t", leaders: [0, 1])
        try driver.run { driver.core.assignment == ids }
        #expect(driver.core.assignment == ids && driver.now - start < .seconds(10))
        #expect(driver.core.takeError()?.kafkaError == (error.isRetriable ? nil : error))
    }

    /// Runs until the member has its full assignment and all scripted errors have been returned.
    private func settle(_ driver: ConsumerDriver) throws {
        try driver.run {
            cluster.hasRefused && driver.isStable
                && driver.core.group?.member.isHeartbeatInFlight == false
                && driver.core.assignment == ids
                && ids.allSatisfy { id in
                    guard case .fetching = driver.core.partitions[id]?.state else { return false }
                    return true
                }
        }
        #expect(driver.core.assignment == ids && driver.isStable)
        #expect(cluster.hasRefused)
        #expect(driver.core.takeError() == nil)
    }

    /// Expects that the membership has ended and that no further requests go to the coordinator.
    private func expectEnd(_ driver: ConsumerDriver) throws {
        #expect(driver.core.assignment == [] && driver.hasFailed)
        let asked = cluster.calls.count { $0.key != .fetch }
        try driver.run(for: .seconds(5)) { false }
        #expect(cluster.calls.count { $0.key != .fetch } == asked)
        #expect(driver.core.takeError() == nil && driver.core.terminalError?.isFatal == true)
    }

    // MARK: Classic protocol

    @Test func classicMemberKeepsItsSessionDuringALongRevocation() throws {
        let driver = try member()
        try settle(driver)
        driver.react = { _, _, _ in }
        cluster.securityFailures[.heartbeat] = Array(repeating: .rebalanceInProgress, count: 999)
        try driver.run { driver.core.group?.revocation != nil }
        let before = cluster.calls.count { $0.key == .heartbeat }
        try driver.run(for: .seconds(10)) { false }
        #expect(cluster.calls.count { $0.key == .heartbeat } - before >= 10)
        #expect(driver.core.assignment == ids)
    }

    @Test(
        arguments: GroupRefusal.each(.findCoordinator, [.coordinatorNotAvailable])
            + GroupRefusal.each(
                .joinGroup,
                coordination + [.unknownMemberID, .illegalGeneration, .rebalanceInProgress])
            + GroupRefusal.each(
                .syncGroup,
                coordination + [.unknownMemberID, .illegalGeneration, .rebalanceInProgress])
            + GroupRefusal.each(
                .heartbeat,
                coordination + [.unknownMemberID, .illegalGeneration, .rebalanceInProgress])
            + GroupRefusal.each(
                .offsetFetch,
                coordination + [.unstableOffsetCommit, .unknownMemberID, .staleMemberEpoch]))
    func classicMemberRecoversFromRetriableErrors(refusal: GroupRefusal) throws {
        cluster.securityFailures[refusal.key] = [refusal.error, refusal.error]
        let driver = try member()
        try settle(driver)
    }

    @Test(
        arguments: GroupRefusal.each(.findCoordinator, [.invalidGroupID])
            + GroupRefusal.each(
                .joinGroup,
                [
                    .inconsistentGroupProtocol, .invalidSessionTimeout, .groupMaxSizeReached,
                    .invalidGroupID,
                ]))
    func classicMemberFailsOnFatalErrors(refusal: GroupRefusal) throws {
        cluster.securityFailures[refusal.key] = Array(repeating: refusal.error, count: 99)
        let driver = try member()
        #expect(try driver.error().kafkaError == refusal.error)
        try expectEnd(driver)
    }

    @Test(
        arguments: [
            APIKey.findCoordinator, .joinGroup, .syncGroup, .heartbeat, .offsetFetch, .listOffsets,
            .consumerGroupHeartbeat,
        ], [KafkaError.groupAuthorizationFailed, .topicAuthorizationFailed])
    func reportsAndRetriesDenials(key: APIKey, error: KafkaError) throws {
        cluster.securityFailures[key] = Array(repeating: error, count: 3)
        let driver = try member(key == .consumerGroupHeartbeat ? .consumer : .classic)
        let start = driver.now
        #expect(try driver.error().kafkaError == error)
        try driver.run {
            while let next = driver.core.takeError() { #expect(!next.isFatal) }
            return cluster.hasRefused && driver.now - start > .seconds(8)
        }
        try settle(driver)
    }

    /// Of two members with the same instance id, the earlier one is fenced (KIP-345).
    @Test(arguments: [APIKey.joinGroup, .syncGroup, .heartbeat])
    func duplicateInstanceIDFencesClassicMember(key: APIKey) throws {
        cluster.securityFailures[key] = [.fencedInstanceID]
        let driver = try member { $0.group?.instanceID = "i" }
        #expect(
            try driver.error() == .fenced("group.instance.id is used by another member"))
        try expectEnd(driver)
    }

    @Test(arguments: [APIKey.joinGroup, .syncGroup, .heartbeat, .offsetFetch])
    func reportsRequestsUnsupportedByCoordinator(key: APIKey) throws {
        cluster.off(key)
        let driver = try member()
        #expect(try driver.error() == .unsupportedRequest(key, broker: "broker 0"))
        try expectEnd(driver)
    }

    @Test func leavesWithoutLeaveGroupSupport() throws {
        cluster.off(.leaveGroup)
        let driver = try member()
        try settle(driver)
        driver.core.leave(now: driver.now)
        try driver.run { driver.core.hasLeft && driver.core.assignment.isEmpty }
        #expect(driver.isAway && cluster.count(.leaveGroup) == 0)
    }

    // MARK: Invalid responses

    @Test func reportsUnofferedAssignor() throws {
        cluster.on(JoinGroupRequest.self) { _, _ in
            JoinGroupResponse(generationID: 1, protocolName: "guess", leader: "me", memberID: "me")
        }
        let driver = try member()
        #expect(
            try driver.error()
                == .malformedResponse(
                    "the JoinGroup response selected the protocol 'guess', which this member "
                        + "did not offer"))
        try expectEnd(driver)
    }

    @Test(arguments: [APIKey.joinGroup, .syncGroup])
    func reportsMalformedMemberMetadata(key: APIKey) throws {
        if key == .joinGroup {
            cluster.on(JoinGroupRequest.self) { _, _ in
                JoinGroupResponse(
                    generationID: 1, protocolName: "range", leader: "me", memberID: "me",
                    members: [.init(memberID: "other", metadata: [0])])
            }
        } else {
            cluster.on(SyncGroupRequest.self) { _, _ in
                SyncGroupResponse(assignment: [0, 1, 0x7F, 0xFF, 0xFF, 0xFF])
            }
        }
        let driver = try member()
        guard case .malformedResponse(let reason) = try driver.error() else {
            Issue.record("unexpected error")
            return
        }
        #expect(reason.contains(key == .joinGroup ? "member's subscription" : "the assignment"))
        try expectEnd(driver)
    }

    @Test func reportsResponseWithoutCoordinator() throws {
        cluster.on(FindCoordinatorRequest.self) { _, _ in FindCoordinatorResponse() }
        let driver = try member()
        #expect(
            try driver.error()
                == .malformedResponse("the FindCoordinator response contains no coordinator"))
        try expectEnd(driver)
    }

    @Test func rediscoversCoordinatorWithoutAddress() throws {
        var asked = 0
        cluster.on(FindCoordinatorRequest.self) { _, _ in
            asked += 1
            return FindCoordinatorResponse(coordinators: [
                .init(key: "g", nodeID: 0, host: "b0", port: asked == 1 ? 70_000 : 9092)
            ])
        }
        let driver = try member()
        try settle(driver)
        #expect(asked == 2)
    }

    @Test func reportsResponseWithoutGroup() throws {
        cluster.on(OffsetFetchRequest.self) { _, _ in OffsetFetchResponse() }
        let driver = try member()
        #expect(
            try driver.error() == .malformedResponse("the OffsetFetch response contains no group"))
        try expectEnd(driver)
    }

    // MARK: Subscriptions

    /// The group leader does not wait for nonexistent topics that other members subscribe to.
    @Test func leaderWithPatternDoesNotWaitForOtherMembersTopics() throws {
        cluster.on(JoinGroupRequest.self) { request, _ in
            let other = MemberSubscription(memberID: "other", instanceID: nil, topics: ["gone"])
            return JoinGroupResponse(
                generationID: 1, protocolName: "range", leader: "me", memberID: "me",
                members: [
                    .init(memberID: "me", metadata: request.protocols[0].metadata),
                    .init(memberID: "other", metadata: try other.encoded(for: .range)),
                ])
        }
        let driver = try member(.classic, .pattern("t.*") { $0.hasPrefix("t") })
        try settle(driver)
    }

    /// The group leader needs metadata for topics that only other members subscribe to.
    @Test func leaderWaitsForMetadataOfOtherMembersTopics() throws {
        var share: [UInt8] = []
        cluster.on(JoinGroupRequest.self) { [unowned cluster = self.cluster] request, _ in
            cluster.add("u", leaders: [0], id: KafkaUUID(high: 2, low: 2))
            let other = MemberSubscription(memberID: "other", instanceID: nil, topics: ["u"])
            return JoinGroupResponse(
                generationID: 1, protocolName: "range", leader: "me", memberID: "me",
                members: [
                    .init(memberID: "me", metadata: request.protocols[0].metadata),
                    .init(memberID: "other", metadata: try other.encoded(for: .range)),
                ])
        }
        cluster.on(SyncGroupRequest.self) { request, _ in
            share = request.assignments.first { $0.memberID == "other" }?.assignment ?? []
            return SyncGroupResponse(
                assignment: request.assignments.first { $0.memberID == "me" }?.assignment ?? [])
        }
        let driver = try member()
        try settle(driver)
        let others = try MemberAssignment.decoded(share)
        #expect(others == [TopicPartition(topic: "u", partition: 0)])
    }

    @Test func reportsUnencodableTopicName() throws {
        let name = String(repeating: "x", count: Int(Int16.max) + 1)
        let driver = try member(.classic, .topics([name]))
        guard case .invalidState(let reason) = try driver.error() else {
            Issue.record("unexpected error")
            return
        }
        #expect(reason.hasPrefix("cannot encode the subscription"))
        try expectEnd(driver)
    }

    // MARK: Consumer protocol (KIP-848)

    @Test(
        arguments: GroupRefusal.each(
            .consumerGroupHeartbeat,
            coordination + [.fencedMemberEpoch, .unknownMemberID])
            + GroupRefusal.each(.offsetFetch, [.unknownMemberID, .staleMemberEpoch]))
    func memberRecoversFromRetriableErrors(refusal: GroupRefusal) throws {
        cluster.securityFailures[refusal.key] = [refusal.error, refusal.error]
        let driver = try member(.consumer)
        try settle(driver)
    }

    @Test(arguments: [
        KafkaError.unsupportedAssignor, .groupMaxSizeReached,
        .invalidRegularExpression, .unsupportedVersion,
    ])
    func memberFailsOnFatalErrors(error: KafkaError) throws {
        cluster.securityFailures[.consumerGroupHeartbeat] = [error]
        let driver = try member(.consumer)
        #expect(try driver.error().kafkaError == error)
        try expectEnd(driver)
    }

    /// The topic was deleted before the member learned its name.
    @Test func acknowledgesTheRevocationOfAPartitionThatItNeverHad() throws {
        var owned: [Bool] = []
        cluster.on(ConsumerGroupHeartbeatRequest.self) { request, _ in
            owned.append(request.topicPartitions != nil)
            let unknown = ConsumerGroupHeartbeatResponse.TopicPartitions(
                topicID: KafkaUUID(high: 9, low: 9), partitions: [0])
            return ConsumerGroupHeartbeatResponse(
                memberID: request.memberID, memberEpoch: 1, heartbeatIntervalMs: 1_000,
                assignment: .init(topicPartitions: owned.count < 4 ? [unknown] : []))
        }
        let driver = try member(.consumer)
        try driver.run { owned.count == 6 }
        #expect(owned.suffix(3) == [false, true, false])
    }

    @Test func duplicateInstanceIDFencesMember() throws {
        cluster.securityFailures[.consumerGroupHeartbeat] = [.fencedInstanceID]
        let driver = try member(.consumer) { $0.group?.instanceID = "i" }
        #expect(
            try driver.error() == .fenced("group.instance.id is used by another member"))
        try expectEnd(driver)
    }

    /// The existing member keeps the instance id (KIP-848). If it has crashed, it is eventually
    /// evicted.
    @Test func reportsUnreleasedInstanceIDAndRetries() throws {
        cluster.securityFailures[.consumerGroupHeartbeat] = [
            .unreleasedInstanceID, .unreleasedInstanceID,
        ]
        let driver = try member(.consumer) { $0.group?.instanceID = "i" }
        let error = try driver.error(within: .seconds(1))
        #expect(error.kafkaError == .unreleasedInstanceID && "\(error)".contains("id i;"))
        #expect(!error.isFatal)
        try driver.run { driver.core.takeError() != nil }
        try settle(driver)
    }

    @Test func reportsCoordinatorWithoutConsumerProtocol() throws {
        cluster.off(.consumerGroupHeartbeat)
        let driver = try member(.consumer)
        #expect(
            try driver.error() == .unsupportedRequest(.consumerGroupHeartbeat, broker: "broker 0"))
        try expectEnd(driver)
    }

    @Test func reportsCoordinatorWithoutPatternSupport() throws {
        cluster.limits[.consumerGroupHeartbeat] = 0
        let driver = try member(.consumer, .pattern("t.*") { $0.hasPrefix("t") })
        #expect(
            try driver.error()
                == .invalidState(
                    "the group coordinator does not support pattern subscriptions; "
                        + "subscribe to topic names"))
        try expectEnd(driver)
    }

    /// A topic may be assigned before the member's metadata has it.
    @Test func acceptsNewTopicOnceMetadataArrives() throws {
        let fresh = KafkaUUID(high: 2, low: 2)
        cluster.on(ConsumerGroupHeartbeatRequest.self) { request, _ in
            ConsumerGroupHeartbeatResponse(
                memberID: request.memberID, memberEpoch: 1, heartbeatIntervalMs: 500,
                assignment: .init(topicPartitions: [
                    .init(topicID: KafkaUUID(high: 1, low: 1), partitions: [0]),
                    .init(topicID: fresh, partitions: [0]),
                ]))
        }
        let driver = try member(.consumer, .topics(["t", "u"]))
        try driver.run { driver.core.assignment == [ids[0]] }
        #expect(driver.core.assignment == [ids[0]])
        let asked = cluster.count(.metadata)
        try driver.run { cluster.count(.metadata) > asked }
        cluster.add("u", leaders: [1], id: fresh)
        try driver.run { driver.core.assignment.count == 2 }
        #expect(driver.core.assignment == [ids[0], TopicPartition(topic: "u", partition: 0)])
    }

    @Test func leavesCoordinatorThatDroppedTheProtocol() throws {
        let driver = try member(.consumer)
        try settle(driver)
        cluster.off(.consumerGroupHeartbeat)
        driver.drop(0)
        driver.core.leave(now: driver.now)
        try driver.run { driver.core.hasLeft && driver.core.assignment.isEmpty }
        #expect(driver.isAway && driver.core.takeError() == nil)
    }
}
