import Testing

@testable import LogStorage

/// Tests how replay distinguishes a journal that has lost its end from a torn last write.
@Suite struct JournalEndTests {
    private static let block = JournalFrame.blockBytes

    /// Returns the files of a killed node. Frame N is in block N.
    private func killed(frames: Int) throws -> MemoryFileSystem {
        let node = try JournaledLogs(JournalSetup(tails: TestBudget()))
        for number in 1...frames { try node.write("\(number)") }
        return node.files.afterKill()
    }

    @Test(arguments: [(1, nil), (2, 1), (5, 4)] as [(Int, Int?)])
    func onlyOneFrameCanBeTorn(damaged: Int, missing: Int?) throws {
        let files = try killed(frames: 10)
        for frame in 11 - damaged...10 {
            try files.overwrite(
                JournaledLogs.path, at: frame * Self.block + 60, with: [0xEE, 0xEE])
        }
        #expect(try files.replayJournal()?.damage?.frames == missing)
    }

    @Test(arguments: [false, true]) func firstBlockShowsALostEnd(isZeroed: Bool) throws {
        let files = try killed(frames: 100)
        let file = try files.open(JournaledLogs.path, .readWrite)
        let size = try file.size
        try file.truncate(to: 51 * Self.block)
        if isZeroed { try file.truncate(to: size) }
        // The first block has the number 96.
        #expect(try files.replayJournal()?.damage?.frames == 46)
    }

    @Test func tornFirstBlockLosesNothing() throws {
        let files = try killed(frames: 33)
        try files.overwrite(JournaledLogs.path, at: 30, with: [0xEE])
        #expect(try files.recoveredValues().count == 34)
    }
}
