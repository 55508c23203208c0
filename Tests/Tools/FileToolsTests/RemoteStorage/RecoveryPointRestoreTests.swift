import ClusterController
import Foundation
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Tests that a restore skips no work, and reports the cases in which it might.
@Suite struct RecoveryPointRestoreTests {
    private static let offsets = TopicName.consumerOffsets
    private let cluster: LostCluster

    init() throws { cluster = try LostCluster() }

    private func commit(_ offset: Int64) -> GroupRecord {
        .offsetCommit(
            OffsetCommitKey(group: "app", topic: "in", partition: 0),
            OffsetCommitValue(offset: offset))
    }

    private func marker(at offset: Int64) throws -> [UInt8] {
        try TransactionMarker(isCommit: true, coordinatorEpoch: 0).batch(
            producerID: ProducerID(17), producerEpoch: 0, timestamp: 1000,
            baseOffset: Offset(offset), partitionLeaderEpoch: LostCluster.epoch)
    }

    private func expectPosition(_ offset: Int64) throws {
        let last = try cluster.log(Self.offsets).localRecords().last
        #expect(last?.value == (try commit(offset).encodedValue()))
    }

    /// The job has processed 1 input at the point, and all 4 when its position is uploaded.
    private func uploadPipeline() throws -> [(Catalog, Int64)] {
        let commits = try [
            LostCluster.batch(at: 0, commit(1)), LostCluster.batch(at: 1, commit(4)),
        ]
        let output = try [
            LostCluster.batch(at: 0, producer: 17), marker(at: 1),
            LostCluster.batch(at: 2, producer: 17), marker(at: 3),
        ]
        return try [
            (cluster.tier("in", [batches(0, 1), batches(2, 3)]), 2),
            (cluster.tier("out", [output]), 2), (cluster.backUp(Self.offsets, commits), 1),
            (cluster.backUp("app-counts-changelog", batches(0, 1, 2)), 1),
        ]
    }

    @Test func positionsAndTransactionsEndAtThePoint() throws {
        try cluster.takePoint(uploadPipeline())
        #expect(!cluster.run("verify", "--deep").text.contains("Warning"))
        let output = try cluster.restore()
        #expect(output.contains("Recovery point: 1970") && !output.contains("Warning"))
        #expect(output.contains("the uploaded offsets 3 to 3 of out-0"))
        #expect(output.contains("out-0: open transactions aborted: 1"))
        try expectPosition(1)
        #expect(try cluster.end("in") == 4 && cluster.end("app-counts-changelog") == 1)
    }

    @Test func newPlanCanChooseAnotherLimit() throws {
        try cluster.takePoint(uploadPipeline())
        let before = try cluster.keys
        try cluster.restore(1, "--until", "point")
        #expect(try cluster.end("in") == 2 && cluster.end("out") == 2)
        try cluster.wipe()
        let output = try cluster.restore(1, "--until", "uploaded", "--new-plan")
        #expect(output.contains("the recovery point is not used"))
        try expectPosition(4)
        #expect(cluster.run("describe").text.contains(/\nin\s+0\s+0\s+4\s/))
        #expect(try cluster.undoRestores() && cluster.keys == before)
    }

    @Test func storeWithoutPointNamesItsDoubts() throws {
        _ = try uploadPipeline()
        expectFailure("no readable recovery point") { try cluster.restore(1, "--until", "point") }
        let verified = cluster.run("verify", "--deep")
        #expect(verified.code == 0)
        for text in [verified.text, try cluster.restore()] {
            for part in ["no recovery point", "group app may be", "producer 17", "in app-counts"] {
                #expect(text.contains(part), "\(text)")
            }
        }
        try expectPosition(4)
    }

    @Test func pinnedCatalogIsUsedAfterCompaction() throws {
        let pinned = try cluster.backUp("state", batches(0, 1))
        try cluster.takePoint([(pinned, 2)])
        cluster.sequence += 1
        try cluster.upload("state", pinned.topicID, [batches(3)], isBackup: true)
        #expect(cluster.run("verify", "--deep").code == 0)
        try cluster.restore()
        #expect(try cluster.log("state").localRecords().map(\.offset.rawValue) == [0, 1])
    }

    @Test func topicsAfterThePointKeepOnlyPlainRecords() throws {
        try cluster.takePoint([(cluster.tier("old", [batches(0)]), 1)])
        try cluster.tier("new", [batches(0, 1)])
        try cluster.tier("app-repartition", [batches(0, 1)])
        try cluster.backUp("positions", batches(0, 1))
        try cluster.restore()
        #expect(try ["new", "app-repartition", "positions"].map(cluster.end) == [2, 0, 0])
    }

    /// The first restore moves the group back to 1, which the restored cluster never uploads.
    @Test func secondRestoreDoesNotReviveALostPosition() throws {
        let input = try cluster.tier("in", [batches(0)])
        try cluster.backUp(Self.offsets, [LostCluster.batch(at: 0, commit(3))])
        for generation: Int32 in 1...3 {
            try cluster.restore()
            try expectPosition(1)
            #expect(try cluster.end("in") == (generation == 1 ? 1 : 5))
            try cluster.wipe()
            cluster.generation = generation
            try cluster.upload("in", input.topicID, [batches(0), batches(1, 2, 3, 4)])
        }
    }

    @Test func secondRestoreAcceptsARewrittenCatalog() throws {
        let old = try cluster.backUp("state", batches(0, 1))
        try cluster.takePoint([(old, 2)])
        try cluster.restore()
        try cluster.wipe()
        cluster.generation = 1
        try cluster.upload("state", old.topicID, [batches(0, 1)], isBackup: true)
        try FileManager.default.removeItem(
            atPath: cluster.path(of: old.layout.catalogKey(old.version)))
        #expect(try !cluster.restore().contains("Warning") && cluster.end("state") == 2)
    }

    /// The restored leader has uploaded more records, and has deleted the catalog of the plan.
    @Test func secondRestoreUsesTheCatalogThatTheFirstPointPins() throws {
        let old = try cluster.backUp("state", batches(0, 1, 2))
        try cluster.takePoint([(old, 2)])
        try cluster.restore()
        try cluster.wipe()
        let pinned = cluster.path(of: old.layout.catalogKey(old.version))
        let directory = URL(fileURLWithPath: pinned).deletingLastPathComponent().path
        let names = try FileManager.default.contentsOfDirectory(atPath: directory)
        let planned = try #require(names.first { $0.hasPrefix("catalog-0000000001-") })
        cluster.generation = 1
        try cluster.upload("state", old.topicID, [batches(0, 1, 2, 3)], isBackup: true)
        try FileManager.default.removeItem(atPath: "\(directory)/\(planned)")
        #expect(try !cluster.restore().contains("Warning") && cluster.end("state") == 2)
    }

    /// The point is written before the controller has recorded the deletion.
    @Test(arguments: [true, false]) func topicRestoreAwaitsTheDeletion(isRetained: Bool) throws {
        let id = try cluster.tier("orders", [batches(0)]).topicID
        func awaits(live: Set<KafkaUUID> = []) throws -> Bool {
            try cluster.survey().awaitsDeletion(ofTopic: "orders", live: live)
        }
        #expect(try awaits() && !awaits(live: [id]))
        cluster.backup.topics = []
        cluster.backup.metadataOffset = 101
        try cluster.takePoint([])
        #expect(try cluster.survey().topics[id]?.state == .deleted && awaits())
        let key =
            isRetained
            ? RetainedTopic.Entry.grace(ms: 1000).key(of: id)
            : ClusterObjects.Deletion(topicID: id, generation: 0, writtenMs: 1).key
        try cluster.put(key, ClusterObjects.marker)
        #expect(try !awaits())
    }

    @Test func connectorsAreListedAndTheirOffsetsEndAtThePoint() throws {
        func batch(_ offset: Int64, _ key: String) throws -> [UInt8] {
            try LostCluster.batch(at: offset, key: Array(key.utf8))
        }
        try cluster.addTopic("connect-configs", ["cleanup.policy": "compact"])
        let key = #"["lines",{"filename":"a"}]"#
        try cluster.takePoint([
            (cluster.backUp("connect-offsets", [batch(0, key), batch(1, key)]), 1),
            (cluster.backUp("connect-status", [batch(0, "status-connector-sink")]), 1),
        ])
        let preview = try cluster.restore(1, "--dry-run", "--until", "uploaded")
        #expect(preview.contains("connector lines may be ahead"))
        #expect(try cluster.restore().contains("definitions (lines, sink): topic connect-configs"))
        #expect(try cluster.end("connect-offsets") == 1)
    }

    @Test func topicIsNotARegistryBecauseOfItsName() throws {
        try cluster.takePoint([(cluster.backUp("eu-schemas", batches(0, 1)), 1)])
        try cluster.restore()
        #expect(try cluster.end("eu-schemas") == 1)
    }

    @Test func searchForRegistriesPassesDamageAfterThePoint() throws {
        let old = try cluster.backUp("state", batches(0, 1))
        try cluster.takePoint([(old, 2)])
        cluster.sequence = 2
        let new = try cluster.upload("state", old.topicID, [batches(0, 1, 2)], isBackup: true)
        var bytes = try cluster.get(new.segments[0].logKey)
        // The first batch's record starts at byte 61.
        bytes[62] ^= 1
        try cluster.put(new.segments[0].logKey, bytes)
        try cluster.restore()
        #expect(try cluster.log("state").localRecords().count == 2)
    }

    @Test(arguments: ["_schemas", "registry"])
    func recordsHaveTheirSchemaAndLostIDsAreReserved(topic: String) throws {
        let schemas = try [("a", 1), ("b", 2), (":.eu:a", 1)].enumerated().map {
            let value = #"{"subject":"\#($1.0)","version":1,"id":\#($1.1),"schema":"\"int\""}"#
            let key = #"{"keytype":"SCHEMA","subject":"\#($1.0)","version":1,"magic":1}"#
            return try LostCluster.batch(
                at: Int64($0), key: Array(key.utf8), value: Array(value.utf8))
        }
        let records = try [UInt8(1), 2, 3, 1].enumerated().map {
            try LostCluster.batch(at: Int64($0), value: [0, 0, 0, 0, $1, 7])
        }
        try cluster.takePoint([
            (cluster.backUp(topic, schemas), 1), (cluster.tier("payments", [records]), 1),
        ])
        for gap in [10_000, 20_000] {
            try cluster.restore()
            #expect(try cluster.end("payments") == 2)
            let values = try cluster.log(topic).localRecords().compactMap(\.value)
            let ids = try values.map { try JSONValue(parsing: $0)["id"]?.integer }
            #expect(ids == [1, 2, 1, gap + 2, gap + 1])
            try cluster.wipe()
        }
    }

    enum ShareLoss: CaseIterable { case group, state, stateTopic, excludedStateTopic }

    @Test(arguments: ShareLoss.allCases)
    func shareCoordinatorsAreReconciled(loss: ShareLoss) throws {
        let id = try cluster.tier("jobs", [batches(0, 1, 2)]).topicID
        let group = GroupRecord.sharePartitions(
            .init(groupID: "workers"),
            .init(initializedTopics: [.init(topicID: id, topicName: "jobs", partitions: [0])]))
        let key = SharePartitionKey(groupID: "workers", topicID: id, partition: 0)
        let state = ShareRecord.snapshot(key, ShareSnapshotValue(startOffset: 1))
        if loss == .group {
            try cluster.addTopic(Self.offsets, [:])
        } else {
            try cluster.backUp(Self.offsets, [LostCluster.batch(at: 0, group)])
        }
        if loss == .state {
            try cluster.addTopic(TopicName.shareGroupState, [:])
        } else if loss != .stateTopic {
            try cluster.backUp(TopicName.shareGroupState, [LostCluster.batch(at: 0, state)])
        }
        let config = "share.coordinator.state.topic.num.partitions=1"
        let output =
            try loss == .excludedStateTopic
            ? cluster.restore(1, "--override", config, "--exclude-topic", TopicName.shareGroupState)
            : cluster.restore(1, "--override", config)
        let isCreated = loss == .stateTopic || loss == .excludedStateTopic
        #expect(output.contains("the state of share groups") == isCreated)
        #expect(try cluster.log(Self.offsets).localRecords().last?.value == group.encodedValue())
        let last = try #require(try cluster.log(TopicName.shareGroupState).localRecords().last)
        let name = last.key ?? []
        let value = last.value ?? []
        let decoded = try ShareRecord.decode(key: name.span.bytes, value: value.span.bytes)
        var start: Int64?
        if case .snapshot(key, let snapshot)? = decoded { start = snapshot?.startOffset }
        #expect(start == (loss == .group ? 1 : 0))
    }

    @Test(arguments: [([1], "1"), ([1, 2, 3], "2")] as [([Int32], String)])
    func nodesAgreeOnTheNewShareStateTopic(brokers: [Int32], minimum: String) throws {
        let cluster = try LostCluster(brokers: brokers)
        let id = try cluster.tier("jobs", [batches(0)]).topicID
        let group = GroupRecord.sharePartitions(
            .init(groupID: "workers"),
            .init(initializingTopics: [.init(topicID: id, topicName: "jobs", partitions: [0])]))
        try cluster.backUp(Self.offsets, [LostCluster.batch(at: 0, group)])
        let name = TopicName.shareGroupState
        try cluster.addTopic(name, [:])
        for node in brokers { try cluster.restore(node, "--exclude-topic", name) }
        let image = try cluster.image()
        #expect(try brokers.allSatisfy { try cluster.image(of: $0) == image })
        let topic = try #require(image.topics.sorted.first { $0.name == name })
        #expect(topic[0]?.replicas.count == brokers.count)
        #expect(image.configs[.topic(name)]["min.insync.replicas"] == minimum)
    }
}
