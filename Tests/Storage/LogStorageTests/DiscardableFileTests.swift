import Foundation
import LogStorage
import Testing

@testable import PosixFiles

/// Tests that discardable files release their space when another file needs it.
@Suite struct DiscardableFileTests {
    private let files = PosixFileSystem()
    private let bytes: [UInt8] = [1, 2, 3]

    private func unlinkedFile() throws -> PosixFile {
        let path = NSTemporaryDirectory() + "/martlet-\(UUID())"
        let file = try #require(try files.open(path, .create) as? PosixFile)
        try files.remove(path)
        try file.write(bytes.span.bytes, at: 0)
        return file
    }

    @Test func aWriteToAFullDiskEmptiesOnlyDiscardableFiles() throws {
        let cached = try unlinkedFile()
        let other = try unlinkedFile()
        cached.allowDiscarding()
        let full = try files.open("/dev/full", .readWrite)
        let error = #expect(throws: FileError.self) { try full.write(bytes.span.bytes, at: 0) }
        #expect(error?.isDiskFull == true)
        #expect(try cached.size == 0)
        #expect(throws: FileError.self) { try cached.readBytes(at: 0, count: 3) }
        #expect(throws: FileError.self) { try cached.isCached(at: 0, count: 3) }
        #expect(throws: FileError.self) { try cached.write(bytes.span.bytes, at: 3) }
        #expect(try other.readBytes(at: 0, count: 3) == bytes)
    }

    @Test(arguments: [ENOSPC, EDQUOT, EIO]) func aCallThatLackedSpaceIsRepeated(code: Int32) throws
    {
        let space = ReclaimableSpace()
        let cached = try unlinkedFile()
        space.add(cached)
        let result = space.reclaiming { () -> Int in
            errno = code
            return cached.isDiscarded ? 3 : -1
        }
        #expect(result == (code == EIO ? -1 : 3))
    }
}
