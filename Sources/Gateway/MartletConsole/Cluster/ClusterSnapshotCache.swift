import MartletClient

/// Caches cluster snapshots for all console requests.
///
/// A snapshot has a layout (brokers, topics, leaders), which costs one Metadata request, and
/// figures (offsets, sizes), which cost several times as much. In a large cluster, requests wait
/// only for the layout, and the figures follow in the background. The slower a query, the longer
/// its result is kept, so that the console never takes more than a tenth of the brokers' time.
actor ClusterSnapshotCache {
    private struct Cached {
        var snapshot: ClusterSnapshot
        let time = ContinuousClock.now
        let took: Duration

        var age: Duration { .now - time }
        var isDue: Bool { age >= max(.seconds(1), took * 10) }
    }

    /// The number of partitions above which requests do not wait for figures.
    static let maxAwaitedPartitions = 5_000
    /// The number of brokers above which requests do not wait for figures.
    private static let maxAwaitedBrokers = 50
    /// The maximum age of a snapshot that is served while a refresh is in progress.
    private static let maxAge = Duration.seconds(60)
    /// The maximum age on a cluster with authentication, where a snapshot reflects the user's ACLs
    /// at the time it started.
    private static let maxAuthorizedAge = Duration.seconds(5)
    /// The range of intervals over which rates are computed.
    private static let rateSpan = Duration.seconds(4)...Duration.seconds(600)

    private let clients: ClusterClients
    private let maxAwaitedPartitions: Int
    private var latest: Cached?
    /// The last snapshot whose figures were queried.
    private var measured: Cached?
    private var running: (task: Task<ClusterSnapshot, any Error>, number: Int)?
    private var measuring: Task<ClusterSnapshot, Never>?
    private var number = 0
    /// Two samples, taken at least `rateSpan` apart, from which records per second are computed.
    private var marks: (older: LogPositions?, newer: LogPositions?)

    init(_ clients: ClusterClients, maxAwaitedPartitions: Int = maxAwaitedPartitions) {
        self.clients = clients
        self.maxAwaitedPartitions = maxAwaitedPartitions
    }

    /// Returns a snapshot that is as recent as the cluster's size allows.
    ///
    /// - Throws: `ClientError` if no broker responds.
    func current() async throws -> ClusterSnapshot {
        guard let latest else { return try await next().value }
        if clients.isSecured, latest.age + latest.took >= Self.maxAuthorizedAge {
            return try await next().value
        }
        guard latest.isDue else { return latest.snapshot }
        let task = next()
        return latest.age < Self.maxAge ? latest.snapshot : try await task.value
    }

    /// Returns a new snapshot with new figures, however long that takes.
    func measuredNow() async throws -> ClusterSnapshot {
        let layout = try await ClusterSnapshot.layout(clients.bulkAdmin)
        return await measureOnce(layout).value
    }

    /// Invalidates the snapshot after a change, so that the next request waits for a new one.
    func forget() {
        latest = nil
        running = nil
    }

    private func next() -> Task<ClusterSnapshot, any Error> {
        if let running { return running.task }
        number += 1
        let mine = number
        let task = Task { try await self.take(mine) }
        running = (task, mine)
        return task
    }

    private func take(_ mine: Int) async throws -> ClusterSnapshot {
        let start = ContinuousClock.now
        defer { if running?.number == mine { running = nil } }
        var snapshot = try await ClusterSnapshot.layout(clients.admin)
        if !isLarge(snapshot) {
            snapshot = await measure(snapshot)
        } else {
            if measured?.isDue ?? true { _ = measureOnce(snapshot) }
            if let measured { snapshot = snapshot.withFigures(of: measured.snapshot) }
        }
        if running?.number == mine { latest = Cached(snapshot: snapshot, took: .now - start) }
        return snapshot
    }

    private func isLarge(_ snapshot: ClusterSnapshot) -> Bool {
        snapshot.partitionCount > maxAwaitedPartitions
            || snapshot.cluster.nodes.count > Self.maxAwaitedBrokers
    }

    /// Starts querying the figures, unless that is in progress.
    private func measureOnce(_ layout: ClusterSnapshot) -> Task<ClusterSnapshot, Never> {
        if let measuring { return measuring }
        let task = Task {
            let snapshot = await measure(layout)
            if let shown = latest?.snapshot, isLarge(shown) {
                latest?.snapshot = shown.withFigures(of: snapshot)
            }
            measuring = nil
            return snapshot
        }
        measuring = task
        return task
    }

    private func measure(_ layout: ClusterSnapshot) async -> ClusterSnapshot {
        let start = ContinuousClock.now
        let known = [marks.newer, marks.older].compactMap(\.self)
        let mark =
            known.first { Self.rateSpan.contains(start - $0.time) }
            ?? known.first { start - $0.time < Self.rateSpan.lowerBound }
        let snapshot = await layout.measured(clients.bulkAdmin, since: mark)
        measured = Cached(snapshot: snapshot, took: .now - start)
        if marks.newer.map({ start - $0.time >= Self.rateSpan.lowerBound }) ?? true {
            marks = (marks.newer, LogPositions(snapshot))
        }
        return snapshot
    }
}
