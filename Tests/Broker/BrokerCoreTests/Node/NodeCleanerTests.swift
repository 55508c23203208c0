import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests compaction on a complete node, including a disabled cleaner and a failing disk.
@Suite struct NodeCleanerTests {
    /// Returns a node with one dirty partition of a compacted topic in each of two directories.
    private func makeNode(isEnabled: Bool = true) throws -> TestNode {
        let node = try TestNode(directories: ["/a", "/b"]) {
            $0.staticConfigs["log.cleaner.enable"] = isEnabled ? "true" : "false"
        }
        let client = node.connect()
        try client.createTopic(
            "words", partitions: 2,
            configs: ["cleanup.policy": "compact", "segment.bytes": "1048576"])
        for number in 0..<8 {
            let value = String(repeating: "x", count: 600_000)
            let batch = try TestRecords.batch(
                [(key: "k", value: value)], timestamp: node.clock.now.wallMs)
            let request = TestClient.produceRequest(
                batch, to: "words", partition: Int32(number % 2))
            let response = try client.call(request, version: 12)
            #expect(response.responses[0].partitionResponses[0].errorCode == 0)
        }
        return node
    }

    private func clean(_ node: TestNode) {
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs))
    }

    /// Returns the size in bytes of the partition in each directory.
    private func sizes(_ node: TestNode) -> [String: Int] {
        var sizes: [String: Int] = [:]
        for cell in node.view.topic(named: "words")?.partitions.compactMap({ $0 }) ?? [] {
            sizes[cell.logDirectory] = cell.locked { $0.log.sizeInBytes }
        }
        return sizes
    }

    @Test func keepsLatestRecordOfEachKey() throws {
        let node = try makeNode()
        clean(node)
        #expect(sizes(node).values.allSatisfy { $0 < 1_300_000 })
    }

    @Test func truncationLowersCleanerCheckpoint() throws {
        let node = try makeNode()
        clean(node)
        let cell = try #require(node.view.topic(named: "words")?[0])
        func checkpoint() -> Offset? {
            node.view.directories.cleanedOffset(of: cell.topicPartition, in: cell.logDirectory)
        }
        #expect(checkpoint() == Offset(3))
        do {
            let replica = cell.enter()
            defer { cell.leave() }
            try replica.log.truncate(to: Offset(2))
        }
        clean(node)
        #expect(checkpoint() == Offset(2))
    }

    /// The node may restart before the next cleaner run, which would then skip the new records.
    @Test func followerWritesCleanerCheckpointWhenItTruncates() throws {
        let node = try makeNode()
        clean(node)
        let cell = try #require(node.view.topic(named: "words")?[0])
        let file = OffsetCheckpoint(.cleaner, in: cell.logDirectory, fileSystem: node.fileSystem)
        #expect(try file.read()[cell.topicPartition] == Offset(3))
        let leader = BrokerID(2)
        let epoch = LeaderEpoch(1)
        cell.locked { _ = $0.becomeFollower(of: leader, epoch: epoch) }
        let result = FollowerTruncation(
            cell: cell, leader: leader, epoch: epoch, target: .init(kind: .end, offset: Offset(2)),
            view: node.view
        ).run()
        #expect(result.failures.isEmpty)
        #expect(try file.read()[cell.topicPartition] == Offset(2))
    }

    @Test func theCleanerCanBeTurnedOff() throws {
        let node = try makeNode(isEnabled: false)
        let before = sizes(node)
        clean(node)
        #expect(sizes(node) == before && before.values.allSatisfy { $0 > 2_400_000 })
    }

    @Test func failedCleanerCheckpointTakesDirectoryOffline() throws {
        let node = try makeNode()
        node.fileSystem.fail(
            .init(suffix: "cleaner-offset-checkpoint.tmp", prefix: "/b", isPermanent: true))
        clean(node)
        #expect(node.view.directories.statuses().map(\.error) == [.none, .kafkaStorageError])
        #expect(try #require(sizes(node)["/a"]) < 1_300_000)
        #expect(node.failure == nil)
    }

    @Test func marksCorruptLogUncleanableUntilItIsRepaired() throws {
        let node = try makeNode()
        let cell = try #require(
            node.view.topic(named: "words")?.partitions.compactMap { $0 }
                .first { $0.logDirectory == "/b" })
        let path = "/b/\(cell.topicPartition)/00000000000000000000.log"
        let file = try node.fileSystem.open(path, .readWrite)
        let flaw: [UInt8] = [0xFF]
        try file.write(flaw.span.bytes, at: 200)
        let before = sizes(node)
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        for round in 0..<2 as Range<Int64> {
            let now = node.clock.now.wallMs + round * 60_000
            node.carryOut(cleaner.round(node.view, now: now))
        }
        #expect(try #require(sizes(node)["/a"]) < 1_300_000)
        #expect(sizes(node)["/b"] == before["/b"])
        #expect(
            node.reports.all.count { $0.contains("the log is marked uncleanable") } == 1)
        #expect(node.view.directories.statuses().map(\.error) == [.none, .none])

        let loss = try #require(node.view.damage?.repairs.first?.lossNames.first)
        _ = try node.connect().call(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: 4, resourceName: "1",
                    configs: [
                        .init(name: "martlet.repair.accepted.loss", configOperation: 0, value: loss)
                    ])
            ]))
        node.run(ms: 1000)
        node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs + 120_000))
        #expect(try #require(sizes(node)["/b"]) < 1_300_000)
    }
}
