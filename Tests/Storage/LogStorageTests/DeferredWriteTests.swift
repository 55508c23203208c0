import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Small batches may be buffered in memory, but they are written before any use of the file.
@Suite struct DeferredWriteTests {
    private let files: MemoryFileSystem
    private let log: PartitionLog

    init() throws {
        files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = 4 * SegmentTail.maxUnbudgetedBytes
        log = try TestLog.open(files, config)
    }

    private func appendDeferred(_ value: String) throws {
        try log.append(testBatch([TestRecord(nil, value)]), mayDeferWrite: true)
    }

    private func values(of log: PartitionLog) throws -> [String?] {
        try log.allRecords().map { TestRecord($0).value }
    }

    private func valuesAfterKill() throws -> [String?] {
        try values(of: TestLog.open(files.afterKill(), log.config))
    }

    @Test func deletedLogWritesNothing() throws {
        try appendDeferred("a")
        log.retire()
        try log.writeDeferred()
        #expect(try valuesAfterKill().isEmpty)
    }

    @Test func coalescesBatchesIntoOneWrite() throws {
        files.fail(.init(after: 1, operation: "write", suffix: ".log", isPermanent: true))
        for value in ["a", "b", "c"] { try appendDeferred(value) }
        #expect(log.logEndOffset == Offset(3) && log.hasDeferredWrite)
        #expect(try valuesAfterKill().isEmpty)
        try log.writeDeferred()
        #expect(!log.hasDeferredWrite)
        #expect(try valuesAfterKill() == ["a", "b", "c"])
    }

    @Test func readReturnsDeferredBatches() throws {
        try appendDeferred("a")
        #expect(try values(of: log) == ["a"])
    }

    @Test func eventLoopReadsNoBatchWhoseWriteFails() throws {
        try appendDeferred("a")
        files.fail(.init(operation: "write", suffix: ".log"))
        #expect(throws: LogError.self) {
            try log.read(
                from: .zero, maxBytes: .max, upTo: log.logEndOffset, atLeastOneBatch: true,
                cachedOnly: true)
        }
    }

    @Test func flushMakesDeferredBatchesDurable() throws {
        try appendDeferred("a")
        log.closeIdleFiles()
        try log.flush()
        #expect(try values(of: TestLog.open(files.afterPowerCut(), log.config)) == ["a"])
    }

    @Test func laterWriteFollowsDeferredBatches() throws {
        try appendDeferred("a")
        try log.append(testBatch([TestRecord(nil, "b")]))
        #expect(try valuesAfterKill() == ["a", "b"])
    }

    @Test func newSegmentLeavesNoGap() throws {
        try appendDeferred("a")
        log.config.segmentBytes = 100
        try log.append(testBatch([TestRecord(nil, "b")]))
        #expect(log.segmentCount == 2)
        #expect(try valuesAfterKill() == ["a", "b"])
    }

    @Test func truncationDropsDeferredBatches() throws {
        for value in ["a", "b"] { try appendDeferred(value) }
        try log.truncate(to: Offset(1))
        try log.append(testBatch([TestRecord(nil, "c")]))
        #expect(try valuesAfterKill() == ["a", "c"])
    }

    @Test(arguments: [0, 1]) func limitsDeferredBytes(beyond: Int) throws {
        let sample = String(repeating: "x", count: SegmentTail.maxUnbudgetedBytes)
        let overhead = try testBatch([TestRecord(nil, sample)]).count - sample.count
        try appendDeferred(String(sample.dropFirst(overhead - beyond)))
        #expect(log.sizeInBytes == SegmentTail.maxUnbudgetedBytes + beyond)
        #expect(log.hasDeferredWrite == (beyond == 0))
    }

    @Test func retriesPartiallyFailedWrite() throws {
        for value in ["a", "b"] { try appendDeferred(value) }
        files.fail(.init(operation: "write", suffix: ".log", partialBytes: 80))
        #expect(throws: FileError.self) { try log.writeDeferred() }
        #expect(try valuesAfterKill() == ["a"])
        try log.append(testBatch([TestRecord(nil, "c")]))
        #expect(try valuesAfterKill() == ["a", "b", "c"])
    }

    @Test func failedWriteFailsTheFlush() throws {
        try appendDeferred("a")
        files.fail(.init(operation: "write", suffix: ".log"))
        #expect(throws: LogError.self) { try log.flush() }
        #expect(log.flushedOffset == .zero && log.failure != nil)
    }
}
