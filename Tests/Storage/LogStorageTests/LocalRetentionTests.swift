import KafkaWire
import Testing

@testable import LogStorage

/// Local retention and the two start offsets of a tiered log.
@Suite struct LocalRetentionTests {
    private let files: MemoryFileSystem

    init() throws { files = try TestLog.fileSystem() }

    /// Returns a log with offsets 0 to 2 in epoch 1 and 3 to 5 in epoch 2.
    private func filled(_ config: LogConfig = TestLog.tiered) throws -> PartitionLog {
        let log = try TestLog.open(files, config)
        try log.appendSegments(3, epoch: 1)
        try log.appendSegments(3, epoch: 2)
        return log
    }

    @Test func deletesOnlyUploadedSegments() throws {
        let log = try filled()
        try log.trim(uploaded: nil)
        #expect(log.bounds == [0, 0, 6])
        #expect(try log.isRetentionAwaitingUpload(now: 1000, highWatermark: Offset(6)))
        try log.trim(uploaded: 4)
        #expect(log.bounds == [0, 4, 6] && log.epochTexts == ["1@0", "2@3"])
        #expect(throws: LogError.self) { try log.batches() }
        try log.trim(uploaded: 6)
        #expect(log.bounds == [0, 5, 6])
        #expect(try !log.isRetentionAwaitingUpload(now: 1000, highWatermark: Offset(6)))
    }

    @Test func waitsUntilRecoveryNoLongerNeedsTheSegments() throws {
        let log = try filled()
        log.uploadedEnd = Offset(5)
        #expect(log.needsFlushForTiering)
        #expect(try log.applyRetention(now: 1000, highWatermark: Offset(6)).bytes == 0)
    }

    /// KAFKA-20609.
    @Test func aFutureTimestampDoesNotKeepLocalSegments() throws {
        var config = TestLog.tiered
        config.tiering?.localRetentionBytes = -1
        config.tiering?.localRetentionMs = 5000
        let log = try TestLog.open(files, config)
        try log.appendSegments(3, at: 3_000_000)
        try log.trim(uploaded: 2, now: 4000)
        #expect(log.bounds == [0, 0, 3])
        try log.trim(uploaded: 2, now: 8000)
        #expect(log.bounds == [0, 2, 3])
    }

    /// KAFKA-16146.
    @Test func restartKeepsTheStartAndTheEpochs() throws {
        let log = try filled()
        try log.deleteRecords(before: Offset(1))
        try log.trim(uploaded: 4)
        for left in PowerCuts(of: files, limit: 40) {
            let found = try TestLog.open(left, TestLog.tiered)
            #expect(found.logStartOffset == Offset(1) && found.logEndOffset == Offset(6))
            #expect(found.epochTexts == ["1@1", "2@3"])
        }
        try log.close()
        // The start is also kept if the caller does not know that the topic is tiered.
        #expect(try TestLog.open(files, TestLog.config, clean: true).bounds == [1, 4, 6])
    }

    @Test(arguments: [nil, 2] as [Int64?])
    func opensLogThatKafkaHasTiered(checkpoint: Int64?) throws {
        let log = try filled()
        try log.trim(uploaded: 4)
        try files.remove("\(TestLog.directory)/\(RemoteStartFile.name)")
        try LogManifest.remove(in: TestLog.directory, files)
        if let checkpoint { try TestLog.write(.logStartOffset, Offset(checkpoint), files) }
        #expect(try TestLog.open(files, TestLog.tiered).bounds == [checkpoint ?? 0, 4, 6])
    }

    @Test func logThatBecomesTieredKeepsItsStart() throws {
        var config = TestLog.config
        config.retentionBytes = 1
        let log = try filled(config)
        try log.trim(uploaded: nil)
        #expect(try TestLog.open(files.afterKill(), TestLog.tiered).bounds == [5, 5, 6])
    }

    @Test func corruptStartFileIsReported() throws {
        try filled().trim(uploaded: 4)
        let path = "\(TestLog.directory)/\(RemoteStartFile.name)"
        try files.replaceFile(path, with: Array("0\n1\n-4\n".utf8))
        let error = #expect(throws: LogError.self) { try TestLog.open(files, TestLog.tiered) }
        #expect(error?.description.contains(path) == true)
    }

    /// KAFKA-20091 and KAFKA-15047.
    @Test func rollsAndDeletesQuietSegmentOnceItIsOlderThanTheLimit() throws {
        var config = TestLog.tiered
        config.tiering?.localRetentionBytes = -1
        config.tiering?.localRetentionMs = 500
        let log = try TestLog.open(files, config)
        try log.appendSegments(2)
        try log.trim(uploaded: 1, now: 1500)
        #expect(log.bounds == [0, 0, 2] && log.segmentCount == 2)
        try log.trim(uploaded: 1, now: 1501)
        #expect(log.bounds == [0, 1, 2] && log.activeSegmentBaseOffset == Offset(2))
        try log.trim(uploaded: 2, now: 1501)
        #expect(log.bounds == [0, 2, 2])
        let found = try TestLog.open(files.afterPowerCut(), config)
        #expect(found.logEndOffset == Offset(2) && found.epochTexts == ["1@0"])
    }

    @Test(arguments: [false, true])
    func totalRetentionAppliesOnlyIfUploadsAreDisabled(isDisabled: Bool) throws {
        var config = TestLog.tiered
        config.retentionBytes = 1
        config.tiering?.isCopyDisabled = isDisabled
        let log = try filled(config)
        try log.trim(uploaded: nil)
        #expect(log.bounds == (isDisabled ? [5, 5, 6] : [0, 0, 6]))
        #expect(log.segmentCount == (isDisabled ? 1 : 6))
        #expect(try TestLog.open(files.afterKill(), config).bounds == log.bounds)
    }

    @Test func turningTieringOffDropsTheRemoteHead() throws {
        let log = try filled()
        try log.trim(uploaded: 4)
        log.config.tiering = nil
        #expect(log.bounds == [4, 4, 6] && log.uploadedEnd == nil && log.epochTexts == ["2@4"])
        try log.flush()
        #expect(try files.status("\(TestLog.directory)/\(RemoteStartFile.name)") == nil)
        #expect(try TestLog.open(files.afterPowerCut(), TestLog.tiered).bounds == [4, 4, 6])
    }

    @Test func marksTheLogOnlyWhileItHasRemoteHead() throws {
        func isMarked() throws -> Bool {
            try files.status("\(TestLog.directory)/\(RemoteHeadMarker.name)") != nil
        }
        let log = try filled()
        try log.deleteRecords(before: Offset(1))
        try log.trim(uploaded: nil)
        #expect(try log.bounds == [1, 1, 6] && !isMarked())
        try log.trim(uploaded: 3)
        #expect(try isMarked())
        try log.deleteRecords(before: Offset(3))
        try log.trim(uploaded: 3)
        #expect(try !isMarked())
        let state = LogRestart(
            offset: Offset(9), logStartOffset: Offset(3), epochs: [], producerSnapshot: nil)
        try log.restart(state, now: 1000)
        #expect(try isMarked())
        log.config.tiering = nil
        try log.flush()
        #expect(try !isMarked())
    }

    @Test func logWithRemoteHeadIsNeverCleaned() throws {
        let log = try filled()
        try log.trim(uploaded: 4)
        log.config.tiering?.mode = .backup
        #expect(log.config.tiering?.mode == .tiered && !log.allowsCleaning)
    }

    @Test func openTransactionSurvivesDeletionOfItsRecordsAfterRecovery() throws {
        let producer = TestProducer(id: 7, isTransactional: true)
        let first = try TestLog.open(files, TestLog.tiered)
        try first.appendSegments(1, by: producer)
        try first.appendSegments(3)
        // Recovery deletes the snapshots at the segment boundaries.
        let killed = files.afterKill()
        try TestLog.open(killed, TestLog.tiered).trim(uploaded: 3)
        let log = try TestLog.open(killed.afterKill(), TestLog.tiered)
        #expect(log.bounds == [0, 3, 4])
        #expect(log.producer(ProducerID(7))?.currentTxnFirstOffset == .zero)
    }

    @Test func interruptedDeletionKeepsTheProducers() throws {
        let first = try TestLog.open(files, TestLog.tiered)
        try first.appendSegments(1, by: TestProducer(id: 7, isTransactional: true))
        try first.appendSegments(2)
        // Recovery deletes the snapshots at offsets 1 and 2, and the next roll writes one at 3.
        let disk = files.afterKill()
        let log = try TestLog.open(disk, TestLog.tiered)
        try log.appendSegments(1)
        try log.flush()
        log.uploadedEnd = Offset(3)
        #expect(try log.applyRetention(now: 1000, highWatermark: Offset(4)).bytes == 0)
        while let source = try log.snapshotAwaitedByRetention(now: 1000, highWatermark: Offset(4)) {
            try log.storeSnapshot(try source.read(), from: source)
        }
        try log.flush()
        _ = try log.applyRetention(now: 1000, highWatermark: Offset(4))
        var starts = Set<Int64>()
        for left in PowerCuts(of: disk, limit: 200) {
            let found = try TestLog.open(left, TestLog.tiered)
            starts.insert(found.localStartOffset.rawValue)
            #expect(found.producer(ProducerID(7))?.currentTxnFirstOffset == .zero)
        }
        #expect(starts == [0, 1, 2, 3])
    }

    /// KAFKA-16711.
    @Test func moveKeepsTheRemoteHead() throws {
        let producer = TestProducer(id: 7, isTransactional: true)
        try files.createDirectory("/other")
        let log = try TestLog.open(files, TestLog.tiered)
        try log.appendSegments(1, by: producer)
        try log.appendSegments(5, epoch: 2)
        try log.append(try testMarker(commit: false, of: producer), origin: .coordinator, epoch: 2)
        try log.trim(uploaded: 1)
        let move = LogMove(of: log, to: try LogMoveTests.open(files, log))
        for _ in 0..<2 { try LogMoveTests.step(move, log, files) }
        // Local retention overtakes the copy.
        try log.trim(uploaded: 4)
        for _ in 0..<50 where move.stage != .replaced { try LogMoveTests.step(move, log, files) }
        let copy = move.copy
        #expect(move.stage == .replaced && copy.bounds == [0, 4, 7])
        #expect(copy.epochTexts == ["1@0", "2@1"] && copy.uploadedEnd == Offset(4))
        let aborted = try copy.abortedTransactions(from: .zero, upTo: Offset(7))
        #expect(aborted.map(\.firstOffset) == [.zero])
        copy.endMoving()
        try copy.trim(uploaded: 5)
        #expect(copy.bounds == [0, 5, 7])
    }

    /// After a power failure at any point, the start has not risen, and every record above it is
    /// either local or was uploaded.
    @Test(arguments: 0..<30)
    func powerFailureLosesNoRemoteRecords(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var disk = files
        var log = try TestLog.open(disk, TestLog.tiered)
        var uploaded = Offset.zero
        for step in 1...Int32(40) {
            switch Int.random(in: 0..<6, using: &random) {
            case 0, 1: try log.appendSegments(2, epoch: step)
            case 2: try log.flush()
            case 3: try log.deleteRecords(before: min(log.logStartOffset + 1, log.flushedOffset))
            case 4:
                let closed = log.closedSegments(endingAbove: uploaded).last { $0.isDurable }
                uploaded = max(uploaded, closed?.offsets.upperBound ?? .zero)
                log.uploadedEnd = uploaded
                _ = try log.applyRetention(now: 1000, highWatermark: log.logEndOffset)
            default:
                let before = log
                disk = disk.afterPowerCut(seed: random.next())
                log = try TestLog.open(disk, TestLog.tiered)
                #expect(log.logStartOffset <= before.logStartOffset)
                #expect(log.logEndOffset >= before.flushedOffset)
                #expect(log.localStartOffset <= max(uploaded, log.logStartOffset))
                for offset in stride(
                    from: before.logStartOffset.rawValue, to: log.logEndOffset.rawValue, by: 1)
                {
                    #expect(log.epoch(of: Offset(offset)) == before.epoch(of: Offset(offset)))
                }
            }
        }
    }
}
