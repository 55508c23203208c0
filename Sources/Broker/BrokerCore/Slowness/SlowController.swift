import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Makes the active controller resign if it stays far slower at storing metadata than a majority
/// of the other voters (ADR 72). Every commit waits for the leader's disk, but not for that of a
/// follower. Used only on the controller thread. All times are monotonic ms.
final class SlowController {
    /// The first and the longest pause between two no-op records that measure the other voters.
    private static let minTrialPauseMs: Int64 = 10_000
    private static let maxTrialPauseMs: Int64 = 320_000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let driver: QuorumDriver
    private let role: ControllerRole
    private var syncs = DelayTrend()
    /// The duration of the last append. Unlike a probe, it includes no wait for an I/O thread.
    private var lastAppendMs: Int64 = 0
    /// Since when the median has been slow, and when to append the next no-op record.
    private var incident: (since: Int64, nextTrial: Int64, pauseMs: Int64)?

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        driver: QuorumDriver, role: ControllerRole
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.driver = driver
        self.role = role
    }

    /// Whether the last sync was slow, so that the next should be measured soon.
    private(set) var isSuspect = false

    /// Forgets the measurements of a leadership that has ended.
    func reset() {
        syncs = DelayTrend()
        lastAppendMs = 0
        incident = nil
        isSuspect = false
    }

    /// Records the duration of a probe or, if `isAppend`, of an append.
    func record(ms: Int64, isAppend: Bool, now: Int64) {
        syncs.add(ms, now: now)
        if isAppend { lastAppendMs = ms }
        let limit = SlownessLimit(metadata.controller.brokerConfigs)
        isSuspect = limit.isEnforced && ms >= limit.ms && incident == nil
        guard limit.isEnforced, syncs.medianMs >= limit.ms else {
            incident = nil
            return
        }
        incident = incident ?? (now, now + DelayTrend.persistenceMs, Self.minTrialPauseMs)
    }

    /// Resigns, or measures the other voters, if that is due. Returns whether it did.
    func step(now: Int64) -> Bool {
        guard let (since, nextTrial, pauseMs) = incident, now - since >= DelayTrend.persistenceMs,
            let active = role.writable
        else { return false }
        let ownMs = min(syncs.medianMs, lastAppendMs)
        let start = max(since, now - DelayTrend.expiryMs)
        if ownMs >= SlownessLimit(metadata.controller.brokerConfigs).ms,
            let peerMs = driver.voterDelays.majorityMs(of: quorum.voters, since: start),
            peerMs * DelayTrend.factor <= ownMs
        {
            context.report(.stall(.slowController(quorum.directory, ms: ownMs, peerMs: peerMs)))
            reset()
            quorum.resign(now: context.clock())
            return true
        }
        guard now >= nextTrial else { return false }
        incident = (since, now + pauseMs, min(2 * pauseMs, Self.maxTrialPauseMs))
        // `ActiveController.fault` reports a failed write.
        _ = active.write([.noOpRecord(NoOpRecord())])
        return true
    }
}
