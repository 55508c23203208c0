import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests the recovery points of three brokers.
@Suite struct ClusterPointTests {
    private let bucket = MemoryStore()
    private var stores: TestStores { TestStores(own: bucket) }

    private func backUp(_ cluster: TestCluster, on node: Int32 = 1) throws {
        let client = cluster[node].connect()
        try cluster.run { try client.pointStatus(backup: "id")?.isBackedUp == true }
    }

    /// Between any two requests, a schema, a record, its state and its position are written.
    @Test func positionsPrecedeOutputsAndSchemas() throws {
        let cluster = try ReplicatedTopic(tieredOn: [3], in: bucket).cluster
        let chain: [(topic: String, node: Int32)] = [
            ("_schemas", 2), ("t", 3), ("table", 1), ("connect-offsets", 2),
        ]
        for (name, node) in chain where name != "t" {
            let topic = CreateTopicsRequest.CreatableTopic(
                name: name, numPartitions: -1, replicationFactor: -1,
                assignments: [.init(partitionIndex: 0, brokerIDs: [node])],
                configs: [
                    .init(name: "cleanup.policy", value: "compact"),
                    .init(name: "remote.storage.enable", value: "true"),
                ])
            _ = try cluster.ask(1, CreateTopicsRequest(topics: [topic], timeoutMs: 1000))
        }
        try cluster.run(for: 1000)
        cluster.isUnreachable = { [unowned cluster] _, request in
            for (topic, node) in chain where request.lane == .recoveryPoint {
                #expect(throws: Never.self) {
                    try cluster[node].connect().produce(key: "k", bytes: 1, to: topic)
                }
            }
            return false
        }
        try backUp(cluster)
        let ends = try chain.compactMap { try stores.pointEnd(of: $0.topic) }
        #expect(ends == ends.sorted(by: >) && Set(ends).count == chain.count)
        // A registry may use `table`, so it is uploaded beyond the records that could name it.
        let table = try #require(cluster[1].view.image.topics["table"]?.id)
        let catalog = try #require(try stores.catalog(table))
        #expect(catalog.endOffset.rawValue > ends[1])
    }

    @Test func leaderChangeDuringTheUploadIsRetried() throws {
        let topic = try ReplicatedTopic(tieredOn: [2, 3], in: bucket)
        try topic.stores(2).holds = { $0.writes(".log") }
        try topic.produce(0)
        let client = topic.cluster[1].connect()
        try topic.cluster.run { try client.pointStatus(backup: "id")?.pendingPartitions == 1 }
        topic.cluster.kill(2)
        try backUp(topic.cluster)
        #expect(try stores.pointEnd(of: "t") == 1)
    }

    @Test func offlinePartitionIsReported() throws {
        let topic = try ReplicatedTopic(tieredOn: [2], in: bucket)
        try topic.produce(0)
        topic.cluster.kill(2)
        let client = topic.cluster[1].connect()
        try topic.cluster.run {
            try client.pointStatus(backup: "id")?.problem?.hasPrefix("t-0 has no leader") == true
        }
        #expect(try stores.recoveryPoints().isEmpty)
        try topic.cluster.start(2)
        try backUp(topic.cluster)
        #expect(try stores.pointEnd(of: "t") == 1 && client.pointStatus()?.problem == nil)
    }

    @Test func nextBrokerTakesOver() throws {
        let topic = try ReplicatedTopic(tieredOn: [2, 3], in: bucket, voters: 3)
        try backUp(topic.cluster)
        let client = topic.cluster[2].connect()
        #expect(try client.pointStatus() == nil && client.pointStatus(backup: "id") == nil)
        try topic.produce(0)
        topic.cluster.kill(1)
        try topic.cluster.run { try client.pointStatus()?.hasPoint == true }
        try topic.cluster.run { try stores.pointEnd(of: "t") == 1 }
    }

    @Test func olderBrokerIsReported() throws {
        let cluster = try ReplicatedTopic(tieredOn: [2], in: bucket).cluster
        let own = try #require(cluster[1].view.image.brokers[2]).features
        var request = BrokerRegistrationRequest(brokerID: 9, clusterID: cluster[1].clusterID)
        var random = SplitMix64(seed: 9)
        request.incarnationID = .random(using: &random)
        request.logDirs = [.random(using: &random)]
        request.listeners = [.init(name: "PLAINTEXT", host: "node-9", port: 9092)]
        request.features = own.filter { $0.key != SupportedFeatures.recoveryPoints }.map {
            .init(
                name: $0.key, minSupportedVersion: $0.value.min, maxSupportedVersion: $0.value.max)
        }
        try #require(try cluster.ask(1, request, controller: true).errorCode == 0)
        let client = cluster[1].connect()
        try cluster.run {
            try client.pointStatus(backup: "id")?.problem?.hasPrefix("broker 9 does not") == true
        }
        #expect(try stores.recoveryPoints().isEmpty)
    }
}
