import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import ClusterController

/// The controller's rules for creating a restored topic.
@Suite struct RestoredTopicTests {
    private static let id = KafkaUUID(high: 4, low: 4)

    private func cluster(features: [String] = [RestoredTopic.feature]) throws -> TestCluster {
        var cluster = try TestCluster(brokers: 0)
        for broker: Int32 in 1...2 {
            var request = TestCluster.registration(broker)
            for name in [SupportedFeatures.tieredStorage] + features {
                request.features.append(.init(name: name, maxSupportedVersion: 1))
            }
            try cluster.register(request)
            try cluster.heartbeat(broker)
        }
        return cluster
    }

    private func restore(
        _ cluster: inout TestCluster, as name: String = "new", _ value: String = "old:\(id):1000"
    ) throws -> KafkaError {
        let result = try cluster.create(name, replicas: 2, configs: [RestoredTopic.key: value])
        return KafkaError(code: result.errorCode)
    }

    @Test func topicGetsItsIDAndEpochAndOneInSyncReplica() throws {
        var cluster = try cluster()
        let limit = RestoredTopic.maxLeaderEpoch
        for value in [
            "", "old:\(Self.id):0", "old:\(Self.id):\(limit + 1)", "old:\(KafkaUUID.zero):1",
        ] {
            #expect(try restore(&cluster, value) == .invalidConfig)
        }
        #expect(try restore(&cluster, as: "__consumer_offsets") == .invalidRequest)
        #expect(try restore(&cluster, "old:\(Self.id):\(limit)") == KafkaError.none)
        let image = cluster.controller.image
        let partition = try #require(image.topics[Self.id]?[0])
        #expect(partition.isr == [partition.leader] && partition.leaderEpoch == Int32(limit))
        #expect(image.configs[.topic("new")].texts == ["remote.storage.enable": "true"])
        #expect(try restore(&cluster) == .topicAlreadyExists)
        #expect(try restore(&cluster, as: "other") == .invalidConfig)
    }

    @Test func everyBrokerMustBeAbleToResume() throws {
        var cluster = try cluster(features: [])
        #expect(try restore(&cluster) == .invalidRequest)
    }

    @Test func needsAlterOnTheCluster() throws {
        let cluster = try cluster()
        let request = CreateTopicsRequest(topics: [
            .init(
                name: "new", numPartitions: 1, replicationFactor: 1,
                configs: [.init(name: RestoredTopic.key, value: "old:\(Self.id):1")])
        ])
        var context = cluster.context(7)
        var generator = SplitMix64(seed: 1)
        context.allows = { operation, _, _, _ in operation != .alter }
        let decision = cluster.controller.createTopics(request, context: context, using: &generator)
        #expect(decision.response.topics[0].errorCode == KafkaError.clusterAuthorizationFailed.code)
    }

    /// A rule has a permission, a user and a prefix of the topics' names.
    @Test(arguments: [
        (["+ a old", "+ a new"], false, true), (["+ * old", "+ b n"], false, true),
        (["+ a old"], false, true), (["+ a old"], true, false), (["+ b new"], true, true),
        (["+ a old", "+ b n"], false, false), (["+ * old", "- b old", "+ * new"], false, false),
        (["+ * old", "- b old", "+ a new"], false, true),
        (["+ * old", "- b old", "+ * new", "- b new"], false, true),
    ])
    func newNameGainsNoReader(rules: [String], allowsWithoutRules: Bool, isAllowed: Bool) throws {
        var cluster = try cluster()
        var settings = cluster.controller.settings
        settings.authorization = Authorizer.Settings()
        settings.authorization?.allowsWithoutRules = allowsWithoutRules
        cluster.controller = Controller(image: cluster.controller.image, settings: settings)
        for (index, rule) in rules.enumerated() {
            let fields = rule.split(separator: " ").map(String.init)
            let record = AccessControlEntryRecord(
                id: KafkaUUID(high: 1, low: UInt64(index)),
                resourceType: ACLResource.topic.rawValue, resourceName: fields[2],
                patternType: ACLPattern.prefixed.rawValue, principal: "User:" + fields[1],
                host: "*", operation: ACLOperation.read.rawValue,
                permissionType: (fields[0] == "+" ? ACLPermission.allow : .deny).rawValue)
            try cluster.append([.accessControlEntryRecord(record)])
        }
        #expect(try restore(&cluster) == (isAllowed ? KafkaError.none : .policyViolation))
    }
}
