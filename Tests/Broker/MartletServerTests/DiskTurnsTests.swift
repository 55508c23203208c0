import Foundation
import NIOConcurrencyHelpers
import PosixFiles
import Testing

/// Tests how background I/O yields to the syncs that requests wait for.
@Suite struct DiskTurnsTests {
    private static let hour: Int64 = 3_600_000_000_000

    /// Runs a chunk on a thread of its own, and returns once that thread has started.
    private func startChunk(on turns: DiskTurns, _ body: @escaping @Sendable () -> Void)
        -> DispatchSemaphore
    {
        let started = DispatchSemaphore(value: 0)
        let ended = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            started.signal()
            turns.inTurn(body)
            ended.signal()
        }
        started.wait()
        return ended
    }

    @Test func diskWithoutSyncsNeedsNoTurns() {
        let turns = DiskTurns()
        #expect(!turns.isContended)
        turns.beginSync()
        #expect(turns.isContended)
    }

    @Test func chunksWaitForTheSyncAndThenRunOneAtATime() {
        let turns = DiskTurns(maxWaitNs: Self.hour)
        let events = NIOLockedValueBox<[String]>([])
        turns.beginSync()
        let chunks = (0..<8).map { _ in
            startChunk(on: turns) {
                events.withLockedValue { $0.append("begin") }
                sched_yield()
                events.withLockedValue { $0.append("end") }
            }
        }
        events.withLockedValue { $0.append("sync") }
        turns.endSync()
        for chunk in chunks { chunk.wait() }
        #expect(
            events.withLockedValue { $0 } == ["sync"] + chunks.flatMap { _ in ["begin", "end"] })
    }

    @Test(arguments: [
        ("Dirty:    6000 kB\nWriteback:  0 kB\nWritebackTmp: 99999 kB\n", true),
        ("Dirty:   70000 kB\nWriteback:  0 kB\n", false),
        ("Dirty:   40000 kB\nWriteback:  40000 kB\n", false),
        ("Dirty: 99999999999999999999 kB\nWriteback: 0 kB\n", false),
        ("Dirty:\nWriteback: 0 kB", false), ("", false),
    ])
    func volumeIsWrittenOnlyIfLittleIsDirty(report: String, isWritten: Bool) {
        #expect(DirtyPages.areFew(in: report) == isWritten)
    }

    @Test func hungSyncDoesNotStopBackgroundWork() {
        let turns = DiskTurns()
        turns.beginSync()
        #expect(turns.inTurn { 1 } == 1)
    }

    @Test func contendedFileIsReadAndSyncedWhole() throws {
        let path = NSTemporaryDirectory() + "turns-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let file = try PosixFileSystem().open(path, .create)
        let bytes = (0..<700_000).map { UInt8(truncatingIfNeeded: $0 % 251) }
        try file.write(bytes.span.bytes, at: 0)
        let turns = try #require(DiskTurns.of(path: path))
        turns.beginSync()
        defer { turns.endSync() }
        file.yieldToSyncs()
        try file.sync()
        posix_fadvise(try #require(file.descriptor), 0, 0, POSIX_FADV_DONTNEED)
        #expect(try file.readBytes(at: 1, count: 1 << 20) == Array(bytes.dropFirst()))
    }
}
