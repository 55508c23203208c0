import KafkaRecords
import KafkaText
import KafkaWire
import Testing

@testable import ClientCore
@testable import RESTCore

private func text(_ bytes: [UInt8]?) -> String? {
    bytes.map { String(decoding: $0, as: UTF8.self) }
}

@Suite struct ProduceBodyTests {
    private static func records(
        _ body: String, _ format: EmbeddedFormat = .json, partition: Int32? = nil
    ) throws(RESTError) -> [ProducerRecord] {
        try ProduceBody(Array(body.utf8), format, to: "t", partition: partition).records
    }

    /// Digits and member order are preserved; only whitespace is removed.
    @Test func preservesJSON() throws {
        let body = """
            {"records": [
              {"key": "k", "value": {"z": 1.10, "a": [1, 2e3], "s": "a b\\" c\\u0041"}},
              {"value": null, "partition": 3}, {"value": -0.5}, {"key": 12345678901234567890}
            ], "key_schema": null}
            """
        let records = try Self.records(body)
        #expect(records.count == 4)
        #expect(text(records[0].key) == #""k""#)
        #expect(text(records[0].value) == #"{"z":1.10,"a":[1,2e3],"s":"a b\" c\u0041"}"#)
        #expect(records[1].value == nil && records[1].partition == 3)
        #expect(text(records[2].value) == "-0.5")
        #expect(text(records[3].key) == "12345678901234567890" && records[3].value == nil)
    }

    @Test func binaryIsBase64() throws {
        let records = try Self.records(
            #"{"records":[{"key":"a2V5","value":"AP8="}]}"#, .binary, partition: 2)
        #expect(text(records[0].key) == "key" && records[0].value == [0, 255])
        #expect(records[0].partition == 2)
    }

    @Test(arguments: [
        (#"{"records":[]}"#, 422, "records must not be empty"), ("{}", 422, "must not be empty"),
        (#"{"records":[{"vaule":1}]}"#, 422, "Unrecognized field records[0].vaule"),
        (#"{"record":[]}"#, 422, "Unrecognized field record"),
        (#"{"records":[{"value":007}]}"#, 422, "records[0].value: a JSON number must not"),
        (#"{"records":[{"value":1,"partition":"a"}]}"#, 400, "records[0].partition must be"),
        (#"{"records":[{"value":}]}"#, 422, "records[0].value"),
        (#"{"records":[{"value":1}]"#, 400, "not valid JSON"), ("", 400, "not valid JSON"),
        (#"{"records":[{"value":1}]} x"#, 400, "not valid JSON"),
        (#"{"records":{"value":1}}"#, 400, "not valid JSON"),
    ])
    func reportsInvalidBody(_ body: String, _ status: Int, _ message: String) {
        let error = #expect(throws: RESTError.self) { try Self.records(body) }
        #expect(error?.status == status, "\(error?.message ?? "")")
        #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
    }

    @Test(arguments: ["5", #""@@@@""#, #""abc""#, #"{"a":1}"#])
    func rejectsInvalidBase64(_ value: String) {
        let error = #expect(throws: RESTError.self) {
            try Self.records(#"{"records":[{"value":\#(value)}]}"#, .binary)
        }
        #expect(error?.code == 42203)
    }

    @Test func contentTypeSelectsFormat() throws {
        #expect(try EmbeddedFormat.produced("application/vnd.kafka.json.v2+json") == .json)
        #expect(
            try EmbeddedFormat.produced("Application/vnd.kafka.binary.v2+json; charset=utf-8")
                == .binary)
        for type in [nil, "", ";", ",;", "application/json", "application/vnd.kafka.xml.v2+json"] {
            let error = #expect(throws: RESTError.self) { try EmbeddedFormat.produced(type) }
            #expect(error?.status == 415)
        }
        #expect(
            EmbeddedFormat(header: "text/html, application/vnd.kafka.json.v2+json;q=1") == .json)
    }

    @Test func reportsPartitionsAndOffsets() {
        let position = RecordMetadata(topic: "t", partition: 1, offset: Offset(42), timestamp: 0)
        let reply = ProduceReply.offsets([.success(position), .failure(.timedOut("x"))])
        #expect(
            text(reply) == """
                {"offsets":[{"partition":1,"offset":42,"error_code":null,"error":null},\
                {"partition":null,"offset":null,"error_code":50003,\
                "error":"timed out: x. Try again later"}],"key_schema_id":null,"value_schema_id":null}
                """)
    }
}

@Suite struct RecordDocumentTests {
    private static func read(_ body: String) throws(RESTError) -> RecordDocument {
        try RecordDocument(Array(body.utf8), to: "t")
    }

    @Test func parsesAllFields() throws {
        let document = try Self.read(
            """
            {"partition_id": 1, "headers": [{"name": "h", "value": "AAE="}, {"name": "n"}],
             "key": {"data": "k", "type": "STRING"}, "value": {"type": "json", "data": {"a": 1}},
             "timestamp": "2021-02-05T19:14:42Z"}
            """)
        let record = document.record
        #expect(
            record.partition == 1 && text(record.key) == "k" && text(record.value) == #"{"a":1}"#)
        #expect(
            record.headers == [
                RecordHeader(key: "h", value: [0, 1]), RecordHeader(key: "n", value: nil),
            ])
        #expect(record.timestamp == 1_612_552_482_000)
        #expect(document.keyFormat == .string && document.valueFormat == .json)
    }

    @Test func dataMayHaveASchema() throws {
        let document = try Self.read(
            #"{"key":{"data":{ "a":1}},"value":{"type":"AVRO","schema_id":7,"data":"x"}}"#)
        #expect(document.keyFormat == nil && document.keySchema == SchemaChoice())
        #expect(document.valueFormat == .avro && document.valueSchema?.id == 7)
        #expect(text(document.record.key) == #"{"a":1}"# && text(document.record.value) == #""x""#)
    }

    @Test func fieldsAreOptional() throws {
        let document = try Self.read(#"{"value":{"type":"BINARY"},"key":null}"#)
        #expect(document.record.value == nil && document.valueFormat == .binary)
        #expect(document.keyFormat == nil)
    }

    @Test(arguments: [
        (#"{"value":{"type":"BINARY","data":1}}"#, 400, "data=1 is not a base64 string"),
        (#"{"value":{"type":"STRING","data":1}}"#, 400, "data=1 is not a string"),
        (#"{"value":{"type":"XML","data":1}}"#, 400, "value.type must be"),
        (#"{"value":{"type":"JSON","schema_id":1}}"#, 400, "does not use a schema"),
        (#"{"value":{"subject_name_strategy":"X","data":1}}"#, 400, "must be one of TOPIC_NAME"),
        (#"{"value":{"subject_name_strategy":"RECORD_NAME","data":1}}"#, 400, "Specify schema"),
        (#"{"values":1}"#, 422, "Unrecognized field values"),
        (#"{"timestamp":"yesterday"}"#, 400, "timestamp must be an ISO 8601 time"),
        (#"{"headers":[{"value":"AAE="}]}"#, 422, "headers[0].name is missing"),
    ])
    func reportsInvalidBody(_ body: String, _ status: Int, _ message: String) {
        let error = #expect(throws: RESTError.self) { try Self.read(body) }
        #expect(error?.status == status, "\(error?.message ?? "")")
        #expect(error?.message.contains(message) == true, "\(error?.message ?? "")")
    }

    @Test func batchReportsInvalidEntry() throws {
        let body = """
            {"entries":[{"id":"1","value":{"type":"STRING","data":"a"}},
                        {"value":{"type":"STRING","data":5},"id":"2"}]}
            """
        let entries = try RecordDocument.batch(Array(body.utf8), to: "t")
        #expect(entries.map(\.id) == ["1", "2"])
        #expect(text(try entries[0].document.get().record.value) == "a")
        #expect(throws: RESTError.self) { try entries[1].document.get() }
    }

    @Test(arguments: [
        #"{"entries":[]}"#, #"{"entries":[{"id":"1"},{"id":"1"}]}"#, #"{"entries":[{}]}"#,
    ])
    func batchRequiresUniqueIDs(_ body: String) {
        let error = #expect(throws: RESTError.self) {
            try RecordDocument.batch(Array(body.utf8), to: "t")
        }
        #expect(error?.code == 42208)
    }

    @Test func encodesRecordResponses() throws {
        let document = try Self.read(#"{"value":{"type":"JSON","data":[1]}}"#)
        let position = RecordMetadata(topic: "t", partition: 0, offset: Offset(7), timestamp: 1500)
        var bytes: [UInt8] = []
        ProduceReply.append(document, at: position, cluster: "c", to: &bytes)
        #expect(
            text(bytes) == """
                {"error_code":200,"cluster_id":"c","topic_name":"t","partition_id":0,"offset":7,\
                "timestamp":"1970-01-01T00:00:01.500Z","value":{"type":"JSON","size":3}}
                """)
        bytes = []
        ProduceReply.append(RESTError(404, 40403, "no"), id: "9", to: &bytes)
        #expect(text(bytes) == #"{"id":"9","error_code":40403,"message":"no"}"#)
    }
}

@Suite struct DocumentSplitterTests {
    private static let input = #"{"a":"}{\"\\"} , {"b":[{}]}"# + "\n{}"

    @Test(arguments: 1...12)
    func resultIsIndependentOfChunkSize(_ size: Int) throws {
        var splitter = DocumentSplitter(limit: 100)
        var found: [String?] = []
        var rest = Array(Self.input.utf8)[...]
        while !rest.isEmpty {
            found += try splitter.take(rest.prefix(size)).map(text)
            rest = rest.dropFirst(size)
        }
        try splitter.end()
        #expect(found == [#"{"a":"}{\"\\"}"#, #"{"b":[{}]}"#, "{}"])
    }

    @Test func enforcesSizeLimit() throws {
        var splitter = DocumentSplitter(limit: 7)
        #expect(try splitter.take(Array(#"{"a":1}"#.utf8)).count == 1)
        let error = #expect(throws: RESTError.self) { try splitter.take(Array(#"{"a":12}"#.utf8)) }
        #expect(error?.status == 413)
    }

    @Test func rejectsMalformedJSON() throws {
        var splitter = DocumentSplitter(limit: 100)
        #expect(throws: RESTError.self) { try splitter.take(Array("x".utf8)) }
        var open = DocumentSplitter(limit: 100)
        #expect(try open.take(Array(#"{"a""#.utf8)).isEmpty)
        #expect(throws: RESTError.self) { try open.end() }
    }
}

@Suite struct ConsumedRecordTests {
    @Test func recordsAreListed() throws {
        var records = ConsumedRecords(.json)
        try records.add(
            topic: "t", partition: 0, offset: 5, key: nil, value: Array(#"{"a": 1}"#.utf8))
        let error = #expect(throws: RESTError.self) {
            try records.add(topic: "t", partition: 0, offset: 6, key: nil, value: Array("é<".utf8))
        }
        #expect(error?.code == 42203)
        records.end()
        #expect(
            text(records.bytes)
                == #"[{"topic":"t","key":null,"value":{"a":1},"partition":0,"offset":5}]"#)
    }

    @Test func bytesAreBase64() throws {
        var records = ConsumedRecords(.binary)
        try records.add(topic: "t", partition: 1, offset: 0, key: [0], value: [])
        records.end()
        #expect(
            text(records.bytes)
                == #"[{"topic":"t","key":"AA==","value":"","partition":1,"offset":0}]"#)
    }

    @Test func eventIDsAllowResuming() throws {
        var event = RecordEvent(positions: [1: 3, 0: 9])
        var bytes: [UInt8] = []
        event.append(
            partition: 0, offset: 9, timestamp: -1, key: [0xff], value: Array("a\nb".utf8),
            headers: [("h", Array("1".utf8))], to: &bytes)
        #expect(
            text(bytes) == """
                id: 0:10,1:3
                data: {"partition":0,"offset":9,"key":"/w==","key_encoding":"base64",\
                "value":"a\\nb","headers":[{"name":"h","value":1}]}


                """)
        let start = try FollowStart("earliest", lastEvent: "0:10,1:3", hasPartition: false)
        #expect(start == .positions([0: 10, 1: 3]))
    }

    @Test func parsesStartPositions() throws {
        func start(_ text: String?, _ hasPartition: Bool = false) throws(RESTError) -> FollowStart {
            try FollowStart(text, lastEvent: "nonsense", hasPartition: hasPartition)
        }
        #expect(try start(nil) == .latest && start("earliest") == .earliest)
        #expect(try start("42", true) == .offset(42))
        #expect(try start("1970-01-01T00:00:01Z") == .time(1000))
        #expect(throws: RESTError.self) { try start("42") }
        #expect(throws: RESTError.self) { try start("soon") }
    }
}
