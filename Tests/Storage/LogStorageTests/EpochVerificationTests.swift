import KafkaWire
import Testing

@testable import LogStorage

extension ClosedLog {
    /// Replaces `leader-epoch-checkpoint`.
    func writeEpochs(_ entries: [String]) throws {
        try files.replaceFile(
            "\(TestLog.directory)/\(LeaderEpochCache.fileName)",
            with: Array(CheckpointText.text(entries).utf8))
    }
}

/// Tests the comparison of `leader-epoch-checkpoint` with the batches when a log opens.
@Suite struct EpochVerificationTests {
    private let path = "\(TestLog.directory)/\(LeaderEpochCache.fileName)"
    private let files: MemoryFileSystem

    init() throws { files = try TestLog.fileSystem() }

    /// Writes batches of two records in each epoch, and returns the checkpoint.
    @discardableResult
    private func fill(
        _ epochs: [Int32], batches: Int = 3, _ config: LogConfig = TestLog.config,
        then change: (PartitionLog) throws -> Void = { _ in }
    ) throws -> [UInt8] {
        let log = try TestLog.open(files, config)
        for epoch in epochs {
            for _ in 0..<batches {
                try log.append(testBatch([.init("k", "v"), .init("k", "v")]), epoch: epoch)
            }
        }
        try log.flush()
        try change(log)
        try log.close()
        try TestLog.write(.recoveryPoint, log.logEndOffset, files)
        return try #require(try files.readFile(path, limit: 999))
    }

    private func open(
        with entries: [String]? = nil, _ config: LogConfig = TestLog.config, clean: Bool = true
    ) throws -> PartitionLog {
        if let entries {
            try files.replaceFile(path, with: Array(CheckpointText.text(entries).utf8))
        }
        let log = try TestLog.open(files, config, clean: clean)
        try log.verifyEpochs()
        return log
    }

    @Test(arguments: [true, false]) func everyFlippedBitIsCorrectedOrFound(clean: Bool) throws {
        let intact = try fill([1, 4, 6, 8])
        let expected = try open().epochTexts
        for bit in 4 * 8..<intact.count * 8 {
            var bytes = intact
            bytes[bit / 8] ^= 1 << UInt8(bit % 8)
            let disk = files.afterKill()
            try disk.replaceFile(path, with: bytes)
            let log = try TestLog.open(disk, clean: clean)
            try log.verifyEpochs()
            let text = String(decoding: bytes, as: UTF8.self)
            #expect(log.epochTexts == expected || log.hasDamage, "\(text)")
            var repairer = Repairer(log, from: try TestLog.open(files.afterKill(), clean: true))
            try repairer.repairFindings()
            #expect(log.epochTexts == expected, "\(text)")
        }
    }

    @Test(arguments: [
        ["1 0", "4 6", "7 12"], ["1 0", "5 6", "6 12"], ["0 0", "4 6", "6 12"], ["1 0", "4 6"],
        ["1 0", "4 7", "6 12"], ["1 0", "4 2", "6 12"], ["1 4", "4 6", "6 12"], ["1 0", "6 12"],
    ])
    func wrongCheckpointIsRebuiltBeforeTheLogIsUsed(entries: [String]) throws {
        let intact = try fill([1, 4, 6])
        let log = try open(with: entries)
        #expect(log.epochTexts == ["1@0", "4@6", "6@12"])
        #expect(log.knownDamage.map { $0.hasPrefix(path) } == [true])
        #expect(try files.afterPowerCut().readFile(path, limit: 999) == intact)
    }

    @Test func singleBatchIsLeftToARepair() throws {
        try fill([1, 4], batches: 1)
        let source = try TestLog.open(files.afterKill(), clean: true)
        let log = try open(with: ["1 0", "5 2"])
        #expect(log.latestEpoch == LeaderEpoch(5) && log.hasDamage)
        var repairer = Repairer(log, from: source)
        try repairer.repairFindings()
        #expect(log.epochTexts == ["1@0", "4@2"])
    }

    @Test func keepsEpochsWhoseFirstRecordsWereCompacted() throws {
        var config = TestLog.config
        config.compact = true
        try fill([1, 2, 3, 4, 5], config) { try ClosedLog.clean($0) }
        let intact = try open(config)
        #expect(!intact.hasDamage)
        let log = try open(with: ["1 0", "2 6", "3 12", "4 18", "7 24"], config)
        #expect(log.epochTexts == intact.epochTexts && log.epochTexts.count == 5)
    }

    @Test func logStartInsideABatchIsNotAFault() throws {
        try fill([1, 4]) { try $0.deleteRecords(before: Offset(7)) }
        #expect(try !open().hasDamage)
    }

    @Test func epochsOfRemoteRecordsAreKeptButNotGuessed() throws {
        try fill([1, 2, 3], batches: 8, TestLog.tiered) { try $0.trim(uploaded: 24) }
        let log = try open(with: ["1 0", "2 16", "4 32"], TestLog.tiered)
        #expect(log.localStartOffset > Offset(16) && log.epochTexts == ["1@0", "2@16", "3@32"])
        #expect(throws: LogError.self) { try open(with: ["1 0", "3 32"], TestLog.tiered) }
    }

    @Test(arguments: [0, 1]) func olderEpochsAreLeftToTheScrubber(extra: Int) throws {
        let epochs = (1...PartitionLog.maxVerifiedEpochStarts + 1 + extra).map { Int32(2 * $0) }
        try fill(epochs)
        var entries = epochs.enumerated().map { "\($1) \(6 * $0)" }
        entries[0] = "1 0"
        #expect(try open(with: entries).hasDamage == (extra == 0))
    }
}
