import KafkaProtocol
import Testing

@testable import BrokerCore

/// Tests the timeouts of delayed requests.
@Suite struct DeadlineTests {
    @Test func prunesOnlyDeadlinesOfCompletedRequests() throws {
        let node = try TestNode()
        let writer = node.connect()
        let reader = node.connect()
        try writer.createTopic("words", partitions: 2)
        try reader.send(TestClient.fetchRequest("words", partition: 1, maxWaitMs: 500), version: 12)
        for _ in 0..<500 {
            try writer.produce(["word"], to: "words")
            #expect(node.loops[0].delayed.deadlineCount < 100)
        }
        node.advance(ms: 499)
        #expect(try reader.receive(FetchResponse.self, version: 12) == nil)
        node.advance(ms: 1)
        #expect(try reader.receive(FetchResponse.self, version: 12) != nil)
    }

    @Test func oneTimerDiscardsAllStaleDeadlines() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        for _ in 0..<10 {
            try client.produce(["word"], to: "words")
            node.advance(ms: 10)
        }
        node.advance(ms: 900)
        #expect(node.loops[0].delayed.deadlineCount == 0)
    }
}
