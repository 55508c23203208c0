import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests three replicas with `min.insync.replicas=2`, some of whose disks are full.
@Suite struct FullDiskClusterTests {
    private let cluster: TestCluster
    private let limit = TestNode.minFree

    init() throws {
        cluster = try TestCluster { _, options in
            options.staticConfigs["min.insync.replicas"] = "2"
            options.staticConfigs["offsets.topic.num.partitions"] = "1"
        }
        try cluster.runUntilServing()
        var request = CreateTopicsRequest(
            topics: [.init(name: "words", numPartitions: -1, replicationFactor: -1)],
            timeoutMs: 1000)
        request.topics[0].assignments = [.init(partitionIndex: 0, brokerIDs: [1, 2, 3])]
        try #require(try cluster.ask(1, request).topics[0].errorCode == 0)
        _ = try cluster.ask(1, FindCoordinatorRequest(keyType: 0, coordinatorKeys: ["g"]))
        try cluster.run(for: 1000)
        try #require(try produce(150_000) == 0)
    }

    private var isr: [Int32] { cluster[2].view.image.topics["words"]?[0]?.isr.sorted() ?? [] }

    private func leader(of topic: String = "words") throws -> Int32 {
        try #require(cluster[2].view.image.topics[topic]?[0]?.leader)
    }

    private func end(on id: Int32) -> Int64? {
        cluster[id].view.topic(named: "words")?[0]?.locked { $0.log.logEndOffset.rawValue }
    }

    private func produce(_ bytes: Int = 10) throws -> Int16 {
        try cluster.ask(leader(), FullDiskTests.request(bytes), version: 12)
            .responses[0].partitionResponses[0].errorCode
    }

    private func expectRecovery() throws {
        try cluster.run {
            if cluster.clock.now.monotonicMs % 1000 == 0 {
                for id in 1...Int32(3) { cluster[id].checkSpace() }
            }
            return isr == [1, 2, 3] && cluster.nodes.values.allSatisfy(\.fullDirectories.isEmpty)
        }
        #expect(try produce() == 0)
        #expect(Set(isr.map(end)).count == 1)
    }

    @Test(arguments: [1, 3]) func oneFullNodeDoesNotStopWrites(full: Int32) throws {
        cluster[full].setFree(limit - 1)
        try cluster.run(ms: 2000) { !isr.contains(full) }
        for _ in 0..<3 {
            try cluster.run(for: 1000)
            #expect(try produce() == 0)
        }
        #expect(end(on: full) == 1 && !isr.contains(full))
        cluster[full].setFree(4 * limit)
        try expectRecovery()
    }

    /// The paused replica ends at offset 1.
    @Test(arguments: [1, 2]) func pausedReplicaFollowsTheLogStart(to offset: Int64) throws {
        cluster[3].setFree(limit - 1)
        try cluster.run(for: 2000)
        for _ in 0..<2 { #expect(try produce() == 0) }
        var request = FullDiskTests.deleteRecords
        request.topics[0].partitions[0].offset = offset
        #expect(try cluster.ask(1, request).topics[0].partitions[0].lowWatermark == offset)
        try expectRecovery()
    }

    @Test func followerThatTheISRNeedsStopsAtHalfTheLimit() throws {
        cluster[3].setFree(limit - 1)
        try cluster.run(for: 2000)
        cluster[2].setFree(limit - 1)
        try cluster.run(for: 2000)
        #expect(try produce(60_000) == 0)
        #expect(try produce(60_000) == KafkaError.requestTimedOut.rawValue)
        #expect(cluster[2].freeBytes >= limit / 2)
    }

    @Test func fullClusterServesEverythingButProduce() throws {
        for id in 1...Int32(3) { cluster[id].setFree(limit - 1) }
        try cluster.run(for: 3000)
        #expect(try produce() == KafkaError.kafkaStorageError.rawValue)
        #expect(try cluster[leader()].connect().fetch("words").count == 1)
        let commit = try cluster.ask(
            leader(of: "__consumer_offsets"), TestClient.commitRequest(1, group: "g"), version: 9)
        #expect(commit.topics[0].partitions[0].errorCode == 0)
        var marker = WriteTxnMarkersRequest.WritableTxnMarker()
        marker.topics = [.init(name: "words", partitionIndexes: [0])]
        let written = try cluster.ask(leader(), WriteTxnMarkersRequest(markers: [marker]))
        #expect(written.markers[0].topics[0].partitions[0].errorCode == 0)
        _ = try cluster.ask(1, FullDiskTests.config("retention.bytes", "0", ofTopic: "words"))
        try expectRecovery()
    }
}
