import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire

/// The active controller's periodic tasks. This is soft state, which a new controller resets. All
/// instants are monotonic ms.
struct ControllerTimers {
    /// `leader.imbalance.check.interval.seconds` in ms; `nil` without
    /// `auto.leader.rebalance.enable`.
    private let rebalanceMs: Int64?
    /// `unclean.leader.election.interval.ms`
    private let uncleanMs: Int64
    /// `metadata.max.idle.interval.ms`: the maximum time without a write to the log; `nil` for no
    /// limit.
    private let idleMs: Int64?
    /// The maximum time without a write if no node depends on no-op records; `nil` if the operator
    /// has set `metadata.max.idle.interval.ms`.
    private let quietMs: Int64?
    /// `delegation.token.expiry.check.interval.ms`; `nil` if delegation tokens are disabled.
    private let tokenCheckMs: Int64?
    private var nextTokenCheck: Int64
    fileprivate var nextRebalance: Int64
    fileprivate var nextUnclean: Int64
    private var lastWrite: Int64
    /// When the next no-op record is due. Without it, Apache Kafka nodes cannot distinguish an idle
    /// log from a stalled one.
    private(set) var nextNoOp = Int64.max
    /// The earliest time of the next fencing pass.
    var nextFencing = Int64.min

    /// Caps configured intervals, which may be `Int64.max`, so that deadlines cannot overflow.
    private static let maxInterval: Int64 = 1 << 40
    /// The interval between no-op records once they have backed off.
    static let maxQuietMs: Int64 = 60_000
    /// The time until the next pass of elections if the previous one reached its limit.
    fileprivate static let electionPauseMs: Int64 = 100

    /// - Parameter snapshotMs: `metadata.log.max.snapshot.interval.ms`. Nodes check it only when a
    ///   record is committed, so it limits the backoff of no-op records.
    init(_ controller: Controller, snapshotMs: Int64, now: Int64) {
        let configs = controller.brokerConfigs
        let rebalances = configs.flag(.autoLeaderRebalanceEnable)
        let seconds = configs.number(.leaderImbalanceCheckIntervalSeconds)
        let interval = min(seconds, Self.maxInterval) * 1000
        rebalanceMs = rebalances ? interval : nil
        uncleanMs = min(configs.number(.uncleanLeaderElectionIntervalMs), Self.maxInterval)
        nextRebalance = now + interval
        nextUnclean = now + uncleanMs
        let idleKey = ConfigKey.metadataMaxIdleIntervalMs
        let idle = configs.number(idleKey)
        idleMs = idle > 0 ? idle : nil
        let quiet = snapshotMs > 0 ? min(snapshotMs / 8, Self.maxQuietMs) : Self.maxQuietMs
        quietMs = controller.settings.staticConfigs[idleKey] == nil ? quiet : nil
        tokenCheckMs = controller.settings.delegationTokens.map {
            min($0.checkMs, Self.maxInterval)
        }
        nextTokenCheck = now
        lastWrite = now
        recordWrite(now)
    }

    /// The earliest deadline of these timers, excluding no-op records and fencing.
    var next: Int64 {
        min(
            nextUnclean, rebalanceMs == nil ? .max : nextRebalance,
            tokenCheckMs == nil ? .max : nextTokenCheck)
    }

    /// Records a write to the log, which postpones the next no-op record.
    mutating func recordWrite(_ now: Int64) {
        lastWrite = now
        nextNoOp = idleMs.map { now + $0 } ?? .max
    }

    /// Postpones a no-op record that is due, as far as the configuration allows.
    mutating func backOffNoOp() {
        if let quietMs { nextNoOp = max(nextNoOp, lastWrite + quietMs) }
    }

    mutating func startRebalanceIfDue(_ now: Int64) -> Bool {
        guard let rebalanceMs, now >= nextRebalance else { return false }
        nextRebalance = now + rebalanceMs
        return true
    }

    /// Returns whether a check for expired tokens is due, and if so schedules the next one.
    mutating func startTokenCheckIfDue(_ now: Int64) -> Bool {
        guard let tokenCheckMs, now >= nextTokenCheck else { return false }
        nextTokenCheck = now + tokenCheckMs
        return true
    }

    mutating func startUncleanElectionsIfDue(_ now: Int64) -> Bool {
        guard now >= nextUnclean else { return false }
        nextUnclean = now + uncleanMs
        return true
    }
}

extension ActiveController {
    /// The active controller's next timer deadline, including broker session expiry, in monotonic
    /// ms.
    var nextDeadline: Int64 {
        min(
            timers.next, elections.nextPass, nextNoOp, fencingDue, suspects.nextProbe,
            nextDeletionTimeout)
    }

    /// When the next no-op record is due, in monotonic ms. These records serve only other nodes, so
    /// a single-node cluster writes none and leaves its disk idle.
    private var nextNoOp: Int64 {
        let own = quorum.nodeID.rawValue
        let isAlone =
            quorum.voters.count == 1 && image.brokers.count <= 1
            && image.brokers.keys.allSatisfy { $0 == own }
            && image.controllers.keys.allSatisfy { $0 == own }
        return isAlone ? .max : timers.nextNoOp
    }

    /// Whether every node measures its metadata lag without no-op records.
    private var mayBackOffNoOps: Bool {
        quorum.voters.ids.allSatisfy { image.supportsLongPolls(controller: $0.rawValue) }
            && image.allNodesSupportLongPolls()
    }

    /// Fences unresponsive brokers, restores preferred leaders, and runs unclean leader elections
    /// where they are allowed.
    func timersDue() {
        let now = clock().monotonicMs
        if now >= fencingDue { fenceUnresponsiveBrokers(now: now) }
        if now >= elections.nextPass { compareLogs() }
        let soon = now + ControllerTimers.electionPauseMs
        if timers.startRebalanceIfDue(now), elect(decider.balanceLeaders()) {
            timers.nextRebalance = soon
        }
        if timers.startUncleanElectionsIfDue(now), elect(decider.electUncleanLeaders()) {
            timers.nextUnclean = soon
        }
        if timers.startTokenCheckIfDue(now) {
            write(decider.removeExpiredTokens(now: clock().wallMs))
        }
        if now >= nextNoOp, mayBackOffNoOps { timers.backOffNoOp() }
        if now >= nextNoOp {
            // Even if the write fails, do not retry before the next interval.
            timers.recordWrite(now)
            _ = write([.noOpRecord(NoOpRecord())])
        }
    }

    /// Appends the records of a pass of elections. Returns whether more elections may be due.
    private func elect(_ decision: Decision<Void>) -> Bool {
        write(decision)
        return decision.records.count >= Controller.maxElectionsAtOnce
    }

    /// Appends the records of a decision that a timer has made.
    func write(_ decision: Decision<Void>) {
        // A failed write is either detected again by the next check or fatal for the node.
        _ = write(decision.records, isAtomic: decision.isAtomic)
    }
}
