import ClusterController
import KafkaReplication
import KafkaWire
import PartitionCells

/// Checks the followers' lag (`replica.lag.time.max.ms`) for one event loop's share of the
/// partitions that this node leads (ADR 48).
///
/// Each partition is checked only when a follower may have become late. One whose followers have
/// the whole log has no timer until its next append.
struct LagChecks {
    /// Checks run at multiples of this many ms, so that they share wakeups and their proposals
    /// share requests. A late follower is detected at most this much later.
    static let intervalMs: Int64 = 1000

    /// The checks of each plan of led partitions.
    private var checks: [FetcherID: [ReplicaKey: LagCheck]] = [:]

    /// Starts and stops checks to match a changed plan.
    mutating func adopt(_ plan: FetcherPlan, as id: FetcherID, on loop: BrokerLoop) {
        var known = checks.removeValue(forKey: id) ?? [:]
        for (key, check) in known where plan.partitions[key]?.cell !== check.cell {
            check.stop(on: loop)
            known[key] = nil
        }
        let added = plan.partitions.filter { known[$0.key] == nil }.map(\.value.cell)
        for cell in added.sorted(by: { $0.topicPartition < $1.topicPartition }) {
            known[ReplicaKey(cell)] = LagCheck(cell, on: loop)
        }
        if !known.isEmpty { checks[id] = known }
    }
}

/// The lag check of one partition. It waits for its due time, for a wake from the replica, or both.
private final class LagCheck: Resumable {
    let cell: PartitionCell
    /// The ticket of the current wait. Each wait has its own, so that an earlier deadline or wake
    /// is ignored.
    private var ticket: WaitTicket
    /// When the next check is due (monotonic ms).
    private var dueMs = Int64.max
    private var silence = FollowerSilence()

    init(_ cell: PartitionCell, on loop: BrokerLoop) {
        self.cell = cell
        ticket = loop.delayed.newTicket()
        loop.delayed.resume(self, whenWoken: ticket)
        // A new view has no clock reading, but a wake does.
        loop.emit(.wake([ticket]))
    }

    func stop(on loop: BrokerLoop) {
        loop.delayed.removeOperation(ticket)
        cell.locked { $0.cancelAwaitData(ticket: ticket) }
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        ticket = loop.delayed.newTicket()
        let nowMs = now.monotonicMs
        guard let next = dueMs <= nowMs ? check(now: nowMs, on: loop) : nowMs else {
            dueMs = .max
            return loop.delayed.resume(self, whenWoken: ticket)
        }
        dueMs = (max(next, nowMs) / LagChecks.intervalMs + 1).saturatingProduct(
            LagChecks.intervalMs)
        loop.delayed.resume(self, whenWoken: ticket, orAt: dueMs.saturatingProduct(1_000_000))
    }

    /// Returns the time after which the next check is needed, or `nil` if only a wake requires one.
    private func check(now: Int64, on loop: BrokerLoop) -> Int64? {
        let view = loop.view
        let maxLagMs = view.settings.replication.maxLagMs
        let replica = cell.enter()
        defer { cell.leave() }
        let key = ReplicaKey(cell)
        let mayHandOver = silence.check(replica, key, on: loop, now: now)
        let progress = replica.checkFollowers(
            now: now, maxLagMs: maxLagMs, durability: view.settings.durability,
            mayShrink: !mayHandOver,
            isEligible: {
                view.isEligible($0) && view.partition(key)?.isWithdrawn($0.rawValue) != true
            })
        if !progress.wakes.isEmpty { loop.emit(.wake(progress.wakes)) }
        if let proposal = progress.proposal { loop.emit(.isr([proposal])) }
        let next = replica.awaitLagCheck(ticket: ticket, now: now, maxLagMs: maxLagMs)
        guard silence.isMeasuring else { return next }
        return min(next ?? .max, now + FollowerSilence.stepMs - LagChecks.intervalMs)
    }
}
