import ClusterController
import ClusterPeers
import KafkaConfig
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// A topic that broker 1 leads, with the default timeouts, after a minute without writes.
private final class QuietTopic {
    let cluster: ReplicaCluster
    let history: ReplicationHistory
    /// The fetches that broker 2 has sent, with their times.
    private(set) var fetches: [(atMs: Int64, request: FetchRequest)] = []
    static let partitions: Int32 = 4

    init(
        supportsLongPolls: Bool = true,
        adjust: @escaping (inout ReplicationSettings) -> Void = { _ in }
    ) throws {
        cluster = try ReplicaCluster(seed: 1, supportsLongPolls: supportsLongPolls)
        history = ReplicationHistory(cluster, "words")
        cluster.adjust = {
            $0.maxLagMs = 30_000
            adjust(&$0)
        }
        cluster.onRequest = { [weak self] request, sender in
            guard let self, sender == 2, let fetch = request.message as? FetchRequest else {
                return
            }
            fetches.append((cluster.nowMs, fetch))
        }
        try cluster.createTopic("words", assignments: (0..<Self.partitions).map { _ in [1, 2, 3] })
        try cluster.run(forMs: 1000)
        try write()
        try cluster.run(forMs: supportsLongPolls ? 60_000 : 3000)
    }

    /// Returns the time until the write was acknowledged.
    @discardableResult
    func write(to other: ReplicationHistory? = nil) throws -> Int64 {
        let history = other ?? self.history
        let start = cluster.nowMs
        let before = history.acknowledged.count
        try history.produce()
        try cluster.run(until: { history.acknowledged.count > before })
        return cluster.nowMs - start
    }

    /// Runs until broker 2 has sent another fetch, and then for `ms`.
    func runIntoPoll(ms: Int64) throws {
        let count = fetches.count
        try cluster.run(until: { fetches.count > count }, within: 100_000)
        try cluster.run(forMs: ms)
    }

    /// The time between broker 2's last two fetches, to the nearest 100 ms.
    var pollMs: Int64 {
        let times = fetches.suffix(2).map(\.atMs)
        return (times[1] - times[0] + 50) / 100 * 100
    }

    func leader() throws -> BrokerLoop { try #require(cluster.brokers[1]).loop }

    /// Returns how often the leader has read the topic's partitions.
    func reads() throws -> Int {
        try (0..<Self.partitions).reduce(0) {
            try $0 + #require(cluster.brokers[1]?.cell("words", $1)).traffic.fetchRequests
        }
    }

    func disconnectFollower() {
        cluster.isCut = { $0 == .answer(from: 1, to: 2) || $0 == .request(from: 2, to: 1) }
    }
}

/// Tests the long fetches of followers that have nothing to replicate, and the lag checks (ADR 48).
@Suite struct QuietPollTests {
    // MARK: Cost

    @Test func idlePollsAreRareAndReadNoPartition() throws {
        let topic = try QuietTopic()
        let fetches = topic.fetches.count
        let reads = try topic.reads()
        let leader = try topic.leader()
        leader.published(leader.view)
        try topic.cluster.run(forMs: 60_000)
        #expect(topic.fetches.count - fetches == 3)
        #expect(try topic.reads() == reads)
    }

    @Test func idleLeaderWakesOnceForAllFollowers() throws {
        let topic = try QuietTopic()
        let leader = try topic.leader()
        var deadlines: Set<Int64> = []
        let end = (topic.cluster.nowMs + 60_000) * 1_000_000
        topic.cluster.afterEach = {
            if let next = leader.nextDeadline, next <= end { deadlines.insert(next) }
        }
        try topic.cluster.run(forMs: 60_000)
        // Three expiries of the polls, and two checks for abandoned sessions.
        #expect(deadlines.count <= 5)
    }

    @Test(
        arguments: [
            (30_000, 30_000, 20_000), (15_000, 30_000, 5000), (10_000, 30_000, 500),
            (300_000, 30_000, 20_000), (30_000, 12_000, 2000), (30_000, 5000, 500),
            (.max, .max, 60_000),
        ] as [(Int64, Int64, Int64)])
    func waitFitsTheTimeouts(maxLagMs: Int64, socketTimeoutMs: Int64, expectedMs: Int64) throws {
        let topic = try QuietTopic {
            $0.maxLagMs = maxLagMs
            $0.socketTimeoutMs = socketTimeoutMs
        }
        for _ in 0..<2 { try topic.runIntoPoll(ms: 0) }
        #expect(topic.pollMs == expectedMs)
    }

    @Test func otherLeadersAreNotOfferedLongWaits() throws {
        let topic = try QuietTopic(supportsLongPolls: false)
        #expect(
            topic.fetches.allSatisfy { $0.request.maxWaitMs == 500 && !$0.request.offersQuietPoll })
        #expect(topic.pollMs == 500)
    }

    @Test(arguments: [500, 25_000] as [Int32])
    func explicitWaitIsHonored(waitMs: Int32) throws {
        let topic = try QuietTopic {
            $0.waitMaxMs = waitMs
            $0.isWaitExplicit = true
        }
        #expect(topic.fetches.allSatisfy { $0.request.maxWaitMs == waitMs })
        #expect(topic.pollMs == Int64(waitMs))
    }

    @Test(
        arguments: [
            (nil, true), ("replica.fetch.wait.max.ms", false), ("replica.fetch.min.bytes", false),
        ] as [(String?, Bool)])
    func configsDecideWhetherToOffer(key: String?, offers: Bool) throws {
        var controller = try ReplicaCluster(seed: 1).controller
        if let key { controller.settings.staticConfigs = ConfigSet([key: "500"]) }
        #expect((ReplicationSettings(controller, brokerEpoch: 1).quietWaitMs != nil) == offers)
    }

    // MARK: Latency

    @Test(arguments: [50, 10_000, 19_950] as [Int64])
    func firstWriteIsReplicatedImmediately(afterMs: Int64) throws {
        let topic = try QuietTopic()
        let epoch = try topic.cluster.partition("words").partitionEpoch
        try topic.runIntoPoll(ms: afterMs)
        #expect(try topic.write() < 100)
        // The followers learn the high watermark when their normal fetches expire.
        try topic.cluster.run(forMs: 600)
        #expect(try topic.history.isWhole())
        try topic.cluster.run(forMs: 60_000)
        #expect(try topic.cluster.partition("words").partitionEpoch == epoch)
    }

    @Test func followerLearnsALateHighWatermark() throws {
        let topic = try QuietTopic()
        topic.cluster.isCut = { $0 == .flush(3) }
        try topic.history.produce()
        try topic.cluster.run(forMs: 3000)
        topic.cluster.isCut = { _ in false }
        try topic.cluster.run(forMs: 600)
        #expect(try topic.history.isWhole())
    }

    @Test func newPartitionDoesNotWaitForThePoll() throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 1000)
        try topic.cluster.createTopic("more", assignments: [[1, 2, 3]])
        try topic.cluster.run(forMs: 50)
        #expect(try topic.write(to: ReplicationHistory(topic.cluster, "more")) < 200)
    }

    /// The followers apply the election, or the creation of a topic, before the leader does.
    @Test(arguments: ["words", "more"])
    func fetchWaitsForTheLeadersMetadata(name: String) throws {
        let topic = try QuietTopic()
        topic.cluster.isCut = { $0 == .metadata(1) }
        let fetches = topic.fetches.count
        if name == "words" {
            try topic.cluster.elect(1, name)
        } else {
            try topic.cluster.createTopic(name, assignments: [[1, 2, 3]])
        }
        try topic.cluster.run(forMs: 300)
        topic.cluster.isCut = { _ in false }
        try topic.cluster.run(forMs: 30)
        #expect(topic.fetches.count - fetches == 1)
        let ends = try topic.cluster.withReplica(1, name) { replica in
            replica.readableFollowers(at: replica.log.logEndOffset).count
        }
        #expect(ends == 2)
        #expect(try topic.write(to: ReplicationHistory(topic.cluster, name)) < 100)
    }

    @Test func followersLearnOfRetentionImmediately() throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 1000)
        let broker = try #require(topic.cluster.brokers[1])
        let environment = NodeEnvironment(
            fileSystem: broker.fileSystem, makeLock: { TestLock() },
            report: { #expect($0.words.text.hasPrefix("retention deleted")) })
        let outcome = NodeMaintenance(view: broker.loop.view, environment: environment)
            .applyRetention(now: topic.cluster.now.wallMs + 30 * 86_400_000)
        broker.loop.woken(outcome.wakes, now: topic.cluster.now)
        // The leader's response is collected at its next event, and any request is one.
        try topic.cluster.send(ApiVersionsRequest(), version: 0, to: 1) { _ in }
        try topic.cluster.run(forMs: 200)
        #expect(try topic.cluster.withReplica(2, "words") { $0.log.logStartOffset } == Offset(1))
    }

    @Test func followersLearnOfDeletedRecordsImmediately() throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 1000)
        let request = DeleteRecordsRequest(
            topics: [.init(name: "words", partitions: [.init(partitionIndex: 0, offset: 1)])],
            timeoutMs: 60_000)
        var lowWatermark: Int64?
        try topic.cluster.send(request, version: 2, to: 1) {
            let response = try DeleteRecordsResponse(decoding: $0, version: 2)
            lowWatermark = response.topics.first?.partitions.first?.lowWatermark
        }
        try topic.cluster.run(forMs: 200)
        #expect(lowWatermark == 1)
    }

    @Test func removedFollowerRejoinsImmediately() throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 1000)
        try topic.cluster.fence(3)
        try topic.cluster.run(forMs: 100)
        // A leader of -2 keeps the leader and its epoch.
        try topic.cluster.elect(-2, "words", isr: [1])
        try topic.cluster.run(forMs: 200)
        #expect(try topic.cluster.partition("words").isr == [1, 2])
    }

    @Test func removedFetcherEndsItsPoll() throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 1000)
        // The leader does not learn of the elections, so it does not end the polls itself.
        topic.cluster.isCut = { $0 == .metadata(1) }
        for partition in 0..<QuietTopic.partitions {
            try topic.cluster.elect(-1, "words", partition)
        }
        try topic.cluster.run(forMs: 200)
        #expect(try topic.leader().fetchSessions.pollCount == 0)
    }

    // MARK: The ISR

    @Test func slowFollowerSurvivesAWriteAtTheEndOfItsPoll() throws {
        let topic = try QuietTopic()
        let epoch = try topic.cluster.partition("words").partitionEpoch
        try topic.runIntoPoll(ms: 19_900)
        topic.disconnectFollower()
        try topic.history.produce()
        try topic.cluster.run(forMs: 9900)
        topic.cluster.isCut = { _ in false }
        try topic.cluster.run(forMs: 60_000)
        #expect(try topic.cluster.partition("words").partitionEpoch == epoch)
    }

    @Test(arguments: [0, 15_000, 25_000, 200_000] as [Int64])
    func hungFollowerLeavesWithinMaxLag(writeAfterMs: Int64) throws {
        let topic = try QuietTopic()
        try topic.runIntoPoll(ms: 100)
        topic.disconnectFollower()
        try topic.cluster.run(forMs: writeAfterMs)
        #expect(try topic.cluster.partition("words").isr == [1, 2, 3])
        let remainingMs = max(0, 30_000 - writeAfterMs)
        let start = topic.cluster.nowMs
        try topic.history.produce()
        try topic.cluster.run(until: { try topic.cluster.partition("words").isr.count < 3 })
        let waitedMs = topic.cluster.nowMs - start
        #expect(waitedMs > remainingMs - 200 && waitedMs < remainingMs + LagChecks.intervalMs + 100)
        #expect(try topic.cluster.partition("words").isr == [1, 3])
    }

    @Test func shrinksOfManyPartitionsShareOneEffect() throws {
        let topic = try QuietTopic()
        topic.disconnectFollower()
        for partition in 0..<QuietTopic.partitions {
            try ReplicationHistory(topic.cluster, "words", partition).produce()
        }
        try topic.cluster.run(forMs: 32_000)
        #expect(topic.cluster.proposalBatches == [Int(QuietTopic.partitions)])
    }

    // MARK: Dead leaders

    @Test func deadLeaderIsRetriedAtTheLongestBackoff() {
        var backoff = FetcherBackoff()
        var random = SplitMix64(seed: 1)
        func refuse() -> Int64 {
            let end = backoff.failed(
                "refused", wasRefused: true, maxMs: 1000,
                now: ClockReading(wallMs: 0, monotonicNs: 0), using: &random)
            return end / 1_000_000
        }
        // A leader that has never responded may be about to open its listener.
        #expect((40...60).contains(refuse()))
        backoff.succeeded()
        #expect((800...1000).contains(refuse()))
        #expect(backoff.isActive)
        backoff.leaderElected()
        #expect(!backoff.isActive)
    }
}
