import KafkaConfig
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import TieredStorage

/// The reads of one Fetch request from below its partitions' local start offsets (ADR 45).
final class RemoteFetch {
    fileprivate struct Key: Hashable {
        let cell: ObjectIdentifier
        let offset: Offset

        init(_ cell: PartitionCell, _ offset: Offset) {
            self.cell = ObjectIdentifier(cell)
            self.offset = offset
        }
    }

    fileprivate var outcomes: [Key: RemoteOutcome] = [:]
    /// The reads without an outcome, and those of them that the tiering thread has not been sent.
    fileprivate var pending: Set<Key> = []
    fileprivate var unsent: [RemoteRead] = []
    /// The number of jobs whose cached results have not arrived. Even a fetch with enough local
    /// records waits for them, or its remote partitions would starve (KAFKA-14915).
    fileprivate var lookups = 0
    /// Whether remote records or a new error are ready to be sent. An error that was known before
    /// the request does not end the wait, because the Java consumer retries without a backoff.
    fileprivate var hasResult = false
    /// The earliest deadline that was set (monotonic, ns).
    fileprivate var deadline = Int64.max
}

/// Fetch handling for offsets that are only in the remote store. A local fetch runs none of it.
extension FetchHandler {
    /// Reads a partition from below its local start offset. The caller holds the lock of `cell`.
    @inline(never)
    func readRemote(
        _ interest: FetchInterest, from replica: PartitionReplica, in cell: PartitionCell,
        _ state: PendingFetch, _ bounds: FetchBounds, _ context: RequestContext
    ) -> PartitionFetch {
        let log = replica.log
        let offset = interest.fetchOffset
        var fetch = PartitionFetch()
        fetch.highWatermark = replica.highWatermark
        fetch.logStartOffset = log.logStartOffset
        guard case .consumer(let readCommitted, _) = state.reader else {
            fetch.error = .offsetMovedToTieredStorage
            return fetch
        }
        fetch.lastStableOffset = replica.visibleEnd(readCommitted: true)
        fetch.listsAborted = readCommitted
        fetch.preferredReadReplica = preferredReadReplica(
            to: state.request.rackID, replica, interest, fetch)
        guard fetch.preferredReadReplica == nil else { return fetch }
        let remote = state.remote ?? RemoteFetch()
        state.remote = remote
        let key = RemoteFetch.Key(cell, offset)
        switch remote.outcomes[key] {
        case .failure(let error): return PartitionFetch(error: error.code, isRemoteError: true)
        case .success(let download):
            do throws(DownloadedRecords.Failure) {
                let read = try download.read(
                    from: offset, upTo: replica.visibleEnd(readCommitted: readCommitted), bounds,
                    listingAborted: readCommitted, of: log)
                if read.slice != nil || read.cold != nil { fetch.records = FetchedRecords(read) }
                fetch.records?.cell = cell
                if read.slice != nil { remote.hasResult = true }
                return fetch
            } catch {
                if case .log(let cause) = error { return failed(cause, in: cell) }
                if case .unreadable(let block) = error { loop.discard(block) }
                remote.outcomes[key] = nil
            }
        case nil: break
        }
        if remote.pending.insert(key).inserted {
            remote.unsent.append(
                RemoteRead(
                    cell: cell, offset: offset, listsAborted: readCommitted,
                    reader: "\(loop.index)/\(context.connection.rawValue)"))
        }
        return fetch
    }

    /// Requests the remote records that a pass has missed, and responds with the ready records or
    /// waits. As in Apache Kafka, `remote.fetch.max.wait.ms` replaces the client's own wait.
    @inline(never)
    func respondOrAwait(
        _ remote: RemoteFetch, _ found: FetchResults, _ state: PendingFetch,
        _ context: RequestContext, _ ticket: WaitTicket, expired: Bool
    ) {
        let remoteWaitMs = loop.view.controller.brokerConfigs.number(.remoteFetchMaxWaitMs)
        var deadline = context.now.deadline(afterMs: remoteWaitMs)
        if !remote.unsent.isEmpty {
            let reads = remote.unsent
            let deadlineMs = deadline / 1_000_000
            remote.unsent = []
            remote.lookups += 1
            // Results reach the fetch only while it is delayed, which a wait for a sync is not.
            state.hasAwaitedSync = true
            loop.emit(
                .tiering(
                    TieringJob { $0.downloads.read(reads, for: ticket, deadlineMs: deadlineMs) }))
        }
        let maxWaitMs = Int64(state.request.maxWaitMs)
        // Without a download in progress, or with local records, the client's wait is the limit.
        let keepsOwnWait = remote.lookups == 0 && (remote.pending.isEmpty || found.bytes > 0)
        let isEnough = remote.hasResult || found.isEnough
        if expired || (remote.lookups == 0 && isEnough) || (keepsOwnWait && maxWaitMs <= 0) {
            if expired, !remote.pending.isEmpty { loop.view.tieringMetrics?.countExpired(.fetch) }
            state.cancel(ticket)
            loop.delayed.remove(ticket)
            loop.fetchSessions.endPoll(state, ticket)
            return sendResponse(state, found, context)
        }
        if keepsOwnWait { deadline = min(deadline, context.now.deadline(afterMs: maxWaitMs)) }
        guard loop.delayed[ticket] == nil || deadline < remote.deadline else { return }
        remote.deadline = deadline
        loop.fetchSessions.startPoll(state, ticket)
        loop.delayed.add(
            PendingRequest(context: context, kind: .fetch(state)), ticket: ticket,
            deadline: deadline)
    }

    /// Passes the outcomes of remote reads to the fetch under `ticket`, if it is still waiting.
    ///
    /// - Parameter areCached: whether these are the outcomes that a job had immediately.
    func downloaded(
        _ outcomes: [(RemoteRead, RemoteOutcome)], areCached: Bool, for ticket: WaitTicket
    ) {
        guard case .fetch(let state) = loop.delayed[ticket]?.kind, let remote = state.remote
        else { return }
        if areCached { remote.lookups -= 1 }
        for (read, outcome) in outcomes {
            let key = RemoteFetch.Key(read.cell, read.offset)
            remote.pending.remove(key)
            remote.outcomes[key] = outcome
            if case .failure = outcome, !areCached { remote.hasResult = true }
        }
        loop.emit(.wake([ticket]))
    }
}
