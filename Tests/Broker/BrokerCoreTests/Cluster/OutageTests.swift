import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests elections after all replicas have crashed. Brokers 1 to 3 have the replicas.
@Suite struct OutageTests {
    enum Fault: CaseIterable { case bit, tail, directory, wipe, journal, rollback }

    private let values = ["a", "b", "c"]
    private let segment = "/data/t-0/00000000000000000000.log"

    /// Returns three voters that have acknowledged `values` and are down, with `fault` on `victim`.
    private func crashed(_ fault: Fault? = nil, on victim: Int32 = 1) throws -> TestCluster {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        var request = CreateTopicsRequest(
            topics: [.init(name: "t", numPartitions: -1, replicationFactor: -1)], timeoutMs: 1000)
        request.topics[0].assignments = [.init(partitionIndex: 0, brokerIDs: [1, 2, 3])]
        request.topics[0].configs = [.init(name: "min.insync.replicas", value: "2")]
        try #require(try cluster.ask(1, request).topics[0].errorCode == 0)
        try cluster.run(for: 100)
        var earlier: [MemoryFileSystem] = []
        for value in values {
            let produce = TestClient.produceRequest(try TestRecords.batch([value]), to: "t")
            let response = try cluster.ask(1, produce, version: 12)
            try #require(response.responses[0].partitionResponses[0].errorCode == 0)
            earlier.append(cluster[victim].fileSystem.afterKill())
        }
        try cluster.run(for: 1000)
        if fault == .tail { cluster[victim].maintain { $0.checkpoint(.highWatermark) } }
        let clusterID = cluster[1].clusterID
        cluster.isolated = [1, 2, 3]
        for id: Int32 in 1...3 { cluster.kill(id) }
        cluster.isolated = []
        let disk = try #require(cluster.disks[victim])
        switch fault {
        case nil: break
        case .bit:
            var bytes = try #require(try disk.readFile(segment, limit: .max))
            bytes[bytes.count - 2] ^= 1
            try disk.replaceFile(segment, with: bytes)
        case .tail: try disk.replaceFile(segment, with: [])
        case .directory: try disk.removeTree("/data/t-0")
        case .wipe:
            try disk.removeTree("/data/t-0")
            try MetaProperties(clusterID: clusterID, nodeID: BrokerID(victim), directoryID: nil)
                .write(to: "/data", in: disk)
        case .journal:
            try disk.replaceFile(segment, with: [])
            try disk.replaceFile("/data/martlet.journal", with: Array(repeating: 7, count: 8192))
        case .rollback: cluster.roll(victim, backTo: earlier[0])
        }
        return cluster
    }

    private func start(_ ids: [Int32], in cluster: TestCluster) throws {
        for id in ids { try cluster.start(id) }
        try cluster.run { cluster.nodes.values.allSatisfy(\.serves) }
    }

    private func expectAllRecords(_ cluster: TestCluster) throws {
        let ids = cluster.nodes.keys.sorted()
        var partition: PartitionImage? { cluster[ids[0]].view.image.topics["t"]?[0] }
        try cluster.run(for: 100)
        try cluster.run(ms: 60_000) { partition?.isr.sorted() == ids }
        try cluster.run(for: 1000)
        let leader = try #require(partition?.leader)
        #expect(try cluster[leader].connect().fetch("t").map(\.text) == values)
        let events = cluster.nodes.values.flatMap(\.reports.all)
        #expect(events.contains { $0.hasPrefix("compared the logs of t-0") })
        #expect(!events.contains { $0.contains("unclean leader") })
        #expect(!cluster[leader].view.controller.hasRestartFlags)
    }

    @Test(arguments: [[1, 2], [1, 3], [2, 3]] as [[Int32]])
    func twoOfThreeResume(ids: [Int32]) throws {
        let cluster = try crashed()
        try start(ids, in: cluster)
        try expectAllRecords(cluster)
    }

    @Test(arguments: Fault.allCases, [1, 2, 3] as [Int32])
    func shortReplicaLoses(fault: Fault, victim: Int32) throws {
        let cluster = try crashed(fault, on: victim)
        try start([1, 2, 3], in: cluster)
        try expectAllRecords(cluster)
    }

    @Test func newControllerReceivesTheReportsAgain() throws {
        let cluster = try crashed()
        try start([2, 3], in: cluster)
        try cluster.run { cluster[2].view.image.topics["t"]?[0]?.leader == -1 }
        try cluster.run(for: 1000)
        let active = try #require(cluster.active)
        cluster.kill(active)
        try start([active], in: cluster)
        try expectAllRecords(cluster)
    }

    @Test(arguments: [Fault.bit, .tail, .directory, .wipe, .journal])
    func lossIsRememberedAndReported(fault: Fault) throws {
        let cluster = try crashed(fault, on: 2)
        try cluster.disks[3]?.removeTree("/data/t-0")
        for _ in 0..<2 {
            for id: Int32 in [2, 3] { cluster.kill(id) }
            try start([2, 3], in: cluster)
            try cluster.run {
                cluster.nodes.values.contains {
                    $0.controller.report().counts.waitingElections == (1, 0)
                }
            }
            let events = cluster[try #require(cluster.active)].reports.all
            #expect(events.count { $0.contains("replicas on brokers 1 online") } == 1)
        }
    }
}
