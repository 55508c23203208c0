import Foundation
import KafkaRecords
import KafkaWire
import PosixFiles
import Testing

@testable import LogStorage

extension PartitionLog {
    /// Verifies all segments, and returns the confirmed findings. `change` runs wherever the log's
    /// lock would be released.
    fileprivate func findings(change: () throws -> Void = {}) throws -> [ScrubFinding.Part] {
        var found = [ScrubFinding.Part]()
        var offset = Offset.zero
        var previous: SegmentScrub?
        let end = logEndOffset
        while offset < end, let scrub = scrub(from: offset, after: previous) {
            repeat { try change() } while try scrub.step()
            try change()
            guard confirms(scrub) else { continue }
            found += scrub.findings.map(\.part)
            offset = scrub.offsets.upperBound
            previous = scrub
        }
        return found
    }
}

/// Tests that the scrubber finds damage to a log's files, and nothing else.
@Suite struct SegmentScrubTests {
    /// Segment 5 is active.
    @Test(arguments: [1, 5]) func findsEveryChangedByteOfASegment(_ segment: Int) throws {
        let closed = try ClosedLog()
        let log = try closed.open()
        let base = closed.bases[segment]
        for position in 0..<4 * ClosedLog.batchBytes {
            try closed.files.flipBit(of: TestLog.path(base, .log), at: position)
            let scrub = try #require(log.scrub(from: Offset(base), after: nil))
            while try scrub.step() {}
            let first = Offset(base + Int64(position / ClosedLog.batchBytes))
            #expect(scrub.findings.map(\.part) == [.records(from: first)], "position \(position)")
            try closed.files.flipBit(of: TestLog.path(base, .log), at: position)
        }
        #expect(try log.findings() == [])
    }

    @Test(arguments: [false, true]) func findsShortAndMissingSegments(whileOpen: Bool) throws {
        let closed = try ClosedLog()
        let early = whileOpen ? try closed.open() : nil
        try closed.file(1).truncate(to: ClosedLog.batchBytes)
        try closed.remove(3)
        let found = try (early ?? closed.open()).findings()
        #expect(found == [.records(from: Offset(5)), .records(from: Offset(12))])
    }

    @Test func anUnreadableBlockIsDamageButALackOfMemoryIsNot() throws {
        let closed = try ClosedLog()
        let log = try closed.open()
        closed.files.fail(.init(operation: "read", suffix: "08.log", code: 5))
        #expect(try log.findings() == [.records(from: Offset(8))])
        closed.files.fail(.init(operation: "read", suffix: "08.log", code: 12))
        #expect(throws: FileError.self) { try log.findings() }
    }

    @Test(arguments: [SegmentFileKind.offsetIndex, .timeIndex], [1, 5])
    func findsEveryChangedByteOfAnIndex(_ kind: SegmentFileKind, _ segment: Int) throws {
        let closed = try ClosedLog()
        let log = try closed.open()
        let path = TestLog.path(closed.bases[segment], kind)
        let size = try #require(try closed.files.status(path)).size
        for position in 0..<size {
            try closed.files.flipBit(of: path, at: position)
            #expect(try log.findings() == [.lookupIndex], "position \(position)")
            try closed.files.flipBit(of: path, at: position)
        }
        try closed.files.open(path, .readWrite).truncate(to: kind == .timeIndex ? 0 : size - 1)
        #expect(try log.findings() == [.lookupIndex])
        try closed.files.remove(path)
        #expect(try log.findings() == [.lookupIndex])
    }

    @Test func anIndexThatIsRebuiltMeanwhileIsNotReported() throws {
        let closed = try ClosedLog()
        let log = try closed.open()
        try closed.files.flipBit(of: TestLog.path(0, .offsetIndex), at: 7)
        let scrub = try #require(log.scrub(from: .zero, after: nil))
        #expect(try !scrub.step() && log.confirms(scrub))
        try log.segments[0].rebuildIndexes()
        #expect(!log.confirms(scrub))
    }

    @Test func findsAWrongOrEmptiedTransactionIndex() throws {
        let files = try TestLog.fileSystem()
        var log = try TestLog.open(files)
        let producer = TestProducer(id: 7, isTransactional: true)
        try log.append(testBatch([TestRecord("k", "aborted")], by: producer))
        while log.segmentCount < 3 { try log.append(testBatch([TestRecord("k", "v")])) }
        try log.append(testMarker(commit: false, of: producer), origin: .coordinator)
        let path = log.active.path(.transactionIndex)
        #expect(try log.findings() == [])
        try log.flush()
        try log.close()
        log = try TestLog.open(files, clean: true)
        // A lower last stable offset, from the last byte, would be harmless.
        for position in 0..<TransactionIndex.entrySize - 1 {
            try files.flipBit(of: path, at: position)
            #expect(try log.findings() == [.transactionIndex], "position \(position)")
            try files.flipBit(of: path, at: position)
        }
        try files.put(path, "")
        #expect(try log.findings() == [.transactionIndex])
        #expect(try TestLog.open(files, clean: true).findings() == [.transactionIndex])
    }

    @Test func batchesThatAgreeOutweighTheEpochHistory() throws {
        let log = try ClosedLog().open()
        log.epochs.assign(LeaderEpoch(3), at: Offset(21))
        #expect(try log.findings() == [.epochs])
    }

    /// The damage is in the length or in the record of the first batch.
    @Test(arguments: [9, 100]) func ignoresDamageToDeletedRecords(_ position: Int) throws {
        let closed = try ClosedLog()
        let log = try closed.open()
        try closed.files.flipBit(of: TestLog.path(0, .log), at: position)
        #expect(try log.findings { try log.deleteRecords(before: Offset(2)) } == [])
        try closed.files.flipBit(of: TestLog.path(0, .log), at: 3 * ClosedLog.batchBytes + 100)
        #expect(try log.findings() == [.records(from: Offset(3))])
    }

    @Test(arguments: 0..<UInt64(12)) func reportsNothingWhileTheLogChanges(_ seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var config = TestLog.config
        config.compact = seed % 2 == 1
        config.indexIntervalBytes = seed % 3 == 0 ? 1 : 150
        let life = try RandomLife(try TestLog.fileSystem(), config)
        let log = life.log
        func change() throws {
            try life.change(&random)
            let record = TestRecord("k0", "v", at: .random(in: 0..<2000, using: &random))
            let epoch = max(1, log.latestEpoch.rawValue)
            try log.append(testBatch([record]), epoch: epoch, mayDeferWrite: true)
            guard config.compact, Int.random(in: 0..<10, using: &random) == 0 else { return }
            try log.flush()
            try ClosedLog.clean(log)
        }
        for _ in 0..<8 {
            try change()
            #expect(try log.findings(change: change) == [])
        }
        #expect(try TestLog.open(life.files.afterPowerCut(seed: seed), config).findings() == [])
    }

    @Test func aMoveInvalidatesTheScrubAndLeavesAnIntactCopy() throws {
        let closed = try ClosedLog(compacted: true)
        let log = try closed.open()
        try closed.files.createDirectory("/other")
        let scrub = try #require(log.scrub(from: .zero, after: nil))
        let move = LogMove(of: log, to: try LogMoveTests.open(closed.files, log))
        while move.stage != .replaced { try LogMoveTests.step(move, log, closed.files) }
        #expect(!log.retains(scrub) && !move.copy.retains(scrub))
        #expect(try move.copy.findings() == [])
    }

    @Test func readsBatchesOfAnySizeFromARealDisk() throws {
        let root = FileManager.default.temporaryDirectory.path + "/scrub-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: root) }
        let files = PosixFileSystem()
        try files.createDirectory(root)
        let log = try PartitionLog.open(
            directory: root + "/t-0", topicPartition: TestLog.partition, topicID: nil,
            config: LogConfig(), fileSystem: files, recoveryPoint: .zero, logStartOffset: .zero,
            cleanShutdown: false, now: 1000)
        // The second header spans two reads.
        for size in [UncachedReader.chunkBytes - 100, 1, 600_000, 4001] {
            try log.append(testBatch([TestRecord(nil, String(repeating: "v", count: size))]))
        }
        #expect(try log.findings { try log.append(testBatch([TestRecord("k", "v")])) } == [])
        try files.flipBit(of: log.active.path(.log), at: 600_000)
        #expect(try log.findings() == [.records(from: Offset(2))])
    }

    @Test func checkpointHasAFixedFormatAndASizeLimit() throws {
        let files = try TestLog.fileSystem()
        let path = "/data/martlet-scrub-checkpoint"
        let text = "0\n1\n1700000600000 1700000000000 77 orders 3 1200\n"
        try files.put(path, text.padding(toLength: 4096, withPad: "\n", startingAt: 0))
        let found = try ScrubCheckpoint(in: "/data", files)
        #expect(found.partition?.description == "orders-3" && found.offset == Offset(1200))
        #expect(found.verifiedMs == 1_700_000_000_000 && found.text == text)
        let long = text.padding(toLength: 4097, withPad: "\n", startingAt: 0)
        for wrong in [long, "0\n1\n-1 0 0\n", "0\n1\n1 1 1 t 0\n", "0\n1\n1 1 1 t 0 -1\n", "1\n"] {
            try files.put(path, wrong)
            #expect(throws: LogDirectoryError.self) { try ScrubCheckpoint(in: "/data", files) }
        }
    }
}
