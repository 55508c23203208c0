import KafkaRecords
import KafkaWire
import Testing

@testable import LogStorage

/// Tests replay after other programs, operators or the disk have changed the files. `CrashTests`
/// covers power failures at every call, truncation, retention and compaction.
@Suite struct JournalReplayTests {
    /// Has a frame for each of "a", "b" and "c", in blocks 1 to 3.
    private let node: JournaledLogs
    private let all = ["first", "a", "b", "c"]
    private let segment = TestLog.path(0, .log)

    init() throws {
        node = try JournaledLogs()
        for value in all.dropFirst() { try node.write(value) }
    }

    private func values(setAsideBy result: JournalReplay.Result?, _ files: MemoryFileSystem) throws
        -> [String?]
    {
        let directory = try #require(result?.setAside.first).directory
        let copy = try TestLog.fileSystem()
        try copy.createDirectory(TestLog.directory)
        let bytes = try files.readFile("\(directory)/00000000000000000000.log", limit: .max)
        try copy.overwrite(segment, at: 0, with: #require(bytes))
        return try JournaledLogs.open(copy).values()
    }

    @Test func otherProgramFindsAllRecordsAfterAKill() throws {
        let files = node.files.afterKill()
        try LogManifest.remove(in: TestLog.directory, files)
        #expect(try JournaledLogs.open(files).values() == all)
        #expect(try files.recoveredValues() == all)
    }

    @Test func outdatedJournalIsSetAsideInsteadOfReplayed() throws {
        let files = node.files.afterPowerCut()
        let other = try JournaledLogs.open(files)
        try other.append("x")
        try other.flush()
        try LogManifest.remove(in: TestLog.directory, files)
        #expect(try values(setAsideBy: files.replayJournal(), files) == ["a", "b", "c"])
        #expect(try files.recoveredValues() == ["first", "x"])
    }

    @Test func journalThatReturnsAfterAStartOverwritesNothing() throws {
        let files = node.files.afterPowerCut()
        try files.rename(JournaledLogs.path, to: "/away")
        let log = try JournaledLogs.open(files)
        try log.append("x")
        try log.close()
        try files.rename("/away", to: JournaledLogs.path)
        #expect(try values(setAsideBy: files.replayJournal(), files) == ["a", "b", "c"])
        #expect(try files.recoveredValues() == ["first", "x"])
    }

    @Test(arguments: [true, false])
    func entriesOfALogWithAnUnknownTopicIDAreSetAside(isMissing: Bool) throws {
        let files = node.files.afterPowerCut()
        let metadata = "\(TestLog.directory)/\(PartitionMetadataFile.fileName)"
        try LogManifest.remove(in: TestLog.directory, files)
        try isMissing ? files.remove(metadata) : files.overwrite(metadata, at: 0, with: [0, 0])
        #expect(try values(setAsideBy: files.replayJournal(), files) == ["a", "b", "c"])
    }

    @Test(arguments: ["append", "checkpoint", "close"])
    func journalThatIsCopiedInAfterStartupIsKept(by operation: String) throws {
        var copy = try #require(try node.files.readFile(JournaledLogs.path, limit: .max))
        copy[16] ^= 1  // The file's ID, which would otherwise come from the same seed.
        let running = try JournaledLogs()
        if operation != "append" {
            try running.write("x")
            try running.journal.checkpoint(running.logs)
            try running.files.remove(JournaledLogs.path)
        }
        try running.files.overwrite(JournaledLogs.path, at: 0, with: copy)
        let error = #expect(throws: FileError.self) {
            switch operation {
            case "append": try running.write("x")
            case "checkpoint": try running.journal.beginCheckpoint()
            default: try running.journal.close()
            }
        }
        #expect(error?.message.hasSuffix("restart the node to replay it") == true)
        #expect(try running.files.readFile(JournaledLogs.path, limit: .max) == copy)
    }

    @Test func ignoresAFrameOfAnotherJournal() throws {
        let files = node.files.afterPowerCut()
        try JournalFrameWriter(capacity: 4096).write(
            fileID: 5, sequence: 90, firstLive: 80, size: 4096,
            to: files.open(JournaledLogs.path, .readWrite), at: 4 * 4096)
        #expect(try files.recoveredValues() == all)
    }

    @Test func removedReplicaStaysRemoved() throws {
        try node.files.removeTree(TestLog.directory)
        try node.files.replayJournal()
        #expect(try node.files.list(TestLog.root) == [])
    }

    @Test func recreatedReplicaGetsOnlyItsOwnEntries() throws {
        try node.files.removeTree(TestLog.directory)
        let again = try JournaledLogs.open(node.files)
        for value in ["other", "x"] {
            try again.append(value)
            try node.journal.makeDurable([again])
        }
        #expect(try node.files.afterPowerCut().recoveredValues() == ["other", "x"])
    }

    @Test func followsALogThatWasMovedByHand() throws {
        let files = node.files.afterPowerCut()
        try files.createDirectory("/other")
        try files.rename(TestLog.directory, to: "/other/t-0")
        try files.replayJournal()
        #expect(try JournaledLogs.open(files, in: "/other").values() == all)
    }

    @Test func repairsAHoleBeforeLaterPages() throws {
        let files = node.files.afterKill()
        try files.overwrite(segment, at: 100, with: [UInt8](repeating: 0, count: 50))
        #expect(try files.recoveredValues() == all)
    }

    @Test func tornLastFrameIsNoDamage() throws {
        let files = node.files.afterPowerCut()
        try files.overwrite(JournaledLogs.path, at: 3 * 4096 + 60, with: [0xFF, 0xFF])
        #expect(try files.recoveredValues() == ["first", "a", "b"])
    }

    @Test(arguments: [1, 2], [0, 9, 14, 18, 33, 41, 120])
    func damagedEarlierFrameIsReportedAndLaterOnesAreKept(frame: Int, byte: Int) throws {
        let files = node.files.afterPowerCut()
        try files.overwrite(JournaledLogs.path, at: frame * 4096 + byte, with: [0x5A, 0x5A])
        let result = try files.replayJournal()
        #expect(result?.damage?.frames == 1)
        #expect(try files.status("\(JournaledLogs.path).damaged-1") != nil)
        #expect(try values(setAsideBy: result, files) == Array(all[(frame + 1)...]))
        #expect(try files.recoveredValues() == Array(all[..<frame]))
    }

    @Test func zeroedJournalIsReported() throws {
        try node.files.overwrite(
            JournaledLogs.path, at: 0, with: .init(repeating: 0, count: 16_384))
        #expect(try node.files.replayJournal()?.damage != nil)
    }

    @Test func keepsEntriesOfAMissingSegment() throws {
        try node.files.remove(segment)
        #expect(try values(setAsideBy: node.files.replayJournal(), node.files) == ["a", "b", "c"])
    }

    @Test func rejectsAnUnknownVersion() throws {
        let file = try node.files.open(JournaledLogs.path, .read)
        var bytes = try #require(try JournalFrame.read(at: 4096, of: file, fileID: nil, path: ""))
            .bytes
        bytes[27] = 2
        let checked = Array(bytes[12...])
        bytes.removeSubrange(8...)
        // Bytes have no padding.
        bytes.appendBigEndian(unsafe CRC32C.checksum(checked.span.bytes))
        try node.files.overwrite(JournaledLogs.path, at: 4096, with: bytes + checked)
        #expect(throws: LogDirectoryError.self) { try node.files.replayJournal() }
        #expect(try node.files.status(JournaledLogs.path) != nil)
    }
}
