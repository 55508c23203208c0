import ClientCore
import KafkaProtocol
import KafkaWire
import Testing

/// Tests the consumer's group membership state machine when other kinds of members use it.
@Suite struct GroupMemberTests {
    private let cluster = ScriptedCluster()

    /// The requests that the coordinator has received.
    private final class Received {
        var joins: [JoinGroupRequest] = []
        var syncs: [SyncGroupRequest] = []
        var heartbeats: [StreamsGroupHeartbeatRequest] = []
        var commits: [OffsetCommitRequest] = []
    }
    private let received = Received()

    init() {
        serveConnect()
        serveStreams()
    }

    private func serveConnect() {
        cluster.on(JoinGroupRequest.self) {
            [unowned cluster = self.cluster, received] request, _ in
            received.joins.append(request)
            let code = cluster.refusal(.joinGroup)
            guard code == 0 else { return JoinGroupResponse(errorCode: code, memberID: "me") }
            return JoinGroupResponse(
                generationID: Int32(received.joins.count), protocolName: "sessioned",
                leader: "me", memberID: "me",
                members: [
                    .init(memberID: "me", metadata: request.protocols[1].metadata),
                    .init(memberID: "other", metadata: [9]),
                ])
        }
        cluster.on(SyncGroupRequest.self) {
            [unowned cluster = self.cluster, received] request, _ in
            received.syncs.append(request)
            return SyncGroupResponse(
                errorCode: cluster.refusal(.syncGroup),
                assignment: request.assignments.first { $0.memberID == "me" }?.assignment ?? [])
        }
        cluster.on(HeartbeatRequest.self) { [unowned cluster = self.cluster] _, _ in
            HeartbeatResponse(errorCode: cluster.refusal(.heartbeat))
        }
        cluster.on(LeaveGroupRequest.self) { _, _ in LeaveGroupResponse() }
    }

    private func serveStreams() {
        cluster.on(StreamsGroupHeartbeatRequest.self) {
            [unowned cluster = self.cluster, received] request, _ in
            received.heartbeats.append(request)
            return StreamsGroupHeartbeatResponse(
                errorCode: cluster.refusal(.streamsGroupHeartbeat), memberID: request.memberID,
                memberEpoch: max(request.memberEpoch, 3), heartbeatIntervalMs: 100,
                activeTasks: [.init(subtopologyID: "0", partitions: [1])])
        }
        cluster.on(OffsetCommitRequest.self) {
            [unowned cluster = self.cluster, received] request, _ in
            received.commits.append(request)
            let code = cluster.refusal(.offsetCommit)
            return OffsetCommitResponse(topics: [
                .init(name: "t", partitions: [.init(partitionIndex: 1, errorCode: code)])
            ])
        }
        cluster.on(OffsetFetchRequest.self) { request, _ in
            let isMember = request.groups.first?.memberEpoch == 3
            return OffsetFetchResponse(groups: [
                .init(
                    groupID: "workers",
                    topics: [
                        .init(
                            name: "t",
                            partitions: [
                                .init(partitionIndex: 1, committedOffset: isMember ? 5 : -1)
                            ])
                    ])
            ])
        }
    }

    private func driver(
        _ kind: GroupWorkers.Kind, count: Int = 1
    ) -> ScriptedDriver<GroupWorkers> {
        ScriptedDriver(
            cluster, GroupWorkers(kind, count: count, bootstrap: ScriptedCluster.bootstrap))
    }

    // MARK: Connect workers

    @Test func connectWorkersExchangeMetadata() throws {
        cluster.securityFailures[.joinGroup] = [.memberIDRequired]
        let driver = driver(.connect)
        try driver.run { driver.core.members[0].isStable }
        #expect(received.joins.map(\.memberID) == ["", "me"])
        let join = try #require(received.joins.last)
        #expect(join.protocolType == "connect" && join.groupID == "workers")
        #expect(join.protocols.map(\.name) == ["compatible", "sessioned"])
        #expect(driver.core.work[0].peers.map(\.metadata) == [[2], [9]])
        let sync = try #require(received.syncs.last)
        #expect(sync.protocolType == "connect" && sync.protocolName == "sessioned")
        #expect(sync.assignments.map(\.assignment) == [[2, 2], [9, 9]])
        #expect(driver.core.work[0].assignment == [2, 2])
    }

    @Test func workerFollowsRebalances() throws {
        let driver = driver(.connect)
        try driver.run { driver.core.members[0].isStable }
        cluster.securityFailures[.heartbeat] = [.rebalanceInProgress]
        try driver.run { received.joins.count == 2 && driver.core.members[0].isStable }
        #expect(driver.core.members[0].epoch == 2 && driver.core.work[0].evictions == 0)
        cluster.securityFailures[.heartbeat] = [.unknownMemberID]
        try driver.run { received.joins.count == 3 && driver.core.members[0].isStable }
        #expect(driver.core.work[0].evictions == 1 && received.joins.last?.memberID == "")
        cluster.securityFailures[.heartbeat] = [.notCoordinator, .coordinatorLoadInProgress]
        let found = cluster.count(.findCoordinator)
        try driver.run {
            cluster.hasRefused && !driver.core.members[0].isHeartbeatInFlight
        }
        #expect(driver.core.members[0].isStable)
        #expect(cluster.count(.findCoordinator) == found + 1)
        driver.core.isLeaving = true
        try driver.run { driver.core.members[0].hasEnded }
        #expect(cluster.count(.leaveGroup) == 1)
    }

    /// Otherwise the other members would wait for it until its session expired.
    @Test func workerLeavesWhileJoining() throws {
        cluster.on(JoinGroupRequest.self) { request, _ in
            // The join stays pending while the group waits for other members.
            guard request.memberID.isEmpty else { return nil }
            return JoinGroupResponse(errorCode: KafkaError.memberIDRequired.code, memberID: "me")
        }
        var left: [LeaveGroupRequest] = []
        cluster.on(LeaveGroupRequest.self) { request, _ in
            left.append(request)
            return LeaveGroupResponse()
        }
        let driver = driver(.connect)
        try driver.run { cluster.count(.joinGroup) == 2 }
        driver.core.isLeaving = true
        try driver.run(for: .seconds(1)) { driver.core.members[0].hasEnded }
        #expect(driver.core.members[0].hasEnded)
        #expect(left.flatMap(\.members).map(\.memberID) == ["me"])
    }

    @Test func streamsMemberLeavesWhileJoining() throws {
        let driver = driver(.streams)
        try driver.run { driver.core.members[0].isHeartbeatInFlight }
        driver.core.isLeaving = true
        try driver.run { driver.core.members[0].hasEnded }
        #expect(received.heartbeats.map(\.memberEpoch) == [0, -1])
    }

    @Test func nonRetriableErrorEndsMembership() throws {
        cluster.securityFailures[.syncGroup] = [.groupAuthorizationFailed]
        let driver = driver(.connect)
        try driver.run { driver.core.work[0].failure != nil }
        #expect(driver.core.work[0].failure?.kafkaError == .groupAuthorizationFailed)
    }

    // MARK: Kafka Streams members

    @Test func streamsMemberReceivesTasks() throws {
        let driver = driver(.streams)
        try driver.run { received.heartbeats.count == 3 }
        let first = received.heartbeats[0]
        let second = received.heartbeats[1]
        #expect(first.memberEpoch == 0 && first.rebalanceTimeoutMs == 9_000)
        #expect(first.topology?.epoch == 7 && first.activeTasks == [])
        #expect(second.memberEpoch == 3 && second.rebalanceTimeoutMs == -1)
        #expect(second.topology == nil && second.activeTasks == nil)
        #expect(first.memberID == second.memberID && !first.memberID.isEmpty)
        #expect(driver.core.work[0].tasks == [1])
        cluster.securityFailures[.streamsGroupHeartbeat] = [.fencedMemberEpoch]
        try driver.run { cluster.hasRefused && driver.core.members[0].isStable }
        #expect(driver.core.work[0].evictions == 1)
        #expect(received.heartbeats.last?.memberEpoch == 0)
        driver.core.isLeaving = true
        try driver.run { driver.core.members[0].hasEnded }
        #expect(received.heartbeats.last?.memberEpoch == -1)
    }

    /// Kafka rejects a topology from a member that has joined, and tasks from one that has not.
    @Test func streamsMemberResendsTasksAfterFailure() throws {
        let driver = driver(.streams)
        try driver.run { driver.core.members[0].isStable }
        cluster.securityFailures[.streamsGroupHeartbeat] = [.coordinatorLoadInProgress]
        try driver.run { driver.core.members[0].mustRejoin }
        try driver.run { !driver.core.members[0].sendsEverything }
        try driver.run { !driver.core.members[0].isHeartbeatInFlight }
        let last = try #require(received.heartbeats.last)
        #expect(last.memberEpoch == 3 && last.topology == nil)
        #expect(last.activeTasks?.map(\.partitions) == [[1]])
    }

    @Test func membersShareConnections() throws {
        let driver = driver(.streams, count: 8)
        try driver.run { driver.core.members.allSatisfy(\.isStable) }
        #expect(Set(received.heartbeats.map(\.memberID)).count == 8)
        let one = self.driver(.streams)
        try one.run { one.core.members[0].isStable }
        let connections = one.core.takeStatistics(now: one.now, timestamp: 0).connections
        #expect(
            driver.core.takeStatistics(now: driver.now, timestamp: 0).connections == connections)
    }

    @Test func streamsMemberCommitsWithItsIdentity() throws {
        let driver = driver(.streams)
        try driver.run { driver.core.members[0].isStable }
        let id = TopicPartition(topic: "t", partition: 1)
        cluster.securityFailures[.offsetCommit] = [.staleMemberEpoch]
        let deadline = driver.now + .seconds(10)
        driver.core.members[0].commit(
            [id: CommittedOffset(Offset(5))], waiter: nil, deadline: deadline)
        driver.core.members[0].fetchOffsets(of: [id], waiter: nil, deadline: deadline)
        try driver.run {
            driver.core.work[0].commits.count == 1 && !driver.core.work[0].offsets.isEmpty
        }
        #expect(driver.core.work[0].commits == [nil] && received.commits.count == 2)
        #expect(received.commits.map(\.generationIDOrMemberEpoch) == [3, 3])
        #expect(Set(received.commits.map(\.memberID)) == [driver.core.members[0].memberID])
        #expect(driver.core.work[0].offsets[id]?.offset == Offset(5))
    }
}
