import Foundation
import LogStorage
import PosixFiles
import Testing

/// Tests querying the operating system's page cache.
@Suite struct CachedReadTests {
    @Test func prefetchLoadsFileIntoPageCache() throws {
        let folder = FileManager.default.temporaryDirectory.path + "/cached-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let system = PosixFileSystem()
        try system.createDirectory(folder)
        let file = try system.open(folder + "/data", .create)
        let bytes = [UInt8](repeating: 7, count: 1 << 20)
        try file.write(bytes.span.bytes, at: 0)
        #expect(try file.isCached(at: 0, count: bytes.count))
        try file.sync()
        let descriptor = try #require(file.descriptor)
        // A miss starts read-ahead, which can load the pages again before the next check.
        func holdsAfterEviction(_ condition: () throws -> Bool) throws -> Bool {
            try (0..<10_000).contains { _ in
                posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
                return try condition()
            }
        }

        #expect(try holdsAfterEviction { try !file.isCached(at: 0, count: bytes.count) })
        #expect(try holdsAfterEviction { try !file.isCached(at: 300_000, count: 10) })
        var small = [UInt8](repeating: 0, count: 100)
        let isMiss = try holdsAfterEviction {
            try small.withUnsafeMutableBytes { try file.readCached(at: 5000, into: $0) } == nil
        }
        #expect(isMiss)

        try file.prefetch(at: 0, count: bytes.count)
        #expect(try file.isCached(at: 0, count: bytes.count))
        let found = try small.withUnsafeMutableBytes { try file.readCached(at: 5000, into: $0) }
        #expect(found == 100)
        #expect(small.allSatisfy { $0 == 7 })
        let end = try small.withUnsafeMutableBytes {
            try file.readCached(at: bytes.count - 10, into: $0)
        }
        #expect(end == 10, "the end of the file is not a miss")

        posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
        try file.prefetch(at: 300_000, count: 2 * bytes.count)
        #expect(try file.isCached(at: 300_000, count: bytes.count - 300_000))

        file.close()
        #expect(throws: FileError.self) { try file.prefetch(at: 0, count: 10) }
        #expect(throws: FileError.self) { try file.isCached(at: 0, count: 10) }
    }
}
