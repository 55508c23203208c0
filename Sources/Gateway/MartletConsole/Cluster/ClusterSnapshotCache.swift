import MartletClient

/// Caches cluster snapshots for all console requests.
///
/// Only one snapshot is taken at a time. A larger cluster's snapshot is cached for longer, so that
/// snapshots never take more than a tenth of the brokers' time.
actor ClusterSnapshotCache {
    private static let minAge = Duration.seconds(1)
    /// The maximum age of a snapshot that is served while a refresh is in progress.
    private static let maxAge = Duration.seconds(60)
    /// The maximum age on a cluster with authentication, where a snapshot reflects the user's ACLs
    /// at the time it started.
    private static let maxAuthorizedAge = Duration.seconds(5)
    /// The minimum interval over which rates are computed.
    private static let rateSpan = Duration.seconds(4)

    private let admin: Admin
    private let isSecured: Bool
    private var latest: (snapshot: ClusterSnapshot, time: ContinuousClock.Instant, took: Duration)?
    private var running: (task: Task<ClusterSnapshot, any Error>, number: Int)?
    private var number = 0
    /// Two samples of the partitions' end offsets, taken at least `rateSpan` apart, from which
    /// records per second are computed.
    private var marks: (older: EndOffsetsSample?, newer: EndOffsetsSample?)

    /// - Parameter isSecured: whether the clients authenticate, so that ACLs may hide topics.
    init(_ admin: Admin, isSecured: Bool) {
        self.admin = admin
        self.isSecured = isSecured
    }

    /// Returns a snapshot that is as recent as the cluster's size allows.
    ///
    /// - Throws: `ClientError` if no broker responds.
    func current() async throws -> ClusterSnapshot {
        guard let latest else { return try await next().value }
        let age = ContinuousClock.now - latest.time
        if isSecured, age + latest.took >= Self.maxAuthorizedAge { return try await next().value }
        if age < max(Self.minAge, latest.took * 10) { return latest.snapshot }
        let task = next()
        return age < Self.maxAge ? latest.snapshot : try await task.value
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
        let mark = [marks.older, marks.newer].compactMap(\.self)
            .first { start - $0.time < Self.maxAge }
        let (snapshot, ends) = try await ClusterSnapshot.take(admin, since: mark)
        if running?.number == mine { latest = (snapshot, .now, .now - start) }
        guard let newer = marks.newer else {
            marks.newer = ends
            return snapshot
        }
        if ends.time - newer.time >= Self.rateSpan { marks = (newer, ends) }
        return snapshot
    }
}
