import KafkaProtocol
import KafkaSecurity
import KafkaText
import Testing

@testable import BrokerCore

/// Tests that a connection that uses many topics gets the same decisions as a new one.
@Suite struct GrantCacheTests {
    private let guarded: GuardedNode
    private let client: TestClient
    private let prefix = ACL(.allow, "User:alice", .describe, .topic, "app-", .prefixed)

    init() throws {
        guarded = try GuardedNode()
        client = guarded.connect("alice")
    }

    /// Returns which of `names` the client may not describe, after it has used many other topics.
    private func denied(_ names: [String]) throws -> [String?] {
        let all = (0..<20).map { "app-\($0)" } + names
        let request = MetadataRequest(
            topics: all.map { .init(name: $0) }, allowAutoTopicCreation: false)
        return try client.call(request).topics
            .filter { $0.errorCode == KafkaError.topicAuthorizationFailed.rawValue }.map(\.name)
    }

    @Test func aPrefixGrantsOnlyItsNamesAndItsOperation() throws {
        try guarded.set([prefix])
        try guarded.admin.createTopic("app-x")
        #expect(try denied(["app-x", "app"]) == ["app"])
        let produce = TestClient.produceRequest(try TestRecords.batch(["x"]), to: "app-x")
        let result = try client.call(produce, version: 12).responses[0].partitionResponses[0]
        #expect(result.errorCode == KafkaError.topicAuthorizationFailed.rawValue)
    }

    @Test func anIdleConnectionKeepsNoEarlierACLsInMemory() {
        var grants = Grants()
        weak var earlier: Authorizer?
        do {
            let authorizer = Authorizer(Authorizer.Settings(), [prefix])
            earlier = authorizer
            let grant = Grant(operation: .describe, resource: .topic, name: UTF8Key("app-x"))
            _ = grants.contains(grant, of: authorizer)
            grants.insert(grant)
        }
        withExtendedLifetime(grants) { #expect(earlier == nil) }
    }

    @Test(arguments: ["User:alice", "User:*"]) func aDenialOverridesThePrefix(user: String) throws {
        try guarded.set([prefix])
        #expect(try denied(["app-secret"]).isEmpty)
        try guarded.set([prefix, ACL(.deny, user, .all, .topic, "app-secret")])
        #expect(try denied(["app-x", "app-secret"]) == ["app-secret"])
    }
}
