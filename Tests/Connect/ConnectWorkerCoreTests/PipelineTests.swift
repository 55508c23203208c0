import ConnectCore
import KafkaConfig
import KafkaRecords
import KafkaWire
import Testing

@testable import ConnectWorkerCore

/// A string converter that fails on the value `bad`.
private struct TextConverter: Converter, HeaderConverter {
    let mark: String

    func fromConnect(topic: String, _ data: SchemaAndValue) throws(DataError) -> [UInt8]? {
        guard let text = data.value.string else { return nil }
        guard text != "bad" else { throw DataError("bad is bad") }
        return Array((mark + text).utf8)
    }
    func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return .null }
        let text = String(decoding: bytes, as: UTF8.self)
        guard text != "bad" else { throw DataError("bad is bad") }
        return SchemaAndValue(.string, .string(text))
    }
    func fromConnect(
        topic: String, header: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? { try fromConnect(topic: topic, data) }
    func toConnect(
        topic: String, header: String, _ bytes: [UInt8]?
    ) throws(DataError) -> SchemaAndValue { try toConnect(topic: topic, bytes) }
}

/// Appends a counter to the topic name, and drops records of the topic `drop`.
private struct Counter: Transformation {
    var count = 0
    mutating func apply(_ record: inout ConnectRecord) -> TransformOutcome {
        count += 1
        guard record.topic != "drop" else { return .drop }
        record.topic += "-\(count)"
        return .keep
    }
}

private struct IsOdd: Predicate {
    mutating func test(_ record: ConnectRecord) -> Bool { record.topic == "odd" }
}

@Suite struct RecordPipelineTests {
    private static let catalog = RecordPlugins(
        converters: PluginTable(
            [
                Plugin("org.example.TextConverter") { config in
                    TextConverter(mark: config["mark"] ?? "")
                }
            ], suffix: "Converter"),
        headerConverters: PluginTable(
            [Plugin("org.example.SimpleHeaderConverter") { _ in TextConverter(mark: "") }],
            suffix: "HeaderConverter"),
        transformations: PluginTable(
            [Plugin("org.example.Counter") { _ in Counter() }], suffix: "Transformation"),
        predicates: PluginTable(
            [Plugin("org.example.IsOdd") { _ in IsOdd() }], suffix: "Predicate"))
    private static let worker = [
        "key.converter": "Text", "value.converter": "TextConverter", "value.converter.mark": "w:",
    ]

    private static func pipeline(_ config: [String: String] = [:]) throws -> RecordPipeline {
        try RecordPipeline(config, worker: worker, catalog)
    }
    private static func record(_ topic: String, _ value: String) -> ConnectRecord {
        ConnectRecord(
            topic: topic, key: .init(.string, .string("k")), value: .init(.string, .string(value)),
            headers: [.init("h", .init(.string, "x"))])
    }

    @Test func connectorOverridesConverters() throws {
        var workers = try Self.pipeline()
        let record = try #require(try workers.toKafka(Self.record("t", "v")))
        #expect(record.value == Array("w:v".utf8) && record.key == Array("k".utf8))
        #expect(record.headers == [RecordHeader(key: "h", value: Array("x".utf8))])
        var own = try Self.pipeline(["value.converter": "org.example.TextConverter"])
        #expect(try own.toKafka(Self.record("t", "v"))?.value == Array("v".utf8))
    }

    @Test func transformsKeepStateAndHonorPredicates() throws {
        var config = ["transforms": "a", "transforms.a.type": "Counter"]
        var all = try Self.pipeline(config)
        #expect(try all.toKafka(Self.record("t", "v"))?.topic == "t-1")
        #expect(try all.toKafka(Self.record("drop", "v")) == nil)
        #expect(try all.toKafka(Self.record("t", "v"))?.topic == "t-3")
        config.merge(
            ["transforms.a.predicate": "p", "predicates": "p", "predicates.p.type": "IsOdd"]
        ) { $1 }
        var odd = try Self.pipeline(config)
        #expect(try odd.toKafka(Self.record("even", "v"))?.topic == "even")
        #expect(try odd.toKafka(Self.record("odd", "v"))?.topic == "odd-1")
        config["transforms.a.negate"] = "true"
        var even = try Self.pipeline(config)
        #expect(try even.toKafka(Self.record("odd", "v"))?.topic == "odd")
        #expect(try even.toKafka(Self.record("even", "v"))?.topic == "even-1")
    }

    @Test func sinkRecordsKeepOriginalCoordinates() throws {
        var pipeline = try Self.pipeline(["transforms": "a", "transforms.a.type": "Counter"])
        let record = KafkaRecord(topic: "t", value: Array("v".utf8), timestamp: 5)
        let found = try #require(
            try pipeline.fromKafka(record, partition: 2, offset: 7, timestampType: .createTime))
        #expect(found.topic == "t-1" && found.originalTopic == "t")
        #expect(found.originalPartition == 2 && found.offset == 7 && found.timestamp == 5)
        #expect(found.value == SchemaAndValue(.string, "v"))
    }

    @Test func failuresNameStageAndClass() throws {
        var pipeline = try Self.pipeline()
        let failure = #expect(throws: RecordFailure.self) {
            try pipeline.toKafka(Self.record("t", "bad"))
        }
        #expect(failure?.stage == .valueConverter)
        #expect(failure?.className == "org.example.TextConverter")
        let headers = DeadLetter.contextHeaders(
            topic: "t", partition: 1, offset: 2, task: TaskID("c", 3), try #require(failure))
        let texts = headers.map { "\($0.key)=\(String(decoding: $0.value ?? [], as: UTF8.self))" }
        #expect(texts.prefix(2) == ["__connect.errors.topic=t", "__connect.errors.partition=1"])
        #expect(texts.contains("__connect.errors.stage=VALUE_CONVERTER"))
        #expect(
            texts.contains(
                "__connect.errors.exception.class.name=org.apache.kafka.connect.errors.DataException"
            ))
    }

    @Test(arguments: [
        ["value.converter": "Odd"], ["transforms": "a"],
        ["transforms": "a", "transforms.a.type": "Odd"],
        ["transforms": "a", "transforms.a.type": "Counter", "transforms.a.predicate": "p"],
    ])
    func reportsUnknownClasses(_ config: [String: String]) {
        #expect(throws: ConfigError.self) { try Self.pipeline(config) }
    }

    @Test func backoffGrowsToMaximum() {
        var random = SplitMix(seed: 1)
        var delays = Backoff.connect(longest: 2000)
        let found = (0..<5).map { _ in delays.next(using: &random) }
        #expect(found.prefix(3) == [300, 600, 1200])
        #expect(found.dropFirst(3).allSatisfy { 1000...2000 ~= $0 })
        delays.reset()
        #expect(delays.next(using: &random) == 300)
    }
}
