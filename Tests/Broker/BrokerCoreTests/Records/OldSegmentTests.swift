import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import LogStorage
@testable import PartitionCells

/// Tests that no thread blocks on the disk while it holds the lock of a log with many segments,
/// none of which is in memory after a restart.
@Suite struct OldSegmentTests {
    /// Far more segments than one lookup may load without making progress.
    private static let segments = 5 * PartitionCell.maxPrefetches
    private let node: TestNode
    private let client: TestClient
    private let readsBefore: Int

    /// Each segment has four records, one second apart. The first record belongs to a transaction
    /// that is aborted at the end.
    init() throws {
        let writing = try TestNode()
        let writer = writing.connect()
        try writer.createTopic(
            "old",
            configs: [
                "segment.ms": "3500", "index.interval.bytes": "1", "retention.ms": "3600000",
            ])
        var producer = try TestProducer(writer, "tx", timeoutMs: 900_000)
        #expect(try producer.produce(["aborted"], to: "old") == KafkaError.none)
        for number in 1..<4 * Self.segments {
            writing.advance(ms: 1000)
            try writer.produce(["\(number)"], to: "old")
        }
        #expect(try producer.end(commits: false) == KafkaError.none)
        node = try writing.restarted()
        client = node.connect()
        node.fileSystem.dropCaches()
        readsBefore = node.fileSystem.readsFromDisk
    }

    private var waits: Int { node.fileSystem.readsFromDisk - readsBefore }

    private func cell() throws -> PartitionCell { try #require(node.view.topic(named: "old")?[0]) }

    private func offset(at timestamp: Int64) throws -> Int64 {
        let requested = ListOffsetsRequest.ListOffsetsTopic(
            name: "old", partitions: [.init(partitionIndex: 0, timestamp: timestamp)])
        let response = try client.call(
            ListOffsetsRequest(replicaID: -1, topics: [requested]), version: 7)
        return response.topics[0].partitions[0].offset
    }

    @Test(arguments: [0, 101, 4 * segments - 1]) func findsRecordByTimestamp(number: Int) throws {
        #expect(try offset(at: VirtualClock.startMs + Int64(1000 * number)) == Int64(number))
        #expect(waits == 0)
    }

    @Test func findsMaxTimestamp() throws {
        #expect(try offset(at: -3) == Int64(4 * Self.segments - 1))
        #expect(waits == 0)
    }

    @Test func firstSegmentReportsAbortInLastSegment() throws {
        #expect(try client.committed("old") == ["1", "2", "3"])
        #expect(waits == 0)
    }

    @Test func retentionReadsSegmentTimestamps() throws {
        node.maintain { $0.applyRetention(now: VirtualClock.startMs + 3_600_000 + 199_500) }
        #expect(try cell().locked { $0.log.logStartOffset } == Offset(200))
        // A `TimestampCheck`, which has no lock, reads each expired segment.
        #expect(waits <= 50)
    }

    @Test func releasesLockAfterAFewSegments() throws {
        for name in try node.fileSystem.list("/data/old-0") {
            try node.fileSystem.open("/data/old-0/" + name, .read).prefetch(at: 0, count: 1 << 20)
        }
        var turns = 0
        _ = try cell().lookUp { replica throws(LogError) in
            turns += 1
            return try replica.log.maxTimestampOffset()
        }
        // The timestamps of the active segment were loaded at startup.
        #expect(turns == (Self.segments - 2) / ReadAccess.maxSurveys + 1)
    }

    @Test func lookupBlocksAfterRepeatedEviction() throws {
        let found = try cell().lookUp { replica throws(LogError) in
            node.fileSystem.dropCaches()
            return try replica.log.maxTimestampOffset()
        }
        #expect(found?.offset == Offset(Int64(4 * Self.segments - 1)))
        #expect(waits > 0)
    }

    @Test func closesSegmentsOpenedByReaders() throws {
        weak let file = try cell().lookUp { replica throws(LogError) in
            try replica.log.read(from: .zero, maxBytes: 1, upTo: Offset(1), atLeastOneBatch: true)
        }.slice?.file
        #expect(file != nil)
        node.maintain { $0.applyRetention(now: node.clock.now.wallMs) }
        #expect(file == nil)
    }
}
