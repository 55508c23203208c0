import KafkaWire
import Testing

@testable import LogStorage

/// Tests the batches that a journaled log keeps in memory. `CrashTests` covers kills and power
/// failures at every call.
@Suite struct SegmentTailTests {
    private let budget = TestBudget()
    private let node: JournaledLogs
    private var log: PartitionLog { node.log }

    /// The log's next append is the first that may stay in memory.
    init() throws {
        node = try JournaledLogs(JournalSetup(tails: budget))
        try node.write("a")
        try node.log.writeTail(releasing: true)
    }

    /// Reads as an event loop does.
    private func fetch(from offset: Int64) throws -> FileSlice {
        let read = try log.read(
            from: Offset(offset), maxBytes: 1 << 20, upTo: log.logEndOffset, atLeastOneBatch: true,
            cachedOnly: true)
        return try #require(read.slice)
    }

    private func valuesInSegment() throws -> [String?] {
        let left = node.files.afterKill()
        try left.removeTree(JournalMark.path(in: node.log.directory))
        return try JournaledLogs.open(left).values()
    }

    private func bytesInSegment() throws -> [UInt8] {
        try log.writeDeferred()
        return try #require(try node.files.readFile(TestLog.path(0, .log), limit: .max))
    }

    @Test(arguments: ["read", "write"])
    func neitherTheJournalNorAReaderTouchesTheSegment(operation: String) throws {
        node.files.fail(.init(operation: operation, suffix: ".log", isPermanent: true))
        #expect(try node.write("b") == 1)
        let fetched = try fetch(from: 2).bytes()
        node.files.fail(nil)
        #expect(try valuesInSegment() == ["first", "a"])
        #expect(try node.files.afterKill().recoveredValues() == ["first", "a", "b"])
        #expect(try !fetched.isEmpty && bytesInSegment().suffix(fetched.count) == fetched[...])
    }

    @Test func readThatStartsInTheFileReturnsTheTailToo() throws {
        try node.write("b")
        #expect(try fetch(from: 0).bytes() == bytesInSegment())
    }

    @Test func withoutABudgetTheSegmentIsWrittenBeforeTheCommit() throws {
        let eager = try JournaledLogs()
        for value in ["a", "b"] { try eager.write(value) }
        #expect(try JournaledLogs.open(eager.files.afterKill()).values() == ["first", "a", "b"])
        #expect(!eager.log.holdsTail)
    }

    @Test func appendsAndOtherWritesMayOverlapAWrite() throws {
        try node.write("b")
        let write = try #require(try log.beginTailWrite())
        let large = String(repeating: "x", count: 20_000)
        try node.write(large)
        try log.writeDeferred()
        try node.write("c")
        try write.run()
        log.complete(write)
        log.releaseTail()
        #expect(try valuesInSegment() == ["first", "a", "b", large])
        try log.writeTail(releasing: true)
        #expect(try valuesInSegment() == ["first", "a", "b", large, "c"])
    }

    @Test func sliceKeepsItsBytesWhileTheMemoryIsReused() throws {
        try node.write("b")
        let slice = try fetch(from: 2)
        let before = try slice.bytes()
        for _ in 0..<200 {
            try log.writeTail(releasing: false)
            try node.write("c")
        }
        try log.truncate(to: Offset(2))
        try node.write("d")
        #expect(try slice.bytes() == before)
    }

    @Test(arguments: [0, 1]) func largeAppendIsWrittenAtOnce(beyond: Int) throws {
        let sample = String(repeating: "x", count: Journal.maxAppendBytes - 100)
        let missing = try Journal.maxAppendBytes - testBatch([TestRecord(nil, sample)]).count
        try log.append(sample + String(repeating: "x", count: missing + beyond))
        #expect(log.hasDeferredWrite == (beyond == 0))
    }

    @Test func stalledWriterCostsALimitedAmountOfMemory() throws {
        let value = String(repeating: "x", count: 100_000)
        for _ in 0..<30 {
            try node.write(value)
            #expect(budget.usedBytes <= SegmentTail.maxBytes)
        }
        #expect(try valuesInSegment().count >= 22)
    }

    @Test(arguments: [0, 4096, 40_000, 32 << 20])
    func randomOperationsKeepEveryBatch(limit: Int) throws {
        var random = SplitMix64(seed: UInt64(limit))
        let budget = TestBudget(limit)
        let node = try JournaledLogs(count: 3, JournalSetup(tails: budget))
        var expected = [[String?]](repeating: ["first"], count: 3)
        for step in 0..<400 {
            let index = Int.random(in: 0..<3, using: &random)
            let log = node.logs[index]
            switch random.next() % 10 {
            case 0: try log.writeTail(releasing: random.next() % 2 == 0)
            case 1, 2: try node.journal.makeDurable(node.logs)
            case 3 where step % 5 == 0: try node.journal.checkpoint(node.logs)
            case 3 where step % 7 == 0 && expected[index].count > 1:
                expected[index].removeLast()
                try log.truncate(to: log.logEndOffset - 1)
            default:
                let size = [10, 1000, 9000][Int.random(in: 0..<3, using: &random)]
                let value = "\(step)" + String(repeating: "x", count: size)
                try log.append(value)
                expected[index].append(value)
                let read = try log.read(
                    from: log.logEndOffset - 1, maxBytes: .max, upTo: log.logEndOffset,
                    atLeastOneBatch: true, cachedOnly: true)
                let bytes = try #require(read.slice).bytes()
                #expect(LogSegment.isBatch(bytes) && bytes.dropLast().suffix(size).first == 120)
            }
        }
        try node.journal.makeDurable(node.logs)
        let left = node.files.afterPowerCut()
        #expect(try (0..<3).map { try left.recoveredValues($0) } == expected)
        for log in node.logs { try log.writeTail(releasing: true) }
        #expect(budget.usedBytes == 0)
    }
}
