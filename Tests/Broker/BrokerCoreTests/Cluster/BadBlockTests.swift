import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import Testing

@testable import BrokerCore

extension ReplicatedTopic {
    /// Creates a topic with ten batches of 71 bytes, four to a segment.
    init(withTenRecordsOn replicas: [Int32], configs: [String: String] = [:]) throws {
        let bucket = MemoryStore()
        try self.init(
            replicas: replicas, configs: configs.merging(["internal.segment.bytes": "300"]) { $1 }
        ) { TestStores(own: bucket) }
        for sequence in 0..<Int32(10) { try produce(sequence) }
        try run(ms: 600)
    }

    /// The values of those records.
    static let tenValues: [String?] = (0..<10).map { "7:\($0)" }

    /// Returns the path of the file of the segment that holds `offset`.
    static func path(_ offset: Int, _ kind: SegmentFileKind = .log) -> String {
        "/data/t-0/" + SegmentFileName(baseOffset: Offset(Int64(offset / 4 * 4)), kind: kind).text
    }

    /// Returns the bytes of all segments of a replica, or `nil` if some are unreadable.
    func segmentBytes(_ node: Int32) -> [UInt8]? {
        let files = cluster[node].fileSystem
        return try? files.list("/data/t-0").filter { $0.hasSuffix(".log") }
            .flatMap { try files.readFile("/data/t-0/\($0)", limit: 9999) ?? [] }
    }

    /// Makes the batch at `offset` unreadable, from its byte `first` on.
    fileprivate func breakBatch(_ offset: Int, from first: Int = 0, on disk: MemoryFileSystem?) {
        let start = offset % 4 * 71
        disk?.setBadBlock(start + first..<start + 71, of: Self.path(offset))
    }

    fileprivate func awaitRepair(on node: Int32, to expected: [UInt8]?) throws {
        try cluster.run(ms: 60_000) {
            segmentBytes(node) == expected && cluster[node].view.damage?.repairs.isEmpty == true
        }
        #expect(expected != nil && cluster[node].failure == nil)
    }

    fileprivate func restart(_ node: Int32, _ change: (MemoryFileSystem) throws -> Void) throws {
        cluster.kill(node)
        try change(try #require(cluster.disks[node]))
        try cluster.start(node)
        try cluster.run(ms: 60_000) { cluster[node].serves }
    }

    fileprivate func strays(_ node: Int32) throws -> Int {
        try cluster[node].fileSystem.list("/data").count { $0.hasSuffix("-stray") }
    }
}

/// Tests that a read error is damage to one file, and not a failure of its directory.
@Suite struct BadBlockTests {
    @Test(arguments: [5, 9], [0, 65]) func fetchStartsARepair(offset: Int, byte: Int) throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3, 1])
        topic.breakBatch(offset, from: byte, on: topic.cluster[2].fileSystem)
        #expect(try topic.fetch(from: Int64(offset)).error == .corruptMessage)
        try topic.awaitRepair(on: 2, to: topic.segmentBytes(3))
        try topic.awaitSync(of: [1, 2, 3])
        #expect(try topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test(arguments: [SegmentFileKind.log, .offsetIndex, .timeIndex])
    func lookupStartsARepair(kind: SegmentFileKind) throws {
        let topic = try ReplicatedTopic(
            withTenRecordsOn: [2], configs: ["index.interval.bytes": "1"])
        let node = topic.cluster[2]
        let expected = topic.segmentBytes(2)
        try topic.log(2).closeIdleFiles()
        node.fileSystem.setBadBlock(0..<8, of: ReplicatedTopic.path(0, kind))
        #expect(try topic.offset(1) == .failure(.corruptMessage))
        #expect(topic.hasReported("a block is unreadable", on: 2) && node.failure == nil)
        guard kind != .log else { return }
        try topic.awaitRepair(on: 2, to: expected)
        #expect(try topic.offset(1) == .success(0))
    }

    @Test func onlyReplicaServesItsOtherRecords() throws {
        let topic = try ReplicatedTopic(
            withTenRecordsOn: [2], configs: ["index.interval.bytes": "1"])
        topic.breakBatch(5, on: topic.cluster[2].fileSystem)
        #expect(try topic.fetch(from: 5).error == .corruptMessage)
        for _ in 0..<2 {
            try topic.run(ms: 1000)
            try topic.awaitSync(of: [2])
            #expect(try topic.fetch(from: 4).values == ["7:4"])
            #expect(try topic.fetch(from: 6).values == ["7:6", "7:7"])
            try topic.restart(2) { _ in }
        }
        try topic.awaitSync(of: [2])
        #expect(try topic.produce(10) == 10)
    }

    @Test func cleanerStartsARepair() throws {
        let configs = ["cleanup.policy": "compact", "internal.segment.bytes": "300"]
        let topic = try ReplicatedTopic(replicas: [3, 2], configs: configs) {
            TestStores(own: MemoryStore())
        }
        let node = topic.cluster[2]
        let now = topic.cluster.clock.now.wallMs
        for key in "abcdefghij" {
            let batch = try TestRecords.batch([(key: "\(key)", value: "vv")], timestamp: now)
            _ = try topic.cluster.ask(3, TestClient.produceRequest(batch, to: "t"), version: 12)
        }
        try topic.run(ms: 600)
        topic.breakBatch(5, from: 65, on: node.fileSystem)
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        node.carryOut(cleaner.round(node.view, now: now))
        try topic.awaitRepair(on: 2, to: topic.segmentBytes(3))
    }

    @Test func uploadStartsARepair() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3])
        topic.breakBatch(5, from: 65, on: topic.cluster[2].fileSystem)
        try topic.alter(["remote.storage.enable": "true"])
        try topic.awaitRepair(on: 2, to: topic.segmentBytes(3))
    }

    @Test(arguments: [1, 5, 9]) func recoveryRepairsOrReplacesTheLog(offset: Int) throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [3, 2])
        try topic.restart(2) { topic.breakBatch(offset, on: $0) }
        try topic.awaitRepair(on: 2, to: topic.segmentBytes(3))
        try topic.awaitSync(of: [2, 3])
        #expect(try topic.strays(2) == (offset == 9 ? 1 : 0))
        // The producer's state has survived, so a retry is a duplicate.
        topic.cluster.kill(3)
        try topic.awaitSync(of: [2])
        #expect(try topic.produce(7) == 7 && topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test(arguments: [SegmentFileKind.offsetIndex, .timeIndex, .producerSnapshot])
    func recoveryRebuildsAnUnreadableFile(kind: SegmentFileKind) throws {
        let topic = try ReplicatedTopic(
            withTenRecordsOn: [2], configs: ["index.interval.bytes": "1"])
        topic.cluster[2].maintain { $0.checkpoint(.recoveryPoint) }
        try topic.restart(2) { $0.setBadBlock(0..<4096, of: ReplicatedTopic.path(8, kind)) }
        try topic.awaitSync(of: [2])
        #expect(try topic.produce(9) == 9 && topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test func onlyReplicaWithAnUnknownEndIsWithheld() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2])
        let cluster = topic.cluster
        cluster[2].maintain { $0.checkpoint(.highWatermark) }
        try topic.restart(2) { topic.breakBatch(8, on: $0) }
        try topic.run(ms: 1000)
        #expect(topic.cell(2) == nil && cluster[2].failure == nil)
        #expect(cluster[2].view.damage?.repairs.map(\.state) == [.blocked])
        cluster[2].stop()
        let files = cluster[2].fileSystem
        #expect(try CleanShutdownFile(in: "/data", fileSystem: files).read() == nil)
        let marks = try OffsetCheckpoint(.highWatermark, in: "/data", fileSystem: files).read()
        #expect(Array(marks.values) == [Offset(10)])
        try topic.restart(2) { $0.setBadBlock(0..<0, of: ReplicatedTopic.path(8)) }
        try topic.awaitSync(of: [2])
        #expect(try topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test func withheldLogIsDeletedWithItsTopic() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2])
        try topic.restart(2) { topic.breakBatch(8, on: $0) }
        _ = try topic.cluster.ask(1, DeleteTopicsRequest(topicNames: ["t"]), version: 5)
        try topic.cluster.run { try topic.cluster[2].fileSystem.status("/data/t-0") == nil }
        #expect(try topic.strays(2) == 0 && topic.cluster[2].view.damage?.repairs.isEmpty == true)
    }

    @Test func metadataLogIsRepairedAtStartup() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2])
        let segment = "/data/__cluster_metadata-0/00000000000000000000.log"
        try topic.restart(2) { $0.setBadBlock(500..<600, of: segment) }
        try topic.awaitSync(of: [2])
        #expect(try topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test func widespreadErrorsFailTheDirectory() throws {
        let node = try TestNode(directories: ["/b"]) { $0.metadataDirectory = "/meta" }
        let client = node.connect()
        let count = Int32(BadBlockRate.maxSegments)
        try client.createTopic("words", partitions: count)
        for number in 0..<count {
            #expect(node.failure == nil)
            try client.produce(["a"], to: "words", partition: number)
            node.fileSystem.setBadBlock(0..<9, of: "/b/words-\(number)/00000000000000000000.log")
            _ = try client.call(TestClient.fetchRequest("words", partition: number), version: 12)
        }
        #expect(node.failure?.contains("20 segments had unreadable blocks") == true)
    }

    @Test func oldErrorsDoNotCount() {
        var rate = BadBlockRate()
        let error = FileError(operation: "read", path: "/b/f", code: 5, message: "")
        for _ in 1..<BadBlockRate.maxSegments { _ = rate.record(error, in: "/b", now: 0) }
        #expect(rate.record(error, in: "/a", now: 0) == nil)
        #expect(rate.record(error, in: "/b", now: BadBlockRate.windowMs) == nil)
    }
}
