import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import RemoteLog
import Testing

@testable import BrokerCore
@testable import TieredStorage

/// Tests followers of tiered partitions. Segments are rolled by hand, so their offsets are exact.
@Suite struct ReplicaRebuildTests {
    private static func topic(
        replicas: [Int32] = [2], keepsLocal: Bool = false, skips: Bool = true
    ) throws -> ReplicatedTopic {
        let store = MemoryStore()
        let configs = [
            "remote.storage.enable": "true", "retention.ms": "-1",
            "local.retention.bytes": keepsLocal ? "-2" : "1",
            "unclean.leader.election.enable": "true",
        ]
        let nodeConfigs = ["follower.fetch.last.tiered.offset.enable": "\(skips)"]
        return try ReplicatedTopic(replicas: replicas, configs: configs, nodeConfigs: nodeConfigs) {
            TestStores(own: store)
        }
    }

    private func roll(_ topic: ReplicatedTopic, on node: Int32) throws {
        let log = try topic.log(node)
        #expect(try log.rollActiveSegment(olderThanMs: 0, now: topic.cluster.clock.now.wallMs))
    }

    /// Produces records as one segment of the leader, and waits for its upload.
    private func upload(
        _ sequences: Range<Int32>, to topic: ReplicatedTopic, producer: Int64 = 7
    ) throws {
        for sequence in sequences { try topic.produce(sequence, producer: producer) }
        try roll(topic, on: topic.leader)
        let log = try topic.log(topic.leader)
        try topic.cluster.run { log.uploadedEnd == log.logEndOffset }
    }

    private func trim(_ topic: ReplicatedTopic, on node: Int32, to offset: Int64) throws {
        let log = try topic.log(node)
        try topic.cluster.run {
            topic.cluster[node].maintain { $0.applyRetention(now: topic.cluster.clock.now.wallMs) }
            return log.localStartOffset == Offset(offset)
        }
    }

    private func expectSameState(_ topic: ReplicatedTopic, on follower: Int32) throws {
        let ours = try topic.log(follower)
        let theirs = try topic.log(topic.leader)
        #expect(ours.logStartOffset == theirs.logStartOffset)
        #expect(ours.logEndOffset == theirs.logEndOffset)
        #expect(
            ours.activeProducers().map(\.producerID) == theirs.activeProducers().map(\.producerID))
        #expect(ours.activeProducers().map(\.batches) == theirs.activeProducers().map(\.batches))
        for offset in (0..<theirs.logEndOffset.rawValue).map({ Offset($0) }) {
            #expect(ours.epoch(of: offset) == theirs.epoch(of: offset))
        }
    }

    @Test(arguments: [true, false]) func newReplicaCopiesOnlyTheTail(leaderIsWhole: Bool) throws {
        let topic = try Self.topic(keepsLocal: leaderIsWhole)
        try upload(0..<3, to: topic, producer: 5)
        try upload(0..<3, to: topic)
        try topic.produce(3)
        if !leaderIsWhole { try trim(topic, on: 2, to: 6) }
        let status = try #require(topic.cluster[2].view.tierStatuses(now: 0).first)
        try topic.reassign(to: [2, 3])
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 3)
        #expect(try topic.log(3).localStartOffset == Offset(6))
        #expect(try Int64(topic.log(3).sizeInBytes) == status.copyBytes)
        #expect(status.remoteBytes == 6 * status.copyBytes)
        // The state survives a crash, and the new replica can lead.
        topic.cluster.kill(3)
        try topic.cluster.start(3)
        try topic.reassign(to: [3])
        try topic.awaitSync(of: [3])
        #expect(try topic.produce(2, producer: 5) == 2)
        #expect(try topic.values(0..<7) == ["5:0", "5:1", "5:2", "7:0", "7:1", "7:2", "7:3"])
    }

    @Test func replicaOfAPartitionWithoutUploadsJoinsWithoutDelay() throws {
        let topic = try Self.topic()
        try topic.produce(0)
        try topic.reassign(to: [2, 3])
        try topic.cluster.run(ms: 2000) { topic.inSync == [2, 3] }
        try expectSameState(topic, on: 3)
    }

    @Test func replicaSkipsOnlyWhatTheLeaderMayDelete() throws {
        let topic = try Self.topic(keepsLocal: true)
        try upload(0..<2, to: topic)
        try upload(2..<4, to: topic)
        // As if the second segment were adopted, and the store could not be written.
        try topic.stores(2).fails = { _ in TestStores.down }
        try topic.log(2).uploadedEnd = Offset(2)
        try topic.reassign(to: [2, 3])
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 3)
        #expect(try topic.log(3).localStartOffset == Offset(2))
    }

    @Test func turningTieringOffDeletesTheRecordsThatAReplicaSkipped() throws {
        let topic = try Self.topic(keepsLocal: true)
        try upload(0..<3, to: topic)
        try topic.produce(3)
        try topic.reassign(to: [2, 3])
        try topic.awaitSync(of: [2, 3])
        try topic.alter(["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
        try topic.cluster.run { try topic.log(3).logStartOffset == Offset(3) }
        #expect(try topic.produce(4) == 4 && topic.offset(-2) == .success(0))
        try topic.reassign(to: [3])
        try topic.awaitSync(of: [3])
        #expect(try topic.offset(-2) == .success(3) && topic.values(3..<5) == ["7:3", "7:4"])
    }

    @Test func withoutSkippingAReplicaStartsAtTheLeadersLocalStart() throws {
        let topic = try Self.topic(skips: false)
        try upload(0..<2, to: topic)
        try topic.produce(2)
        try trim(topic, on: 2, to: 2)
        try topic.alter(["local.retention.bytes": "-2"])
        try upload(3..<5, to: topic)
        try topic.reassign(to: [2, 3])
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 3)
        #expect(try topic.log(3).localStartOffset == Offset(2))
    }

    /// KAFKA-19599, KAFKA-19523
    @Test func newReplicaWaitsForTheStoreWithoutABusyLoop() throws {
        let topic = try Self.topic()
        try upload(0..<2, to: topic)
        try topic.produce(2)
        try trim(topic, on: 2, to: 2)
        let stores = try topic.stores(3)
        stores.fails = { _ in TestStores.down }
        stores.requests = []
        try topic.reassign(to: [2, 3])
        try topic.run(ms: 12_000)
        let listings = stores.requests.count {
            if case .list(let prefix) = $0 { prefix.contains("partitions") } else { false }
        }
        #expect((3...10).contains(listings))
        #expect(topic.inSync == [2] && topic.hasReported("the store is down", on: 3))
        let counters = topic.cluster[3].view.tieringMetrics?.snapshot.totals
        #expect(counters?[.buildAuxStateErrors] == counters?[.buildAuxStateRequests])
        #expect(counters?[.buildAuxStateErrors] != nil)
        stores.fails = { _ in nil }
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 3)
    }

    @Test func whileTheStoreIsDownAWholeLogIsCopiedFromTheLeader() throws {
        let topic = try Self.topic(keepsLocal: true)
        try upload(0..<3, to: topic)
        try topic.stores(3).fails = { _ in TestStores.down }
        try topic.reassign(to: [2, 3])
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 3)
        #expect(try topic.log(3).localStartOffset == .zero)
        #expect(topic.hasReported("the store is down", on: 3))
    }

    @Test func damagedSnapshotIsNamedAndNotInstalled() throws {
        let topic = try Self.topic()
        try upload(0..<2, to: topic)
        try topic.produce(2)
        try trim(topic, on: 2, to: 2)
        let stores = try topic.stores(3)
        let topicID = try #require(topic.cell(2)).topicID
        let segment = try #require(try stores.catalog(topicID)?.segments.last)
        stores.objects[segment.indexesKey]?[segment.indexes.producerSnapshot.upperBound - 1] ^= 1
        try topic.reassign(to: [2, 3])
        try topic.cluster.run { topic.hasReported(segment.indexesKey, on: 3) }
        #expect(try topic.log(3).logEndOffset == .zero)
    }

    /// KAFKA-15241
    ///
    /// The new leader's local log starts within a segment that its election cuts, so no snapshot
    /// describes it. The old leader has diverged below its own local start.
    @Test func deposedLeaderIsRebuiltFromACutSegment() throws {
        let topic = try Self.topic(replicas: [2, 3])
        try upload(0..<2, to: topic, producer: 5)
        for sequence in Int32(0)..<2 { try topic.produce(sequence) }
        try roll(topic, on: 3)
        try topic.produce(0, producer: 6)
        topic.cluster.isolated = [3]
        try topic.awaitSync(of: [2])
        try upload(2..<5, to: topic)
        try topic.produce(5)
        try trim(topic, on: 2, to: 8)
        try trim(topic, on: 3, to: 4)
        topic.cluster.kill(2)
        topic.cluster.isolated = []
        try topic.awaitSync(of: [3])
        #expect(try topic.produce(1, producer: 6) == 5)
        try topic.cluster.start(2)
        try topic.awaitSync(of: [2, 3])
        try expectSameState(topic, on: 2)
        #expect(try topic.log(2).localStartOffset == Offset(2))
        try topic.reassign(to: [2])
        try topic.awaitSync(of: [2])
        #expect(try topic.values(0..<6) == ["5:0", "5:1", "7:0", "7:1", "6:0", "6:1"])
    }
}
