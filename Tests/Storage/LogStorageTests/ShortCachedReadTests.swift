import Foundation
import KafkaWire
import Testing

@testable import LogStorage
@testable import PosixFiles

/// Tests systems that report page cache misses differently from current Linux.
@Suite struct ShortCachedReadTests {
    /// The behavior of `preadv2` with RWF_NOWAIT for bytes that are not cached.
    enum System: CaseIterable {
        /// Returns 0, as at the end of a file (Linux 5.9 and 5.10).
        case saysNothing
        /// Returns only part of the requested bytes.
        case givesPart
        /// Fails with EAGAIN, which is the correct behavior.
        case refuses
        /// Fails with EOPNOTSUPP or ENOSYS. The call is unavailable, so reads block on the disk.
        case isOld, isForbidden

        func read(
            _ file: Int32, _ position: Int64, _ bytes: UnsafeMutableRawPointer, _ count: Int
        ) -> Int {
            switch self {
            case .saysNothing: return 0
            case .givesPart: return pread(file, bytes, count / 2, off_t(position))
            case .refuses: errno = EAGAIN
            case .isOld: errno = EOPNOTSUPP
            case .isForbidden: errno = ENOSYS
            }
            return -1
        }

        var tells: Bool { self != .isOld && self != .isForbidden }
    }

    private func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.path + "/short-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try PosixFileSystem().createDirectory(folder)
        try body(folder)
    }

    @Test(arguments: System.allCases) func endOfTheCacheIsNotTheEndOfTheFile(
        _ system: System
    ) throws {
        try withFolder { folder in
            let file = try PosixFileSystem(cachedRead: system.read)
                .open(folder + "/data", .create)
            try file.write([UInt8](repeating: 7, count: 100).span.bytes, at: 0)
            var bytes = [UInt8](repeating: 0, count: 40)
            let found = try bytes.withUnsafeMutableBytes { try file.readCached(at: 10, into: $0) }
            #expect(found == (system.tells ? nil : 40))
            let end = try bytes.withUnsafeMutableBytes { try file.readCached(at: 100, into: $0) }
            #expect(end == (system == .refuses ? nil : 0))
        }
    }

    /// A cold log is warmed and read, on every system.
    @Test(arguments: System.allCases) func readReportsUncachedRange(_ system: System) throws {
        try withFolder { folder in
            let log = try PartitionLog.open(
                directory: folder + "/t-0", topicPartition: TestLog.partition, topicID: nil,
                config: TestLog.config, fileSystem: PosixFileSystem(cachedRead: system.read),
                recoveryPoint: .zero, logStartOffset: .zero, cleanShutdown: false, now: 1000)
            for _ in 0..<20 { try log.append(try testBatch([TestRecord("k", "v")])) }
            try log.flush()
            func read(cachedOnly: Bool) throws -> LogRead {
                try log.read(
                    from: Offset(7), maxBytes: 1000, upTo: Offset(20), atLeastOneBatch: true,
                    cachedOnly: cachedOnly)
            }
            let found = try read(cachedOnly: true)
            #expect((found.cold == nil) == !system.tells)
            try found.cold?.file.prefetch(at: 0, count: 1000)
            #expect(try read(cachedOnly: false).slice?.count ?? 0 > 0)
            #expect(log.failure == nil)
        }
    }
}
