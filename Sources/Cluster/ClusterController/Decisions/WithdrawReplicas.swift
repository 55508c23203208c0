import KafkaProtocol
import KafkaWire

/// Why a broker withdraws a replica from leadership and from the ISR (ADR 58). Of several reasons,
/// the first in this list applies.
public enum WithdrawalReason: UInt64, CaseIterable, Sendable {
    /// The replica was the leader, and received no requests from its followers.
    case unreachable = 90
    case diskStalled = 91
    case diskFull = 92
    /// The log has damaged records below its end.
    case damaged = 93
    /// The process cannot open files.
    case noDescriptors
    /// The replica is far slower than its peers (ADR 72), because of its disk or for another cause.
    case diskSlow, networkSlow

    /// The reserved id that requests the withdrawal in AssignReplicasToDirs. It is never stored.
    ///
    /// Controllers of version 0.2.0 know only the ids up to 93. The later reasons have the same
    /// rules as `diskStalled`, and use its id.
    public var directoryID: KafkaUUID {
        KafkaUUID(
            high: 0, low: rawValue <= Self.damaged.rawValue ? rawValue : Self.diskStalled.rawValue)
    }

    init?(directoryID id: KafkaUUID) {
        guard let reason = Self(rawValue: id.low), reason.directoryID == id else { return nil }
        self = reason
    }

    /// The name in metrics and events.
    public var name: String {
        switch self {
        case .damaged: "damaged"
        case .unreachable: "unreachable"
        case .diskStalled: "disk-stalled"
        case .diskFull: "disk-full"
        case .noDescriptors: "no-descriptors"
        case .diskSlow: "disk-slow"
        case .networkSlow: "network-slow"
        }
    }
}

extension SupportedFeatures {
    /// Registered by the Martlet nodes that take part in withdrawals (ADR 58). Never finalized.
    public static let withdrawals = "martlet.withdrawals"
}

extension MetadataImage {
    /// Returns whether the broker is registered and supports withdrawals.
    public func supportsWithdrawals(broker id: Int32) -> Bool {
        brokers[id]?.features[SupportedFeatures.withdrawals] != nil
    }

    /// Returns whether the controller is registered and supports withdrawals.
    public func supportsWithdrawals(controller id: Int32) -> Bool {
        controllers[id]?.features[SupportedFeatures.withdrawals] != nil
    }
}

extension PartitionImage {
    /// Returns whether the replica on `broker` can neither lead nor join the ISR until the broker
    /// reports its directory again.
    public func isWithdrawn(_ broker: Int32) -> Bool { directory(of: broker) == DirectoryID.lost }
}

extension Controller {
    /// Returns whether a broker's replicas in a directory are able to replace withdrawn ones.
    public typealias HealthCheck = (_ broker: Int32, _ directory: KafkaUUID) -> Bool

    /// Returns whether the partition rejects `acks=all` writes for lack of a leader or of replicas.
    public func lacksReplicas(_ partition: PartitionImage, of topic: TopicImage) -> Bool {
        partition.leader == PartitionImage.noLeader
            || partition.isr.count < ElectionRules(self).minISR(of: topic)
    }

    /// Returns the change that withdraws a replica, or `nil` if it is withdrawn already.
    ///
    /// - Throws: NOT_ENOUGH_REPLICAS if the partition needs the replica, or
    ///   NOT_LEADER_OR_FOLLOWER if an unreachable replica has already left the ISR.
    func withdraw(
        _ broker: Int32, from partition: PartitionImage, of topic: TopicImage,
        _ reason: WithdrawalReason, _ rules: ElectionRules, _ isHealthy: HealthCheck
    ) throws(DecisionFailure) -> PartitionChangeRecord? {
        if partition.isWithdrawn(broker) { return nil }
        guard reason != .unreachable || partition.lists.isr.contains(broker) else {
            throw .init(.notLeaderOrFollower)
        }
        let others = partition.isr.filter { $0 != broker }
        let healthy = others.filter { other in
            rules.mayLead(other, partition)
                && partition.directory(of: other).map { isHealthy(other, $0) } == true
        }
        // An unreachable leader would otherwise shrink the ISR to itself.
        let ignoresMinimum = reason == .unreachable && partition.leader == broker
        guard !healthy.isEmpty, ignoresMinimum || others.count >= rules.minISR(of: topic) else {
            throw .init(.notEnoughReplicas)
        }
        var rules = rules
        rules.avoided = Set(others).subtracting(healthy)
        var change = rules.changes(in: topic)(partition)
        change.election = .online
        change.isr = others
        change.directories[broker] = DirectoryID.lost
        return change.record()
    }
}
