import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Tests that compaction removes no record on the word of a file without a checksum.
@Suite struct CleanerEvidenceTests {
    private static var config: LogConfig {
        var config = TestLog.config
        config.compact = true
        config.deleteRetentionMs = 0
        return config
    }

    private let files: MemoryFileSystem

    init() throws { files = try TestLog.fileSystem() }

    /// Runs one pass, and returns the next checkpoint.
    private func clean(
        _ log: PartitionLog, from checkpoint: Offset? = nil, now: Int64 = 1000, buffer: Int = 4096
    ) throws -> Offset {
        try log.flush()
        try TestLog.write(.recoveryPoint, log.flushedOffset, files)
        var random = SplitMix64(seed: 1)
        var settings = CleanerSettings()
        settings.ioBufferBytes = buffer
        let end = log.logEndOffset
        let range = try log.cleanableRange(checkpoint: checkpoint, highWatermark: end, now: now)
        let work = CleanerWork(
            try log.cleanerInput(range, highWatermark: end), settings: settings, now: now,
            using: &random)
        while true {
            let step = try work.step()
            if step == .needsLock { _ = try log.swap(work, now: now) }
            if case .done(let result) = step { return result.endOffset }
        }
    }

    /// Closes the active segment, and at least one more.
    private func churn(_ log: PartitionLog) throws {
        for _ in 0..<14 { try log.append(testBatch([TestRecord("filler", "x")])) }
    }

    private func table(_ log: PartitionLog) throws -> [String: String] {
        var values: [String: String] = [:]
        for record in try log.committedRecords().map(TestRecord.init) where record.key != "filler" {
            values[record.key ?? ""] = record.value
        }
        return values
    }

    /// Appends interleaved transactions on a few keys. Returns the committed values.
    private func fill(_ log: PartitionLog, seed: UInt64) throws -> [String: String] {
        var random = SplitMix64(seed: seed)
        var producers = (7...9).map { TestProducer(id: $0, isTransactional: true) }
        var open: Set<Int> = []
        func end(_ index: Int) throws {
            let marker = try testMarker(commit: Bool.random(using: &random), of: producers[index])
            try log.append(marker, origin: .coordinator)
            open.remove(index)
        }
        for number in 0..<50 {
            let index = Int.random(in: 0..<producers.count, using: &random)
            if open.contains(index), Bool.random(using: &random) {
                try end(index)
                continue
            }
            let record = TestRecord("k\(Int.random(in: 0..<6, using: &random))", "v\(number)")
            try log.append(testBatch([record], by: producers[index]))
            producers[index].sequence += 1
            open.insert(index)
        }
        for index in open.sorted() { try end(index) }
        return try table(log)
    }

    /// Returns a replica that has copied `log`, so that its indexes follow from the batches alone.
    private func copy(of log: PartitionLog) throws -> PartitionLog {
        let copy = try TestLog.open(try TestLog.fileSystem(), Self.config)
        // Bytes have no padding.
        for batch in try log.batches() {
            _ = try unsafe copy.appendReplicated(batch.bytes.span.bytes)
        }
        return copy
    }

    enum IndexDamage: CaseIterable {
        case none, emptied, removed, producer, firstOffset, lastOffset
    }

    /// Some transactions end in the active segment, beyond the part that is compacted.
    @Test(arguments: IndexDamage.allCases, [1, 4096])
    func aWrongTransactionIndexChangesNoOutcome(damage: IndexDamage, buffer: Int) throws {
        let written = try TestLog.open(files, Self.config)
        let expected = try fill(written, seed: UInt64(buffer))
        try written.close()
        for name in try files.list(TestLog.directory) where name.hasSuffix(".txnindex") {
            try apply(damage, to: "\(TestLog.directory)/\(name)")
        }
        let log = try TestLog.open(files, Self.config, clean: true)
        let before = try log.texts().count
        var checkpoint = try clean(log, buffer: buffer)
        #expect(try log.texts().count < before)
        #expect(try table(copy(of: log)) == expected)
        for now: Int64 in [2000, 3000] {
            try churn(log)
            checkpoint = try clean(log, from: checkpoint, now: now, buffer: buffer)
        }
        let copy = try copy(of: log)
        #expect(try table(copy) == expected)
        #expect(copy.lastStableOffset(highWatermark: copy.logEndOffset) == copy.logEndOffset)
        #expect(try Set(log.texts().values.compactMap(\.value)) == Set(expected.values + ["x"]))
    }

    private func apply(_ damage: IndexDamage, to path: String) throws {
        let file = try files.open(path, .readWrite)
        func flip(_ position: Int, by mask: UInt8) throws {
            guard try file.size > position else { return }
            let byte = [try file.bytes(at: position, count: 1)[0] ^ mask]
            // Bytes have no padding.
            try unsafe file.write(byte.span.bytes, at: position)
        }
        switch damage {
        case .none: break
        case .emptied: try file.truncate(to: 0)
        case .removed: try files.remove(path)
        case .producer: try flip(9, by: 1)
        case .firstOffset: try flip(17, by: 16)
        case .lastOffset: try flip(25, by: 64)
        }
    }

    @Test func aCheckpointBeyondATombstoneDoesNotReviveItsKey() throws {
        let log = try TestLog.open(files, Self.config)
        try log.append(testBatch([TestRecord("k", "old")]))
        let tombstone = try log.append(testBatch([TestRecord("k", nil)])).baseOffset
        try churn(log)
        var checkpoint = try clean(log, from: tombstone + 1)
        #expect(checkpoint == tombstone)
        for now: Int64 in [2000, 3000] {
            try churn(log)
            checkpoint = try clean(log, from: checkpoint, now: now)
            #expect(try table(log) == [:])
        }
        #expect(try log.texts().values.allSatisfy { $0.key == "filler" })
    }

    @Test func aTombstoneBelowTheLogStartDoesNotLowerTheCheckpoint() throws {
        let log = try TestLog.open(files, Self.config)
        try log.append(testBatch([TestRecord("k", nil)]))
        try churn(log)
        try log.deleteRecords(before: Offset(1))
        #expect(try clean(log) == log.activeSegmentBaseOffset)
    }

    @Test func theLastBatchDatesTheDeletionsAfterIt() throws {
        var config = Self.config
        config.timestampAfterMaxMs = 100
        let log = try TestLog.open(files, config)
        #expect(try log.laterDeletionsKeptUntil(now: 1000, keptMs: 500) == nil)
        try log.append(testBatch([TestRecord("k", "v", at: 1050)]))
        #expect(try log.laterDeletionsKeptUntil(now: 1000, keptMs: 500) == 1450)
        // This node's clock is behind the one that accepted the batch.
        #expect(try log.laterDeletionsKeptUntil(now: 949, keptMs: 500) == nil)
        log.config.timestampAfterMaxMs = .max
        #expect(try log.laterDeletionsKeptUntil(now: 1000, keptMs: 500) ?? 0 < 1000)
    }
}
