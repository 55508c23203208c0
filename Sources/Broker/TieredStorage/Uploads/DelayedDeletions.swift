import BrokerMetrics
import DequeModule
import KafkaConfig
import KafkaWire
import RemoteLog

/// Deletes objects that no catalog can name again, after reads in flight have had time to finish.
///
/// The queue is not stored. After a crash, the next leader's sweep finds the objects.
final class DelayedDeletions {
    /// The segments of one partition that are waiting to be deleted.
    final class Lag {
        let topic: String
        fileprivate(set) var segments = 0
        fileprivate(set) var bytes = 0

        init(topic: String) { self.topic = topic }
    }

    /// The confirmed catalog that makes objects obsolete.
    struct Evidence {
        let loader: CatalogLoader
        let version: CatalogVersion
    }

    private struct Item {
        let keys: [String]
        /// The partition and the size, if the keys are those of a segment that a catalog named.
        var segment: (lag: Lag, size: Int)?
    }

    /// The maximum number of keys in one request.
    private static let maxKeys = 1000
    /// The maximum delay for catalogs, in ms. A reader that misses one lists them again, and each
    /// remaining one lengthens every listing.
    private static let maxCatalogDelayMs: Int64 = 10_000

    private let context: TieringContext
    private let ownership: StoreOwnership
    private var due = Deque<Item>()
    private let listings = StoreQueue(limit: 16)
    /// The keys that are waiting or being deleted.
    private var pending: Set<String> = []
    private var isBusy = false
    private var failures = 0

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
        self.ownership = ownership
    }

    /// `martlet.remote.delete.delay.ms`.
    var delayMs: Int64 { context.number(.martletRemoteDeleteDelayMs) }

    /// Deletes segments that a confirmed catalog has dropped.
    func delete(_ segments: [RemoteSegment], lag: Lag, after evidence: Evidence) {
        lag.segments += segments.count
        lag.bytes += segments.reduce(0) { $0 + $1.size }
        for segment in segments { pending.formUnion(segment.objectKeys) }
        enqueue(
            segments.map { Item(keys: $0.objectKeys, segment: (lag, $0.size)) }, delayMs, evidence)
    }

    /// Deletes other objects. Those of this node's own failed uploads need no evidence.
    func delete(_ keys: [String], after evidence: Evidence? = nil) {
        let new = keys.filter { pending.insert($0).inserted }
        let prefix = BucketLayout.partitionsPrefix
        enqueue(
            new.filter { $0.hasPrefix(prefix) }.map { Item(keys: [$0]) },
            min(delayMs, Self.maxCatalogDelayMs), evidence)
        enqueue(new.filter { !$0.hasPrefix(prefix) }.map { Item(keys: [$0]) }, delayMs, evidence)
    }

    /// The catalog may have been confirmed in a stale copy of the store, so it must still be listed
    /// after the delay. If it is not, a later writer's sweep decides again.
    private func enqueue(
        _ items: [Item], _ delayMs: Int64, _ evidence: Evidence?, failures: Int = 0
    ) {
        guard !items.isEmpty else { return }
        let proceed: StoreClient.Then<Bool> = { [self] result in
            switch result {
            case .success(true):
                due.append(contentsOf: items)
                send()
            case .success(false):
                sometimes(.tierDeletionWithdrawn)
                forget(items)
            case .failure:
                // The periodic check of the store's owner reports an outage.
                count(.deleteErrors, items)
                let delay = context.backoffMs(afterFailures: failures + 1)
                enqueue(items, delay, evidence, failures: failures + 1)
            }
        }
        context.scheduler.after(ms: delayMs) { [self] in
            guard let evidence, !PlantedBug.tierUnconfirmedCatalog.isPlanted else {
                return proceed(.success(true))
            }
            listings.run(proceed) { done in
                evidence.loader.list { done($0.map { $0.reaches(evidence.version) }) }
            }
        }
    }

    private func forget(_ items: [Item]) {
        pending.subtract(items.flatMap(\.keys))
        for case let (lag, size)? in items.map(\.segment) {
            lag.segments -= 1
            lag.bytes -= size
        }
    }

    private func send() {
        guard !isBusy, !due.isEmpty else { return }
        isBusy = true
        guard ownership.generation != nil else {
            return resume(afterMs: context.number(.remoteLogManagerTaskIntervalMs))
        }
        var batch: [Item] = []
        var keys: [String] = []
        while let item = due.first, keys.count + item.keys.count <= Self.maxKeys {
            batch.append(due.removeFirst())
            keys += item.keys
        }
        count(.deleteRequests, batch)
        context.scheduler.client().delete(keys) { [self, batch, keys] result in
            if case .failure(let error) = result { return retry(batch, keys.count, error) }
            forget(batch)
            failures = 0
            isBusy = false
            send()
        }
    }

    private func retry(_ batch: [Item], _ keyCount: Int, _ error: StoreError) {
        failures += 1
        count(.deleteErrors, batch)
        if failures > 1 || error.kind != .unavailable {
            context.host.report(
                .upload(.deletionFailed(count: keyCount, reason: error.description)))
        }
        due.append(contentsOf: batch)
        resume(afterMs: context.backoffMs(afterFailures: failures))
    }

    private func resume(afterMs delay: Int64) {
        context.scheduler.after(ms: delay) { [self] in
            isBusy = false
            send()
        }
    }

    private func count(_ counter: TieringMetrics.Counter, _ batch: [Item]) {
        for case let (lag, _)? in batch.map(\.segment) {
            context.metrics.count(counter, topic: lag.topic)
        }
    }
}
