import KafkaWire
import Testing

@testable import LogStorage

/// Tests recovery after a kill during compaction, with checkpoints that predate the cleaner's work.
@Suite struct CompactionRecoveryTests {
    private static var config: LogConfig {
        var config = TestLog.config
        config.compact = true
        return config
    }

    /// A log whose first segments hold keys that are all written again later.
    private func filledLog(
        _ files: MemoryFileSystem, _ config: LogConfig = config
    ) throws -> (PartitionLog, [String: String]) {
        let log = try TestLog.open(files, config)
        var last: [String: String] = [:]
        for number in 0..<40 {
            let key = number < 30 ? "early-\(number % 3)" : "late-\(number % 4)"
            last[key] = "value-\(number)"
            try log.append(testBatch([TestRecord(key, last[key])]))
        }
        for number in 0..<6 {
            last["early-\(number % 3)"] = "again-\(number)"
            try log.append(
                testBatch([TestRecord("early-\(number % 3)", "again-\(number)")]))
        }
        try log.flush()
        return (log, last)
    }

    /// Cleans the log once; groups are as small as segments.
    private func clean(_ log: PartitionLog, from checkpoint: Offset? = nil) throws {
        var random = SplitMix64(seed: 1)
        let range = try log.cleanableRange(
            checkpoint: checkpoint, highWatermark: log.logEndOffset, now: 1000)
        let work = CleanerWork(
            try log.cleanerInput(range, highWatermark: log.logEndOffset),
            settings: CleanerSettings(), now: 1000, using: &random)
        while true {
            let step = try work.step()
            if step == .needsLock { _ = try log.swap(work, now: 1000) }
            if case .done = step { return }
        }
    }

    private func lastValues(_ log: PartitionLog) throws -> [String: String] {
        var found: [String: String] = [:]
        for (_, record) in try log.texts().sorted(by: { $0.key < $1.key }) {
            if let key = record.key { found[key] = record.value }
        }
        return found
    }

    /// Empties a segment's file as earlier cleaners did, leaving the next segment in place.
    private func empty(_ segment: LogSegment) throws {
        let file = try segment.file()
        try file.truncate(to: 0)
        try file.sync()
    }

    @Test func cleanedLogRecoversFullyWithoutCheckpoints() throws {
        let files = try TestLog.fileSystem()
        let (log, last) = try filledLog(files)
        try clean(log)
        let gaps = try zip(log.segments, log.segments.dropFirst()).filter {
            try $0.nextOffset() < $1.baseOffset
        }
        #expect(!gaps.isEmpty, "no crash point was tested")
        let found = try TestLog.open(files.afterKill(), Self.config)
        #expect(found.logEndOffset == log.logEndOffset)
        #expect(found.setAside == nil)
        #expect(try lastValues(found) == last)
    }

    /// Kills the process at each file system call. No checkpoint has been written.
    @Test func killAtAnyStepLosesNothing() throws {
        for calls in 0..<1000 {
            let files = try TestLog.fileSystem()
            let (log, last) = try filledLog(files)
            files.fail(.init(after: calls, isPermanent: true))
            let isDone = (try? clean(log)) != nil
            for left in [files.afterKill(), files.afterPowerCut(seed: UInt64(calls))] {
                let found = try TestLog.open(left, Self.config)
                #expect(found.logEndOffset == log.logEndOffset, "after \(calls) calls")
                #expect(try lastValues(found) == last, "after \(calls) calls")
                #expect(found.setAside == nil, "after \(calls) calls")
            }
            if isDone { return }
        }
        Issue.record("the cleaning does not finish")
    }

    #if DEBUG
        /// Reproduces the released bug that the simulator must find.
        @Test func gapAboveTheRecoveryPointEndsTheLogWithPlantedBug() throws {
            try PlantedBug.$active.withValue(.unexplainedGap) {
                let files = try TestLog.fileSystem()
                let (log, _) = try filledLog(files)
                try clean(log)
                let found = try TestLog.open(files.afterKill(), Self.config)
                #expect(found.logEndOffset < log.logEndOffset)
            }
        }
    #endif

    // MARK: Gaps left by other cleaners

    @Test func keepsGapsLeftByOtherCleaners() throws {
        let files = try TestLog.fileSystem()
        let (log, _) = try filledLog(files)
        for index in [1, 2, 4] { try empty(log.segments[index]) }
        let left = files.afterKill()
        // Other cleaners remove these files when they open the log.
        try LogManifest.remove(in: TestLog.directory, left)
        try left.remove(GapLimit.path(in: TestLog.directory))
        let found = try TestLog.open(left, Self.config)
        #expect(found.logEndOffset == log.logEndOffset)
        #expect(found.segmentCount == log.segmentCount)
        #expect(found.setAside == nil)

        // Once recorded, these gaps are legal, but later ones are not.
        try found.flush()
        try found.recordGapLimit()
        #expect(found.gapLimit == found.logEndOffset)
        for number in 0..<12 { try found.append(testBatch([TestRecord("k", "value \(number)")])) }
        try found.flush()
        let again = try TestLog.open(left.afterKill(), Self.config)
        #expect(again.logEndOffset == found.logEndOffset)
        let lost = found.segments[found.segmentCount - 2]
        try empty(lost)
        let cut = try TestLog.open(left.afterKill(), Self.config)
        #expect(cut.logEndOffset == lost.baseOffset)
        #expect(cut.setAside != nil)
    }

    /// A power failure leaves such a hole in a log that was never compacted.
    @Test func newLogHasNoGaps() throws {
        let files = try TestLog.fileSystem()
        let (log, _) = try filledLog(files)
        #expect(log.gapLimit == .zero)
        let hole = log.segments[2].baseOffset
        try empty(log.segments[2])
        let found = try TestLog.open(files.afterKill(), Self.config)
        #expect(found.logEndOffset == hole)
    }

    @Test func rewrittenRangeAllowsNoGaps() throws {
        let files = try TestLog.fileSystem()
        let (log, _) = try filledLog(files)
        try clean(log)
        let limit = try #require(log.gapLimit)
        #expect(limit > log.segments[1].baseOffset)
        try log.truncate(to: log.segments[1].baseOffset)
        #expect(log.gapLimit == log.logEndOffset)
        #expect(try GapLimit.read(in: TestLog.directory, files) == log.logEndOffset)
        try log.truncateFullyAndStart(at: Offset(5))
        #expect(try GapLimit.read(in: TestLog.directory, files) == Offset(5))
    }

    @Test func truncationInsideGapSurvivesRestart() throws {
        let files = try TestLog.fileSystem()
        let (log, _) = try filledLog(files)
        try clean(log)
        let (before, after) = try #require(
            zip(log.segments, log.segments.dropFirst()).first {
                try $0.nextOffset() + 1 < $1.baseOffset
            })
        let end = after.baseOffset - 1
        #expect(try before.nextOffset() < end)
        try log.truncate(to: end)
        #expect(log.logEndOffset == end)
        for left in [files.afterKill(), files.afterPowerCut()] {
            let found = try TestLog.open(left, Self.config)
            #expect(found.logEndOffset == end && found.setAside == nil)
        }
        let info = try log.append(testBatch([TestRecord("k", "v")]))
        #expect(info.baseOffset == end)
    }

    @Test(arguments: ["x", "-1\n", "12", String(repeating: "1", count: 80) + "\n"])
    func ignoresCorruptGapLimit(_ text: String) throws {
        let files = try TestLog.fileSystem()
        try files.createDirectory(TestLog.directory)
        try files.replaceFile(GapLimit.path(in: TestLog.directory), with: Array(text.utf8))
        #expect(try GapLimit.read(in: TestLog.directory, files) == nil)
    }

    @Test func onlyCompactedLogsHaveGapLimit() throws {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files)
        try log.recordGapLimit()
        #expect(log.gapLimit == nil)
        #expect(try files.status(GapLimit.path(in: TestLog.directory)) == nil)
        log.config.compact = true
        try log.recordGapLimit()
        #expect(log.gapLimit == .zero)
    }
}
