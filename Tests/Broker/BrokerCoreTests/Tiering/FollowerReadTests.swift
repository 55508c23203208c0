import KafkaProtocol
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Consumers that read remote offsets from a follower (KIP-392).
@Suite struct FollowerReadTests {
    private let topic: ReplicatedTopic

    /// Node 2 leads. The first three of the four records of node 3 are only in the store.
    init() throws {
        let store = MemoryStore()
        let configs = [
            "remote.storage.enable": "true", "retention.ms": "-1", "local.retention.bytes": "1",
        ]
        let topic = try ReplicatedTopic(replicas: [2, 3], configs: configs) {
            TestStores(own: store)
        }
        self.topic = topic
        let cluster = topic.cluster
        let logs = try [topic.log(2), topic.log(3)]
        for sequence in Int32(0)..<3 {
            try topic.produce(sequence)
            for log in logs {
                try log.rollActiveSegment(olderThanMs: 0, now: cluster.clock.now.wallMs)
            }
        }
        try topic.produce(3)
        try cluster.run(ms: 10_000) {
            cluster[3].maintain { $0.applyRetention(now: cluster.clock.now.wallMs) }
            return logs[1].localStartOffset == Offset(3)
        }
    }

    /// Returns the error or the values of one fetch from the follower.
    private func fetch(from offset: Int64) throws -> [String?] {
        let client = topic.cluster[3].connect()
        defer { client.disconnect() }
        var request = TestClient.fetchRequest("t", from: offset, maxWaitMs: 500)
        request.isolationLevel = 1
        try client.send(request, version: 12)
        var found: TestClient.Answer<FetchResponse>?
        try topic.cluster.run {
            found = try client.receive(FetchResponse.self, version: 12)
            return found != nil
        }
        let response = try #require(found)
        let data = try #require(response.message.responses.first?.partitions.first)
        guard data.errorCode == 0 else { return [KafkaError(code: data.errorCode).name] }
        return try response.records(data.records).map(\.text)
    }

    @Test(arguments: [false, true]) func aFollowerServesRemoteRecords(restarts: Bool) throws {
        if restarts {
            topic.cluster.kill(3)
            try topic.cluster.start(3)
            try topic.cluster.run { try fetch(from: 3) == ["7:3"] }
        }
        for offset in 0..<Int64(3) { #expect(try fetch(from: offset) == ["7:\(offset)"]) }
        #expect(topic.leader == 2)
    }

    /// This error, unlike OFFSET_OUT_OF_RANGE, returns a consumer to the leader at the same offset.
    @Test func aFollowerWithoutAccessToTheStoreReturnsARetriableError() throws {
        try topic.stores(3).fails = { _ in StoreError(.rejected, "access is denied") }
        #expect(try fetch(from: 0) == ["KAFKA_STORAGE_ERROR"])
        #expect(topic.hasReported("access is denied", on: 3))
        #expect(try topic.values(0..<1) == ["7:0"])
    }
}
