import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire
import Testing

@testable import BrokerCore

/// A name in a request never matches a name that is only canonically equivalent to it.
@Suite struct UnicodeRequestTests {
    private let composed = "Jos\u{E9}"
    private let decomposed = "Jose\u{301}"
    /// Equal to "Kafka" as a `String`.
    private let kelvin = "\u{212A}afka"
    private let guarded: GuardedNode

    init() throws {
        guarded = try GuardedNode(tokens: DelegationTokenSettings(secret: "secret"))
        try guarded.admin.createTopic("Kafka")
    }

    private func errors(_ codes: [Int16]) -> [KafkaError] { codes.map { KafkaError(code: $0) } }

    private func produce(to topic: String, _ client: TestClient) throws -> [KafkaError] {
        let request = TestClient.produceRequest(try TestRecords.batch(["a"]), to: topic)
        let response = try client.call(request, version: 12)
        return errors(response.responses.flatMap(\.partitionResponses).map(\.errorCode))
    }

    @Test func equivalentTopicNameReachesNoTopic() throws {
        let admin = guarded.admin
        // The first request fills the loop's cache of the last topic.
        #expect(try produce(to: "Kafka", admin) == [.none])
        #expect(try produce(to: kelvin, admin) == [.unknownTopicOrPartition])
        let fetched = try admin.call(TestClient.fetchRequest(kelvin), version: 12)
        #expect(
            errors(fetched.responses.flatMap(\.partitions).map(\.errorCode))
                == [.unknownTopicOrPartition])
        let metadata = try admin.call(
            MetadataRequest(topics: [.init(name: "Kafka"), .init(name: kelvin)]))
        #expect(errors(metadata.topics.map(\.errorCode)) == [.none, .invalidTopicException])
        let deleted = try admin.call(DeleteTopicsRequest(topics: [.init(name: kelvin)]))
        #expect(errors(deleted.responses.map(\.errorCode)) == [.unknownTopicOrPartition])
        #expect(try admin.fetch("Kafka").count == 1)
    }

    @Test func fetchSessionKeepsEquivalentTopicNamesApart() throws {
        var request = TestClient.fetchRequest("Kafka")
        request.topics += TestClient.fetchRequest(kelvin).topics
        request.sessionEpoch = 0
        let response = try guarded.admin.call(request, version: 12)
        #expect(response.sessionID != 0)
        #expect(response.responses.map(\.topic).hasSameBytes(as: ["Kafka", kelvin]))
        #expect(
            errors(response.responses.flatMap(\.partitions).map(\.errorCode))
                == [.none, .unknownTopicOrPartition])
    }

    @Test func equivalentTopicNameDoesNotBypassADeniedPrefix() throws {
        try guarded.set([
            ACL(.allow, "User:alice", .all, .topic, "*"),
            ACL(.deny, "User:alice", .all, .topic, "Ka", .prefixed),
        ])
        let alice = guarded.connect("alice")
        #expect(try produce(to: kelvin, alice) == [.unknownTopicOrPartition])
        // The connection's cache of grants now holds the other spelling.
        #expect(try produce(to: "Kafka", alice) == [.topicAuthorizationFailed])
        let truncated = try alice.call(
            DeleteRecordsRequest(
                topics: [kelvin, "Kafka"].map { .init(name: $0, partitions: [.init(offset: 0)]) },
                timeoutMs: 1000))
        #expect(
            errors(truncated.topics.flatMap(\.partitions).map(\.errorCode))
                == [.unknownTopicOrPartition, .topicAuthorizationFailed])
    }

    @Test func equivalentACLsAreNotDuplicates() throws {
        let names = [decomposed, composed]
        try guarded.set(
            names.flatMap { group in names.map { ACL(.allow, "User:\($0)", .read, .group, group) } }
        )
        let response = try guarded.admin.call(
            DescribeAclsRequest(
                resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
                principalFilter: nil, hostFilter: nil, operation: 1, permissionType: 1))
        #expect(response.resources.map(\.resourceName).hasSameBytes(as: names))
        #expect(response.resources.map(\.acls.count) == [2, 2])
    }

    @Test func findCoordinatorDeniesOneSpelling() throws {
        try guarded.set([ACL(.allow, "User:alice", .describe, .group, composed)])
        let response = try guarded.connect("alice").call(
            FindCoordinatorRequest(coordinatorKeys: [composed, decomposed]))
        #expect(
            errors(response.coordinators.map(\.errorCode)) == [.none, .groupAuthorizationFailed])
    }

    @Test func tokenBelongsToOneSpelling() throws {
        let token = try guarded.connect(composed).call(
            CreateDelegationTokenRequest(maxLifetimeMs: -1))
        let other = guarded.connect(decomposed)
        #expect(try other.call(DescribeDelegationTokenRequest(owners: nil)).tokens.isEmpty)
        let renewed = try other.call(RenewDelegationTokenRequest(hmac: token.hmac))
        #expect(KafkaError(code: renewed.errorCode) == .delegationTokenOwnerMismatch)
    }

    @Test func equivalentUsersHaveTheirOwnQuota() throws {
        let node = try TestNode()
        let admin = node.connect()
        try admin.createTopic("t")
        _ = try admin.call(
            AlterClientQuotasRequest(entries: [
                .init(
                    entity: [.init(entityType: "user", entityName: nil)],
                    ops: [.init(key: "producer_byte_rate", value: 1000)])
            ]))
        func throttleMs(_ user: String, bytes: Int) throws -> Int32 {
            let batch = try TestRecords.batch([String(repeating: "x", count: bytes)])
            return try node.connect(as: Principal(user: user))
                .call(TestClient.produceRequest(batch, to: "t"), version: 12).throttleTimeMs
        }
        #expect(try throttleMs(composed, bytes: 50_000) > 0)
        #expect(try throttleMs(decomposed, bytes: 1) == 0)
        #expect(try throttleMs(composed, bytes: 1) > 0)
    }
}
