import KafkaWire
import Testing

@testable import LogStorage

/// Tests which appends the journal accepts, and its limits.
@Suite struct JournalTests {
    /// Returns a value whose batch has exactly `bytes` bytes.
    private func value(ofBatch bytes: Int) throws -> String {
        let trial = String(repeating: "x", count: bytes - 100)
        let missing = try bytes - testBatch([TestRecord(nil, trial)]).count
        return trial + String(repeating: "x", count: missing)
    }

    @Test func oneSyncMakesAllLogsDurable() throws {
        let node = try JournaledLogs(count: 50)
        // The other sync creates the journal.
        node.files.fail(.init(after: 2, operation: "sync"))
        #expect(try node.write("a") == 50)
        #expect(node.log.flushedOffset == Offset(1), "the recovery point must not advance")
        let left = node.files.afterPowerCut()
        for partition in 0..<Int32(50) {
            #expect(try left.recoveredValues(partition) == ["first", "a"])
        }
        #expect(try left.status(JournaledLogs.path) == nil)
    }

    @Test func newLeaderEpochNeedsNoSyncOfItsOwn() throws {
        let node = try JournaledLogs()
        try node.log.append("a", epoch: 5)
        #expect(try node.journal.makeDurable(node.logs) == 1)
        #expect(try TestLog.open(node.files.afterPowerCut()).epoch(of: Offset(1)) == LeaderEpoch(5))
    }

    @Test func fileIsCreatedOnlyToShareASyncAndGrowsWithUse() throws {
        let node = try JournaledLogs()
        #expect(try node.write("a", isAlone: true) == 0)
        #expect(try node.files.status(JournaledLogs.path) == nil)
        try node.write("b")
        #expect(try node.files.status(JournaledLogs.path)?.size == 8192)
        try node.journal.checkpoint(node.logs)
        try node.journal.close()
        #expect(try node.files.afterPowerCut().status(JournaledLogs.path) == nil)
    }

    @Test(arguments: [false, true]) func largeAppendBypassesTheJournal(isAlone: Bool) throws {
        let node = try JournaledLogs()
        let limit = isAlone ? Journal.maxLoneAppendBytes : Journal.maxAppendBytes
        let values = try [value(ofBatch: limit + 1), value(ofBatch: limit), "b"]
        try node.write("a")
        #expect(try values.map { try node.write($0, isAlone: isAlone) } == [0, 1, 1])
        #expect(try node.files.afterPowerCut().recoveredValues() == ["first", "a"] + values)
    }

    @Test func smallAppendDoesNotPassALargeOneThatIsBeingSynced() throws {
        let node = try JournaledLogs()
        let large = try value(ofBatch: Journal.maxAppendBytes)
        try node.log.append(large)
        #expect(node.log.beginFlush() != nil)
        #expect(try node.write("a") == 0)
        #expect(try node.files.afterPowerCut().recoveredValues() == ["first", large, "a"])
    }

    @Test func frameThatOverlapsATruncationHasNoEffect() throws {
        let node = try JournaledLogs()
        try node.write("kept")
        try node.log.append("truncated")
        guard case .staged(let ticket) = node.journal.stage(node.log, isAlone: false) else {
            Issue.record("the append was not staged")
            return
        }
        try node.log.truncate(to: Offset(2))
        try node.log.append("unsynced")
        #expect(try node.journal.commit())
        node.log.complete(ticket)
        #expect(node.log.durableOffset == Offset(2))
        #expect(try node.files.afterPowerCut().recoveredValues() == ["first", "kept"])
    }

    @Test func fullJournalFallsBackToFlushesUntilACheckpoint() throws {
        let node = try JournaledLogs(maxBytes: Journal.minBytes)
        var values = ["first"]
        for _ in 0..<3 {
            var accepted = 0
            for _ in 0..<40 {
                values.append("\(values.count)")
                accepted += try node.write("\(values.count - 1)")
                #expect(try node.files.afterPowerCut().recoveredValues() == values)
            }
            #expect(accepted == 31 && node.journal.needsCheckpoint(of: 1))
            #expect(try node.files.status(JournaledLogs.path)?.size == Journal.minBytes)
            try node.journal.checkpoint(node.logs)
            #expect(node.journal.usage == 0)
        }
    }

    @Test(arguments: [0, 50, 4096]) func fullDiskFallsBackToFlushes(written: Int) throws {
        let node = try JournaledLogs()
        try node.write("a")
        node.files.fail(.init(suffix: Journal.fileName, code: 28, partialBytes: written))
        #expect(try [node.write("b"), node.write("c")] == [0, 1])
        #expect(try node.files.afterPowerCut().recoveredValues() == ["first", "a", "b", "c"])
    }

    @Test func failedSyncEndsTheUseOfTheJournal() throws {
        let node = try JournaledLogs()
        node.files.fail(.init(operation: "sync", suffix: Journal.fileName))
        #expect(throws: FileError.self) { try node.write("a") }
        #expect(node.log.durableOffset == Offset(1))
        #expect(try node.write("b") == 0)
    }

    @Test func deletedFileIsReplacedAtTheNextCheckpoint() throws {
        let node = try JournaledLogs()
        try node.write("a")
        try Journal.remove(in: TestLog.root, node.files)
        try node.journal.checkpoint(node.logs)
        #expect(try node.write("b") == 1)
        #expect(try node.files.afterPowerCut().recoveredValues() == ["first", "a", "b"])
    }
}
