import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// With `acks=1`, a produce request is acknowledged before its records are on disk. An immediate
/// read still finds them, because it requests a flush and waits for it.
@Suite struct AcknowledgedReadTests {
    private let node: TestNode
    private let writer: TestClient
    private let reader: TestClient

    init() throws {
        node = try TestNode()
        writer = node.connect()
        reader = node.connect()
        try writer.createTopic("words")
        try writer.produce(["old"], to: "words")
        node.holdsFlushes = true
    }

    private static func lookUp(_ timestamp: Int64) -> ListOffsetsRequest {
        ListOffsetsRequest(
            replicaID: -1,
            topics: [
                .init(name: "words", partitions: [.init(partitionIndex: 0, timestamp: timestamp)])
            ])
    }

    private func found() throws -> ListOffsetsResponse.ListOffsetsPartitionResponse? {
        try reader.receive(ListOffsetsResponse.self, version: 7)?.message.topics[0].partitions[0]
    }

    @Test(arguments: [0, 1] as [Int16]) func listOffsetsSeesAcknowledgedRecords(acks: Int16) throws
    {
        node.clock.advance(ms: 10)
        let now = node.clock.now.wallMs
        for (index, timestamp) in [-1, -3, now].enumerated() {
            let batch = try TestRecords.batch(["new"], timestamp: now + Int64(index))
            let request = TestClient.produceRequest(batch, to: "words", acks: acks)
            if acks == 0 {
                try writer.send(request, version: 12)
            } else {
                _ = try writer.call(request, version: 12)
            }
            try reader.send(Self.lookUp(timestamp), version: 7)
            #expect(try found() == nil, "it waits for the disk")
            node.flush()
            #expect(try found()?.offset == [2, 2, 1][index])
        }
        // All records are flushed, so this request does not wait.
        try reader.send(Self.lookUp(-1), version: 7)
        #expect(try found()?.offset == 4)
    }

    @Test func earliestOffsetDoesNotWait() throws {
        try writer.produce(["new"], to: "words", acks: 1)
        try reader.send(Self.lookUp(-2), version: 7)
        #expect(try found()?.offset == 0)
    }

    /// Records produced with `acks=all` are not visible before they are acknowledged.
    @Test func listOffsetsIgnoresUnacknowledgedRecords() throws {
        try writer.send(
            TestClient.produceRequest(try TestRecords.batch(["new"]), to: "words"), version: 12)
        try reader.send(Self.lookUp(-1), version: 7)
        #expect(try found()?.offset == 1)
    }

    @Test(arguments: [-1, 3] as [Int64]) func deleteRecordsCoversAcknowledgedRecords(
        offset: Int64
    ) throws {
        for value in ["a", "b"] { try writer.produce([value], to: "words", acks: 1) }
        let request = DeleteRecordsRequest(
            topics: [.init(name: "words", partitions: [.init(partitionIndex: 0, offset: offset)])],
            timeoutMs: 1000)
        try reader.send(request, version: 2)
        #expect(try reader.receive(DeleteRecordsResponse.self, version: 2) == nil)
        node.flush()
        let response = try reader.receive(DeleteRecordsResponse.self, version: 2)
        let partition = try #require(response?.message.topics[0].partitions[0])
        #expect(partition.errorCode == 0 && partition.lowWatermark == 3)
        try reader.send(Self.lookUp(-2), version: 7)
        #expect(try found()?.offset == 3)
    }

    // MARK: Fetch

    private func fetched() throws -> (texts: [String?], highWatermark: Int64)? {
        guard let response = try reader.receive(FetchResponse.self, version: 12) else { return nil }
        let partition = response.message.responses[0].partitions[0]
        return (try response.records(partition.records).map(\.text), partition.highWatermark)
    }

    /// This holds even if enough data is already available or the fetch has no wait time.
    @Test func fetchReturnsAllAcknowledgedRecords() throws {
        for value in ["a", "b"] { try writer.produce([value], to: "words", acks: 1) }
        try reader.send(TestClient.fetchRequest("words"), version: 12)
        #expect(try fetched() == nil)
        node.flush()
        let response = try #require(try fetched())
        #expect(response.texts == ["old", "a", "b"] && response.highWatermark == 3)
    }

    @Test func fetchWaitsForSlowSync() throws {
        try writer.produce(["a"], to: "words", acks: 1)
        try reader.send(TestClient.fetchRequest("words", maxWaitMs: 500), version: 12)
        node.advance(ms: 499)
        node.flush()
        let response = try #require(try fetched())
        #expect(response.texts == ["old", "a"] && response.highWatermark == 2)
    }

    @Test(arguments: [(0, 20), (500, 500), (30_000, 1000)] as [(Int32, Int64)])
    func fetchReturnsSyncedRecordsWhenDiskHangs(maxWaitMs: Int32, afterMs: Int64) throws {
        try writer.produce(["a"], to: "words", acks: 1)
        try reader.send(TestClient.fetchRequest("words", maxWaitMs: maxWaitMs), version: 12)
        node.advance(ms: afterMs - 1)
        #expect(try fetched() == nil)
        node.advance(ms: 1)
        #expect(try fetched()?.texts == ["old"])
    }

    @Test func syncWaitCountsTowardsMaxWait() throws {
        try writer.produce(["a"], to: "words", acks: 1)
        try reader.send(TestClient.fetchRequest("words", from: 1, maxWaitMs: 1500), version: 12)
        for ms in [1000, 499] as [Int64] { node.advance(ms: ms) }
        #expect(try fetched() == nil)
        node.advance(ms: 1)
        #expect(try fetched()?.texts == [])
    }

    /// Records appended while the fetch waits are left for the next fetch.
    @Test func aFetchWaitsForOneSync() throws {
        try writer.produce(["a"], to: "words", acks: 1)
        try reader.send(TestClient.fetchRequest("words"), version: 12)
        let cell = try #require(node.view.topic(named: "words")?[0])
        let ticket = try #require(cell.locked { $0.beginFlush() })
        try writer.produce(["b"], to: "words", acks: 1)
        let wakes = try cell.completeFlush(ticket.run(), durability: .flushed)
        node.loops[0].woken(wakes, now: node.clock.now)
        node.runTimers()
        #expect(try fetched()?.texts == ["old", "a"])
    }

    /// A fetch that has reached its size limit is not delayed by appends at the log end.
    @Test func aFetchOfOldRecordsDoesNotWait() throws {
        node.holdsFlushes = false
        try writer.produce([String(repeating: "x", count: 2000)], to: "words")
        node.holdsFlushes = true
        try writer.produce(["a"], to: "words", acks: 1)
        var request = TestClient.fetchRequest("words")
        request.maxBytes = 1000
        try reader.send(request, version: 12)
        #expect(try fetched()?.texts == ["old"])
    }

    @Test func dropsWaitOfDisconnectedClient() throws {
        try writer.produce(["a"], to: "words", acks: 1)
        try reader.send(TestClient.fetchRequest("words"), version: 12)
        reader.disconnect()
        node.flush()
        #expect(node.loops[0].delayed.isEmpty)
    }

    // MARK: Epochs

    private func epochEnd(_ client: TestClient, _ epoch: Int32) throws -> [Int64] {
        let request = OffsetForLeaderEpochRequest(
            replicaID: -1,
            topics: [.init(topic: "empty", partitions: [.init(partition: 0, leaderEpoch: epoch)])])
        let end = try client.call(request).topics[0].partitions[0]
        return [Int64(end.leaderEpoch), end.endOffset]
    }

    /// A consumer stores the leader epoch with its position and queries that epoch's end offset
    /// after a leader change. An undefined end offset would make it reset its position.
    @Test func theEarliestOffsetHasAnEpoch() throws {
        node.holdsFlushes = false
        func earliest(_ client: TestClient, _ topic: String) throws -> [Int64] {
            var request = Self.lookUp(-2)
            request.topics[0].name = topic
            let found = try client.call(request).topics[0].partitions[0]
            return [found.offset, Int64(found.leaderEpoch)]
        }
        try writer.createTopic("empty")
        #expect(try earliest(writer, "empty") == [0, 0])
        #expect(try earliest(writer, "words") == [0, 0])
        #expect(try epochEnd(writer, 0) == [0, 0])
        let next = try node.restarted().connect()
        let epoch = try next.call(MetadataRequest(topics: nil)).topics[0].partitions[0].leaderEpoch
        #expect(epoch > 0)
        #expect(try earliest(next, "empty") == [0, Int64(epoch)])
        #expect(try earliest(next, "words") == [0, 0])
        #expect(try epochEnd(next, 0) == [0, 0])
        #expect(try epochEnd(next, epoch) == [Int64(epoch), 0])
        #expect(try epochEnd(next, epoch + 1) == [-1, -1])
    }
}
