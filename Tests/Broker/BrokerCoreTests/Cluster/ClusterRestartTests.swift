import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// Tests the registration of a broker id whose session a new active controller has inherited.
@Suite struct ClusterRestartTests {
    @Test(arguments: [[Int32(1), 2, 3, 4], [4, 3, 2, 1], [2, 4, 1, 3]])
    func killedClusterServesWithoutWaitingForSessions(order: [Int32]) throws {
        let cluster = try TestCluster(nodes: 4)
        try cluster.runUntilServing()
        for id in order { cluster.kill(id) }
        for id in order {
            try cluster.start(id)
            try cluster.run(for: 30)
        }
        try cluster.run(ms: 1000) {
            cluster.nodes.values.allSatisfy {
                $0.serves && $0.controller.metadata.ownRegistration?.isActive == true
            }
        }
    }

    /// How the probes of the registered broker end.
    enum Probe: Sendable { case answered, refused, closed, timedOut }

    /// A restarted controller has inherited the session of broker 10, whose id another process
    /// requests. That process has the same directory id, as with a cloned disk.
    @Test(arguments: [
        (Probe.refused, true, true), (.refused, false, true), (.closed, true, true),
        (.closed, false, false), (.timedOut, true, false), (.answered, true, false),
    ])
    func probeDecidesOnDuplicate(probe: Probe, hasSamePort: Bool, isAccepted: Bool) throws {
        let node = try restartedController()
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        var request = duplicate(on: node)
        if !hasSamePort { request.listeners[0].port += 1 }
        let outcome: PeerOutcome =
            switch probe {
            case .answered: .answered(version: 0, body: [])
            case .refused: .failed(.refused("down"))
            case .closed: .failed(.closed("reset by a proxy"))
            case .timedOut: .failed(.timedOut)
            }
        var error = KafkaError.duplicateBrokerRegistration
        for _ in 0..<20 where error != .none {
            error = KafkaError(code: try client.call(request).errorCode)
            for sent in node.takePeerRequests() { node.respondAsPeer(sent, outcome) }
            node.advance(ms: 100)
        }
        #expect(error == (isAccepted ? KafkaError.none : .duplicateBrokerRegistration))
    }

    /// The live broker's advertised port may refuse connections, for example if its host name now
    /// resolves to the duplicate.
    @Test(arguments: [false, true])
    func heartbeatOutweighsRefusedProbe(isHeartbeatFirst: Bool) throws {
        let node = try restartedController()
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        let rejection = KafkaError.duplicateBrokerRegistration.rawValue
        if !isHeartbeatFirst {
            #expect(try client.call(duplicate(on: node)).errorCode == rejection)
        }
        try sendHeartbeat(to: node)
        for _ in 0..<20 {
            for sent in node.takePeerRequests() { node.respondAsPeer(sent, .failed(.refused(""))) }
            node.advance(ms: 100)
            #expect(try client.call(duplicate(on: node)).errorCode == rejection)
        }
        #expect(node.view.image.brokers[10]?.isActive == true)
    }

    private func restartedController() throws -> TestNode {
        let node = try TestNode { $0.isBroker = false }
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        try #require(
            try client.call(BrokerRegistrationRequest(broker: 10, of: node)).errorCode == 0)
        try sendHeartbeat(to: node)
        return try node.restartedAfterKill()
    }

    private func duplicate(on node: TestNode) -> BrokerRegistrationRequest {
        var request = BrokerRegistrationRequest(broker: 10, of: node)
        request.incarnationID = KafkaUUID(high: 7, low: 7)
        return request
    }

    private func sendHeartbeat(to node: TestNode) throws {
        let epoch = try #require(node.view.image.brokers[10]).epoch
        let request = BrokerHeartbeatRequest(
            brokerID: 10, brokerEpoch: epoch, currentMetadataOffset: epoch)
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        try #require(try client.call(request).isFenced == false)
    }
}
