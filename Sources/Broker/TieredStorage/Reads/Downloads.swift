import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Downloads the remote records that fetches and lookups wait for (ADR 45).
///
/// Requesters keep their own timers: a callback may not run after its deadline, which is a
/// monotonic time in ms.
package final class Downloads {
    /// Work for the tiering thread, with its deadline and the receiver of its result.
    package typealias Work<Value> = @Sendable (Downloads, Int64, @escaping (Value) -> Void) -> Void
    /// The result of a lookup by timestamp.
    package typealias Found = Result<TimestampedOffset?, KafkaError>

    /// A replica's state at the start of an attempt.
    private struct Tiers {
        let remote: RemoteTier?
        /// The offsets that are only in the store.
        let head: Range<Offset>
        let truncationCount: Int

        init(_ cell: PartitionCell) {
            let log = cell.enter().log
            defer { cell.leave() }
            remote = cell.remote
            head = log.logStartOffset..<log.localStartOffset
            truncationCount = log.truncationCount
        }
    }

    /// The local part of a lookup by timestamp.
    private struct LocalResult: Sendable {
        let found: TimestampedOffset?
        /// The offsets that were not searched.
        let head: Range<Offset>
        let truncationCount: Int
        let decompressionLimit: Int
    }

    private let context: TieringContext
    private let host: NodeCacheHost
    private let refreshes: CatalogRefreshes
    private let reader: RemoteReader
    private var lookupCount = 0

    init(_ context: TieringContext, uploads: NodeUploads, sources: SourceTopics) {
        self.context = context
        host = NodeCacheHost(context)
        refreshes = CatalogRefreshes(context, uploads: uploads, sources: sources, host: host)
        reader = RemoteReader(host.settings, context.scheduler, host: host)
    }

    /// Evicts a block whose file cannot be read.
    package func discard(_ block: CachedBlock) { reader.discard(block) }

    /// Loads the partition's catalog, unless it was just loaded. `then` also runs after a failure.
    package func loadCatalog(of cell: PartitionCell, deadlineMs: Int64, then: @escaping () -> Void)
    {
        refreshes.refresh(cell, deadlineMs: deadlineMs) { _ in then() }
    }

    // MARK: Records

    /// Serves the reads of the fetch that waits under `ticket`. It first receives all results that
    /// are cached, even if there are none, and then each other one as it arrives.
    package func read(_ reads: [RemoteRead], for ticket: WaitTicket, deadlineMs: Int64) {
        var cached: [(RemoteRead, RemoteOutcome)]? = []
        let deliver = { [context] (results: [(RemoteRead, RemoteOutcome)], areCached: Bool) in
            context.onLoop(ticket.loop) { loop, _ in
                loop.downloaded(results, areCached: areCached, for: ticket)
            }
        }
        for wanted in reads {
            read(wanted, deadlineMs: deadlineMs) { result in
                guard cached != nil else { return deliver([(wanted, result)], false) }
                cached?.append((wanted, result))
            }
        }
        deliver(cached.take() ?? [], true)
    }

    /// Returns the records at an offset. `then` runs immediately if they are cached.
    package func read(
        _ read: RemoteRead, deadlineMs: Int64, then: @escaping (RemoteOutcome) -> Void
    ) {
        let cell = read.cell
        let offset = read.offset
        withCatalog(of: cell, at: offset, deadlineMs: deadlineMs, then: then) {
            [unowned self] remote, tiers, done in
            guard remote.catalog.segmentIndex(of: offset) != nil else {
                return done(.failure(Self.notListed(offset)))
            }
            var request = RemoteRequest(
                catalog: remote.catalog, store: remote.store,
                offsets: offset..<max(offset + 1, tiers.head.upperBound), deadlineMs: deadlineMs)
            request.listsAborted = read.listsAborted
            reader.read(request, as: cell.readerID(read.reader)) { result in
                done(
                    result.flatMap { records in
                        if let next = records.localOffset, next < tiers.head.upperBound {
                            return .failure(Self.notListed(next))
                        }
                        return .success(
                            DownloadedRecords(
                                records: records, truncationCount: tiers.truncationCount))
                    })
            }
        }
    }

    // MARK: Timestamps

    /// Finds the first record of both tiers whose timestamp is at least `timestamp` or, if that is
    /// `nil`, the first one with the largest timestamp. It may be above the high watermark.
    ///
    /// The local log is searched first, so that local retention cannot hide a record from both
    /// searches, and the store is not needed if the catalog rules it out.
    package func findOffset(
        in cell: PartitionCell, timestamp: Int64?, deadlineMs: Int64,
        then: @escaping (Found) -> Void
    ) {
        context.scheduler.inBackground({ Self.searchLocally(cell, timestamp) }) { [self] result in
            switch result {
            case .failure(let error): then(.failure(error.kafkaError))
            case .success(let local) where local.head.isEmpty: then(.success(local.found))
            case .success(let local):
                searchRemotely(cell, timestamp, after: local, deadlineMs: deadlineMs) { found in
                    guard Tiers(cell).truncationCount == local.truncationCount else {
                        return then(.failure(.notLeaderOrFollower))
                    }
                    then(found.map { $0 ?? local.found }.mapError(\.code))
                }
            }
        }
    }

    /// Blocks.
    private static func searchLocally(
        _ cell: PartitionCell, _ timestamp: Int64?
    ) -> Result<LocalResult, LogError> {
        func search(_ replica: PartitionReplica) throws(LogError) -> LocalResult {
            let log = replica.log
            let found =
                if let timestamp {
                    try log.offset(forTimestamp: timestamp, upTo: log.logEndOffset)
                } else {
                    try log.maxTimestampOffset()
                }
            return LocalResult(
                found: found, head: log.logStartOffset..<log.localStartOffset,
                truncationCount: log.truncationCount,
                decompressionLimit: log.config.maxDecompressedBatchBytes)
        }
        do throws(LogError) { return .success(try cell.lookUp(search)) } catch {
            return .failure(error)
        }
    }

    private func searchRemotely(
        _ cell: PartitionCell, _ timestamp: Int64?, after local: LocalResult, deadlineMs: Int64,
        then: @escaping (Result<TimestampedOffset?, RemoteReadError>) -> Void
    ) {
        let end = local.head.upperBound
        withCatalog(of: cell, at: end - 1, deadlineMs: deadlineMs, then: then) {
            [unowned self] remote, tiers, done in
            let catalog = remote.catalog
            let start = max(tiers.head.lowerBound, catalog.logStartOffset)
            guard start < end else { return done(.success(nil)) }
            for offset in [start, end - 1] where catalog.segmentIndex(of: offset) == nil {
                return done(.failure(Self.notListed(offset)))
            }
            lookupCount += 1
            RemoteOffsetSearch(
                RemoteRequest(
                    catalog: catalog, store: remote.store, offsets: start..<end,
                    deadlineMs: deadlineMs),
                as: cell.readerID("lookup \(lookupCount)"), with: reader,
                decompressionLimit: local.decompressionLimit, then: done
            ).find(notBefore: timestamp ?? local.found?.timestamp ?? -1, largest: timestamp == nil)
        }
    }

    // MARK: Catalogs

    private static func notListed(_ offset: Offset) -> StoreError {
        StoreError(.unavailable, "no catalog in the remote store lists offset \(offset)")
    }

    /// Runs `attempt` with the partition's catalog. If there is none, or it lacks an offset or
    /// names a missing object, the catalog is loaded and the attempt is repeated once.
    ///
    /// - Parameter offset: a failure is not reported to the operator if this offset has expired.
    private func withCatalog<Value>(
        of cell: PartitionCell, at offset: Offset, deadlineMs: Int64, isRefreshed: Bool = false,
        then: @escaping (Result<Value, RemoteReadError>) -> Void,
        attempt: @escaping (RemoteTier, Tiers, @escaping StoreClient.Then<Value>) -> Void
    ) {
        let tiers = Tiers(cell)
        let fail = { [host] (error: StoreError) in
            let start = max(tiers.head.lowerBound, tiers.remote?.catalog.logStartOffset ?? .zero)
            if offset >= start { host.report(error, of: cell.topicPartition) }
            then(.failure(RemoteReadError(error)))
        }
        let recover = { [unowned self] (error: StoreError) in
            guard !isRefreshed, error.kind == .notFound || error.kind == .unavailable else {
                return fail(error)
            }
            refreshes.refresh(cell, deadlineMs: deadlineMs) { [unowned self] failure in
                if let failure { return fail(failure) }
                withCatalog(
                    of: cell, at: offset, deadlineMs: deadlineMs, isRefreshed: true, then: then,
                    attempt: attempt)
            }
        }
        guard let remote = tiers.remote else { return recover(Self.notListed(offset)) }
        attempt(remote, tiers) { result in
            switch result {
            case .success(let value): then(.success(value))
            case .failure(let error): recover(error)
            }
        }
    }
}

extension PartitionCell {
    fileprivate func readerID(_ name: String) -> ReaderID {
        ReaderID(topicID: topicID, partition: topicPartition.partition, name: name)
    }
}
