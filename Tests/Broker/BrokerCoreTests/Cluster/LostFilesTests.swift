import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests nodes that start without records that they had before.
@Suite struct LostFilesTests {
    private let metadata = "/data/__cluster_metadata-0"
    private let segment = "/00000000000000000000.log"

    /// Stops both replicas cleanly, and restarts the last leader without its record.
    private func coldStart(hasDirectory: Bool, hasWatermark: Bool = true) throws -> TestCluster {
        try coldStart { disk in
            if hasDirectory {
                try disk.replaceFile("/data/t-0" + segment, with: [])
            } else {
                try disk.removeTree("/data/t-0")
            }
            if !hasWatermark { try disk.remove("/data/replication-offset-checkpoint") }
        }
    }

    private func coldStart(after damage: (MemoryFileSystem) throws -> Void) throws -> TestCluster {
        let cluster = try TestCluster.withRecord()
        for id: Int32 in [3, 2] {
            cluster[id].leave()
            try cluster.run { cluster[id].controller.hasLeft }
            cluster[id].stop()
            cluster.kill(id)
        }
        try damage(#require(cluster.disks[2]))
        try cluster.start(2)
        try cluster.runUntilServing()
        return cluster
    }

    @Test(arguments: [true, false]) func intactReplicaIsElected(hasDirectory: Bool) throws {
        let cluster = try coldStart(hasDirectory: hasDirectory)
        #expect(cluster[2].reports.all.contains { $0.contains("checkpointed high watermark is 1") })
        #expect(cluster.recordPartition?.leader == -1)
        try cluster.start(3)
        try cluster.run { cluster.recordPartition?.isr.count == 2 }
        #expect(try cluster[3].connect().fetch("t").map(\.text) == ["kept"])
        #expect(!cluster[1].reports.all.contains { $0.contains("unclean") })
    }

    @Test func replicaWithAWrongTopicIDIsNotElected() throws {
        let text = "version: 0\ntopic_id: BBBBBBBBBBBBBBBBBBBBBA"
        let cluster = try coldStart {
            try $0.replaceFile("/data/t-0/partition.metadata", with: Array(text.utf8))
        }
        #expect(cluster.recordPartition?.leader == -1)
        try cluster.start(3)
        try cluster.run { cluster.recordPartition?.isr.count == 2 }
        #expect(try cluster[3].connect().fetch("t").map(\.text) == ["kept"])
    }

    @Test func recoveryPointRevealsALoss() throws {
        let cluster = try coldStart(hasDirectory: true, hasWatermark: false)
        #expect(cluster.recordPartition?.leader == -1)
        try cluster.start(3)
        try cluster.run { cluster.recordPartition?.leader == 3 }
    }

    @Test(arguments: [true, false]) func uncleanElectionIsLogged(isRequested: Bool) throws {
        let cluster = try coldStart(hasDirectory: false)
        if isRequested {
            var request = ElectLeadersRequest()
            request.electionType = 1
            request.topicPartitions = nil
            _ = try cluster.ask(1, request)
        } else {
            // Both replicas have lost the record, so neither is proven complete.
            try cluster.disks[3]?.removeTree("/data/t-0")
            try cluster.disks[3]?.remove("/data/.kafka_cleanshutdown")
            try cluster.start(3)
        }
        try cluster.run { cluster.recordPartition?.leader == 2 }
        let text = "unclean leader election: broker 2 now leads t-0 (replicas 2,3)"
        #expect(cluster[1].reports.all.count { $0.hasPrefix(text) } == 1)
    }

    @Test(arguments: [true, false]) func brokerStopsAtASecondHistory(hasLog: Bool) throws {
        let cluster = try TestCluster.withRecord(keepsMetadataLog: hasLog)
        cluster.kill(3)
        cluster.kill(1)
        let disk = try #require(cluster.disks[1])
        try disk.removeTree(metadata)
        try MetaProperties(clusterID: cluster[2].clusterID, nodeID: BrokerID(1), directoryID: nil)
            .write(to: "/data", in: disk)
        try cluster.start(1)
        try cluster.outrunMetadataLog(by: 40)
        try cluster.start(3)
        func records() throws -> [[String: [UInt8]]] {
            try [Int32(2), 3].map { id in
                try cluster[id].fileSystem.tree().filter {
                    $0.key.hasSuffix(".log") || $0.key.hasSuffix(".checkpoint")
                }
            }
        }
        let before = try records()
        try cluster.run { cluster[2].failure != nil && cluster[3].failure != nil }
        for id: Int32 in [2, 3] {
            let failure = try #require(cluster[id].failure)
            #expect(failure.hasPrefix("the quorum's leader, node 1, has a different metadata"))
            #expect(failure.contains("its snapshot") != hasLog)
            #expect(cluster[1].view.image.brokers[id] == nil)
        }
        #expect(try records() == before)
    }

    @Test(arguments: [true, false]) func soleVoterDoesNotStartWithADamagedLog(isCut: Bool) throws {
        let node = try TestNode()
        try node.connect().createTopic("t")
        let files = node.fileSystem.afterKill()
        var bytes = try #require(try files.readFile(metadata + segment, limit: .max))
        if isCut { bytes.removeLast(5) } else { bytes[bytes.count - 2] ^= 1 }
        try files.replaceFile(metadata + segment, with: bytes)
        try files.expectStartFails(with: "delete \(metadata)/committed-offset")
        try files.remove("\(metadata)/committed-offset")
        #expect(try TestNode(on: files, seed: 2).serves)
    }
}
