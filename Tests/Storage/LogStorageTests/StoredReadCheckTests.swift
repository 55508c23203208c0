import KafkaWire
import Testing

@testable import LogStorage

/// Tests that consumers receive no damaged data from the disk, even before a scrub.
@Suite struct StoredReadCheckTests {
    private let files: MemoryFileSystem

    init() throws { files = try TestLog.fileSystem() }

    private func read(_ log: PartitionLog, from offset: Int64) throws -> LogRead {
        try log.read(
            from: Offset(offset), maxBytes: 1 << 20, upTo: log.logEndOffset, atLeastOneBatch: true,
            listingAborted: true, verifying: true)
    }

    private func reopened(_ log: PartitionLog) throws -> PartitionLog {
        try log.flush()
        try log.close()
        return try TestLog.open(files, log.config, clean: true)
    }

    @Test(arguments: [1, 30_000, 200_000]) func stopsBeforeAWrongChecksum(_ size: Int) throws {
        var log = try TestLog.open(files, LogConfig())
        let record = TestRecord("k", String(repeating: "v", count: size))
        for _ in 0..<4 { try log.append(testBatch([record])) }
        log = try reopened(log)
        let batchBytes = log.active.size / 4
        #expect(try read(log, from: 0).slice?.count == 4 * batchBytes)
        try files.flipBit(of: log.active.path(.log), at: 3 * batchBytes - 2)
        let before = try read(log, from: 0)
        #expect(before.nextOffset == Offset(2) && before.slice?.count == 2 * batchBytes)
        #expect(throws: LogError.self) { try read(log, from: 2) }
        #expect(log.hasDamage)
        #expect(try read(log, from: 3).slice?.count == batchBytes)
    }

    /// Returns a log whose first batch is aborted in the last of its segments.
    private func abortedLog(segments: Int) throws -> PartitionLog {
        let log = try TestLog.open(files)
        let producer = TestProducer(id: 7, isTransactional: true)
        try log.append(testBatch([TestRecord("k", "aborted")], by: producer))
        while log.segmentCount < segments { try log.append(testBatch([TestRecord("k", "v")])) }
        try log.append(testMarker(commit: false, of: producer), origin: .coordinator)
        return try reopened(log)
    }

    @Test(arguments: [0, 1]) func seeksMarkersUpToTheSegmentLimit(excess: Int) throws {
        var log = try abortedLog(segments: StoredReadCheck.lookAheadSegments + excess)
        let path = log.active.path(.transactionIndex)
        try log.close()
        try files.put(path, "")
        log = try TestLog.open(files, clean: true)
        _ = try? read(log, from: 0)
        #expect(log.hasDamage == (excess == 0))
    }

    /// The damage is to the producer id or the first offset, or the file is emptied.
    @Test(arguments: [9, 17, nil] as [Int?], [1, 3])
    func rejectsAWrongTransactionIndex(_ position: Int?, segments: Int) throws {
        var log = try abortedLog(segments: segments)
        #expect(try read(log, from: 0).aborted.count == 1)
        let path = log.active.path(.transactionIndex)
        try log.close()
        if let position {
            try files.flipBit(of: path, at: position)
        } else {
            try files.put(path, "")
        }
        log = try TestLog.open(files, clean: true)
        #expect(throws: LogError.self) { try read(log, from: 0) }
        #expect(log.damage[log.active.baseOffset]?.rewrites == true)
    }
}
