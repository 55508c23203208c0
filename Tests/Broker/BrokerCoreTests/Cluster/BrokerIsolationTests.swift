import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests that a broker sends its clients away only if it has been fenced without learning of it.
@Suite struct BrokerIsolationTests {
    private func servesMetadata(_ node: TestNode) throws -> Bool {
        let client = node.connect()
        try client.send(MetadataRequest(topics: []), version: 12)
        return client.closeReason == nil
    }

    @Test(arguments: [false, true], [false, true])
    func brokerWithoutMetadataClosesClientConnections(isVoter: Bool, sendsHeartbeats: Bool) throws {
        let cluster = try TestCluster(nodes: 3, voters: isVoter ? 3 : 1)
        try cluster.runUntilServing()
        let active = try #require(cluster.active)
        let victim = active % 3 + 1
        let idle = cluster[victim].connect()
        cluster.isUnreachable = { sender, request in
            sender == victim && request.node == BrokerID(active)
                && (request.lane == .quorumFetch || !sendsHeartbeats)
        }
        // The fetch in flight still delivers the first topic.
        for name in ["a", "b"] {
            let request = CreateTopicsRequest(
                topics: [.init(name: name, numPartitions: 3, replicationFactor: 3)])
            _ = try cluster.ask(active, request, controller: true)
        }
        try cluster.run(ms: 16_000) { idle.closeReason != nil }
        #expect(cluster[active].view.image.brokers[victim]?.isFenced == true)
        #expect(try !servesMetadata(cluster[victim]) && servesMetadata(cluster[active]))
        #expect(cluster[victim].controller.report().counts.network.isIsolated)
        #expect(try cluster.ask(victim, ApiVersionsRequest(), version: 0).errorCode == 0)
        cluster.isUnreachable = { _, _ in false }
        try cluster.runUntilServing()
        #expect(try servesMetadata(cluster[victim]))
    }

    @Test func lossOfAllControllersIsolatesNoBroker() throws {
        let cluster = try TestCluster(nodes: 3, voters: 1)
        try cluster.runUntilServing()
        cluster.kill(1)
        try cluster.run(for: 15_000)
        #expect(cluster.requestCounts[2]?[.apiVersions] != nil)
        #expect(try servesMetadata(cluster[2]) && servesMetadata(cluster[3]))
    }
}
