import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests that the assignment is kept when a static group leader rejoins (KIP-814).
@Suite struct ReturningLeaderTests {
    private let cluster = ScriptedCluster()
    private let first = TopicPartition(topic: "t", partition: 0)

    init() throws {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0])
        cluster.on(JoinGroupRequest.self) { [unowned cluster = self.cluster] request, _ in
            let joins = cluster.count(.joinGroup)
            return JoinGroupResponse(
                generationID: Int32(joins), protocolName: request.protocols[0].name, leader: "me",
                skipAssignment: joins == 1, memberID: "me",
                members: [.init(memberID: "me", metadata: request.protocols[0].metadata)])
        }
        let stored = try MemberAssignment.encoded([first])
        cluster.on(SyncGroupRequest.self) { request, _ in
            SyncGroupResponse(assignment: request.assignments.first?.assignment ?? stored)
        }
    }

    @Test func keepsAssignmentAndWatchesTopics() throws {
        let driver = ConsumerDriver(cluster) {
            $0.group = GroupSettings(id: "g")
            $0.group?.instanceID = "i"
            $0.network.metadataMaxAge = .seconds(2)
        }
        try driver.core.subscribe(.topics(["t"]), now: driver.now)
        try driver.run { driver.isStable }
        #expect(driver.core.assignment == [first])
        cluster.add("t", leaders: [0, 0])
        try driver.run { driver.core.assignment.count == 2 }
        #expect(driver.core.assignment.count == 2 && cluster.count(.joinGroup) == 2)
    }
}
