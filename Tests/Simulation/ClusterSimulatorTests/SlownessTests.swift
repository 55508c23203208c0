import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterSimulator

/// Tests nodes that are far slower than their peers (ADR 72), on three combined nodes. Node N is
/// the preferred leader of partition N - 1.
@Suite struct SlownessTests {
    private let cluster: ScriptedCluster
    private let active: Int32
    private var passive: Int32 { active % 3 + 1 }

    init() throws {
        cluster = try ScriptedCluster(configs: ["leader.imbalance.check.interval.seconds": "1"])
        try cluster.create("t", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        active = try #require(cluster[1].process).view.activeControllerID
        try cluster.write(forMs: 2000)
    }

    @Test(arguments: [(false, 300), (false, 1500), (true, 1500), (false, 5000), (true, 5000)])
    func slowDiskWithdrawsOnceAndReturns(isActive: Bool, syncMs: Int64) throws {
        let victim = isActive ? active : passive
        let before = try cluster.write(forMs: 2000)
        cluster[victim].stall.slow(byMs: syncMs, includesMetadata: true)
        try cluster.write(forMs: syncMs > 1500 ? 30_000 : 15_000)
        #expect(try cluster.write(forMs: 2000) <= 2 * before)
        #expect(cluster.withdrawn == [[victim], [victim], [victim]])
        #expect(cluster.nodes(logging: "slower-than-peers") == [victim])
        #expect(cluster[victim].process?.view.syncs.persistentlySlow == ["/data"])
        let epochs = cluster.partitions.map(\.partitionEpoch)
        try cluster.write(forMs: 10_000)
        cluster.run(ms: 30_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == epochs)
        cluster[victim].stall.end()
        try cluster.runUntilRestored(withinMs: 40_000)
    }

    #if DEBUG || PLANTED_BUGS
        @Test func slowDiskStaysWithThePlantedBug() throws {
            try PlantedBug.$active.withValue(.ignoredSlowness) {
                cluster[passive].stall.slow(byMs: 1500, includesMetadata: false)
                try cluster.write(forMs: 20_000)
                #expect(cluster.withdrawn == [[], [], []])
            }
        }
    #endif

    @Test(arguments: [[1500, 1500, 1500], [1500, 1500, 0], [1500, 300, 300], [150, 0, 0]])
    func nothingWithdrawsWithoutFarFasterPeers(syncMs: [Int64]) throws {
        for (id, ms) in zip([active, passive, passive % 3 + 1], syncMs) {
            cluster[id].stall.slow(byMs: ms, includesMetadata: true)
        }
        try cluster.write(forMs: 25_000)
        cluster.run(ms: 20_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == [0, 0, 0])
        #expect(cluster.nodes(logging: "controller-slow") == [])
    }

    @Test(arguments: [false, true]) func briefSlownessMovesNothing(isThenIdle: Bool) throws {
        for _ in 0..<2 {
            cluster[passive].stall.slow(byMs: 500, includesMetadata: false)
            try cluster.write(forMs: 3000)
            cluster[passive].stall.end()
            if isThenIdle { cluster.run(ms: 16_000) } else { try cluster.write(forMs: 3000) }
        }
        #expect(cluster.partitions.map(\.partitionEpoch) == [0, 0, 0])
    }

    @Test func slowReplicaStaysWhileItIsNeeded() throws {
        try cluster.create("all", [[1, 2, 3]], configs: ["min.insync.replicas": "3"])
        let third = passive % 3 + 1
        cluster[passive].stall.slow(byMs: 300, includesMetadata: false)
        try cluster.write(forMs: 10_000)
        #expect(cluster.withdrawn == [[passive], [passive], [passive]])
        #expect(cluster.partition("all")?.partitionEpoch == 0)
        cluster[third].kill()
        cluster.run(ms: 3000)
        #expect(cluster.partitions.allSatisfy { Set($0.isr) == [active, passive] })
    }

    @Test func slowReplicaReturnsToReplaceAHungLeader() throws {
        let third = passive % 3 + 1
        cluster[passive].stall.slow(byMs: 300, includesMetadata: false)
        try cluster.write(forMs: 10_000)
        cluster[third].stall.hang(includesMetadata: false)
        try cluster.run(withinMs: 30_000) { try cluster.produce("t", third - 1) == 0 }
    }

    @Test func relapseDoublesTheHold() throws {
        var holdsMs: [Int64] = []
        for _ in 0..<2 {
            cluster[passive].stall.slow(byMs: 300, includesMetadata: false)
            try cluster.write(forMs: 10_000)
            cluster[passive].stall.end()
            let start = cluster.nowMs
            try cluster.runUntilRestored(withinMs: 40_000)
            holdsMs.append(cluster.nowMs - start)
        }
        #expect(holdsMs.map { $0 / SlowReplicas.minHoldMs } == [1, 2])
    }

    @Test func brokerWithSlowLinksWithdrawsOnceAndReturns() throws {
        let before = try cluster.write(forMs: 2000)
        for id: Int32 in 1...3 where id != passive { cluster.delay(passive, id) }
        try cluster.write(forMs: 18_000)
        #expect(try cluster.write(forMs: 2000) <= 2 * before)
        #expect(cluster.withdrawn == [[passive], [passive], [passive]])
        let epochs = cluster.partitions.map(\.partitionEpoch)
        try cluster.write(forMs: 15_000)
        cluster.run(ms: 40_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == epochs)
        cluster.world.network.heal()
        try cluster.runUntilRestored(withinMs: 40_000)
    }

    @Test func followersWithdrawFromOneSlowLink() throws {
        cluster.delay(1, 2)
        try cluster.write(forMs: 18_000)
        #expect(cluster.withdrawn == [[2], [1], []])
    }

    @Test func nothingWithdrawsIfAllLinksAreSlow() throws {
        for id: Int32 in 1...3 { cluster.delay(id, id % 3 + 1) }
        try cluster.write(forMs: 30_000)
        #expect(cluster.partitions.map(\.partitionEpoch) == [0, 0, 0])
    }

    @Test func reportsSurviveTheWireUpToTheirLimit() throws {
        let settings = try #require(cluster[1].process).view.settings
        let ids = 0..<Int32(DelayReport.maxBrokers)
        let report = DelayReport(
            diskMs: 7, brokerMs: Dictionary(uniqueKeysWithValues: ids.map { ($0, 5) }))
        var larger = report
        larger.brokerMs[ids.upperBound] = 4
        for sent in [report, larger] {
            let request = try sent.request(from: settings).encoded(version: 15)
            #expect(try DelayReport(FetchRequest(decoding: request, version: 15)) == report)
            #expect(DelayReport(sent.response) == report)
        }
        var invalid = report.request(from: settings)
        invalid.forgottenTopicsData = [[], [1], [2, -3]].map { .init(partitions: $0) }
        #expect(DelayReport(invalid) == DelayReport(brokerMs: [2: 0]))
    }
}

/// Tests the requests for reports of a broker with 50 slow peers, which checks twice a second.
@Suite struct ReportCreditTests {
    /// Returns the requests in 20 s, if each gets `response` before the next check.
    private func requests(lateByMs: Int64, response: DelayReport?) -> Int {
        var credit = ReportCredit()
        return stride(from: Int64(0), to: 20_000, by: 500).reduce(0) { sent, now in
            credit.recordCheck(lateByMs: lateByMs, now: now)
            let count = credit.take(50, now: now)
            for _ in 0..<count { if let response { credit.record(response, to: 1, slowMs: 200) } }
            return sent + count
        }
    }

    @Test func aBrokerWithEnoughCpuIsNotLimited() {
        #expect(requests(lateByMs: 5, response: nil) == 40 * ReportCredit.maxRequests)
    }

    @Test func aStarvedBrokerAmongHealthyOnesReachesThemAll() {
        let healthy = DelayReport(diskMs: 2, brokerMs: [1: 900, 3: 4])
        #expect(requests(lateByMs: 900, response: healthy) > 30 * ReportCredit.maxRequests)
    }

    @Test func onlyALateCheckWithoutCreditIsSkipped() {
        var credit = ReportCredit()
        credit.recordCheck(lateByMs: 900, now: 0)
        #expect(!credit.isCheckFutile(now: 0))
        let sent = credit.take(50, now: 0)
        #expect(sent == 2)
        credit.recordCheck(lateByMs: 900, now: 1000)
        #expect(credit.isCheckFutile(now: 1000) && !credit.isCheckFutile(now: 10_000))
        credit.recordCheck(lateByMs: 5, now: 1500)
        #expect(!credit.isCheckFutile(now: 1500))
    }

    @Test func aGeneralOverloadIsNotFed() {
        for response in [nil, DelayReport(diskMs: 900), DelayReport(diskMs: 2, brokerMs: [3: 900])]
        {
            #expect(requests(lateByMs: 900, response: response) == 4)
        }
    }
}

/// Tests the balancer among the other mechanisms of three combined nodes.
@Suite struct ThrottledMoveTests {
    private let cluster: ScriptedCluster

    /// Starts a slow move of a partition from broker 2 to broker 3.
    init() throws {
        cluster = try ScriptedCluster(configs: [
            "martlet.balance": "on", "martlet.balance.interval.ms": "1000",
            "martlet.balance.bytes.per.second": "100000",
        ])
        try cluster.create("t", [[1, 2]])
        for _ in 0..<16 { try #require(try cluster.produce("t", bytes: 500_000) == 0) }
        let mark = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: [.init(name: "martlet.balance.remove.brokers", value: "2")])
        ])
        try #require(try cluster.call(mark, version: 1, to: 1)?.responses[0].errorCode == 0)
        try cluster.run(withinMs: 20_000) { cluster.partition("t")?.addingReplicas == [3] }
    }

    @Test func aThrottledReplicaOwesNoConfirmation() throws {
        let contacts = try #require(cluster[1].process).view.withdrawals.contacts
        for _ in 0..<5 {
            cluster.run(ms: 2000)
            #expect(contacts.takeConfirmations(now: cluster[1].now.monotonicMs).agesMs[3] == nil)
        }
        #expect(cluster.partition("t")?.addingReplicas == [3])
    }

    @Test func theBalancerIsBlockedWithoutAQuorum() throws {
        var activity: String? {
            let node = cluster[1]
            return node.process?.view.balancerStatus(nowMs: node.now.monotonicMs)?.activity.rawValue
        }
        try cluster.run { activity == "moving" }
        cluster[2].kill()
        cluster[3].kill()
        try cluster.run(withinMs: 20_000) { activity == "blocked" }
    }
}

/// Tests controllers whose metadata disk is slow (ADR 72).
@Suite struct SlowControllerTests {
    private let cluster: ScriptedCluster

    init() throws {
        cluster = try ScriptedCluster(.apart(controllers: 3, brokers: 1))
        cluster.run(ms: 3000)
    }

    private var leader: Int32? {
        (1...3).first { cluster[$0].process?.controller.quorumPromises.leads == true }
    }

    /// Returns the duration of a metadata change, in ms.
    private func change() throws -> Int64 {
        let start = cluster.nowMs
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t\(start)", numPartitions: 1, replicationFactor: 1)
        _ = try cluster.call(
            CreateTopicsRequest(topics: [topic], timeoutMs: 5000), version: 7, to: 4)
        return cluster.nowMs - start
    }

    @Test(arguments: [
        (true, false, 300), (true, false, 1500), (true, true, 1500), (false, true, 1500),
    ])
    func changesDoNotWaitForOneSlowDisk(isLeader: Bool, isBusy: Bool, syncMs: Int64) throws {
        let first = try #require(leader)
        let victim = isLeader ? first : first % 3 + 1
        let end = cluster.nowMs + 18_000
        cluster[victim].stall.slow(byMs: syncMs, includesMetadata: true)
        while cluster.nowMs < end {
            if isBusy { _ = try change() }
            cluster.run(ms: 400)
        }
        #expect(try change() < 100)
        #expect(cluster.nodes(logging: "controller-slow") == (isLeader ? [victim] : []))
    }

    @Test(arguments: [2, 3]) func leaderStaysWithoutAFasterMajority(slowCount: Int32) throws {
        let first = try #require(leader)
        for step in 0..<slowCount {
            cluster[(first - 1 + step) % 3 + 1].stall.slow(byMs: 600, includesMetadata: true)
        }
        cluster.run(ms: 20_000)
        for _ in 0..<10 { _ = try change() }
        #expect(leader == first && cluster.nodes(logging: "controller-slow") == [])
    }
}

/// Tests that clients leave a broker that cannot serve them.
@Suite struct StrandedClientTests {
    private let cluster: ScriptedCluster
    private let victim: Int32

    init() throws {
        cluster = try ScriptedCluster()
        try cluster.create("t", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        victim = try #require(cluster[1].process).view.activeControllerID % 3 + 1
        try cluster.write(forMs: 500)
    }

    private func servesMetadata() throws -> Bool {
        try cluster.call(MetadataRequest(topics: nil), version: 12, to: victim) != nil
    }

    @Test func followerOutsideTheIsrSendsConsumersToTheLeader() throws {
        let partition = FetchRequest.FetchPartition(partition: victim % 3, partitionMaxBytes: 1000)
        var request = FetchRequest(
            maxBytes: 1000, topics: [.init(topic: "t", partitions: [partition])])
        request.rackID = "zone"
        func error() throws -> Int16? {
            try cluster.call(request, version: 12, to: victim)?.responses[0].partitions[0].errorCode
        }
        #expect(try error() == 0)
        let withdrawals = try #require(cluster[victim].process).view.withdrawals
        // The last writes have started the driver.
        _ = withdrawals.set(.diskFull, isOn: true, in: "/data")
        try cluster.run { try error() == KafkaError.notLeaderOrFollower.rawValue }
        _ = withdrawals.set(.diskFull, isOn: false, in: "/data")
        try cluster.run { try error() == 0 }
    }

    @Test(arguments: [true, false]) func cutOffLeaderRejectsClientsAtTimes(hasWrites: Bool) throws {
        let others = (1...3).filter { $0 != victim }
        cluster.world.network.block(
            others.flatMap { [.init(from: $0, to: victim), .init(from: victim, to: $0)] })
        if hasWrites { _ = try cluster.produce("t", victim - 1) }
        cluster.run(ms: 11_000)
        #expect(try servesMetadata() == !hasWrites)
        cluster.run(ms: 6000)
        #expect(try servesMetadata())
        cluster.run(ms: 10_000)
        #expect(cluster.nodes(logging: "broker-cut-off") == (hasWrites ? [victim, victim] : []))
    }

    @Test(arguments: [-100, 1000]) func brokerWithoutDescriptorsWithdraws(extraMs: Int64) throws {
        let node = cluster[victim]
        let environment = try #require(node.process).controller.environment
        let end = cluster.nowMs + DescriptorShortage.limitMs + extraMs
        while cluster.nowMs < end {
            _ = environment.recordDescriptorFailure(now: node.now)
            try cluster.write(forMs: 1)
        }
        cluster.run(ms: 1000)
        #expect(cluster.withdrawn == Array(repeating: extraMs < 0 ? [] : [victim], count: 3))
        try cluster.run(withinMs: 12_000) { cluster.partitions.allSatisfy { $0.isr.count == 3 } }
    }
}

extension ScriptedCluster {
    fileprivate var nowMs: Int64 { world.scheduler.now / 1_000_000 }
    fileprivate var partitions: [PartitionImage] { (0..<3).compactMap { partition("t", $0) } }
    fileprivate var withdrawn: [[Int32]] { partitions.map { $0.replicas.filter($0.isWithdrawn) } }

    fileprivate func nodes(logging name: String) -> [Int32] {
        events.filter { $0.event.words.name == name }.map(\.node)
    }

    /// Writes to the partitions in turn. Returns the median time of a write in ms, in which one
    /// that fails counts as a second.
    @discardableResult
    fileprivate func write(forMs ms: Int64) throws -> Int64 {
        var times: [Int64] = []
        let end = nowMs + ms
        while nowMs < end {
            let start = nowMs
            let isWritten = try produce("t", Int32(times.count % 3)) == 0
            times.append(isWritten ? nowMs - start : 1000)
            run(ms: 150)
        }
        return times.sorted()[times.count / 2]
    }

    /// Adds 300 ms to the round trips between two nodes.
    fileprivate func delay(_ one: Int32, _ other: Int32) {
        world.network.clog(.init(from: one, to: other), by: 150_000_000)
        world.network.clog(.init(from: other, to: one), by: 150_000_000)
    }

    fileprivate func runUntilRestored(
        withinMs ms: Int64, at location: SourceLocation = #_sourceLocation
    ) throws {
        try run(withinMs: ms, at: location) {
            partitions.allSatisfy { $0.isr.count == 3 && $0.leader == $0.id + 1 }
        }
    }
}
