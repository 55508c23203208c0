import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests what ACLs hide from clients. `AuthorizationMatrixTests` covers the error codes.
@Suite struct HiddenThingsTests {
    let guarded: GuardedNode
    let alice: TestClient

    init() throws {
        guarded = try GuardedNode()
        alice = guarded.connect("alice")
        for topic in ["payments", "salaries"] { try guarded.admin.createTopic(topic) }
    }

    private func allow(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String
    ) -> ACL { ACL(.allow, "User:alice", operation, resource, name) }

    @Test func listingsOmitUnauthorizedResources() throws {
        try guarded.set([allow(.read, .topic, "orders")])
        let all = try alice.call(MetadataRequest(topics: nil))
        #expect(all.topics.compactMap(\.name) == ["orders"])
        let pages = try alice.call(DescribeTopicPartitionsRequest())
        #expect(pages.topics.compactMap(\.name) == ["orders"])
    }

    /// An unauthorized client gets the same response whether or not the topic exists.
    @Test func deniedClientCannotDetectTopicExistence() throws {
        try guarded.set([])
        let found = try alice.call(
            MetadataRequest(topics: [.init(name: "salaries"), .init(name: "nothing")]))
        #expect(found.topics.map(\.errorCode) == [29, 29])
        #expect(found.topics.map(\.topicID) == [.zero, .zero])
        #expect(found.topics.allSatisfy { $0.partitions.isEmpty })
        let offsets = try alice.call(
            ListOffsetsRequest(
                replicaID: -1,
                topics: ["salaries", "nothing"].map {
                    .init(name: $0, partitions: [.init(timestamp: -1)])
                }))
        #expect(offsets.topics.flatMap(\.partitions).map(\.errorCode) == [29, 29])
        let deleted = try alice.call(
            DeleteTopicsRequest(topics: [.init(name: "salaries"), .init(name: "nothing")]))
        #expect(deleted.responses.map(\.errorCode) == [29, 29])
        // A request by topic id does not reveal the topic's name.
        let id = try #require(guarded.node.view.image.topics["salaries"]?.id)
        let byID = try alice.call(DeleteTopicsRequest(topics: [.init(topicID: id)]))
        #expect(byID.responses.map(\.name) == [nil] && byID.responses.map(\.errorCode) == [29])
    }

    /// Auto-creation requires `Create` on the topic or on the cluster.
    @Test func autoCreationRequiresPermission() throws {
        try guarded.set([allow(.describe, .topic, "new")])
        let request = MetadataRequest(topics: [.init(name: "new")])
        #expect(try alice.call(request).topics.map(\.errorCode) == [29])
        #expect(guarded.node.view.image.topics["new"] == nil)
        try guarded.set([allow(.describe, .topic, "new"), allow(.create, .topic, "new")])
        #expect(try alice.call(request).topics.map(\.errorCode) != [29])
        #expect(guarded.node.view.image.topics["new"] != nil)
    }

    @Test func authorizedOperationsMatchACLs() throws {
        try guarded.set([
            allow(.write, .topic, "orders"), allow(.describe, .cluster, ACLResource.clusterName),
        ])
        let response = try alice.call(
            MetadataRequest(
                topics: [.init(name: "orders")], includeTopicAuthorizedOperations: true))
        // Write, and Describe, which it implies.
        #expect(response.topics[0].topicAuthorizedOperations == 1 << 4 | 1 << 8)
        let cluster = try alice.call(
            DescribeClusterRequest(includeClusterAuthorizedOperations: true))
        #expect(cluster.clusterAuthorizedOperations == 1 << 8)
        let stranger = try guarded.connect("bob").call(
            DescribeClusterRequest(includeClusterAuthorizedOperations: true))
        #expect(stranger.clusterAuthorizedOperations == 0)
    }

    /// A client that claims to be a replica can read no records, including uncommitted ones.
    @Test func replicaFetchRequiresClusterAction() throws {
        try guarded.set([allow(.all, .topic, "*")])
        let asReplica = FetchRequest(
            replicaID: 2, topics: [.init(topic: "orders", partitions: [.init(partition: 0)])])
        func errors(_ client: TestClient) throws -> [Int16] {
            try client.call(asReplica, version: 12).responses.flatMap(\.partitions)
                .map(\.errorCode)
        }
        #expect(try errors(alice) == [29])
        try guarded.set([allow(.clusterAction, .cluster, ACLResource.clusterName)])
        #expect(try errors(alice) != [29])
    }

    /// A connection's cached grants are re-evaluated when the ACLs change.
    @Test func deletedACLNoLongerApplies() throws {
        let request = FetchRequest(
            topics: [.init(topic: "orders", partitions: [.init(partition: 0)])])
        func error() throws -> Int16? {
            try alice.call(request, version: 12).responses.first?.partitions.first?.errorCode
        }
        try guarded.set([allow(.read, .topic, "orders")])
        #expect(try error() == 0)
        #expect(try error() == 0)
        try guarded.set([])
        #expect(try error() == 29)
    }

    /// A subscription pattern matches only topics that the member may describe.
    @Test func patternsMatchOnlyAuthorizedTopics() throws {
        try guarded.set([
            allow(.read, .group, "readers"), allow(.describe, .topic, "orders"),
            allow(.describe, .group, "readers"),
        ])
        let joined = try alice.call(
            ConsumerGroupHeartbeatRequest(
                groupID: "readers", memberID: "m", rebalanceTimeoutMs: 1000,
                subscribedTopicRegex: ".*", topicPartitions: []))
        let orders = try #require(guarded.node.view.image.topics["orders"]?.id)
        #expect(joined.errorCode == 0)
        #expect(joined.assignment?.topicPartitions.map(\.topicID) == [orders])
    }

    /// A request for all offsets returns only topics that the client may describe.
    @Test func omitsOffsetsOfUnauthorizedTopics() throws {
        let commit = OffsetCommitRequest(
            groupID: "readers",
            topics: ["orders", "salaries"].map {
                .init(name: $0, partitions: [.init(partitionIndex: 0, committedOffset: 0)])
            })
        let committed = try guarded.admin.call(commit, version: 9)
        #expect(committed.topics.flatMap(\.partitions).map(\.errorCode) == [0, 0])
        try guarded.set([allow(.describe, .group, "readers"), allow(.read, .topic, "orders")])
        let found = try alice.call(
            OffsetFetchRequest(groups: [.init(groupID: "readers", topics: nil)]), version: 9)
        #expect(found.groups.flatMap(\.topics).map(\.name) == ["orders"])
    }

    /// Brokers need the tables' offsets for retention, and no others.
    @Test func clusterActionRevealsOnlyTheOffsetsOfTables() throws {
        let groups = ["martlet-tables", "readers"]
        for group in groups {
            let commit = OffsetCommitRequest(
                groupID: group,
                topics: [
                    .init(
                        name: "orders", partitions: [.init(partitionIndex: 0, committedOffset: 0)])
                ])
            _ = try guarded.admin.call(commit, version: 9)
        }
        func topics() throws -> [[String]] {
            let request = OffsetFetchRequest(groups: groups.map { .init(groupID: $0, topics: nil) })
            return try alice.call(request, version: 9).groups.map { $0.topics.map(\.name) }
        }
        try guarded.set([])
        #expect(try topics() == [[], []])
        try guarded.set([allow(.clusterAction, .cluster, ACLResource.clusterName)])
        #expect(try topics() == [["orders"], []])
    }

    /// The broker forwards the client's principal, and the controller authorizes that principal.
    @Test func controllerAuthorizesForwardedClient() throws {
        try guarded.set([allow(.create, .topic, "alices")])
        let broker = guarded.node.connect(serves: .controller, as: Principal(user: "admin"))
        func create(_ topic: String, as user: String) throws -> Int16 {
            let request = CreateTopicsRequest(topics: [
                .init(name: topic, numPartitions: 1, replicationFactor: 1)
            ])
            let response = try broker.call(
                EnvelopeRequest(
                    requestData: try TestClient.frame(request, version: 7, correlation: 5),
                    requestPrincipal: try TestClient.principal(user),
                    clientHostAddress: [10, 0, 0, 1]))
            #expect(response.errorCode == 0)
            // The header is a correlation id and an empty set of tagged fields.
            let body = Array((response.responseData ?? []).dropFirst(5))
            return try CreateTopicsResponse(decoding: body, version: 7).topics[0].errorCode
        }
        #expect(try create("alices", as: "alice") == 0)
        #expect(try create("others", as: "alice") == 29)
        #expect(try create("bobs", as: "bob") == 29)
    }
}
