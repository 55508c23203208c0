import KafkaWire

/// Downloads the indexes of remote segments, and keeps the most recent ones in memory.
final class IndexCache {
    /// The memory in bytes above which the oldest indexes are evicted.
    static let maxBytes = 32 << 20
    /// The number of entries that one request downloads.
    static let partEntries = RemoteSegment.Indexes.partEntries

    private struct Key: Hashable {
        let store: StoreRole
        let segment: String
        let range: Range<Int>
    }

    private enum State {
        case loading(waiters: [ReaderID])
        case ready(RemoteIndex)
        case failed(StoreError)
    }

    private struct Download {
        let key: Key
        let source: StoredSegment
        let kind: RemoteIndex.Kind
    }

    /// Receives the readers whose index has arrived or failed, or should be requested again.
    var wake: ([ReaderID]) -> Void = { _ in }
    private let scheduler: StoreScheduler
    private unowned let host: any CacheHost
    private var states: [Key: State] = [:]
    private var queue: [Download] = []
    private var activeCount = 0
    /// The ready indexes with their sizes, oldest first.
    private var ready: [(key: Key, bytes: Int)] = []
    private var memoryBytes = 0
    private var isExpiring = false
    private var retryDelay = Backoff.download

    init(_ scheduler: StoreScheduler, host: any CacheHost) {
        self.scheduler = scheduler
        self.host = host
    }

    /// Returns an index, or downloads it and then wakes `reader`.
    ///
    /// - Parameter part: selects `partEntries` entries of a transaction index.
    func index(
        _ kind: RemoteIndex.Kind, of source: StoredSegment, part: Int = 0, for reader: ReaderID
    ) throws(ReadStall) -> RemoteIndex {
        let range = Self.range(of: kind, part: part, in: source.segment.indexes)
        guard !range.isEmpty else { return RemoteIndex() }
        let key = Key(store: source.store, segment: source.segment.key, range: range)
        switch states[key] {
        case .ready(let content): return content
        case .failed(let error): throw .failed(error)
        case .loading(let waiters):
            if !waiters.contains(reader) { states[key] = .loading(waiters: waiters + [reader]) }
        case nil:
            states[key] = .loading(waiters: [reader])
            queue.append(Download(key: key, source: source, kind: kind))
            startDownloads()
        }
        throw .pending
    }

    /// Evicts all indexes.
    func removeAll() {
        for (key, _) in ready { states[key] = nil }
        ready = []
        memoryBytes = 0
    }

    /// Evicts all indexes after a delay, because one of them has proved to be wrong.
    func expireSoon() {
        guard !isExpiring else { return }
        isExpiring = true
        scheduler.after(ms: CacheSettings.failureMs) { [self] in
            isExpiring = false
            removeAll()
        }
    }

    private static func range(
        of kind: RemoteIndex.Kind, part: Int, in indexes: RemoteSegment.Indexes
    ) -> Range<Int> {
        switch kind {
        case .offset: indexes.offset
        case .timestamp: indexes.timestamp
        case .transaction:
            indexes.transaction.dropFirst(part * kind.partBytes).prefix(kind.partBytes)
        }
    }

    private func startDownloads() {
        while !queue.isEmpty, activeCount < host.maxDownloads {
            let download = queue.removeFirst()
            activeCount += 1
            host.downloadStarted(bytes: download.key.range.count)
            load(download.key.range, of: download, after: RemoteIndex(), scheduler.monotonicMs)
        }
    }

    /// Downloads and parses the `rest` of an index in parts, which bounds the memory.
    private func load(
        _ rest: Range<Int>, of download: Download, after content: RemoteIndex, _ startMs: Int64
    ) {
        let segment = download.source.segment
        let kind = download.kind
        let part: Range<Int> = rest.prefix(kind.partBytes)
        scheduler.client(download.source.store).get(segment.indexesKey, range: part) {
            [self] result in
            let parse: @Sendable () -> Result<RemoteIndex, StoreError> = {
                result.tryMap { bytes throws(StoreError) in
                    try segment.verifyIndexPart(bytes, at: part)
                    var content = content
                    try content.append(bytes, kind, of: segment)
                    return content
                }
            }
            scheduler.inBackground(parse) { [self] parsed in
                if case .success(let content) = parsed, part.upperBound < rest.upperBound {
                    let next = part.upperBound..<rest.upperBound
                    return load(next, of: download, after: content, startMs)
                }
                activeCount -= 1
                host.downloadEnded(
                    of: download.source.partition, parsed.map { _ in download.key.range.count },
                    elapsedMs: scheduler.monotonicMs - startMs)
                finish(download.key, parsed)
                startDownloads()
            }
        }
    }

    private func finish(_ key: Key, _ result: Result<RemoteIndex, StoreError>) {
        switch result {
        case .success(let content):
            retryDelay.reset()
            memoryBytes += content.memoryBytes
            while memoryBytes > Self.maxBytes, !ready.isEmpty {
                let oldest = ready.removeFirst()
                states[oldest.key] = nil
                memoryBytes -= oldest.bytes
            }
            ready.append((key, content.memoryBytes))
            replace(key, with: .ready(content))
        case .failure(let error) where error.kind == .unavailable:
            scheduler.after(ms: retryDelay.next()) { [self] in replace(key, with: nil) }
        case .failure(let error):
            scheduler.after(ms: CacheSettings.failureMs) { [self] in states[key] = nil }
            replace(key, with: .failed(error))
        }
    }

    private func replace(_ key: Key, with state: State?) {
        let previous = states[key]
        states[key] = state
        if case .loading(let waiters) = previous { wake(waiters) }
    }
}
