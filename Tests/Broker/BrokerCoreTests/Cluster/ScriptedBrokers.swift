import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// A sole controller, and connections that act as its unfenced brokers, with ids from 10 on.
final class ScriptedBrokers {
    let node: TestNode
    let ids: Range<Int32>
    private(set) var clients: [Int32: TestClient] = [:]
    /// The number of metadata log flushes that registering and unfencing the brokers took.
    private(set) var flushes = 0

    init(count: Int32) throws {
        node = try TestNode { $0.isBroker = false }
        ids = 10..<10 + count
        node.fileSystem.fail(.init(after: 1 << 20, operation: "sync", suffix: ".log"))
        let before = try #require(node.fileSystem.callsToFailure)
        node.holdsControllerJobs = true
        for id in ids {
            clients[id] = node.connect(listener: "CONTROLLER", serves: .controller)
            var request = BrokerRegistrationRequest(broker: id, of: node)
            request.features.append(
                .init(
                    name: SupportedFeatures.longPolls, minSupportedVersion: 0,
                    maxSupportedVersion: 1))
            try clients[id]?.send(request, version: 4)
        }
        node.runControllerJobs()
        for id in ids { try clients[id]?.send(heartbeat(id), version: 1) }
        node.runControllerJobs()
        node.holdsControllerJobs = false
        for client in clients.values { while node.takeAnswer(client.id) != nil {} }
        flushes = before - (try #require(node.fileSystem.callsToFailure))
    }

    var fenced: [Int32] { ids.filter { node.view.image.brokers[$0]?.isFenced != false } }

    func heartbeat(_ id: Int32) -> BrokerHeartbeatRequest {
        BrokerHeartbeatRequest(
            brokerID: id, brokerEpoch: node.view.image.brokers[id]?.epoch ?? -1,
            currentMetadataOffset: node.controller.committedEnd.rawValue - 1)
    }

    /// Sends a heartbeat of each broker, which must get a response immediately.
    func sendHeartbeats(_ brokers: some Sequence<Int32>) throws {
        for id in brokers { try #require(try clients[id]?.call(heartbeat(id)).isFenced == false) }
    }

    func createTopic(_ name: String = "t", on replicas: [Int32]) throws {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: name, numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: replicas)])
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        try #require(try client.call(CreateTopicsRequest(topics: [topic])).topics[0].errorCode == 0)
    }

    /// Opens new connections for the brokers.
    func reconnect(_ brokers: some Sequence<Int32>) {
        for id in brokers {
            clients[id] = node.connect(listener: "CONTROLLER", serves: .controller)
        }
    }

    /// Runs the controller. The `alive` brokers send a heartbeat every second, and probes fail for
    /// the `failing` ones.
    func run(
        ms: Int64, alive: [Int32] = [], failing: [Int32] = [],
        with failure: PeerFailure = .refused("down")
    ) throws {
        for elapsed in stride(from: 0, to: ms, by: 50) {
            if elapsed % 1000 == 0 { try sendHeartbeats(alive) }
            for probe in node.takePeerRequests() {
                let fails = failing.contains(probe.request.node.rawValue)
                node.respondAsPeer(
                    probe, fails ? .failed(failure) : .answered(version: 0, body: []))
                node.runTimers()
            }
            node.advance(ms: 50)
        }
    }

    var faults: NetworkFaults { node.controller.report().counts.network }
    var partition: PartitionImage? { node.view.image.topics["t"]?[0] }
}
