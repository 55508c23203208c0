import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests that the hand-written Produce and Fetch codecs match the generated ones (ADR 25).
@Suite struct HotCodecTests {
    private static let name = "a-topic-with-a-long-name"

    private func request(version: Int16) -> ProduceRequest {
        let names = [Self.name, "a-topic-with-a-long-namé", "b-topic-with-a-long-name", "", "é"]
        return ProduceRequest(
            transactionalID: "id", acks: -1, timeoutMs: 77,
            topicData: names.enumerated().map { number, name in
                .init(
                    name: version < 13 ? name : "",
                    topicID: version < 13 ? .zero : KafkaUUID(high: 7, low: UInt64(number)),
                    partitionData: (0..<number % 4).map {
                        .init(
                            index: Int32(10 * number + $0),
                            records: $0 == 1 ? .null : .bytes([1, 2, UInt8(number)]))
                    })
            })
    }

    /// Returns the fields that the hand-written decoder reads, or `nil` if it rejects the bytes.
    private func readByHand(_ bytes: [UInt8], _ version: Int16) -> [String]? {
        let read = ProduceExchange()
        do {
            try read.read(bytes.span.bytes, from: 0, version: version, likely: Self.name)
        } catch {
            return nil
        }
        return ["\(read.transactionalID as Any) \(read.acks) \(read.timeoutMs)"]
            + read.topics.flatMap { topic in
                ["\(Array(topic.name.utf8)) \(topic.id)"]
                    + read.partitions[topic.partitions].map { "\($0.index) \($0.records)" }
            }
    }

    private func readAsGenerated(_ bytes: [UInt8], _ version: Int16) -> [String]? {
        var reader = WireReader(bytes.span.bytes)
        let read: ProduceRequest
        do { read = try ProduceRequest(from: &reader, version: version) } catch { return nil }
        return ["\(read.transactionalID as Any) \(read.acks) \(read.timeoutMs)"]
            + read.topicData.flatMap { topic in
                ["\(Array(topic.name.utf8)) \(topic.topicID)"]
                    + topic.partitionData.map { data in
                        guard case .inFrame(let range) = data.records else {
                            return "\(data.index) \(0..<0)"
                        }
                        return "\(data.index) \(range)"
                    }
            }
    }

    @Test(arguments: ProduceRequest.validVersions)
    func decoderMatchesGeneratedCode(version: Int16) throws {
        let whole = try request(version: version).encoded(version: version)
        #expect(readByHand(whole, version)?.count == 12)
        for position in whole.indices {
            let cut = Array(whole[..<position])
            #expect(readByHand(cut, version) == nil)
            for byte: UInt8 in [whole[position], 0, 1, 0x7F, 0x80, 0xFF] {
                var bytes = whole
                bytes[position] = byte
                #expect(readByHand(bytes, version) == readAsGenerated(bytes, version))
            }
        }
    }

    @Test(arguments: ProduceRequest.validVersions)
    func produceResponseMatchesGeneratedCode(version: Int16) throws {
        let requested = request(version: version)
        let body = try requested.encoded(version: version)
        let exchange = ProduceExchange()
        try exchange.read(body.span.bytes, from: 0, version: version, likely: "")
        var expected = ProduceResponse(
            responses: requested.topicData.map { topic in
                .init(
                    name: topic.name, topicID: topic.topicID,
                    partitionResponses: topic.partitionData.map {
                        .init(index: $0.index, baseOffset: 5, logAppendTimeMs: 6, logStartOffset: 2)
                    })
            }, throttleTimeMs: 9)
        let info = AppendInfo(baseOffset: Offset(5), lastOffset: Offset(8), logAppendTime: 6)
        for place in exchange.partitions.indices {
            exchange.succeed(place, info, logStartOffset: Offset(2))
        }
        exchange.throttleMs = 9
        exchange.fail(2, .requestTimedOut, "late")
        expected.responses[2].partitionResponses[1] = .init(
            index: 21, errorCode: KafkaError.requestTimedOut.rawValue, baseOffset: -1,
            errorMessage: "late")

        var writer = WireWriter()
        var hints = LeaderHints(try TestNode().loops[0].view, listener: "PLAINTEXT")
        try exchange.encode(to: &writer, version: version, hints: &hints)
        #expect(writer.toArray() == (try expected.encoded(version: version)))
    }

    @Test(arguments: FetchRequest.validVersions)
    func fetchResponseMatchesGeneratedCode(version: Int16) throws {
        let client = try TestNode().connect()
        var ids = ["none": KafkaUUID(high: 1, low: 1)]
        for name in ["one", "two"] { ids[name] = try client.createTopic(name, partitions: 2) }
        try client.produce(["a"], to: "one", partition: 1)
        try client.produce(["b", "c"], to: "two")
        let requested: [(String, [Int32])] = [
            ("one", [0]), ("two", [1, 0]), ("none", [0]), ("one", [1]),
        ]
        let topics = requested.map { name, partitions in
            FetchRequest.FetchTopic(
                topic: version < 13 ? name : "", topicID: version < 13 ? .zero : ids[name] ?? .zero,
                partitions: partitions.map { .init(partition: $0, partitionMaxBytes: 1000) })
        }

        let response = try client.exchange(
            FetchRequest(maxBytes: 1000, isolationLevel: 1, topics: topics), version: version)

        let found = response.message.responses
        #expect(found.map(\.topic) == topics.map(\.topic))
        #expect(found.map(\.topicID) == topics.map(\.topicID))
        #expect(found.map { $0.partitions.map(\.partitionIndex) } == requested.map(\.1))
        let all = found.flatMap(\.partitions)
        #expect(all.map(\.highWatermark) == [0, 0, 2, -1, 1])
        #expect(all.map { $0.errorCode != 0 } == [false, false, false, true, false])
        #expect(all.map(\.abortedTransactions) == [[], [], [], nil, []])
        let texts = try all.map { try response.records($0.records).compactMap(\.text) }
        #expect(texts == [[], [], ["b", "c"], [], ["a"]])
    }

    @Test func leaderHintsMatchGeneratedCode() throws {
        var produce = WireWriter()
        var fetch = WireWriter()
        try ProduceResponse.NodeEndpoint(nodeID: 1, host: "host", port: 2, rack: "rack")
            .encode(to: &produce, version: ProduceResponse.validVersions.upperBound)
        try FetchResponse.NodeEndpoint(nodeID: 1, host: "host", port: 2, rack: "rack")
            .encode(to: &fetch, version: FetchResponse.validVersions.upperBound)
        #expect(produce.toArray() == fetch.toArray())
    }

    @Test func reusedExchangeKeepsNoState() throws {
        let client = try TestNode().connect()
        try client.createTopic("words")
        let rejected = try client.call(TestClient.produceRequest([], to: "words"), version: 12)
        #expect(rejected.responses[0].partitionResponses[0].errorMessage != nil)
        let unknown = try client.call(
            TestClient.produceRequest([], to: "words", partition: 4), version: 12)
        #expect(unknown.responses.flatMap(\.partitionResponses).map(\.errorMessage) == [nil])
    }

    @Test(arguments: [(ProduceExchangePool.capacity, 1), (ProduceExchangePool.capacity + 1, 0)])
    func largeExchangesAreNotPooled(partitions: Int, kept: Int) throws {
        let node = try TestNode()
        let request = ProduceRequest(
            acks: 1,
            topicData: [
                .init(name: "none", partitionData: (0..<partitions).map { .init(index: Int32($0)) })
            ])
        _ = try node.connect().call(request, version: 12)
        #expect(node.loops[0].exchangePool.count == kept)
    }

    @Test func limitsPoolSize() {
        var spare = ProduceExchangePool()
        for _ in 0...ProduceExchangePool.capacity { spare.recycle(ProduceExchange()) }
        #expect(spare.count == ProduceExchangePool.capacity)
    }
}
