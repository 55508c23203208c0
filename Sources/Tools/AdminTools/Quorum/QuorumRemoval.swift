import MartletClient
import ToolSupport

/// Removes a controller from the voters, and optionally unregisters it.
struct QuorumRemoval {
    let nodeID: BrokerID
    /// The directory ID of the controller's metadata log directory.
    let directoryID: KafkaUUID
    let unregisters: Bool

    /// Removes the voter and, if requested, unregisters the controller; returns once that is
    /// committed. If unregistering was requested, a failure includes the command that completes it.
    func run(_ cluster: AdminSession) throws {
        let id = nodeID
        let directory = directoryID
        do { try cluster.call { try await $0.removeRaftVoter(id, directory: directory) } } catch {
            guard unregisters else { throw error }
            throw Failure("Failed to remove KRaft voter \(id): \(error.cause).", remedy: remedy)
        }
        guard unregisters else { return }
        do { try cluster.unregisterController(id) } catch {
            throw Failure("Failed to unregister controller \(id): \(error.cause).", remedy: remedy)
        }
    }

    private var remedy: String {
        "To unregister the controller from the cluster, run "
            + "`kafka-cluster.sh unregister-controller --id \(nodeID)`."
    }
}
