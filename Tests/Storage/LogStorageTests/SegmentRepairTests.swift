import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Drives repairs as a broker does, with another log as the source.
struct Repairer {
    let log: PartitionLog
    /// Without a source, every loss is accepted.
    let source: PartitionLog?
    var isInSync = true
    var isOnlyReplica = false
    private(set) var fetchedBytes = 0
    private(set) var kept: SetAside?

    struct Rejected: Error, Equatable { let reason: String }

    init(_ log: PartitionLog, from source: PartitionLog?) {
        self.log = log
        self.source = source
    }

    /// Verifies every segment, and repairs the damaged ones.
    mutating func repairAll(rewrites: Bool = false) throws {
        for segment in log.segments {
            log.suspect(at: segment.baseOffset, reason: segment.path(.log), rewrites: rewrites)
        }
        try repairFindings()
    }

    mutating func repairFindings() throws {
        while let segment = log.damage.findings.first?.segment {
            guard var repair = try write(segment) else { continue }
            if repair.differsInCompaction, let wide = try write(segment, isWide: true) {
                repair = wide
            }
            kept = try log.install(repair)
        }
    }

    /// Returns a complete repair, or `nil` if none is needed.
    mutating func write(_ segment: Offset, isWide: Bool = false) throws -> SegmentRepair? {
        guard let repair = try log.planRepair(of: segment, isWide: isWide) else { return nil }
        repair.isOnlyReplica = isOnlyReplica
        while true {
            switch try repair.step() {
            case .again: break
            case .complete: return repair
            case .verified:
                guard try log.confirm(repair) else { return nil }
                try repair.discard()
                try log.prepare(repair)
                try log.flush()
                if !repair.isSealed { return try write(segment, isWide: isWide) }
            case .needs(let offsets, _):
                guard let source else {
                    try repair.acceptLoss(in: log)
                    continue
                }
                let read = try source.read(
                    from: offsets.lowerBound, maxBytes: 1, upTo: source.logEndOffset,
                    atLeastOneBatch: true)
                let bytes = try read.slice?.bytes() ?? []
                fetchedBytes += bytes.count
                if let reason = repair.offer(bytes, isInSync: isInSync) {
                    throw Rejected(reason: reason)
                }
            }
        }
    }
}

/// Tests the rewriting of damaged segments, and of the files that are derived from them.
@Suite struct SegmentRepairTests {
    private let batchBytes = ClosedLog.batchBytes
    private let epochFile = TestLog.directory + "/leader-epoch-checkpoint"

    private func bytes(_ log: PartitionLog) throws -> [[UInt8]] { try log.batches().map(\.bytes) }

    private func leftovers(_ files: MemoryFileSystem) throws -> [String] {
        try files.list(TestLog.directory).filter { name in
            !name.hasSuffix(".tmp")
                && ["repair", "damaged", "obsolete"].contains { name.contains($0) }
        }
    }

    /// Returns a cleanly closed log that `fill` has written.
    private func disk(_ config: LogConfig = TestLog.config, _ fill: (PartitionLog) throws -> Void)
        throws -> MemoryFileSystem
    {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files, config)
        try fill(log)
        try log.close()
        try TestLog.write(.recoveryPoint, log.logEndOffset, files)
        return files
    }

    @Test(arguments: LogDamageTests.Damage.allCases, [false, true])
    func restoresEveryByte(damage: LogDamageTests.Damage, compacted: Bool) throws {
        let source = try ClosedLog(compacted: compacted).open()
        for isOpen in [false, true] {
            let closed = try ClosedLog(compacted: compacted)
            let early = isOpen ? try closed.open() : nil
            _ = try damage.apply(to: closed)
            var repairer = Repairer(try early ?? closed.open(), from: source)
            #expect(try closed.firstError(in: repairer.log) != nil)
            try repairer.repairFindings()
            #expect(try bytes(repairer.log) == bytes(source))
            #expect(try repairer.fetchedBytes <= 4 * batchBytes && leftovers(closed.files) == [])
            let reopened = try TestLog.open(closed.files.afterPowerCut(), closed.config)
            #expect(try bytes(reopened) == bytes(source) && reopened.losses.isEmpty)
        }
    }

    /// Covers the first and last batch of a closed segment and of the active one.
    @Test(arguments: [(1, 0), (1, 3), (5, 0), (5, 3)])
    func fetchesOnlyTheBatchWithAFlippedBit(segment: Int, batch: Int) throws {
        let source = try ClosedLog().open()
        for byte in [0, 7, 8, 11, 12, 15, 16, 18, 22, 26, 60, 100] {
            let closed = try ClosedLog()
            var repairer = Repairer(try closed.open(), from: source)
            try closed.flip(segment, bit: (batch * batchBytes + byte) * 8)
            try repairer.repairAll()
            #expect(try bytes(repairer.log) == bytes(source), "byte \(byte)")
            #expect(repairer.fetchedBytes == batchBytes, "byte \(byte)")
        }
    }

    @Test(arguments: [0, 5] as [Int64]) func restoresTheOldestSegments(start: Int64) throws {
        let closed = try ClosedLog()
        let source = try ClosedLog().open()
        for segment in 0..<3 { try closed.remove(segment) }
        var repairer = Repairer(try closed.open(), from: source)
        for log in [source, repairer.log] { try log.deleteRecords(before: Offset(start)) }
        try repairer.repairFindings()
        try repairer.log.close()
        let log = try closed.open()
        #expect(try bytes(log) == bytes(source) && !log.hasDamage)
        #expect(log.segments.allSatisfy { $0.size <= closed.config.segmentBytes })
    }

    @Test func confirmedDamageIsNotServedAndSurvivesAPowerCut() throws {
        let closed = try ClosedLog()
        try closed.flip(1, bit: (batchBytes + 100) * 8)
        var repairer = Repairer(try closed.open(), from: try TestLog.open(closed.files.afterKill()))
        #expect(throws: Repairer.Rejected(reason: "its copy is damaged too")) {
            try repairer.repairAll()
        }
        #expect(try closed.firstError(in: repairer.log) == 5)
        #expect(try closed.firstError(in: repairer.log, from: 6) == nil)
        #expect(try TestLog.open(closed.files.afterPowerCut()).damage[Offset(4)] != nil)
    }

    @Test func recoveryKeepsTheEndOfALogThatAwaitsItsRepair() throws {
        let closed = try ClosedLog()
        var repairer = Repairer(try closed.open(), from: nil)
        try closed.flip(5, bit: 16 * 8)
        try #require(try closed.firstError(in: repairer.log) == 20)
        _ = try repairer.write(Offset(20))
        let log = try closed.open(clean: false)
        #expect(log.logEndOffset == Offset(24) && log.hasDamage && log.setAside == nil)
    }

    @Test(arguments: [false, true]) func rejectsAnotherHistoryAndGaps(hasGaps: Bool) throws {
        let closed = try ClosedLog()
        try closed.remove(1)
        let other = try disk { log in
            for _ in 0..<24 { try log.append(testBatch([TestRecord("k", "v")]), epoch: 2) }
        }
        let source = try hasGaps ? ClosedLog(compacted: true).open() : TestLog.open(other)
        var repairer = Repairer(try closed.open(), from: source)
        let error = #expect(throws: Repairer.Rejected.self) { try repairer.repairFindings() }
        #expect(
            error?.reason.hasPrefix(hasGaps ? "it lacks offset 5" : "it has leader epoch 2") == true
        )
        #expect(try closed.firstError(in: repairer.log) == 4)
    }

    /// The source has dropped a tombstone, so the damaged log must not keep the older value.
    @Test func doesNotReviveADeletedKey() throws {
        var config = TestLog.config
        config.compact = true
        config.deleteRetentionMs = 1
        config.segmentBytes = 150
        let files = try disk(config) { log in
            for (offset, key) in ["k", "a", "k", "b", "c", "d", "e"].enumerated() {
                try log.append(testBatch([TestRecord(key, offset == 2 ? nil : "v")]))
            }
        }
        let source = try TestLog.open(files.afterKill(), config, clean: true)
        for now: Int64 in [1000, 9000] { try ClosedLog.clean(source, now: now) }
        try files.open(TestLog.path(2, .log), .readWrite).truncate(to: 9)
        var repairer = Repairer(try TestLog.open(files, config, clean: true), from: source)
        repairer.isInSync = false
        #expect(throws: Repairer.Rejected.self) { try repairer.repairFindings() }
        repairer.isInSync = true
        try repairer.repairFindings()
        let log = try TestLog.open(files.afterPowerCut(), config)
        #expect(try log.texts().keys.sorted() == [1, 3, 4, 5, 6] && log.losses.isEmpty)
    }

    @Test(arguments: SegmentFileKind.allCases) func rebuildsDerivedFiles(kind: SegmentFileKind)
        throws
    {
        let files = try disk { log in
            for id in 1...Int64(8) {
                var producer = TestProducer(id: id, isTransactional: true)
                for _ in 0..<3 {
                    try log.append(testBatch([TestRecord("k", "v", at: id)], by: producer))
                    producer.sequence += 1
                }
                try log.append(testMarker(commit: id % 3 == 0, of: producer), origin: .coordinator)
            }
        }
        let source = try TestLog.open(files.afterKill(), clean: true)
        let path = TestLog.path(source.segments[1].baseOffset.rawValue, kind)
        let original = try #require(try files.readFile(path, limit: 9999))
        try files.replaceFile(path, with: [])
        var repairer = Repairer(try TestLog.open(files, clean: true), from: source)
        try repairer.repairAll(rewrites: true)
        #expect(
            try repairer.log.committedRecords().map(\.offset.rawValue) == [8, 9, 10, 20, 21, 22])
        let rebuilt = try #require(try files.readFile(path, limit: 9999))
        #expect(kind == .producerSnapshot ? rebuilt.count == original.count : rebuilt == original)
        #expect((repairer.fetchedBytes > 0) == (kind == .log))
    }

    @Test(arguments: [nil, "", "\0\0\0\0", "0\n3\n1 0\n2 14\n3 20\n", "0\n3\n1 0\n2 11\n3 20\n"])
    func rebuildsTheEpochCheckpoint(contents: String?) throws {
        let files = try disk { log in
            for offset in 0..<Int32(30) {
                try log.append(testBatch([TestRecord("k", "v")]), epoch: 1 + offset / 10)
            }
        }
        let original = try files.readFile(epochFile, limit: 99)
        let source = try TestLog.open(files.afterKill())
        try files.remove(epochFile)
        if let contents { try files.replaceFile(epochFile, with: Array(contents.utf8)) }
        var repairer = Repairer(try TestLog.open(files, clean: true), from: source)
        try repairer.repairAll()
        try repairer.log.close()
        #expect(try files.readFile(epochFile, limit: 99) == original)
    }

    /// Returns a log in which one producer aborts offsets 0 to 8, and commits 10 to 18.
    private func abortThenCommit() throws -> MemoryFileSystem {
        var config = TestLog.config
        config.segmentBytes = 300
        return try disk(config) { log in
            var producer = TestProducer(id: 1, isTransactional: true)
            for commit in [false, true] {
                for _ in 0..<9 {
                    try log.append(testBatch([TestRecord("k", "v")], by: producer))
                    producer.sequence += 1
                }
                try log.append(testMarker(commit: commit, of: producer), origin: .coordinator)
            }
        }
    }

    @Test(arguments: [[8], [4, 8]] as [[Int64]])
    func removedSnapshotDoesNotExposeAbortedRecords(removed: [Int64]) throws {
        let files = try abortThenCommit()
        let log = try TestLog.open(files, clean: true)
        var repairer = Repairer(log, from: try TestLog.open(files.afterKill(), clean: true))
        for base in removed {
            for kind in SegmentFileKind.allCases { try files.removeTree(TestLog.path(base, kind)) }
            log.suspect(at: Offset(base), reason: "removed", rewrites: true)
        }
        if removed.count > 1 { #expect(throws: FileError.self) { try repairer.write(Offset(8)) } }
        try repairer.repairFindings()
        #expect(try log.committedRecords().map(\.offset.rawValue) == Array(10...18))
    }

    @Test func acceptedLossRestoresAnAbortMarker() throws {
        let files = try abortThenCommit()
        try files.open(TestLog.path(8, .log), .readWrite).truncate(to: 9)
        var repairer = Repairer(try TestLog.open(files, clean: true), from: nil)
        try repairer.repairFindings()
        // This rebuilds the transaction index from the batches alone, as a new follower does.
        try repairer.repairAll(rewrites: true)
        #expect(try repairer.log.committedRecords().map(\.offset.rawValue) == Array(12...18))
    }

    /// Each character is a batch of one producer: data, a commit or an abort. The second is lost.
    @Test(arguments: [("dc", [0]), ("dcda", [0]), ("dddc", [0, 2]), ("ddda", []), ("ddd", [])])
    func acceptedLossKeepsTheOutcomeOfATransaction(history: String, committed: [Int]) throws {
        let files = try disk { log in
            var producer = TestProducer(id: 1, isTransactional: true)
            for kind in history {
                if kind == "d" {
                    try log.append(testBatch([TestRecord("k", "v")], by: producer))
                    producer.sequence += 1
                } else {
                    let marker = try testMarker(commit: kind == "c", of: producer)
                    try log.append(marker, origin: .coordinator)
                }
            }
        }
        var repairer = Repairer(try TestLog.open(files, clean: true), from: nil)
        let garbage = [UInt8(0xAA)]
        let second = try bytes(repairer.log)[0].count
        try unsafe repairer.log.active.file().write(garbage.span.bytes, at: second + 63)
        try repairer.repairAll()
        try #require(repairer.kept != nil)
        let follower = try TestLog.open(TestLog.fileSystem())
        for batch in try bytes(repairer.log) {
            _ = try unsafe follower.appendReplicated(batch.span.bytes)
        }
        for log in [repairer.log, follower] {
            #expect(try log.committedRecords().map { Int($0.offset.rawValue) } == committed)
        }
    }

    @Test func segmentIsNotExportedUntilItsIndexIsRepaired() throws {
        var repairer = Repairer(try TestLog.open(abortThenCommit(), clean: true), from: nil)
        let log = repairer.log
        let export = try #require(try log.exportSegment(at: Offset(8)))
        log.suspect(file: TestLog.path(8, .transactionIndex), reason: "wrong", rewrites: true)
        #expect(!log.isCurrent(export))
        #expect(throws: LogError.self) { try log.exportSegment(at: Offset(8)) }
        try repairer.repairFindings()
        #expect(try log.exportSegment(at: Offset(8))?.transactionIndex != nil)
    }

    @Test func outdatedEpochCheckpointDoesNotRejectIdenticalBatches() throws {
        let files = try disk { log in
            for epoch in 1...Int32(9) {
                try log.append(testBatch([TestRecord("k", "v")]), epoch: epoch)
            }
        }
        let source = try TestLog.open(files.afterKill(), clean: true)
        try files.replaceFile(epochFile, with: Array("0\n1\n1 0\n".utf8))
        var repairer = Repairer(try TestLog.open(files, clean: true), from: source)
        try repairer.repairAll()
        #expect(try bytes(repairer.log) == bytes(source))
        #expect(repairer.log.epochs.cache == source.epochs.cache)
    }

    @Test(arguments: [5, 74] as [Int32]) func readAheadStopsNearABadSector(code: Int32) throws {
        let closed = try ClosedLog()
        var file = DamagedFile(try closed.open().segments[1], closed.config)
        closed.files.fail(.init(operation: "read", code: code))
        let first = try file.batch(at: 0)
        // A batch that was read ahead would not show this change.
        try closed.flip(1, bit: (batchBytes + 100) * 8)
        let second = try file.batch(at: batchBytes)
        #expect(first != nil && second == nil)
    }

    @Test(arguments: [1, 5]) func acceptedLossKeepsTheOtherRecordsAndTheFile(segment: Int) throws {
        let closed = try ClosedLog()
        try closed.flip(segment, bit: (3 * batchBytes + 100) * 8)
        var repairer = Repairer(try closed.open(), from: nil)
        try repairer.repairAll()
        let log = try TestLog.open(closed.files.afterPowerCut())
        #expect(try log.texts() == closed.records.filter { $0.key != segment * 4 + 3 })
        #expect(try log.batches().last?.header.nextOffset == Offset(24) && log.losses.isEmpty)
        #expect(repairer.kept?.bytes == 4 * batchBytes)
    }

    @Test(arguments: [false, true]) func truncationAndDeletionOutdateARepair(truncates: Bool) throws
    {
        let closed = try ClosedLog()
        try closed.file(1).truncate(to: batchBytes)
        var repairer = Repairer(try closed.open(), from: try ClosedLog().open())
        let log = repairer.log
        let written = try repairer.write(Offset(4))
        try truncates ? log.truncate(to: Offset(2)) : log.deleteRecords(before: Offset(8))
        #expect(try !log.isCurrent(#require(written)))
        try repairer.repairFindings()
        #expect(try log.damage.repairCount == 0 && log.batches().count == (truncates ? 2 : 16))
    }

    @Test func truncatesBelowItsTargetOnlyIfPermitted() throws {
        let closed = try ClosedLog()
        try closed.overwrite(1, at: batchBytes, with: Array(repeating: 0, count: 3 * batchBytes))
        let exact = try TestLog.open(closed.files.afterKill(), clean: true)
        try exact.truncate(to: Offset(5))
        let log = try closed.open()
        #expect(throws: LogError.self) { try log.truncate(to: Offset(6)) }
        log.damage.mayTruncateFurther = true
        try log.truncate(to: Offset(6))
        #expect(try log.logEndOffset == Offset(5) && bytes(log) == bytes(exact))
    }

    @Test(arguments: [false, true]) func powerCutLeavesTheOldOrTheNewSegments(compacted: Bool)
        throws
    {
        let source = try ClosedLog(compacted: compacted).open()
        var closed = try ClosedLog()
        closed.config.compact = compacted
        try closed.remove(2)
        try closed.files.syncDirectory(TestLog.directory)
        var repaired = Repairer(
            try TestLog.open(closed.files.afterKill(), closed.config), from: source)
        try repaired.repairFindings()
        let expected = try bytes(repaired.log)
        for calls in 0... {
            let files = closed.files.afterKill()
            var repairer = Repairer(
                try TestLog.open(files, closed.config, clean: true), from: source)
            files.fail(.init(after: calls, isPermanent: true))
            let isDone = (try? repairer.repairFindings()) != nil
            for left in PowerCuts(of: files, limit: 4) {
                let log = try TestLog.open(left, closed.config)
                if log.losses.isEmpty {
                    try #require(try bytes(log) == expected, "after \(calls) calls")
                } else {
                    try #require(try closed.firstError(in: log) == 8 && !isDone)
                }
                #expect(try leftovers(left).allSatisfy { $0.hasPrefix("damaged-") })
            }
            if isDone { break }
        }
    }
}
