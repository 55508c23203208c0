import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests that every produced record is validated, on the event loop or off it.
@Suite struct RecordValidationTests {
    private let node: TestNode
    private let client: TestClient

    init() throws {
        var limits = LoopLimits()
        limits.frameBytes = 100_000
        node = try TestNode(limits: limits)
        client = node.connect()
        try client.createTopic("t", partitions: 3)
    }

    /// Returns a batch with one record, which by default exceeds the event loop's budget.
    private func batch(
        size: Int = ValidationJob.inlineBudget, _ codec: CompressionType = .zstd,
        sequence: Int32? = nil
    ) throws -> [UInt8] {
        var options = RecordBatchBuilder.Options(compression: codec)
        if let sequence {
            options.producerID = ProducerID(1)
            options.producerEpoch = 0
            options.baseSequence = sequence
        }
        return try TestRecords.batch([String(repeating: "v", count: size)], options)
    }

    /// Returns a batch that declares two records, with a correct CRC.
    private func batch(stored: [UInt8], _ codec: CompressionType) throws -> [UInt8] {
        let model = try TestRecords.batch(["a", "b"], .init(compression: codec))
        let covered = Array(model[21..<61]) + stored
        var writer = WireWriter(capacity: 32)
        writer.write(Int64(0))
        writer.write(Int32(covered.count + 9))
        writer.write(Int32(-1))
        writer.write(Int8(2))
        writer.write(Int32(bitPattern: CRC32C.checksum(covered.span.bytes)))
        return writer.toArray() + covered
    }

    private func send(_ batch: [UInt8], acks: Int16 = -1, by sender: TestClient? = nil) throws {
        let request = TestClient.produceRequest(batch, to: "t", acks: acks)
        try (sender ?? client).send(request, version: 12)
    }

    private func error(_ batch: [UInt8], to topic: String = "t") throws -> KafkaError {
        let response = try client.call(TestClient.produceRequest(batch, to: topic), version: 7)
        return KafkaError(code: response.responses[0].partitionResponses[0].errorCode)
    }

    private func nextOffsets() throws -> [Int64]? {
        try client.receive(ProduceResponse.self, version: 12)?.message.responses
            .flatMap(\.partitionResponses).map(\.baseOffset)
    }

    private func storedSizes() throws -> [Int?] {
        try node.connect().fetch("t").map(\.value?.count)
    }

    private static let validEnd: [UInt8] = [12, 0, 0, 2, 1, 1, 0]
    private static let invalidEnds: [String: [UInt8]] = [
        "missing record": [], "extra record": validEnd + [12, 0, 0, 4, 1, 1, 0],
        "trailing byte": validEnd + [0], "truncated record": [12, 0, 0, 2, 1, 1],
        "repeated offset": [12, 0, 0, 0, 1, 1, 0], "skipped offset": [12, 0, 0, 4, 1, 1, 0],
        "key length": [12, 0, 0, 2, 8, 1, 0], "value length": [12, 0, 0, 2, 1, 8, 0],
        "header count": [12, 0, 0, 2, 1, 1, 1], "null header key": [16, 0, 0, 2, 1, 1, 2, 1, 1],
        "header value length": [16, 0, 0, 2, 1, 1, 2, 0, 2], "padding": [14, 0, 0, 2, 1, 1, 0, 0],
    ]

    @Test(arguments: CompressionType.allCases, ["CreateTime", "LogAppendTime"])
    func rejectsMalformedRecords(codec: CompressionType, timestampType: String) throws {
        try client.createTopic("u", configs: ["message.timestamp.type": timestampType])
        let sizes = codec == .none ? [2000] : [2000, ValidationJob.inlineBudget]
        for size in sizes {
            let first = Array(try batch(size: size, .none)[61...])
            func stored(_ end: [UInt8]) throws -> [UInt8] {
                let records = first + end
                return try Compression.compress(records.span.bytes, as: codec)
            }
            for (name, end) in Self.invalidEnds {
                let invalid = try batch(stored: stored(end), codec)
                #expect(try error(invalid, to: "u") == .invalidRecord, "\(name), \(size)")
            }
            let whole = try stored(Self.validEnd)
            #expect(try error(batch(stored: whole.dropLast(), codec), to: "u") == .invalidRecord)
            #expect(try error(batch(stored: whole, codec), to: "u") == .none)
        }
        #expect(try client.fetch("u").count == 2 * sizes.count)
    }

    @Test func rewritesFramingThatJavaCannotRead() throws {
        let valid = try TestRecords.batch(["a", "b"], .init(compression: .lz4))
        var frame = Array(valid[61...])
        // The descriptor and its checksum for dependent blocks.
        frame[4...6] = [0x40, 0x40, 0xC0]
        #expect(try error(batch(stored: frame, .lz4)) == .none)
        let fetched = try client.exchange(TestClient.fetchRequest("t"), version: 12)
        #expect(fetched.body.contains(valid[61...]))
    }

    @Test func aLargeBatchDelaysOnlyItsOwnConnection() throws {
        node.holdsValidations = true
        try send(batch(sequence: 0))
        try send(batch(size: 1, sequence: 1))
        #expect(try nextOffsets() == nil)
        #expect(node.held[client.id, default: 0] > 0)
        #expect(try node.connect().produce(["other"], to: "t") == 0)
        node.runValidation()
        #expect(try [nextOffsets(), nextOffsets()] == [[1], [2]])
        #expect(node.held[client.id] == 0)
    }

    /// The first partition is flushed while the request waits for validation.
    @Test func theBudgetCoversAllBatchesOfARequest() throws {
        node.holdsValidations = true
        let half = try batch(size: ValidationJob.inlineBudget / 2)
        var request = TestClient.produceRequest(half, to: "t")
        request.topicData[0].partitionData += [
            .init(index: 1, records: .bytes(half)),
            .init(index: 2, records: .bytes(try batch(stored: [1], .gzip))),
        ]
        try client.send(request, version: 12)
        #expect(try storedSizes().count == 1)
        #expect(try nextOffsets() == nil)
        node.runValidation()
        #expect(try nextOffsets() == [0, 0, -1])
    }

    @Test func limitsJobsInFlight() throws {
        node.holdsValidations = true
        for _ in 0...ProduceQueues.maxJobs { try send(batch(), by: node.connect()) }
        #expect(node.validations.count == ProduceQueues.maxJobs)
        for _ in 0...ProduceQueues.maxJobs { node.runValidation() }
        #expect(try storedSizes().count == ProduceQueues.maxJobs + 1)
    }

    @Test(arguments: [40_000, 50_000])
    func requestsWithoutAcksOutliveTheirConnectionUpToALimit(size: Int) throws {
        node.holdsValidations = true
        try send(batch(), acks: 0)
        for extra in 0..<2 { try send(batch(size: size + extra, .none), acks: 0) }
        try send(batch(size: 1))
        client.disconnect()
        node.runValidation()
        let expected = size == 40_000 ? [ValidationJob.inlineBudget, size, size + 1] : []
        #expect(try storedSizes() == expected)
    }

    @Test func aTransactionWaitsForItsCoordinatorAndForRecompression() throws {
        try client.createTopic("u", configs: ["compression.type": "gzip"])
        var producer = try TestProducer(client, "x")
        node.holdsValidations = true
        for size in [100_000, 1] {
            let value = String(repeating: "v", count: size)
            try client.send(producer.request([value], to: "u"), version: 12)
        }
        #expect(try nextOffsets() == nil)
        node.runValidation()
        #expect(try [nextOffsets(), nextOffsets()] == [[0], [1]])
        #expect(try producer.end(commits: true) == KafkaError.none)
    }
}
