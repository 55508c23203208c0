import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests that the causes of failed requests to the active controller are logged.
@Suite struct ControllerChannelTests {
    @Test func repeatedRejectionIsReportedOnce() throws {
        let node = try TestNode()
        node.controller.lifecycle.registered(epoch: 1000, now: node.clock.now.monotonicMs)
        for _ in 0..<2 {
            let request = InitProducerIDRequest(transactionalID: nil)
            #expect(try node.connect().call(request, version: 4).errorCode != 0)
        }
        let cause = "request to the active controller failed: STALE_BROKER_EPOCH"
        #expect(node.reports.all.count { $0.hasSuffix(cause) } == 1)
    }

    @Test func networkFailureIsReportedWithItsCause() throws {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        let other = try #require(cluster.active) % 3 + 1
        cluster.isolated = [other]
        _ = try cluster.ask(other, InitProducerIDRequest(transactionalID: nil), version: 4)
        let cause = "request to the active controller failed: node is unreachable"
        #expect(cluster[other].reports.all.contains { $0.contains(cause) })
    }
}
