import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore
@testable import KafkaReplication
@testable import PartitionCells

/// A consumer with a fetch session. Its requests list only partitions whose position has changed.
private final class SessionReader {
    let client: TestClient
    var request = FetchRequest(
        maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20, sessionID: 0, sessionEpoch: 0)
    private let topic: String
    private var moved: [Int32: Int64] = [:]
    private(set) var told: [FetchResponse.PartitionData] = []

    init(_ client: TestClient, _ topic: String, partitions: Int32) {
        self.client = client
        self.topic = topic
        for partition in 0..<partitions { moved[partition] = 0 }
    }

    func seek(_ partition: Int32, to offset: Int64) { moved[partition] = offset }

    func ask(forgetting: [Int32] = []) throws {
        let partitions = moved.sorted { $0.key < $1.key }.map {
            FetchRequest.FetchPartition(
                partition: $0.key, fetchOffset: $0.value, partitionMaxBytes: 1 << 20)
        }
        request.topics = [.init(topic: topic, partitions: partitions)]
        request.forgottenTopicsData = [.init(topic: topic, partitions: forgetting)]
        moved = [:]
        try client.send(request, version: 12)
        request.sessionEpoch += 1
    }

    /// Returns the values in the response, or `nil` if there is no response yet.
    func take() throws -> [String]? {
        guard let response = try client.receive(FetchResponse.self, version: 12) else { return nil }
        #expect(response.message.errorCode == 0)
        request.sessionID = response.message.sessionID
        told = response.message.responses.flatMap(\.partitions)
        return try told.flatMap { data in
            let records = try response.records(data.records)
            if let last = records.last { moved[data.partitionIndex] = last.offset.rawValue + 1 }
            return records.compactMap(\.text)
        }
    }

    func fetch() throws -> [String]? {
        try ask()
        return try take()
    }

    /// Opens the session and lets all its partitions become idle. No fetch is pending afterwards.
    func settle() throws {
        for _ in 0..<2 {
            try ask()
            client.node.advance(ms: Int64(request.maxWaitMs))
            #expect(try take() == [])
        }
        // This fetch performs the sweep that became due during the previous two.
        request.maxWaitMs = 20
        try ask()
        client.node.advance(ms: 20)
        #expect(try take() == [])
    }
}

/// Tests that a node reads only the active partitions of a consumer's fetch session (ADR 26). Time
/// advances only explicitly, so a sweep cannot hide a missed wake-up.
@Suite struct ConsumerWatchTests {
    private let node: TestNode
    private let writer: TestClient
    private let reader: SessionReader
    private static let partitions: Int32 = 8

    init() throws {
        node = try TestNode(loops: 2)
        writer = node.connect(loop: 1)
        try writer.createTopic("words", partitions: Self.partitions)
        reader = SessionReader(node.connect(), "words", partitions: Self.partitions)
    }

    private func cell(_ partition: Int32) throws -> PartitionCell {
        try #require(node.view.topic(named: "words")?[partition])
    }

    private func registrations() throws -> [Int] {
        try (0..<Self.partitions).map { try cell($0).locked { $0.waiters.consumers.count } }
    }

    @Test func quietPartitionsAreNotRead() throws {
        try reader.settle()
        func reads() throws -> [Int] {
            try (1..<Self.partitions).map { try cell($0).traffic.fetchRequests }
        }
        let before = try reads()
        for turn in 0..<10 {
            try reader.ask()
            try writer.produce(["\(turn)"], to: "words")
            #expect(try reader.take() == ["\(turn)"])
        }
        #expect(try reads() == before)
    }

    @Test(arguments: [false, true]) func returnsNewRecordOfAnyPartitionImmediately(
        whileItWaits: Bool
    ) throws {
        try reader.settle()
        for partition in [3, 3, 7, 0, 3, 7, 1] as [Int32] {
            if whileItWaits { #expect(try reader.fetch() == nil) }
            try writer.produce(["\(partition)"], to: "words", partition: partition)
            #expect(try (whileItWaits ? reader.take() : reader.fetch()) == ["\(partition)"])
        }
    }

    @Test func recordsBeyondMaxBytesComeInNextResponse() throws {
        try reader.settle()
        reader.request.maxBytes = 1
        for partition in 0..<Self.partitions {
            try writer.produce(["\(partition)"], to: "words", partition: partition)
        }
        for partition in 0..<Self.partitions { #expect(try reader.fetch() == ["\(partition)"]) }
    }

    @Test func minBytesCountsAllPartitions() throws {
        try reader.settle()
        let value = String(repeating: "x", count: 1000)
        reader.request.minBytes = 3000
        try reader.ask()
        for partition in [2, 5, 2] as [Int32] {
            #expect(try reader.take() == nil)
            try writer.produce([value], to: "words", partition: partition)
        }
        #expect(try reader.take()?.count == 3)
    }

    @Test func seesTransactionCommitImmediately() throws {
        var producer = try TestProducer(writer, "bank")
        reader.request.isolationLevel = 1
        #expect(try producer.produce(["paid"], to: "words", partition: 4) == KafkaError.none)
        try reader.settle()
        #expect(try reader.fetch() == nil)
        #expect(try producer.end(commits: true) == KafkaError.none)
        #expect(try reader.take()?.first == "paid")
    }

    @Test func followsSeek() throws {
        try writer.produce(["old"], to: "words", partition: 6)
        #expect(try reader.fetch() == ["old"])
        try reader.settle()
        reader.seek(6, to: 0)
        #expect(try reader.fetch() == ["old"])
    }

    @Test func forgottenPartitionIsSkippedUntilAddedAgain() throws {
        try reader.settle()
        try reader.ask(forgetting: [2])
        try writer.produce(["paused"], to: "words", partition: 2)
        try writer.produce(["other"], to: "words", partition: 3)
        #expect(try reader.take() == ["other"])
        reader.seek(2, to: 0)
        #expect(try reader.fetch() == ["paused"])
    }

    @Test(arguments: [(0, 1), (19, 1), (500, 0)] as [(Int32, Int32)])
    func nonWaitingFetchGetsAcknowledgedRecords(maxWaitMs: Int32, minBytes: Int32) throws {
        try reader.settle()
        node.holdsFlushes = true
        try writer.produce(["new"], to: "words", partition: 5, acks: 1)
        reader.request.maxWaitMs = maxWaitMs
        reader.request.minBytes = minBytes
        #expect(try reader.fetch() == nil)
        node.advance(ms: PendingFetch.graceMs - 1)
        node.flush()
        #expect(try reader.take() == ["new"])
    }

    @Test func syncsRecordOfQuietPartitionImmediately() throws {
        try reader.settle()
        node.holdsFlushes = true
        try writer.produce(["new"], to: "words", partition: 5, acks: 1)
        #expect(try cell(5).locked { $0.flush.asked } == .awaited)
        #expect(try reader.fetch() == nil)
        node.flush()
        #expect(try reader.take() == ["new"])
    }

    /// Otherwise every append would be flushed immediately for a consumer that is far behind.
    @Test func doesNotWaitWhilePartitionHasMoreRecords() throws {
        for value in ["a", "b", "c"] { try writer.produce([value], to: "words") }
        reader.request.maxBytes = 1
        #expect(try [reader.fetch(), reader.fetch()] == [["a"], ["b"]])
        #expect(try registrations().first == 0)
    }

    @Test func reportsNewLogStartWithinSweep() throws {
        try writer.produce(["old"], to: "words", partition: 1)
        #expect(try reader.fetch() == ["old"])
        try reader.settle()
        let partition = DeleteRecordsRequest.DeleteRecordsPartition(partitionIndex: 1, offset: 1)
        _ = try writer.call(
            DeleteRecordsRequest(
                topics: [.init(name: "words", partitions: [partition])], timeoutMs: 1000))
        node.advance(ms: SessionWatch.consumerSweepMs)
        try reader.ask()
        node.advance(ms: 20)
        #expect(try reader.take() == [])
        #expect(reader.told.map(\.logStartOffset) == [1])
    }

    @Test func deletedACLDeniesNextFetch() throws {
        let guarded = try GuardedNode(allowsWithoutRules: true)
        let reader = SessionReader(guarded.connect("alice"), "orders", partitions: 1)
        try reader.settle()
        let rule = CreateAclsRequest.AclCreation(
            resourceType: 2, resourceName: "orders", resourcePatternType: 3, principal: "User:bob",
            host: "*", operation: 3, permissionType: 3)
        _ = try guarded.admin.call(CreateAclsRequest(creations: [rule]))
        #expect(try reader.fetch() == [])
        #expect(reader.told.map(\.errorCode) == [KafkaError.topicAuthorizationFailed.rawValue])
    }

    @Test func releasesWatchOfDepartedConsumer() throws {
        try reader.settle()
        #expect(try registrations().allSatisfy { $0 == 1 })
        reader.client.disconnect()
        for _ in 0..<2 { node.advance(ms: FetchSessions.watchIdleMs) }
        #expect(try registrations().allSatisfy { $0 == 0 })
        #expect(node.loops[0].fetchSessions.watchCount == 0 && node.loops[0].delayed.isEmpty)
    }
}
