import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests the read-only topic `t`, which serves the topic `orders` of another node's store.
@Suite struct SourceTopicTests {
    private static let pollMs: Int64 = 2000

    private let store = MemoryStore()
    private let source: TestNode
    private let writer: TestClient

    init() throws {
        source = try TestNode(stores: TestStores(own: store))
        writer = source.connect()
        try writer.createTieredTopic("orders", partitions: 2)
    }

    private func readOnlyTopic(of name: String = "orders", replicas: [Int32] = [1]) throws
        -> ReplicatedTopic
    {
        try ReplicatedTopic(
            nodes: replicas.max() ?? 1, replicas: replicas, configs: [SourceTopic.key: name],
            nodeConfigs: ["martlet.remote.source.poll.ms": "\(Self.pollMs)"]
        ) { [store] in TestStores(own: nil, source: store) }
    }

    /// Produces one segment for each number. All but the source's last segment are then uploaded.
    private func upload(_ numbers: Range<Int>) throws {
        for number in numbers { try writer.produce([Self.value(number)], to: "orders") }
        source.run(ms: 3000)
    }

    private static func value(_ number: Int) -> String {
        "\(number)" + String(repeating: "x", count: 600)
    }

    private func awaitEnd(_ end: Int64, of topic: ReplicatedTopic) throws {
        try topic.cluster.run { try topic.offset(-1) == .success(end) }
    }

    @Test func servesTheSourcesPartitionsAndNeverWrites() throws {
        try upload(0..<4)
        let objects = store.objects
        let topic = try readOnlyTopic()
        try awaitEnd(3, of: topic)
        #expect(try topic.values(0..<3) == (0..<3).map(Self.value))
        #expect(try topic.offset(-2) == .success(0) && topic.offset(0) == .success(0))
        #expect(try topic.offset(-1, partition: 1) == .success(0))
        topic.cluster[1].maintain { $0.applyRetention(now: .max / 2) }
        #expect(try topic.offset(-2) == .success(0))
        #expect(store.objects == objects)
    }

    @Test func pollsOnlyWhileThePartitionIsRead() throws {
        try upload(0..<2)
        let topic = try readOnlyTopic(replicas: [1, 2])
        try awaitEnd(1, of: topic)
        try topic.run(ms: 1000)
        let stores = try topic.stores(1)
        stores.requests = []
        try upload(2..<3)
        try topic.run(ms: 3 * Self.pollMs)
        let polls = stores.requests.count {
            if case .list(let prefix) = $0 { prefix.contains("partitions") } else { false }
        }
        #expect(polls == 0)
        // ListOffsets waits for a poll. A fetch starts one, even beyond the end offset.
        #expect(try topic.offset(-1) == .success(2))
        try upload(3..<5)
        var values: [String?] = []
        for _ in 0..<3 where values.isEmpty {
            let fetched = try topic.fetch(from: 3, waitMs: 3000)
            #expect(fetched.error == KafkaError.none)
            values = fetched.values
        }
        #expect(values == [Self.value(3)])
        // So does a fetch that does not wait.
        try upload(5..<6)
        try topic.cluster.run { try topic.fetch(from: 4, waitMs: 0).values == [Self.value(4)] }
    }

    @Test func endOffsetSurvivesFailoverWhileTheStoreIsDown() throws {
        try upload(0..<3)
        let topic = try readOnlyTopic(replicas: [2, 3])
        try awaitEnd(2, of: topic)
        try topic.stores(3).fails = { _ in TestStores.down }
        topic.cluster.kill(2)
        try topic.awaitSync(of: [3])
        #expect(try topic.offset(-1) == .success(2))
        try topic.stores(3).fails = { _ in nil }
        try upload(3..<5)
        try awaitEnd(4, of: topic)
        try topic.cluster.start(2)
        try topic.awaitSync(of: [2, 3])
        #expect(try topic.log(2).logEndOffset == Offset(4) && topic.log(2).logStartOffset == .zero)
        #expect(try topic.values(0..<4) == (0..<4).map(Self.value))
    }

    @Test func endsBeforeATransactionWhoseMarkerIsNotUploaded() throws {
        try upload(0..<1)
        var producer = try TestProducer(writer, "p")
        for number in 1..<3 {
            #expect(try producer.produce([Self.value(number)], to: "orders") == KafkaError.none)
        }
        #expect(try producer.end(commits: false) == KafkaError.none)
        source.run(ms: 3000)
        let topic = try readOnlyTopic()
        try awaitEnd(1, of: topic)
        #expect(try topic.values(0..<1) == [Self.value(0)])
        try upload(4..<6)
        try awaitEnd(5, of: topic)
        // The first fetch loads the segment into the cache.
        _ = try topic.fetch(from: 1)
        let request = TestClient.fetchRequest("t", from: 1, maxWaitMs: 2000, readCommitted: true)
        let data = try topic.cluster.ask(1, request, version: 12).responses.first?.partitions.first
        #expect(data?.abortedTransactions?.map(\.firstOffset) == [1])
    }

    @Test func followsTheCompactionOfItsSource() throws {
        let configs = ["cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"]
        try writer.createTieredTopic("keyed", configs: configs)
        for (number, key) in ["a", "b", "a", "c"].enumerated() {
            let records: [(key: String?, value: String?)] = [(key, Self.value(number))]
            let batch = try TestRecords.batch(records, timestamp: source.clock.now.wallMs)
            _ = try writer.call(TestClient.produceRequest(batch, to: "keyed"), version: 12)
        }
        source.run(ms: 3000)
        let topic = try readOnlyTopic(of: "keyed")
        try awaitEnd(3, of: topic)
        let cleaner = NodeCleaner(environment: source.controller.environment, seed: 1)
        source.carryOut(cleaner.round(source.view, now: source.clock.now.wallMs))
        source.run(ms: 10_000)
        try topic.cluster.run { try topic.fetch(from: 0).values.first == Self.value(1) }
        // The cleaned copy also includes the segment that was active.
        try awaitEnd(4, of: topic)
        #expect(try topic.values(1..<4) == (1..<4).map(Self.value))
        #expect(!topic.hasReported("has lost", on: 1))
    }

    @Test func followsTheSourcesLogStart() throws {
        try upload(0..<4)
        let topic = try readOnlyTopic(replicas: [1, 2])
        try awaitEnd(3, of: topic)
        _ = try writer.call(
            DeleteRecordsRequest(topics: [
                .init(name: "orders", partitions: [.init(partitionIndex: 0, offset: 2)])
            ]))
        source.run(ms: 6000)
        try topic.cluster.run { try topic.fetch(from: 0).error == .offsetOutOfRange }
        try topic.cluster.run { try topic.log(2).logStartOffset == Offset(2) }
        #expect(try topic.values(2..<3) == [Self.value(2)])
    }

    @Test func gainsThePartitionsOfItsSource() throws {
        try upload(0..<2)
        let topic = try readOnlyTopic()
        try awaitEnd(1, of: topic)
        _ = try writer.call(
            CreatePartitionsRequest(topics: [.init(name: "orders", count: 3, assignments: nil)]))
        try writer.produceSegments(3, to: "orders", partition: 2)
        source.run(ms: 3000)
        try topic.cluster.run { try topic.offset(-1, partition: 2) == .success(2) }
    }

    @Test func recordsThatTheSourceLostAreReportedAndNotSkipped() throws {
        try upload(0..<2)
        let earlier = store.objects
        try upload(2..<4)
        let complete = store.objects
        let topic = try readOnlyTopic()
        try awaitEnd(3, of: topic)
        store.objects = earlier
        try topic.run(ms: Self.pollMs)
        #expect(try topic.offset(-1) == .success(3))
        #expect(topic.hasReported("has lost records below offset 3", on: 1))
        #expect(try topic.values(0..<1) == [Self.value(0)])
        let fetched = try topic.fetch(from: 1)
        #expect(fetched.values.isEmpty && fetched.error != .offsetOutOfRange)
        store.objects = complete
        try topic.cluster.run { try topic.fetch(from: 1).values.first == Self.value(1) }
    }

    /// - Parameter isLoaded: whether the partition has an outdated end offset, instead of none.
    @Test(arguments: [true, false]) func shareGroupStartsAtTheSourcesEnd(isLoaded: Bool) throws {
        try upload(0..<2)
        let queue = try ShareFixture(
            broker: ["martlet.remote.source.poll.ms": "\(Self.pollMs)"],
            topic: [SourceTopic.key: "orders"], start: -1,
            stores: TestStores(own: nil, source: store))
        if isLoaded { queue.node.run(ms: 3 * Self.pollMs) }
        try upload(2..<3)
        let member = queue.member()
        #expect(try member.fetch(waitMs: 30_000) == nil)
        queue.node.run(ms: 2 * Self.pollMs)
        try upload(3..<4)
        queue.node.run(ms: 2 * Self.pollMs)
        #expect(try member.result() == "2-2 #1")
        #expect(try member.records.map(\.text) == [Self.value(2)])
    }

    @Test func rejectsWritesButLetsTheirTransactionsEnd() throws {
        try upload(0..<2)
        let topic = try readOnlyTopic()
        try awaitEnd(1, of: topic)
        let client = topic.cluster[1].connect()
        let request = TestClient.produceRequest(try TestRecords.batch(["a"]), to: "t")
        let result = try client.call(request, version: 12).responses.first?.partitionResponses.first
        #expect(result?.errorCode == KafkaError.policyViolation.rawValue)
        #expect(result?.errorMessage?.contains("read-only") == true)
        let deleted = try client.call(
            DeleteRecordsRequest(topics: [
                .init(name: "t", partitions: [.init(partitionIndex: 0, offset: 1)])
            ]))
        #expect(
            deleted.topics.first?.partitions.first?.errorCode == KafkaError.policyViolation.rawValue
        )
        let marker = WriteTxnMarkersRequest(markers: [
            .init(producerID: 9, topics: [.init(name: "t", partitionIndexes: [0])])
        ])
        let written = try topic.cluster.ask(1, marker).markers.first?.topics.first?.partitions.first
        #expect(written?.errorCode == 0)
        #expect(try topic.log(1).logEndOffset == Offset(1))
    }

    @Test func missingSourceHasNoOffsetsUntilItIsCreated() throws {
        try upload(0..<1)
        let topic = try readOnlyTopic(of: "later")
        try topic.cluster.run { topic.hasReported("has no topic later", on: 1) }
        #expect(try topic.offset(-1) == .failure(.offsetNotAvailable))
        try writer.createTieredTopic("later")
        try writer.produceSegments(2, to: "later")
        source.run(ms: 3000)
        try awaitEnd(1, of: topic)
    }

    @Test func idOfAnotherTopicIsReportedAndNotServed() throws {
        try upload(0..<2)
        let id = try #require(source.view.image.topics["orders"]).id
        let topic = try readOnlyTopic(of: "other:\(id)")
        try topic.cluster.run { topic.hasReported("is that of the topic orders", on: 1) }
        #expect(try topic.offset(-1) == .failure(.offsetNotAvailable))
    }

    @Test func recreatedSourceIsReportedAndNotServed() throws {
        try upload(0..<2)
        let topic = try readOnlyTopic()
        try awaitEnd(1, of: topic)
        _ = try writer.call(DeleteTopicsRequest(topics: [.init(name: "orders")], timeoutMs: 1000))
        try writer.createTieredTopic("orders")
        try upload(10..<14)
        source.run(ms: 10_000)
        try topic.cluster.run { topic.hasReported("deleted and created again", on: 1) }
        try topic.run(ms: Self.pollMs)
        #expect(try topic.offset(-1) == .success(1))
        let fetched = try topic.fetch(from: 0)
        #expect(fetched.values.isEmpty && fetched.error != .offsetOutOfRange)
    }
}
