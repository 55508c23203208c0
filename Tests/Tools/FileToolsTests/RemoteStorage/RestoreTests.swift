import ClusterController
import Foundation
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import PosixFiles
import RemoteLog
import Testing
import ToolSupport

@testable import BrokerCore
@testable import FileTools
@testable import TieredStorage

/// Tests `martlet remote-storage restore` by opening the directories that it writes.
@Suite struct RestoreTests {
    private static let compacted = LostCluster.tiered.merging(["cleanup.policy": "compact"]) { $1 }

    @Test func tieredLogStartsAfterItsSegmentsAndAbortsOpenTransactions() throws {
        let cluster = try LostCluster()
        let id = try cluster.addTopic("t")
        let open = try LostCluster.batch(at: 3, producer: 17)
        try cluster.upload("t", id, [try batches(0, 1, 2), [open] + batches(4)], start: 1)
        let output = try cluster.restore()
        #expect(output.contains(/\nt\s+0\s+1\s+5\s+\d+ days\s+1\s/))
        #expect(output.contains("t-0: open transactions aborted: 1"))

        let log = try cluster.log("t")
        #expect(log.topicID == id && log.logStartOffset == Offset(1))
        #expect(log.localStartOffset == Offset(5) && log.logEndOffset == Offset(6))
        #expect(log.lastStableOffset(highWatermark: Offset(6)) == Offset(6))
        let read = try log.read(
            from: Offset(5), maxBytes: 999, upTo: Offset(6), atLeastOneBatch: true,
            listingAborted: true)
        #expect(read.aborted.map(\.firstOffset) == [Offset(3)])
        #expect(log.epochHistory.map(\.epoch.rawValue) == [4, 1004])

        let image = try cluster.image()
        #expect(image.topics[id]?[0]?.leaderEpoch == 1004 && image.nextProducerID >= 1 << 41)
    }

    @Test func planCountsTheEmptyPartitionsOfInternalTopics() throws {
        let cluster = try LostCluster()
        try cluster.addTopic("t")
        try cluster.addTopic(TopicName.consumerOffsets, Self.compacted, replicas: [[1], [1], [1]])
        let output = try cluster.restore(1, "--dry-run")
        #expect(output.contains(/\nt\s+0\s+0\s+0\s/) && !output.contains("\n__consumer_offsets"))
        #expect(output.contains("- any records of 3 partitions of internal topics"))
    }

    /// The snapshot of the last segment has a transaction that an unclean election removed.
    @Test func partlyUsedSegmentIsCopied() throws {
        let cluster = try LostCluster()
        let cut = try LostCluster.batch(at: 3, producer: 17)
        let segments = [try batches(0, 1), try batches(2) + [cut]]
        try cluster.upload("t", try cluster.addTopic("t"), segments) {
            $0[1].used = Offset(2)..<Offset(3)
        }
        try cluster.restore()
        let log = try cluster.log("t")
        #expect(try log.localRecords().map(\.offset.rawValue) == [2])
        #expect(log.logStartOffset == .zero && log.logEndOffset == Offset(3))
        #expect(log.activeProducers().isEmpty)
    }

    @Test func compactedLogIsCopiedWithItsGaps() throws {
        let cluster = try LostCluster()
        let id = try cluster.addTopic("t", Self.compacted)
        try cluster.upload("t", id, [try batches(2, 5), try batches(9)], isBackup: true) {
            $0[1].offsets = Offset(6)..<Offset(14)
            $0[1].used = Offset(6)..<Offset(14)
        }
        try cluster.restore()
        let log = try cluster.log("t")
        #expect(try log.localRecords().map(\.offset.rawValue) == [2, 5, 9])
        #expect(log.localStartOffset == .zero && log.logEndOffset == Offset(14))
        #expect(log.epochHistory == [EpochStart(epoch: LostCluster.epoch, startOffset: .zero)])
    }

    @Test func groupOffsetsAreClampedToTheRestoredEnds() throws {
        func commit(_ group: String, _ topic: String, _ offset: Int64?) -> GroupRecord {
            .offsetCommit(
                OffsetCommitKey(group: group, topic: topic, partition: 0),
                offset.map { OffsetCommitValue(offset: $0, metadata: "m") })
        }
        let cluster = try LostCluster()
        try cluster.upload("t", try cluster.addTopic("t"), [try batches(0, 1, 2)])
        try cluster.addTopic("local", [:])
        try cluster.addTopic("mirror", ["martlet.remote.source.topic": "x"])
        let commits = [
            commit("a", "t", 9), commit("a", "t", 3), commit("b", "t", 4), commit("b", "local", 1),
            commit("b", "gone", 1), commit("b", "mirror", 99),
        ]
        var log = try commits.enumerated().map { try LostCluster.batch(at: Int64($0), $1) }
        log.append(try LostCluster.batch(at: 6, commit("a", "t", 8), producer: 17))
        let name = TopicName.consumerOffsets
        let id = try cluster.addTopic(name, ["cleanup.policy": "compact"])
        try cluster.upload(name, id, [log], isBackup: true)
        let output = try cluster.restore()
        #expect(output.contains("the records of topic local: it was not tiered"))
        // The abort marker is at offset 7.
        let appended = try cluster.log(name).localRecords().dropFirst(8)
        let expected = [commit("b", "gone", nil), commit("b", "local", 0), commit("b", "t", 3)]
        #expect(appended.map(\.key) == (try expected.map { try $0.encodedKey() }))
        #expect(appended.map(\.value) == (try expected.map { try $0.encodedValue() }))
    }

    @Test func shareGroupsAreClampedToTheRestoredEnds() throws {
        let cluster = try LostCluster()
        let id = try cluster.addTopic("t")
        try cluster.upload("t", id, [try batches(0, 1, 2)])
        func state(_ group: String, epoch: Int32, start: Int64, done: ClosedRange<Int64>? = nil)
            -> ShareRecord
        {
            var value = ShareSnapshotValue(snapshotEpoch: epoch, startOffset: start)
            value.deliveryCompleteCount = Int32(done?.count ?? 0)
            if let done {
                value.stateBatches = [
                    .init(
                        firstOffset: done.lowerBound, lastOffset: done.upperBound, deliveryState: 2,
                        deliveryCount: 1)
                ]
            }
            return .snapshot(SharePartitionKey(groupID: group, topicID: id, partition: 0), value)
        }
        let stored = [
            state("a", epoch: 0, start: 7), state("b", epoch: 0, start: 1, done: 2...6),
            state("c", epoch: 0, start: 3),
        ]
        let name = TopicName.shareGroupState
        let log = try stored.enumerated().map { try LostCluster.batch(at: Int64($0), $1) }
        let stateID = try cluster.addTopic(name, ["cleanup.policy": "compact"])
        try cluster.upload(name, stateID, [log], isBackup: true)
        try cluster.restore()
        let expected = [
            state("a", epoch: 1, start: 3), state("b", epoch: 1, start: 1, done: 2...2),
        ]
        let appended = try cluster.log(name).localRecords().dropFirst(3)
        #expect(appended.map(\.value) == (try expected.map { try $0.encodedValue() }))
    }

    @Test func topicsAreReconciledWithTheirClaims() throws {
        let cluster = try LostCluster()
        let replaced = try cluster.addTopic("again")
        let deleted = cluster.newID()
        let newer = cluster.newID()
        let again = cluster.newID()
        try cluster.upload("again", replaced, [try batches(0)])
        try cluster.upload("again", again, [try batches(0, 1)], claimOffset: 120)
        try cluster.upload("deleted", deleted, [try batches(0)], claimOffset: 100)
        try cluster.upload("newer", newer, partition: 2, [try batches(0)], claimOffset: 101)
        #expect(try cluster.restore().contains("topic newer, which is newer than the metadata"))
        let image = try cluster.image()
        #expect(image.topics.sorted.map(\.id) == [again, newer])
        #expect(image.topics[newer]?.partitions.count == 3)
        #expect(image.configs[.topic("newer")]["retention.ms"] == "-1")
        let objects = ClusterObjects(try cluster.keys.map { ListedObject(key: $0, size: 0) })
        #expect(Set(objects.deletions.map(\.topicID)) == [replaced, deleted])
    }

    @Test func restoresConfigsAndSecurityButNotMachines() throws {
        func config(_ broker: String, _ key: String) -> MetadataRecord {
            .configRecord(
                ConfigRecord(resourceType: 4, resourceName: broker, name: key, value: "2"))
        }
        let cluster = try LostCluster()
        cluster.backup.records += [
            config("", "min.insync.replicas"), config("1", "log.cleaner.threads"),
            config("1", "listener.name.a.ssl.keystore.location"), config("8", "num.io.threads"),
            .accessControlEntryRecord(.init(id: cluster.newID(), principal: "User:a")),
            .clientQuotaRecord(
                .init(entity: [.init(entityType: "user")], key: "producer_byte_rate", value: 1)),
        ]
        try cluster.addTopic("t", ["retention.ms": "7"])
        let scram = "SCRAM-SHA-256=[name=admin,salt=\"N3E=\",saltedpassword=\"YCE=\"]"
        let output = try cluster.restore(1, "--add-scram", scram, "--cluster-id", "lost")
        #expect(output.contains("the config num.io.threads of broker 8"))
        let image = try cluster.image()
        #expect(image.configs[.allBrokers]["min.insync.replicas"] == "2")
        #expect(image.configs[.broker(1)].texts == ["log.cleaner.threads": "2"])
        #expect(image.configs[.topic("t")].texts == ["retention.ms": "7"])
        #expect(image.security.acls.count == 1 && image.security.scram.count == 1)
        #expect(!image.quotas.isEmpty)
        let properties = try MetaProperties.read(from: cluster.data(of: 1), in: PosixFileSystem())
        #expect(properties?.clusterID == "lost")
    }

    @Test func dryRunAndRejectedRestoresChangeNothing() throws {
        let cluster = try LostCluster(brokers: [1, 2])
        try cluster.upload("t", try cluster.addTopic("t"), [try batches(0)])
        let before = try cluster.keys
        #expect(try cluster.restore(1, "--dry-run").contains("brokers 1 and 2"))
        #expect(!FileManager.default.fileExists(atPath: cluster.data(of: 1)))
        expectFailure("martlet storage format") { try cluster.restore(1, isRunning: true) }
        expectFailure("--brokers") { try cluster.restore(3) }
        expectFailure("distinct node IDs") { try cluster.restore(1, "--brokers", "1,1") }
        expectFailure("no such topic") { try cluster.restore(1, "--exclude-topic", "u") }
        let kept = try cluster.directory.write("node-1/notes", [1])
        expectFailure("is not empty") { try cluster.restore() }
        #expect(try cluster.keys == before && FileManager.default.fileExists(atPath: kept))
    }

    @Test func interruptedRestoreIsRepeatedOrReplanned() throws {
        let cluster = try LostCluster()
        try cluster.upload("a", try cluster.addTopic("a"), [try batches(0)])
        let id = try cluster.addTopic("t", Self.compacted)
        // The restore fails after its plan is stored.
        let key = try cluster.upload("t", id, [batches(0), batches(1)], isBackup: true).segments[1]
            .logKey
        let intact = try cluster.get(key)
        try cluster.put(key, intact.dropLast() + [99])
        expectFailure(key) { try cluster.restore() }
        #expect(try MetaProperties.read(from: cluster.data(of: 1), in: PosixFileSystem()) == nil)
        expectFailure("--new-plan") { try cluster.restore(1, "--exclude-topic", "t") }

        try cluster.put(key, intact)
        #expect(try cluster.restore().contains("generation 1"))
        #expect(try cluster.log("t").localRecords().count == 2)

        try cluster.wipe()
        #expect(
            try cluster.restore(1, "--new-plan", "--exclude-topic", "t").contains("generation 2"))
        #expect(try cluster.image().topics.names == ["a"] && (try cluster.get(key)) == intact)
    }

    @Test func nodesShareOnePlanAndLateNodesFollow() throws {
        let cluster = try LostCluster(brokers: [1, 2, 3, 4])
        let id = try cluster.addTopic("t", replicas: [[1, 2, 3, 4]])
        let catalog = try cluster.upload("t", id, [[try LostCluster.batch(at: 0, producer: 17)]])
        try cluster.restore(1)
        #expect(try cluster.restore(2).contains("brokers 3 and 4"))
        #expect(try cluster.image(of: 1) == cluster.image(of: 2))
        #expect(try cluster.image().topics[id]?[0]?.lastKnownELR == [1])
        #expect(try cluster.image().topics[id]?[0]?.isr == [])

        // Broker 1 leads, claims the partition, and later replaces the catalog.
        let leader = WriterID(generation: 1, epoch: LeaderEpoch(1005), brokerEpoch: 30)
        try cluster.put(catalog.layout.claimKey(leader), [])
        expectFailure("start its other nodes") { try cluster.restore(3) }
        try cluster.restore(3, isRunning: true)
        let logs = try [Int32(1), 2, 3].map { try cluster.log("t", on: $0).localRecords() }
        #expect(logs[0].count == 1 && logs[1] == logs[0] && logs[2] == logs[0])
        try FileManager.default.removeItem(
            atPath: cluster.path(of: catalog.layout.catalogKey(catalog.version)))
        #expect(try cluster.restore(4, isRunning: true).contains("copies 1 further replica"))

        try cluster.wipe(2)
        expectFailure("martlet storage format") { try cluster.restore(2, isRunning: true) }
    }

    @Test func replicaIsNotSkippedBecauseItsObjectsAreAbsent() throws {
        let cluster = try LostCluster(brokers: [1, 2])
        let id = try cluster.addTopic("t", replicas: [[2, 1]])
        let catalog = try cluster.upload("t", id, [[try LostCluster.batch(at: 0, producer: 17)]])
        try cluster.restore(1)
        try FileManager.default.removeItem(atPath: cluster.path(of: catalog.layout.catalogsPrefix))
        expectFailure("cannot restore t-0") { try cluster.restore(2) }
    }

    @Test func segmentsThatKafkaLeftAreAdopted() throws {
        let cluster = try LostCluster()
        cluster.isKafka = true
        let segments = [try batches(0, 1), try batches(2), try batches(3, 4), try batches(5)]
        let kafkas = try cluster.upload("t", try cluster.addTopic("t"), segments).segments
        for key in ["martlet/partitions", kafkas[0].logKey, kafkas[3].manifestKey] {
            try FileManager.default.removeItem(atPath: cluster.path(of: key))
        }
        let intact = try cluster.get(kafkas[2].manifestKey)
        try cluster.put(kafkas[2].manifestKey, [1])
        expectFailure(kafkas[2].manifestKey) { try cluster.restore() }

        try cluster.put(kafkas[2].manifestKey, intact)
        try cluster.restore()
        let log = try cluster.log("t")
        #expect(log.logStartOffset == Offset(2) && log.localStartOffset == Offset(5))
        #expect(try cluster.image().topics.sorted.first?[0]?.leaderEpoch == 1004)
        #expect(cluster.run("verify", "--deep").text.contains("Checked 2 segments"))
    }

    @Test(arguments: [100_000, 120_000])
    func metadataMustFitIntoOneBatch(partitions count: Int) throws {
        var plan = ClusterBackup(clusterID: "c", metadataOffset: 0)
        plan.records = try BootstrapRecords.records(at: .latestProduction)
        let partition = ClusterBackup.Partition(replicas: [1, 2, 3], leaderEpoch: 1000)
        plan.topics = [
            .init(
                name: "t", id: KafkaUUID(high: 9, low: 9), configs: [:],
                partitions: Array(repeating: partition, count: count))
        ]
        guard count == 100_000 else {
            return expectFailure("the limit is") {
                _ = try RestoredMetadata(plan, owner: LostCluster.token)
            }
        }
        let metadata = try RestoredMetadata(plan, owner: LostCluster.token)
        #expect(metadata.image.topics.partitionCount == count)
    }

    @Test func replicasMoveToOtherOrFewerBrokers() {
        var renamed = RestoredAssignment(from: [1, 2, 3], to: [2, 7, 8])
        #expect(renamed.replicas(for: [3, 1, 2]) == [8, 7, 2])
        var fewer = RestoredAssignment(from: [1, 2, 3], to: [1, 2])
        #expect(fewer.replicas(for: [3, 2, 1]) == [2, 1])
        #expect([fewer.replicas(for: [3]), fewer.replicas(for: [3])] == [[1], [2]])
        #expect(fewer.replicas(for: []) == [1, 2])
    }
}
