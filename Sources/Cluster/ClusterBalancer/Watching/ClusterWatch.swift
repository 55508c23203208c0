import ClusterController
import KafkaWire

/// The recent history of the brokers and of operators' reassignments, from successive images. Every
/// broker keeps one, so the next balancing broker knows as much as the last.
///
/// All instants are monotonic ms. A broker that starts knows no history, and so assumes that all
/// events have just happened.
struct ClusterWatch: Sendable {
    private struct Broker: Equatable {
        let epoch: Int64
        let takesReplicas: Bool
        /// When it was first seen offline in this epoch; `nil` while it is active.
        let offlineSince: Int64?
    }

    let startMs: Int64
    private var brokers: [Int32: Broker] = [:]
    private var interventions: Int64?
    /// Whether there is a previous image, which may have had no broker.
    private var hasObserved: Bool { interventions != nil }
    /// Increases whenever a broker joins, leaves, restarts or is cordoned.
    private(set) var changeCount = 0
    /// When a broker was last seen to have joined, restarted or returned.
    private(set) var lastRestart: Int64?
    /// When an operator was last seen to reassign partitions.
    private(set) var lastIntervention: Int64?
    /// When a rack or many brokers were last offline.
    var lastOutage: Int64

    init(now: Int64) {
        startMs = now
        lastOutage = now
    }

    /// Records the differences from the previous image.
    mutating func observe(_ image: MetadataImage, state: BalancerState?, now: Int64) {
        var next: [Int32: Broker] = [:]
        for broker in image.brokers.values {
            let old = brokers[broker.id]
            let isSame = old?.epoch == broker.epoch
            let offlineSince = (isSame ? old?.offlineSince : nil) ?? now
            next[broker.id] = Broker(
                epoch: broker.epoch, takesReplicas: broker.hasUncordonedDirs,
                offlineSince: broker.isActive ? nil : offlineSince)
            let hasReturned = broker.isActive && old?.offlineSince != nil
            if hasObserved, !isSame || hasReturned { lastRestart = now }
        }
        // An unregistered broker may still have replicas.
        for (id, old) in brokers where next[id] == nil {
            next[id] = Broker(
                epoch: old.epoch, takesReplicas: false, offlineSince: old.offlineSince ?? now)
        }
        if next != brokers { changeCount += 1 }
        brokers = next
        let count = state?.interventions ?? 0
        let isIntervening = image.reassignmentCount(besides: state) > 0
        if isIntervening || count > interventions ?? count { lastIntervention = now }
        interventions = count
    }

    /// Returns when an offline broker is replaced. The time of an outage does not count, so that
    /// the last broker to return from one has as long as any other.
    func replacementTime(of broker: Int32, _ settings: BalancerSettings) -> Int64 {
        max(brokers[broker]?.offlineSince ?? startMs, lastOutage) + settings.replaceAfterMs
    }
}
