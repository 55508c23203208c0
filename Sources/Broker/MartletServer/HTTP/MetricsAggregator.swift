import BrokerCore
import BrokerMetrics
import Glibc
import KafkaWire
import NIOConcurrencyHelpers

/// Aggregates the latest metrics of a node's threads. Each thread reports once a second, so a
/// scrape never waits for any of them.
final class MetricsAggregator: @unchecked Sendable {
    // Sendable: `lags` is guarded by `lagLock`, and all other state by `lock`.
    private let lock = NIOLock()
    private var loops: [Int32: (report: LoopReport, idle: IdleTime)] = [:]
    /// The most recent metrics reports of the controller's thread, from which rates are computed.
    private var controllers: [ControllerReport] = []
    private static let controllerLimit = 30
    private var quorumTraffic = QuorumTraffic()
    private var cleaners: [Int: CleanerReport] = [:]
    /// The accumulated metrics of the log cleaners that were replaced when their number changed.
    private var retiredCleanerTotals = CleanerReport()
    private var clients = ClientMetricsStore()
    /// When metrics were last requested (monotonic ns). Consumer lag is tracked for `watchNs`
    /// afterwards.
    private var lastRequested: Int64?
    private let lagLock = NIOLock()
    private let lags = GroupLags()
    private let clock = Clock()

    /// How long consumer lag is tracked after the last metrics request, in ns.
    private static let watchNs: Int64 = 900_000_000_000

    /// The age at which a report of the controller's thread no longer counts, in ms.
    private static let staleReportMs: Int64 = 10_000

    // MARK: Input

    /// Stores an event loop's report. Must be called on that loop's thread.
    func take(_ report: LoopReport) {
        let now = clock.now.monotonicNs
        let busy = Clock.threadTime
        lock.withLock {
            var idle = loops[report.index]?.idle ?? IdleTime()
            idle.note(busy: busy, now: now)
            var report = report
            report.idleRatio = idle.ratio
            loops[report.index] = (report, idle)
        }
    }

    /// Stores a report of the controller's thread.
    func take(_ report: ControllerReport) {
        lock.withLock {
            controllers.append(report)
            if controllers.count > Self.controllerLimit { controllers.removeFirst() }
        }
    }

    /// Stores the traffic counters of the controller's connections to other nodes.
    func take(_ traffic: QuorumTraffic) { lock.withLock { quorumTraffic = traffic } }

    /// Stores a cleaner's report after a round.
    func take(_ report: CleanerReport, of cleaner: Int) {
        lock.withLock { cleaners[cleaner] = report }
    }

    /// Adds the current log cleaners' metrics to the totals and clears them, because the cleaners
    /// are being replaced after a change of `log.cleaner.threads`.
    func cleanersChanged() {
        lock.withLock {
            retiredCleanerTotals = retiredCleanerTotals.past(cleaners.values)
            cleaners = [:]
        }
    }

    // MARK: Clients

    /// Stores the metrics that a client has pushed.
    func take(_ push: ClientPush) {
        let now = clock.monotonicMs
        lock.withLock {
            clients.take(push.metrics, of: push.client, now: now, keptMs: push.keptMs)
        }
    }

    /// Returns the metrics that clients have pushed.
    func clientMetrics() -> [MetricFamily] {
        let now = clock.monotonicMs
        return lock.withLock { clients }.families(now: now)
    }

    // MARK: Groups

    /// Whether metrics were requested recently enough to keep tracking consumer lag.
    var isWatched: Bool {
        lock.withLock { lastRequested.map { clock.now.monotonicNs - $0 < Self.watchNs } ?? false }
    }

    /// Samples the end offsets of the partitions that groups consume, for the consumer lag metrics.
    /// Returns the queries to send to other brokers for the partitions that they lead.
    func sampleGroupLag(_ view: BrokerView) -> [GroupLags.Question] {
        lagLock.withLock { lags.look(view, now: clock.now) }
    }

    /// Records the partition end offsets that another broker returned, for the consumer lag
    /// metrics.
    func take(_ ends: [TopicPartition: Int64], now: ClockReading) {
        lagLock.withLock {
            for (partition, end) in ends { lags.note(partition, end: end, now: now) }
        }
    }

    /// Returns when an offset first became readable by consumers, or `nil` if that was not tracked.
    func readableSince(_ offset: Int64, in partition: TopicPartition) -> Int64? {
        lagLock.withLock { lags.readableSince(offset, in: partition) }
    }

    // MARK: Output

    /// Whether the node is the active controller or in contact with it, as of at most a second ago.
    /// It is `false` if the controller's thread has stopped reporting.
    var hasController: Bool {
        guard let report = lock.withLock({ controllers.last }) else { return false }
        return report.hasController && clock.monotonicMs - report.createdMs < Self.staleReportMs
    }

    /// Returns the metrics of the node's threads, partitions and groups.
    func metrics(_ view: BrokerView, _ scheme: NamingScheme, listeners: [String]) -> [MetricFamily]
    {
        let now = clock.now
        let (reports, controllers, quorumTraffic, cleaner) = lock.withLock {
            lastRequested = now.monotonicNs
            return (
                loops.sorted { $0.key < $1.key }.map(\.value.report), self.controllers,
                self.quorumTraffic, retiredCleanerTotals.joined(with: cleaners.values)
            )
        }
        let groups = lagLock.withLock { lags.lags(view, now: now) }
        var metrics = NodeMetrics(
            view: view, loops: reports, controllers: controllers, quorumTraffic: quorumTraffic,
            cleaner: cleaner, groups: groups, scheme: scheme, now: now)
        metrics.listeners = listeners
        return metrics.families()
    }
}

/// The fraction of the last few seconds during which a thread was idle.
private struct IdleTime {
    private var readings: [(busy: Int64, now: Int64)] = []
    private static let limit = 16

    /// - Parameters:
    ///   - busy: the thread's CPU time, in ns.
    ///   - now: the monotonic time, in ns.
    mutating func note(busy: Int64, now: Int64) {
        readings.append((busy, now))
        if readings.count > Self.limit { readings.removeFirst() }
    }

    var ratio: Double {
        guard let first = readings.first, let last = readings.last, last.now > first.now else {
            return 1
        }
        return min(1, max(0, 1 - Double(last.busy - first.busy) / Double(last.now - first.now)))
    }
}
