import ClusterController
import KafkaReplication
import LogStorage
import PartitionCells

/// Determines when the balancer must start no move, from the history of the committed metadata and
/// from the replicas' logs. All instants are virtual ms.
///
/// The controller checks the mode, offline brokers and operators' reassignments when it starts a
/// move, so those rules hold without a delay. Only the balancing broker checks restarts, racks and
/// damage, so those hold once the fact `isObserved`.
final class HoldRules {
    /// The time that a fact may take to reach the balancing broker, plus the time that an earlier
    /// step may take to reach the controller.
    static let observationMs: Int64 = 1000
    /// The time after a disturbance for which a round may still wait for a report, whose request
    /// times out after 5 s.
    static let stalledRoundMs: Int64 = 6000

    private unowned let world: SimulatedWorld
    private let plan: BalancePlan
    /// When each active broker became active.
    private(set) var activeSince: [Int32: Int64] = [:]
    /// When each broker went offline. Only an observed return removes its entry.
    private var offlineSince: [Int32: Int64] = [:]
    /// When each broker's latest process became active.
    private var starts: [Int32: (epoch: Int64, at: Int64)] = [:]
    /// When a broker first knew of a partition's present damage.
    private(set) var damagedSince: [PartitionKey: Int64] = [:]
    /// When messages between the balancing broker and the other nodes could last be held up.
    private(set) var lastDisturbance: Int64 = 0
    /// When an operator's request last took effect, and when its reassignment last completed.
    var lastRequest: Int64?
    var lastCompletion: Int64?

    init(_ world: SimulatedWorld, _ plan: BalancePlan) {
        self.world = world
        self.plan = plan
    }

    var now: Int64 { world.scheduler.now / 1_000_000 }

    /// Returns whether every step that arrives now is based on a fact of that time.
    func isObserved(_ instant: Int64) -> Bool {
        now >= max(instant, lastDisturbance) + Self.observationMs
    }

    // MARK: History

    /// Records the brokers of the next committed image.
    func record(_ image: MetadataImage) {
        for broker in image.brokers.values {
            let id = broker.id
            guard broker.isActive else {
                activeSince[id] = nil
                offlineSince[id] = offlineSince[id] ?? now
                continue
            }
            if starts[id]?.epoch != broker.epoch {
                starts[id] = (broker.epoch, now)
                activeSince[id] = now
            }
            activeSince[id] = activeSince[id] ?? now
        }
    }

    /// Samples the machines, the network and the logs.
    func sample() {
        if isDisturbed { lastDisturbance = now }
        offlineSince = offlineSince.filter { activeSince[$0.key].map(isObserved) != true }
        guard !world.damagedNodes.isEmpty else { return }
        for (key, partition) in world.checker.partitions(of: [BalancePlan.topic]) {
            let isKnown = partition.replicas.contains { id in
                activeSince[id] != nil
                    && world.checker.replica(of: key, on: id)?.locked { $0.log.hasDamage } == true
            }
            damagedSince[key] = isKnown ? damagedSince[key] ?? now : nil
        }
    }

    private var isDisturbed: Bool {
        let balancing = activeSince.keys.min().flatMap(world.node)
        return world.network.isImpaired || balancing?.isUp != true || world.activeController == nil
            || world.nodes.contains { $0.isHalted || ($0.isOff && activeSince[$0.id] != nil) }
    }

    // MARK: Rules

    /// Returns why no move of the partition may start between two images; `nil` if one may. Other
    /// changes may lie between them too, so a reason must hold in both.
    func prohibition(of key: PartitionKey, _ before: MetadataImage, _ after: MetadataImage)
        -> String?
    {
        sample()
        if !before.isBalancing, !after.isBalancing { return "the balancer is paused or not on" }
        if damagedSince[key].map(isObserved) == true { return "its damage is known" }
        let offline = before.awaitedBrokers.filter(after.awaitedBrokers.contains)
        return absence(of: offline) ?? restart ?? intervention
    }

    private func absence(of offline: [Int32]) -> String? {
        // A tenth of these clusters is less than one broker.
        guard offline.count < 2 else { return "brokers \(offline) are offline" }
        guard let id = offline.first, let since = offlineSince[id] else { return nil }
        if now - since < plan.replaceAfterMs {
            return "broker \(id) has been offline for only \(now - since) ms"
        }
        guard let rack = plan.rack(of: id) else { return nil }
        let isLost = plan.topology.brokers.filter { plan.rack(of: $0) == rack }.allSatisfy {
            activeSince[$0] == nil && offlineSince[$0].map(isObserved) != false
        }
        return isLost ? "all of \(rack) is offline" : nil
    }

    private var restart: String? {
        for id in plan.topology.brokers {
            guard let at = starts[id]?.at, isObserved(at), now - at < plan.quietMs else { continue }
            return "broker \(id) started only \(now - at) ms ago"
        }
        return nil
    }

    private var intervention: String? {
        if let lastRequest, now - lastRequest < plan.quietMs {
            return "an operator reassigned partitions only \(now - lastRequest) ms ago"
        }
        // The quiet time counts from the last round that saw the reassignment in progress.
        guard let lastCompletion, lastDisturbance + Self.stalledRoundMs < lastCompletion,
            now - lastCompletion < plan.quietMs - plan.intervalMs - Self.observationMs
        else { return nil }
        return "an operator's reassignment completed only \(now - lastCompletion) ms ago"
    }
}

extension SimulatedWorld {
    /// A running node that leads the quorum.
    var activeController: SimulatedNode? {
        nodes.first { $0.process?.controller.quorumPromises.leads == true }
    }
}

extension MetadataImage {
    /// Whether the configs let the balancer act. The static value of `martlet.balance` is `on`.
    var isBalancing: Bool {
        let configs = configs[.allBrokers]
        return configs["martlet.balance"] ?? "on" == "on"
            && configs["martlet.balance.paused"] != "true"
    }

    /// The partitions of a `--balance` world.
    var balancedPartitions: [PartitionImage] { Array(topics[BalancePlan.topic]?.partitions ?? []) }

    /// The brokers that have replicas, in ascending order.
    var holders: [Int32] { Set(balancedPartitions.flatMap(\.replicas)).sorted() }

    /// The offline brokers that have replicas and are not marked for removal.
    fileprivate var awaitedBrokers: [Int32] {
        holders.filter { brokers[$0]?.isActive != true && !brokersMarkedForRemoval.contains($0) }
    }
}
