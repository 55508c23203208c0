import BrokerCore
import BrokerMetrics
import KafkaWire
import NIOConcurrencyHelpers
import PosixFiles

/// Runs `GroupLags` for scrapes and for the maintenance thread, and sends its queries through an
/// event loop.
final class LagMonitor: @unchecked Sendable {
    // Sendable: `lags` is guarded by `lagLock`, and all other state by `lock`.

    /// Runs an event on an event loop.
    typealias Submit = (@escaping @Sendable (BrokerLoop, ClockReading) -> Void) -> Void

    /// How long partitions are sampled after the last scrape, in ns.
    private static let watchNs: Int64 = 900_000_000_000
    /// How long a scrape waits for other brokers before it uses their previous responses, in ns.
    private static let queryTimeoutNs: Int64 = 250_000_000

    /// Held for a whole computation, which may read the disk. No event loop takes it.
    private let lagLock = NIOLock()
    private let lags = GroupLags()
    /// Held only briefly, and taken after `lagLock`.
    private let lock = NIOLock()
    /// The responses that `lags` has not received yet.
    private var responses: [(ends: [TopicPartition: Int64], at: ClockReading)] = []
    /// The time of the last scrape (monotonic ns).
    private var lastScrape: Int64?
    private let clock = Clock()

    /// Whether the last scrape was recent enough to keep sampling.
    var isWatched: Bool {
        lock.withLock { lastScrape.map { clock.monotonicNs - $0 < Self.watchNs } ?? false }
    }

    /// Returns the lags of the groups that this node coordinates. Blocks while the share
    /// coordinators and the leaders of remote partitions respond.
    func scrape(_ view: BrokerView, _ detail: MetricsDetail, _ submit: Submit) -> [GroupLag] {
        Self.wait(for: view.shareGroupIDs()) { group, done in
            submit { $0.sampleShareGroup(group, now: $1, then: done) }
        }
        let groups = view.groupMetrics()
        let queries = withLags { now in
            let wasSampling = isWatched
            lock.withLock { lastScrape = now.monotonicNs }
            return lags.watch(groups, in: view, wasSampling: wasSampling, now: now)
        }
        Self.wait(for: queries) { send($0, submit, then: $1) }
        return withLags { lags.lags(of: groups, in: view, detail, now: $0) }
    }

    /// Samples the end offsets of the watched partitions. Returns whether to do so again even if no
    /// local log changes.
    func sample(_ view: BrokerView, _ submit: Submit) -> Bool {
        let (queries, hasMore) = withLags { lags.sample(view, now: $0) }
        for query in queries { send(query, submit) {} }
        return hasMore
    }

    /// Returns when an offset first became readable by consumers, or `nil` if that was not tracked.
    /// Blocks during a scrape.
    func readableSince(_ offset: Int64, in partition: TopicPartition) -> Int64? {
        withLags { _ in lags.readableSince(offset, in: partition) }
    }

    private func withLags<Result>(_ body: (ClockReading) -> Result) -> Result {
        lagLock.withLock {
            for (ends, time) in lock.withLock({ exchange(&responses, with: []) }) {
                lags.note(remote: ends, now: time)
            }
            return body(clock.now)
        }
    }

    private func send(
        _ query: EndOffsetQuery, _ submit: Submit, then: @escaping @Sendable () -> Void
    ) {
        submit { [self] loop, now in
            loop.requestEndOffsets(of: query.partitions, from: query.broker, now: now) {
                [self] ends, now in
                lock.withLock { responses.append((ends, now)) }
                then()
            }
        }
    }

    /// Starts work for each item, and blocks until each has called its callback, or for
    /// `queryTimeoutNs`.
    private static func wait<Item>(
        for items: [Item], start: (Item, _ done: @escaping @Sendable () -> Void) -> Void
    ) {
        let condition = TimedCondition()
        let pending = NIOLockedValueBox(items.count)
        for item in items {
            start(item) {
                condition.withLock { pending.withLockedValue { $0 -= 1 } }
                if pending.withLockedValue({ $0 }) == 0 { condition.signal() }
            }
        }
        let deadline = Clock().monotonicNs + queryTimeoutNs
        condition.withLock {
            while pending.withLockedValue({ $0 }) > 0, Clock().monotonicNs < deadline {
                condition.wait(until: deadline)
            }
        }
    }
}
