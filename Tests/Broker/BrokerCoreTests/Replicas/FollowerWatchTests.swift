import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import KafkaReplication

/// Tests that a leader reads only the active partitions for its followers (ADR 26).
@Suite struct FollowerWatchTests {
    private let cluster: ReplicaCluster
    private let histories: [ReplicationHistory]
    private static let partitions: Int32 = 8

    /// Uses long intervals so that neither a sweep nor a timeout can hide a missed wake-up.
    init() throws {
        let cluster = try ReplicaCluster(seed: 1, durability: .replicated)
        cluster.adjust = {
            $0.maxLagMs = 100_000_000
            $0.waitMaxMs = 20_000
            $0.isWaitExplicit = true
        }
        try cluster.createTopic("words", assignments: (0..<Self.partitions).map { _ in [1, 2, 3] })
        self.cluster = cluster
        histories = (0..<Self.partitions).map { ReplicationHistory(cluster, "words", $0) }
        try rest()
    }

    private func leader() throws -> BrokerLoop { try #require(cluster.brokers[1]).loop }

    /// Runs until the followers are caught up and their fetches are waiting at the leader.
    private func rest() throws {
        try cluster.run(until: { try histories.allSatisfy { try $0.isWhole() } })
        let end = cluster.nowMs + 21_000
        try cluster.run(until: { try cluster.nowMs > end && leader().fetchSessions.pollCount == 2 })
    }

    private func replicate(to partition: Int) throws {
        let history = histories[partition]
        let start = cluster.nowMs
        let before = history.acknowledged.count
        try history.produce()
        try cluster.run(until: { history.acknowledged.count > before })
        #expect(cluster.nowMs - start < 200)
    }

    private func reads(of partition: Int32) throws -> Int {
        try #require(cluster.brokers[1]?.cell("words", partition)).traffic.fetchRequests
    }

    private func registrations() throws -> [Int] {
        try (0..<Self.partitions).map {
            try cluster.withReplica(1, "words", $0) { replica in
                var waiting = replica.waiters.replicas
                return waiting.takeAll().count(where: { $0 != replica.waiters.lagCheck })
            }
        }
    }

    @Test func quietPartitionsAreNotRead() throws {
        let before = try (1..<Self.partitions).map(reads)
        for _ in 0..<20 { try replicate(to: 0) }
        #expect(try (1..<Self.partitions).map(reads) == before)
    }

    @Test func replicatesAppendToAnyPartitionImmediately() throws {
        for _ in 0..<100 { try replicate(to: cluster.draw(Int(Self.partitions))) }
    }

    @Test func highWatermarkIsSentWithOtherPartitionsRecords() throws {
        try replicate(to: 1)
        try replicate(to: 0)
        #expect(try histories[1].isWhole())
    }

    @Test func recordsOfOneRequestComeInOneResponse() throws {
        let batch = try TestRecords.batch(["word"], timestamp: cluster.now.wallMs)
        let data = (0..<Self.partitions).map {
            ProduceRequest.PartitionProduceData(index: $0, records: .bytes(batch))
        }
        let request = ProduceRequest(
            acks: 1, topicData: [.init(name: "words", partitionData: data)])
        try cluster.send(request, version: 12, to: 1) { _ in }
        func ends() throws -> Set<Offset> {
            Set(
                try (0..<Self.partitions).map {
                    try cluster.withReplica(2, "words", $0) { $0.log.logEndOffset }
                })
        }
        try cluster.run(until: { try ends().contains(Offset(1)) })
        #expect(try ends() == [Offset(1)])
    }

    @Test func followersLearnOfDeletedRecords() throws {
        try replicate(to: 1)
        try rest()
        let request = DeleteRecordsRequest(
            topics: [.init(name: "words", partitions: [.init(partitionIndex: 1, offset: 1)])],
            timeoutMs: 60_000)
        try cluster.send(request, version: 2, to: 1) { _ in }
        try cluster.run(
            until: { try cluster.withReplica(2, "words", 1) { $0.log.logStartOffset } > .zero },
            within: 21_000)
    }

    @Test func removedFollowerRejoinsISR() throws {
        try cluster.elect(1, "words", 3, isr: [1, 2])
        try cluster.run(until: { try cluster.partition("words", 3).isr.count == 3 })
    }

    @Test func releasesWatchesOfDepartedFollowers() throws {
        #expect(try registrations() == Array(repeating: 2, count: Int(Self.partitions)))
        for id: Int32 in [2, 3] { try cluster.kill(id, powerCut: false) }
        try cluster.run(
            until: { try leader().fetchSessions.watchCount == 0 },
            within: 3 * FetchSessions.watchIdleMs)
        #expect(try registrations() == Array(repeating: 0, count: Int(Self.partitions)))
        // Without partitions to lead, the broker has no lag checks either.
        for partition in 0..<Self.partitions { try cluster.elect(-1, "words", partition) }
        try cluster.run(until: { try leader().delayed.isEmpty })
    }
}
