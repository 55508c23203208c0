import KafkaConfig
import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

/// Tests internal topics that were created when the cluster had fewer brokers.
@Suite struct InternalTopicTests {
    private static let racks = ["a", "a", "b", "c"]

    /// Returns a single-broker cluster with its auto-created internal topics.
    private func young(_ configs: [String: String] = [:]) throws -> TestCluster {
        var cluster = try TestCluster(racks: [Self.racks[0]])
        let partitions = [
            "offsets.topic.num.partitions": "6", "transaction.state.log.num.partitions": "4",
        ]
        cluster.controller.settings.staticConfigs = ConfigSet(
            configs.merging(partitions) { own, _ in own })
        for topic in [InternalTopic.groups, .transactions] {
            let created = try cluster.createTopics(
                CreateTopicsRequest(topics: [cluster.controller.creation(of: topic)]))
            #expect(created.topics.map(\.errorCode) == [0])
        }
        #expect(try cluster.replicaCounts() == [1])
        return cluster
    }

    @Test func newBrokersGetReplicas() throws {
        var cluster = try young()
        try cluster.join(2)
        #expect(try cluster.grow() == [.groups, .transactions])
        #expect(try cluster.grow() == [])
        try cluster.join(3)
        // Only one reassignment runs at a time.
        #expect(try cluster.grow() == [])
        #expect(try cluster.partition("__consumer_offsets").addingReplicas == [2])
        try cluster.catchUp()
        #expect(try cluster.replicaCounts() == [2])
        #expect(try cluster.grow() == [.groups, .transactions])
        try cluster.catchUp()
        #expect(try cluster.replicaCounts() == [3])
        try cluster.join(4)
        #expect(try cluster.grow() == [])
        #expect(cluster.image.configs[.allBrokers][InternalTopicMarkers.key] == nil)
    }

    /// Returns a cluster with a dedicated controller, which has grown from one broker to three.
    private func grown(
        broker configs: [String: String], controller: [String: String] = [:]
    ) throws -> TestCluster {
        var cluster = try young(configs)
        let features = cluster.controller.internalTopicFeatures
        cluster.controller.settings.staticConfigs = ConfigSet(controller)
        cluster.controller.settings.staticConfigs["process.roles"] = "controller"
        for id in 2...3 as ClosedRange<Int32> {
            var request = TestCluster.registration(id)
            for (name, min, max) in features {
                request.features.append(
                    .init(name: name, minSupportedVersion: min, maxSupportedVersion: max))
            }
            try cluster.register(request)
            try cluster.heartbeat(id)
        }
        try cluster.grow()
        try cluster.catchUp()
        try cluster.grow()
        return cluster
    }

    @Test func dedicatedControllerAppliesTheConfigsOfBrokers() throws {
        let cluster = try grown(broker: [
            "offsets.topic.replication.factor": "1", "transaction.state.log.min.isr": "3",
        ])
        #expect(try cluster.partition("__consumer_offsets").replicas.count == 1)
        #expect(try cluster.partition("__transaction_state").replicas.count == 3)
        #expect(cluster.image.configs[.topic("__transaction_state")]["min.insync.replicas"] == "3")
        // Metadata logs store these names.
        let stored = try #require(cluster.image.brokers[2]).features
        #expect(stored["martlet.offsets.topic.replication.factor"]?.max == 1)
        #expect(stored["martlet.transaction.state.log.min.isr"]?.max == 3)
    }

    @Test func factorOfDedicatedControllerDoesNotLeaveTopicUnreplicated() throws {
        let cluster = try grown(broker: [:], controller: ["offsets.topic.replication.factor": "3"])
        #expect(try cluster.replicaCounts() == [3])
    }

    @Test func spreadsReplicasLikeNewTopics() throws {
        var cluster = try young()
        for id in 2...4 as ClosedRange<Int32> {
            try cluster.join(id, rack: Self.racks[Int(id) - 1])
        }
        try cluster.grow()
        try cluster.catchUp()
        let partitions = try #require(cluster.image.topics["__consumer_offsets"]).partitions
        for partition in partitions {
            #expect(partition.replicas.contains(1) && partition.leader == 1)
            #expect(Set(partition.replicas.map { Self.racks[Int($0) - 1] }).count == 3)
        }
        #expect(Set(partitions.map(\.preferredLeader)).count > 1)
    }

    @Test func placementIsDeterministicForSeed() throws {
        var one = try young()
        for id in 2...4 as ClosedRange<Int32> { try one.join(id) }
        var other = one
        try one.grow()
        try other.grow()
        #expect(one.image == other.image)
    }

    @Test func raisesMinISROnceAllReplicasAreInSync() throws {
        var cluster = try young(["min.insync.replicas": "2"])
        try cluster.append([
            .configRecord(ConfigRecord(.allBrokers, "min.insync.replicas", "2"))
        ])
        for id in 2...3 as ClosedRange<Int32> { try cluster.join(id) }
        try cluster.grow()
        // New replicas count immediately, so the minimum stays at 1 to keep the topics writable
        // until they are in sync.
        #expect(cluster.minimum(of: .groups) == "1" && cluster.minimum(of: .transactions) == "1")
        try cluster.catchUp()
        #expect(try cluster.grow() == [])
        #expect(cluster.minimum(of: .groups) == nil && cluster.minimum(of: .transactions) == "2")
        #expect(cluster.image.configs[.allBrokers][InternalTopicMarkers.key] == nil)
    }

    @Test func doesNotGrowWhileBrokerIsFenced() throws {
        var cluster = try young()
        try cluster.join(2)
        try cluster.register(3)
        #expect(try cluster.grow() == [])
        try cluster.heartbeat(3)
        #expect(try cluster.grow() == [.groups, .transactions])
        try cluster.catchUp()
        try cluster.apply(cluster.controller.fenceBroker(3))
        #expect(try cluster.grow() == [])
        #expect(cluster.minimum(of: .transactions) == "1")
    }

    @Test func leavesConfiguredTopicsUnchanged() throws {
        var cluster = try young([
            "offsets.topic.replication.factor": "1",
            "transaction.state.log.replication.factor": "1",
        ])
        for id in 2...3 as ClosedRange<Int32> { try cluster.join(id) }
        #expect(try cluster.grow() == [])
    }

    @Test func neverGoesBelowConfiguredReplicationFactor() throws {
        var cluster = try TestCluster()
        cluster.controller.settings.staticConfigs["offsets.topic.replication.factor"] = "2"
        let request = CreateTopicsRequest(topics: [cluster.controller.creation(of: .groups)])
        let rejected = try cluster.createTopics(request)
        #expect(rejected.topics.map(\.errorCode) == [KafkaError.invalidReplicationFactor.rawValue])
        try cluster.join(2)
        #expect(try cluster.createTopics(request).topics.map(\.errorCode) == [0])
    }

    @Test func keepsOperatorAssignment() throws {
        var cluster = try young()
        for id in 2...3 as ClosedRange<Int32> { try cluster.join(id) }
        try cluster.grow()
        try cluster.catchUp()
        try cluster.reassign("__consumer_offsets", 0, to: [2])
        try cluster.catchUp()
        #expect(try cluster.grow() == [])
        #expect(try cluster.partition("__consumer_offsets").replicas == [2])
        #expect(
            cluster.image.configs[.allBrokers][InternalTopicMarkers.key]
                == "__consumer_offsets:manual-replicas")
        // Once the entry is removed, the controller manages the topic again.
        try cluster.append([
            .configRecord(ConfigRecord(.allBrokers, InternalTopicMarkers.key, nil))
        ])
        #expect(try cluster.grow() == [.groups])
    }

    @Test func doesNotRestartCancelledReassignment() throws {
        var cluster = try young()
        try cluster.join(2)
        try cluster.grow()
        for partition in 0..<6 as Range<Int32> {
            try cluster.reassign("__consumer_offsets", partition, to: nil)
        }
        #expect(try cluster.grow() == [])
        #expect(try cluster.partition("__consumer_offsets", 5).replicas == [1])
    }

    @Test(arguments: [true, false])
    func keepsOperatorMinISR(isIncremental: Bool) throws {
        var cluster = try young()
        // The operator pins the minimum at its current value of 1, even for more replicas.
        try cluster.setMinimum(of: .transactions, to: "1", isIncremental: isIncremental)
        for id in 2...3 as ClosedRange<Int32> { try cluster.join(id) }
        #expect(try cluster.grow() == [.groups, .transactions])
        try cluster.catchUp()
        #expect(try cluster.grow() == [])
        #expect(try cluster.replicaCounts() == [3])
        #expect(cluster.minimum(of: .transactions) == "1")
    }
}

extension TestCluster {
    fileprivate mutating func join(_ id: Int32, rack: String? = nil) throws {
        try register(id, rack: rack)
        try heartbeat(id)
    }

    @discardableResult
    fileprivate mutating func grow() throws -> [InternalTopic] {
        var generator = generator
        let decision = controller.growInternalTopics(using: &generator)
        self.generator = generator
        return try apply(decision)
    }

    /// Has each leader add all replicas to the ISR.
    fileprivate mutating func catchUp() throws {
        for topic in image.topics.sorted {
            for partition in topic.partitions where partition.isr.count < partition.replicas.count {
                var request = AlterPartitionRequest(
                    brokerID: partition.leader,
                    brokerEpoch: try #require(image.brokers[partition.leader]).epoch)
                request.topics = [
                    .init(
                        topicID: topic.id,
                        partitions: [
                            .init(
                                partitionIndex: partition.id, leaderEpoch: partition.leaderEpoch,
                                newIsrWithEpochs: partition.replicas.map { .init(brokerID: $0) },
                                partitionEpoch: partition.partitionEpoch)
                        ])
                ]
                try apply(controller.alterPartition(request, context: context(3)))
            }
        }
    }

    /// Returns the distinct replica counts of the internal topics' partitions.
    fileprivate func replicaCounts() throws -> Set<Int> {
        let topics = try [InternalTopic.groups, .transactions].map {
            try #require(image.topics[$0.name])
        }
        return Set(topics.flatMap(\.partitions).map(\.replicas.count))
    }

    fileprivate func minimum(of topic: InternalTopic) -> String? {
        image.configs[.topic(topic.name)]["min.insync.replicas"]
    }

    fileprivate mutating func reassign(
        _ topic: String, _ partition: Int32, to replicas: [Int32]?
    ) throws {
        let response = try apply(
            controller.alterPartitionReassignments(
                AlterPartitionReassignmentsRequest(topics: [
                    .init(
                        name: topic,
                        partitions: [.init(partitionIndex: partition, replicas: replicas)])
                ])))
        #expect(response.responses.first?.partitions.first?.errorCode == 0)
    }

    fileprivate mutating func setMinimum(
        of topic: InternalTopic, to value: String, isIncremental: Bool
    ) throws {
        let key = "min.insync.replicas"
        guard isIncremental else {
            let configs = image.configs[.topic(topic.name)].texts.merging([key: value]) { $1 }
            let request = AlterConfigsRequest(resources: [
                .init(
                    resourceType: 2, resourceName: topic.name,
                    configs: configs.map { .init(name: $0.key, value: $0.value) })
            ])
            return #expect(
                try apply(controller.alterConfigs(request)).responses.map(\.errorCode) == [0])
        }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: topic.name,
                configs: [.init(name: key, configOperation: 0, value: value)])
        ])
        #expect(
            try apply(controller.incrementalAlterConfigs(request)).responses.map(\.errorCode)
                == [0])
    }
}
