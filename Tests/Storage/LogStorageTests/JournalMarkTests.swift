import Foundation
import KafkaWire
import Testing

@testable import LogStorage

/// Tests the mark that keeps a log from opening without its journal.
@Suite struct JournalMarkTests {
    private static let log = "\(TestLog.root)/t-0"
    private static let mark = JournalMark.path(in: log)
    private let node: JournaledLogs
    private let all = ["first", "a", "b"]

    /// The segment lacks "b".
    init() throws {
        node = try JournaledLogs(JournalSetup(tails: TestBudget()))
        try Self.format(TestLog.root, as: 1, node.files)
        try node.write("a")
        try node.write("b")
    }

    private static func format(_ directory: String, as id: UInt64, _ files: MemoryFileSystem) throws
    {
        let id = KafkaUUID(high: 9, low: id)
        let text = "version=1\ncluster.id=\(id)\nnode.id=1\ndirectory.id=\(id)\n"
        try files.createDirectory(directory)
        try files.overwrite("\(directory)/meta.properties", at: 0, with: Array(text.utf8))
    }

    private func expectRejection(in root: String, _ files: MemoryFileSystem) {
        #expect(throws: LogError.separatedFromJournal("\(root)/t-0")) {
            try JournaledLogs.open(files, in: root)
        }
    }

    @Test func logThatLeavesItsDirectoryDoesNotOpenUntilTheReplay() throws {
        let files = node.files.afterKill()
        try Self.format("/other", as: 2, files)
        try files.rename(Self.log, to: "/other/t-0")
        expectRejection(in: "/other", files)
        for directory in ["/", "/other"] { try files.syncDirectory(directory) }
        try files.replayJournal()
        #expect(try JournaledLogs.open(files.afterPowerCut(), in: "/other").values() == all)
    }

    @Test func replayOfAnotherDirectoryKeepsTheMark() throws {
        let files = node.files.afterKill()
        try Self.format("/other", as: 2, files)
        try files.rename(Self.log, to: "/other/t-0")
        _ = try JournalFile(
            files.open("/other/\(Journal.fileName)", .create), id: 5, chunkBytes: 8192)
        #expect(try JournalReplay.run(in: "/other", among: ["/other"], files) != nil)
        expectRejection(in: "/other", files)
    }

    @Test func replayWaitsUntilItsDirectoryHasAReadableID() throws {
        let files = node.files.afterKill()
        try files.overwrite("\(TestLog.root)/meta.properties", at: 0, with: Array("version=7".utf8))
        #expect(throws: LogDirectoryError.self) { try files.replayJournal() }
        expectRejection(in: TestLog.root, files)
        try Self.format(TestLog.root, as: 1, files)
        #expect(try files.recoveredValues() == all)
    }

    @Test func copyBesideTheOriginalKeepsTheMark() throws {
        let files = node.files.afterKill()
        try files.createDirectory("/other/t-0")
        for name in try files.list(Self.log) {
            let bytes = try #require(try files.readFile("\(Self.log)/\(name)", limit: .max))
            try files.overwrite("/other/t-0/\(name)", at: 0, with: bytes)
        }
        #expect(try files.recoveredValues() == all)
        expectRejection(in: "/other", files)
    }

    @Test func logThatHasMissedTheReplayDoesNotOpen() throws {
        let files = node.files.afterKill()
        try files.rename(Self.log, to: "/away")
        try files.replayJournal()
        try files.rename("/away", to: Self.log)
        expectRejection(in: TestLog.root, files)
        try files.remove(Self.mark)
        #expect(try JournaledLogs.open(files).values() == ["first", "a"])
    }

    @Test(arguments: [0, 5]) func replayRemovesAnIncompleteMark(size: Int) throws {
        let files = node.files.afterKill()
        try files.open(Self.mark, .readWrite).truncate(to: size)
        #expect(try files.recoveredValues() == all)
    }

    @Test func closingRemovesTheMarkDurably() throws {
        try node.files.syncDirectory(Self.log)
        try node.log.close()
        #expect(try JournaledLogs.open(node.files.afterPowerCut()).values() == all)
    }

    @Test func appendKeepsAnExpiredMark() throws {
        try node.journal.checkpoint(node.logs)
        node.log.expireJournalMark()
        try node.write("c")
        #expect(try node.log.removeExpiredJournalMark() == nil)
        #expect(try node.files.status(Self.mark) != nil)
    }

    @Test func logWithCompleteSegmentsHasNoMark() throws {
        let eager = try JournaledLogs()
        for value in all { try eager.write(value) }
        #expect(try eager.files.status(Self.mark) == nil)
    }

    @Test func storedMarkIsWrittenAndRead() throws {
        let sample = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/journal-mark")
        let stored = [UInt8](try Data(contentsOf: sample))
        #expect(Self.mark.hasSuffix("/09223372036854775807.txnindex.cleaned"))
        #expect(try node.files.readFile(Self.mark, limit: .max) == stored)
        #expect(try node.files.afterKill().recoveredValues() == all)
    }
}
