import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests that widespread faults fence few brokers, and that dead ones are still fenced (ADR 11).
@Suite struct FencingStormTests {
    private let brokers: ScriptedBrokers
    private let all: [Int32] = [10, 11, 12]

    init() throws {
        brokers = try ScriptedBrokers(count: 3)
        try brokers.createTopic(on: all)
    }

    @Test(arguments: [Int64(0), 50, 1000], [Int64(3000), 20_000])
    func refusedConnectionsFenceNoBroker(apartMs: Int64, faultMs: Int64) throws {
        for id in all {
            brokers.clients[id]?.disconnect()
            try brokers.run(ms: apartMs, failing: all)
        }
        try brokers.run(ms: faultMs, failing: all)
        #expect(brokers.faults.deferredBrokers == 3)
        #expect(brokers.node.reports.all.contains { $0.contains("deferring the fencing") })
        brokers.reconnect(all)
        for count in 1...3 { try brokers.run(ms: 1000, alive: Array(all.prefix(count))) }
        #expect(brokers.fenced.isEmpty && brokers.partition?.isr == all)
        #expect(brokers.faults.deferredBrokers == 0)
    }

    @Test func controllerThatMayNotConnectToBrokersWaitsForTheSession() throws {
        brokers.clients[10]?.disconnect()
        try brokers.run(ms: 8950, alive: [11, 12], failing: all)
        #expect(brokers.fenced.isEmpty && brokers.partition?.leader == 10)
        try brokers.run(ms: 50, alive: [11, 12], failing: all)
        #expect(brokers.fenced == [10])
    }

    @Test func proxyThatResetsAllConnectionsFencesNoBroker() throws {
        for id in all { brokers.clients[id]?.disconnect() }
        try brokers.run(ms: 3000, failing: all, with: .unreachable("reset"))
        #expect(brokers.fenced.isEmpty && brokers.partition?.isr == all)
    }

    @Test(arguments: [false, true])
    func deadMajorityIsFencedByItsSessionsOrSuccessors(restarts: Bool) throws {
        for id in all.prefix(2) {
            brokers.clients[id]?.disconnect()
            try brokers.run(ms: 1000, alive: [12], failing: [id])
        }
        #expect(brokers.fenced == [10])
        if restarts {
            var request = BrokerRegistrationRequest(broker: 11, of: brokers.node)
            request.incarnationID = KafkaUUID(high: 9, low: 9)
            brokers.reconnect([11])
            try brokers.clients[11]?.send(request, version: 4)
        }
        try brokers.run(ms: restarts ? 50 : 7000, alive: [12], failing: [11])
        #expect(brokers.fenced == [10, 11] && brokers.partition?.leader == 12)
    }

    @Test(arguments: [false, true])
    func lastInSyncReplicaIsFencedEarlyOnlyIfDead(isDead: Bool) throws {
        try brokers.createTopic("single", on: [10])
        brokers.clients[10]?.disconnect()
        try brokers.run(
            ms: 1000, failing: [10], with: isDead ? .refused("down") : .unreachable("no route"))
        #expect(brokers.partition?.leader == 11 && brokers.partition?.isr == [11, 12])
        #expect(brokers.node.view.image.topics["single"]?[0]?.leader == (isDead ? -1 : 10))
        try brokers.run(ms: 8000, alive: [11, 12])
        #expect(brokers.fenced == [10])
    }

    @Test func silentMajorityGetsThreeSessions() throws {
        try brokers.run(ms: 26_950, alive: [12])
        #expect(brokers.fenced.isEmpty)
        try brokers.run(ms: 50)
        #expect(brokers.fenced == [10, 11])
    }

    @Test func restartEndsAnExtendedSession() throws {
        try brokers.run(ms: 10_000, alive: [12])
        var request = BrokerRegistrationRequest(broker: 11, of: brokers.node)
        request.incarnationID = KafkaUUID(high: 9, low: 9)
        brokers.reconnect([11])
        try brokers.clients[11]?.send(request, version: 4)
        try brokers.run(ms: 50, alive: [12], failing: [11])
        #expect(brokers.fenced == [11])
    }

    /// A minority is starved: its heartbeats arrive 6 to 40 s apart. Broker 10 is hung.
    @Test func starvedBrokersGetSevenSessions() throws {
        let many = try ScriptedBrokers(count: 20)
        let gaps: [Int32: Int] = [10: 100, 11: 6, 12: 8, 13: 12, 14: 25, 15: 40]
        for second in 0..<63 {
            try #require(many.fenced.isEmpty)
            try many.run(ms: 1000, alive: many.ids.filter { second % gaps[$0, default: 2] == 0 })
        }
        #expect(many.fenced == [10])
    }

    /// Returns 20 brokers, of which the last `late` have just sent a heartbeat after 5 s.
    private func cluster(late: Int) throws -> ScriptedBrokers {
        let many = try ScriptedBrokers(count: 20)
        try many.run(ms: 5000, alive: many.ids.dropLast(late))
        try many.sendHeartbeats(many.ids)
        return many
    }

    /// A starved broker closes its connection when a heartbeat times out, and ignores the probe.
    @Test(arguments: [1, 2])
    func disconnectDuringAnOverloadWritesNoRecord(late: Int) throws {
        let many = try cluster(late: late)
        let end = many.node.view.imageOffset
        many.clients[10]?.disconnect()
        try many.run(ms: 3000, alive: Array(many.ids.dropFirst()), failing: [10], with: .timedOut)
        #expect(many.fenced == (late > 1 ? [] : [10]))
        #expect((many.node.view.imageOffset == end) == (late > 1))
    }

    @Test func silentBrokerIsFencedByItsSessionOnceTheOverloadHasEnded() throws {
        let many = try cluster(late: 2)
        many.clients[10]?.disconnect()
        try many.run(ms: 9050, alive: Array(many.ids.dropFirst()), failing: [10], with: .timedOut)
        #expect(many.fenced == [10])
    }

    @Test(arguments: [false, true])
    func deadBrokerIsFencedEarlyDuringAnOverload(isRefused: Bool) throws {
        let many = try cluster(late: 2)
        many.clients[10]?.disconnect()
        try many.run(
            ms: isRefused ? 50 : 550, failing: [10],
            with: isRefused ? .refused("down") : .unreachable("no route"))
        #expect(many.fenced == [10])
    }

    /// Two more brokers are starved for 10 s, every 5 s. Only the first two are fenced.
    @Test func fencedBrokersThatReturnProtectTheNextOnes() throws {
        let many = try ScriptedBrokers(count: 20)
        var fenced: Set<Int32> = []
        for second in Int32(0)..<50 {
            let alive = many.ids.filter { !(1...9).contains(second - ($0 - 10) / 2 * 5) }
            for id in alive { _ = try many.clients[id]?.call(many.heartbeat(id)) }
            try many.run(ms: 1000)
            fenced.formUnion(many.fenced)
        }
        #expect(fenced == [10, 11])
    }

    @Test(arguments: [Int64(1), 2])
    func restartedBrokersAreNoOverload(epoch: Int64) {
        var sessions = BrokerSessions(image: .empty, timeoutMs: 9000, now: 0)
        for id in all {
            sessions.presumeDead(id, epoch: 1)
            sessions.touch(id, epoch: epoch, metadataOffset: 1, now: 0)
            sessions.end(id)
        }
        #expect(sessions.isOverloaded(now: 8999) == (epoch == 1))
        #expect(!sessions.isOverloaded(now: 9000))
    }

    @Test func longHeartbeatIntervalIsNoOverload() {
        var sessions = BrokerSessions(image: .empty, timeoutMs: 3000, now: 0)
        for id in all { sessions.touch(id, epoch: 1, metadataOffset: 1, now: 0) }
        for id in all.dropFirst() { sessions.touch(id, epoch: 1, metadataOffset: 1, now: 2000) }
        #expect(sessions.takeExpired(now: 3000) == [10])
    }

    /// Sends heartbeats every second, in which the `stalled` brokers report `offset`.
    private func run(seconds: Int, stalled: [Int32], at offset: Int64) throws {
        for _ in 0..<seconds {
            for id in all {
                var request = brokers.heartbeat(id)
                if stalled.contains(id) { request.currentMetadataOffset = offset }
                _ = try brokers.clients[id]?.call(request)
            }
            try brokers.run(ms: 1000)
        }
    }

    @Test func brokerWithStalledMetadataIsFencedUntilItCatchesUp() throws {
        let offset = brokers.node.view.imageOffset.rawValue - 1
        try run(seconds: 8, stalled: [10], at: offset - 1)
        try run(seconds: 9, stalled: [10], at: offset)
        #expect(brokers.fenced.isEmpty)
        try run(seconds: 2, stalled: [10], at: offset)
        #expect(brokers.fenced == [10] && brokers.partition?.leader == 11)
        let end = brokers.node.view.imageOffset
        try run(seconds: 30, stalled: [10], at: offset)
        #expect(brokers.node.view.imageOffset == end && brokers.faults.stalledBrokers == 1)
        try brokers.sendHeartbeats([10])
        #expect(brokers.fenced.isEmpty && brokers.faults.stalledBrokers == 0)
    }

    @Test func stalledMetadataOfMostBrokersFencesNone() throws {
        try run(seconds: 30, stalled: [10, 11], at: brokers.node.view.imageOffset.rawValue - 1)
        #expect(brokers.fenced.isEmpty)
    }
}
