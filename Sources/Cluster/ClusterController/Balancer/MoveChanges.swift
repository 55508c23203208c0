import KafkaProtocol
import KafkaWire
import NodeStatus

/// Collects the partition changes of one `BalancerStep`. None of them reduces a partition's in-sync
/// replicas below its replication factor, or below their number if that is lower.
struct MoveChanges {
    private let image: MetadataImage
    private let rules: ElectionRules
    private let marked: Set<Int32>
    private(set) var records: [MetadataRecord] = []
    /// The moves that are in progress after `records`.
    private(set) var running: [BalancerMove] = []

    init(_ controller: Controller) {
        image = controller.image
        rules = ElectionRules(controller)
        marked = image.brokersMarkedForRemoval
    }

    /// Continues, cancels or concludes a move that has started.
    ///
    /// - Parameter bytesPerSecond: its new rate; `nil` to cancel it.
    mutating func follow(_ move: BalancerMove, bytesPerSecond: Int64?) {
        guard var change = change(of: move) else { return }
        guard move.isRunning(in: image) else {
            // The end of a reassignment keeps a leader that is still a replica.
            guard change.replicas == move.to, move.to.first != move.from.first else { return }
            change.election = .preferred
            return append(change)
        }
        let kept = change.isr.filter(move.from.contains)
        let isHarmless = !kept.isEmpty && kept.count >= min(change.isr.count, move.from.count)
        guard bytesPerSecond == nil, isHarmless else {
            var move = move
            move.bytesPerSecond = bytesPerSecond ?? move.bytesPerSecond
            return running.append(move)
        }
        change.replicas = move.from
        change.isr = kept
        change.adding = []
        change.removing = []
        append(change)
    }

    /// Starts a move, unless the partition or its brokers have changed since it was planned.
    mutating func start(_ move: BalancerMove) {
        guard var change = change(of: move), mayStart(move, on: change.partition) else { return }
        change.reassign(to: move.to)
        if move.added.isEmpty {
            change.election = .preferred
        } else {
            running.append(move)
        }
        if PlantedBug.balancerHastyRemoval.isPlanted, change.isr.contains(where: move.to.contains) {
            change.isr.removeAll(where: move.removed.contains)
        }
        append(change)
    }

    private func mayStart(_ move: BalancerMove, on partition: PartitionImage) -> Bool {
        guard !partition.isReassigning, partition.replicas == move.from,
            partition.leader != PartitionImage.noLeader, move.added.allSatisfy(acceptsReplicas)
        else { return false }
        switch move.reason {
        case .replace: return move.removed.allSatisfy { !image.isActive($0) || marked.contains($0) }
        case .drain: return move.removed.allSatisfy(marked.contains)
        case .disk: return true
        case .balance, .leaders, .traffic: return partition.isr.count == move.from.count
        }
    }

    private func acceptsReplicas(_ id: Int32) -> Bool {
        guard let broker = image.brokers[id] else { return false }
        return broker.isActive && broker.hasUncordonedDirs && !marked.contains(id)
    }

    /// Returns a change that elects no unclean leader; `nil` if the topic has been deleted.
    private func change(of move: BalancerMove) -> PartitionChange? {
        guard let topic = image.topics[move.partition.topicID],
            let partition = topic[move.partition.index]
        else { return nil }
        var change = rules.changes(in: topic)(partition)
        change.election = .online
        return change
    }

    private mutating func append(_ change: PartitionChange) {
        if let record = change.record() { records.append(.partitionChangeRecord(record)) }
    }
}
