import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// Tests how a leader whose log starts after a snapshot validates a follower's log end.
@Suite struct LogPositionTests {
    private static let older = SnapshotID(endOffset: Offset(10), epoch: LeaderEpoch(1))
    private static let newer = SnapshotID(endOffset: Offset(20), epoch: LeaderEpoch(3))

    /// Returns a log that was restarted after a fetched snapshot and also has an older snapshot.
    private func makeLog() throws -> MetadataLog {
        let disk = MemoryFileSystem()
        try disk.createDirectory("/meta")
        let log = try MetadataLog(
            logDirectory: "/meta",
            settings: QuorumSettings(listenerName: "CONTROLLER", mayVote: true),
            fileSystem: disk, now: 0)
        log.note(Self.older)
        log.note(Self.newer)
        try log.start(behind: Self.newer)
        return log
    }

    private func position(_ offset: Int64, _ epoch: Int32) throws -> LogPosition {
        try makeLog().position(of: Offset(offset), LeaderEpoch(epoch))
    }

    /// The follower already has the snapshot, and would never progress if it had to fetch it again.
    @Test func followerAtLogStartFetchesRecords() throws {
        #expect(try position(20, 3) == .valid)
    }

    @Test func followerBeforeLogStartNeedsSnapshot() throws {
        for (offset, epoch) in [(0, 0), (10, 1), (19, 3)] as [(Int64, Int32)] {
            #expect(try position(offset, epoch) == .snapshot(Self.newer))
        }
    }

    @Test func followerDivergingAtLogStartNeedsSnapshot() throws {
        for (offset, epoch) in [(20, 2), (20, 1), (25, 2)] as [(Int64, Int32)] {
            #expect(try position(offset, epoch) == .snapshot(Self.newer))
        }
    }
}
