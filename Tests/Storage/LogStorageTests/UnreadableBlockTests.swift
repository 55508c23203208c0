import KafkaWire
import Testing

@testable import LogStorage

/// Tests reads and truncations around a bad block.
@Suite struct UnreadableBlockTests {
    @Test func readsEndAtABadBlockOrSkipIt() throws {
        let files = MemoryFileSystem()
        let block = FileError.blockBytes
        try files.replaceFile("/file", with: Array(repeating: 1, count: 2 * block + 10))
        files.setBadBlock(block..<2 * block, of: "/file")
        let file = try files.open("/file", .read)
        let (bytes, error) = try file.readUpToBadBlock(at: 5, count: 3 * block)
        #expect(bytes.count == block - 5 && error?.isUnreadable == true)
        let expected: [[UInt8]] = [
            [1], .init(repeating: 0, count: block), .init(repeating: 1, count: 10),
        ]
        #expect(
            try file.readZeroingBadBlocks(at: block - 1, count: 3 * block)
                == expected.flatMap { $0 })
        files.setBadBlock(2 * block..<3 * block, of: "/file")
        #expect(try file.readZeroingBadBlocks(at: 2 * block - 1, count: block).count == 11)
    }

    /// No other replica can repair records that have diverged.
    @Test func divergedRecordsAreSetAside() throws {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files)
        let batch = try testBatch([TestRecord("k", "v")])
        for _ in 0..<2 { try log.append(batch) }
        try log.flush()
        files.setBadBlock(batch.count..<2 * batch.count, of: TestLog.path(0, .log))
        var planned = try #require(try log.planSetAside(from: Offset(1)))
        try planned.copy()
        #expect(try log.truncate(planned)?.bytes == batch.count)
        #expect(log.logEndOffset == Offset(1) && log.failure == nil)
    }
}
