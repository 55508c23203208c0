import KafkaWire
import PartitionCells
import RemoteLog
import TieredStorage

extension BrokerLoop {
    /// Implements the method of `RequestServices`.
    func onTiering<Value: Sendable>(
        until deadline: Int64?, _ work: @escaping NodeTiering.Call<Value>,
        then: @escaping (Value?, ClockReading) -> Void
    ) {
        let ticket = delayed.newTicket()
        delayed.resume(TieringWait(then), whenWoken: ticket, orAt: deadline)
        emit(.tiering(TieringJob(work, for: ticket)))
    }
}

/// A wait for the tiering thread, which is resumed only by its deadline.
final class TieringWait<Value>: Resumable {
    let then: (Value?, ClockReading) -> Void

    init(_ then: @escaping (Value?, ClockReading) -> Void) { self.then = then }

    func resume(on loop: BrokerLoop, now: ClockReading) { then(nil, now) }
}

extension BrokerLoop {
    /// Evicts a block whose file cannot be read from the cache, so that it is downloaded again.
    func discard(_ block: CachedBlock) {
        emit(.tiering(TieringJob { $0.downloads.discard(block) }))
    }

    /// Reads remote records. `then` receives `nil` after `timeoutMs`.
    func read(
        _ read: RemoteRead, timeoutMs: Int64, now: ClockReading,
        then: @escaping (RemoteOutcome?, ClockReading) -> Void
    ) {
        withDownloads(
            timeoutMs: timeoutMs, now: now, { $0.read(read, deadlineMs: $1, then: $2) }, then: then)
    }
}

extension RequestServices {
    /// Runs `work` on the node's `Downloads`. `then` receives `nil` after `timeoutMs`.
    func withDownloads<Value: Sendable>(
        timeoutMs: Int64, now: ClockReading, _ work: @escaping Downloads.Work<Value>,
        then: @escaping (Value?, ClockReading) -> Void
    ) {
        let deadline = now.deadline(afterMs: timeoutMs)
        onTiering(until: deadline, { work($0.downloads, deadline / 1_000_000, $1) }, then: then)
    }

    /// Runs `Downloads.findOffset`, which fails with REQUEST_TIMED_OUT after `timeoutMs`.
    func findOffset(
        in cell: PartitionCell, timestamp: Int64?, timeoutMs: Int64, now: ClockReading,
        then: @escaping (Downloads.Found, ClockReading) -> Void
    ) {
        let metrics = view.tieringMetrics
        withDownloads(timeoutMs: timeoutMs, now: now) {
            $0.findOffset(in: cell, timestamp: timestamp, deadlineMs: $1, then: $2)
        } then: { (found: Downloads.Found?, now) in
            if found == nil { metrics?.countExpired(.listOffsets) }
            then(found ?? .failure(.requestTimedOut), now)
        }
    }
}

extension RequestServices {
    /// Runs `body` once those of `cells` that are read-only have current offsets, so that a client
    /// that reads to the end offset gets all uploaded records.
    func whenSourcesPolled(
        _ cells: [PartitionCell], now: ClockReading, _ body: @escaping () -> Void
    ) {
        let wanted = cells.filter { cell in
            cell.locked { $0.leaderEpoch != nil && $0.log.config.isReadOnly }
        }
        guard !wanted.isEmpty else { return body() }
        let deadline = now.deadline(afterMs: SourceTopics.maxWaitMs)
        onTiering(until: deadline) { tiering, done in
            tiering.sources.bringUpToDate(wanted, deadlineMs: deadline / 1_000_000) { done(true) }
        } then: { (_: Bool?, _) in
            body()
        }
    }
}
