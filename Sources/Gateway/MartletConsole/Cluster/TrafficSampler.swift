import BlockingAdmin
import ConsoleCore
import Foundation
import KafkaText
import Logging
import MartletClient

/// Samples throughput and lag in the background, with one user's clients.
///
/// The pause between samples grows with the cluster, so that an idle cluster stays nearly idle. It
/// is shorter while a chart is open.
actor TrafficSampler {
    private typealias Commits = UTF8Dictionary<GroupProgress>
    private typealias Sample = (time: Int64, logs: LogPositions, commits: Commits?)

    /// The cost of querying one group or one broker, in partitions.
    private static let queryCost = 50

    private let clients: ClusterClients
    private let snapshots: ClusterSnapshotCache
    private let isAuthenticated: @Sendable () async -> Bool
    private let log: Logger
    private(set) var history = TrafficHistory()
    private var previous: Sample?
    private var work: Task<Void, Never>?
    private var sleep: Task<Void, any Error>?
    private var lastViewed: ContinuousClock.Instant?
    private var isStopped = false
    /// The partitions that the last sample covered, with `queryCost` for each group and broker.
    private var size = 0

    init(
        _ clients: ClusterClients, _ snapshots: ClusterSnapshotCache,
        isAuthenticated: @escaping @Sendable () async -> Bool, log: Logger
    ) {
        self.clients = clients
        self.snapshots = snapshots
        self.isAuthenticated = isAuthenticated
        self.log = log
    }

    /// Returns the pause between two samples of a cluster of this size.
    static func pause(size: Int, isViewed: Bool) -> Duration {
        isViewed
            ? max(.seconds(5), .microseconds(300) * size)
            : max(.seconds(30), .milliseconds(3) * size)
    }

    /// The current pause between two samples.
    var pause: Duration { Self.pause(size: size, isViewed: isViewed) }

    private var isViewed: Bool { lastViewed.map { .now - $0 < .seconds(30) } ?? false }

    /// Starts sampling, unless it is in progress.
    ///
    /// - Parameter untilUnused: whether to stop, and drop the history, after an hour in which no
    ///   chart was viewed. Otherwise each user who ever opened the console would be sampled.
    func start(untilUnused: Bool) {
        guard work == nil, !isStopped else { return }
        work = Task {
            while !isStopped, await isAuthenticated() {
                await sample()
                await rest()
                if untilUnused, lastViewed.map({ .now - $0 > .seconds(3600) }) ?? true { break }
            }
            history = TrafficHistory()
            previous = nil
            work = nil
        }
    }

    /// Notes that a chart is open, which shortens the current pause.
    func view() {
        let wasViewed = isViewed
        lastViewed = .now
        if !wasViewed { sleep?.cancel() }
        start(untilUnused: true)
    }

    /// Stops for good. A sample in progress ends when the clients are closed.
    func stop() {
        isStopped = true
        sleep?.cancel()
    }

    private func rest() async {
        let start = ContinuousClock.now
        while !isStopped, .now < start + pause {
            let end = start + pause
            let task = Task { try await Task.sleep(until: end) }
            sleep = task
            // Cancellation only means that the pause has to be computed again.
            _ = await task.result
        }
    }

    /// Takes a sample, and adds the interval since the previous one to the history.
    func sample() async {
        // Read commits before log end offsets, so that no group appears to be past the end.
        let commits = await self.commits()
        let snapshot: ClusterSnapshot?
        do { snapshot = try await snapshots.measuredNow() } catch {
            log.debug("The console cannot sample the cluster: \(error)")
            snapshot = nil
        }
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        var interval = TrafficHistory.Interval(from: previous?.time ?? now, to: now)
        if let snapshot, let previous {
            for topic in snapshot.topics { Self.addWrites(topic, previous.logs, to: &interval) }
            Self.addReads(commits, previous.commits, snapshot, to: &interval)
        } else {
            interval.knows = (false, false, false)
        }
        if previous != nil || snapshot == nil { history.append(interval) }
        previous = snapshot.map { (now, LogPositions($0), commits) }
        guard let snapshot else { return }
        let queries = snapshot.cluster.nodes.count + (commits?.count ?? 0)
        size = snapshot.partitionCount + Self.queryCost * queries
    }

    /// Returns the committed offsets of all groups, or nil if some are unknown.
    private func commits() async -> Commits? {
        let admin = clients.bulkAdmin
        do {
            return try await admin.progress(ofAll: admin.listGroups())
        } catch {
            log.debug("The console cannot sample the groups: \(error)")
            return nil
        }
    }

    private static func addWrites(
        _ topic: ClusterSnapshot.Topic, _ logs: LogPositions,
        to interval: inout TrafficHistory.Interval
    ) {
        if topic.problem != nil { interval.knows.records = false }
        if topic.bytes == nil, topic.records != nil { interval.knows.bytes = false }
        // A topic that is new, or newly visible, counts from the next interval on.
        guard let earlier = logs.partitions(of: topic) else { return }
        var sum = (records: Int64(0), bytes: Int64(0))
        for (part, before) in zip(topic.partitions, earlier) {
            guard let before, let end = part.end, end > before.end else { continue }
            sum.records += end - before.end
            guard let bytes = part.bytes, let records = part.records else { continue }
            let growth = bytes - (before.bytes ?? bytes)
            // After retention or compaction, estimate from the mean size of the records.
            let isExact = growth > 0 && part.start == before.start
            sum.bytes += isExact ? growth : bytes / max(1, records) * min(records, end - before.end)
        }
        if sum.records > 0 { interval.written[topic.name] = sum }
    }

    private static func addReads(
        _ commits: Commits?, _ earlier: Commits?, _ snapshot: ClusterSnapshot,
        to interval: inout TrafficHistory.Interval
    ) {
        guard let commits, let earlier else {
            interval.knows.groups = false
            return
        }
        for (group, progress) in commits {
            let before = earlier[group]?.offsets ?? [:]
            for (id, committed) in progress.offsets {
                guard let part = snapshot.partition(id), let end = part.end else { continue }
                let row = GroupLag.Row(
                    id: id, committed: committed, start: part.start, end: end, member: nil,
                    shareLag: progress.shareLags[id])
                let records = max(0, min(committed, end) - max(0, before[id] ?? committed))
                guard let lag = row.lag, records > 0 || lag > 0 else { continue }
                let key = TrafficHistory.Subscription(group: group, topic: id.topic)
                let sum = interval.read[key] ?? (0, 0)
                interval.read[key] = (sum.records + records, sum.lag + lag)
            }
        }
    }
}
