import ClusterController
import Foundation
import KafkaWire
import LogStorage
import PosixFiles
import RemoteLog
import Testing

@testable import FileTools

/// Tests that an operator's mistakes during a restore lose nothing in the store.
@Suite struct RestoreMistakeTests {
    private func cluster(brokers: [Int32] = [1]) throws -> (LostCluster, Catalog) {
        let cluster = try LostCluster(brokers: brokers)
        let id = try cluster.addTopic("t", replicas: [brokers])
        return (cluster, try cluster.upload("t", id, [try batches(0, 1)]))
    }

    @Test func runningSingleNodeKeepsItsStore() throws {
        let (cluster, _) = try cluster()
        let before = try cluster.keys
        expectFailure("A node is running") { try cluster.restore(isRunning: true) }
        #expect(try cluster.keys == before)
    }

    @Test func restoreIsUndoneUntilItsClusterStarts() throws {
        let (cluster, catalog) = try cluster()
        try cluster.upload("deleted", cluster.newID(), [try batches(0)])
        let before = try cluster.keys
        #expect(try !cluster.undoRestores())
        for _ in 0..<2 {
            try cluster.restore()
            try cluster.wipe()
        }
        #expect(try cluster.undoRestores() && (try cluster.keys) == before)

        try cluster.restore()
        let leader = WriterID(generation: 1, epoch: LeaderEpoch(1005), brokerEpoch: 30)
        try cluster.put(catalog.layout.claimKey(leader), [])
        expectFailure("has written to it") { _ = try cluster.undoRestores() }
    }

    /// Two copies with one owner token would delete each other's objects.
    @Test func secondCopyOfSingleNodeReplacesTheFirst() throws {
        let (cluster, _) = try cluster()
        try cluster.restore(7)
        let first = try cluster.image(of: 7).nextProducerID
        #expect(try cluster.restore(1).contains("generation 2"))
        #expect(try cluster.image().nextProducerID > first)
        #expect(try cluster.log("t").logEndOffset == Offset(2))
    }

    @Test func nodeOutsideThePlanIsRejected() throws {
        let (cluster, _) = try cluster(brokers: [1, 2])
        try cluster.restore(1)
        expectFailure("Check node.id") { try cluster.restore(3) }
    }

    @Test func controllersOfDynamicQuorumFormOneQuorum() throws {
        let (cluster, _) = try cluster(brokers: [1, 2])
        cluster.quorum = "controller.quorum.bootstrap.servers=host-1:9093"
        #expect(try cluster.restore(1, "--standalone").contains("--no-initial-controllers"))
        expectFailure("another metadata quorum") { try cluster.restore(2, "--standalone") }
        try cluster.restore(2, "--no-initial-controllers")

        let ids = [cluster.newID(), cluster.newID()]
        let voters = "1@host-1:9093:\(ids[0]),2@host-2:9093:\(ids[1])"
        for node: Int32 in [1, 2] { try cluster.wipe(node) }
        let output = try cluster.restore(1, "--initial-controllers", voters, "--new-plan")
        #expect(output.contains("Omit --new-plan"))
        try cluster.restore(2, "--initial-controllers", voters)
        let written = try [Int32(1), 2].map {
            try MetaProperties.read(from: cluster.data(of: $0), in: PosixFileSystem())?.directoryID
        }
        #expect(written == ids)
        #expect(try cluster.image(of: 1) == cluster.image(of: 2))
    }

    /// The topic has the default retention of 7 days, and its records are from 1970.
    @Test func expiredRecordsNeedADecision() throws {
        let (cluster, _) = try cluster(brokers: [1, 2])
        let id = try cluster.addTopic("old", ["remote.storage.enable": "true"])
        try cluster.upload("old", id, [try batches(0, 1, 2)], start: 1)
        let before = try cluster.keys
        let loss = "2 of the 2 offsets of topic old"
        expectFailure(loss) { try cluster.restore() }
        expectFailure("keep or delete") { try cluster.restore(1, "--expired-records", "yes") }
        #expect(try cluster.restore(1, "--dry-run").contains(loss) && (try cluster.keys) == before)

        try cluster.restore(1, "--expired-records", "keep")
        #expect(try cluster.image().configs[.topic("old")]["retention.ms"] == "-1")
        expectFailure("other options") { try cluster.restore(2, "--expired-records", "delete") }
        #expect(try cluster.restore(2, "--expired-records", "delete", "--new-plan").contains(loss))
        #expect(try cluster.image(of: 2).configs[.topic("old")]["retention.ms"] == nil)
    }

    @Test(arguments: [".indexes", ".log"]) func dryRunFindsALostObject(suffix: String) throws {
        let (cluster, catalog) = try cluster()
        try FileManager.default.removeItem(
            atPath: cluster.path(of: catalog.segments[0].key + suffix))
        expectFailure("1 missing or damaged object") { try cluster.restore(1, "--dry-run") }
        #expect(try cluster.restore(1, "--dry-run", "--exclude-topic", "t").contains("dry run"))
    }

    @Test func singleNodeWithBootstrapServersNeedsAQuorumOption() throws {
        let (cluster, _) = try cluster()
        cluster.quorum = "controller.quorum.bootstrap.servers=host-1:9093"
        let before = try cluster.keys
        expectFailure("--standalone") { try cluster.restore() }
        #expect(try cluster.keys == before)
        #expect(try cluster.restore(1, "--standalone").contains("Restored node 1"))
    }

    @Test func abandonedSegmentsAreReported() throws {
        let (cluster, old) = try cluster()
        let catalog = Catalog(
            topic: "t", topicID: old.topicID, partition: 0, version: old.version, writtenMs: 1000,
            logStartOffset: .zero, epochs: [], segments: [],
            abandoned: [CatalogBranch(sinceMs: 1000, epochs: old.epochs, segments: old.segments)])
        try cluster.put(old.layout.catalogKey(old.version), CatalogEncoding(catalog).bytes)
        #expect(cluster.run("describe").text.contains("tiered, with abandoned segments"))
        #expect(try cluster.restore().contains("- the abandoned offsets 0 to 1 of t-0"))
    }

    @Test func partitionWhoseCatalogIsLostIsNotRestoredAsEmpty() throws {
        let (cluster, catalog) = try cluster()
        try FileManager.default.removeItem(
            atPath: cluster.path(of: catalog.layout.catalogKey(catalog.version)))
        expectFailure("has no catalog") { try cluster.restore() }
        // Without its manifest, the segment is an interrupted first upload.
        try FileManager.default.removeItem(
            atPath: cluster.path(of: catalog.segments[0].manifestKey))
        #expect(try cluster.restore().contains("0 replicas"))
    }

    /// The first restored cluster creates a topic with the name of an excluded one, and is lost
    /// before its first backup.
    @Test func secondRestoreDoesNotDeleteAnExcludedTopic() throws {
        let (cluster, excluded) = try cluster()
        try cluster.restore(1, "--exclude-topic", "t")
        let id = cluster.newID()
        let leader = WriterID(generation: 1, epoch: LeaderEpoch(0), brokerEpoch: 30)
        try cluster.put(
            BucketLayout(topicID: id, partition: 0).claimKey(leader),
            Claim(topic: "t", topicID: id, metadataOffset: Offset(40)).bytes)
        try cluster.wipe()
        #expect(try cluster.restore().contains("with the ID \(excluded.topicID)"))
        #expect(try cluster.image().topics.sorted.map(\.id) == [id])
        #expect(try !cluster.keys.contains { $0.contains("/deleted/") })
    }
}
