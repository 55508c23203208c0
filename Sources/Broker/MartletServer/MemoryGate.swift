import BrokerCore
import BrokerMetrics
import NIOConcurrencyHelpers
import Synchronization

/// The process-wide memory budget. Connections of all event loops report the memory they hold, and
/// the budget directs their loops to pause or resume reading.
final class MemoryGate: @unchecked Sendable {
    // Sendable: `short` is atomic, and all other state is guarded by `lock`.
    private let lock = NIOLock()
    private var budget: MemoryBudget
    private var owners: [ConnectionID: LoopShell] = [:]
    private let clock = Clock()
    private let short = Atomic(false)
    private let maintenance: MaintenanceThread
    private let log: EventLog

    /// Whether connections have used up the node's memory budget. The value may be slightly stale.
    var isShort: Bool { short.load(ordering: .relaxed) }

    /// - Parameter maintenance: calls `check` while the budget is exhausted.
    init(limit: Int, maintenance: MaintenanceThread, log: EventLog) {
        self.log = log
        budget = MemoryBudget(limit: limit)
        self.maintenance = maintenance
    }

    /// Records the bytes that a connection of `loop` currently holds.
    func holds(
        _ connection: ConnectionID, _ bytes: Int, receiving frame: MemoryBudget.Frame?,
        on loop: LoopShell
    ) {
        let (orders, reachedLimit) = lock.withLock {
            let wasShort = budget.isShort
            owners[connection] = bytes > 0 ? loop : nil
            let orders = budget.holds(
                connection, bytes, receiving: frame, now: clock.now.monotonicNs)
            short.store(budget.isShort, ordering: .relaxed)
            return (addressed(orders), budget.isShort && !wasShort ? budget.limit : nil)
        }
        if let reachedLimit {
            let effect = "connections wait for memory before their next large request"
            log.report(
                .limit(.reached(key: "martlet.memory.max", value: reachedLimit, effect: effect)))
        }
        deliver(orders)
        if isShort { maintenance.request(.stalls) }
    }

    /// Closes stalled connections that hold memory while the budget is exhausted. Must be called
    /// periodically.
    func check() {
        let (before, orders, waiting) = lock.withLock {
            let before = budget.blockedCount
            let orders = budget.check(now: clock.now.monotonicNs)
            return (before, addressed(orders), budget.blockedCount)
        }
        deliver(orders)
        if before == 0, waiting > 0 { log.report(.network(.slowSenders(waiting: waiting))) }
    }

    /// Returns gauges of the memory used by all connections and still available to them.
    func metrics() -> [MetricFamily] {
        let (used, limit) = lock.withLock { (budget.total, budget.limit) }
        return [
            MetricFamily(
                MetricName("network", "SocketServer", "MemoryPoolUsed"), .gauge,
                "Bytes of requests and responses that connections currently hold.", used),
            MetricFamily(
                MetricName("network", "SocketServer", "MemoryPoolAvailable"), .gauge,
                "Bytes still available for requests and responses (martlet.memory.max).",
                max(0, limit - used)),
            MetricFamily(
                MetricName("martlet_memory_blocked_connections"), .gauge,
                "Number of connections that wait for memory behind a slow sender.",
                lock.withLock { budget.blockedCount }),
        ]
    }

    private typealias Addressed = [(loop: LoopShell, order: MemoryBudget.Order)]

    private func addressed(_ orders: [MemoryBudget.Order]) -> Addressed {
        orders.compactMap { order in
            switch order {
            case .pause(let id), .resume(let id), .close(let id):
                owners[id].map { ($0, order) }
            }
        }
    }

    private func deliver(_ orders: Addressed) {
        for (loop, order) in orders { loop.applyBudgetOrder(order) }
    }
}
