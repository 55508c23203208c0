import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterSimulator

/// Tests hung disks, unreachable leaders and withdrawals (ADR 58) on three combined nodes. Node N
/// is the preferred leader of partition N - 1, and preferred elections run every second.
@Suite struct StallTests {
    private func ring(_ configs: [String: String] = [:]) throws -> ScriptedCluster {
        let cluster = try ScriptedCluster(
            configs: configs.merging(["leader.imbalance.check.interval.seconds": "1"]) { $1 })
        try cluster.create("t", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        try cluster.run { try cluster.writesAll() }
        return cluster
    }

    @Test(arguments: [false, true], [false, true])
    func writesResumeAfterADiskHangs(isActive: Bool, includesMetadata: Bool) throws {
        let cluster = try ring()
        let active = try cluster.view(1).activeControllerID
        let victim = isActive ? active : active % 3 + 1
        cluster[victim].stall.hang(includesMetadata: includesMetadata)
        #expect(try cluster.produce("t", victim - 1) == KafkaError.requestTimedOut.rawValue)
        cluster.run(ms: 2000)
        #expect(cluster.count("disk-slow") == 1)
        #expect(try !cluster.isStalled(victim))
        cluster.run(ms: 11_500)
        #expect(try cluster.writesAll())
        #expect(try cluster.isStalled(victim))
        // A node that cannot learn the new leaders must not name itself.
        let metadata = try cluster.call(MetadataRequest(topics: nil), version: 12, to: victim)
        #expect((metadata == nil) == includesMetadata)
        let epochs = cluster.partitions.map(\.partitionEpoch)
        cluster.run(ms: 20_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == epochs)
        cluster[victim].stall.end()
        try cluster.runUntilRestored()
        #expect(try !cluster.isStalled(victim) && cluster.count("disk-recovered") == 1)
    }

    @Test(arguments: [("10000", 9500), ("0", 12_000)])
    func toleratedPauseMovesNothing(stallMs: String, pauseMs: Int64) throws {
        let cluster = try ring(["martlet.disk.stall.ms": stallMs])
        cluster[1].stall.hang(includesMetadata: false)
        _ = try cluster.produce("t")
        cluster.run(ms: pauseMs - 1000)
        cluster[1].stall.end()
        cluster.run(ms: 3000)
        #expect(cluster.partitions.map(\.partitionEpoch) == [0, 0, 0])
        #expect(cluster.count("disk-slow") == 1 && cluster.count("disk-stalled") == 0)
    }

    @Test(arguments: [("1", 3), ("1", 12), ("2", 12)])
    func slowDisksOnAllNodesMoveNoLeader(minimum: String, seconds: Int64) throws {
        let cluster = try ring(["min.insync.replicas": minimum])
        for id: Int32 in 1...3 { cluster[id].stall.extraUs = seconds * 1_000_000 }
        for _ in 0..<20 { _ = try cluster.writesAll() }
        #expect(cluster.count("disk-stalled") == (seconds > 10 ? 3 : 0))
        #expect(cluster.partitions.map(\.leaderEpoch) == [0, 0, 0])
        for id: Int32 in 1...3 { cluster[id].stall.end() }
        try cluster.runUntilRestored()
    }

    @Test func leaderStaysWhenTheDisksOfItsFollowersHang() throws {
        let cluster = try ring(["min.insync.replicas": "1", "martlet.disk.stall.ms": "0"])
        // The followers keep fetching these partitions.
        try cluster.create("idle", Array(repeating: [1, 2, 3], count: 4))
        for id: Int32 in 2...3 { cluster[id].stall.hang(includesMetadata: false) }
        try cluster.run(withinMs: 35_000) { try cluster.produce("t") == 0 }
        #expect(cluster.partition("t")?.leaderEpoch == 0)
    }

    @Test func leaderStaysWhenItsFollowersAreFrozenButNotFenced() throws {
        let cluster = try ScriptedCluster(
            .apart(controllers: 1, brokers: 3),
            configs: ["min.insync.replicas": "1", "broker.session.timeout.ms": "60000"])
        try cluster.create("t", [[2, 3, 4]])
        for id: Int32 in 3...4 { cluster[id].halt() }
        try cluster.run(withinMs: 35_000) { try cluster.produce("t") == 0 }
        for id: Int32 in 3...4 { cluster[id].resume() }
        try cluster.runUntilHealthy()
        cluster.run(ms: 5000)
        #expect(cluster.partition("t")?.leaderEpoch == 0)
    }

    @Test(arguments: [0, 19_000])
    func unreachableLeaderHandsOverUntilItIsReached(idleMs: Int64) throws {
        let cluster = try ring()
        cluster.run(ms: idleMs)
        for id: Int32 in 2...3 { cluster.dropRequests(from: id) }
        try cluster.run(withinMs: 14_000) { try cluster.produce("t") == 0 }
        cluster.run(ms: 30_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == [1, 0, 0])
        #expect(cluster.partition("t")?.isr == [2, 3])
        cluster.world.network.heal()
        try cluster.runUntilRestored()
    }

    @Test(arguments: ["1", "2"])
    func failureOfAllLinksBetweenBrokersMovesNoLeader(minimum: String) throws {
        let cluster = try ring(["min.insync.replicas": minimum])
        for from: Int32 in 1...3 {
            for to: Int32 in 1...3 where to != from { cluster.dropRequests(from: from, to: to) }
        }
        for _ in 0..<15 { _ = try cluster.writesAll() }
        cluster.run(ms: 10_000)
        #expect(cluster.partitions.map(\.isr) == [[1], [2], [3]])
        #expect(cluster.partitions.map(\.leaderEpoch) == [0, 0, 0])
        cluster.world.network.heal()
        try cluster.runUntilRestored()
    }

    @Test func leaderThatWasNeverReachedHandsOver() throws {
        let cluster = try ScriptedCluster()
        for id: Int32 in 2...3 { cluster.dropRequests(from: id) }
        try cluster.create("t", [[1, 2, 3]])
        cluster.run(ms: 2000)
        try cluster.run(withinMs: 14_000) { try cluster.produce("t") == 0 }
    }

    @Test func leaderThatLosesItsFollowersOneByOneHandsOverToTheLast() throws {
        let cluster = try ring()
        cluster.dropRequests(from: 2)
        try cluster.run(withinMs: 35_000) { try cluster.produce("t") == 0 }
        #expect(cluster.partition("t")?.isr == [1, 3])
        cluster.dropRequests(from: 3)
        try cluster.run(withinMs: 14_000) { try cluster.produce("t") == 0 }
        cluster.run(ms: 10_000)
        #expect(try cluster.produce("t") == 0)
        #expect(cluster.partition("t")?.isr.sorted() == [2, 3])
    }

    @Test func withdrawnReplicaReturnsWhileItIsNeededAndAfterARestart() throws {
        let cluster = try ring()
        let view = try cluster.view(1)
        let key = ReplicaKey(try #require(view.topic(named: "t")?[0]))
        // The syncs of `ring` have started the driver.
        _ = view.withdrawals.set(.diskFull, isOn: true, for: key)
        try cluster.run { cluster.partition("t")?.isr.sorted() == [2, 3] }
        cluster[3].kill()
        try cluster.run { cluster.partition("t")?.isr.sorted() == [1, 2] }
        try cluster.run { try cluster.produce("t") == 0 }
        cluster[3].start()
        try cluster.run { cluster.partition("t")?.isr.sorted() == [2, 3] }
        cluster[1].kill()
        cluster[1].start()
        try cluster.runUntilRestored()
    }
}

extension ScriptedCluster {
    fileprivate var partitions: [PartitionImage] { (0..<3).compactMap { partition("t", $0) } }

    fileprivate func view(_ id: Int32) throws -> BrokerView { try #require(self[id].process).view }

    fileprivate func isStalled(_ id: Int32) throws -> Bool {
        try !view(id).stalledDirectories(now: self[id].now.monotonicNs).isEmpty
    }

    fileprivate func count(_ name: String) -> Int { events.count { $0.event.words.name == name } }

    fileprivate func writesAll() throws -> Bool {
        try (0..<3).map { try produce("t", $0) } == [0, 0, 0]
    }

    /// Drops the traffic of a node's connections to a broker.
    fileprivate func dropRequests(from id: Int32, to broker: Int32 = 1) {
        world.network.setRule(.drop, from: id, to: broker, port: NodeProcess.brokerPort)
    }

    fileprivate func runUntilRestored(at location: SourceLocation = #_sourceLocation) throws {
        try run(withinMs: 90_000, at: location) {
            try partitions.allSatisfy { $0.isr.count == 3 && $0.leader == $0.id + 1 } && writesAll()
        }
    }
}
