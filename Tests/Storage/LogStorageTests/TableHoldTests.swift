import KafkaWire
import Testing

@testable import LogStorage

/// How long retention and compaction keep the records that a table lacks.
@Suite struct TableHoldTests {
    private let files: MemoryFileSystem

    init() throws { files = try TestLog.fileSystem() }

    /// Returns a log of four segments of one record, whose timestamps are 1000, 1100, and so on.
    private func log(writtenAt: Int64 = 0, _ change: (inout LogConfig) -> Void) throws
        -> PartitionLog
    {
        var config = TestLog.config
        change(&config)
        files.setTime(writtenAt)
        let log = try TestLog.open(files, config)
        let value = String(repeating: "v", count: 300)
        for index in 0..<4 as Range<Int64> {
            try log.append(testBatch([TestRecord("k", value, at: 1000 + 100 * index)]))
        }
        return log
    }

    /// Applies retention with a wait of 500 ms, and returns the log start offset.
    private func start(of log: PartitionLog, at now: Int64, table offset: Int64) throws -> Int64 {
        let end = log.logEndOffset
        for var check in try log.timestampChecksAwaitedByRetention(
            now: now, highWatermark: end, expiringUpTo: end)
        {
            check.run()
            try log.complete(check)
        }
        _ = try log.expire(
            now: now, upTo: end, hold: TableHold(offset: Offset(offset), waitMs: 500))
        return log.logStartOffset.rawValue
    }

    @Test func expiredSegmentsWaitForTheLimit() throws {
        let log = try log { $0.retentionMs = 50 }
        #expect(try start(of: log, at: 1550, table: 0) == 0)
        #expect(try start(of: log, at: 1551, table: 0) == 1)
        #expect(try start(of: log, at: 1551, table: 3) == 3)
        #expect(try start(of: log, at: 1551, table: 4) == 4)
    }

    @Test func excessSegmentsWaitUntilTheyAreAsOldAsTheLimit() throws {
        let log = try log { $0.retentionBytes = 1 }
        #expect(try start(of: log, at: 1500, table: 0) == 0)
        #expect(try start(of: log, at: 1501, table: 0) == 1)
        #expect(try start(of: log, at: 1501, table: 2) == 2)
    }

    @Test func recordsThatArriveExpiredWaitFromTheirArrival() throws {
        let log = try log(writtenAt: 9000) { $0.retentionMs = 50 }
        #expect(try start(of: log, at: 9500, table: 0) == 0)
        #expect(try start(of: log, at: 9501, table: 0) == 4)
    }

    @Test func theCleanerStopsAtTheFirstRecentSegmentThatTheTableLacks() throws {
        let log = try log(writtenAt: 2000) { $0.compact = true }
        func end(table offset: Int64, cleaned: Int64 = 0, at now: Int64) throws -> Int64 {
            try log.cleanableEnd(
                under: TableHold(offset: Offset(offset), waitMs: 500), checkpoint: Offset(cleaned),
                now: now
            ).rawValue
        }
        #expect(try end(table: 1, at: 2500) == 1)
        #expect(try end(table: 1, at: 2501) == .max)
        #expect(try end(table: 0, cleaned: 2, at: 2500) == 2)
        #expect(try end(table: 3, at: 2500) == .max)
    }
}
