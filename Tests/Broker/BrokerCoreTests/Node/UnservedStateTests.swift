import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import MetadataQuorum
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// State that Apache Kafka can store and Martlet does not serve is preserved or stops the start.
@Suite struct UnservedStateTests {
    private func append(key: [UInt8], value: [UInt8]?, to cell: PartitionCell) throws {
        var builder = RecordBatchBuilder(.init())
        builder.append(timestamp: VirtualClock.startMs, key: key, value: value)
        var log = CellLog(cell, durability: .flushed, now: VirtualClock.startMs)
        _ = try log.append(builder.finish(), transactionVersion: 0).get()
    }

    private func commitError(_ node: TestNode, group: String) throws -> KafkaError {
        let response = try node.connect().call(
            TestClient.commitRequest(1, group: group), version: 9)
        return KafkaError(code: response.topics[0].partitions[0].errorCode)
    }

    @Test func noOtherGroupTakesTheIDOfAShareGroup() throws {
        var node = try GroupNodeTests.node()
        let key = try ShareGroupMetadataKey(groupID: "s").coordinatorKey()
        let value = try ShareGroupMetadataValue(epoch: 1).coordinatorValue(version: 0)
        try append(key: key, value: value, to: #require(node.view.groupShard(of: "s")).partition)
        node = try node.restarted()
        let client = node.connect()
        let join = JoinGroupRequest(
            groupID: "s", sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 60_000,
            protocolType: "consumer", protocols: [.init(name: "range", metadata: [0, 0])])
        #expect(try client.call(join).errorCode == KafkaError.inconsistentGroupProtocol.rawValue)
        let consumer = ConsumerGroupHeartbeatRequest(
            groupID: "s", memberID: "m", memberEpoch: 0, rebalanceTimeoutMs: 1000,
            subscribedTopicNames: ["words"], topicPartitions: [])
        #expect(try client.call(consumer).errorCode == KafkaError.groupIDNotFound.rawValue)
        let streams = StreamsGroupHeartbeatRequest(
            groupID: "s", memberID: "m", memberEpoch: 0, rebalanceTimeoutMs: 1000,
            topology: .init(), activeTasks: [], standbyTasks: [], warmupTasks: [])
        #expect(try client.call(streams).errorCode == KafkaError.groupIDNotFound.rawValue)
        #expect(try commitError(node, group: "s") == .groupIDNotFound)
        try append(key: key, value: nil, to: #require(node.view.groupShard(of: "s")).partition)
        #expect(try commitError(node.restarted(), group: "s") == .none)
    }

    @Test(arguments: [true, false])
    func newerRecordVersionIsNeitherServedNorOverwritten(isReplaced: Bool) throws {
        let node = try GroupNodeTests.node()
        try node.connect().commit(3, group: "g")
        let cell = try #require(node.view.groupShard(of: "g")).partition
        let key = try OffsetCommitKey(group: "g", topic: "words", partition: 0).coordinatorKey()
        try append(key: key, value: [0, 99, 0], to: cell)
        if isReplaced { try node.connect().commit(4, group: "g") }
        let next = try node.restarted()
        #expect(next.reports.all.contains { $0.contains("newer version") } != isReplaced)
        #expect(try (commitError(next, group: "g") == .none) == isReplaced)
    }

    @Test(arguments: [Int32.max, 60_000])
    func onlyTwoPhaseTransactionOutlivesEveryTimeout(timeoutMs: Int32) throws {
        let node = try GroupNodeTests.node()
        _ = try TestProducer(node.connect(), "x")
        let shards = node.view.coordinators.transactions.values
        let shard = try #require(shards.first { $0.partition.locked { $0.highWatermark > .zero } })
        let value = TransactionLogValue(
            producerID: 0, producerEpoch: 0, transactionTimeoutMs: timeoutMs, transactionStatus: 1,
            transactionPartitions: [.init(topic: "words", partitionIDs: [0])],
            transactionLastUpdateTimestampMs: 1, transactionStartTimestampMs: 1)
        try append(
            key: TransactionLogKey(transactionalID: "x").coordinatorKey(),
            value: value.coordinatorValue(version: 1), to: shard.partition)
        let next = try node.restarted()
        next.advance(ms: 11_000)
        let described = try next.connect().call(
            DescribeTransactionsRequest(transactionalIDs: ["x"]))
        let state = described.transactionStates[0].transactionState
        #expect(state == (timeoutMs == .max ? "Ongoing" : "CompleteAbort"))
    }

    /// An unknown record type, a newer version of `ConfigRecord`, an unknown control record.
    @Test(
        arguments: [(nil, [1, 99, 0, 0]), (nil, [1, 4, 9, 0]), ([0, 0, 0, 99], [0])]
            as [([UInt8]?, [UInt8])])
    func unknownMetadataRecordStopsTheStart(key: [UInt8]?, value: [UInt8]) throws {
        let node = try TestNode()
        node.stop()
        let end = node.controller.committedEnd
        var builder = RecordBatchBuilder(
            .init(baseOffset: end, partitionLeaderEpoch: LeaderEpoch(1), isControl: key != nil))
        builder.append(timestamp: VirtualClock.startMs, key: key, value: value)
        let path = "/data/__cluster_metadata-0/00000000000000000000.log"
        let log = try #require(try node.fileSystem.readFile(path, limit: .max))
        try node.fileSystem.replaceFile(path, with: log + builder.finish())
        try node.fileSystem.expectStartFails(with: "newer version of Kafka")
    }

    @Test func featureLevelsAndUnknownConfigsSurviveSnapshots() throws {
        let node = try TestNode { $0.snapshotBytes = 1 }
        let levels: [(String, Int16)] = [
            ("metadata.version", MetadataVersion.latest.rawValue), ("share.version", 2),
            ("streams.version", 9), ("unknown.version", 1),
        ]
        try node.appendMetadata(
            levels.map { .featureLevelRecord(FeatureLevelRecord(name: $0.0, featureLevel: $0.1)) }
                + [.configRecord(.init(resourceType: 64, resourceName: "r", name: "k", value: "v"))]
        )
        let next = try node.restarted().restarted()
        #expect(next.serves)
        #expect(next.view.image.features == node.view.image.features)
        #expect(next.view.image.configs[ConfigResource(.init(rawValue: 64), "r")]["k"] == "v")
    }

    @Test func bootstrapsFromTheSnapshotThatKafkaFormats() throws {
        let node = try TestNode()
        node.stop()
        let files = node.fileSystem
        let log = "/data/__cluster_metadata-0"
        try files.remove("/data/bootstrap.checkpoint")
        try files.removeTree(log)
        try files.createDirectory(log)
        let records = try BootstrapRecords.records(
            at: .latestProduction, features: ["share.version": 2, "group.version": 0])
        let snapshot = try SnapshotContents(records: records)
            .encoded(epoch: LeaderEpoch(0), now: 0) { MetadataVersion.latest.version(of: $0) }
        try files.replaceFile("\(log)/00000000000000000000-0000000000.checkpoint", with: snapshot)
        let features = try TestNode(on: files, seed: 2).view.image.features
        #expect(features.level(of: .share) == 2 && features.level(of: .group) == 0)
    }

    @Test func leavesUnknownFilesAndDirectoriesAlone() throws {
        let node = try GroupNodeTests.node()
        try node.fileSystem.createDirectory("/data/other")
        let paths = [
            "/data/notes", "/data/other/file", "/data/words-0/00000000000000000000.newindex",
            "/data/__cluster_metadata-0/notes",
        ]
        for path in paths { try node.fileSystem.replaceFile(path, with: [1]) }
        let next = try node.restartedAfterKill().restarted()
        for path in paths { #expect(try next.fileSystem.readFile(path, limit: 1) == [1]) }
    }

    @Test func directoryStaysCordonedAfterRestart() throws {
        let node = try TestNode(directories: ["/a", "/b"])
        try node.appendMetadata([
            .configRecord(
                .init(resourceType: 4, resourceName: "1", name: "cordoned.log.dirs", value: "/b"))
        ])
        let next = try node.restarted()
        #expect(next.view.directories.statuses().map(\.isCordoned) == [false, true])
        #expect(next.view.image.brokers[1]?.cordonedLogDirs?.count == 1)
    }
}
