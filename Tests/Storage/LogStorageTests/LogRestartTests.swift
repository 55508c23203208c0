import KafkaWire
import Testing

@testable import LogStorage

/// Restarting a log after the records in the remote store.
@Suite struct LogRestartTests {
    private func state() -> LogRestart {
        var producer = ProducerState(producerID: ProducerID(9))
        producer.currentTxnFirstOffset = Offset(15)
        let epochs = [(3, 0), (4, 8), (5, 12), (6, 20)].map { (epoch: Int32, start: Int64) in
            EpochStart(epoch: LeaderEpoch(epoch), startOffset: Offset(start))
        }
        return LogRestart(
            offset: Offset(20), logStartOffset: Offset(10), epochs: epochs,
            producerSnapshot: ProducerSnapshot.encode([producer]))
    }

    private func expectRestarted(_ log: PartitionLog) {
        #expect(log.bounds == [10, 20, 20] && log.epochTexts == ["4@10", "5@12"])
        #expect(log.lastStableOffset(highWatermark: Offset(20)) == Offset(15))
    }

    private func filled(_ files: MemoryFileSystem) throws -> PartitionLog {
        let log = try TestLog.open(files, TestLog.tiered)
        try log.appendSegments(2, epoch: 1)
        try log.appendSegments(2, epoch: 2)
        try log.trim(uploaded: 2)
        try files.syncDirectory(TestLog.directory)
        return log
    }

    @Test func crashLeavesTheOldLogOrTheNewOne() throws {
        var outcomes: Set<Int64> = []
        for calls in 0... {
            let files = try TestLog.fileSystem()
            let log = try filled(files)
            files.fail(.init(after: calls, isPermanent: true))
            let result = Result { try log.restart(state(), now: 1000) }
            for left in PowerCuts(of: files, limit: 6) {
                let found = try TestLog.open(left, TestLog.tiered)
                outcomes.insert(found.logEndOffset.rawValue)
                if case .failure = result, found.logEndOffset < Offset(20) {
                    #expect(found.bounds == [0, 2, 4] && found.epochTexts == ["1@0", "2@2"])
                } else {
                    expectRestarted(found)
                }
            }
            if case .success = result {
                expectRestarted(log)
                break
            }
        }
        #expect(outcomes == [4, 20])
    }

    @Test func invalidSnapshotLeavesTheLogUnchanged() throws {
        let log = try filled(try TestLog.fileSystem())
        var state = state()
        state.producerSnapshot?.removeLast()
        #expect(throws: LogError.self) { try log.restart(state, now: 1000) }
        #expect(log.bounds == [0, 2, 4] && log.failure == nil)
    }

    @Test(arguments: [(3, [0, 2, 3]), (1, [0, 1, 1]), (0, [0, 0, 0])] as [(Int64, [Int64])])
    func truncationKeepsTheRemoteRecordsBelowIt(offset: Int64, bounds: [Int64]) throws {
        let files = try TestLog.fileSystem()
        let log = try filled(files)
        try log.truncate(to: Offset(offset))
        #expect(log.bounds == bounds && log.uploadedEnd == nil)
        let found = try TestLog.open(files.afterPowerCut(), TestLog.tiered)
        #expect(found.bounds == bounds && found.epochTexts == log.epochTexts)
    }
}
