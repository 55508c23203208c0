import Testing

@testable import LogStorage

/// Searches in an index of several pages, part of which waits to be written.
@Suite struct IndexSearchTests {
    private let files: MemoryFileSystem
    private let index: IndexFile

    /// Entry `n` is `2n`.
    init() throws {
        files = try TestLog.fileSystem()
        index = IndexFile(path: TestLog.root + "/index", entrySize: 8, count: 0, fileSystem: files)
        try append(stride(from: 0, to: 6000, by: 2))
        #expect(try index.finish().size == 3000 * 8)
        try append(stride(from: 6000, to: 6200, by: 2))
    }

    private func append(_ values: StrideTo<Int>) throws {
        for value in values {
            try index.makeRoom()
            index.append { $0.appendBigEndian(UInt64(value)) }
        }
    }

    private func entry(atOrBelow value: Int) throws -> Int {
        try index.lastIndex { entry throws(FileError) in
            try index.integer(Int64.self, entry: entry, at: 0) <= value
        }
    }

    @Test(arguments: [1, -1, 1021, 2579])
    func eachEntryIsFoundWhateverWasFoundBefore(step: Int) throws {
        for turn in 0..<6203 {
            let value = (turn * (step + 6203)) % 6203 - 1
            try #require(try entry(atOrBelow: value) == min(value >> 1, 3099), "of \(value)")
        }
    }

    @Test func entriesThatWereCutOffAreForgotten() throws {
        #expect(try entry(atOrBelow: 2000) == 1000)
        try index.truncate(toCount: 990)
        try append(stride(from: 1980, to: 4000, by: 1))
        try index.flush()
        #expect(try entry(atOrBelow: 2000) == 1010)
    }

    @Test func whoReadsOnNeedsNoFile() throws {
        #expect(try entry(atOrBelow: 2000) == 1000)
        files.dropCaches()
        index.access = .cachedOnly(bytes: 0)
        #expect(try entry(atOrBelow: 2500) == 1250)
        #expect(index.cold == nil)

        #expect(throws: FileError.self) { try entry(atOrBelow: 100) }
        #expect(index.takeCold()?.count == 3000 * 8)
    }
}
