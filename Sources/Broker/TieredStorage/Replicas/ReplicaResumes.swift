import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage

/// Runs a `ReplicaResume` for each replica whose `ResumeMarker` needs work.
final class ReplicaResumes {
    private let context: TieringContext
    private let ownership: StoreOwnership
    private let queue = StoreQueue(limit: 16)
    private var running: Set<ObjectIdentifier> = []

    init(_ context: TieringContext, ownership: StoreOwnership) {
        self.context = context
        self.ownership = ownership
    }

    /// Handles a new view.
    func viewChanged() {
        let new = context.host.resuming.values.filter { !running.contains(ObjectIdentifier($0)) }
        for cell in new.sorted(by: { $0.topicPartition < $1.topicPartition }) {
            running.insert(ObjectIdentifier(cell))
            ReplicaResume(cell, context, ownership, queue) { [self] in
                running.remove(ObjectIdentifier(cell))
            }.advance()
        }
    }
}

extension PartitionReplica {
    /// Updates `resumeMarker` for a new state of the partition, and returns the assignment to
    /// adopt. That has no leader while the replica is withheld.
    package func assignment(_ image: PartitionImage, on node: Int32) -> PartitionAssignment {
        var assignment = PartitionAssignment(image)
        guard let marker = resumeMarker else { return assignment }
        if marker == .empty || marker == .elected {
            let isr = image.isr
            let isInSync = isr.count > 1 && isr.contains(node) && assignment.leader != .none
            let isNeeded = !isInSync && log.logEndOffset == .zero
            resumeMarker = !isNeeded ? .obsolete : image.leader == node ? .elected : .empty
        }
        if resumeMarker?.withholdsReplica == true { assignment.leader = .none }
        return assignment
    }
}
