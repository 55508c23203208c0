import BrokerCore
import BrokerMetrics
import ClusterPeers
import Synchronization

/// Logs and counts the connections to other nodes that reached the wrong process.
final class MisroutedConnections: Sendable {
    private let count = Atomic(0)

    /// Records one connection. May be called from any thread.
    func record(node: Int32, at endpoint: PeerEndpoint, in log: EventLog) {
        count.add(1, ordering: .relaxed)
        log.report(.network(.misrouted(node: node, address: endpoint.description)))
    }

    /// Returns the counter.
    func metric() -> MetricFamily {
        MetricFamily(
            MetricName("martlet_misrouted_connections_total"), .counter,
            "Connections to another node's address that reached a different node or cluster.",
            count.load(ordering: .relaxed))
    }
}
