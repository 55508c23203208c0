import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Follows the catalogs of read-only topics in another cluster's store, which it never writes.
///
/// A read-only log has no local records: its leader moves its start and end offsets to the
/// source's. Followers replicate the two offsets, and the high watermark waits for them as it does
/// for records, so the end offset does not decrease when the leader changes.
package final class SourceTopics {
    /// The maximum time in ms that a request waits for the polls of read-only partitions.
    package static let maxWaitMs: Int64 = 5000
    /// The interval in ms at which a waiting request checks the high watermarks.
    private static let commitCheckMs: Int64 = 10
    /// The delay in ms between a new view and the search for read-only topics in it.
    private static let scanDelayMs: Int64 = 100
    /// The longest interval in ms between checks for partitions that are being read.
    private static let maxTickMs: Int64 = 1000

    private let context: TieringContext
    private let bindings: SourceBindings
    private let queue = StoreQueue(limit: 16)
    /// This node's read-only partitions, in order of name.
    private var ordered: [SourcePoller] = []
    private var pollers: [ObjectIdentifier: SourcePoller] = [:]
    private var isScanScheduled = false
    private var isTicking = false

    init(_ context: TieringContext) {
        self.context = context
        bindings = SourceBindings(context)
    }

    /// Handles a new view.
    func viewChanged() {
        guard context.host.stores.source != nil, !isScanScheduled else { return }
        isScanScheduled = true
        context.scheduler.after(ms: Self.scanDelayMs) { [self] in scan() }
    }

    /// Calls `then` once `cell.remote` reflects a listing of the store that began after this call.
    func refresh(_ cell: PartitionCell, then: @escaping (StoreError?) -> Void) {
        poller(of: cell).poll(then: then)
    }

    /// Calls `then` once the high watermarks of `cells` are at most one poll interval behind the
    /// store, or their polls have failed. It waits for followers until `deadlineMs` (monotonic).
    package func bringUpToDate(
        _ cells: [PartitionCell], deadlineMs: Int64, then: @escaping () -> Void
    ) {
        inParallel(cells, limit: .max) { [self] cell, done in
            poller(of: cell).pollIfDue { _ in done(.success(())) }
        } then: { [self] _ in
            awaitCommit(of: cells[...], deadlineMs: deadlineMs, then: then)
        }
    }

    private func awaitCommit(
        of cells: ArraySlice<PartitionCell>, deadlineMs: Int64, then: @escaping () -> Void
    ) {
        let pending = cells.drop { cell in
            cell.locked {
                $0.leaderEpoch == nil || $0.highWatermark >= $0.log.logEndOffset || $0.lacksReplicas
            }
        }
        guard !pending.isEmpty, context.scheduler.monotonicMs < deadlineMs else { return then() }
        context.scheduler.after(ms: Self.commitCheckMs) { [self] in
            awaitCommit(of: pending, deadlineMs: deadlineMs, then: then)
        }
    }

    private func poller(of cell: PartitionCell) -> SourcePoller {
        if let known = pollers[ObjectIdentifier(cell)] { return known }
        let poller = SourcePoller(cell, context, queue: queue)
        pollers[ObjectIdentifier(cell)] = poller
        viewChanged()
        return poller
    }

    private func scan() {
        isScanScheduled = false
        let host = context.host
        let topics = host.image.configs.resources.compactMap { resource -> ReadOnlyTopic? in
            guard resource.type == .topic, let text = host.image.configs[resource][SourceTopic.key],
                let topic = host.image.topics[resource.name]
            else { return nil }
            return ReadOnlyTopic(
                name: topic.name, id: topic.id, partitions: topic.partitions.count,
                source: SourceTopic(text))
        }
        bindings.update(host.isActiveController ? topics : [])
        let cells = topics.flatMap { host.topic(named: $0.name)?.partitions ?? [] }
        ordered = cells.compactMap { cell in
            cell.map { pollers[ObjectIdentifier($0)] ?? SourcePoller($0, context, queue: queue) }
        }
        pollers = Dictionary(ordered.map { (ObjectIdentifier($0.cell), $0) }) { $1 }
        if !isTicking { tick() }
    }

    private func tick() {
        isTicking = !ordered.isEmpty
        guard isTicking else { return }
        for poller in ordered { poller.pollIfRead() }
        let interval = min(context.number(.martletRemoteSourcePollMs), Self.maxTickMs)
        context.scheduler.after(ms: interval) { [self] in tick() }
    }
}
