import KafkaProtocol
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests that an elected replica whose log was lost continues after the uploaded records.
@Suite struct ReplicaResumeTests {
    /// Returns a node that has uploaded 4 of its 5 records, and then lost the log.
    private func nodeWithoutLog(
        policy: String = "delete", directories: [String] = ["/data"]
    ) throws -> UploadingNode {
        let test = try UploadingNode(["cleanup.policy": policy], directories: directories)
        try test.write(0..<5)
        test.run(seconds: 4)
        try #require(try test.uploaded == 0..<4)
        let directory = try test.cell.logDirectory
        try test.node.fileSystem.removeTree("\(directory)/t-0")
        return test
    }

    /// Returns the content of the marker, whose name and content are a stored format.
    private func marker(_ test: UploadingNode) throws -> [UInt8]? {
        try test.node.fileSystem.readFile("/data/t-0/remote-resume", limit: 16)
    }

    private func leads(_ test: UploadingNode) throws -> Bool {
        try test.cell.locked { $0.leaderEpoch != nil }
    }

    @Test(arguments: [[2, 3], [2]] as [[Int32]])
    func brokersThatLostAllDisksResume(replicas: [Int32]) throws {
        let topic = try ReplicatedTopic(tieredOn: replicas, in: MemoryStore())
        let cluster = topic.cluster
        for sequence: Int32 in 0..<7 { try topic.produce(sequence) }
        try topic.run(ms: 5000)
        for id in replicas { cluster.kill(id) }
        try cluster.run(ms: 30_000) { topic.leader == -1 }
        for id in replicas {
            let disk = MemoryFileSystem()
            try disk.createDirectory("/data")
            let owner = cluster[1].clusterID
            try MetaProperties(clusterID: owner, nodeID: BrokerID(id), directoryID: nil)
                .write(to: "/data", in: disk)
            cluster.roll(id, backTo: disk)
            try cluster.start(id)
        }
        try topic.run(ms: 3000)
        let election = ElectLeadersRequest(
            electionType: 1, topicPartitions: [.init(topic: "t", partitions: [0])], timeoutMs: 1000)
        // A sole replica may be elected without a request.
        if topic.leader == -1 {
            let results = try cluster.ask(1, election).replicaElectionResults
            try #require(results[0].partitionResult[0].errorCode == 0)
        }
        try topic.awaitSync(of: replicas)
        #expect(try topic.values(0..<6) == (0..<6).map { "7:\($0)" })
        // The producer's state is restored too, so its retry is a duplicate.
        #expect(try topic.produce(5) == 5 && topic.produce(6) == 6)
        for id in replicas {
            #expect(try topic.log(id).localStartOffset == Offset(6))
            let disk = cluster[id].fileSystem
            try cluster.run { try !disk.list("/data/t-0").contains(ResumeMarker.fileName) }
        }
    }

    @Test(arguments: ["delete", "compact"])
    func soleReplicaResumesAndUploadsAgain(policy: String) throws {
        let test = try nodeWithoutLog(policy: policy)
        try test.kill()
        test.run(seconds: 5)
        #expect(try test.starts == [0, policy == "compact" ? 0 : 4])
        #expect(test.hasReported("has resumed from the remote store at offset 4"))
        try test.write(4..<7)
        try test.kill()
        test.run(seconds: 20)
        #expect(try test.numbers() == Array(0..<7))
        #expect(try test.uploaded.upperBound >= 6 && test.catalog.abandoned.isEmpty)
    }

    @Test(arguments: [true, false])
    func waitsForAStoreThatIsDownOrEmpty(isDown: Bool) throws {
        let test = try nodeWithoutLog()
        let objects = test.stores.objects
        if isDown {
            test.stores.fails = { _ in TestStores.down }
        } else {
            test.stores.objects = [:]
        }
        for _ in 0..<2 {
            try test.kill()
            test.run(seconds: 5)
            #expect(try !leads(test) && test.hasReported("until its empty leader can resume"))
        }
        #expect(try marker(test)?.isEmpty == true)
        // An out-of-range error would make the consumer reset its position.
        let fetch = try test.node.connect().call(TestClient.fetchRequest("t", from: 3), version: 12)
        #expect(fetch.responses[0].partitions[0].errorCode == KafkaError.notLeaderOrFollower.code)
        test.stores.fails = { _ in nil }
        test.stores.objects = objects
        test.run(seconds: 6)
        #expect(try test.numbers() == Array(0..<4))
    }

    @Test(arguments: ["outage", "crash", "disabled", "untiered"])
    func interruptedDownloadIsNeverServed(end: String) throws {
        let test = try nodeWithoutLog(policy: "compact")
        let blocked = try test.catalog.segments[2].logKey
        test.stores.fails = { if case .get(blocked, _) = $0 { TestStores.down } else { nil } }
        try test.kill()
        test.run(seconds: 5)
        #expect(try !leads(test) && test.cell.locked { $0.log.logEndOffset } == Offset(2))
        let epoch = try #require(test.node.view.image.topics["t"]?[0]).leaderEpoch
        #expect(try marker(test) == Array("\(epoch)".utf8))
        if end == "untiered" {
            try test.alter([
                "remote.storage.enable": "false", "remote.log.delete.on.disable": "true",
            ])
        }
        if end == "crash" || end == "untiered" { try test.kill() }
        if end == "disabled" { try test.alterBrokers("martlet.remote.resume.enable", "false") }
        test.stores.fails = { _ in nil }
        test.run(seconds: 6)
        let isResumed = end == "outage" || end == "crash"
        #expect(try test.numbers() == (isResumed ? Array(0..<4) : []))
    }

    @Test(arguments: [true, false])
    func moveWaitsForTheDownload(crashes: Bool) throws {
        let test = try nodeWithoutLog(policy: "compact", directories: ["/a", "/b"])
        let blocked = try test.catalog.segments[2].logKey
        test.stores.fails = { if case .get(blocked, _) = $0 { TestStores.down } else { nil } }
        try test.kill()
        test.run(seconds: 5)
        let target = try test.cell.logDirectory == "/a" ? "/b" : "/a"
        #expect(try ReplicaMoveTests.alter(test.node, to: target, topic: "t") == KafkaError.none)
        ReplicaMoveTests.run(test.node, ReplicaMover(environment: test.node.controller.environment))
        #expect(try test.cell.logDirectory != target)
        if crashes { try test.kill() }
        test.stores.fails = { _ in nil }
        test.run(seconds: 6)
        ReplicaMoveTests.run(test.node, ReplicaMover(environment: test.node.controller.environment))
        #expect(try test.cell.logDirectory == target)
        #expect(try test.numbers() == Array(0..<4))
    }

    @Test func moveKeepsTheMarkerOfAnEmptyReplica() throws {
        let node = try ReplicaMoveTests.makeNode(records: 0)
        try ReplicaMoveTests.cell(node).locked { $0.resumeMarker = .empty }
        let target = try ReplicaMoveTests.other(node)
        #expect(try ReplicaMoveTests.alter(node, to: target) == KafkaError.none)
        ReplicaMoveTests.run(node, ReplicaMover(environment: node.controller.environment))
        #expect(try node.fileSystem.list("\(target)/words-0").contains(ResumeMarker.fileName))
    }

    @Test func crashBeforeTheMarkerStillResumes() throws {
        let test = try nodeWithoutLog()
        try test.node.fileSystem.createDirectory("/data/t-0")
        try test.kill()
        test.run(seconds: 5)
        #expect(try test.numbers() == Array(0..<4))
    }

    @Test func logThatWasNotLostNeverWaitsForTheStore() throws {
        let test = try UploadingNode()
        test.run(seconds: 2)
        test.stores.fails = { _ in TestStores.down }
        try test.kill()
        try test.write(0..<2)
        // A release that does not know the marker leaves it behind.
        try test.node.fileSystem.replaceFile("/data/t-0/remote-resume", with: Array("0".utf8))
        try test.kill()
        #expect(try test.numbers() == [0, 1])
    }
}
