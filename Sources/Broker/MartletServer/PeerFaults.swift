import BrokerCore
import BrokerMetrics
import ClusterPeers
import Synchronization

/// Logs the connections to other nodes that keep failing or reached the wrong process, and counts
/// the latter. It may be used from any thread.
final class PeerFaults: Sendable {
    private let count = Atomic(0)
    private let outages = Mutex(PeerOutages())
    private let log: EventLog

    init(_ log: EventLog) { self.log = log }

    /// Records a failure of a connection, or its first response.
    func record(_ contact: PeerContact) {
        let address = contact.endpoint.description
        switch outages.withLock({ $0.record(contact) }) {
        case nil: break
        case .recovered: log.report(.network(.peerReachable(address: address)))
        case .failing(let ms):
            log.report(
                .network(
                    .peerUnreachable(
                        node: contact.node.rawValue, address: address,
                        reason: contact.failure ?? "", seconds: ms / 1000)))
        }
    }

    /// Records a connection that reached the wrong process.
    func misrouted(node: Int32, at endpoint: PeerEndpoint) {
        count.add(1, ordering: .relaxed)
        log.report(.network(.misrouted(node: node, address: endpoint.description)))
    }

    /// Returns the number of misrouted connections.
    func metric() -> MetricFamily {
        MetricFamily(
            MetricName("martlet_misrouted_connections_total"), .counter,
            "Connections to another node's address that reached a different node or cluster.",
            count.load(ordering: .relaxed))
    }
}
