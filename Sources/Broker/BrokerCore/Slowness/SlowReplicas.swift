import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import PartitionCells

/// Gives a reason to withdraw to each of this broker's replicas that stays far slower than its
/// peers, until it has stopped being so for a hold period (ADR 72). It runs on the first event
/// loop, and visits the replicas only while something is slow. All times are monotonic ms.
final class SlowReplicas {
    /// The first hold period, which each relapse doubles, and the longest.
    static let minHoldMs: Int64 = 10_000
    private static let maxHoldMs: Int64 = 320_000
    /// A withdrawal that follows a return within this time is a relapse.
    private static let relapseMs: Int64 = 600_000
    /// The multiple of the limit that applies while the broker copies a backlog, which is slow on
    /// healthy machines too.
    private static let backlogFactor: Int64 = 5
    /// The rate to which comparisons are limited, so that many replicas do not occupy the loop.
    private static let replicasPerMs = 25
    /// A comparison takes longer while the CPU is short. The next one waits for this multiple of
    /// its duration, up to the maximum, so that comparisons do not prolong the shortage (ADR 97).
    private static let slowdownFactor: Int64 = 25
    private static let maxSlowdownMs = DelayTrend.persistenceMs / 2
    /// The units of `WorkBudget` that finding or comparing one replica takes.
    private static let replicaCost = 2

    private typealias Replica = (cell: PartitionCell, image: PartitionImage)

    private enum State {
        case suspected(WithdrawalReason, since: Int64)
        case withdrawing(WithdrawalReason, lastSlower: Int64)
    }

    private var disks: [String: DiskDelays] = [:]
    private let peers = PeerDelays()
    /// The report of the last complete check.
    private var own = DelayReport()
    private var states: [ReplicaKey: State] = [:]
    /// The brokers that the replicas were last compared with, and when to compare again.
    private var compared: Set<Int32> = []
    private var nextComparison = Int64.min
    private var isComparing = false
    private var holdMs = minHoldMs
    private var lastReturn: Int64?
    /// Whether any replica has a reason to withdraw.
    private var isWithdrawing = false

    /// Records how late a check has started.
    func recordCheck(lateByMs ms: Int64, now: Int64) {
        peers.credit.recordCheck(lateByMs: ms, now: now)
    }

    /// Measures and compares. Returns whether another check is needed even if no sync runs.
    func check(
        ended: [String: DelayTotals], agesMs: [String: Int64], on loop: BrokerLoop,
        at time: ClockReading
    ) -> Bool {
        let now = time.monotonicMs
        let view = loop.view
        guard !peers.credit.isCheckFutile(now: now) else {
            view.withdrawals.delays.publish(own, now: now)
            // In a general overload, the delays of single peers differ by chance.
            states = states.filter { if case .withdrawing = $0.value { true } else { false } }
            return true
        }
        let limit = SlownessLimit(loop.view.controller.brokerConfigs)
        peers.observe(view, limit, now: now)
        let isRequested = peers.isRequested(now: now)
        for path in view.directoryIDs.keys.sorted() {
            let disk = disks[path] ?? DiskDelays(path)
            disks[path] = disk
            disk.observe(ageMs: agesMs[path] ?? 0, ended: ended[path], limit, on: loop, now: now)
            if isRequested || disk.isSlow || !states.isEmpty {
                disk.probeIfIdle(isStarved: peers.credit.isStarved(now: now), on: loop, now: now)
            }
        }
        view.syncs.persistentlySlow = Set(disks.filter(\.value.isPersistentlySlow).keys)
        own = report(view, now: now)
        view.withdrawals.delays.publish(own, now: now)
        var partners = limit.isEnforced ? peers.suspects(limit, now: now) : []
        let isSlow = disks.values.contains(where: \.isSlow)
        let isAffected = isSlow || !states.isEmpty
        if now >= nextComparison, !isComparing,
            isAffected || isNamed(view, limit, now: now) || hasSlowFollowers(own, limit)
        {
            startComparison(own, limit, on: loop, at: time)
        }
        if limit.isEnforced, isAffected { partners.formUnion(compared) }
        peers.share(own, with: partners, limit, on: loop, now: now)
        return isRequested || isSlow || !states.isEmpty || !partners.isEmpty || isComparing
    }

    private func report(_ view: BrokerView, now: Int64) -> DelayReport {
        let known = disks.values.compactMap { $0.pessimisticMs(now: now) }
        // A directory that has a reason to withdraw cannot replace a slow one.
        let isImpaired = !view.withdrawals.reasons.directories.isEmpty
        return DelayReport(
            diskMs: isImpaired ? Int64(Int32.max) : known.max(),
            brokerMs: peers.observedMs(now: now))
    }

    private func isNamed(_ view: BrokerView, _ limit: SlownessLimit, now: Int64) -> Bool {
        let node = view.settings.nodeID.rawValue
        return peers.reports(now: now).values.contains { $0.brokerMs[node] ?? 0 >= limit.ms }
    }

    private func hasSlowFollowers(_ own: DelayReport, _ limit: SlownessLimit) -> Bool {
        own.brokerMs.values.count { $0 >= limit.ms } > 1
    }

    /// Finds the replicas and updates the state of each, in slices.
    private func startComparison(
        _ own: DelayReport, _ limit: SlownessLimit, on loop: BrokerLoop, at time: ClockReading
    ) {
        let view = loop.view
        let node = view.settings.nodeID.rawValue
        var replicas: [Replica] = []
        var hasBacklog = false
        isComparing = true
        loop.visit(view.allCellsByID, cost: Self.replicaCost, now: time) { cell, _ in
            guard let image = view.partition(ReplicaKey(cell)) else { return }
            replicas.append((cell, image))
            hasBacklog = hasBacklog || !image.isr.contains(node) && !image.isWithdrawn(node)
        } then: { [unowned loop] _ in
            self.compare(replicas, own, limit, hasBacklog: hasBacklog, on: loop, at: time)
        }
    }

    private func compare(
        _ replicas: [Replica], _ own: DelayReport, _ limit: SlownessLimit, hasBacklog: Bool,
        on loop: BrokerLoop, at time: ClockReading
    ) {
        let view = loop.view
        let node = view.settings.nodeID.rawValue
        let now = time.monotonicMs
        nextComparison = now + Int64(replicas.count / Self.replicasPerMs)
        let strict = DelayComparison(
            node: node, own: own, reports: peers.reports(now: now),
            slowMs: limit.ms * (hasBacklog ? Self.backlogFactor : 1), factor: DelayTrend.factor)
        let lenient = DelayComparison(
            node: node, own: own, reports: strict.reports, slowMs: limit.ms / 2,
            factor: DelayTrend.factor / 2)
        var known = states
        var lagging: Set<String> = []
        let wasWithdrawing = exchange(&isWithdrawing, with: false)
        var partners: Set<Int32> = []
        loop.visit(replicas, cost: Self.replicaCost, now: time) { [self, unowned loop] replica, _ in
            let (cell, image) = replica
            let key = ReplicaKey(cell)
            let isr = image.isr
            let before = known.removeValue(forKey: key)
            for id in isr where id != node { partners.insert(id) }
            let diskMs =
                view.settings.durability == .flushed ? disks[cell.logDirectory]?.medianMs : 0
            var verdict = DelayComparison.Verdict.inconclusive
            if limit.isEnforced, case .withdrawing? = before {
                verdict = lenient.verdict(leader: image.leader, isr: isr, diskMs: diskMs ?? 0)
            } else if limit.isEnforced, isr.contains(node) {
                verdict = strict.verdict(leader: image.leader, isr: isr, diskMs: diskMs ?? 0)
            }
            states[key] = advance(before, verdict, of: key, on: loop, now: now)
            guard case .withdrawing(let reason, _)? = states[key] else { return }
            if reason == .diskSlow { lagging.insert(cell.logDirectory) }
            if !exchange(&isWithdrawing, with: true), !wasWithdrawing {
                startIncident(verdict, on: loop, now: now)
            }
        } then: { [self, unowned loop] end in
            let pauseMs = min((end.monotonicMs - now) * Self.slowdownFactor, Self.maxSlowdownMs)
            nextComparison = max(nextComparison, end.monotonicMs + pauseMs)
            // These replicas have left the broker.
            for (key, state) in known {
                states[key] = nil
                if case .withdrawing(let reason, _) = state { set(reason, false, key, on: loop) }
            }
            if wasWithdrawing, !isWithdrawing { lastReturn = now }
            view.syncs.laggingDirectories = lagging
            compared = partners
            isComparing = false
        }
    }

    private func advance(
        _ state: State?, _ verdict: DelayComparison.Verdict, of key: ReplicaKey,
        on loop: BrokerLoop, now: Int64
    ) -> State? {
        switch (state, verdict) {
        case (nil, .slower(let reason, _, _)): return .suspected(reason, since: now)
        case (.suspected(let first, let since)?, .slower(let reason, _, _)):
            guard reason == first else { return .suspected(reason, since: now) }
            guard now - since >= DelayTrend.persistenceMs else { return state }
            set(reason, true, key, on: loop)
            return .withdrawing(reason, lastSlower: now)
        case (.withdrawing(let reason, _)?, .slower): return .withdrawing(reason, lastSlower: now)
        case (.withdrawing(let reason, let lastSlower)?, _):
            guard now - lastSlower >= (verdict == .peerIsSlow ? Self.minHoldMs : holdMs) else {
                return state
            }
            set(reason, false, key, on: loop)
            return nil
        default: return nil
        }
    }

    private func set(
        _ reason: WithdrawalReason, _ isOn: Bool, _ key: ReplicaKey, on loop: BrokerLoop
    ) {
        loop.emit(.wake(loop.view.withdrawals.set(reason, isOn: isOn, for: key)))
    }

    private func startIncident(
        _ verdict: DelayComparison.Verdict, on loop: BrokerLoop, now: Int64
    ) {
        let isRelapse = lastReturn.map { now - $0 < Self.relapseMs } == true
        holdMs = isRelapse ? min(2 * holdMs, Self.maxHoldMs) : Self.minHoldMs
        guard case .slower(let reason, let ms, let peerMs) = verdict else { return }
        loop.emit(
            .report(.stall(.slowerThanPeers(isDisk: reason == .diskSlow, ms: ms, peerMs: peerMs))))
    }
}
