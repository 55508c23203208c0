import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import PartitionCells

extension ReplicatedTopic {
    fileprivate static let batchBytes = 71

    /// Creates a topic with ten records, four to a segment.
    fileprivate init(filledOn replicas: [Int32], configs: [String: String] = [:]) throws {
        let bucket = MemoryStore()
        try self.init(
            replicas: replicas,
            configs: configs.merging(["internal.segment.bytes": "300"]) { own, _ in own }
        ) { TestStores(own: bucket) }
        for sequence in 0..<Int32(10) { try produce(sequence) }
        try run(ms: 600)
    }

    fileprivate func contents(_ node: Int32) throws -> [UInt8] {
        let files = cluster[node].fileSystem
        return try files.list("/data/t-0").filter { $0.hasSuffix(".log") }
            .flatMap { try files.readFile("/data/t-0/\($0)", limit: 9999) ?? [] }
    }

    /// Flips a bit of the batch at `offset`: by default, in its record.
    fileprivate func flip(_ offset: Int, byte: Int = 68, on node: Int32) throws {
        let name = SegmentFileName(baseOffset: Offset(Int64(offset / 4 * 4)), kind: .log).text
        try cluster[node].flip(offset % 4 * Self.batchBytes + byte, of: "/data/t-0/\(name)")
    }

    /// Reports the segment of `offset`, as the scrubber does.
    fileprivate func report(_ offset: Int64, on node: Int32) throws {
        var outcome = MaintenanceOutcome()
        outcome.wakes = try #require(cluster[node].view.damage)
            .suspect(log(node), at: Offset(offset), reason: "a flipped bit", rewrites: false)
        cluster[node].carryOut(outcome)
    }

    fileprivate func repairs(_ node: Int32) -> [RepairStatus] {
        cluster[node].view.damage?.repairs ?? []
    }

    fileprivate func set(_ key: String, to value: String, on node: Int32) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "\(node)",
                configs: [.init(name: key, configOperation: 0, value: value)])
        ])
        try #require(try cluster.ask(node, request).responses.first?.errorCode == 0)
    }

    fileprivate func awaitHealed(_ nodes: [Int32], to expected: [UInt8]) throws {
        try cluster.run {
            try nodes.allSatisfy { try repairs($0).isEmpty && contents($0) == expected }
        }
        try awaitSync(of: nodes)
    }
}

extension TestNode {
    fileprivate func flip(_ position: Int, of path: String) throws {
        let file = try fileSystem.open(path, .readWrite)
        let byte = [try file.readBytes(at: position, count: 1)[0] ^ 16]
        try file.write(byte.span.bytes, at: position)
    }
}

/// Tests the repair of damaged replicas in a cluster.
@Suite struct ReplicaRepairTests {
    @Test func failedReadStartsARepair() throws {
        let topic = try ReplicatedTopic(filledOn: [2, 3, 1])
        try topic.flip(5, byte: 16, on: 2)
        #expect(try topic.fetch(from: 5).error == .corruptMessage)
        try topic.awaitHealed([1, 2, 3], to: topic.contents(3))
        #expect(topic.hasReported("repaired the segment of t-0 at offset 4", on: 2))
        #expect(try topic.values(0..<10).count == 10)
    }

    @Test(arguments: [16, 68]) func healsDamageOnEveryReplicaOfOneSegment(byte: Int) throws {
        let topic = try ReplicatedTopic(filledOn: [2, 3, 1])
        let expected = try topic.contents(1)
        for node in 1...Int32(3) { try topic.flip(3 + Int(node), byte: byte, on: node) }
        for node in 1...Int32(3) { try topic.report(4, on: node) }
        try topic.awaitHealed([1, 2, 3], to: expected)
    }

    /// One source may have dropped the tombstone of a record that the other still has.
    @Test(arguments: [false, true]) func compactedPartComesFromOneSource(waits: Bool) throws {
        let configs = ["cleanup.policy": "compact", "internal.segment.bytes": "300"]
        let topic = try ReplicatedTopic(replicas: [3, 1, 2], configs: configs) {
            TestStores(own: MemoryStore())
        }
        let cluster = topic.cluster
        let now = topic.cluster[3].clock.now.wallMs
        for key in "kakbkckdke" {
            let batch = try TestRecords.batch([(key: "\(key)", value: "vv")], timestamp: now)
            _ = try cluster.ask(3, TestClient.produceRequest(batch, to: "t"), version: 12)
        }
        try topic.run(ms: 600)
        for node in [cluster[1], cluster[2]] {
            let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
            node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs))
        }
        let compacted = try topic.contents(1)
        #expect(try compacted.count < topic.contents(3).count)
        try topic.flip(5, on: 3)
        try topic.flip(0, on: 2)
        if waits { cluster.kill(1) }
        try topic.report(0, on: 2)
        if waits {
            // An offline source must not make the repair discard the part that it has copied.
            try cluster.run(ms: 60_000) { topic.repairs(2).first?.state == .blocked }
            #expect(try #require(topic.repairs(2).first).bytesDone > 0)
            try cluster.start(1)
        }
        try cluster.run(ms: 60_000) { topic.repairs(2).isEmpty }
        #expect(try topic.contents(2) == compacted)
    }

    @Test func followerWithoutProgressRevealsDamage() throws {
        let topic = try ReplicatedTopic(filledOn: [2, 3])
        try topic.flip(9, on: 2)
        try topic.reassign(to: [2, 3, 1])
        try topic.awaitSync(of: [1, 2, 3])
        try topic.awaitHealed([1, 2, 3], to: topic.contents(3))
    }

    /// No other replica has the record, so only a new leader lets writes continue.
    @Test func leaderWithADamagedUncommittedRecordHandsOver() throws {
        let topic = try ReplicatedTopic(filledOn: [2, 3, 1])
        topic.cluster.isolated = [2]
        _ = try topic.cluster[2].connect().produce(["new"], to: "t", acks: 1)
        try topic.run(ms: 10)
        try topic.flip(10, on: 2)
        topic.cluster.isolated = []
        try topic.cluster.run(ms: 10_000) { topic.leader == 3 }
        try topic.run(ms: 100)
        #expect(try topic.produce(10) == 10)
        try topic.awaitHealed([1, 2, 3], to: topic.contents(3))
    }

    @Test func throttledLeaderHandsOverUntilItIsRepaired() throws {
        let topic = try ReplicatedTopic(filledOn: [2, 3, 1])
        try topic.set("follower.replication.throttled.rate", to: "10", on: 2)
        try topic.run(ms: 600)
        for offset in [4, 6] { try topic.flip(offset, on: 2) }
        try topic.report(4, on: 2)
        try topic.run(ms: 4000)
        #expect(topic.inSync == [1, 3] && topic.repairs(2).map(\.state) == [.repairing])
        try topic.produce(10)
        try topic.awaitHealed([1, 2, 3], to: topic.contents(3))
        #expect(topic.hasReported("fetched \(2 * ReplicatedTopic.batchBytes) bytes", on: 2))
    }

    @Test func segmentThatIsMissingAtStartupIsFetched() throws {
        let topic = try ReplicatedTopic(filledOn: [3, 2])
        topic.cluster[2].maintain { $0.checkpoint(.recoveryPoint) }
        topic.cluster.kill(2)
        try topic.cluster.disks[2]?.remove("/data/t-0/00000000000000000000.log")
        try topic.cluster.start(2)
        try topic.awaitHealed([2, 3], to: topic.contents(3))
        #expect(try topic.log(2).logStartOffset == .zero)
    }

    @Test func remoteStoreRepairsTheOnlyReplica() throws {
        let topic = try ReplicatedTopic(filledOn: [2], configs: ["remote.storage.enable": "true"])
        try topic.cluster.run(ms: 60_000) { try topic.log(2).uploadedEnd ?? .zero >= Offset(8) }
        let expected = try topic.contents(2)
        try topic.flip(5, on: 2)
        try topic.report(5, on: 2)
        try topic.awaitHealed([2], to: expected)
    }

    @Test(arguments: [[2], [2, 3]] as [[Int32]])
    func lastCopyIsKeptUntilItsLossIsAccepted(replicas: [Int32]) throws {
        let topic = try ReplicatedTopic(filledOn: replicas)
        for node in replicas { try topic.flip(5, on: node) }
        let damaged = try topic.contents(2)
        for node in replicas { try topic.report(5, on: node) }
        let name = try #require(topic.repairs(2).first?.lossNames.first)
        try topic.set("martlet.repair.accepted.loss", to: name + "0", on: 2)
        try topic.run(ms: 7000)
        #expect(try topic.contents(2) == damaged && topic.inSync == replicas)
        #expect(topic.hasReported("is retried: cannot fetch offsets 5 to 5", on: 2))
        #expect(try topic.fetch(from: 5).error == .corruptMessage)
        for node in replicas { try topic.set("martlet.repair.accepted.loss", to: name, on: node) }
        try topic.cluster.run { replicas.allSatisfy { topic.repairs($0).isEmpty } }
        #expect(try topic.fetch(from: 4).values == ["7:4", "7:6", "7:7"])
        #expect(topic.hasReported("kept in /data/t-0/set-aside-5", on: 2))
    }

    @Test func onlyReplicaKeepsABatchWithAWrongEpoch() throws {
        let topic = try ReplicatedTopic(filledOn: [2])
        let expected = try topic.contents(2)
        try topic.flip(5, byte: 15, on: 2)
        try topic.report(5, on: 2)
        try topic.awaitHealed([2], to: expected)
    }

    @Test func copyThatCannotFitIsNotStarted() throws {
        let topic = try ReplicatedTopic(
            filledOn: [2], configs: ["internal.segment.bytes": "9000000"])
        let node = topic.cluster[2]
        let value = String(repeating: "x", count: 1_000_000)
        for _ in 0..<8 { _ = try node.connect().produce([value], to: "t", acks: 1) }
        try topic.set("martlet.disk.min.free.bytes", to: "1000000", on: 2)
        try topic.run(ms: 600)
        node.fileSystem.setSpace(of: "/data", total: 1 << 30, usable: 6 << 20)
        try topic.flip(1, on: 2)
        try topic.report(1, on: 2)
        #expect(topic.repairs(2).first?.obstacle == "/data has no space for a copy of the segment")
    }

    @Test func repairWaitsForDiskSpace() throws {
        let topic = try ReplicatedTopic(filledOn: [3, 2])
        let node = topic.cluster[2]
        try topic.flip(5, on: 2)
        node.fileSystem.setSpace(of: "/data", total: 1 << 30, usable: 100)
        node.view.directories.space.measure()
        try topic.report(5, on: 2)
        #expect(topic.repairs(2).first?.obstacle == "/data has no space for a copy of the segment")
        node.fileSystem.setSpace(of: "/data", total: 1 << 30, usable: 1 << 29)
        try topic.awaitHealed([2, 3], to: topic.contents(3))
    }

    @Test func blockedRepairsEndOnceACopyIsReadableAgain() throws {
        let topic = try ReplicatedTopic(filledOn: [3, 2])
        let expected = try topic.contents(2)
        for node: Int32 in [2, 3] { try topic.flip(5, on: node) }
        for node: Int32 in [2, 3] { try topic.report(5, on: node) }
        try topic.cluster.run { topic.repairs(2).first?.state == .blocked }
        try topic.flip(5, on: 2)
        try topic.awaitHealed([2, 3], to: expected)
    }

    @Test(arguments: [[2], [3, 2]] as [[Int32]])
    func logThatCannotBeOpenedIsReplacedUnlessItIsTheLast(replicas: [Int32]) throws {
        let topic = try ReplicatedTopic(filledOn: replicas)
        let cluster = topic.cluster
        let expected = try topic.contents(2)
        cluster.kill(2)
        try cluster.disks[2]?.replaceFile("/data/t-0/partition.metadata", with: [1, 2])
        try cluster.start(2)
        try cluster.run { cluster[2].serves || cluster[2].failure != nil }
        if replicas.count > 1 { try topic.awaitHealed(replicas, to: expected) }
        let strays = try cluster[2].fileSystem.list("/data").count { $0.hasSuffix("-stray") }
        #expect(try strays == replicas.count - 1 && topic.contents(2) == expected)
    }

    @Test func logWhoseLastBatchHasAFutureEpochIsReplaced() throws {
        let topic = try ReplicatedTopic(filledOn: [3, 2])
        try topic.flip(9, byte: 13, on: 2)
        topic.cluster.kill(2)
        try topic.cluster.start(2)
        try topic.cluster.run { topic.cluster[2].serves }
        try topic.awaitHealed([2, 3], to: topic.contents(3))
        #expect(try topic.cluster[2].fileSystem.list("/data").count { $0.hasSuffix("-stray") } == 1)
    }

    @Test func deletingTheTopicEndsItsRepair() throws {
        let topic = try ReplicatedTopic(filledOn: [2])
        try topic.flip(5, on: 2)
        try topic.report(5, on: 2)
        #expect(topic.repairs(2).map(\.state) == [.blocked])
        _ = try topic.cluster.ask(1, DeleteTopicsRequest(topicNames: ["t"]), version: 5)
        try topic.cluster.run { topic.repairs(2).isEmpty }
        #expect(try topic.cluster[2].fileSystem.status("/data/t-0") == nil)
        #expect(topic.cluster[2].failure == nil)
    }

    @Test func coordinatorLoadsAfterItsLogIsRepaired() throws {
        let cluster = try TestCluster(voters: 1) { _, options in
            options.staticConfigs["offsets.topic.num.partitions"] = "1"
            options.staticConfigs["offsets.topic.replication.factor"] = "3"
            // The damaged replica then cannot hand over.
            options.staticConfigs["min.insync.replicas"] = "3"
        }
        try cluster.runUntilServing()
        let name = "__consumer_offsets"
        _ = try cluster.ask(1, FindCoordinatorRequest(key: "g"), version: 3)
        try cluster.run(for: 1000)
        let leader = try #require(cluster[1].view.image.topics[name]?[0]?.leader)
        let commit = OffsetCommitRequest(
            groupID: "g",
            topics: [.init(name: name, partitions: [.init(partitionIndex: 0, committedOffset: 85)])]
        )
        _ = try cluster.ask(leader, commit, version: 8)
        let node = cluster[leader]
        try node.flip(70, of: "/data/\(name)-0/00000000000000000000.log")
        let shard = try #require(node.view.coordinators.groups[0])
        _ = shard.deactivate()
        node.controller.reloadCoordinator(shard.partition)
        node.runControllerTimers()
        try cluster.run(for: 3000)
        let fetch = OffsetFetchRequest(
            groupID: "g", topics: [.init(name: name, partitionIndexes: [0])])
        #expect(
            try cluster.ask(leader, fetch, version: 7).topics.first?.partitions.first?
                .committedOffset == 85)
        #expect(node.reports.all.contains { $0.hasPrefix("repaired the segment") })
    }
}
