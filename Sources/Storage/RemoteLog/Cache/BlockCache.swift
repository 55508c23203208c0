import KafkaWire
import LogStorage

/// Downloads blocks within the limits on size, parallelism and rate, and evicts them (ADR 45).
///
/// A reader pins the block that it reads and those ahead of it. Blocks that a reader waits for are
/// downloaded first, in the order of their requests.
final class BlockCache {
    /// A range of a segment that is wanted or cached. The ranges of one segment do not overlap.
    final class Entry {
        enum State {
            case queued, loading
            /// The store was unavailable, and the entry will be queued again.
            case delayed
            case ready(CachedBlock)
            case failed(StoreError)
            case removed
        }

        let source: StoredSegment
        /// The size in bytes with which the entry counts against the capacity.
        let charge: Int
        /// The positions in the segment. Damage shortens the range.
        fileprivate(set) var range: Range<Int>
        fileprivate(set) var state = State.queued
        fileprivate var pins = 0
        fileprivate var loadedMs: Int64 = 0
        fileprivate var usedMs: Int64 = 0
        fileprivate var waiters: [ReaderID] = []
        /// The result of `confirm`; `nil` before its first call.
        fileprivate var abortCheck: Result<Void, ReadStall>?

        fileprivate init(_ source: StoredSegment, _ range: Range<Int>, charge: Int) {
            self.source = source
            self.range = range
            self.charge = charge
        }

        /// The verified batches; `nil` unless the entry is ready.
        var block: CachedBlock? { if case .ready(let block) = state { block } else { nil } }
    }

    /// Receives the readers whose block has arrived or failed.
    var wake: ([ReaderID]) -> Void = { _ in }
    /// The total charge of the pinned entries, and of those that have a file.
    private(set) var pinnedBytes = 0
    private(set) var usedBytes = 0
    /// The size in bytes for which the volume has room; `nil` while that is unknown.
    private(set) var volumeLimit: Int?
    private var isMeasuring = false
    private var activeCount = 0
    private let settings: CacheSettings
    private let scheduler: StoreScheduler
    private unowned let host: any CacheHost
    private let downloaders: (own: SegmentDownloader, source: SegmentDownloader)
    /// The entries of each segment, by position.
    private var entries: [StoredSegment.ID: [Entry]] = [:]
    private var queue: [Entry] = []
    private var ready: [Entry] = []
    /// Evicted blocks whose files are still to be closed, which takes time for large ones.
    private var evicted: [CachedBlock] = []
    private var isThrottled = false
    private var retryDelay = Backoff.download

    init(_ settings: CacheSettings, _ scheduler: StoreScheduler, host: any CacheHost) {
        self.settings = settings
        self.scheduler = scheduler
        self.host = host
        downloaders = (
            SegmentDownloader(scheduler.client(.own)), SegmentDownloader(scheduler.client(.source))
        )
    }

    // MARK: Readers

    /// Returns the entry that contains `position` or else the last one before it, and the position
    /// of the entry after that.
    func entries(around position: Int, of source: StoredSegment) -> (Entry?, next: Int) {
        let all = entries[source.id] ?? []
        let count = all.partitionPoint { $0.range.lowerBound <= position }
        return (
            count > 0 ? all[count - 1] : nil,
            count < all.count ? all[count].range.lowerBound : source.segment.size
        )
    }

    /// Returns the position of the cached block that contains `offset`, if there is one.
    func position(of offset: Offset, in source: StoredSegment) -> Int? {
        entries[source.id]?.first { entry in
            entry.block.map { $0.confirmedOffset <= offset && offset < $0.nextOffset } ?? false
        }?.range.lowerBound
    }

    /// Queues a range that no entry overlaps. The caller pins it, and then calls `startDownloads`.
    func add(_ range: Range<Int>, of source: StoredSegment) -> Entry {
        let entry = Entry(source, range, charge: max(range.count, settings.minBlockBytes))
        let index = entries[source.id]?.partitionPoint { $0.range.lowerBound < range.lowerBound }
        entries[source.id, default: []].insert(entry, at: index ?? 0)
        queue.append(entry)
        return entry
    }

    /// Returns an entry's block, or registers `reader` to be woken when its download ends.
    func block(of entry: Entry, for reader: ReaderID) throws(ReadStall) -> CachedBlock {
        entry.usedMs = scheduler.monotonicMs
        if let block = entry.block { return block }
        if case .failed(let error) = entry.state { throw .failed(error) }
        if !entry.waiters.contains(reader) { entry.waiters.append(reader) }
        throw .pending
    }

    /// Compares the result of a search with the batches of a ready entry, once, on an I/O thread.
    /// `reader` is woken when the comparison ends.
    func confirm(_ search: AbortSearch, with entry: Entry, for reader: ReaderID) throws(ReadStall) {
        if entry.abortCheck == nil, let block = entry.block {
            entry.abortCheck = .failure(.pending)
            let start = max(search.offsets.lowerBound, search.catalog.logStartOffset)
            let aborted = search.found
            let segment = entry.source.segment
            scheduler.inBackground {
                block.conflict(with: aborted, from: start, in: segment)
            } then: { [self] (error: StoreError?) in
                entry.abortCheck = error.map { .failure(.failed($0)) } ?? .success(())
                if error != nil {
                    scheduler.after(ms: CacheSettings.failureMs) { [self] in discard(block) }
                }
                wake(exchange(&entry.waiters, with: []))
            }
        }
        guard case .failure(let stall)? = entry.abortCheck else { return }
        if case .pending = stall, !entry.waiters.contains(reader) { entry.waiters.append(reader) }
        throw stall
    }

    /// Protects an entry from eviction.
    func pin(_ entry: Entry) {
        if entry.pins == 0 { pinnedBytes += entry.charge }
        entry.pins += 1
    }

    /// Reverts `pin`. The last reader also cancels a download that has not started.
    func unpin(_ entry: Entry) {
        entry.pins -= 1
        guard entry.pins == 0 else { return }
        pinnedBytes -= entry.charge
        if case .queued = entry.state { remove(entry) }
    }

    // MARK: Eviction

    /// Evicts the unpinned blocks that were last used at or before `timeMs`.
    func evict(unusedSince timeMs: Int64) {
        for entry in ready where entry.pins == 0 && entry.usedMs <= timeMs { remove(entry) }
        closeEvicted()
    }

    /// Evicts a block whose file cannot be read.
    func discard(_ block: CachedBlock) {
        if let entry = ready.first(where: { $0.block === block }) { remove(entry) }
        closeEvicted()
    }

    /// Evicts blocks until `entry` fits, or is alone. Returns whether it may be downloaded.
    private func makeRoom(for entry: Entry) -> Bool {
        let dueMs = scheduler.monotonicMs - CacheSettings.minResidenceMs
        while usedBytes > 0, usedBytes + entry.charge > capacity {
            var victim = leastRecentlyUsed { $0.pins == 0 }
            if victim == nil, !entry.waiters.isEmpty {
                victim = leastRecentlyUsed { $0.loadedMs <= dueMs }
            }
            guard let victim else { return false }
            remove(victim)
        }
        return true
    }

    private func leastRecentlyUsed(where isEligible: (Entry) -> Bool) -> Entry? {
        var oldest: Entry?
        for entry in ready where isEligible(entry) && entry.usedMs < oldest?.usedMs ?? .max {
            oldest = entry
        }
        return oldest
    }

    private func remove(_ entry: Entry) {
        if let block = entry.block {
            ready.removeAll { $0 === entry }
            usedBytes -= entry.charge
            evicted.append(block)
        } else if case .queued = entry.state {
            queue.removeAll { $0 === entry }
        }
        entry.state = .removed
        let id = entry.source.id
        entries[id]?.removeAll { $0 === entry }
        if entries[id]?.isEmpty == true { entries[id] = nil }
    }

    private func closeEvicted() {
        guard !evicted.isEmpty else { return }
        let blocks = evicted
        evicted = []
        scheduler.inBackground({ blocks.count }, then: { _ in })
    }

    // MARK: Disk space

    /// The current limit of `usedBytes`.
    var capacity: Int { min(settings.capacity, volumeLimit ?? .max) }

    private var storedBytes: Int { ready.reduce(0) { $0 + $1.range.count } }

    /// Measures the volume's free space, and then evicts the blocks that occupy the reserve.
    func fitToVolume() {
        guard !isMeasuring else { return }
        isMeasuring = true
        let before = storedBytes
        scheduler.inBackground(host.spaceProbe()) { [self] free in
            isMeasuring = false
            guard let free else { return }
            for entry in ready
            where (entry.block?.file as? any DiscardableFile)?.isDiscarded == true {
                remove(entry)
            }
            // The space of a block that was added or evicted meanwhile may be part of `free`.
            let available = Int(free).saturatingSum(min(before, storedBytes))
            volumeLimit = available - min(available / 2, CacheSettings.maxReserveBytes)
            shrink()
            startDownloads()
        }
    }

    private func shrink() {
        let dueMs = scheduler.monotonicMs - CacheSettings.minResidenceMs
        while usedBytes > volumeLimit ?? .max {
            var victim = leastRecentlyUsed { $0.pins == 0 }
            if victim == nil, ready.count > 1 {
                victim = leastRecentlyUsed { $0.loadedMs <= dueMs }
            }
            guard let victim else { return }
            remove(victim)
        }
    }

    // MARK: Downloads

    /// Starts as many queued downloads as the limits allow.
    func startDownloads() {
        defer {
            closeEvicted()
            host.loadChanged(running: activeCount, queued: queue.count)
        }
        while !queue.isEmpty, !isThrottled, activeCount < host.maxDownloads {
            if let pause = host.quotaPauseMs() {
                isThrottled = true
                // The quota may be raised meanwhile.
                scheduler.after(ms: min(pause, 1000)) { [self] in
                    isThrottled = false
                    startDownloads()
                }
                return
            }
            let index = queue.firstIndex { !$0.waiters.isEmpty } ?? 0
            guard makeRoom(for: queue[index]) else { return }
            download(queue.remove(at: index))
        }
    }

    private func download(_ entry: Entry) {
        entry.state = .loading
        entry.loadedMs = scheduler.monotonicMs
        usedBytes += entry.charge
        activeCount += 1
        host.downloadStarted(bytes: entry.range.count)
        scheduler.inBackground(host.fileFactory()) { [self] created in
            switch created {
            case .failure(let error):
                downloaded(entry, .failure(StoreError(.localFile, error.description)))
            case .success(let file):
                fitToVolume()
                let downloader = entry.source.store == .own ? downloaders.own : downloaders.source
                let segment = entry.source.segment
                let range = CachedBlock.download(for: entry.range, of: segment)
                downloader.download(segment, range: range, into: file) { [self] result in
                    downloaded(entry, result.map { file })
                }
            }
        }
    }

    private func downloaded(_ entry: Entry, _ result: Result<any StorageFile, StoreError>) {
        activeCount -= 1
        let source = entry.source
        let range = entry.range
        let verify: @Sendable () -> Result<CachedBlock, StoreError> = {
            result.tryMap { file throws(StoreError) in
                try CachedBlock.verified(
                    file, range: range, of: source.segment, store: source.store)
            }
        }
        scheduler.inBackground(verify) { [self] in finish(entry, $0) }
        startDownloads()
    }

    private func finish(_ entry: Entry, _ result: Result<CachedBlock, StoreError>) {
        let now = scheduler.monotonicMs
        let start = entry.range.lowerBound
        host.downloadEnded(
            of: entry.source.partition, result.map { _ in entry.range.count },
            elapsedMs: now - entry.loadedMs)
        defer { startDownloads() }
        switch result {
        case .success(let block):
            retryDelay.reset()
            if !block.isLast { entry.range = start..<start + block.size }
            entry.state = .ready(block)
            entry.loadedMs = now
            entry.usedMs = now
            ready.append(entry)
        case .failure(let error):
            usedBytes -= entry.charge
            guard error.kind != .unavailable else { return retryLater(entry) }
            // Later batches may be intact, and a reader can reach them through the index.
            if error.kind == .corrupt { entry.range = start..<start + 1 }
            // The disk may be full.
            if error.kind == .localFile { evict(unusedSince: now) }
            entry.state = .failed(error)
            scheduler.after(ms: CacheSettings.failureMs) { [self] in remove(entry) }
        }
        let waiters = entry.waiters
        entry.waiters = []
        wake(waiters)
    }

    private func retryLater(_ entry: Entry) {
        entry.state = .delayed
        scheduler.after(ms: retryDelay.next()) { [self] in
            guard entry.pins > 0 else { return remove(entry) }
            entry.state = .queued
            queue.insert(entry, at: 0)
            startDownloads()
        }
    }
}
