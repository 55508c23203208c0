import ClusterController
import NIOConcurrencyHelpers

/// Whether a node has caught up since it started, so that a rolling restart may stop the next one
/// (`/ready?in-sync`).
///
/// A node stays caught up. If readiness followed the ISR or the quorum afterwards, an overload or
/// the loss of the controllers would remove all brokers from their load balancer at once.
final class CatchUp: Sendable {
    /// The condition that a node does not meet yet. The raw value is the probe's status.
    enum Obstacle: String {
        case noController = "no-controller"
        case replicasBehind = "catching-up"
    }

    private let isComplete = NIOLockedValueBox(false)

    /// Returns `nil` if the node has caught up, now or in an earlier call.
    func obstacle(hasController: () -> Bool, isInSync: () -> Bool) -> Obstacle? {
        if isComplete.withLockedValue({ $0 }) { return nil }
        guard hasController() else { return .noController }
        guard isInSync() else { return .replicasBehind }
        isComplete.withLockedValue { $0 = true }
        return nil
    }

    /// Returns whether `broker` is in the ISR of each partition that it replicates.
    ///
    /// Two kinds of replica do not count. That of a leaderless partition cannot catch up, and may
    /// wait for a broker that starts only after this one is ready. One that a reassignment is
    /// adding was not in the ISR before the restart.
    static func isInSync(_ broker: Int32, in image: MetadataImage) -> Bool {
        image.topics.sorted.allSatisfy { topic in
            topic.partitions.allSatisfy {
                !$0.hasReplica(on: broker) || $0.leader == PartitionImage.noLeader
                    || $0.isr.contains(broker) || $0.addingReplicas.contains(broker)
            }
        }
    }
}
