import KafkaProtocol
import Testing

@testable import BrokerCore

/// Tests the quota on a client's share of event loop time (KIP-124).
@Suite struct TimeQuotaTests {
    @Test func debtIsCappedByQuotaWindows() throws {
        let node = try TestNode()
        try node.connect().setQuota("request_percentage", to: 0.1)
        func pause(afterMs idle: Int64 = 0, takingMs: Int64 = 0) throws -> Int32 {
            node.clock.advance(ms: idle)
            let response = try node.connect().call(MetadataRequest())
            node.clock.advance(ms: takingMs)
            node.loops[0].worked(until: node.clock.now.monotonicNs)
            return response.throttleTimeMs
        }

        // This request uses the client's allowance for 2000 s.
        #expect(try pause(takingMs: 2000) == 0)
        #expect(try pause() == 1000)
        #expect(try pause(afterMs: 9500) == 501)
        #expect(try pause(afterMs: 600) == 0)
    }

    @Test func fetchResponseCarriesThrottleTime() throws {
        let node = try TestNode()
        try node.connect().createTopic("words")
        try node.connect().setQuota("request_percentage", to: 0.1)
        _ = try node.connect().call(MetadataRequest())
        node.clock.advance(ms: 2000)
        node.loops[0].worked(until: node.clock.now.monotonicNs)
        let response = try node.connect().call(TestClient.fetchRequest("words"), version: 12)
        #expect(response.throttleTimeMs == 1000)
    }
}
