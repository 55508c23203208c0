import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests that small produce requests share one write and that none is acknowledged before it.
@Suite struct JoinedWriteTests {
    private let node: TestNode
    private let client: TestClient

    init() throws {
        node = try TestNode(directories: ["/a", "/b"])
        client = node.connect()
        try client.createTopic("words")
        try client.produce(["old"], to: "words")
        node.holdsFlushes = true
    }

    private func frame(
        _ value: String, acks: Int16, _ options: RecordBatchBuilder.Options = .init()
    ) throws -> [UInt8] {
        let batch = try TestRecords.batch([value], options)
        return try TestClient.frame(
            TestClient.produceRequest(batch, to: "words", acks: acks), version: 12, correlation: 1)
    }

    private func failWrites(after count: Int) throws {
        let cell = try #require(node.view.topic(named: "words")?[0])
        node.fileSystem.fail(
            .init(
                after: count, operation: "write", suffix: ".log",
                prefix: cell.logDirectory + "/words-0", isPermanent: true))
    }

    private func returnedOffsets(of other: TestClient? = nil) throws -> [Int64] {
        var offsets: [Int64] = []
        while let response = try (other ?? client).receive(ProduceResponse.self, version: 12) {
            offsets.append(response.message.responses[0].partitionResponses[0].baseOffset)
        }
        return offsets
    }

    private func textsAfterKill() throws -> [String?] {
        try node.restartedAfterKill().connect().fetch("words").map(\.text)
    }

    @Test func joinsWritesOfOneRead() throws {
        try failWrites(after: 1)
        node.deliver(try ["a", "b", "c"].map { try frame($0, acks: 1) }, on: client.id, loop: 0)
        #expect(try returnedOffsets() == [1, 2, 3])
        #expect(try textsAfterKill() == ["old", "a", "b", "c"])
    }

    @Test func joinsWritesOfOneWakeup() throws {
        let other = node.connect()
        try failWrites(after: 1)
        node.deliver(
            try [client, other, client].map { (try frame("a", acks: 1), $0.id) }, loop: 0)
        #expect(try returnedOffsets() == [1, 3])
        #expect(try returnedOffsets(of: other) == [2])
        #expect(try textsAfterKill() == ["old", "a", "a", "a"])
    }

    @Test func joinsWritesOfOneSync() throws {
        try failWrites(after: 1)
        for value in ["a", "b", "c"] { client.send(raw: try frame(value, acks: -1)) }
        #expect(try returnedOffsets().isEmpty)
        node.flush()
        #expect(try returnedOffsets() == [1, 2, 3])
        #expect(try textsAfterKill() == ["old", "a", "b", "c"])
    }

    @Test func failedWriteAcknowledgesNothing() throws {
        let other = node.connect()
        try failWrites(after: 0)
        node.deliver(
            try [client, client, other].map { (try frame("a", acks: 1), $0.id) }, loop: 0)
        for one in [client, other] {
            #expect(try returnedOffsets(of: one).isEmpty)
            #expect(one.closeReason?.hasPrefix("the log directory failed") == true)
        }
    }

    @Test func aPauseDoesNotWaitForOtherRequests() throws {
        let loop = node.loops[0]
        let awaits = try (0..<loop.limits.outstandingPerConnection).map { _ in
            var bytes = try frame("a", acks: -1)
            var span = bytes.mutableSpan
            var raw = span.mutableBytes
            loop.received(&raw, on: client.id, isFollowed: true, now: node.clock.now)
            return loop.awaitsNextFrame
        }
        #expect(awaits == Array(repeating: true, count: awaits.count - 1) + [false])
    }

    @Test func duplicateFlushesDeferredOriginal() throws {
        var options = RecordBatchBuilder.Options()
        options.producerID = ProducerID(7)
        options.producerEpoch = 0
        options.baseSequence = 0
        node.connect().send(raw: try frame("a", acks: -1, options))
        client.send(raw: try frame("a", acks: 1, options))
        #expect(try returnedOffsets() == [1])
        #expect(try textsAfterKill() == ["old", "a"])
    }
}
