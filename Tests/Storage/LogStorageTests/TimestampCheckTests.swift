import KafkaWire
import Testing

@testable import LogStorage

/// Tests that no segment expires on the word of its time index.
@Suite struct TimestampCheckTests {
    enum Fault: CaseIterable {
        case flipped, zeroed, emptied, cutAtEntry

        func apply(to file: any StorageFile) throws {
            var bytes = try file.readBytes(at: 0, count: file.size)
            switch self {
            case .flipped: bytes = Array(bytes.suffix(12))
            case .zeroed: bytes = Array(repeating: 0, count: 12)
            case .emptied: bytes = []
            case .cutAtEntry: bytes = Array(bytes.prefix(12))
            }
            if self == .flipped { bytes[5] ^= 1 }
            try file.truncate(to: 0)
            try unsafe file.write(bytes.span.bytes, at: 0)
        }
    }

    /// The largest timestamp of each segment. Without its highest bit, it has expired at `now`.
    private static let largest: Int64 = 0x1_0100
    private static let now = largest + 1000
    private let files: MemoryFileSystem
    private var config = TestLog.config

    /// Writes a closed and an active segment of four batches, each of which ends with a late one.
    init() throws {
        files = try TestLog.fileSystem()
        config.retentionMs = 1000
        let log = try TestLog.open(files, config)
        for _ in 0..<2 {
            for timestamp in [10, 20, Self.largest, 30] { try Self.append(at: timestamp, to: log) }
        }
        try #require(log.segments.count == 2)
        try log.close()
        try TestLog.write(.recoveryPoint, log.logEndOffset, files)
    }

    private static func append(at timestamp: Int64, to log: PartitionLog) throws {
        let value = String(repeating: "v", count: 50)
        try log.append(testBatch([TestRecord("key", value, at: timestamp)]))
    }

    private func open(_ fault: Fault? = nil, in base: Int64 = 0) throws -> PartitionLog {
        try fault?.apply(to: files.open(TestLog.path(base, .timeIndex), .readWrite))
        return try TestLog.open(files, config, clean: true)
    }

    private func retain(_ log: PartitionLog, at now: Int64 = now) throws {
        _ = try log.applyRetention(now: now, highWatermark: log.logEndOffset)
    }

    private func checks(_ log: PartitionLog, at now: Int64 = now) throws -> [TimestampCheck] {
        let end = log.logEndOffset
        return try log.timestampChecksAwaitedByRetention(
            now: now, highWatermark: end, expiringUpTo: end)
    }

    @Test(arguments: Fault.allCases, [0, 4] as [Int64])
    func wrongIndexIsRebuiltAndDeletesNothing(fault: Fault, base: Int64) throws {
        let path = TestLog.path(base, .timeIndex)
        let intact = try files.readFile(path, limit: 999)
        let log = try open(fault, in: base)
        try log.deleteRecords(before: Offset(base))
        let records = try log.texts()
        try #require(
            try log.retentionPlan(now: Self.now, highWatermark: Offset(8)).reasons.last == .time)
        try retain(log)
        #expect(try log.texts() == records)
        #expect(log.knownDamage.map { $0.hasPrefix(path) } == [true])
        var repairer = Repairer(log, from: nil)
        try repairer.repairFindings()
        #expect(try files.readFile(path, limit: 999) == intact && log.texts() == records)
        try retain(log, at: Self.now + 1)
        #expect(log.logStartOffset == Offset(8))
    }

    @Test(arguments: Fault.allCases) mutating func localRetentionKeepsTheSegment(fault: Fault)
        throws
    {
        config.tiering = TieringConfig()
        config.tiering?.localRetentionMs = 1000
        config.tiering?.localRetentionBytes = -1
        let log = try open(fault)
        try log.trim(uploaded: 4, now: Self.now)
        #expect(log.bounds == [0, 0, 8] && log.hasDamage)
        try log.trim(uploaded: 4, now: Self.now + 1)
        #expect(log.bounds == [0, 4, 8])
    }

    @Test func onlyAVerifiedSegmentExpires() throws {
        let log = try open()
        #expect(try log.expire(now: Self.now + 1, upTo: Offset(8)) == [])
        var first = try #require(try checks(log, at: Self.now + 1).first)
        first.run()
        try log.complete(first)
        #expect(try log.expire(now: Self.now + 1, upTo: Offset(8)) == [.time])
        #expect(!log.hasDamage)
    }

    @Test func readsNeitherUnexpiredNorNewSegments() throws {
        let log = try open()
        #expect(try checks(log).isEmpty)
        for _ in 0..<8 { try Self.append(at: 40, to: log) }
        #expect(try log.segments.count == 4 && checks(log, at: Self.now + 1).count == 2)
    }

    /// Recovery rebuilds the index from headers whose CRCs it does not check.
    @Test func damagedHeaderExpiresWithTheNextSegment() throws {
        let file = try files.open(TestLog.path(4, .log), .readWrite)
        let zeros = [UInt8](repeating: 0, count: 16)
        try unsafe file.write(zeros.span.bytes, at: 2 * ClosedLog.batchBytes + 27)
        let log = try TestLog.open(files, config)
        try log.deleteRecords(before: Offset(4))
        try Self.append(at: Self.largest, to: log)
        try retain(log)
        #expect(log.logStartOffset == Offset(4) && log.hasDamage)
        try retain(log, at: Self.now + 1)
        #expect(log.logStartOffset == Offset(9))
    }

    @Test mutating func appendDuringACheckCounts() throws {
        config.segmentBytes = 1 << 20
        let log = try open()
        var check = try #require(try log.timestampChecks(ofSegmentAt: Offset(4)).first)
        check.run()
        try Self.append(at: Self.now, to: log)
        try log.complete(check)
        #expect(try log.largestTimestamp(ofSegmentAt: Offset(4)) == Self.now && !log.hasDamage)
    }

    @Test func truncationInvalidatesACheck() throws {
        let log = try open()
        var check = try #require(try log.timestampChecks(ofSegmentAt: Offset(4)).first)
        try log.truncate(to: Offset(6))
        check.run()
        try log.complete(check)
        #expect(try log.timestampChecks(ofSegmentAt: Offset(4)).count == 1 && !log.hasDamage)
    }
}
