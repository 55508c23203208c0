import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

@Suite struct SegmentDownloaderTests {
    private let bucket = KafkaBucket()
    private let downloader: SegmentDownloader
    private let content = (0..<1000).map { UInt8(truncatingIfNeeded: $0 * $0 / 7) }

    init() { downloader = SegmentDownloader(bucket.scheduler.client()) }

    private func read(_ range: Range<Int>, of segment: RemoteSegment) throws -> [UInt8] {
        let file = try MemoryFileSystem().open("/block", .create)
        try bucket.run { downloader.download(segment, range: range, into: file, at: 5, then: $0) }
        return try file.readBytes(at: 5, count: range.count + 1)
    }

    private func failure(_ range: Range<Int>, of segment: RemoteSegment) -> StoreError? {
        #expect(throws: StoreError.self) { try read(range, of: segment) }
    }

    @Test(arguments: [0, 1, 64, 250, 999, 1000, 4096])
    func returnsTheOriginalBytesOfAnyRange(chunk: Int) throws {
        let segment =
            try chunk == 0
            ? bucket.add(0..<10, content: content) : bucket.addCompressed(content, chunk: chunk)
        var random = SplitMix64(seed: UInt64(chunk))
        var ranges = [0..<1000, 0..<1, 999..<1000, 250..<500]
        for _ in 0..<10 {
            let start = Int.random(in: 0..<1000, using: &random)
            ranges.append(start..<Int.random(in: start + 1...1000, using: &random))
        }
        for range in ranges { #expect(try read(range, of: segment) == Array(content[range])) }
        let manifests = bucket.reads.count { $0 == segment.manifestKey }
        #expect(manifests == (chunk == 0 ? 0 : 1))
        #expect(bucket.reads.count == manifests + ranges.count)
    }

    @Test func decompressesALargeRangeInSteps() throws {
        var large = [UInt8](repeating: 0, count: 9 << 20)
        for index in stride(from: 0, to: large.count, by: 65_521) {
            large[index] = UInt8(truncatingIfNeeded: index)
        }
        let segment = try bucket.addCompressed(large, chunk: 1 << 20)
        let isEqual =
            try read(3..<large.count - 3, of: segment) == Array(large[3..<large.count - 3])
        #expect(isEqual)
        #expect(bucket.reads.count { $0 == segment.logKey } == 3)
    }

    @Test func namesADamagedOrMissingObject() throws {
        let segment = try bucket.addCompressed(content, chunk: 250)
        #expect(failure(990..<1001, of: segment)?.kind == .corrupt)
        bucket.store.objects[segment.logKey]?[0] ^= 1
        #expect(
            failure(0..<10, of: segment)?.description.hasPrefix("the object \(segment.logKey)")
                == true)
        #expect(try read(250..<260, of: segment) == Array(content[250..<260]))
        bucket.store.objects[segment.logKey] = nil
        #expect(failure(0..<10, of: segment)?.kind == .notFound)
    }

    @Test func rejectsAManifestThatContradictsTheCatalog() throws {
        var segment = try bucket.addCompressed(content, chunk: 250)
        segment.size += 1
        #expect(failure(0..<10, of: segment)?.description.hasSuffix("match the catalog") == true)
    }

    @Test func keepsTheIndexesOfRecentSegmentsOnly() throws {
        let segments = try (0...256).map { _ in try bucket.addCompressed([1], chunk: 1) }
        for segment in segments + [segments[1], segments[0]] { _ = try read(0..<1, of: segment) }
        #expect(bucket.reads.count { $0 == segments[1].manifestKey } == 1)
        #expect(bucket.reads.count { $0 == segments[0].manifestKey } == 2)
    }
}
