import MartletClient

/// Caches `TopicMarks`, so that a slow query neither delays a page nor burdens the brokers.
actor TopicMarksCache {
    /// The minimum time for which a result is reused. A slow one is reused for ten times as long as
    /// it took.
    private static let minLifetime = Duration.seconds(2)
    /// How long after the start of a query requests wait for it, unless the cluster is large.
    private static let maxWait = Duration.seconds(1)

    private let admin: Admin
    private var latest = TopicMarks()
    private var expiry = ContinuousClock.now
    /// Ends with the query in progress, or after `maxWait`; nil without a query.
    private var waiting: Task<Void, Never>?

    init(_ admin: Admin) { self.admin = admin }

    /// Returns the latest marks, and starts a query of the snapshot's topics if they have expired.
    func current(_ snapshot: ClusterSnapshot) async -> TopicMarks {
        if waiting == nil, expiry <= .now {
            waiting = Task { try? await Task.sleep(for: Self.maxWait) }
            Task { await query(snapshot) }
        }
        if snapshot.partitionCount <= ClusterSnapshotCache.maxAwaitedPartitions {
            await waiting?.value
        }
        return latest
    }

    private func query(_ snapshot: ClusterSnapshot) async {
        let start = ContinuousClock.now
        latest = await TopicMarks(of: snapshot, admin)
        // A broker that does not respond takes a whole timeout, without doing any work.
        let took = min(.now - start, ClusterClients.timeout / 4)
        expiry = .now + max(Self.minLifetime, took * 10)
        waiting?.cancel()
        waiting = nil
    }
}
