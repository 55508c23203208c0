import ClusterController
import KafkaReplication
import KafkaWire
import PartitionCells

/// The reasons for which this broker's replicas should neither lead nor be in sync (ADR 58).
///
/// `WithdrawalDriver` requests the withdrawals, and `ControllerUpdates` ends them. Any thread may
/// use this type, also while it holds a partition's lock.
final class Withdrawals: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.

    /// The reasons at one instant. No set is empty.
    struct Reasons {
        fileprivate(set) var replicas: [ReplicaKey: Set<WithdrawalReason>] = [:]
        fileprivate(set) var directories: [String: Set<WithdrawalReason>] = [:]

        var isEmpty: Bool { replicas.isEmpty && directories.isEmpty }

        /// The reason that applies to a replica, if any.
        subscript(cell: PartitionCell) -> WithdrawalReason? {
            let own = replicas[ReplicaKey(cell)]
            let shared = directories[cell.logDirectory]
            return WithdrawalReason.allCases.first {
                own?.contains($0) == true || shared?.contains($0) == true
            }
        }
    }

    let syncs: SyncMonitor
    let contacts: FollowerContacts
    let delays: DelayInbox
    let descriptors: DescriptorShortage
    private let lock: any PartitionLock
    private var current = Reasons()
    private var outdated: Offset?
    private var impassable: Set<ReplicaKey> = []

    init(makeLock: () -> any PartitionLock) {
        syncs = SyncMonitor(lock: makeLock())
        contacts = FollowerContacts(lock: makeLock())
        delays = DelayInbox(lock: makeLock())
        descriptors = DescriptorShortage(lock: makeLock())
        lock = makeLock()
    }

    var reasons: Reasons { lock.locked { current } }

    /// The offset of the last view that `BlockedMetadata` found outdated.
    var outdatedOffset: Offset? {
        get { lock.locked { outdated } }
        set { lock.locked { outdated = newValue } }
    }

    /// Turns a reason on or off for one replica. Returns the tickets that the caller must wake.
    func set(_ reason: WithdrawalReason, isOn: Bool, for replica: ReplicaKey) -> [WaitTicket] {
        lock.locked { Self.set(reason, isOn, &current.replicas[replica]) }
    }

    /// Turns a reason on or off for the present and future replicas of a log directory. Returns the
    /// tickets that the caller must wake.
    func set(_ reason: WithdrawalReason, isOn: Bool, in directory: String) -> [WaitTicket] {
        lock.locked { Self.set(reason, isOn, &current.directories[directory]) }
    }

    /// Drops the reasons of a replica that has left this node.
    func remove(_ replica: ReplicaKey) {
        lock.locked {
            current.replicas[replica] = nil
            impassable.remove(replica)
        }
    }

    /// Whether a leader has lost records that its followers still need, so that the partition
    /// commits nothing while it leads.
    subscript(blocksFollowers replica: ReplicaKey) -> Bool {
        get { lock.locked { impassable.contains(replica) } }
        set {
            lock.locked {
                if newValue { impassable.insert(replica) } else { impassable.remove(replica) }
            }
        }
    }

    private static func set(
        _ reason: WithdrawalReason, _ isOn: Bool, _ reasons: inout Set<WithdrawalReason>?
    ) -> [WaitTicket] {
        guard isOn != (reasons?.contains(reason) == true) else { return [] }
        let changed = (reasons ?? []).symmetricDifference([reason])
        reasons = changed.isEmpty ? nil : changed
        return isOn ? [WaitTicket.withdrawals] : []
    }
}

extension NodeEnvironment {
    /// The node's running syncs.
    package var syncs: SyncMonitor { withdrawals.syncs }
}

extension BrokerView {
    /// The node's running syncs.
    package var syncs: SyncMonitor { withdrawals.syncs }

    /// Returns whether the metadata shows this node's replica as withdrawn.
    func isWithdrawn(_ cell: PartitionCell) -> Bool {
        partition(ReplicaKey(cell))?.isWithdrawn(settings.nodeID.rawValue) == true
    }

    /// Returns a partition's metadata.
    func partition(_ key: ReplicaKey) -> PartitionImage? {
        image.topics[key.topicID]?[key.partition]
    }

    /// Returns the replicas to which one of `reasons` applies, ordered by topic and partition.
    func replicas(with reasons: Withdrawals.Reasons) -> [(PartitionCell, WithdrawalReason)] {
        let cells =
            reasons.directories.isEmpty
            ? reasons.replicas.keys
                .compactMap { topic(id: $0.topicID, name: "", version: .max)?[$0.partition] }
                .sorted { $0.topicPartition < $1.topicPartition }
            : allCells
        return cells.compactMap { cell in reasons[cell].map { (cell, $0) } }
    }
}
