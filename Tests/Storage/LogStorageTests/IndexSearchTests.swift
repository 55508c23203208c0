import Testing

@testable import LogStorage

/// Tests searching an index of several pages, some of whose entries are not written yet.
@Suite struct IndexSearchTests {
    private let files: MemoryFileSystem
    private let index: IndexFile

    /// Entry `n` is `2n`.
    init() throws {
        files = try TestLog.fileSystem()
        index = IndexFile(
            path: TestLog.root + "/index", entrySize: 8, count: 0, fileSystem: files,
            access: ReadAccess())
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

    private func entry(atOrBelow value: Int) throws(FileError) -> Int {
        try index.lastIndex { entry throws(FileError) in
            try index.integer(Int64.self, entry: entry, at: 0) <= value
        }
    }

    @Test(arguments: [1, -1, 1021, 2579])
    func lookupIsIndependentOfEarlierLookups(step: Int) throws {
        for turn in 0..<6203 {
            let value = (turn * (step + 6203)) % 6203 - 1
            try #require(try entry(atOrBelow: value) == min(value >> 1, 3099), "of \(value)")
        }
    }

    @Test func truncatedEntriesAreEvicted() throws {
        #expect(try entry(atOrBelow: 2000) == 1000)
        try index.truncate(toCount: 990)
        try append(stride(from: 1980, to: 4000, by: 1))
        try index.flush()
        #expect(try entry(atOrBelow: 2000) == 1010)
    }

    @Test func sequentialLookupsNeedNoFileReads() throws {
        #expect(try entry(atOrBelow: 2000) == 1000)
        files.dropCaches()
        #expect(try cachedEntry(atOrBelow: 2500).get() == 1250)

        let cold = #expect(throws: ColdRead.self) { try cachedEntry(atOrBelow: 100).get() }
        #expect(cold?.slice.count == 3000 * 8)
    }

    @Test func lastEntriesAreLoadedSeparately() throws {
        files.dropCaches()
        let found = try withoutWaiting { () throws(FileError) in
            try index.integer(Int.self, entry: 2999, at: 0)
        }
        let cold = try #require(throws: ColdRead.self) { try found.get() }
        #expect((cold.slice.position, cold.slice.count) == (2998 * 8, 16))
    }

    private func cachedEntry(atOrBelow value: Int) throws -> Result<Int, ColdRead> {
        try withoutWaiting { () throws(FileError) in try entry(atOrBelow: value) }
    }

    private func withoutWaiting(
        _ lookUp: () throws(FileError) -> Int
    ) throws -> Result<Int, ColdRead> {
        try index.access.withoutWaiting(readAhead: 0) { () throws(LogError) in
            do throws(FileError) { return try lookUp() } catch { throw .io(error) }
        }
    }
}
