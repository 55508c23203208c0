import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import ClusterController

/// The controller's rules for the configs of tiered storage.
@Suite struct TieringRuleTests {
    private let enable = "remote.storage.enable"
    private let source = "martlet.remote.source.topic"
    private let owner = "martlet.remote.owner"

    /// Returns a cluster whose only broker has both stores.
    private func cluster() throws -> TestCluster {
        var cluster = try TestCluster(brokers: 0)
        var request = TestCluster.registration(1)
        for name in [SupportedFeatures.tieredStorage, SupportedFeatures.remoteSource] {
            request.features.append(.init(name: name, maxSupportedVersion: 1))
        }
        try cluster.register(request)
        try cluster.heartbeat(1)
        return cluster
    }

    /// Sets or deletes a key, and returns the error message.
    private func alter(
        _ cluster: inout TestCluster, _ resource: ConfigResource, _ key: String, _ value: String?
    ) throws -> String? {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: resource.type.rawValue, resourceName: resource.name,
                configs: [.init(name: key, configOperation: value == nil ? 1 : 0, value: value)])
        ])
        return try cluster.apply(cluster.controller.incrementalAlterConfigs(request))
            .responses[0].errorMessage
    }

    @Test func everyBrokerNeedsTheStore() throws {
        var cluster = try cluster()
        #expect(try cluster.create("a", configs: [enable: "true"]).errorMessage == nil)
        try cluster.register(2)
        for configs: [String: String?] in [[enable: "true"], [source: "a"]] {
            let message = try cluster.create("b", configs: configs).errorMessage
            #expect(message?.contains("broker 2 has no") == true)
        }
        #expect(try alter(&cluster, .allBrokers, "martlet.remote.new.topics", "true") != nil)
        #expect(try alter(&cluster, .topic("a"), "retention.ms", "5") == nil)
    }

    @Test func newTopicsAreTieredUnlessTheyMayHoldSecrets() throws {
        var cluster = try cluster()
        #expect(try alter(&cluster, .allBrokers, "martlet.remote.new.topics", "true") == nil)
        #expect(try alter(&cluster, .allBrokers, "log.local.retention.ms", "1000") == nil)
        let compact: [String: String?] = ["cleanup.policy": "compact"]
        let cases: [(String, Int32, [String: String?], String?)] = [
            ("plain", 1, [:], "true"), ("table", 2, compact, "true"),
            ("app-counts-changelog", 1, compact, "true"), ("workers", 1, compact, nil),
            ("defaults", -1, compact, nil), ("local", 1, [enable: "false"], "false"),
            ("brief", 1, ["retention.ms": "999"], nil), ("mirror", 1, [source: "t"], nil),
            (TopicName.transactionState, 2, compact, nil),
        ]
        for (name, partitions, configs, expected) in cases {
            let result = try cluster.create(name, partitions: partitions, configs: configs)
            #expect(result.errorMessage == nil, "\(name)")
            #expect(cluster.image.configs[.topic(name)][enable] == expected, "\(name)")
        }
    }

    @Test func sourceIsSetOnlyAtCreation() throws {
        var cluster = try cluster()
        let id = KafkaUUID(high: 7, low: 7)
        for invalid in ["a b", "t:", "t:x", ":\(id)", "t:\(id):\(id)"] {
            #expect(try cluster.create("m", configs: [source: invalid]).errorMessage != nil)
        }
        #expect(try cluster.create("_schemas", configs: [source: "t"]).errorMessage != nil)
        try cluster.create("plain")
        #expect(try alter(&cluster, .topic("plain"), source, "t") != nil)
        #expect(try cluster.create("m", configs: [source: "t"]).errorMessage == nil)
        for value in [nil, "u", "u:\(id)", "t:\(id)"] {
            #expect(try alter(&cluster, .topic("m"), source, value) != nil)
        }
        #expect(try alter(&cluster, .topic("m"), enable, "true") != nil)
    }

    @Test func readOnlyTopicNeedsAlterOnTheCluster() throws {
        let cluster = try cluster()
        let request = CreateTopicsRequest(topics: [
            .init(name: "plain", numPartitions: 1, replicationFactor: 1),
            .init(
                name: "m", numPartitions: 1, replicationFactor: 1,
                configs: [.init(name: source, value: "t")]),
        ])
        var context = cluster.context(7)
        context.allows = { operation, resource, _, _ in operation != .alter || resource != .cluster
        }
        var generator = SplitMix64(seed: 1)
        let decision = cluster.controller.createTopics(request, context: context, using: &generator)
        let errors = decision.response.topics.map { KafkaError(code: $0.errorCode) }
        #expect(errors == [KafkaError.none, .clusterAuthorizationFailed])
    }

    @Test func operatorsCannotChangeTheOwner() throws {
        var cluster = try cluster()
        try cluster.append([.configRecord(ConfigRecord(.allBrokers, owner, "x"))])
        #expect(try alter(&cluster, .allBrokers, owner, "y") != nil)
        #expect(try alter(&cluster, .allBrokers, owner, nil) != nil)
        #expect(try alter(&cluster, .broker(1), owner, "y") != nil)
        let legacy = AlterConfigsRequest(resources: [
            .init(
                resourceType: ConfigResourceType.broker.rawValue, resourceName: "",
                configs: [.init(name: "min.insync.replicas", value: "1")])
        ])
        let response = try cluster.apply(cluster.controller.alterConfigs(legacy))
        #expect(response.responses[0].errorMessage == nil)
        #expect(cluster.image.configs[.allBrokers][owner] == "x")
    }

    @Test func tieredTopicCannotInheritCompaction() throws {
        var cluster = try cluster()
        try cluster.create("a", configs: [enable: "true"])
        #expect(try alter(&cluster, .allBrokers, "log.cleanup.policy", "compact") != nil)
        #expect(try alter(&cluster, .topic("a"), "cleanup.policy", "delete") == nil)
        #expect(try alter(&cluster, .allBrokers, "log.cleanup.policy", "compact") == nil)
    }
}
