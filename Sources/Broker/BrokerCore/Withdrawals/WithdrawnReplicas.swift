import BrokerMetrics
import ClusterController
import KafkaWire
import PartitionCells

/// This broker's replicas that the metadata shows as withdrawn, and that must stay so. Used only on
/// the controller thread.
final class WithdrawnReplicas {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let table: PartitionTable
    private var held = ReplicaKeyList()
    /// The withdrawals that are not logged yet.
    private var withdrawn: [WithdrawalReason: [TopicPartition]] = [:]
    /// When to call `takeReturning`, in monotonic ms.
    private(set) var nextCheck = Int64.max

    init(_ context: NodeContext, metadata: CommittedMetadata, table: PartitionTable) {
        self.context = context
        self.metadata = metadata
        self.table = table
    }

    /// Returns whether a withdrawn replica's directory must not be reported yet. If so,
    /// `takeReturning` returns the replica later.
    func holds(_ cell: PartitionCell) -> Bool {
        let key = ReplicaKey(cell)
        guard let reason = context.environment.withdrawals.reasons[cell] else { return false }
        guard !held.contains(key) else { return true }
        held.append(key)
        withdrawn[reason, default: []].append(cell.topicPartition)
        nextCheck = min(nextCheck, context.clock().monotonicMs)
        return true
    }

    /// Returns the replicas whose reasons have ended, and those that their partitions need.
    func takeReturning(now: Int64) -> [PartitionCell] {
        guard now >= nextCheck else { return [] }
        for reason in WithdrawalReason.allCases {
            guard let names = withdrawn.removeValue(forKey: reason) else { continue }
            context.report(.stall(.replicasWithdrawn(names, reason: reason.name)))
        }
        let reasons = context.environment.withdrawals.reasons
        var returning: [PartitionCell] = []
        _ = held.removeAll { key in
            guard let cell = table.topics[key.topicID]?[key.partition],
                let topic = metadata.image.topics[key.topicID],
                let partition = topic[key.partition],
                partition.isWithdrawn(context.nodeID),
                context.directories.isOnline(cell.logDirectory)
            else { return true }
            if reasons[cell] != nil, !metadata.controller.lacksReplicas(partition, of: topic) {
                return false
            }
            returning.append(cell)
            return true
        }
        nextCheck = held.isEmpty ? .max : now + WithdrawalDriver.intervalMs
        if !returning.isEmpty {
            context.report(.stall(.replicasReturned(returning.map(\.topicPartition))))
        }
        return returning
    }
}
