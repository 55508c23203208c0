import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// A cleanly closed log of 24 batches, four to a segment. A record's timestamp is 1000 times its
/// offset, and odd offsets share a key.
struct ClosedLog {
    let files: MemoryFileSystem
    var config = TestLog.config
    let records: [Int64: TestRecord]
    let bases: [Int64]
    static let batchBytes = 121

    init(compacted: Bool = false) throws {
        files = try TestLog.fileSystem()
        config.compact = compacted
        let log = try TestLog.open(files, config)
        for offset in 0..<Int64(24) {
            let key = offset % 2 == 1 ? "odd" : "\(100 + offset)"
            let value = String(repeating: "v", count: 50)
            try log.append(testBatch([TestRecord(key, value, at: offset * 1000)]))
        }
        try #require(log.sizeInBytes == 24 * Self.batchBytes)
        try log.flush()
        if compacted { try Self.clean(log) }
        records = try log.texts()
        bases = log.segments.map(\.baseOffset.rawValue)
        try log.close()
        try TestLog.write(.recoveryPoint, log.logEndOffset, files)
    }

    static func clean(_ log: PartitionLog, now: Int64 = 1000, expiryMs: Int64? = nil) throws {
        var random = SplitMix64(seed: 1)
        let end = log.logEndOffset
        let range = try log.cleanableRange(checkpoint: nil, highWatermark: end, now: 1000)
        let work = CleanerWork(
            try log.cleanerInput(range, highWatermark: end), settings: CleanerSettings(), now: now,
            expiryMs: expiryMs,
            using: &random)
        while true {
            let step = try work.step()
            if step == .needsLock { _ = try log.swap(work, now: 1000) }
            if case .done = step { return }
        }
    }

    func open(clean: Bool = true) throws -> PartitionLog {
        try TestLog.open(files, config, clean: clean)
    }

    func file(_ segment: Int) throws -> any StorageFile {
        try files.open(TestLog.path(bases[segment], .log), .readWrite)
    }

    func overwrite(_ segment: Int, at position: Int, with bytes: [UInt8]) throws {
        try unsafe file(segment).write(bytes.span.bytes, at: position)
    }

    func flip(_ segment: Int, bit: Int) throws {
        let byte = try file(segment).readBytes(at: bit / 8, count: 1)[0]
        try overwrite(segment, at: bit / 8, with: [byte ^ 1 << UInt8(bit % 8)])
    }

    func remove(_ segment: Int, _ kinds: [SegmentFileKind] = SegmentFileKind.allCases) throws {
        for kind in kinds { try files.removeTree(TestLog.path(bases[segment], kind)) }
    }

    /// Reads as a consumer does, and requires that no record is skipped or changed. Returns the
    /// offset at which the log reports damage.
    func firstError(in log: PartitionLog, from start: Int64 = 0, maxBytes: Int = 1000) throws
        -> Int64?
    {
        var next = start
        while let expected = records.keys.filter({ $0 >= next }).min(),
            Offset(next) < log.logEndOffset
        {
            let read: LogRead
            do {
                read = try log.read(
                    from: Offset(next), maxBytes: maxBytes, upTo: log.logEndOffset,
                    atLeastOneBatch: true)
            } catch {
                guard case .corrupt(let reason) = error else { throw error }
                #expect(reason.hasPrefix(TestLog.directory))
                return expected
            }
            let bytes = try #require(read.slice).bytes()
            for position in stride(from: 0, to: bytes.count, by: Self.batchBytes) {
                let record = try unsafe BatchReader.records(
                    bytes.span.bytes, at: position, limit: 999)[0]
                try #require(record.offset.rawValue == records.keys.filter { $0 >= next }.min())
                try #require(TestRecord(record) == records[record.offset.rawValue])
                next = record.offset.rawValue + 1
            }
        }
        return nil
    }
}

/// Tests that every reader distinguishes damage from the end of the data and from valid gaps.
@Suite struct LogDamageTests {
    enum Damage: CaseIterable {
        case zeroedHead, zeroedMiddle, cutInBatch, cutAtBatch, emptied, removedLog, removedSegment

        /// Damages the second segment. Returns the first lost offset, with and without compaction.
        func apply(to log: ClosedLog) throws -> Int64 {
            let second = ClosedLog.batchBytes
            switch self {
            case .zeroedHead: try log.overwrite(1, at: 0, with: Array(repeating: 0, count: 30))
            case .zeroedMiddle:
                try log.overwrite(1, at: second - 9, with: Array(repeating: 0, count: 40))
            case .cutInBatch: try log.file(1).truncate(to: second + 70)
            case .cutAtBatch: try log.file(1).truncate(to: second)
            case .emptied: try log.file(1).truncate(to: 0)
            case .removedLog: try log.remove(1, [.log])
            case .removedSegment: try log.remove(1)
            }
            return self == .cutInBatch || self == .cutAtBatch ? (log.config.compact ? 6 : 5) : 4
        }
    }

    @Test(arguments: Damage.allCases, [false, true])
    func readsStopAtDamageAfterEveryRestart(damage: Damage, compacted: Bool) throws {
        let closed = try ClosedLog(compacted: compacted)
        let lost = try damage.apply(to: closed)
        for clean in [true, false, true] {
            let log = try closed.open(clean: clean)
            #expect(try closed.firstError(in: log) == lost)
            #expect(
                try closed.firstError(in: log, from: 8) == nil && log.logEndOffset == Offset(24))
            try log.close()
        }
    }

    @Test(arguments: Damage.allCases) func deletingRecordsPassesDamageToAnOpenLog(damage: Damage)
        throws
    {
        let closed = try ClosedLog()
        let log = try closed.open()
        let lost = try damage.apply(to: closed)
        #expect(try closed.firstError(in: log) == lost)
        try log.deleteRecords(before: Offset(8))
        #expect(try log.applyRetention(now: 0, highWatermark: log.logEndOffset).reasons.count == 2)
        #expect(try log.allRecords().count == 16)
    }

    /// The CRC covers neither the base offset nor the length.
    @Test(arguments: [0, 1, 3]) func noFlippedBitMovesABatch(batch: Int) throws {
        let closed = try ClosedLog()
        for bit in (0..<96).map({ $0 + batch * ClosedLog.batchBytes * 8 }) {
            try closed.flip(1, bit: bit)
            let log = try closed.open()
            #expect(try closed.firstError(in: log) == Int64(4 + batch))
            #expect(try closed.firstError(in: log, maxBytes: 1) == Int64(4 + batch))
            try closed.flip(1, bit: bit)
        }
    }

    @Test(arguments: [6 * 8, 10 * 8 + 3], [(2, false), (3, false), (3, true)])
    func recoverySetsAsideABatchWithAWrongOffsetOrLength(bit: Int, at: (batch: Int, clean: Bool))
        throws
    {
        let closed = try ClosedLog()
        try closed.flip(5, bit: at.batch * ClosedLog.batchBytes * 8 + bit)
        let log = try closed.open(clean: at.clean)
        #expect(log.logEndOffset == Offset(Int64(20 + at.batch)))
        #expect(log.setAside?.bytes == (4 - at.batch) * ClosedLog.batchBytes)
    }

    @Test func newRecordsAreNotAppendedAfterDamage() throws {
        var closed = try ClosedLog()
        closed.config.segmentBytes = 1 << 20
        let log = try closed.open()
        try closed.flip(5, bit: 16 * 8 + 7)
        #expect(try closed.firstError(in: log) == 20)
        #expect(try log.append(testBatch([TestRecord("k", "v")])).rolled)
    }

    @Test func tombstoneExpiresByTheTrustedTimeAfterAHorizonByTheWallClock() throws {
        var config = TestLog.config
        config.compact = true
        config.deleteRetentionMs = 100
        let log = try TestLog.open(TestLog.fileSystem(), config)
        try log.append(testBatch([TestRecord("k", nil)]))
        try log.rollActiveSegment(olderThanMs: .min, now: 1000)
        try log.flush()
        for (now, expiry, count) in [(1000, 0, 1), (9000, 1099, 1), (9000, 1100, 0)] {
            try ClosedLog.clean(log, now: Int64(now), expiryMs: Int64(expiry))
            #expect(try log.allRecords().count == count)
        }
    }

    @Test func recoveryAcceptsNoGapIntoTheNextSegment() throws {
        let closed = try ClosedLog(compacted: true)
        try closed.flip(1, bit: (ClosedLog.batchBytes + 7) * 8 + 3)
        try TestLog.write(.recoveryPoint, .zero, closed.files)
        #expect(try closed.open(clean: false).logEndOffset == Offset(5))
    }

    @Test func batchesAfterDamageStayReadable() throws {
        let closed = try ClosedLog()
        let lost = try Damage.zeroedHead.apply(to: closed)
        #expect(try closed.firstError(in: closed.open(), from: lost + 1) == nil)
    }

    @Test(arguments: Damage.allCases, [false, true])
    func cleanerLeavesDamageInPlace(damage: Damage, compacted: Bool) throws {
        let closed = try ClosedLog(compacted: compacted)
        let lost = try damage.apply(to: closed)
        let log = try closed.open()
        let error = #expect(throws: CleanerError.self) { try ClosedLog.clean(log) }
        #expect("\(String(describing: error))".contains(".log"))
        #expect(try closed.firstError(in: log) == lost)
    }

    @Test(arguments: Damage.allCases) func moveDoesNotPassDamage(damage: Damage) throws {
        let closed = try ClosedLog()
        let lost = try damage.apply(to: closed)
        let log = try closed.open()
        try closed.files.createDirectory("/other")
        let move = LogMove(of: log, to: try LogMoveTests.open(closed.files, log))
        #expect(throws: LogMoveError.self) {
            while move.stage == .copying { try move.perform(move.next(log), now: 0) }
        }
        #expect(move.copy.logEndOffset == Offset(lost))
    }

    @Test(arguments: [Damage.cutInBatch, .cutAtBatch, .emptied, .removedSegment])
    func lookupByTimeDoesNotPassMissingRecords(damage: Damage) throws {
        let closed = try ClosedLog()
        _ = try damage.apply(to: closed)
        let log = try closed.open()
        #expect(throws: LogError.self) {
            try log.offset(forTimestamp: 7000, upTo: log.logEndOffset)
        }
        #expect(try log.offset(forTimestamp: 9000, upTo: log.logEndOffset)?.offset == Offset(9))
    }

    @Test(arguments: Damage.allCases) func missingRecordsDoNotExpireEarly(damage: Damage) throws {
        var closed = try ClosedLog()
        _ = try damage.apply(to: closed)
        closed.config.retentionMs = 0
        let log = try closed.open()
        _ = try log.applyRetention(now: 6500, highWatermark: log.logEndOffset)
        #expect(log.logStartOffset <= Offset(4))
        _ = try log.applyRetention(now: 11_500, highWatermark: log.logEndOffset)
        #expect(log.logStartOffset == Offset(12))
    }

    @Test func truncationAtMissingRecordsRemovesTheGap() throws {
        let closed = try ClosedLog()
        try closed.remove(1)
        let log = try closed.open()
        try log.truncate(to: Offset(6))
        #expect(log.logEndOffset == Offset(4))
    }

    @Test(arguments: [0, 6, 8, 23] as [Int64]) func truncationSetsAsideEveryRemovedByte(end: Int64)
        throws
    {
        let closed = try ClosedLog()
        let log = try closed.open()
        let removed = try log.batches()[Int(end)...].flatMap(\.bytes)
        var planned = try #require(try log.planSetAside(from: Offset(end)))
        try planned.copy()
        let aside = try #require(try log.truncate(planned)).directory
        let left = closed.files.afterPowerCut()
        let kept = try left.list(aside).filter { $0.hasSuffix(".log") }
            .flatMap { try left.readFile("\(aside)/\($0)", limit: 999) ?? [] }
        #expect(kept == removed)
        #expect(try TestLog.open(left).logEndOffset == Offset(end))
    }
}
