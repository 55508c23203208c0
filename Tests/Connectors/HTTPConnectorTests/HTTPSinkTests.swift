import KafkaText
import Logging
import MartletConnect
import MartletTesting
import Testing

@testable import HTTPConnector

private func settings(_ more: [String: String] = [:]) throws -> HTTPSinkSettings {
    try HTTPSinkSettings(config: ["http.api.url": "http://shop/api"].merging(more) { $1 })
}

private func record(
    _ value: ConnectValue = .map(["id": .int64(7), "city": .map(["name": "Ulm"])]),
    key: ConnectValue = "a b/c?", offset: Int64 = 0
) -> SinkRecord {
    let record = ConnectRecord(
        topic: "orders", key: .init(nil, key), value: .init(nil, value), offset: offset)
    return SinkRecord(record, partition: 0, offset: offset, timestampType: nil)
}

@Suite struct HTTPSinkTests {
    @Test func expandsTemplates() throws {
        var texts = try RecordTexts()
        func text(_ template: String) throws -> String {
            try RecordTemplate(template).text(record().record, &texts) {
                PercentEncoding.encode($0, keeping: "/")
            }
        }
        #expect(try text("http://x/${topic}/${key}?n=${id}") == "http://x/orders/a%20b/c%3F?n=7")
        #expect(try text("${city.name}${id}") == "Ulm7" && text("a${b") == "a${b")
        #expect(throws: DataError.self) { try text("${city.zip}") }
        #expect(RecordTemplate("${key}").hasKey && !RecordTemplate("${topic}").hasKey)
    }

    @Test func parsesStatusCodeRanges() throws {
        let codes = try StatusCodes("404, 408,500-")
        #expect([404, 408, 500, 599].allSatisfy(codes.contains))
        #expect(![400, 407, 409, 499].contains(where: codes.contains))
        for wrong in ["x", "500-400", "4-", "-500", "400-999"] {
            #expect(throws: DataError.self) { try StatusCodes(wrong) }
        }
    }

    @Test func parsesHeaders() throws {
        let list = try HeaderList("Content-Type: a/b|X-Key:c:d||", separator: "|")
        #expect(list.headers.map(\.0) == ["Content-Type", "X-Key"])
        #expect(list.headers.map(\.1) == ["a/b", "c:d"] && list.contains("content-type"))
        for wrong in ["name", ": value", "A: b\nC: d"] {
            #expect(throws: DataError.self) { try HeaderList(wrong, separator: "|") }
        }
    }

    @Test func buildsRequestBodies() throws {
        func body(_ more: [String: String], _ values: ConnectValue...) throws -> String {
            var body = try RequestBody(settings(more))
            let contents = try values.map { try body.content(record($0).record) }
            return String(decoding: body.joined(contents), as: UTF8.self)
        }
        let json = ["request.body.format": "json"]
        #expect(try body(json, "a", .int64(1)) == #"["a",1]"#)
        let lines = ["batch.json.as.array": "false", "batch.separator": "\n", "batch.prefix": " "]
        #expect(try body(json.merging(lines) { $1 }, "a", .int64(1)) == " \"a\"\n1")
        #expect(try body([:], "a", .bytes([0x62]), .int64(1)) == "a,b,1")
    }

    @Test func groupsRecordsIntoBatches() throws {
        var plan = RequestPlan(try settings(["batch.max.size": "2"]))
        for offset in 0..<3 {
            plan.add(record(offset: Int64(offset)), [], url: "u", key: "")
        }
        plan.add(record(offset: 3), [], url: "v", key: "")
        plan.delete(record(offset: 4), url: "u")
        plan.add(record(offset: 5), [], url: "u", key: "")
        #expect(plan.requests.map { $0.records.map(\.offset) } == [[0, 1], [2], [3], [4], [5]])
        #expect(plan.requests.map(\.method) == ["POST", "POST", "POST", "DELETE", "POST"])
    }

    @Test func aCancelledFlushWaitsForTheErrorReports() async throws {
        let node = try await Martlet.run()
        let config = [
            "reporter.bootstrap.servers": node.bootstrap, "reporter.result.topic.name": "",
            "reporter.error.topic.replication.factor": "1",
            "reporter.producer.request.timeout.ms": "3000",
            "reporter.producer.delivery.timeout.ms": "4000",
        ]
        let task = TaskContext(id: TaskID("c", 0), log: Logger(label: "test"))
        let reports = try #require(try await ResponseReports(config, task))
        var plan = RequestPlan(try settings())
        plan.add(record(), [], url: "u", key: "")
        await reports.failed(plan.requests[0], [], nil, "while the topic is available")
        try await reports.flush()
        try await node.stop()
        await reports.failed(plan.requests[0], [], nil, "during an outage")
        let flush = Task { try await reports.flush() }
        flush.cancel()
        try await flush.value
        #expect(throws: RunFailure.self) { try reports.checkErrorReports() }
    }

    @Test func replacesPatternsInValues() throws {
        let replacements = try BodyReplacements(
            try settings([
                "regex.patterns": "^~$~(a+)", "regex.replacements": "${topic}: ~ ${key}~<$1>",
            ]))
        let bytes = try replacements.apply(to: Array("baab a".utf8), topic: "t", key: "$1\\")
        #expect(String(decoding: bytes, as: UTF8.self) == "t: b<aa>b <a> $1\\")
    }

    @Test(arguments: [
        ("http.api.url", "ftp://x"), ("http.api.url", "http://${key}/"), ("headers", "hunter2"),
        ("retry.on.status.codes", "many"), ("regex.patterns", "a~b"), ("auth.type", "basic"),
        ("auth.type", "oauth2"),
    ])
    func rejectsInvalidSettings(_ key: String, _ value: String) throws {
        let errors = HTTPSink.check(try settings([key: value]))
        #expect(errors.count == 1 && !errors.contains { $0.error.contains("hunter2") })
    }
}
