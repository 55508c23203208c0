import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire

/// The active controller's timers, apart from session expiry. This is soft state, which a new
/// controller resets.
struct ControllerTimers {
    /// `leader.imbalance.check.interval.seconds` in ms; `nil` without
    /// `auto.leader.rebalance.enable`.
    private let rebalanceMs: Int64?
    /// `unclean.leader.election.interval.ms`
    private let uncleanMs: Int64
    /// `metadata.max.idle.interval.ms`: the maximum time without a write to the log; `nil` for no
    /// limit.
    private let idleMs: Int64?
    /// `martlet.fast.failover.ms`; 0 turns it off.
    let fastFailoverMs: Int64
    /// `delegation.token.expiry.check.interval.ms`; `nil` if delegation tokens are disabled.
    private let tokenCheckMs: Int64?
    private var nextTokenCheck: Int64
    private var nextRebalance: Int64
    private var nextUnclean: Int64
    /// When the next no-op record is due. Without it, members cannot distinguish an idle log from a
    /// stalled one.
    private(set) var nextNoOp = Int64.max
    /// The brokers whose heartbeat connection broke and that have not made contact since.
    private var suspects: [Int32: Suspect] = [:]

    private struct Suspect {
        let epoch: Int64
        /// When the broker will be fenced unless it makes contact, in monotonic ms.
        let due: Int64
        /// When to probe whether the broker's process is alive.
        var nextProbe: Int64
    }

    /// Caps configured intervals, which may be `Int64.max`, so that deadlines cannot overflow.
    private static let maxInterval: Int64 = 1 << 40

    init(_ controller: Controller, now: Int64) {
        let configs = controller.brokerConfigs
        let rebalances = configs.flag("auto.leader.rebalance.enable")
        let seconds = configs.number("leader.imbalance.check.interval.seconds")
        let interval = min(seconds, Self.maxInterval) * 1000
        rebalanceMs = rebalances ? interval : nil
        uncleanMs = min(configs.number("unclean.leader.election.interval.ms"), Self.maxInterval)
        fastFailoverMs = configs.number("martlet.fast.failover.ms")
        nextRebalance = now + interval
        nextUnclean = now + uncleanMs
        let idle = configs.number("metadata.max.idle.interval.ms")
        idleMs = idle > 0 ? idle : nil
        tokenCheckMs = controller.settings.delegationTokens.map {
            min($0.checkMs, Self.maxInterval)
        }
        nextTokenCheck = now
        recordWrite(now)
    }

    /// The earliest deadline of these timers, in monotonic ms, excluding the next no-op record.
    var next: Int64 {
        let brokers = suspects.values.map { min($0.due, $0.nextProbe) }.min() ?? .max
        return min(
            brokers, nextUnclean, rebalanceMs == nil ? .max : nextRebalance,
            tokenCheckMs == nil ? .max : nextTokenCheck)
    }

    /// Records a write to the log, which postpones the next no-op record.
    mutating func recordWrite(_ now: Int64) { nextNoOp = idleMs.map { now + $0 } ?? .max }

    mutating func takesRebalance(_ now: Int64) -> Bool {
        guard let rebalanceMs, now >= nextRebalance else { return false }
        nextRebalance = now + rebalanceMs
        return true
    }

    /// Returns whether a check for expired tokens is due, and if so schedules the next one.
    mutating func takesTokenCheck(_ now: Int64) -> Bool {
        guard let tokenCheckMs, now >= nextTokenCheck else { return false }
        nextTokenCheck = now + tokenCheckMs
        return true
    }

    mutating func takesUnclean(_ now: Int64) -> Bool {
        guard now >= nextUnclean else { return false }
        nextUnclean = now + uncleanMs
        return true
    }

    /// Marks a broker as suspect because its heartbeat connection broke; its process may have died.
    mutating func recordDisconnect(_ broker: Int32, epoch: Int64, now: Int64) {
        guard fastFailoverMs > 0, suspects[broker]?.epoch != epoch else { return }
        suspects[broker] = Suspect(epoch: epoch, due: now + fastFailoverMs, nextProbe: now)
    }

    /// Returns, in id order, the disconnected brokers that are due for a liveness probe. Each is
    /// returned once, until `probeAgain` is called.
    mutating func takeProbes(_ now: Int64) -> [(broker: Int32, epoch: Int64)] {
        let due = suspects.filter { $0.value.nextProbe <= now }.sorted { $0.key < $1.key }
        for (broker, _) in due { suspects[broker]?.nextProbe = .max }
        return due.map { ($0.key, $0.value.epoch) }
    }

    /// Schedules another liveness probe of a disconnected broker at `instant` (monotonic ms), after
    /// an inconclusive one.
    mutating func probeAgain(_ broker: Int32, epoch: Int64, at instant: Int64) {
        if isSuspect(broker, epoch: epoch) { suspects[broker]?.nextProbe = instant }
    }

    /// Returns whether the broker has made no contact since its connection broke.
    func isSuspect(_ broker: Int32, epoch: Int64) -> Bool { suspects[broker]?.epoch == epoch }

    /// Cancels the liveness probes and the early fencing of a broker whose heartbeat connection
    /// broke.
    mutating func recordHeartbeat(_ broker: Int32) { suspects[broker] = nil }

    /// Removes and returns, in id order, the brokers whose heartbeat connection broke and that did
    /// not reconnect within `martlet.fast.failover.ms`.
    mutating func takeDisconnected(_ now: Int64) -> [(broker: Int32, epoch: Int64)] {
        let due = suspects.filter { now >= $0.value.due }.sorted { $0.key < $1.key }
        for (broker, _) in due { suspects[broker] = nil }
        return due.map { ($0.key, $0.value.epoch) }
    }
}

extension ActiveController {
    /// The active controller's next timer deadline, including broker session expiry, in monotonic
    /// ms.
    var nextDeadline: Int64 { min(timers.next, nextNoOp, sessions.nextExpiry ?? .max) }

    /// When the next no-op record is due, in monotonic ms. These records serve only other nodes, so
    /// a single-node cluster writes none and leaves its disk idle.
    private var nextNoOp: Int64 {
        let own = quorum.nodeID.rawValue
        let isAlone =
            quorum.voters.count == 1 && image.brokers.keys.allSatisfy { $0 == own }
            && image.controllers.keys.allSatisfy { $0 == own }
        return isAlone ? .max : timers.nextNoOp
    }

    /// Fences unresponsive brokers, restores preferred leaders, and runs unclean leader elections
    /// where they are allowed.
    func timersDue() {
        let now = clock().monotonicMs
        for (broker, epoch) in timers.takeDisconnected(now)
        where image.brokers[broker]?.epoch == epoch {
            fence(broker, "its connection to the controller was lost and it did not reconnect")
        }
        for broker in sessions.expired(now: now) {
            fence(broker, "no heartbeat was received for \(sessions.timeoutMs) ms")
        }
        if timers.takesRebalance(now) { write(decider.balanceLeaders()) }
        if timers.takesUnclean(now) { write(decider.electUncleanLeaders()) }
        if timers.takesTokenCheck(now) {
            write(decider.removeExpiredTokens(now: clock().wallMs))
        }
        if now >= nextNoOp {
            // Even if the write fails, do not retry before the next interval.
            timers.recordWrite(now)
            _ = write([.noOpRecord(NoOpRecord())])
        }
    }

    private func fence(_ broker: Int32, _ reason: String) {
        sessions.end(broker)
        timers.recordHeartbeat(broker)
        let decision = decider.fenceBroker(broker)
        guard !decision.records.isEmpty else { return }
        report(.controller(.brokerFenced(broker, reason: reason)))
        write(decision)
    }

    private func write(_ decision: Decision<Void>) {
        // A failed write is either detected again by the next check or fatal for the node.
        _ = write(decision.records, isAtomic: decision.isAtomic)
    }

    /// Treats the broker on the previous active controller's node as disconnected, so that it is
    /// probed and fenced early if it died with that node.
    func suspect(_ broker: Int32) {
        guard let known = image.brokers[broker], !known.isFenced else { return }
        timers.recordDisconnect(broker, epoch: known.epoch, now: clock().monotonicMs)
    }

    /// Fences a broker whose heartbeat connection broke, after a liveness probe of its port failed
    /// with "connection refused".
    func brokerDied(_ broker: Int32, epoch: Int64) {
        guard timers.isSuspect(broker, epoch: epoch), image.brokers[broker]?.epoch == epoch else {
            return
        }
        fence(broker, "its connection to the controller was lost and its port refuses connections")
    }

    /// Handles the loss of the connection over which a broker sent its heartbeats.
    func brokerDisconnected(_ broker: Int32, epoch: Int64) {
        guard let known = image.brokers[broker], known.epoch == epoch, timers.fastFailoverMs > 0
        else { return }
        // End the session of a fenced broker immediately: it leads nothing, and its restarted
        // process can then register without waiting for the session to expire.
        if known.isFenced { return sessions.end(broker) }
        timers.recordDisconnect(broker, epoch: epoch, now: clock().monotonicMs)
    }
}
