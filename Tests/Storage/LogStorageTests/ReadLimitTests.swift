import KafkaWire
import Testing

@testable import LogStorage

/// A read ends with the last batch that fits.
@Suite struct ReadLimitTests {
    private static let batchCount = 100

    private func makeLog(
        valueBytes: Int
    ) throws -> (files: MemoryFileSystem, log: PartitionLog, batchBytes: Int) {
        let files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = 1 << 30
        config.indexIntervalBytes = 4096
        let log = try TestLog.open(files, config)
        let batch = try testBatch([TestRecord(nil, String(repeating: "x", count: valueBytes))])
        for _ in 0..<Self.batchCount { try log.append(batch) }
        return (files, log, batch.count)
    }

    @Test(arguments: [10, 1000, 5000]) func readsAllBatchesWithinLimit(valueBytes: Int) throws {
        let (_, log, size) = try makeLog(valueBytes: valueBytes)
        for count in 1..<Self.batchCount - 3 {
            for spare in [0, 1, size - 1] {
                let read = try log.read(
                    from: Offset(3), maxBytes: count * size + spare, upTo: log.logEndOffset,
                    atLeastOneBatch: false)
                #expect(read.slice?.count == count * size)
                #expect(read.nextOffset == Offset(Int64(3 + count)))
            }
        }
    }

    private func read(_ log: PartitionLog, from offset: Int, maxBytes: Int) throws -> LogRead {
        try log.read(
            from: Offset(Int64(offset)), maxBytes: maxBytes, upTo: log.logEndOffset,
            atLeastOneBatch: true, cachedOnly: true)
    }

    /// Each read accesses the file for its headers and the next one, and to check the cache.
    @Test(arguments: [1, 3], [UpcomingBatches.capacity, UpcomingBatches.capacity + 1])
    func sequentialReadersSkipTheSearch(batches: Int, readers: Int) throws {
        let (files, log, size) = try makeLog(valueBytes: 5000)
        let starts = (0..<readers).map { 8 * $0 }
        for start in starts { _ = try read(log, from: start, maxBytes: batches * size + 100) }
        files.fail(
            .init(
                after: (batches + 2) * readers, operation: "read", suffix: ".log", isPermanent: true
            ))
        let positions = try? starts.map {
            try read(log, from: $0 + batches, maxBytes: batches * size + 100).slice?.position
        }
        let expected: [Int?] = starts.map { ($0 + batches) * size }
        #expect(positions == (readers <= UpcomingBatches.capacity ? expected : nil))
    }

    @Test func truncationForgetsTheNextBatch() throws {
        let (_, log, size) = try makeLog(valueBytes: 5000)
        #expect(try read(log, from: 0, maxBytes: 3 * size).nextOffset == Offset(3))
        try log.truncate(to: Offset(2))
        let small = try testBatch([TestRecord(nil, "x")])
        for _ in 0..<2 * RecentBatches.most { try log.append(small) }
        #expect(try read(log, from: 3, maxBytes: 1).slice?.position == 2 * size + small.count)
    }

    @Test func prefetchesFromTheFirstBatchToTheFollowingHeader() throws {
        let (files, log, size) = try makeLog(valueBytes: 5000)
        _ = try read(log, from: 0, maxBytes: 3 * size)
        files.dropCaches()
        let cold = try #require(try read(log, from: 3, maxBytes: 3 * size).cold)
        #expect((cold.position, cold.count) == (3 * size, 3 * size + LogSegment.walkBytes))
    }

    @Test func readsEachBatchHeaderOnce() throws {
        let (files, log, size) = try makeLog(valueBytes: 16_000)
        files.fail(.init(after: 92, operation: "read", suffix: ".log", isPermanent: true))
        let read = try log.read(
            from: .zero, maxBytes: 90 * size + 100, upTo: log.logEndOffset, atLeastOneBatch: true)
        #expect(read.nextOffset == Offset(90))
    }
}
