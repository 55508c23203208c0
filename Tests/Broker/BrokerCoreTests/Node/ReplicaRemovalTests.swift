import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

extension TestCluster {
    /// Returns a cluster whose node 1 is the only controller. Brokers 2 and 3 have one record of
    /// `t`.
    static func withRecord(keepsMetadataLog: Bool = true) throws -> TestCluster {
        let cluster = try TestCluster(voters: 1) { id, options in
            guard id == 1, !keepsMetadataLog else { return }
            options.snapshotBytes = 1
            options.quorum?.retentionBytes = 0
        }
        try cluster.runUntilServing()
        var request = CreateTopicsRequest(
            topics: [.init(name: "t", numPartitions: -1, replicationFactor: -1)], timeoutMs: 1000)
        request.topics[0].assignments = [.init(partitionIndex: 0, brokerIDs: [2, 3])]
        request.topics[0].configs = [.init(name: "min.insync.replicas", value: "2")]
        try #require(try cluster.ask(1, request).topics[0].errorCode == 0)
        try cluster.run(for: 100)
        let produce = TestClient.produceRequest(try TestRecords.batch(["kept"]), to: "t")
        let response = try cluster.ask(2, produce, version: 12)
        try #require(response.responses[0].partitionResponses[0].errorCode == 0)
        try cluster.run(for: 1000)
        return cluster
    }

    /// The state of `t-0` on the controller.
    var recordPartition: PartitionImage? { self[1].view.image.topics["t"]?[0] }

    /// Appends enough batches for a controller that does not keep its log to delete all earlier
    /// ones.
    func outrunMetadataLog(by count: Int = 4) throws {
        for _ in 0..<count { try self[1].appendMetadata([.noOpRecord(NoOpRecord())]) }
    }
}

/// Tests that replica directories are deleted only with evidence.
@Suite struct ReplicaRemovalTests {
    private func plantSetAside(in path: String, of node: TestNode) throws {
        try node.fileSystem.createDirectory("\(path)/set-aside-0")
        try node.fileSystem.replaceFile("\(path)/set-aside-0/only.log", with: [1])
    }

    /// Returns the names of the `.log` files that remain below `prefix`, which must all be strays.
    private func remains(on node: TestNode, below prefix: String = "/data/t-0") throws -> [String] {
        node.clock.advance(ms: 60_001)
        node.removeDueFiles()
        let paths = try node.fileSystem.tree().keys.filter { $0.hasPrefix(prefix) }
        #expect(paths.allSatisfy { $0.contains("-stray") })
        return paths.filter { $0.hasSuffix(".log") }.map { String($0.suffix(8)) }.sorted()
    }

    private func deletion(of topic: String) -> DeleteTopicsRequest {
        DeleteTopicsRequest(topics: [.init(name: topic)], timeoutMs: 1000)
    }

    @Test(arguments: [true, false], [true, false])
    func deletedOrMovedReplicaFreesItsSpace(isDeleted: Bool, isDown: Bool) throws {
        let cluster = try TestCluster.withRecord()
        try plantSetAside(in: "/data/t-0", of: cluster[3])
        if isDown { cluster.kill(3) }
        if isDeleted {
            _ = try cluster.ask(1, deletion(of: "t"))
        } else {
            let request = AlterPartitionReassignmentsRequest(topics: [
                .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: [2])])
            ])
            _ = try cluster.ask(1, request)
            try cluster.run { cluster.recordPartition?.replicas == [2] }
        }
        try cluster.run(for: 100)
        if isDown { try cluster.start(3) }
        try cluster.run { cluster[3].serves }
        // A broker that was down cannot know whether the new replicas have its records.
        let kept = (isDown ? ["0000.log"] : []) + ["only.log"]
        #expect(try remains(on: cluster[3]) == (isDeleted ? [] : kept))
    }

    @Test(arguments: [true, false]) func topicThatASnapshotLacksIsKept(isDown: Bool) throws {
        let cluster = try TestCluster.withRecord(keepsMetadataLog: false)
        if isDown { cluster.kill(3) } else { cluster.isolated = [3] }
        _ = try cluster.ask(1, deletion(of: "t"))
        try cluster.outrunMetadataLog()
        cluster.isolated = []
        if isDown { try cluster.start(3) }
        try cluster.run { cluster[3].reports.all.contains { $0.contains("-stray") } }
        #expect(try remains(on: cluster[3]) == ["0000.log"])
    }

    /// The metadata assigns the partition elsewhere, but has no later leader epoch than the log.
    @Test func logThatMayBeNewerThanTheMetadataIsKept() throws {
        let cluster = try TestCluster.withRecord()
        try cluster[1].fileSystem.createDirectory("/data/t-0")
        for (path, bytes) in try cluster[2].fileSystem.tree("/data/t-0") {
            try cluster[1].fileSystem.replaceFile(path, with: bytes)
        }
        cluster.kill(1)
        try cluster.start(1)
        #expect(try remains(on: cluster[1]) == ["0000.log"])
    }

    @Test(arguments: [true, false])
    func setAsideRecordsOutliveAMoveButNotTheTopic(restarts: Bool) throws {
        var node = try ReplicaMoveTests.makeNode()
        let source = try ReplicaMoveTests.cell(node).logDirectory + "/words-0"
        try plantSetAside(in: source, of: node)
        _ = try ReplicaMoveTests.alter(node, to: try ReplicaMoveTests.other(node))
        ReplicaMoveTests.run(node, ReplicaMover(environment: node.controller.environment))
        if restarts { node = try node.restartedAfterKill() }
        #expect(try remains(on: node, below: source) == ["only.log"])
        #expect(node.reports.all.contains { $0.contains("kept the set-aside records") })
        if restarts { node = try node.restartedAfterKill() }
        _ = try node.connect().call(deletion(of: "words"))
        #expect(try remains(on: node, below: source).isEmpty)
    }
}
