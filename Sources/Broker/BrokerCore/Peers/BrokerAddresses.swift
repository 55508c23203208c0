import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaWire

extension BrokerView {
    /// `request.timeout.ms`: the timeout for requests to other nodes, including forwarded requests.
    var requestTimeoutMs: Int64 { transactionSettings.markerTimeoutMs }

    /// Returns another broker's endpoint, or `nil` for this broker or an unregistered one.
    func remote(_ broker: Int32) -> PeerEndpoint? {
        broker == settings.nodeID.rawValue ? nil : endpoint(of: BrokerID(broker))
    }

    /// Returns why a registered broker has no endpoint, or `nil` if it has one or is not
    /// registered.
    func missingListener(of broker: BrokerID) -> String? {
        guard image.brokers[broker.rawValue] != nil, endpoint(of: broker) == nil else { return nil }
        return "it has no listener \(settings.replication.listener); give all brokers the same "
            + "inter.broker.listener.name"
    }

    /// Returns the remote coordinator of a transactional id, or `nil` if this broker is the
    /// coordinator or there is none.
    func remoteCoordinator(
        ofTransaction id: String
    ) -> (broker: BrokerID, endpoint: PeerEndpoint)? {
        guard let partitions = image.topics[TopicName.transactionState]?.partitions,
            !partitions.isEmpty
        else { return nil }
        let number = CoordinatorPartition.of(id, partitions: Int32(clamping: partitions.count))
        let leader = partitions[Int(number)].leader
        return remote(leader).map { (BrokerID(leader), $0) }
    }
}
