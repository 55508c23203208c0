import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// A sole controller, and connections that act as its unfenced brokers, with ids from 10 on.
private final class ScriptedBrokers {
    let node: TestNode
    let ids: Range<Int32>
    private(set) var clients: [Int32: TestClient] = [:]
    /// The number of metadata log flushes that registering and unfencing the brokers took.
    private(set) var flushes = 0

    init(count: Int32) throws {
        node = try TestNode { $0.isBroker = false }
        ids = 10..<10 + count
        node.fileSystem.fail(.init(after: 1 << 20, operation: "sync", suffix: ".log"))
        let before = try #require(node.fileSystem.callsToFailure)
        node.holdsControllerJobs = true
        for id in ids {
            clients[id] = node.connect(listener: "CONTROLLER", serves: .controller)
            try clients[id]?.send(BrokerRegistrationRequest(broker: id, of: node), version: 4)
        }
        node.runControllerJobs()
        for id in ids { try clients[id]?.send(heartbeat(id), version: 1) }
        node.runControllerJobs()
        node.holdsControllerJobs = false
        for client in clients.values { while node.takeAnswer(client.id) != nil {} }
        flushes = before - (try #require(node.fileSystem.callsToFailure))
    }

    var fenced: [Int32] { ids.filter { node.view.image.brokers[$0]?.isFenced != false } }

    func heartbeat(_ id: Int32) -> BrokerHeartbeatRequest {
        BrokerHeartbeatRequest(
            brokerID: id, brokerEpoch: node.view.image.brokers[id]?.epoch ?? -1,
            currentMetadataOffset: node.controller.committedEnd.rawValue - 1)
    }

    /// Sends a heartbeat of each broker, which must get a response immediately.
    func sendHeartbeats(_ brokers: some Sequence<Int32>) throws {
        for id in brokers { try #require(try clients[id]?.call(heartbeat(id)).isFenced == false) }
    }

    func createTopic(on replicas: [Int32]) throws {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: replicas)])
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        try #require(try client.call(CreateTopicsRequest(topics: [topic])).topics[0].errorCode == 0)
    }

    var partition: PartitionImage? { node.view.image.topics["t"]?[0] }
}

/// Tests the active controller's handling of heartbeats and fencing under load (ADR 49).
@Suite struct BrokerLivenessTests {
    @Test func thousandBrokersCostFewFlushesAndPasses() throws {
        let brokers = try ScriptedBrokers(count: 1000)
        let node = brokers.node
        #expect(brokers.fenced.isEmpty && brokers.flushes == 2)
        try brokers.createTopic(on: [10, 11, 500])
        // Routine heartbeats need no controller thread.
        node.run(ms: 2000)
        node.holdsControllerJobs = true
        try brokers.sendHeartbeats(brokers.ids)
        #expect(node.controllerJobs.isEmpty)
        for id in Int32(10)..<110 { brokers.clients[id]?.disconnect() }
        let probes = node.takePeerRequests()
        try #require(probes.count == 100)
        // The first death is acted on immediately, and the suspect 11 is not elected.
        let commits = node.controller.report().quorum.commits.count
        node.respondAsPeer(probes[0], .failed(.refused("down")))
        node.runTimers()
        #expect(brokers.fenced == [10] && brokers.partition?.leader == 500)
        for probe in probes.dropFirst() {
            node.respondAsPeer(probe, .failed(.refused("down")))
            node.advance(ms: 1)
        }
        node.advance(ms: 1)
        #expect(brokers.fenced == Array(10..<110) && brokers.partition?.leaderEpoch == 1)
        #expect(node.controller.report().quorum.commits.count == commits + 2)
    }

    @Test func suspectIsElectedIfNoOtherReplicaIsInSync() throws {
        let brokers = try ScriptedBrokers(count: 2)
        try brokers.createTopic(on: [10, 11])
        for id in brokers.ids { brokers.clients[id]?.disconnect() }
        let probe = try #require(brokers.node.takePeerRequests().first)
        brokers.node.respondAsPeer(probe, .failed(.refused("down")))
        brokers.node.runTimers()
        #expect(brokers.partition?.leader == 11)
    }

    @Test func queuedHeartbeatRenewsSession() throws {
        let brokers = try ScriptedBrokers(count: 2)
        brokers.node.run(ms: 8000)
        brokers.node.holdsControllerJobs = true
        var request = brokers.heartbeat(10)
        request.offlineLogDirs = [KafkaUUID(high: 5, low: 5)]
        try brokers.clients[10]?.send(request, version: 1)
        brokers.node.run(ms: 1000)
        #expect(brokers.node.controllerJobs.count == 1 && brokers.fenced == [11])
    }

    /// In a stall, heartbeats wait in sockets. Afterwards either thread may run first.
    @Test(arguments: [false, true])
    func controllerStallDoesNotCountTowardSessions(controllerRunsFirst: Bool) throws {
        let brokers = try ScriptedBrokers(count: 2)
        brokers.node.run(ms: 1000, step: 250)
        brokers.node.clock.advance(ms: 20_000)
        if controllerRunsFirst { brokers.node.runControllerTimers() }
        brokers.node.runTimers()
        try brokers.sendHeartbeats([10])
        brokers.node.run(ms: 7500, step: 250)
        #expect(brokers.fenced.isEmpty)
        brokers.node.run(ms: 250, step: 250)
        #expect(brokers.fenced == [11])
    }

    /// The probes get no response, because the brokers' hosts are overloaded.
    @Test func brokerWhoseHeartbeatTimedOutIsNotFencedEarly() throws {
        let brokers = try ScriptedBrokers(count: 3)
        brokers.node.run(ms: 3000)
        try brokers.sendHeartbeats([12])
        brokers.node.run(ms: 2000)
        try brokers.sendHeartbeats([11, 12])
        for id in brokers.ids { brokers.clients[id]?.disconnect() }
        brokers.node.run(ms: 3000)
        #expect(brokers.fenced == [12])
        brokers.node.run(ms: 1000)
        #expect(brokers.fenced == [10, 12])
    }

    @Test func brokerThatAnswersItsProbeIsNotFencedEarly() throws {
        let brokers = try ScriptedBrokers(count: 1)
        brokers.clients[10]?.disconnect()
        let probe = try #require(brokers.node.takePeerRequests().first)
        brokers.node.respondAsPeer(probe, .answered(version: 0, body: []))
        brokers.node.run(ms: 8900)
        #expect(brokers.fenced.isEmpty)
    }

    @Test func shutdownWaitsForRoutineHeartbeatsOfAllOthers() throws {
        let brokers = try ScriptedBrokers(count: 4)
        try brokers.createTopic(on: [10, 11])
        func mayStop() throws -> Bool? {
            var request = brokers.heartbeat(10)
            request.wantShutDown = true
            return try brokers.clients[10]?.call(request).shouldShutDown
        }
        for id in [Int32(13), 11, 12] {
            #expect(try mayStop() == false)
            try brokers.sendHeartbeats([id])
        }
        #expect(try mayStop() == true)
    }

    @Test func inboxIsLimited() {
        let inbox = HeartbeatInbox(lock: TestLock())
        inbox.setLease(until: .max)
        let contact = HeartbeatInbox.Contact(broker: 1, epoch: 1, metadataOffset: 1, receivedMs: 0)
        #expect(
            (0..<HeartbeatInbox.limit).allSatisfy { _ in inbox.record(contact, on: 0).mayRespond })
        #expect(!inbox.record(contact, on: 0).mayRespond)
        #expect(inbox.takeContacts().count == HeartbeatInbox.limit)
        #expect(inbox.record(contact, on: 0).mayRespond)
    }

    @Test func hungLoopIsEventuallyIgnored() {
        var stalls = LoopStalls()
        for loop in Int32(0)...1 { _ = stalls.watch(loop, now: 0) }
        for now in stride(from: Int64(250), through: 2 * LoopStalls.hungMs, by: 250) {
            stalls.tick(of: 0, now: now)
            stalls.recordOverdueLoops(now: now)
        }
        #expect(stalls.duration(since: 0) == LoopStalls.hungMs - 500)
    }
}
