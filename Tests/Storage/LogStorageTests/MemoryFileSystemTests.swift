import Testing

@testable import LogStorage

/// Tests that the in-memory file system used by tests and simulations follows POSIX.
@Suite struct MemoryFileSystemTests {
    private let files = MemoryFileSystem()

    @Test func removesOnlyEmptyDirectories() throws {
        try files.put("/d/a", [1])
        let error = #expect(throws: FileError.self) { try files.remove("/d") }
        #expect(error?.code == 39)
        #expect(try files.list("/d") == ["a"])
        try files.remove("/d/a")
        try files.remove("/d")
        #expect(try files.status("/d") == nil)
    }

    @Test func fileMovesToAnotherDirectory() throws {
        try files.put("/a/x", [7])
        try files.createDirectory("/b")
        for directory in ["/", "/a", "/b"] { try files.syncDirectory(directory) }
        try files.rename("/a/x", to: "/b/y")
        #expect(try files.list("/a").isEmpty && files.list("/b") == ["y"])
        let before = files.afterPowerCut()
        #expect(try before.list("/a") == ["x"] && before.list("/b").isEmpty)
        for directory in ["/a", "/b"] { try files.syncDirectory(directory) }
        let after = files.afterPowerCut()
        #expect(try after.list("/a").isEmpty)
        #expect(try after.open("/b/y", .read).readBytes(at: 0, count: 9) == [7])
    }

    /// Ten writes yield 1024 cases. The cases that lose or keep all writes, or exactly one, number
    /// 22.
    @Test func samplesPowerCutOutcomesBeyondLimit() throws {
        for number in 0..<10 { try files.put("/\(number)", []) }
        for number in 0..<10 {
            let byte: [UInt8] = [7]
            // Bytes have no padding.
            try unsafe files.open("/\(number)", .readWrite).write(byte.span.bytes, at: 0)
        }
        /// Returns, for each case, the files whose write survived.
        func cases() throws -> [[String]] {
            try PowerCuts(of: files, limit: 40).map { left in
                try left.list("/").filter { try left.status("/" + $0)?.size == 1 }
            }
        }
        #expect(!PowerCuts(of: files, limit: 40).isComplete)
        let found = try cases()
        #expect(found.count == 40)
        #expect(found[0].isEmpty && found[1].count == 10)
        #expect(found.contains { (2...8).contains($0.count) })
        #expect(try cases() == found)
    }
}
