import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Tests the detection of batches that a damaged base offset has shifted within a gap.
@Suite struct ShiftedBatchTests {
    enum Writer: CaseIterable { case cleaner, follower, restartedFollower, repair, recovery }

    /// The offsets that compaction retains. All but 13 and 20 are next to a gap.
    private static let kept: [Int64] = [0, 2, 3, 6, 9, 12, 13, 14, 19, 20]
    private static let config = {
        var config = TestLog.config
        config.compact = true
        config.indexIntervalBytes = 4096
        return config
    }()

    /// Returns the disk of a flushed log with the offsets in `kept`.
    private func disk(by writer: Writer) throws -> MemoryFileSystem {
        var files = try TestLog.fileSystem()
        var log = try TestLog.open(files, Self.config)
        for offset in 0...Int64(20) {
            let key = Self.kept.contains(offset) ? "\(100 + offset)" : "119"
            try log.append(testBatch([TestRecord(key, String(repeating: "v", count: 50))]))
        }
        try log.flush()
        try ClosedLog.clean(log)
        switch writer {
        case .cleaner: break
        case .repair:
            var repairer = Repairer(log, from: nil)
            try repairer.repairAll(rewrites: true)
        case .recovery:
            try log.flush()
            try files.remove(TestLog.path(0, .offsetIndex))
            log = try TestLog.open(files, Self.config)
        case .follower, .restartedFollower:
            var batches = try log.batches()
            var config = Self.config
            files = try TestLog.fileSystem()
            config.segmentBytes = 9999
            log = try TestLog.open(files, config)
            while !batches.isEmpty {
                let bytes = batches.removeFirst().bytes
                _ = try unsafe log.appendReplicated(bytes.span.bytes)
                guard writer == .restartedFollower else { continue }
                try log.close()
                log = try TestLog.open(files, config, clean: true)
            }
        }
        try log.flush()
        try #require(try log.texts().keys.sorted() == Self.kept)
        return files.afterPowerCut()
    }

    /// Overwrites the batch at `offset` from byte `start`.
    private func overwrite(_ offset: Int64, in log: PartitionLog, at start: Int, _ bytes: [UInt8])
        throws
    {
        let segment = log.segments[log.segmentIndex(of: Offset(offset))]
        let position = try #require(try segment.batch(holding: Offset(offset))).position
        try unsafe segment.file().write(bytes.span.bytes, at: position + start)
    }

    /// Returns the base offsets of the batches that one read returns.
    private func read(_ log: PartitionLog, from offset: Int64, maxBytes: Int = 1) throws -> [Int64]
    {
        let read = try log.read(
            from: Offset(offset), maxBytes: maxBytes, upTo: log.logEndOffset, atLeastOneBatch: true)
        let bytes = try #require(read.slice).bytes()
        return stride(from: 7, to: bytes.count, by: ClosedLog.batchBytes).map { Int64(bytes[$0]) }
    }

    @Test(arguments: Writer.allCases, [false, true])
    func shiftedBatchIsNotServedAndIsRepaired(writer: Writer, crashes: Bool) throws {
        let intact = try disk(by: writer)
        let source = try TestLog.open(intact.afterKill(), Self.config)
        let shifts: [(Int64, UInt8)] =
            [
                (0, 1), (2, 1), (2, 3), (6, 4), (6, 7), (9, 8), (13, 15), (14, 15), (19, 17),
            ] + (crashes ? [] : [(13, 12), (13, 11)])
        for (offset, wrong) in shifts {
            let files = intact.afterKill()
            var log = try TestLog.open(files, Self.config, clean: true)
            try overwrite(offset, in: log, at: 7, [wrong])
            if crashes { log = try TestLog.open(files.afterKill(), Self.config) }
            for (start, maxBytes) in (0...Int64(20)).flatMap({ [($0, 1), ($0, 999)] }) {
                do {
                    let found = try read(log, from: start, maxBytes: maxBytes)
                    #expect(Self.kept.filter { $0 >= start }.starts(with: found), "\(offset)")
                } catch LogError.corrupt {
                    #expect(log.hasDamage)
                }
            }
            var repairer = Repairer(log, from: source)
            try repairer.repairFindings()
            #expect(try log.texts() == source.texts(), "\(offset) to \(wrong)")
        }
    }

    @Test(arguments: [4, 7] as [UInt8]) func cleanerAndScrubberFindAShift(wrong: UInt8) throws {
        let log = try TestLog.open(disk(by: .cleaner), Self.config, clean: true)
        try overwrite(6, in: log, at: 7, [wrong])
        let scrub = try #require(log.scrub(from: Offset(6), after: nil))
        while try scrub.step() {}
        #expect(scrub.findings.map(\.part) == [.lookupIndex])
        let error = #expect(throws: CleanerError.self) { try ClosedLog.clean(log) }
        #expect(error.map { "\($0)".contains("does not end at offset 6") } == true)
    }

    @Test(arguments: [false, true]) func wrongEntryCostsNoRecord(isOnlyReplica: Bool) throws {
        let files = try disk(by: .cleaner)
        let source = try TestLog.open(files.afterKill(), Self.config)
        try files.replaceFile(TestLog.path(4, .offsetIndex), with: [0, 0, 0, 3, 0, 0, 0, 0])
        let log = try TestLog.open(files, Self.config, clean: true)
        #expect(throws: LogError.self) { try read(log, from: 6) }
        var repairer = Repairer(log, from: isOnlyReplica ? nil : source)
        repairer.isOnlyReplica = isOnlyReplica
        try repairer.repairFindings()
        #expect(try log.texts() == source.texts())
    }

    /// Apache Kafka's indexes may be empty or padded, or have one entry for several batches.
    @Test(arguments: [[], [0, 0, 0, 3, 0, 0, 0, 121], [UInt8](repeating: 0, count: 16)])
    func kafkasIndexesProveNoShift(index: [UInt8]) throws {
        let files = try disk(by: .cleaner)
        try files.replaceFile(TestLog.path(index.count == 8 ? 0 : 4, .offsetIndex), with: index)
        for clean in [false, true] {
            let log = try TestLog.open(files.afterKill(), Self.config, clean: clean)
            #expect(try log.texts().keys.sorted() == Self.kept)
        }
    }

    /// Otherwise replicas with damage at adjacent batches could not repair each other.
    @Test func zeroedBatchHidesOnlyItsOwnGaps() throws {
        let log = try TestLog.open(disk(by: .follower), Self.config, clean: true)
        try overwrite(9, in: log, at: 0, Array(repeating: 0, count: ClosedLog.batchBytes))
        #expect(throws: LogError.self) { try read(log, from: 9) }
        let repair = try #require(try log.planRepair(of: .zero))
        try #require(try repair.step() == .verified && log.confirm(repair))
        #expect(repair.ranges == [Offset(7)..<Offset(12)])
        #expect(try [4, 12, 13, 15].flatMap { try read(log, from: $0) } == [6, 12, 13, 19])
    }

    @Test func readAcrossAGapPrefetchesAColdIndex() throws {
        let files = try disk(by: .follower)
        let log = try TestLog.open(files, Self.config, clean: true)
        _ = try read(log, from: 0)
        try log.active.loadedIndexes().offset.file.closeFile()
        files.dropCaches()
        try log.active.file().prefetch(at: 0, count: log.active.size)
        func readCached() throws -> LogRead {
            try log.read(
                from: Offset(2), maxBytes: 999, upTo: log.logEndOffset, atLeastOneBatch: true,
                cachedOnly: true)
        }
        try readCached().cold?.prefetch()
        let again = try readCached()
        #expect(again.slice != nil && again.cold == nil)
    }

    @Test(arguments: [0, 1]) func gapsAddEntriesUpToTheLimit(room: Int) {
        let file = IndexFile(
            path: "", entrySize: OffsetIndex.entrySize, count: OffsetIndexer.maxGapEntries - room,
            fileSystem: MemoryFileSystem(), access: ReadAccess())
        var indexer = OffsetIndexer(unindexed: .init(RecordBatchHeader(baseOffset: .zero), at: 0))
        indexer.gap(upTo: Offset(9), in: OffsetIndex(baseOffset: .zero, file: file))
        #expect(file.count == OffsetIndexer.maxGapEntries)
    }
}
