import BrokerCore
import BrokerMetrics
import ClusterPeers
import KafkaWire
import NIOConcurrencyHelpers
import PosixFiles

/// Aggregates the metrics of a node's threads. They report only when a scrape requests it, so
/// metrics wake no thread of a node that is not monitored.
final class MetricsAggregator: @unchecked Sendable {
    // Sendable: all mutable state is guarded by `lock`.

    /// A part of the node that reports metrics from its own thread.
    enum Source: Hashable {
        case loop(Int32)
        case controller
        /// The controller's connections to other nodes.
        case quorumConnections
    }

    private let lock = TimedCondition()
    /// When each outstanding report was requested (monotonic ms).
    private var requested: [Source: Int64] = [:]
    private var loops: [Int32: LoopReport] = [:]
    /// The controller thread's reports from the start and the end of the window for its rates.
    private var controllers: [ControllerReport] = []
    private var quorumTraffic = QuorumTraffic()
    private var cleaners: [Int: CleanerReport] = [:]
    /// The accumulated metrics of the log cleaners that were replaced when their number changed.
    private var retiredCleanerTotals = CleanerReport()
    private var clients = ClientMetricsStore()
    private let clock = Clock()

    /// How long a scrape waits for a busy thread before it uses its previous report, in ms.
    static let reportTimeoutMs: Int64 = 500

    /// How long the controller's thread may take to report before it counts as stuck, in ms.
    private static let stuckMs: Int64 = 10_000

    // MARK: Input

    /// Calls `request` for each source that has no outstanding report, and blocks until all have
    /// reported or timed out. A stuck thread therefore delays only one scrape.
    func refresh(_ sources: [Source], request: (Source) -> Void) {
        lock.lock()
        let idle = sources.filter { requested[$0] == nil }
        for source in idle { requested[source] = clock.monotonicMs }
        lock.unlock()
        for source in idle { request(source) }
        lock.lock()
        while let newest = sources.compactMap({ requested[$0] }).max() {
            let deadline = newest + Self.reportTimeoutMs
            guard clock.monotonicMs < deadline else { break }
            lock.wait(until: deadline * 1_000_000)
        }
        lock.unlock()
    }

    /// Stores an event loop's report.
    func take(_ report: LoopReport) {
        store(from: .loop(report.index)) { loops[report.index] = report }
    }

    /// Stores the reports of the controller's thread, oldest first.
    func take(_ reports: [ControllerReport]) { store(from: .controller) { controllers = reports } }

    /// Stores the traffic counters of the controller's connections to other nodes.
    func take(_ traffic: QuorumTraffic) {
        store(from: .quorumConnections) { quorumTraffic = traffic }
    }

    private func store(from source: Source, _ change: () -> Void) {
        lock.withLock {
            change()
            requested[source] = nil
        }
        lock.broadcast()
    }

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

    // MARK: Output

    /// Whether the node is the active controller or in contact with it, as of the last report. It
    /// is `false` if the controller's thread has stopped reporting.
    var hasController: Bool {
        lock.withLock {
            let waitedMs = requested[.controller].map { clock.monotonicMs - $0 } ?? 0
            return controllers.last?.hasController == true && waitedMs < Self.stuckMs
        }
    }

    /// Returns the metrics of the node's threads, partitions and groups.
    func metrics(
        _ view: BrokerView, _ groups: [GroupLag], _ scheme: NamingScheme, _ detail: MetricsDetail,
        listeners: [String]
    ) -> [MetricFamily] {
        let now = clock.now
        let (reports, controllers, quorumTraffic, cleaner) = lock.withLock {
            (
                loops.sorted { $0.key < $1.key }.map(\.value), self.controllers,
                self.quorumTraffic, retiredCleanerTotals.joined(with: cleaners.values)
            )
        }
        var metrics = NodeMetrics(
            view: view, loops: reports, controllers: controllers, quorumTraffic: quorumTraffic,
            cleaner: cleaner, groups: groups, scheme: scheme, now: now)
        metrics.listeners = listeners
        metrics.detail = detail
        let waitedMs = lock.withLock { requested[.controller].map { clock.monotonicMs - $0 } ?? 0 }
        let blocked = MetricFamily(
            MetricName("martlet_controller_thread_blocked_seconds"), .gauge,
            "Seconds for which the controller thread has not responded to a request for its "
                + "metrics, as when the disk of the metadata log hangs.", Int(waitedMs / 1000))
        return metrics.families() + [blocked]
    }
}
