import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// The replica fetchers and lag checks of one event loop.
final class ReplicaFetchers {
    private var fetchers: [FetcherID: ReplicaFetcher] = [:]
    private var lagChecks = LagChecks()
    let contacts = ContactRequests()
    /// The version of the plans that was last applied.
    private var version: UInt64 = 0
    /// The fetchers that wait for a view with their leader's address.
    private var withoutAddress: Set<FetcherID> = []
    /// The partitions that `truncate` has taken from their fetchers.
    private var truncating: Set<ReplicaKey> = []

    /// The lag, in records, of the replica that is furthest behind its leader.
    var maxLag: Int64 { fetchers.values.map(\.lag).max() ?? 0 }

    /// The leaders whose last fetch failed, with the reason.
    var failures: [Int32: String] {
        let failed = fetchers.compactMap { id, fetcher in
            fetcher.lastFailure.map { (id.leader.rawValue, $0) }
        }
        return Dictionary(failed, uniquingKeysWith: min)
    }

    /// Returns whether `fetcher` has been neither removed nor replaced.
    func isCurrent(_ fetcher: ReplicaFetcher) -> Bool { fetchers[fetcher.id] === fetcher }

    /// Calls the fetcher's `viewChanged` at the next view.
    func awaitAddress(for fetcher: ReplicaFetcher) { withoutAddress.insert(fetcher.id) }

    /// Starts, updates and removes fetchers and lag checks according to the loop's view. Visits
    /// only those whose plan has changed.
    func reconcile(on loop: BrokerLoop) {
        let waiting = withoutAddress.sorted()
        withoutAddress = []
        let plans = loop.view.fetchers
        if plans.lastVersion != version {
            let changed = plans.plans.filter { id, plan in
                plan.version > version && owner(of: id, among: loop.limits.loopCount) == loop.index
            }
            let applied = exchange(&version, with: plans.lastVersion)
            for (id, plan) in changed.sorted(by: { $0.key < $1.key }) {
                adopt(plan, as: id, changed: plan.changedKeys(since: applied), on: loop)
            }
        }
        for id in waiting { fetchers[id]?.viewChanged(on: loop) }
    }

    /// Sets aside a follower's records from `offset`, although its leader has reported no
    /// divergence. Does nothing unless the fetcher has the partition.
    func truncate(_ key: ReplicaKey, of id: FetcherID, to offset: Offset, on loop: BrokerLoop) {
        guard let plan = loop.view.fetchers.plans[id], let followed = plan.partitions[key],
            truncating.insert(key).inserted
        else { return }
        adopt(plan, as: id, on: loop)
        let truncation = FollowerTruncation(
            cell: followed.cell, leader: id.leader, epoch: followed.epoch,
            target: .init(kind: .end, offset: offset), view: loop.view)
        loop.inBackground({ $0 = truncation.run() }) { [self, unowned loop] _, _ in
            truncating.remove(key)
            guard let id = loop.view.fetchers.fetcher(of: key),
                let plan = loop.view.fetchers.plans[id],
                owner(of: id, among: loop.limits.loopCount) == loop.index
            else { return }
            adopt(plan, as: id, on: loop)
        }
    }

    /// - Parameter changed: the only partitions that may differ from the last plan, if known.
    private func adopt(
        _ plan: FetcherPlan, as id: FetcherID, changed: [ReplicaKey]? = nil, on loop: BrokerLoop
    ) {
        if id.isLed {
            lagChecks.adopt(plan, as: id, on: loop)
        } else if plan.partitions.isEmpty {
            fetchers.removeValue(forKey: id)?.stop(on: loop)
        } else {
            let fetcher = fetchers[id] ?? ReplicaFetcher(id)
            fetchers[id] = fetcher
            fetcher.adopt(plan.omitting(truncating), changed: changed, on: loop)
        }
    }

    /// Returns the index of the loop that runs a fetcher.
    func owner(of id: FetcherID, among loopCount: Int32) -> Int32 {
        let sum = UInt32(bitPattern: id.leader.rawValue) &+ UInt32(bitPattern: id.number)
        return Int32(sum % UInt32(max(1, loopCount)))
    }
}
