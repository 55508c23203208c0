import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests publicly reported ACL bypasses. Each test is named after its advisory.
@Suite struct KnownBypassTests {
    private let guarded: GuardedNode
    private let alice: TestClient

    init() throws {
        guarded = try GuardedNode()
        alice = guarded.connect("alice")
        try guarded.set([
            ACL(.allow, "User:alice", .read, .topic, "orders"),
            ACL(.allow, "User:alice", .write, .topic, "orders"),
        ])
    }

    /// `Read` on a topic does not permit a replica fetch, which would advance the high watermark.
    @Test func cve_2018_1288_fetchAsAReplica() throws {
        var forged = TestClient.fetchRequest("orders", from: 0)
        forged.replicaID = 1
        let response = try alice.call(forged, version: 12)
        #expect(
            response.responses.flatMap(\.partitions).map(\.errorCode)
                == [KafkaError.topicAuthorizationFailed.rawValue])
        let honest = try alice.call(TestClient.fetchRequest("orders", from: 0), version: 12)
        #expect(honest.responses.flatMap(\.partitions).allSatisfy { $0.errorCode == 0 })
    }

    /// `Write` on a topic does not permit producing in another client's transaction.
    @Test func ghsa_47w3_66wq_cpxg_produceInATransaction() throws {
        let batch = try TestRecords.batch(
            ["x"],
            .init(
                producerID: ProducerID(7), producerEpoch: 0, baseSequence: 0, isTransactional: true)
        )
        for id in ["writer", nil] {
            var request = TestClient.produceRequest(batch, to: "orders")
            request.transactionalID = id
            let response = try alice.call(request, version: 12)
            #expect(
                response.responses.flatMap(\.partitionResponses).map(\.errorCode)
                    == [KafkaError.transactionalIDAuthorizationFailed.rawValue])
        }
    }
}
