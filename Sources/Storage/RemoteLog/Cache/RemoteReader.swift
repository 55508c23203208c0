import KafkaWire

/// Reads remote segments through a bounded cache with read-ahead (ADR 45).
package final class RemoteReader {
    /// The interval in ms at which idle readers are closed, waiting ones get room, and the free
    /// disk space is measured.
    private static let sweepMs: Int64 = 1000

    let scheduler: StoreScheduler
    private let settings: CacheSettings
    private unowned let host: any CacheHost
    private let blocks: BlockCache
    private let indexes: IndexCache
    private var cursors: [ReaderID: ReaderCursor] = [:]
    /// The readers in the order of their first requests.
    private var order: [ReaderID] = []
    private var sweep: (timer: StoreScheduler.Ticket, delayMs: Int64)?

    /// - Parameter host: must outlive the reader.
    package init(_ settings: CacheSettings, _ scheduler: StoreScheduler, host: any CacheHost) {
        self.settings = settings
        self.scheduler = scheduler
        self.host = host
        blocks = BlockCache(settings, scheduler, host: host)
        indexes = IndexCache(scheduler, host: host)
        blocks.wake = { [unowned self] in resume($0) }
        indexes.wake = { [unowned self] in resume($0) }
    }

    /// The bytes of the cache that are in use.
    var usedBytes: Int { blocks.usedBytes }

    /// Finds the block with the first batch that ends after the requested offset.
    ///
    /// `then` runs before this call returns if nothing has to be downloaded. While the store is
    /// unavailable, downloads are retried. `then` never runs if the reader sends another request
    /// first, and may not run after the request's deadline; the downloads still complete.
    package func read(
        _ request: RemoteRequest, as id: ReaderID,
        then: @escaping (Result<RemoteRecords, StoreError>) -> Void
    ) {
        let cursor = cursors[id] ?? ReaderCursor(id, request, settings, blocks, indexes)
        if cursors.updateValue(cursor, forKey: id) == nil { order.append(id) }
        cursor.seek(request)
        cursor.completion = then
        cursor.expiryMs = max(
            request.deadlineMs, scheduler.monotonicMs + CacheSettings.readerIdleMs)
        scheduleSweep()
        resume([id])
    }

    /// Releases the blocks of a reader that sends no more requests.
    package func close(_ id: ReaderID) {
        cursors.removeValue(forKey: id)?.close()
        order.removeAll { $0 == id }
        blocks.startDownloads()
    }

    /// Evicts a block whose file cannot be read, so that it is downloaded again.
    package func discard(_ block: CachedBlock) { blocks.discard(block) }

    private var share: ReaderCursor.Share {
        let readers = max(1, cursors.count)
        return ReaderCursor.Share(
            window: min(settings.readAheadBytes, blocks.capacity / 2 / readers), readers: readers,
            maxBlockBytes: min(CacheSettings.maxBlockBytes, host.maxBytesPerSecond))
    }

    private func resume(_ ids: [ReaderID]) {
        for id in ids {
            guard let cursor = cursors[id] else { continue }
            let share = share
            var result: Result<RemoteRecords, StoreError>?
            if cursor.completion != nil {
                do throws(ReadStall) { result = .success(try cursor.records(share)) } catch {
                    if case .failed(let cause) = error { result = .failure(cause) }
                }
            }
            cursor.readAhead(share)
            blocks.startDownloads()
            if let result, let completion = cursor.completion.take() { completion(result) }
        }
    }

    private func scheduleSweep() {
        let isIdle = cursors.isEmpty && blocks.volumeLimit == nil
        let delay = isIdle ? CacheSettings.blockIdleMs / 4 : Self.sweepMs
        guard delay < sweep?.delayMs ?? .max else { return }
        if let sweep { scheduler.cancel(sweep.timer) }
        sweep = (scheduler.after(ms: delay) { [self] in expire() }, delay)
    }

    private func expire() {
        let now = scheduler.monotonicMs
        sweep = nil
        for id in order where cursors[id]?.expiryMs ?? .max <= now {
            cursors.removeValue(forKey: id)?.close()
        }
        order = order.filter { cursors[$0] != nil }
        blocks.evict(unusedSince: now - CacheSettings.blockIdleMs)
        if blocks.volumeLimit != nil { blocks.fitToVolume() }
        blocks.startDownloads()
        guard cursors.isEmpty, blocks.usedBytes == 0 else { return scheduleSweep() }
        indexes.removeAll()
    }
}
