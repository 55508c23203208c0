import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests uploads on a cluster in which nodes 2 and 3 replicate the topic `t`.
@Suite struct LeaderChangeUploadTests {
    private let topic: ReplicatedTopic
    private let stores: TestStores
    private let topicID: KafkaUUID

    init() throws {
        let bucket = MemoryStore()
        topic = try ReplicatedTopic(
            replicas: [2, 3],
            configs: [
                "remote.storage.enable": "true", "internal.segment.bytes": "200",
                "local.retention.bytes": "1", "retention.ms": "-1",
                "unclean.leader.election.enable": "true",
            ], nodeConfigs: ["broker.session.timeout.ms": "3000"]
        ) { TestStores(own: bucket) }
        stores = TestStores(own: bucket)
        topicID = try #require(topic.cell(2)).topicID
    }

    private func produce(_ sequences: Range<Int32>, producer: Int64 = 7) throws {
        for sequence in sequences { try topic.produce(sequence, producer: producer) }
    }

    private func awaitLocalStart(_ offset: Int64, on node: Int32) throws {
        try topic.cluster.run { try topic.log(node).localStartOffset >= Offset(offset) }
    }

    @Test func followerDeletesOnlyWhatAConfirmedCatalogHolds() throws {
        let leader = try topic.stores(2)
        let follower = try topic.stores(3)
        leader.fails = { $0.writes(".log") ? TestStores.down : nil }
        try produce(0..<7)
        try topic.run(ms: 3000)
        topic.cluster[3].maintain { $0.applyRetention(now: topic.cluster.clock.now.wallMs) }
        #expect(try topic.log(3).localStartOffset == .zero)
        leader.fails = { _ in nil }
        try awaitLocalStart(6, on: 3)
        #expect(try topic.log(3).logStartOffset == .zero)
        #expect(!follower.requests.contains { $0.writes("/") })
    }

    /// The CRC covers byte 30, but not byte 0, which is part of the base offset.
    @Test(arguments: [0, 30]) func corruptSegmentIsRepairedAndUploaded(byte: Int) throws {
        try produce(0..<1)
        let path = "/data/t-0/00000000000000000000.log"
        let file = try topic.cluster[2].fileSystem.open(path, .readWrite)
        let damaged = try file.readBytes(at: byte, count: 1).map { $0 ^ 1 }
        // Bytes have no padding.
        try unsafe file.write(damaged.span.bytes, at: byte)
        try produce(1..<7)
        try topic.cluster.run { topic.hasReported("repaired the segment of t-0", on: 2) }
        try awaitLocalStart(6, on: 3)
        #expect(try topic.values(0..<7) == (0..<7).map { "7:\($0)" })
    }

    /// KAFKA-15351 and KAFKA-15352: no in-sync replica has a start below the catalog's.
    @Test func catalogDropsSegmentsOnlyAfterTheFollowersHaveTheStart() throws {
        try produce(0..<7)
        try awaitLocalStart(6, on: 3)
        topic.cluster.isolated = [3]
        let cell = try #require(topic.cell(2))
        _ = cell.raiseLogStart(to: Offset(4), inEpoch: try #require(cell.locked { $0.leaderEpoch }))
        try topic.run(ms: 1500)
        try #require(topic.inSync == [2, 3])
        #expect(try stores.catalog(topicID)?.logStartOffset == .zero)
        topic.cluster.isolated = []
        try topic.run(ms: 3000)
        #expect(try stores.catalog(topicID)?.logStartOffset == Offset(4))
        #expect(try topic.log(3).logStartOffset == Offset(4))
    }

    @Test func deposedLeadersLateCatalogIsIgnoredAndSwept() throws {
        try produce(0..<5)
        try awaitLocalStart(4, on: 2)
        let old = try topic.stores(2)
        old.holds = { $0.writes("catalog-") }
        try produce(5..<9)
        try topic.cluster.run { !old.held.isEmpty }
        topic.cluster.isolated = [2]
        try topic.awaitSync(of: [3])
        try awaitLocalStart(8, on: 3)
        old.holds = { _ in false }
        topic.cluster[2].releaseHeld()
        #expect(try topic.log(2).uploadedEnd == Offset(4))
        try topic.run(ms: 10_000)
        try stores.expectNoOrphans(topicID)
        #expect(try topic.values(0..<9) == (0..<9).map { "7:\($0)" })
    }

    /// A read loads the successor's catalog, whose epoch the deposed leader does not know.
    @Test func deposedLeaderKeepsItsLogStartOffset() throws {
        let old = try topic.stores(2)
        old.holds = { $0.writes(".log") }
        try produce(0..<7)
        try topic.cluster.run { !old.held.isEmpty }
        // A sweep would reveal the successor.
        let segments = BucketLayout(topicID: topicID, partition: 0).segmentsPrefix(topic: "t")
        old.fails = { request in
            guard case .list(let prefix) = request, prefix == segments else { return nil }
            return TestStores.down
        }
        topic.cluster.isolated = [2]
        try topic.awaitSync(of: [3])
        try awaitLocalStart(6, on: 3)
        let cell = try #require(topic.cell(2))
        topic.cluster[2].onTiering { $0.downloads.loadCatalog(of: cell, deadlineMs: .max) {} }
        try topic.run(ms: 3000)
        #expect(try topic.log(2).localStartOffset == .zero)
        #expect(cell.locked { $0.leaderEpoch != nil && $0.log.logStartOffset == .zero })
        #expect(!topic.hasReported("raised the log start offset", on: 2))
    }

    /// KAFKA-15241, followed by the unclean election of the first leader.
    @Test func uncleanLeadersServeTheirOwnRecords() throws {
        try produce(0..<3)
        topic.cluster.kill(3)
        try topic.awaitSync(of: [2])
        try produce(3..<9)
        try awaitLocalStart(8, on: 2)
        topic.cluster.kill(2)
        try topic.cluster.start(3)
        try topic.awaitSync(of: [3])
        try produce(0..<8, producer: 8)
        try awaitLocalStart(10, on: 3)
        let second: [String?] = (0..<3).map { "7:\($0)" } + (0..<8).map { "8:\($0)" }
        #expect(try topic.values(0..<11) == second)
        #expect(topic.hasReported("offsets 3 to 7 of t-0 are not in this leader's log", on: 3))
        try topic.run(ms: 5000)
        topic.cluster.kill(3)
        try topic.cluster.start(2)
        try topic.awaitSync(of: [2])
        #expect(try topic.values(0..<9) == (0..<9).map { "7:\($0)" })
        try topic.run(ms: 5000)
        try stores.expectNoOrphans(topicID)
    }
}
