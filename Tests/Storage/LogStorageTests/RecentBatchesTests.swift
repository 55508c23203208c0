import KafkaWire
import Testing

@testable import LogStorage

/// Readers near the end of a log find their batches without reading files.
@Suite struct RecentBatchesTests {
    private let files: MemoryFileSystem
    private let log: PartitionLog

    init() throws {
        files = try TestLog.fileSystem()
        var config = TestLog.config
        config.segmentBytes = 1 << 20
        log = try TestLog.open(files, config)
    }

    private func append(batches: Int, of text: String = "word") throws {
        for number in 0..<batches {
            let records = Array(repeating: TestRecord(nil, text), count: 1 + number % 3)
            try log.append(try testBatch(records))
        }
    }

    /// Position, bytes and next offset of reads from each offset, within several bounds.
    private func reads(cachedOnly: Bool) throws -> [[Int]] {
        var found: [[Int]] = []
        for offset in 0...log.logEndOffset.rawValue {
            for (bytes, ahead) in [(10, 100), (200, 100), (1 << 20, 100), (1 << 20, 4)] {
                let read = try log.read(
                    from: Offset(offset), maxBytes: bytes, upTo: Offset(offset + Int64(ahead)),
                    atLeastOneBatch: true, cachedOnly: cachedOnly)
                found.append([
                    read.slice?.position ?? -1, read.slice?.count ?? 0,
                    Int(read.nextOffset.rawValue),
                ])
            }
        }
        return found
    }

    @Test(arguments: [1, RecentBatches.most, RecentBatches.most + 1, 3 * RecentBatches.most])
    func cachedBatchesMatchFiles(batches: Int) throws {
        try append(batches: batches)
        #expect(try reads(cachedOnly: true) == reads(cachedOnly: false))
    }

    @Test func truncatedBatchesAreEvicted() throws {
        try append(batches: 12)
        try log.truncate(to: Offset(6))
        try append(batches: 5, of: "a longer one")
        #expect(try reads(cachedOnly: true) == reads(cachedOnly: false))
    }

    @Test(arguments: [(RecentBatches.most, false), (RecentBatches.most + 1, true)])
    func onlyOlderBatchesNeedIndexLookup(batches: Int, readsFiles: Bool) throws {
        try append(batches: batches)
        try log.flush()
        files.dropCaches()
        let read = try log.read(
            from: .zero, maxBytes: 1 << 20, upTo: log.logEndOffset, atLeastOneBatch: true,
            cachedOnly: true)
        #expect(read.slice?.count == (readsFiles ? nil : log.sizeInBytes))
        #expect(read.cold != nil)
    }
}
