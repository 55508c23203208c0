import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Appends that cannot open a file for lack of a descriptor.
@Suite struct DescriptorShortageTests {
    @Test(arguments: [".snapshot", ".log", ".index", ".timeindex"], [Int32(23), 24])
    func failedRollIsRetriableAndLosesNothing(suffix: String, code: Int32) throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("t", configs: ["segment.ms": "1000"])
        try client.produce(["a"], to: "t")
        node.fileSystem.fail(.init(operation: "create", suffix: suffix, code: code))
        let late = try TestRecords.batch(["late"], timestamp: node.clock.now.wallMs + 5000)
        let response = try client.call(TestClient.produceRequest(late, to: "t"), version: 12)
        let error = response.responses[0].partitionResponses[0].errorCode
        #expect(error == KafkaError.kafkaStorageError.rawValue)
        #expect(node.failure == nil)
        #expect(node.reports.all.contains { $0.contains("out of file descriptors") })
        // This record needs no new segment.
        #expect(try client.produce(["b"], to: "t") == 1)
        for next in [try node.restartedAfterKill(), try node.restarted()] {
            #expect(try next.connect().fetch("t").map(\.text) == ["a", "b"])
            #expect(try next.connect().produce(["c"], to: "t") == 2)
        }
    }
}
