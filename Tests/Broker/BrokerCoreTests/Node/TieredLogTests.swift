import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// A node's handling of a log whose first segments are only in the remote store.
@Suite struct TieredLogTests {
    private let node: TestNode

    init() throws {
        node = try TestNode(stores: TestStores())
        let client = node.connect()
        try client.createTieredTopic("t")
        try client.produceSegments(4, to: "t")
        node.uploadAndTrim()
    }

    /// Returns the log start offset and the local start offset.
    private func starts(_ node: TestNode) throws -> [Int64] {
        try #require(node.view.topic(named: "t")?[0]).locked {
            [$0.log.logStartOffset.rawValue, $0.log.localStartOffset.rawValue]
        }
    }

    /// KAFKA-16146.
    @Test func deletedRecordsStayDeletedAfterRestarts() throws {
        #expect(try starts(node) == [0, 3])
        let request = DeleteRecordsRequest(
            topics: [.init(name: "t", partitions: [.init(partitionIndex: 0, offset: 1)])],
            timeoutMs: 1000)
        #expect(try node.connect().call(request).topics[0].partitions[0].lowWatermark == 1)
        #expect(try starts(node.restartedAfterKill()) == [1, 3])
        #expect(try starts(node.restartedAfterPowerCut()).first == 1)
        #expect(try starts(node.restarted()) == [1, 3])
    }

    @Test(arguments: [true, false])
    func nodeWithoutTheStoreDoesNotStart(hasMetadata: Bool) throws {
        let files = node.fileSystem.afterKill()
        try files.removeTree("/data/remote-log-index-cache")
        if !hasMetadata { try files.removeTree("/data/__cluster_metadata-0") }
        try files.expectStartFails(with: "/data/t-0 may have segments in remote storage")
    }

    @Test func nodeStartsWithoutTheStoreOnceTieringIsOff() throws {
        try node.storeConfig("remote.storage.enable", "false", of: "t")
        #expect(try starts(node) == [3, 3])
        let next = try TestNode(on: node.fileSystem.afterKill(), clock: node.clock, seed: 5)
        #expect(try starts(next) == [3, 3])
        #expect(try next.connect().produce(["x"], to: "t") == 4)
    }

    @Test func readOnlyTopicIsOfflineWithoutItsSource() throws {
        try node.connect().createTopic("mirror")
        try node.storeConfig("martlet.remote.source.topic", "t", of: "mirror")
        let request = TestClient.produceRequest(try TestRecords.batch(["x"]), to: "mirror")
        let result = try node.connect().call(request, version: 12).responses[0]
        #expect(result.partitionResponses[0].errorCode == KafkaError.kafkaStorageError.rawValue)
    }

    @Test func warnsWhenTheDefaultDoesNotTierNewTopic() throws {
        let node = try TestNode(stores: TestStores()) {
            $0.staticConfigs["martlet.remote.new.topics"] = "true"
            $0.staticConfigs["log.local.retention.ms"] = "1000"
        }
        try node.connect().createTopic("plain")
        try node.connect().createTopic("brief", configs: ["retention.ms": "999"])
        let warnings = node.reports.all.filter { $0.contains("without tiered storage") }
        #expect(warnings.count == 1)
        #expect(warnings.allSatisfy { $0.contains("brief") && $0.contains("local.retention.ms") })
    }

    /// Martlet 0.1.0 accepted `remote.storage.enable=true` and kept all records locally. After a
    /// kill, the leader epochs on disk still cover the segment that retention has deleted.
    /// The store's lack of that segment proves nothing, so the operator confirms the deletion.
    @Test(arguments: [true, false])
    func tiersTopicThatWasCreatedWithoutStore(isKilled: Bool) throws {
        let old = try TestNode()
        let configs = [
            "internal.segment.bytes": "1024", "retention.bytes": "1500",
            "local.retention.bytes": "1",
        ]
        let id = try old.connect().createTopic("t", configs: configs)
        try old.storeConfig("remote.storage.enable", "true", of: "t")
        try old.connect().produceSegments(4, to: "t")
        old.maintain { $0.applyRetention(now: old.clock.now.wallMs) }
        #expect(try starts(old) == [1, 1])
        if !isKilled { old.stop() }
        let local = try TestNode(on: old.fileSystem.afterKill(), clock: old.clock, seed: 5)
        #expect(try starts(local) == [1, 1])

        let stores = TestStores()
        let tiered = try TestNode(
            on: old.fileSystem.afterKill(), clock: old.clock, seed: 6, stores: stores)
        if isKilled {
            let request = DeleteRecordsRequest(
                topics: [.init(name: "t", partitions: [.init(partitionIndex: 0, offset: 1)])],
                timeoutMs: 1000)
            #expect(try tiered.connect().call(request).topics[0].partitions[0].lowWatermark == 1)
        }
        tiered.uploadAndTrim()
        #expect(try starts(tiered) == [1, 3])
        let catalog = try #require(try stores.catalog(id))
        #expect(catalog.logStartOffset == Offset(1) && catalog.endOffset == Offset(3))
    }

    private func samples() -> [String: Double] {
        let metrics = NodeMetrics(
            view: node.view, loops: [], controllers: [], quorumTraffic: QuorumTraffic(),
            cleaner: nil, groups: [], scheme: .strimzi, now: node.clock.now)
        let bytes = MetricsText(metrics.tieringFamilies(), .text, .strimzi).joined()
        var samples: [String: Double] = [:]
        for line in String(decoding: Array(bytes), as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ")
            if parts.count == 2 { samples[String(parts[0])] = Double(parts[1]) }
        }
        return samples
    }

    /// KAFKA-19530 and KAFKA-19995.
    @Test func exposesLagThatRisesWhileTheStoreIsDown() throws {
        func value(_ name: String) -> Double? {
            samples()["kafka_server_brokertopicmetrics_\(name){topic=\"t\"}"]
        }
        #expect(value("remotelogmetadatacount") == 3 && value("remotecopylagsegments") == 0)
        #expect(try #require(value("remotecopybytes_total")) >= 1800)
        #expect(samples()["martlet_remote_copy_lag_seconds"] == 0)
        node.stores?.fails = { _ in TestStores.down }
        try node.connect().produceSegments(2, to: "t")
        node.run(ms: 10_000, step: 500)
        #expect(value("remotecopylagsegments") == 2)
        #expect(try #require(value("remotecopyerrors_total")) > 0)
        #expect(try #require(samples()["martlet_remote_copy_lag_seconds"]) >= 8)
    }
}
