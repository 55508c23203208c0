import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog

/// Fuzz targets for the objects that the cache of remote records downloads.
let cacheTargets = [FuzzTarget("remote-segment", fuzzSegment)]

private final class FuzzHost: CacheHost {
    let maxDownloads = 2
    let maxBytesPerSecond = Int.max

    func quotaPauseMs() -> Int64? { nil }
    func spaceProbe() -> @Sendable () -> Int64? { { nil } }
    func downloadStarted(bytes: Int) {}
    func downloadEnded(of _: TopicPartition, _ result: Result<Int, StoreError>, elapsedMs: Int64) {}
    func loadChanged(running: Int, queued: Int) {}

    func fileFactory() -> @Sendable () -> Result<any StorageFile, FileError> {
        {
            do throws(FileError) {
                return .success(try MemoryFileSystem().open("/block", .create))
            } catch {
                return .failure(error)
            }
        }
    }
}

/// The input is flags, an offset, a timestamp, three length-prefixed indexes and the batches. Each
/// read and lookup must end, with an error or with batches that end after the requested offset.
private func fuzzSegment(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let flags = input.byte()
    let start = Offset(Int64(input.byte()))
    let timestamp = input.number()
    let offsets = input.piece()
    let times = input.piece()
    let aborts = input.piece()
    var batches = input.rest()
    if flags & 1 == 1 { repairBatches(&batches) }
    let middle = offsets.count + times.count
    let segment = RemoteSegment(
        key: "k", offsets: .zero..<Offset(1000), used: .zero..<Offset(300), size: batches.count,
        maxTimestamp: .max,
        indexes: .init(
            offset: 0..<offsets.count, timestamp: offsets.count..<middle, producerSnapshot: 0..<0,
            leaderEpoch: 0..<0, transaction: middle..<middle + aborts.count))
    let store = MemoryStore()
    store.objects = [segment.logKey: batches, segment.indexesKey: offsets + times + aborts]
    let catalog = Catalog(
        topic: "t", topicID: KafkaUUID(high: 1, low: 2), partition: 0,
        version: CatalogVersion(generation: 0, epoch: LeaderEpoch(0), sequence: 0), writtenMs: 0,
        logStartOffset: .zero, epochs: [], segments: [segment])
    var request = RemoteRequest(
        catalog: catalog, store: flags & 2 == 2 ? .source : .own,
        offsets: start..<catalog.endOffset, deadlineMs: 1000)
    request.listsAborted = flags & 4 == 4
    let host = FuzzHost()
    let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    let settings = CacheSettings(capacity: 1 << 30, readAheadBytes: 4096, minBlockBytes: 64)
    let reader = RemoteReader(settings, scheduler, host: host)
    var results = 0
    reader.read(request, as: ReaderID(topicID: catalog.topicID, partition: 0, name: "a")) {
        result in
        results += 1
        guard let block = try? result.get().block else { return }
        let read = try? block.read(
            from: start, maxBytes: Int(flags), upTo: catalog.endOffset, atLeastOneBatch: true,
            cachedOnly: false)
        require(read?.slice != nil, "a verified block has no batch")
        require(read?.nextOffset ?? start > start, "a read does not advance")
    }
    RemoteOffsetSearch(
        request, as: ReaderID(topicID: catalog.topicID, partition: 0, name: "b"), with: reader,
        decompressionLimit: 1 << 20
    ) { _ in results += 1 }.find(notBefore: timestamp, largest: flags & 8 == 8)
    withExtendedLifetime((host, reader)) { store.drain(scheduler) }
    scheduler.stop()
    require(results == 2, "a read or lookup did not end")
}
