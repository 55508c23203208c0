import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import Testing

@testable import BrokerCore

extension TestNode {
    /// The default limit on the volumes of `setFree`.
    static let minFree: Int64 = 200_000

    /// Sets the free space of a volume, and runs the periodic check.
    func setFree(_ bytes: Int64, of volume: String = "/data") {
        fileSystem.setSpace(of: volume, total: 20 * Self.minFree, usable: bytes)
        checkSpace()
    }

    func checkSpace() { maintain { $0.checkSpace(now: clock.now) } }
    var freeBytes: Int64 { fileSystem.space(of: "/data")?.usable ?? -1 }
    var fullDirectories: [String] { view.directories.space.fullDirectories }
}

/// Tests a single node whose disk fills up.
@Suite struct FullDiskTests {
    private let limit = TestNode.minFree
    private let reserve = "/data/\(ReserveFile.name)"

    static func request(_ bytes: Int, to topic: String = "words", partition: Int32 = 0) throws
        -> ProduceRequest
    {
        let batch = try TestRecords.batch([(key: "k", value: String(repeating: "x", count: bytes))])
        return TestClient.produceRequest(batch, to: topic, partition: partition)
    }

    static func config(
        _ key: String, _ value: String, ofTopic topic: String? = nil
    ) -> IncrementalAlterConfigsRequest {
        IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: topic == nil ? 4 : 2, resourceName: topic ?? "",
                configs: [.init(name: key, configOperation: 0, value: value)])
        ])
    }

    static let deleteRecords = DeleteRecordsRequest(
        topics: [.init(name: "words", partitions: [.init(partitionIndex: 0, offset: -1)])],
        timeoutMs: 5000)

    private func makeNode(configs: [String: String] = [:]) throws -> TestNode {
        let node = try TestNode {
            $0.staticConfigs["offsets.topic.num.partitions"] = "1"
            $0.staticConfigs["transaction.state.log.num.partitions"] = "1"
        }
        try node.connect().createTopic("words", configs: configs)
        return node
    }

    /// Returns whether the node accepts a record of this size.
    private func accepts(_ node: TestNode, _ bytes: Int = 10, partition: Int32 = 0) throws -> Bool {
        let response = try node.connect().call(
            Self.request(bytes, partition: partition), version: 12)
        let code = response.responses[0].partitionResponses[0].errorCode
        #expect(code == 0 || code == KafkaError.kafkaStorageError.rawValue)
        return code == 0
    }

    /// Produces until the disk is full, without a periodic check.
    private func fill(_ node: TestNode, partitions: Int32 = 1) throws {
        node.setFree(4 * limit)
        for number in 0..<Int32(40) {
            _ = try accepts(node, 20_000, partition: number % partitions)
        }
        #expect((limit - 2000..<limit + 21_000).contains(node.freeBytes))
        #expect(node.fullDirectories == node.options.logDirectories)
    }

    @Test func defaultLimitIsFivePercentUpToOneGibibyte() {
        let totals: [Int64] = [0, 2000, 20 << 30, 21 << 30]
        #expect(
            totals.map { DirectorySpace.limit(configured: -1, total: $0) } == [
                0, 100, 1 << 30, 1 << 30,
            ])
    }

    @Test func rejectsBelowTheLimitAndResumesAQuarterAboveIt() throws {
        let node = try makeNode()
        node.setFree(limit)
        #expect(node.fullDirectories.isEmpty)
        for free in [limit - 1, limit * 5 / 4 - 1] {
            node.setFree(free)
            #expect(try !accepts(node))
        }
        node.setFree(limit * 5 / 4)
        #expect(try accepts(node))
        #expect(node.reports.all.count { $0.contains("/data rejects produce requests") } == 1)
        #expect(node.reports.all.count { $0.contains("/data accepts produce requests") } == 1)
    }

    @Test func smallBatchDoesNotOvertakeARejectedOne() throws {
        let node = try makeNode()
        node.setFree(2 * limit)
        #expect(try !accepts(node, 500_000))
        node.checkSpace()
        #expect(try !accepts(node))
    }

    @Test func newLimitAppliesAtOnce() throws {
        let node = try makeNode()
        node.setFree(limit / 2)
        for (value, isAccepted) in [(0, true), (Int64.max, false), (1, true), (-1, false)] {
            let request = Self.config("martlet.disk.min.free.bytes", "\(value)")
            #expect(try node.connect().call(request).responses[0].errorCode == 0)
            #expect(try accepts(node) == isAccepted)
        }
    }

    @Test func readsOffsetsMarkersAndMetadataContinue() throws {
        let node = try makeNode()
        let client = node.connect()
        var producer = try TestProducer(client, "tx")
        #expect(try producer.produce(["first"], to: "words") == KafkaError.none)
        try fill(node)
        #expect(try producer.end(commits: true) == KafkaError.none)
        #expect(try client.committed("words").first == "first")
        _ = try client.call(FindCoordinatorRequest(keyType: 0, coordinatorKeys: ["g"]))
        try client.commit(1, group: "g")
        try client.createTopic("other")
    }

    @Test(arguments: ["retention", "records", "topic"]) func deletionFreesSpaceAtOnce(
        of kind: String
    ) throws {
        let node = try makeNode()
        let client = node.connect()
        try fill(node)
        switch kind {
        case "retention": _ = try client.call(Self.config("retention.bytes", "0", ofTopic: "words"))
        case "records": _ = try client.call(Self.deleteRecords)
        default:
            _ = try client.call(
                DeleteTopicsRequest(topicNames: ["words"], timeoutMs: 1000), version: 5)
            try client.createTopic("words")
        }
        for _ in 0..<2 { node.checkSpace() }
        #expect(try accepts(node))
    }

    @Test func directoriesOnOneFileSystemShareItsSpace() throws {
        let node = try TestNode(directories: ["/data/a", "/data/b"])
        try node.connect().createTopic("words", partitions: 2)
        try fill(node, partitions: 2)
    }

    @Test func directoryThatRejectsBecauseOfAnotherDiskBecomesFull() {
        for (room, isFull) in [(limit / 8 + 9, true), (limit / 8 + 10, false)] {
            var space = DirectorySpace(path: "/a")
            space.rejected(10)
            space.measured((20 * limit, limit + room), configured: -1, written: 0)
            #expect(space.isFull == isFull)
        }
    }

    @Test func otherDisksServeAndReceiveNewPartitions() throws {
        let node = try TestNode(directories: ["/a", "/b"])
        node.setFree(limit / 2, of: "/a")
        try node.connect().createTopic("words", partitions: 2)
        #expect(try accepts(node) && accepts(node, partition: 1))
    }

    @Test func moveThatWouldFillItsTargetIsCancelled() throws {
        let node = try ReplicaMoveTests.makeNode()
        let target = try ReplicaMoveTests.other(node)
        node.setFree(limit * 5 / 4, of: target)
        #expect(try ReplicaMoveTests.alter(node, to: target) == KafkaError.none)
        ReplicaMoveTests.run(node, ReplicaMover(environment: node.controller.environment))
        #expect(node.reports.all.contains { $0.contains("the copy would fill the disk") })
        #expect(try ReplicaMoveTests.other(node) == target && node.fullDirectories.isEmpty)
    }

    @Test(arguments: [0, 60_000]) func compactionWaitsForSpaceAndThenFreesSome(free: Int64) throws {
        let node = try makeNode(configs: ["cleanup.policy": "compact", "segment.bytes": "1048576"])
        for _ in 0..<12 { #expect(try accepts(node, 100_000)) }
        _ = try node.connect().call(Self.config("martlet.disk.min.free.bytes", "3000000"))
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        func clean(afterMs: Int64) -> Int {
            node.clock.advance(ms: afterMs)
            node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs))
            return cleaner.report.cleaned
        }
        node.setFree(free == 0 ? 0 : 750_000 + free)
        #expect(clean(afterMs: 0) == 0 && node.failure == nil)
        #expect(node.reports.all.contains { $0.contains("lacks the space for a copy") })
        node.setFree(2_950_000)
        #expect(clean(afterMs: NodeCleaner.noSpaceBackoffMs / 2) == 0)
        #expect(clean(afterMs: NodeCleaner.noSpaceBackoffMs / 2) == 1)
        for _ in 0..<2 { node.checkSpace() }
        #expect(try accepts(node))
    }

    @Test func cacheLeavesTheSpaceThatWritesNeed() throws {
        let node = try makeNode()
        for (free, spare) in [(4 * limit, limit * 11 / 4), (limit, 0)] {
            node.setFree(free)
            #expect(node.view.directories.space.spareBytes(at: "/data") == spare)
        }
    }

    @Test func checkpointsWaitAtZeroBytesButAFailedSyncIsFatal() throws {
        let node = try makeNode()
        #expect(try accepts(node))
        node.setFree(0)
        node.maintain { $0.checkpoint(.recoveryPoint) }
        #expect(try !accepts(node) && node.connect().fetch("words").count == 1)
        node.setFree(4 * limit)
        #expect(try accepts(node) && node.failure == nil)
        node.fileSystem.fail(.init(operation: "sync", code: 28))
        node.maintain { $0.checkpoint(.recoveryPoint) }
        #expect(node.failure != nil)
    }

    @Test func newNodeCreatesItsReserveLater() throws {
        let node = try makeNode()
        node.setFree(10 * limit)
        for (ms, size) in [(ReserveFile.delayMs - 1, nil), (1, Int(limit / 4))] {
            node.clock.advance(ms: ms)
            node.checkSpace()
            #expect(try node.fileSystem.status(reserve)?.size == size)
        }
        _ = try node.connect().call(Self.config("martlet.disk.min.free.bytes", "0"))
        node.checkSpace()
        #expect(try node.fileSystem.status(reserve) == nil)
    }

    @Test func reserveLetsANodeStartAtZeroBytes() throws {
        let first = try makeNode()
        first.setFree(2 * limit)
        #expect(try accepts(first))
        first.fileSystem.setSpace(of: "/data", total: 20 * limit, usable: 0)
        let node = try first.restartedAfterKill()
        #expect(try !accepts(node) && node.connect().fetch("words").count == 1)
        node.setFree(2 * limit)
        #expect(try accepts(node) && node.fileSystem.status(reserve) != nil)
    }
}
