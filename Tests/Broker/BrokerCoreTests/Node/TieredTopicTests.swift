import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Topics with `remote.storage.enable=true`, with and without remote segments.
@Suite struct TieredTopicTests {
    private static let key = "remote.storage.enable"
    private let rejection = "may have segments in remote storage"

    /// Returns a node as Martlet 0.1.0 left it: topic `t` has the config and one record a segment.
    private func node(
        directories: [String] = ["/data"], snapshotBytes: Int = 1 << 20
    ) throws -> TestNode {
        let node = try TestNode(directories: directories) {
            $0.snapshotBytes = snapshotBytes
            $0.staticConfigs["remote.log.storage.system.enable"] = "true"
        }
        let client = node.connect()
        try client.createTopic("local")
        try client.createTopic("t", configs: ["segment.ms": "1"])
        try node.storeConfig(Self.key, "true", of: "t")
        for value in ["a", "b", "c"] {
            node.advance(ms: 5)
            try client.produce([value], to: "t")
        }
        return node
    }

    private func createMetadataTopic(on node: TestNode) throws {
        try node.connect().createTopic("__remote_log_metadata", configs: [Self.key: "false"])
    }

    private func alter(_ node: TestNode, _ topic: String, _ configs: [String: String]) throws
        -> KafkaError
    {
        let changes = configs.sorted { $0.key < $1.key }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: topic,
                configs: changes.map { .init(name: $0.key, configOperation: 0, value: $0.value) })
        ])
        return KafkaError(code: try node.connect().call(request).responses[0].errorCode)
    }

    @Test(arguments: [1, 1 << 20])
    func rejectsStartWhenLogOrSnapshotHasTheMetadataTopic(snapshotBytes: Int) throws {
        let node = try node(snapshotBytes: snapshotBytes)
        try node.storeConfig("remote.log.copy.disable", "true", of: "t")
        try createMetadataTopic(on: node)
        let crashed = node.fileSystem.afterKill()
        try crashed.removeTree("/data/__remote_log_metadata-0")
        try crashed.expectStartFails(with: rejection)
        node.stop()
        try node.fileSystem.expectStartFails(with: rejection, directories: ["/data", "/new"])
    }

    @Test func rejectsStartWhenAnotherDirectoryHasTheIndexCache() throws {
        let files = try node(directories: ["/a", "/b"]).fileSystem.afterKill()
        try files.createDirectory("/a/remote-log-index-cache")
        try files.expectStartFails(with: "/b/t-0 " + rejection, directories: ["/a", "/b"])
    }

    @Test(arguments: [true, false])
    func rejectsStartWhenKafkaCheckpointedTheTopicAsTiered(hasMetadataLog: Bool) throws {
        let node = try node()
        node.stop()
        let files = node.fileSystem
        try OffsetCheckpoint(.logStartOffset, in: "/data", fileSystem: files)
            .write([TopicPartition(topic: "t", partition: 0): .zero])
        if !hasMetadataLog { try files.removeTree("/data/__cluster_metadata-0") }
        try files.expectStartFails(with: rejection)
    }

    @Test func opensTopicWithoutRemoteSegmentsAfterItsLogStartAdvanced() throws {
        let node = try node()
        // A client can auto-create this topic by reading it.
        try node.connect().createTopic("__remote_log_metadata")
        let request = DeleteRecordsRequest(
            topics: [.init(name: "t", partitions: [.init(partitionIndex: 0, offset: 2)])],
            timeoutMs: 1000)
        #expect(try node.connect().call(request).topics[0].partitions[0].lowWatermark == 2)
        node.maintain { $0.applyRetention(now: node.clock.now.wallMs) }
        #expect(try node.fileSystem.status("/data/t-0/00000000000000000000.log") == nil)
        for next in [try node.restartedAfterKill(), try node.restarted()] {
            #expect(try next.connect().fetch("t", from: 2).map(\.text) == ["c"])
            #expect(try alter(next, "t", ["retention.ms": "5000"]) == .none)
            let off = [Self.key: "false", "remote.log.delete.on.disable": "true"]
            #expect(try alter(next, "t", off) == .none)
        }
    }

    @Test func startsOnceNoTopicIsTiered() throws {
        let node = try node()
        try createMetadataTopic(on: node)
        try node.storeConfig(Self.key, "false", of: "t")
        try node.fileSystem.createDirectory("/data/remote-log-index-cache")
        #expect(try node.restarted().connect().fetch("t").first?.text == "a")
    }

    @Test func rejectsEnablingTieredStorage() throws {
        let node = try node()
        let client = node.connect()
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "new", numPartitions: 1, replicationFactor: 1,
            configs: [.init(name: Self.key, value: "true")])
        let created = try client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 1000))
        #expect(created.topics[0].errorCode == KafkaError.invalidConfig.rawValue)
        #expect(try alter(node, "local", [Self.key: "TRUE"]) == .invalidConfig)
        let legacy = AlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "local",
                configs: [.init(name: Self.key, value: "true")])
        ])
        #expect(try client.call(legacy).responses[0].errorCode == KafkaError.invalidConfig.rawValue)
    }

    @Test func takesReplicaOfflineWhileItsTopicIsTiered() throws {
        let node = try node()
        try createMetadataTopic(on: node)
        #expect(node.failure == nil)
        #expect(node.reports.all.contains { $0.contains("replicas of t on this node are offline") })
        let request = TestClient.produceRequest(try TestRecords.batch(["x"]), to: "t")
        let result = try node.connect().call(request, version: 12).responses[0]
        #expect(result.partitionResponses[0].errorCode == KafkaError.kafkaStorageError.rawValue)
        let before = try node.fileSystem.tree("/data/t-0")
        node.maintain { $0.applyRetention(now: node.clock.now.wallMs + 30 * 86_400_000) }
        #expect(try node.fileSystem.tree("/data/t-0") == before)
        try node.connect().produce(["x"], to: "local")
        try node.storeConfig(Self.key, "false", of: "t")
        #expect(try node.connect().produce(["d"], to: "t") == 3)
    }

    @Test func createsNoLogForAssignedTieredReplica() throws {
        let node = try TestNode()
        try createMetadataTopic(on: node)
        let id = KafkaUUID(high: 7, low: 7)
        try node.appendMetadata([
            .topicRecord(TopicRecord(name: "t", topicID: id)),
            .configRecord(
                ConfigRecord(resourceType: 2, resourceName: "t", name: Self.key, value: "true")),
            .partitionRecord(
                PartitionRecord(
                    partitionID: 0, topicID: id, replicas: [1], isr: [1], leader: 1, leaderEpoch: 0,
                    partitionEpoch: 0, directories: [DirectoryID.unassigned])),
        ])
        let next = try node.restarted()
        #expect(next.serves)
        #expect(try next.fileSystem.status("/data/t-0") == nil)
    }

    /// Returns a cluster in which both nodes have `t`, and Kafka has run with tiering on node 2.
    private func cluster() throws -> TestCluster {
        let cluster = try TestCluster(nodes: 2, voters: 1)
        try cluster.runUntilServing()
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: 1, replicationFactor: 2)
        _ = try cluster.ask(1, CreateTopicsRequest(topics: [topic], timeoutMs: 1000))
        try cluster.run { try cluster[2].fileSystem.status("/data/t-0") != nil }
        try cluster[2].fileSystem.createDirectory("/data/remote-log-index-cache")
        return cluster
    }

    @Test func replicaLeavesTheISRWhileItsTopicIsTiered() throws {
        let cluster = try cluster()
        var partition: PartitionImage? { cluster[1].view.image.topics["t"]?[0] }
        cluster.kill(2)
        try cluster.start(2)
        try cluster.run { cluster[2].serves && partition?.isr.count == 2 }
        try cluster[1].storeConfig(Self.key, "true", of: "t")
        try cluster.run { partition?.directory(of: 2) == DirectoryID.lost }
        #expect(partition?.isr == [1] && partition?.leader == 1)
        try cluster[1].storeConfig(Self.key, "false", of: "t")
        try cluster.run { partition?.isr.count == 2 }
    }

    @Test func brokerWithOutdatedMetadataStopsBeforeOpeningLogs() throws {
        let cluster = try cluster()
        let before = try cluster[2].fileSystem.tree("/data/t-0")
        cluster.kill(2)
        try cluster[1].storeConfig(Self.key, "true", of: "t")
        try cluster.start(2)
        try cluster.run { cluster[2].failure != nil }
        #expect(cluster[2].failure?.contains(rejection) == true)
        #expect(try cluster[2].fileSystem.tree("/data/t-0") == before)
    }
}
