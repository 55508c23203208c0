import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// A log, a store with a copy of its closed segments, and a reader of that store in virtual time.
final class CachedPartition: CacheHost {
    private struct OpenFile { weak var file: (any StorageFile)? }

    let log: PartitionLog
    let store = MemoryStore()
    let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    let disk = MemoryFileSystem()
    var segments: [RemoteSegment] = [] { didSet { catalog = Self.catalog(segments) } }
    private(set) var catalog = CachedPartition.catalog([])
    var role = StoreRole.own
    /// The time that each request takes, and the error with which it fails.
    var latencyMs: Int64 = 0
    var fails: (StoreRequest) -> StoreError? = { _ in nil }
    /// The number of requests, and the bytes of records among them.
    private(set) var requestCount = 0
    private(set) var downloadedBytes = 0
    var maxDownloads = 10
    /// The bytes of the cache's volume that other files do not use; `nil` if unknown.
    var availableBytes: Int?
    var maxBytesPerSecond = Int.max
    /// The most downloads, bytes of the cache and open files at any time.
    private(set) var peak = (downloads: 0, bytes: 0, files: 0)
    private(set) lazy var reader = RemoteReader(settings, scheduler, host: self)
    private let settings: CacheSettings
    private var files: [OpenFile] = []
    private var fileCount = 0

    init(
        capacity: Int = 1 << 20, readAhead: Int = 128 << 10, segmentBytes: Int = 32 << 10,
        indexIntervalBytes: Int = 512
    ) throws {
        var config = LogConfig()
        config.segmentBytes = segmentBytes
        config.indexIntervalBytes = indexIntervalBytes
        try disk.createDirectory("/data")
        log = try PartitionLog.open(
            directory: "/data/t-0", topicPartition: TopicPartition(topic: "t", partition: 0),
            topicID: nil, config: config, fileSystem: disk, recoveryPoint: .zero,
            logStartOffset: .zero, cleanedOffset: .zero, cleanShutdown: false, now: 1000)
        settings = CacheSettings(capacity: capacity, readAheadBytes: readAhead)
    }

    deinit { scheduler.stop() }

    // MARK: Records

    /// Appends a batch with one record for each timestamp, after a gap of `skipping` offsets.
    func append(
        size: Int = 200, timestamps: [Int64] = [1000], skipping: Int64 = 0, producer: Int64? = nil
    ) throws {
        var options = RecordBatchBuilder.Options(
            baseOffset: log.logEndOffset + skipping, partitionLeaderEpoch: LeaderEpoch(7))
        if let producer {
            options.producerID = ProducerID(producer)
            options.isTransactional = true
            options.producerEpoch = 0
            options.baseSequence = 0
        }
        var builder = RecordBatchBuilder(options)
        for timestamp in timestamps {
            builder.append(timestamp: timestamp, key: nil, value: Array(repeating: 1, count: size))
        }
        try append(builder.finish())
    }

    func endTransaction(of producer: Int64, commits: Bool) throws {
        try append(
            TransactionMarker(isCommit: commits, coordinatorEpoch: 0).batch(
                producerID: ProducerID(producer), producerEpoch: 0, timestamp: 1000,
                baseOffset: log.logEndOffset, partitionLeaderEpoch: LeaderEpoch(7)))
    }

    private func append(_ batch: [UInt8]) throws { _ = try log.appendReplicated(batch.span.bytes) }

    /// Appends `count` batches of about 1 KiB and uploads them.
    func fill(_ count: Int) throws {
        for _ in 0..<count { try append(size: 950) }
        try upload()
    }

    /// Rolls the log, and copies all its closed segments to the store.
    func upload(withChecksums: Bool = false) throws {
        try log.rollActiveSegment(olderThanMs: 0, now: 1_000_000)
        if let ticket = log.beginFlush() { try log.completeFlush(ticket.run()) }
        segments = try log.closedSegments(endingAbove: .zero).map { closed in
            let export = try #require(try log.exportSegment(at: closed.offsets.lowerBound))
            let offsets = try export.offsetIndex.bytes()
            let times = try export.timeIndex.bytes()
            let head = offsets + times + export.epochCheckpoint
            let all = try head + (export.transactionIndex?.bytes() ?? [])
            let end = offsets.count + times.count
            var segment = RemoteSegment(
                key: "t/\(closed.offsets.lowerBound)", offsets: closed.offsets,
                used: closed.offsets,
                size: closed.size, maxTimestamp: export.largestTimestamp,
                indexes: .init(
                    offset: 0..<offsets.count, timestamp: offsets.count..<end,
                    producerSnapshot: end..<end, leaderEpoch: end..<head.count,
                    transaction: head.count..<all.count))
            if withChecksums { segment.indexChecksums = try export.indexChecksums(producers: []) }
            store.objects[segment.logKey] = try export.log.bytes()
            store.objects[segment.indexesKey] = all
            return segment
        }
    }

    /// Replaces the uploaded objects with compressed chunks of `chunk` bytes.
    func compress(chunk: Int) throws {
        let bucket = KafkaBucket()
        for (index, segment) in segments.enumerated() {
            let content = try #require(store.objects[segment.logKey])
            let compressed = try bucket.addCompressed(content, chunk: chunk)
            store.objects[segment.logKey] = bucket.store.objects[compressed.logKey]
            store.objects[segment.manifestKey] = bucket.store.objects[compressed.manifestKey]
            segments[index].isCompressed = true
        }
    }

    private static func catalog(_ segments: [RemoteSegment]) -> Catalog {
        Catalog(
            topic: "t", topicID: KafkaUUID(high: 1, low: 2), partition: 0,
            version: CatalogVersion(generation: 0, epoch: LeaderEpoch(7), sequence: 1),
            writtenMs: 0, logStartOffset: .zero, epochs: [], segments: segments)
    }

    // MARK: Reading

    func id(_ name: String) -> ReaderID {
        ReaderID(topicID: catalog.topicID, partition: 0, name: name)
    }

    func request(from offset: Offset, listsAborted: Bool = false) -> RemoteRequest {
        var request = RemoteRequest(
            catalog: catalog, store: role, offsets: offset..<catalog.endOffset,
            deadlineMs: scheduler.monotonicMs + 600_000)
        request.listsAborted = listsAborted
        return request
    }

    /// Returns the records at `offset` once they have arrived.
    func read(
        _ offset: Offset, as name: String = "a", listsAborted: Bool = false
    ) throws -> RemoteRecords {
        var result: Result<RemoteRecords, StoreError>?
        reader.read(request(from: offset, listsAborted: listsAborted), as: id(name)) { result = $0 }
        run { result != nil }
        return try #require(result).get()
    }

    /// Returns the error with which a read at `offset` fails.
    func failure(at offset: Offset, listsAborted: Bool = false) -> StoreError? {
        #expect(throws: StoreError.self) { try read(offset, listsAborted: listsAborted) }
    }

    /// Reads all records from `offset`, with a pause after each block. `then` receives their size.
    func consume(
        from offset: Offset, as name: String, bytes: Int = 0, pauseMs: Int64 = 0,
        then: @escaping (Int) -> Void
    ) {
        guard offset < catalog.endOffset else { return then(bytes) }
        reader.read(request(from: offset), as: id(name)) { [unowned self] result in
            guard let read = try? result.get().block?.readAll(from: offset) else { return then(-1) }
            scheduler.after(ms: pauseMs) { [unowned self] in
                consume(
                    from: read.nextOffset, as: name, bytes: bytes + (read.slice?.count ?? 0),
                    pauseMs: pauseMs, then: then)
            }
        }
    }

    /// Returns the result of a `RemoteOffsetSearch` from `start`.
    func find(_ timestamp: Int64, largest: Bool = false, from start: Offset = .zero) throws
        -> TimestampedOffset?
    {
        var result: Result<TimestampedOffset?, StoreError>?
        RemoteOffsetSearch(
            request(from: start), as: id("lookup"), with: reader, decompressionLimit: 1 << 20
        ) { result = $0 }.find(notBefore: timestamp, largest: largest)
        run { result != nil }
        return try #require(result).get()
    }

    /// Performs effects and timers until `isDone`, or for at most `ms`.
    func run(ms: Int64 = 600_000, until isDone: () -> Bool = { false }) {
        let end = scheduler.monotonicMs + ms
        while true {
            let effects = scheduler.takeEffects()
            for effect in effects { perform(effect) }
            peak.bytes = max(peak.bytes, reader.usedBytes)
            guard effects.isEmpty else { continue }
            files.removeAll { $0.file == nil }
            peak.files = max(peak.files, files.count)
            guard !isDone() else { return }
            let next = scheduler.nextDeadline ?? .max
            scheduler.setTime(monotonicMs: min(next, end), wallMs: 0)
            guard next <= end else { return }
            scheduler.advance()
        }
    }

    private func perform(_ effect: StoreScheduler.Effect) {
        switch effect {
        case .job(let ticket, let work): scheduler.finished(ticket, work())
        case .request(let ticket, _, let request):
            requestCount += 1
            if case .download(_, let range, _, _) = request { downloadedBytes += range.count }
            scheduler.after(ms: latencyMs) { [unowned self] in
                scheduler.completed(
                    ticket, fails(request).map { .failure($0) } ?? store.perform(request))
            }
        }
    }

    var openFileCount: Int { files.count { $0.file != nil } }

    // MARK: CacheHost

    func quotaPauseMs() -> Int64? { nil }

    func fileFactory() -> @Sendable () -> Result<any StorageFile, FileError> {
        fileCount += 1
        do throws(FileError) {
            let file = try disk.open("/\(fileCount).tmp", .create)
            try disk.remove("/\(fileCount).tmp")
            files.append(OpenFile(file: file))
            return { .success(file) }
        } catch {
            return { .failure(error) }
        }
    }

    /// The total size of the cache's open files.
    var fileBytes: Int { files.reduce(0) { $0 + ((try? $1.file?.size) ?? 0) } }

    func spaceProbe() -> @Sendable () -> Int64? {
        let free = availableBytes.map { Int64(max(0, $0 - fileBytes)) }
        return { free }
    }

    func downloadStarted(bytes: Int) {}

    func downloadEnded(of _: TopicPartition, _ result: Result<Int, StoreError>, elapsedMs: Int64) {}

    func loadChanged(running: Int, queued: Int) { peak.downloads = max(peak.downloads, running) }
}

extension CachedBlock {
    /// Returns all batches from `offset`.
    func readAll(from offset: Offset) throws -> LogRead {
        try read(
            from: offset, maxBytes: .max, upTo: Offset(.max), atLeastOneBatch: true,
            cachedOnly: false)
    }
}
