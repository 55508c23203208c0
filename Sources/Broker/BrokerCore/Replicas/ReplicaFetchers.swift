import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// The replica fetchers of one event loop.
final class ReplicaFetchers {
    private var fetchers: [FetcherID: ReplicaFetcher] = [:]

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

    /// Starts, updates and removes fetchers according to the loop's view.
    func reconcile(on loop: BrokerLoop) {
        for (id, plan) in loop.view.fetchers.plans.sorted(by: { $0.key < $1.key })
        where owner(of: id, among: loop.limits.loopCount) == loop.index {
            if let fetcher = fetchers[id] {
                guard fetcher.version != plan.version else {
                    fetcher.viewChanged(on: loop)
                    continue
                }
                fetcher.adopt(plan, on: loop)
            } else if !plan.partitions.isEmpty {
                let fetcher = ReplicaFetcher(id)
                fetchers[id] = fetcher
                fetcher.adopt(plan, on: loop)
            }
            if plan.partitions.isEmpty { fetchers[id] = nil }
        }
    }

    /// Returns the index of the loop that runs a fetcher.
    private func owner(of id: FetcherID, among loopCount: Int32) -> Int32 {
        let sum = UInt32(bitPattern: id.leader.rawValue) &+ UInt32(bitPattern: id.number)
        return Int32(sum % UInt32(max(1, loopCount)))
    }
}
