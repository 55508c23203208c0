import KafkaWire
import Testing

@testable import LogStorage

/// Tests that recovery preserves data that it must remove from the log.
@Suite struct SetAsideTests {
    private func filledLog(_ files: MemoryFileSystem) throws -> PartitionLog {
        let log = try TestLog.open(files)
        for number in 0..<12 {
            let value = String(repeating: "v", count: 80)
            try log.append(testBatch([TestRecord("k\(number)", value)]))
        }
        try log.flush()
        try #require(log.segmentCount >= 4)
        return log
    }

    @Test func setsAsideSegmentsAfterHoleIntact() throws {
        let files = try TestLog.fileSystem()
        let log = try filledLog(files)
        let hole = log.segments[1].baseOffset
        let behind = log.segments[2...].map { ($0.baseOffset, $0.size) }
        let bytes = try log.segments[2].file().readBytes(at: 0, count: log.segments[2].size)
        try files.remove(log.segments[1].path(.log))

        let left = files.afterKill()
        let found = try TestLog.open(left)
        let aside = try #require(found.setAside)
        #expect(aside.logEndOffset == hole && found.logEndOffset == hole)
        #expect(aside.directory == "\(TestLog.directory)/set-aside-\(hole)")
        #expect(aside.files == behind.count)
        #expect(aside.bytes == behind.reduce(0) { $0 + $1.1 })
        let name = SegmentFileName(baseOffset: behind[0].0, kind: .log).text
        let kept = try left.open("\(aside.directory)/\(name)", .read)
        #expect(try kept.readBytes(at: 0, count: kept.size) == bytes)

        // The data survives a power failure, is not part of the log, and is reported only once.
        try found.flush()
        let again = left.afterPowerCut()
        let second = try TestLog.open(again)
        #expect(second.logEndOffset == hole && second.setAside == nil)
        #expect(try again.status("\(aside.directory)/\(name)")?.size == bytes.count)
    }

    @Test func eachRecoveryUsesSeparateDirectory() throws {
        let files = try TestLog.fileSystem()
        let log = try filledLog(files)
        let hole = log.segments[1].baseOffset
        try files.createDirectory("\(TestLog.directory)/set-aside-\(hole)")
        try files.remove(log.segments[1].path(.log))
        let found = try TestLog.open(files.afterKill())
        #expect(found.setAside?.directory == "\(TestLog.directory)/set-aside-\(hole)-2")
    }

    /// Corruption in the middle of a segment is not an interrupted write.
    @Test func setsAsideDataAfterCorruptBatch() throws {
        let files = try TestLog.fileSystem()
        let log = try filledLog(files)
        let first = try #require(log.segments.first)
        let damaged = try #require(try first.batch(holding: Offset(1)))
        let rest = first.size - damaged.position
        let file = try first.file()
        try unsafe file.write([UInt8(0xFF)].span.bytes, at: damaged.end - 3)
        let left = files.afterKill()
        let found = try TestLog.open(left)
        #expect(found.logEndOffset == Offset(1))
        let aside = try #require(found.setAside)
        #expect(aside.files == log.segmentCount)
        let name = SegmentFileName(baseOffset: .zero, kind: .log).text
        #expect(try left.status("\(aside.directory)/\(name)")?.size == rest)
    }

    /// Covers a partial batch, a partial header, and pages that were never written.
    @Test(arguments: [10, 100, 0]) func interruptedWriteLeavesNothingToKeep(missing: Int) throws {
        let files = try TestLog.fileSystem()
        let log = try filledLog(files)
        let last = log.active
        let found = try #require(try last.batch(holding: log.logEndOffset - 1))
        let end = missing == 0 ? found.position : found.end - missing
        try last.file().truncate(to: end)
        if missing == 0 { try last.file().truncate(to: found.end + 5000) }
        let recovered = try TestLog.open(files.afterKill())
        #expect(recovered.logEndOffset == log.logEndOffset - 1)
        #expect(recovered.setAside == nil)
    }

    /// An impossible length does not indicate an interrupted write.
    @Test func setsAsideDataAfterCorruptLength() throws {
        let files = try TestLog.fileSystem()
        let log = try filledLog(files)
        let damaged = try #require(try log.active.batch(holding: log.active.baseOffset))
        let length: [UInt8] = [0x7F, 0xFF, 0xFF, 0xFF]
        try unsafe log.active.file().write(length.span.bytes, at: damaged.position + 8)
        let recovered = try TestLog.open(files.afterKill())
        #expect(recovered.logEndOffset == log.active.baseOffset)
        #expect(recovered.setAside?.bytes == log.active.size)
    }
}
