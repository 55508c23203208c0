import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterBalancer
@testable import ClusterController

/// Tests the situations in which the balancer must not move anything.
@Suite struct HoldTests {
    /// Returns six brokers, of which three are empty.
    private func skewed(racks: Bool = true, mode: String = "on", _ settings: [String: String] = [:])
        -> World
    {
        World(
            racks: ["a", "b", "c", "a", "b", "c"].map { racks ? $0 : nil },
            assignments: World.spread(12, over: 3), mode: mode, settings)
    }

    /// Returns that cluster with slow moves in progress.
    private func moving() -> World {
        let world = skewed([".bytes.per.second": "10000"])
        world.run { world.status?.runningCount ?? 0 > 2 }
        return world
    }

    private func expectBlocked(_ world: World, _ start: String) {
        world.run(seconds: 60)
        #expect(world.changeCount == 0 && world.status?.activity == .blocked)
        #expect(world.status?.explanation.hasPrefix(start) == true)
        #expect(world.lines.count { $0.hasPrefix(start) } == 1)
    }

    @Test func aRackOutageMovesNothingAndItsTimeDoesNotCount() {
        let world = skewed()
        world.kill(2)
        world.kill(5)
        expectBlocked(world, "All brokers of rack b are offline")
        world.start(5)
        world.run(seconds: 18)
        #expect(world.changeCount == 0)
        world.settle()
        #expect(world.replicaCount(on: 2) == 0)
    }

    @Test func manyOfflineBrokersMoveNothingUntilTheyAreMarked() {
        let world = skewed(racks: false)
        world.kill(2)
        world.kill(3)
        expectBlocked(world, "Too many brokers are offline (brokers 2, 3)")
        world.set(".remove.brokers", "2,3")
        world.settle()
        #expect(world.image.drainedBrokers == [2, 3])
    }

    @Test func aRollingRestartMovesNothing() {
        let world = skewed()
        for broker in [Int32](1...6) + [Int32](1...6).reversed() {
            world.kill(broker)
            world.run(seconds: 1)
            world.start(broker)
            world.run(seconds: 3)
        }
        #expect(world.changeCount == 0)
        world.settle()
        #expect(world.replicaCount(on: 6) == 6)
    }

    @Test func kafkaNodesAndCruiseControlBlockIt() {
        let mixed = skewed()
        mixed.start(7, rack: "a", isMartlet: false)
        mixed.silent = [7]
        expectBlocked(mixed, "The cluster has broker 7, which runs Apache Kafka")
        #expect(mixed.state == nil && mixed.status?.problems == [])
        let managed = skewed()
        let topic = TopicRecord(name: "__CruiseControlMetrics", topicID: KafkaUUID(high: 5, low: 5))
        managed.append([.topicRecord(topic)])
        expectBlocked(managed, "The topic __CruiseControlMetrics shows")
    }

    @Test func adviceChangesNothing() {
        let world = skewed(mode: "advise")
        world.run(seconds: 2)
        #expect(world.status?.activity == .advising && world.status?.bytesLeft == 18 * 10 << 20)
        world.run(seconds: 30)
        #expect(world.changeCount == 0 && world.state == nil)
        world.set("", nil)
        world.run(seconds: 1)
        #expect(world.status == nil)
    }

    @Test(arguments: [(".paused", "true"), ("", "advise"), ("", "off")])
    func stoppingItCancelsItsMoves(key: String, value: String) {
        let world = moving()
        let moves = world.state?.moves ?? []
        world.set(key, value)
        world.run(seconds: 3)
        #expect(moves.allSatisfy { world.image[$0.partition]?.replicas == $0.from })
        #expect(world.image.topics.leaders.reassigning == 0)
        #expect(world.state?.moves == (key.isEmpty ? nil : []))
    }

    @Test func anOperatorTakesOverAMoveAndHoldsAllOthers() throws {
        let world = moving()
        let move = try #require(world.state?.moves.first)
        world.reassign(move.partition.index, to: move.to)
        world.set(".paused", "true")
        world.run(seconds: 3)
        world.set(".paused", nil)
        world.run(seconds: 60)
        #expect(move.isRunning(in: world.image) && world.state?.moves == [])
        #expect(world.status?.explanation.hasPrefix("Waiting for 1 reassignment") == true)
    }

    @Test func anOperatorsInstantChangeDelaysIt() {
        let world = skewed()
        world.run(seconds: 3)
        for index in Int32(0)..<12 {
            world.reassign(index, to: world.assignments[Int(index)].reversed())
            world.run(seconds: 3)
        }
        #expect(world.changeCount == 12)
    }

    @Test func aDamagedPartitionStaysAndItsMoveIsCancelled() throws {
        let world = moving()
        let move = try #require(world.state?.moves.first)
        world.damaged[move.from[1]] = [move.partition.index]
        world.run(seconds: 2)
        world.set(".bytes.per.second", nil)
        world.set(".remove.brokers", "1")
        world.settle()
        #expect(
            world.image[move.partition]?.replicas == move.from && world.replicaCount(on: 1) == 1)
        #expect(world.status?.problems.first?.example?.partition == move.partition.index)
    }

    @Test func aPartitionWhoseWritesAMoveWouldStopStays() {
        let world = World(racks: [nil, nil], assignments: [[1], [1]], [".remove.brokers": "1"])
        world.append([.configRecord(ConfigRecord(.topic("t"), "min.insync.replicas", "2"))])
        world.settle()
        #expect(world.changeCount == 0)
        #expect(world.status?.problems.first?.text.contains("min.insync.replicas exceeds") == true)
    }

    @Test func brokersWithoutAStoreGetNothingWhileATopicIsTiered() {
        let world = skewed()
        world.append([.configRecord(ConfigRecord(.topic("t"), "remote.storage.enable", "true"))])
        world.settle()
        #expect(world.changeCount == 0)
        #expect(world.status?.problems.first?.text.contains("martlet.remote.storage") == true)
    }

    @Test func aBrokerThatDoesNotReportStopsBalancing() {
        let world = skewed()
        world.silent = [2]
        world.settle()
        #expect(world.changeCount == 0)
        #expect(world.status?.problems.first?.text.contains("from broker 2") == true)
    }

    @Test func aMoveWithoutALeaderIsReportedImmediately() {
        let world = World(
            racks: [nil, nil], assignments: [[2]],
            [".remove.brokers": "2", ".bytes.per.second": "10000"])
        world.run { world.status?.runningCount == 1 }
        world.kill(2)
        world.run(seconds: 2)
        #expect(world.status?.problems.last?.text.contains("without a leader") == true)
        #expect(world.status?.secondsLeft == nil)
    }

    @Test func aMoveThatCopiesNothingIsReported() {
        let world = moving()
        world.kill(4)
        world.kill(5)
        world.run(seconds: 35)
        #expect(world.status?.problems.last?.text.contains("copied nothing for 30 s") == true)
    }
}
