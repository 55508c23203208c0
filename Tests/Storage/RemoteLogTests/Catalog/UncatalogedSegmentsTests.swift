import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// Tests which orphans a sweep keeps. The orphan has offsets 4 to 9, all in leader epoch 3.
@Suite struct UncatalogedSegmentsTests {
    private let store = MemoryStore()
    private let segment: RemoteSegment

    init() {
        var random = SplitMix64(seed: 1)
        let id = SegmentManifest.newID(using: &random)
        let topicID = KafkaUUID(high: 1, low: 2)
        let layout = BucketLayout(topicID: topicID, partition: 0)
        segment = RemoteSegment(
            key: layout.segmentKey(topic: "t", baseOffset: Offset(4), id: id),
            offsets: Offset(4)..<Offset(10), used: Offset(4)..<Offset(10), size: 1, maxTimestamp: 1,
            indexes: .init(
                offset: 0..<0, timestamp: 0..<0, producerSnapshot: 0..<0, leaderEpoch: 0..<0,
                transaction: 0..<0))
        let manifest = SegmentManifest(
            segment, id: id, topic: "t", topicID: topicID, partition: 0, broker: BrokerID(1),
            writtenMs: 1, epochs: [EpochStart(epoch: LeaderEpoch(3), startOffset: .zero)])
        store.objects[segment.manifestKey] = manifest.bytes
    }

    private func isKept(
        epochs: [(Int32, Int64)], start: Int64 = 0, end: Int64 = 20, isBackup: Bool = false,
        isExpired: Bool = false, objectCount: Int = 3
    ) throws -> Bool {
        let history = epochs.map { EpochStart(epoch: LeaderEpoch($0.0), startOffset: Offset($0.1)) }
        let lineage = Lineage(
            logStartOffset: Offset(start), localStartOffset: Offset(start), endOffset: Offset(end),
            epochs: history)
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        let search = UncatalogedSegments(lineage, isBackup: isBackup) { _, _ in isExpired }
        var found: Result<[String], StoreError>?
        search.find(among: Array(segment.objectKeys.prefix(objectCount)), in: scheduler.client()) {
            found = $0
        }
        store.drain(scheduler)
        return try #require(found).get() == [segment.key]
    }

    @Test(arguments: [false, true]) func keepsRecordsThatTheLogLacks(isBackup: Bool) throws {
        #expect(try !isKept(epochs: [(3, 0), (5, 10)], isBackup: isBackup))
        #expect(try isKept(epochs: [(3, 0)], end: 9, isBackup: isBackup))
        #expect(try isKept(epochs: [(5, 0)], isBackup: isBackup))
        // The uploader of a backup may never have seen the records of epoch 5.
        #expect(try isKept(epochs: [(3, 0), (5, 9)], isBackup: isBackup) == !isBackup)
    }

    @Test func dropsExpiredAndIncompleteSegments() throws {
        #expect(try !isKept(epochs: [(5, 0)], isExpired: true))
        #expect(try !isKept(epochs: [(5, 5)], start: 5))
        #expect(try !isKept(epochs: [(5, 0)], objectCount: 2))
    }

    @Test func keepsASegmentWhoseManifestIsUnreadable() throws {
        store.objects[segment.manifestKey] = [1]
        #expect(try isKept(epochs: [(3, 0)]))
    }
}
