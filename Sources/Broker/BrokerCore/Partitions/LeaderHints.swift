import ClusterController
import KafkaProtocol
import KafkaWire

/// The current leaders and their endpoints for partitions that a client requested from the wrong
/// broker (KIP-951). They save the client a Metadata request.
struct LeaderHints {
    private let view: BrokerView
    private let listener: String
    /// The endpoints of the reported leaders, in the order of first mention.
    ///
    /// Fetch and Produce use the same fields for them.
    private(set) var nodes: [ProduceResponse.NodeEndpoint] = []

    init(_ view: BrokerView, listener: String) {
        self.view = view
        self.listener = listener
    }

    /// Returns the leader to report with `error`, or `nil` if the error is not about leadership.
    mutating func leader(
        after error: KafkaError, id: KafkaUUID, name: String = "", _ partition: Int32
    ) -> (id: Int32, epoch: Int32)? {
        guard error == .notLeaderOrFollower || error == .fencedLeaderEpoch,
            let image = (id == .zero ? view.image.topics[name] : view.image.topics[id])?[partition]
        else { return nil }
        if !nodes.contains(where: { $0.nodeID == image.leader }),
            let broker = view.image.brokers[image.leader],
            let endpoint = broker.endpoint(of: listener)
        {
            nodes.append(
                .init(
                    nodeID: broker.id, host: endpoint.host, port: Int32(endpoint.port),
                    rack: broker.rack))
        }
        return (image.leader, image.leaderEpoch)
    }

    /// Writes the tagged fields that end a Produce or Fetch response, with the leaders' endpoints.
    func encodeNodes(to writer: inout WireWriter) throws(WireError) {
        guard !nodes.isEmpty else { return writer.writeUnsignedVarint(0) }
        writer.writeUnsignedVarint(1)
        let start = writer.beginTagged(0)
        try writer.write(nodes, compact: true, version: ProduceResponse.validVersions.upperBound)
        writer.endTagged(from: start)
    }
}
