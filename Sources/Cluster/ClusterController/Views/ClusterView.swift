import KafkaProtocol
import KafkaWire

/// The cluster as seen by the clients of one listener.
///
/// A view is created per request. It computes the available brokers once, then visits only the
/// partitions that the response needs.
public struct ClusterView: Sendable {
    public let image: MetadataImage
    /// The listener that received the request. Responses use the endpoints of the same name.
    public let listener: String
    public let clusterID: String
    /// The broker to send administrative requests to; -1 when there is none.
    public let controllerID: Int32
    /// Brokers that are not fenced and have the listener.
    private let available: Set<Int32>

    /// Creates the view of `image` for clients of `listener`.
    ///
    /// - Parameter controllerID: The controller id to report if that broker is available. Otherwise
    ///   the lowest available id is reported, since every broker forwards requests to the
    ///   controller.
    public init(
        image: MetadataImage, listener: String, clusterID: String, controllerID: Int32? = nil
    ) {
        self.image = image
        self.listener = listener
        self.clusterID = clusterID
        available = Set(
            image.brokers.values.filter { !$0.isFenced && $0.endpoint(of: listener) != nil }
                .map(\.id))
        if let controllerID, available.contains(controllerID) {
            self.controllerID = controllerID
        } else {
            self.controllerID = available.min() ?? -1
        }
    }

    /// The endpoints of all brokers that clients may connect to, sorted by id.
    public var endpoints: [(broker: BrokerRegistration, endpoint: Endpoint)] {
        endpoints(lingering: [])
    }

    /// Returns the endpoints of the available brokers and of the fenced brokers in `lingering`.
    func endpoints(
        lingering: Set<Int32>
    ) -> [(broker: BrokerRegistration, endpoint: Endpoint)] {
        image.sortedBrokers.compactMap { broker in
            guard available.contains(broker.id) || lingering.contains(broker.id) else { return nil }
            return broker.endpoint(of: listener).map { (broker, $0) }
        }
    }

    /// Whether clients can connect to the broker.
    func isAvailable(_ broker: Int32) -> Bool { available.contains(broker) }

    /// Whether the broker is known and has the listener, fenced or not.
    func hasListener(_ broker: Int32) -> Bool {
        available.contains(broker) || image.brokers[broker]?.endpoint(of: listener) != nil
    }

    /// Returns the replicas whose broker is unavailable or whose directory has failed.
    func offlineReplicas(of partition: PartitionImage) -> [Int32] {
        var offline: [Int32] = []
        for (index, broker) in partition.replicas.enumerated() {
            let isOnline =
                available.contains(broker)
                && image.brokers[broker]?.isOnline(partition.directories[index]) == true
            if !isOnline { offline.append(broker) }
        }
        return offline
    }
}
