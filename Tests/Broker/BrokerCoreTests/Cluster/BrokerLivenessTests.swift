import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterPeers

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
        var probes = node.takePeerRequests()
        try #require(probes.count == 101)
        // The first witness has died too, so another one is probed.
        node.respondAsPeer(probes.remove(at: 1), .failed(.refused("down")))
        let witness = try #require(node.takePeerRequests().first)
        #expect(witness.request.node == BrokerID(110))
        node.respondAsPeer(witness, .answered(version: 0, body: []))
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
        let brokers = try ScriptedBrokers(count: 4)
        try brokers.createTopic(on: [10, 11])
        for id in [Int32(11), 10] { brokers.clients[id]?.disconnect() }
        let probes = brokers.node.takePeerRequests()
        try #require(probes.count == 3)
        brokers.node.respondAsPeer(probes[1], .answered(version: 0, body: []))
        brokers.node.respondAsPeer(probes[2], .failed(.refused("down")))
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
        try brokers.sendHeartbeats([10])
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
        brokers.reconnect([11])
        try brokers.sendHeartbeats([11])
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
