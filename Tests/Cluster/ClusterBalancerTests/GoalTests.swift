import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterBalancer
@testable import ClusterController

/// Tests that the balancer reaches each of its goals, and then stops.
@Suite struct GoalTests {
    private let flat: [String?] = Array(repeating: nil, count: 5)
    private let zones: [String?] = ["a", "b", "c", "a", "b", "c"]

    @Test func newBrokersGetTheirShareWithinTheLimitOnMoves() {
        let world = World(
            racks: ["a", "b", "c"], assignments: World.spread(24, over: 3), [".max.moves": "4"])
        world.settle()
        #expect(world.changeCount == 0)
        for (id, rack) in zip(Int32(4)..., ["a", "b", "c"]) { world.start(id, rack: rack) }
        world.settle()
        #expect(
            (1...6).allSatisfy {
                world.replicaCount(on: $0) == 12 && world.leaderCount(on: $0) == 4
            })
        #expect(world.assignments.allSatisfy { Set($0.map { $0 % 3 }).count == 3 })
        #expect(world.mostMoves == 4)
    }

    @Test func theSuccessorOfADeadBalancingBrokerReplacesItWithinItsRack() {
        let world = World(racks: zones, assignments: World.spread(12, over: 6))
        world.run(seconds: 30)
        world.kill(1)
        world.run(seconds: 19)
        #expect(world.changeCount == 0 && world.status?.activity == .waiting)
        world.settle()
        #expect(world.replicaCount(on: 1) == 0 && world.replicaCount(on: 4) == 12)
    }

    @Test func aBrokerThatReturnsKeepsItsReplicas() {
        let world = World(
            racks: flat, assignments: World.spread(10, over: 5), [".bytes.per.second": "100000"])
        let before = world.assignments
        world.kill(3)
        world.run { world.status?.runningCount == 6 }
        #expect(world.status?.moves.allSatisfy { $0.reason == .replace } == true)
        world.start(3)
        world.settle()
        #expect(world.assignments == before)
        #expect(world.lines.contains("Cancelling moves, because broker 3 has returned."))
    }

    @Test func markedBrokersAreDrainedAndGetNoNewPartitions() {
        let world = World(racks: flat, assignments: World.spread(15, over: 5))
        world.set(".remove.brokers", "1,5")
        #expect(world.image.stayingBrokers.map(\.id) == [2, 3, 4])
        world.settle()
        #expect(world.assignments.allSatisfy { $0.sorted() == [2, 3, 4] })
        #expect(world.image.drainedBrokers == [1, 5] && world.status?.problems == [])
    }

    @Test func aDrainThatLacksBrokersIsReported() throws {
        let world = World(racks: [nil, nil, nil], assignments: World.spread(3, over: 3))
        world.set(".remove.brokers", "3")
        world.settle()
        let status = try #require(world.status)
        #expect(world.image.drainedBrokers.isEmpty && world.changeCount == 0)
        #expect(
            status.problems.map { $0.text.hasPrefix("3 partitions cannot leave broker 3") } == [
                true
            ])
    }

    @Test func partitionsThatAreAddedDuringAMoveGetTheReplicationFactor() {
        let world = World(racks: flat, assignments: [[1, 2, 3]], mode: "off")
        world.reassign(0, to: [1, 4, 5])
        var random = SplitMix64(seed: 1)
        let request = CreatePartitionsRequest(topics: [.init(name: "t", count: 2, assignments: nil)]
        )
        world.apply(world.controller.createPartitions(request, using: &random))
        #expect(world.assignments.map(\.count) == [5, 3])
    }

    @Test func aMarkIsAvoidedButNeverPreventsATopic() throws {
        let world = World(racks: [nil, nil, nil], assignments: [], mode: "off")
        world.set(".remove.brokers", "3,33")
        func create(_ name: String, replicas: Int16) {
            var generator = SplitMix64(seed: UInt64(replicas))
            let request = CreateTopicsRequest(topics: [
                .init(name: name, numPartitions: 6, replicationFactor: replicas)
            ])
            let context = DecisionContext(now: 0, requestVersion: 7)
            world.apply(world.controller.createTopics(request, context: context, using: &generator))
            #expect(world.image.topics[name] != nil)
        }
        create("two", replicas: 2)
        #expect(world.image.drainedBrokers == [3])
        create("three", replicas: 3)
        #expect(world.image.drainedBrokers == [])
    }

    @Test func aRackIsGivenUpOnlyOnceItsMarkedBrokersAreOffline() {
        let world = World(racks: ["a", "b", "c", "a"], assignments: [[1, 2, 3], [2, 3, 4]])
        world.set(".remove.brokers", "3")
        world.settle()
        #expect(world.replicaCount(on: 3) == 2)
        #expect(world.status?.problems.first?.text.contains("on fewer racks") == true)
        world.kill(3)
        world.settle()
        #expect(world.image.drainedBrokers == [3])
        world.start(5, rack: "c")
        world.settle()
        #expect(world.replicaCount(on: 5) == 2)
    }

    @Test func aDrainThatLacksSpaceNamesTheLimit() {
        let world = World(racks: [nil, nil], assignments: [[1]], [".remove.brokers": "1"])
        world.otherBytes[2] = World.diskBytes * 82 / 100
        world.settle()
        #expect(world.status?.problems.first?.text.contains("more than 80% full") == true)
    }

    @Test func replicasLeaveADiskThatFillsAndDoNotReturn() {
        let world = World(
            racks: flat, assignments: World.spread(30, over: 5), [".bytes.per.second": "\(1 << 36)"]
        )
        world.size = { _ in World.diskBytes / 100 }
        world.otherBytes[2] = World.diskBytes * 66 / 100
        world.settle()
        #expect(world.changeCount == 0)
        world.otherBytes[2] = World.diskBytes * 70 / 100
        world.settle()
        #expect((9...10).contains(world.replicaCount(on: 2)))
    }

    @Test func aDiskThatIsStillFreeingSpaceIsNotIdle() {
        let world = World(
            racks: flat, assignments: World.spread(30, over: 5), [".bytes.per.second": "\(1 << 36)"]
        )
        world.size = { _ in World.diskBytes / 100 }
        world.otherBytes[2] = World.diskBytes * 70 / 100
        world.run { world.replicaCount(on: 2) <= 10 && world.state?.moves == [] }
        world.otherBytes[2] = World.diskBytes * 80 / 100
        world.run(seconds: 3)
        #expect(world.status?.activity == .waiting)
        #expect(world.status?.explanation.contains("still more than 85% full") == true)
    }

    @Test func aBrokerWithAnotherRemoteStoreGetsNoReplicas() {
        let world = World(racks: [nil, nil, nil], assignments: World.spread(12, over: 3))
        world.append([.configRecord(ConfigRecord(.topic("t"), "remote.storage.enable", "true"))])
        for id: Int32 in 1...3 { world.start(id, hasStore: true) }
        world.withWrongStore = [4]
        world.start(4, hasStore: true)
        world.settle()
        #expect(world.replicaCount(on: 4) == 0)
        #expect(
            world.status?.problems.first?.text.hasPrefix("No replica moves to broker 4") == true)
        world.withWrongStore = []
        world.settle()
        #expect(world.replicaCount(on: 4) == 9 && world.status?.problems == [])
    }

    @Test func aFailedDiskIsAProblemUntilItsBrokerIsMarked() throws {
        let world = World(racks: [nil, nil, nil, nil], assignments: World.spread(8, over: 4))
        var change = BrokerRegistrationChangeRecord(brokerID: 4)
        change.brokerEpoch = try #require(world.image.brokers[4]).epoch
        change.logDirs = [World.directory(of: 40)]
        world.append([.brokerRegistrationChangeRecord(change)])
        world.append(
            world.partitions.filter { $0.hasReplica(on: 4) }.map { partition in
                var record = PartitionChangeRecord(
                    partitionID: partition.id, topicID: World.topicID)
                record.isr = partition.isr.filter { $0 != 4 }
                if partition.leader == 4 { record.leader = partition.replicas[1] }
                return .partitionChangeRecord(record)
            })
        world.settle()
        #expect(world.status?.problems.first?.text.hasPrefix("A log directory of broker 4") == true)
        world.set(".remove.brokers", "4")
        world.settle()
        #expect(world.replicaCount(on: 4) == 0 && world.status?.problems == [])
    }

    @Test func nearlyFullBrokersHandOverToNewOnesButNoneIsOverfilled() {
        let world = World(
            racks: [nil, nil, nil], assignments: World.spread(41, over: 3),
            [".bytes.per.second": "\(1 << 36)"])
        world.size = { _ in World.diskBytes / 50 }
        world.otherBytes[5] = World.diskBytes * 75 / 100
        world.start(4)
        world.start(5)
        world.settle()
        #expect(world.replicaCount(on: 5) == 2 && world.replicaCount(on: 4) >= 22)
    }

    @Test func leadersPreferARack() {
        let world = World(
            racks: zones, assignments: World.spread(12, over: 6), [".leader.rack": "b"])
        world.settle()
        #expect(world.leaderCount(on: 2) == 6 && world.leaderCount(on: 5) == 6)
        world.set(".leader.rack", "x")
        world.settle()
        #expect((1...6).allSatisfy { world.leaderCount(on: $0) == 2 })
        #expect(world.status?.problems.first?.text.hasPrefix("No broker is in rack x") == true)
    }

    @Test func leadersMoveForLastingTrafficButNotForABurst() {
        let world = World(racks: [nil, nil, nil], assignments: World.spread(18, over: 3))
        world.settle()
        let hot: (Int32) -> Int64 = { $0 % 3 == 0 ? 1_000_000 : 10_000 }
        world.traffic = hot
        world.run(seconds: 1)
        world.traffic = { _ in 0 }
        world.settle()
        #expect(world.changeCount == 0)
        world.traffic = hot
        world.settle()
        for broker in Int32(1)...3 {
            #expect(world.partitions.count { $0.leader == broker && $0.id % 3 == 0 } == 2)
            #expect(world.leaderCount(on: broker) == 6)
        }
    }

    @Test func aLoadThatKeepsShiftingCausesEverFewerMoves() {
        let world = World(racks: [nil, nil, nil], assignments: World.spread(18, over: 3))
        for _ in 0..<30 {
            let led = Set(world.partitions.filter { $0.leader == 1 }.map(\.id))
            world.traffic = { led.contains($0) ? 1_000_000 : 0 }
            world.run(seconds: 10)
        }
        // Without the growing delay, each of the 30 shifts would be corrected.
        #expect((1...10).contains(world.lines.count { $0.hasPrefix("Starting") }))
    }

    @Test func theThrottleYieldsToProducersAndTheEstimateFollowsIt() throws {
        let rate: Int64 = 1_600_000
        let world = World(
            racks: [nil, nil, nil], assignments: World.spread(4, over: 3),
            [".bytes.per.second": "\(rate)"])
        world.size = { _ in 40_000_000 }
        world.start(4)
        func total() -> Int64 { world.state?.moves.reduce(0) { $0 + $1.bytesPerSecond } ?? 0 }
        world.run { total() > 0 && world.status?.bytesPerSecond == rate }
        #expect((rate * 8 / 10...rate).contains(total()))
        world.slowedMicros = { $0 > rate / 8 ? 9000 : nil }
        world.run(seconds: 4)
        for _ in 0..<20 {
            world.run(seconds: 1)
            #expect(total() <= rate / 5)
        }
        // A slowdown that the lowest throttle does not end has another cause.
        world.slowedMicros = { _ in 9000 }
        world.run { world.status?.bytesPerSecond == rate / 16 }
        world.run { world.status?.bytesPerSecond == rate }
        let estimate = try #require(world.status?.secondsLeft)
        let start = world.now
        world.run { world.image.topics.leaders.reassigning == 0 }
        #expect(abs((world.now - start) / 1000 - estimate) <= estimate / 5)
    }

    @Test func aPartitionThatIsWrittenFasterThanTheThrottleStillMoves() {
        let world = World(
            racks: [nil, nil, nil, nil], assignments: [[1, 2, 3]], [".bytes.per.second": "500000"])
        world.traffic = { _ in 20_000_000 }
        world.set(".remove.brokers", "3")
        world.settle()
        #expect(world.assignments == [[1, 2, 4]])
    }
}
