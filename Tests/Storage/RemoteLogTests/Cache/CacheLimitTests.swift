import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// The read-ahead and the limits of the cache, in virtual time.
@Suite struct CacheLimitTests {
    /// The window of 128 KiB has the same 16 blocks as the default of 256 MiB.
    @Test(arguments: [9 << 10, 33 << 10, 1 << 20])
    func oneReaderKeepsAllDownloadsBusy(segmentBytes: Int) throws {
        let partition = try CachedPartition(segmentBytes: segmentBytes)
        try partition.fill(3000)
        partition.latencyMs = 100
        let size = partition.log.sizeInBytes
        var read: Int?
        partition.consume(from: .zero, as: "a") { read = $0 }
        partition.run { read != nil }
        // Each block includes the base offset of the next, but no batch is downloaded twice.
        let extra = partition.downloadedBytes - size
        #expect(read == size && (0...8 * partition.requestCount).contains(extra))
        #expect(partition.peak.downloads == 10)
        let parallelMs = Int64(size / (8 << 10) / 10 * 100)
        #expect(partition.scheduler.monotonicMs * 8 <= parallelMs * 10)
    }

    /// Half of 6 KiB is less than one block.
    @Test(arguments: [6 << 10, 100 << 10]) func aReplayLeavesAReserve(available: Int) throws {
        let partition = try CachedPartition()
        try partition.fill(300)
        partition.availableBytes = available
        var read: Int?
        partition.consume(from: .zero, as: "a") { read = $0 }
        partition.run(ms: 1000) { read != nil }
        #expect(read == partition.log.sizeInBytes)
        #expect(partition.peak.bytes <= max(6 << 10, available / 2))
    }

    @Test func anIdleCacheShrinksWhenTheLogGrows() throws {
        let partition = try CachedPartition()
        try partition.fill(300)
        partition.availableBytes = 1 << 20
        partition.consume(from: .zero, as: "a") { _ in }
        partition.run(ms: 3 * CacheSettings.readerIdleMs)
        #expect(partition.fileBytes >= partition.log.sizeInBytes)
        for available in [320 << 10, 170 << 10] {
            partition.availableBytes = available
            partition.run(ms: 1000)
            #expect((available / 4...available / 2).contains(partition.fileBytes))
        }
    }

    @Test func aSingleReadDownloadsOneSmallBlock() throws {
        let partition = try CachedPartition()
        try partition.fill(200)
        for _ in 0..<2 { _ = try partition.read(Offset(100)) }
        partition.run(ms: 1000)
        #expect(partition.requestCount == 2 && partition.downloadedBytes < 6200)
    }

    @Test(arguments: [0, 32 << 10])
    func readsAheadByAtMostTheWindow(window: Int) throws {
        let partition = try CachedPartition(readAhead: window)
        try partition.fill(300)
        var offset = Offset.zero
        for _ in 0..<10 { offset = try partition.read(offset).offsets.upperBound }
        partition.run(ms: 1000)
        let ahead =
            partition.downloadedBytes - partition.log.sizeInBytes / 300 * Int(offset.rawValue)
        #expect(ahead <= window + 4096 && ahead >= window / 2)
    }

    /// The cache has room for 256 blocks, so 400 readers must take turns.
    @Test(arguments: [100, 400])
    func coldReadersAllProgressWithinTheLimits(count: Int) throws {
        let partition = try CachedPartition(capacity: 256 << 10, segmentBytes: 8 << 10)
        try partition.fill(16)
        partition.latencyMs = 100
        let size = partition.log.sizeInBytes
        let originals = partition.segments
        var finished = 0
        func consume(_ request: RemoteRequest, _ name: String) {
            let offset = request.offsets.lowerBound
            guard offset < request.catalog.endOffset else { return finished += 1 }
            partition.reader.read(request, as: partition.id(name)) { result in
                guard let records = try? result.get() else { return }
                var next = request
                next.offsets = records.offsets.upperBound..<request.offsets.upperBound
                partition.scheduler.after(ms: 300) { consume(next, name) }
            }
        }
        for reader in 0..<count {
            // Each reader has its own copy of the objects, as if it read another partition.
            partition.segments = originals.map { original in
                var copy = original
                copy.key += "-\(reader)"
                partition.store.objects[copy.logKey] = partition.store.objects[original.logKey]
                partition.store.objects[copy.indexesKey] =
                    partition.store.objects[original.indexesKey]
                return copy
            }
            consume(partition.request(from: .zero), "\(reader)")
        }
        partition.run { finished == count }
        partition.scheduler.stop()
        #expect(finished == count)
        #expect(partition.downloadedBytes <= count * size * 21 / 20)
        #expect(partition.peak.bytes <= 256 << 10 && partition.peak.files <= 256)
        #expect(partition.peak.downloads == 10)
    }

    /// KAFKA-15481
    @Test func readersThatNeverAdvanceCannotKeepTheCacheFull() throws {
        let partition = try CachedPartition(capacity: 4096, segmentBytes: 2048)
        try partition.fill(10)
        let first = try #require(try partition.read(.zero, as: "0").block)
        for reader in 1..<10 { _ = try partition.read(Offset(Int64(reader)), as: "\(reader)") }
        #expect(partition.scheduler.monotonicMs <= 3 * CacheSettings.minResidenceMs)
        #expect(partition.peak.bytes <= 4096)
        let expected = try partition.log.read(
            from: .zero, maxBytes: 0, upTo: Offset(1), atLeastOneBatch: true)
        let evicted = try first.read(
            from: .zero, maxBytes: 0, upTo: Offset(1), atLeastOneBatch: true, cachedOnly: true)
        #expect(try evicted.slice?.bytes() == expected.slice?.bytes())
    }

    @Test func aBatchLargerThanTheCacheIsCachedAlone() throws {
        let partition = try CachedPartition(capacity: 4096)
        for size in [100, 9000, 100] { try partition.append(size: size) }
        try partition.upload()
        var read: Int?
        partition.consume(from: .zero, as: "a") { read = $0 }
        partition.run { read != nil }
        #expect(read == partition.log.sizeInBytes)
    }

    @Test func theLimitOnFilesEnlargesTheBlocks() {
        #expect(CacheSettings(capacity: 1 << 30, readAheadBytes: 0).minBlockBytes == 1 << 20)
        let few = CacheSettings(capacity: 1 << 30, readAheadBytes: 0, maxFiles: 256)
        #expect(few.minBlockBytes == 4 << 20)
    }

    /// KAFKA-15776
    @Test func aDownloadOutlivesItsRequest() throws {
        let partition = try CachedPartition()
        try partition.fill(2)
        partition.latencyMs = 2200
        var results = 0
        for _ in 0..<5 {
            partition.reader.read(partition.request(from: .zero), as: partition.id("a")) { _ in
                results += 1
            }
            partition.run(ms: 500)
        }
        #expect(results == 1 && partition.requestCount == 1)
    }

    @Test func retriesWithBackoffWhileTheStoreIsUnavailable() throws {
        let partition = try CachedPartition()
        try partition.fill(100)
        let down = StoreError(.unavailable, "down")
        partition.fails = { _ in down }
        var read: Int?
        partition.consume(from: .zero, as: "a") { read = $0 }
        partition.run(ms: 20_000)
        #expect(read == nil && partition.requestCount < 25)
        var count = 0
        partition.fails = { _ in
            count += 1
            return count % 3 == 0 ? down : nil
        }
        partition.run { read != nil }
        #expect(read == partition.log.sizeInBytes)
    }

    @Test func anIdleCacheHasNoFilesAndNoTimers() throws {
        let partition = try CachedPartition()
        try partition.fill(100)
        var isDone = false
        partition.consume(from: .zero, as: "a") { _ in isDone = true }
        partition.run { isDone }
        #expect(partition.openFileCount > 0)
        partition.run(ms: 2 * CacheSettings.blockIdleMs)
        #expect(partition.openFileCount == 0 && partition.reader.usedBytes == 0)
        #expect(partition.scheduler.nextDeadline == nil)
    }
}
