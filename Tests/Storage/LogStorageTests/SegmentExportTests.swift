import KafkaWire
import Testing

@testable import LogStorage

/// The files of closed segments, as an upload reads them.
@Suite struct SegmentExportTests {
    private let files: MemoryFileSystem
    private let log: PartitionLog

    /// Creates a log whose third segment has the abort marker for offsets 0 and 1.
    init() throws {
        files = try TestLog.fileSystem()
        log = try TestLog.open(files, TestLog.tiered)
        let producer = TestProducer(id: 7, isTransactional: true)
        try log.appendSegments(2, by: producer)
        try log.append(try testMarker(commit: false, of: producer), origin: .coordinator, epoch: 2)
        try log.appendSegments(2, epoch: 3)
    }

    @Test func exportsFilesThatOutliveTheSegment() throws {
        let closed = log.closedSegments(endingAbove: Offset(2))
        #expect(closed.map(\.offsets) == [Offset(2)..<Offset(3), Offset(3)..<Offset(4)])
        #expect(closed.allSatisfy { !$0.isDurable })
        #expect(try log.exportSegment(at: Offset(4)) == nil)
        let export = try #require(try log.exportSegment(at: Offset(2)))
        let bytes = try files.readFile(TestLog.path(2, .log), limit: 1000)
        try log.trim(uploaded: 4)
        #expect(try log.isCurrent(export) && export.log.bytes() == bytes)
        #expect(export.epochCheckpoint == Array("0\n2\n1 0\n2 2\n".utf8))
        let aborts = try #require(export.transactionIndex).bytes()
        let aborted = AbortedTransaction(
            producerID: ProducerID(7), firstOffset: .zero, lastOffset: Offset(2),
            lastStableOffset: Offset(3))
        #expect(IndexContents.abortedTransactions(aborts[...]) == [aborted])
        try log.truncate(to: Offset(4))
        #expect(!log.isCurrent(export))
    }

    @Test func rebuildsSnapshotsThatRecoveryDeleted() throws {
        let recovered = try TestLog.open(files.afterKill(), TestLog.tiered)
        #expect(recovered.snapshots.offsets.isEmpty)
        for base in Int64(0)..<4 {
            let export = try #require(try recovered.exportSegment(at: Offset(base)))
            let written = try files.readFile(TestLog.path(base + 1, .producerSnapshot), limit: 1000)
            #expect(try export.producers.read() == written)
        }
    }

    @Test func rollsByTheClockInsteadOfRecordTimestamps() throws {
        #expect(try !log.rollActiveSegment(olderThanMs: 100, now: 1099))
        #expect(try log.rollActiveSegment(olderThanMs: 100, now: 1100))
        #expect(try !log.rollActiveSegment(olderThanMs: 100, now: 5000))
        try log.appendSegments(1, epoch: 3, at: 5)
        #expect(try !log.rollActiveSegment(olderThanMs: 100, now: 1199))
    }

    @Test(arguments: [".log", ".index", ".timeindex"])
    func keepsRecordsThatFollowAFailedRoll(suffix: String) throws {
        let files = try TestLog.fileSystem()
        var config = TestLog.tiered
        config.segmentBytes = 1 << 20
        let log = try TestLog.open(files, config)
        try log.appendSegments(1)
        files.fail(.init(operation: "create", suffix: "1" + suffix))
        #expect(throws: LogError.self) { try log.rollActiveSegment(olderThanMs: 0, now: 1000) }
        try log.appendSegments(2)
        try log.flush()
        let recovered = try TestLog.open(files, config)
        #expect(recovered.logEndOffset == Offset(3) && recovered.setAside == nil)
    }
}
