import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// Tests the rounds and checkpoints of a log directory with three partitions.
@Suite struct GroupCommitTests {
    private final class Unlocked: PartitionLock {
        func enter() {}
        func leave() {}
        func tryEnter() -> Bool { true }
    }

    private static let interval = FlushPace().checkpointMs * 1_000_000
    private let files = MemoryFileSystem()
    private let commits: GroupCommit
    private var cells: [PartitionCell] = []

    init() throws {
        try files.createDirectory("/d")
        try files.syncDirectory("/")
        commits = GroupCommit(
            directory: "/d", durability: .flushed, pace: FlushPace(), fileSystem: files,
            lock: Unlocked(), seed: 1)
        cells = try (0..<Int32(3)).map {
            let replica = PartitionReplica(
                log: try open($0, files), role: .leader(LeaderEpoch(0)), highWatermark: .zero)
            return PartitionCell(replica: replica, topicID: .zero, logDirectory: "/d") {
                Unlocked()
            }
        }
        for cell in try stage(bytes: [1, 1, 1]).concurrent { _ = try cell.flush(.flushed) }
        try #require(highWatermarks == [1, 1, 1])
    }

    private func open(_ partition: Int32, _ files: MemoryFileSystem) throws -> PartitionLog {
        try PartitionLog.open(
            directory: "/d/t-\(partition)",
            topicPartition: TopicPartition(topic: "t", partition: partition), topicID: nil,
            config: LogConfig(), fileSystem: files, recoveryPoint: .zero, logStartOffset: .zero,
            cleanShutdown: false, now: 0)
    }

    /// Appends a record of each size to the partitions, and stages them.
    @discardableResult
    private func stage(bytes: [Int] = [1, 1, 1], epoch: Int32 = 0, now: Int64 = 0) throws
        -> GroupCommit.Effects
    {
        for (cell, count) in zip(cells, bytes) {
            var builder = RecordBatchBuilder(.init(compression: .none))
            builder.append(timestamp: 0, key: nil, value: [UInt8](repeating: 1, count: count))
            var batch = try builder.finish()
            var span = batch.mutableSpan
            // Bytes have no padding.
            var raw = unsafe span.mutableBytes
            _ = try cell.locked { $0.log }
                .append(&raw, origin: .client, leaderEpoch: LeaderEpoch(epoch), now: 0)
        }
        var round = cells[...]
        return commits.stage(&round, now: now)
    }

    private var highWatermarks: [Int64] { cells.map { $0.locked { $0.highWatermark.rawValue } } }

    @Test func smallAppendsDoNotWaitForALargeOne() throws {
        #expect(try stage(bytes: [1, 500_000, 1]).concurrent.count == 1)
        #expect(highWatermarks == [1, 1, 1])
        _ = try commits.commit(now: 0)
        #expect(highWatermarks == [2, 1, 2])
    }

    @Test(arguments: [1, 500_000]) func followersThatCatchUpYield(bytes: Int) throws {
        cells[1].locked { $0.isCatchingUp = true }
        let effects = try stage(bytes: [1, bytes, 1])
        #expect(effects.yielding.map(\.topicPartition.partition) == [1])
        #expect(effects.concurrent.isEmpty && effects.inline.isEmpty)
        _ = try commits.commit(now: 0)
        #expect(highWatermarks == [2, 1, 2])
        _ = try cells[1].flushYielding(.flushed)
        #expect(highWatermarks == [2, 2, 2])
    }

    @Test func largeAppendsAloneStayOnTheFlushThread() throws {
        #expect(try stage(bytes: [500_000, 500_000, 500_000]).inline.count == 3)
        #expect(commits.nextDue == nil)
    }

    @Test func writebackRotatesAtTheRateOfTheJournal() throws {
        func written(after bytes: Int, atMs: Int64) throws -> [Int32] {
            try stage(bytes: [bytes, bytes, bytes])
            return try commits.commit(now: atMs * 1_000_000).writeback
                .map(\.topicPartition.partition)
        }
        #expect(try written(after: 100_000, atMs: 0) == [0])
        #expect(try written(after: 100_000, atMs: 19) == [])
        #expect(try written(after: 1, atMs: 20) == [1])
        #expect(try written(after: 1, atMs: 1000) == [])
        #expect(try written(after: 100_000, atMs: 1000) == [2])
        #expect(try written(after: 100_000, atMs: 1020) == [0])
    }

    @Test func writebackKeepsPaceWithLargeRounds() throws {
        for ms in [0, 1, 2] as [Int64] {
            try stage(bytes: [200_000, 200_000, 200_000])
            _ = try commits.commit(now: ms * 1_000_000)
        }
        try stage()
        #expect(try commits.commit(now: 20_000_000).writeback.count == 2)
    }

    /// Makes a record of each size durable at `ms`, and returns the writes that are due then.
    private func writes(after bytes: [Int], atMs ms: Int64) throws -> [String] {
        if !bytes.isEmpty { try stage(bytes: bytes, now: ms * 1_000_000) }
        _ = try commits.commit(now: ms * 1_000_000)
        return try commits.takeWrites(now: ms * 1_000_000).map {
            try $0.cell.writeTail(releasing: $0.releases)
            return "\($0.cell.topicPartition.partition)\($0.releases ? " released" : "")"
        }
    }

    private func recordsInSegments() throws -> [Int64] {
        let left = files.afterKill()
        for number in 0..<3 { try left.removeTree(JournalMark.path(in: "/d/t-\(number)")) }
        return try (0..<Int32(3)).map { try open($0, left).logEndOffset.rawValue }
    }

    @Test func segmentsAreWrittenOnceTheDirectoryIsQuiet() throws {
        for ms in [0, 10] as [Int64] { #expect(try writes(after: [1, 1, 1], atMs: ms) == []) }
        #expect(try highWatermarks == [3, 3, 3] && recordsInSegments() == [2, 2, 2])
        #expect(commits.nextWrite == 60_000_000 && commits.tails?.usedBytes == 3 * 4096)
        #expect(try writes(after: [], atMs: 60) == ["0 released", "1 released", "2 released"])
        #expect(try recordsInSegments() == [3, 3, 3])
        #expect(commits.nextWrite == nil && commits.tails?.usedBytes == 0)
    }

    @Test func busyDirectoryWritesLargePiecesAtOnceAndOthersAfterFiveSeconds() throws {
        #expect(try writes(after: [1, 1, 1], atMs: 0) == [])
        #expect(try writes(after: [1, 100_000, 1], atMs: 10) == ["1"])
        for ms in stride(from: Int64(50), to: 5010, by: 40) {
            #expect(try writes(after: [1, 1, 1], atMs: ms) == [])
        }
        #expect(try writes(after: [1, 1, 1], atMs: 5010).count == 3)
        #expect(try recordsInSegments() == highWatermarks)
    }

    @Test func failedWriteOfASegmentKeepsTheJournal() throws {
        for ms in [0, 10] as [Int64] { _ = try writes(after: [1, 1, 1], atMs: ms) }
        files.fail(.init(operation: "write", suffix: ".log"))
        #expect(throws: FileError.self) { try cells[0].writeTail(releasing: true) }
        let first = try #require(try commits.beginCheckpoint(now: 2 * Self.interval)?.first)
        #expect(throws: FileError.self) { try first.checkpoint(in: "/d") }
        let left = files.afterKill()
        #expect(try JournalReplay.run(in: "/d", among: ["/d"], left)?.logs == 3)
        #expect(try open(0, left).logEndOffset == Offset(3))
    }

    @Test func saturatedDiskSyncsTheSegmentsOfAllButSmallAppends() throws {
        var now: Int64 = 0
        while !commits.isSaturated, now < 10_000_000_000 {
            try stage(bytes: [200_000, 200_000, 200_000], now: now)
            _ = try commits.commit(now: now)
            #expect(commits.endRound(began: now, now: now + 250_000_000) == 0)
            now += 250_000_000
        }
        #expect(now == 2_000_000_000)
        let effects = try stage(bytes: [20_000, 1, 20_000], now: now)
        _ = try commits.commit(now: now)
        #expect(highWatermarks == [9, 10, 9] && effects.together.count == 2)
        let skipped = PartitionCell.flushTogether(effects.together, .flushed) { _, result in
            #expect(throws: Never.self) { try result.get() }
        }
        #expect(skipped.isEmpty && highWatermarks == [10, 10, 10])
        #expect(commits.endRound(began: now, now: now + 8_000_000) == 4_000_000)
        let left = files.afterPowerCut()
        try left.removeTree(JournalMark.path(in: "/d/t-2"))
        #expect(try open(2, left).logEndOffset == Offset(10))
    }

    @Test func newEpochIsFlushedOnceInTheBackground() throws {
        for expected in [3, 0] {
            try stage(epoch: 1)
            #expect(try commits.commit(now: 0).background.count == expected)
        }
        #expect(highWatermarks == [3, 3, 3])
    }

    @Test func idleJournalIsRemovedOnceEvenRetiredLogsAreSynced() throws {
        try stage()
        _ = try commits.commit(now: 0)
        cells[1].locked { $0.log.retire() }
        #expect(try commits.beginCheckpoint(now: Self.interval - 1) == nil)
        for cell in try #require(try commits.beginCheckpoint(now: Self.interval)) {
            _ = try cell.checkpoint(in: "/d")
        }
        commits.completeCheckpoint()
        #expect(try commits.beginCheckpoint(now: 2 * Self.interval) == nil)
        #expect(commits.nextDue == nil)
        let left = files.afterPowerCut()
        #expect(try left.status("/d/martlet.journal") == nil)
        #expect(try (0..<Int32(3)).map { try open($0, left).logEndOffset.rawValue } == [2, 2, 2])
    }

    @Test func idleJournalOutlivesItsMarks() throws {
        for ms in [0, 10] as [Int64] { _ = try writes(after: [1, 1, 1], atMs: ms) }
        for number in 0..<3 { try files.syncDirectory("/d/t-\(number)") }
        for (now, hasMarks) in [(2 * Self.interval, true), (3 * Self.interval, false)] {
            for cell in try #require(try commits.beginCheckpoint(now: now)) {
                _ = try cell.checkpoint(in: "/d")
            }
            commits.completeCheckpoint()
            let left = files.afterPowerCut()
            #expect(try (left.status(JournalMark.path(in: "/d/t-1")) != nil) == hasMarks)
            #expect(try left.status("/d/martlet.journal") != nil)
        }
        #expect(try commits.beginCheckpoint(now: 3 * Self.interval) == nil)
        let left = files.afterPowerCut()
        #expect(try left.status("/d/martlet.journal") == nil)
        #expect(try (0..<Int32(3)).map { try open($0, left).logEndOffset.rawValue } == [3, 3, 3])
    }

    @Test func failedSegmentSyncKeepsTheJournal() throws {
        try stage()
        _ = try commits.commit(now: 0)
        // Another thread gets the error, which the operating system reports only once.
        files.fail(.init(operation: "sync", suffix: ".log"))
        #expect(throws: FileError.self) { try cells[0].flush(.flushed) }
        let first = try #require(try commits.beginCheckpoint(now: Self.interval)?.first)
        #expect(throws: FileError.self) { try first.checkpoint(in: "/d") }
        #expect(commits.nextDue == nil)
        let left = files.afterPowerCut()
        #expect(try JournalReplay.run(in: "/d", among: ["/d"], left)?.logs == 3)
        #expect(try open(0, left).logEndOffset == Offset(2))
    }

    @Test(arguments: [false, true])
    func logsOfAReplacedJournalAreFlushed(duringCheckpoint: Bool) throws {
        try stage()
        _ = try commits.commit(now: 0)
        if duringCheckpoint { #expect(try commits.beginCheckpoint(now: Self.interval)?.count == 3) }
        #expect(commits.unprotected.isEmpty)
        try files.remove("/d/martlet.journal")
        try files.open("/d/martlet.journal", .create).truncate(to: 1 << 16)
        #expect(throws: FileError.self) { try commits.stop() }
        for cell in commits.unprotected { _ = try cell.flush(.flushed) }
        let left = files.afterPowerCut()
        #expect(try (0..<Int32(3)).map { try open($0, left).logEndOffset.rawValue } == [2, 2, 2])
    }

    @Test func partitionThatHasMovedAwayIsNotJournaled() throws {
        cells[0].moved(to: "/other")
        #expect(try stage().concurrent.first === cells[0])
    }
}
