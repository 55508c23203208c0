import KafkaProtocol
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests total retention, DeleteRecords and turning tiering off.
@Suite struct RemoteExpiryTests {
    /// KAFKA-15047.
    @Test func quietTopicIsRolledUploadedAndExpired() throws {
        let test = try UploadingNode([
            "martlet.remote.upload.interval.ms": "3000", "retention.ms": "10000",
        ])
        try test.produce(1)
        test.run(seconds: 2)
        #expect(try test.uploaded.isEmpty)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<1 && test.starts[0] == 0)
        test.run(seconds: 10)
        #expect(try test.starts == [1, 1] && test.stores.keys(endingIn: ".log").isEmpty)
        #expect(test.hasReported("deleting offsets 0 to 0 of t-0 from both tiers"))
    }

    /// KAFKA-20091.
    @Test(arguments: ["1", "-2"]) func keepsRecordsOfExactlyTheRetentionAge(local: String) throws {
        let test = try UploadingNode(
            ["retention.ms": "5000", "local.retention.bytes": local],
            broker: ["remote.log.manager.task.interval.ms": "1"])
        try test.produce(3)
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<2 && test.starts[0] == 0)
        test.node.advance(ms: 1)
        #expect(try test.starts[0] == 2)
    }

    /// KAFKA-20732: segments that are in both tiers count once, also before the catalog is known.
    @Test func sizeRetentionCountsEachSegmentOnce() throws {
        let test = try UploadingNode(["retention.bytes": "6500", "local.retention.bytes": "4000"])
        try test.produce(10)
        test.run(seconds: 4)
        #expect(try test.uploaded == 0..<9 && test.starts == [0, 4])
        test.stores.fails = { _ in TestStores.down }
        try test.kill()
        try test.produce(2)
        test.run(seconds: 4)
        #expect(try test.starts == [0, 4])
        test.stores.fails = { _ in nil }
        test.run(seconds: 8)
        #expect(try test.uploaded == 2..<11 && test.starts == [2, 6])
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// KAFKA-16890: a remote segment that overlaps its neighbour counts only for the part in use.
    @Test func overlappingSegmentsCountOnce() throws {
        func segment(_ all: Range<Int64>, from start: Int64) -> RemoteSegment {
            RemoteSegment(
                key: "k", offsets: Offset(all.lowerBound)..<Offset(all.upperBound),
                used: Offset(start)..<Offset(all.upperBound), size: 10 * all.count, maxTimestamp: 0,
                indexes: .init(
                    offset: 0..<0, timestamp: 0..<0, producerSnapshot: 0..<0, leaderEpoch: 0..<0,
                    transaction: 0..<0))
        }
        let retention = TotalRetention(
            Lineage(
                logStartOffset: .zero, localStartOffset: Offset(16), endOffset: Offset(30),
                epochs: []), remote: [segment(0..<10, from: 0), segment(4..<20, from: 10)],
            closed: [], localBytes: 140)
        var config = LogConfig()
        config.retentionMs = -1
        var ends: [Offset?] = []
        for limit in [201, 200, 140] {
            config.retentionBytes = limit
            ends.append(
                try retention.expiredEnd(config, highWatermark: Offset(30), nowMs: 0) { _ in 0 })
        }
        #expect(ends == [nil, Offset(10), Offset(16)])
    }

    @Test func deletesObjectsAfterTheDelay() throws {
        let test = try UploadingNode(broker: ["martlet.remote.delete.delay.ms": "10000"])
        try test.produce(5)
        test.run(seconds: 3)
        try test.deleteRecords(before: 3)
        test.run(seconds: 9)
        #expect(try test.uploaded == 3..<4 && test.stores.keys(endingIn: ".log").count == 4)
        #expect(test.gauges?.deleteLagSegments == 3)
        test.run(seconds: 4)
        #expect(test.gauges?.deleteLagSegments == 0)
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// KAFKA-15351, KAFKA-15352 and KAFKA-17428: a crash after the catalog has dropped segments.
    @Test func nextLeaderKeepsTheStartAndFinishesTheDeletion() throws {
        let test = try UploadingNode()
        try test.produce(5)
        test.run(seconds: 6)
        test.stores.holds = { if case .delete = $0 { true } else { false } }
        try test.alter(["retention.bytes": "1300"])
        test.run(seconds: 5)
        #expect(try test.uploaded == 3..<4 && test.stores.keys(endingIn: ".log").count == 4)
        try test.alter(["retention.bytes": "-1"])
        test.stores.holds = { _ in false }
        try test.kill()
        #expect(try test.starts == [3, 4])
        test.run(seconds: 8)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test(arguments: [false, true]) func turningTieringOffRemovesTheSegments(crashes: Bool) throws {
        let test = try UploadingNode()
        try test.produce(5)
        test.run(seconds: 3)
        if crashes { test.stores.fails = { _ in TestStores.down } }
        try test.alter(["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
        if crashes { try test.kill() }
        test.stores.fails = { _ in nil }
        test.run(seconds: 10)
        #expect(try test.starts == [4, 4] && test.catalog.segments.isEmpty)
        try test.stores.expectNoOrphans(test.topicID)
        try test.alter(["remote.storage.enable": "true"])
        try test.produce(2)
        test.run(seconds: 5)
        #expect(try test.uploaded == 4..<6 && test.starts == [4, 6])
    }

    @Test func interruptedRemovalResumesWithoutItsConfig() throws {
        let test = try UploadingNode()
        try test.produce(5)
        test.run(seconds: 3)
        test.stores.fails = { _ in TestStores.down }
        try test.alter(["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
        try test.alter(["remote.log.delete.on.disable": "false"])
        try test.kill()
        test.run(seconds: 3)
        #expect(test.stores.keys(endingIn: ".log").count == 4)
        test.stores.fails = { _ in nil }
        test.run(seconds: 10)
        #expect(test.stores.keys(endingIn: ".log").isEmpty)
    }

    @Test func topicThatWasNeverTieredSendsNoRequest() throws {
        let test = try UploadingNode(["remote.storage.enable": "false"])
        try test.produce(3)
        test.run(seconds: 10)
        #expect(test.requests.isEmpty)
    }

    @Test func turningTieringOffAndOnAtOnceKeepsLocalRetentionWorking() throws {
        let test = try UploadingNode(["local.retention.bytes": "-1"])
        try test.produce(5)
        test.run(seconds: 3)
        try test.alter(["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
        try test.alter(["remote.storage.enable": "true", "local.retention.bytes": "1"])
        test.node.uploadAndTrim()
        #expect(try test.uploaded == 0..<4 && test.starts == [0, 4])
    }
}
