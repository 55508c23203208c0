import Foundation
import KafkaWire
import Testing

@testable import LogStorage

/// Tests the marker and the pointer, by which a log directory shows that it needs its journal.
@Suite struct JournalSiteTests {
    private static let marker = "\(TestLog.root)/\(JournalSite.markerName)"
    private static let elsewhere = "/fast/martlet.journal-1"
    private let all = ["first", "a", "b"]

    /// Returns the files of a killed node whose segment lacks "b".
    private func killed(isElsewhere: Bool) throws -> MemoryFileSystem {
        let node = try JournaledLogs(isElsewhere ? .elsewhere : JournalSetup(tails: TestBudget()))
        try node.write("a")
        try node.log.writeTail(releasing: true)
        try node.write("b")
        return node.files.afterKill()
    }

    @Test func kafkaRejectsTheMarkerAsAPartition() {
        #expect(PartitionDirectoryName(parsing: JournalSite.markerName) == nil)
    }

    @Test func markerExistsOnlyIfSegmentsMayLackBatches() throws {
        let eager = try JournaledLogs()
        try eager.write("a")
        #expect(try eager.files.status(Self.marker) == nil)
        #expect(try killed(isElsewhere: false).status(Self.marker)?.isDirectory == true)
    }

    @Test(arguments: [false, true]) func replayLeavesNothingBehind(isElsewhere: Bool) throws {
        let files = try killed(isElsewhere: isElsewhere)
        #expect(try files.recoveredValues() == all)
        #expect(try files.afterPowerCut().list(TestLog.root) == ["t-0"])
        #expect(try files.afterPowerCut().status(Self.elsewhere) == nil)
    }

    @Test(arguments: [false, true]) func missingJournalIsAnError(isElsewhere: Bool) throws {
        let files = try killed(isElsewhere: isElsewhere)
        let path = isElsewhere ? Self.elsewhere : JournaledLogs.path
        try files.rename(path, to: "/away")
        let error = #expect(throws: LogDirectoryError.self) { try files.replayJournal() }
        #expect(error?.description.hasPrefix("\(path) is missing") == true)
        try files.rename("/away", to: path)
        #expect(try files.recoveredValues() == all)
    }

    @Test(arguments: [false, true]) func emptyFileAcceptsTheLossAsDamage(isElsewhere: Bool) throws {
        let files = try killed(isElsewhere: isElsewhere)
        let path = isElsewhere ? Self.elsewhere : JournaledLogs.path
        try files.open(path, .create).truncate(to: 0)
        #expect(try files.replayJournal()?.damage?.kept == "\(path).damaged-1")
        #expect(try files.list(TestLog.root) == ["martlet.journal.damaged-1", "t-0"])
        #expect(try files.recoveredValues() == ["first", "a"])
    }

    @Test(arguments: [false, true]) func anotherJournalIsAnError(isElsewhere: Bool) throws {
        let files = try killed(isElsewhere: isElsewhere)
        let path = isElsewhere ? Self.elsewhere : JournaledLogs.path
        try files.remove(path)
        _ = try JournalFile(files.open(path, .create), id: 5, chunkBytes: 8192)
        let error = #expect(throws: LogDirectoryError.self) { try files.replayJournal() }
        #expect(error?.description.contains("is another journal") == true)
    }

    @Test func markerWithoutAnIDAcceptsTheJournal() throws {
        let files = try killed(isElsewhere: false)
        try files.removeTree(Self.marker)
        try files.createDirectory(Self.marker)
        #expect(try files.recoveredValues() == all)
    }

    @Test(arguments: [nil, elsewhere])
    func damagedPointerIsNeverTakenForAnEmptyJournal(configured: String?) throws {
        let files = try killed(isElsewhere: true)
        try files.overwrite(JournaledLogs.path, at: 50, with: [0])
        let result = try JournalReplay.run(
            in: TestLog.root, among: [TestLog.root], elsewhere: configured, files)
        #expect(result?.logs == (configured == nil ? 0 : 1))
        #expect((result?.damage != nil) == (configured == nil))
    }

    @Test func journalThatWasMovedIsFoundAtTheConfiguredPath() throws {
        let files = try killed(isElsewhere: true)
        try files.rename(Self.elsewhere, to: "/moved")
        _ = try JournalReplay.run(in: TestLog.root, among: [], elsewhere: "/moved", files)
        #expect(try files.recoveredValues() == all)
    }

    @Test(arguments: [true, false])
    func copyOfTheDirectoryLeavesTheOriginalsJournal(hasPointer: Bool) throws {
        let files = try killed(isElsewhere: true)
        try files.overwrite("\(TestLog.root)/\(MetaProperties.fileName)", at: 0, with: [1])
        try files.createDirectory("/copy")
        if hasPointer {
            let pointer = try #require(try files.readFile(JournaledLogs.path, limit: .max))
            try files.overwrite("/copy/\(Journal.fileName)", at: 0, with: pointer)
        }
        let error = #expect(throws: LogDirectoryError.self) {
            try JournalReplay.run(in: "/copy", among: [], elsewhere: Self.elsewhere, files)
        }
        let advice = hasPointer ? "leave it as it is" : "leave that file to the original"
        #expect(error?.description.contains(advice) == true)
        #expect(try files.recoveredValues() == all)
    }

    @Test(arguments: [false, true]) func movedLogIsRecognized(isElsewhere: Bool) throws {
        let files = try killed(isElsewhere: isElsewhere)
        func separated() throws -> [String] {
            try JournalReplay.separatedLogs(of: TestLog.root, among: ["/other"], files)
        }
        try files.createDirectory("/other")
        // A replica that was copied from its leader instead does not need the journal.
        let fresh = try JournaledLogs.open(files, in: "/other")
        try fresh.append("first")
        try Journal(in: "/other", maxBytes: 16 << 20, fileSystem: files, seed: 2).makeDurable([
            fresh
        ])
        #expect(try separated() == [])
        try files.removeTree("/other/t-0")
        try files.rename("\(TestLog.root)/t-0", to: "/other/t-0")
        #expect(try separated() == ["/other/t-0"])
        try files.replayJournal()
        #expect(try separated() == [])
    }

    @Test func journalOfARunningNodeIsNotReplayed() throws {
        let node = try JournaledLogs(.elsewhere)
        try node.write("a")
        let error = #expect(throws: LogDirectoryError.self) { try node.files.replayJournal() }
        #expect(error?.description.contains("a running node") == true)
        #expect(try node.write("b") == 1)
    }

    @Test func journalThatAnotherProcessHasLockedIsNeitherUsedNorRemoved() throws {
        let node = try JournaledLogs(.elsewhere)
        let other = try #require(try node.files.lock(Self.elsewhere))
        defer { other.unlock() }
        try node.files.overwrite(Self.elsewhere, at: 0, with: [9])
        let error = #expect(throws: FileError.self) { try node.write("a") }
        #expect(error?.message.contains("another process uses this journal") == true)
        #expect(node.journal.hasFailed)
        #expect(try node.files.readFile(Self.elsewhere, limit: .max) == [9])
        #expect(try node.files.list(TestLog.root) == ["t-0"])
    }

    @Test func journalThatDisappearsElsewhereFailsTheDirectory() throws {
        let node = try JournaledLogs(.elsewhere)
        try node.write("a")
        try node.files.rename("/fast", to: "/unmounted")
        #expect(throws: FileError.self) { try node.journal.beginCheckpoint() }
        #expect(node.journal.isReplaced && node.journal.hasFailed)
    }

    @Test func storedPointerIsRead() throws {
        let sample = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/journal-pointer")
        let files = try TestLog.fileSystem()
        try files.overwrite(JournaledLogs.path, at: 0, with: [UInt8](Data(contentsOf: sample)))
        let found = try JournalSite.find(in: TestLog.root, configured: nil, files)
        #expect(found.site.path == Self.elsewhere && found.id == 7)
    }

    @Test func readerOfVersionOneRejectsThePointer() throws {
        let pointer = try killed(isElsewhere: true).open(JournaledLogs.path, .read)
        #expect(throws: LogDirectoryError.self) {
            try JournalFrame.read(at: 0, of: pointer, fileID: nil, path: JournaledLogs.path)
        }
    }

    @Test func markerThatARollbackHasLeftIsRemoved() throws {
        let files = try killed(isElsewhere: false)
        try files.replayJournal()
        try files.createDirectory(Self.marker)
        try CleanShutdownFile(in: TestLog.root, fileSystem: files).write(brokerEpoch: 1)
        #expect(try files.recoveredValues() == all && files.status(Self.marker) == nil)
    }

    @Test(arguments: [false, true]) func closingRemovesAll(byShutdown: Bool) throws {
        let node = try JournaledLogs(.elsewhere)
        try node.write("a")
        try node.journal.checkpoint(node.logs)
        try byShutdown ? Journal.remove(in: TestLog.root, node.files) : node.journal.close()
        let left = node.files.afterPowerCut()
        #expect(try left.list(TestLog.root) == ["t-0"] && left.list("/fast") == [])
    }
}
