import KafkaWire
import Testing

@testable import LogStorage

/// A read ends with the last batch that fits, which the index helps to find.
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

    @Test func skipsIntermediateBatchHeaders() throws {
        let (files, log, size) = try makeLog(valueBytes: 16_000)
        files.fail(.init(after: 5, operation: "read", suffix: ".log", isPermanent: true))
        let read = try log.read(
            from: .zero, maxBytes: 90 * size + 100, upTo: log.logEndOffset, atLeastOneBatch: true)
        #expect(read.nextOffset == Offset(90))
    }
}
