import Hummingbird
import KafkaText
import Logging
import MartletClient
import MartletTesting
import RESTCore
import TestSupport
import Testing

@testable import MartletGateway

/// Tests the REST API on the test's own node, without an HTTP socket.
@Suite(.martlet) struct GatewayTests {
    struct Reply {
        let status: Int
        let text: String
        let contentType: String?
        /// The parsed body, or null if it is not valid JSON.
        var json: JSONValue { (try? JSONValue(parsing: text)) ?? .null }
        subscript(name: String) -> JSONValue? { json.object?[name] }
    }

    final class Collector: ResponseBodyWriter {
        var bytes: [UInt8] = []
        func write(_ buffer: ByteBuffer) async throws { bytes += buffer.readableBytesView }
        func finish(_ trailingHeaders: HTTPFields?) async throws {}
    }

    private let service: RESTService

    init() throws {
        let bootstrap = try #require(Martlet.current).bootstrap
        let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let settings = GatewaySettings(
            .gatewayDefault, properties: ["bootstrap.servers": bootstrap])
        let access = try ClientAccess(settings.properties, log: log)
        service = RESTService(settings, access, .registry(access), log: log)
    }

    private func ask(
        _ method: HTTPRequest.Method, _ path: String, _ body: String? = nil,
        _ headers: HTTPFields = [:]
    ) async throws -> Reply {
        let head = HTTPRequest(
            method: method, scheme: "http", authority: "localhost:8082", path: path,
            headerFields: headers)
        let request = Request(head: head, body: RequestBody(buffer: ByteBuffer(string: body ?? "")))
        let response = await service.respond(to: request)
        let writer = Collector()
        try await response.body.write(writer)
        return Reply(
            status: response.status.code, text: String(decoding: writer.bytes, as: UTF8.self),
            contentType: response.headers[.contentType])
    }

    private func cluster() async throws -> String {
        let list = try await ask(.get, "/v3/clusters")
        let cluster = list["data"]?.array?.first?.object?["cluster_id"]?.string
        return "/v3/clusters/\(try #require(cluster))"
    }

    private static let json: HTTPFields = [.contentType: "application/vnd.kafka.json.v2+json"]

    @Test func createsAndDeletesTopics() async throws {
        let cluster = try await cluster()
        let body = """
            {"topic_name":"birds","partitions_count":2,
             "configs":[{"name":"cleanup.policy","value":"compact"}]}
            """
        let created = try await ask(.post, "\(cluster)/topics", body)
        #expect(created.status == 201 && created["partitions_count"]?.integer == 2, "\(created)")
        let again = try await ask(.post, "\(cluster)/topics", body)
        #expect(again.status == 400 && again["error_code"]?.integer == 40002, "\(again)")
        let topic = try await ask(.get, "\(cluster)/topics/birds")
        #expect(topic["topic_name"]?.string == "birds" && topic["replication_factor"]?.integer == 1)
        let config = try await ask(.get, "\(cluster)/topics/birds/configs/cleanup.policy")
        #expect(config["value"]?.string == "compact", "\(config)")
        let alter = #"{"data":[{"name":"cleanup.policy","operation":"DELETE"}]}"#
        let altered = try await ask(.post, "\(cluster)/topics/birds/configs:alter", alter)
        #expect(altered.status == 204, "\(altered)")
        let grown = try await ask(.patch, "\(cluster)/topics/birds", #"{"partitions_count":3}"#)
        #expect(grown["partitions_count"]?.integer == 3, "\(grown)")
        let partitions = try await ask(.get, "/topics/birds/partitions")
        #expect(partitions.json.array?.count == 3)
        #expect(partitions.contentType == "application/vnd.kafka.v2+json")
        #expect(try await ask(.delete, "\(cluster)/topics/birds").status == 204)
        let gone = try await ask(.get, "/topics/birds")
        #expect(gone.status == 404 && gone["error_code"]?.integer == 40401, "\(gone)")
        let other = try await ask(.get, "/v3/clusters/other/topics")
        #expect(other.status == 404 && other.text.contains("other cannot be found"))
    }

    @Test func producesAndConsumesRecords() async throws {
        let body = #"{"records":[{"key":"a","value":{"n":1}},{"value":[1.50]}]}"#
        let produced = try await ask(.post, "/topics/seeds", body, Self.json)
        #expect(produced.status == 200, "\(produced)")
        #expect(produced["offsets"]?.array?.count == 2)
        let created = try await ask(
            .post, "/consumers/g", #"{"name":"i","format":"json","auto.offset.reset":"earliest"}"#)
        #expect(
            created["base_uri"]?.string == "http://localhost:8082/consumers/g/instances/i",
            "\(created)")
        #expect(
            try await ask(.post, "/consumers/g", #"{"name":"i"}"#)["error_code"]?.integer == 40902)
        let path = "/consumers/g/instances/i"
        let early = try await ask(.get, "\(path)/records")
        #expect(early["error_code"]?.integer == 40903, "\(early)")
        let partition = #"{"partitions":[{"topic":"seeds","partition":0}]}"#
        #expect(try await ask(.post, "\(path)/assignments", partition).status == 204)
        let records = try await ask(.get, "\(path)/records?timeout=20000")
        #expect(
            records.text == """
                [{"topic":"seeds","key":"a","value":{"n":1},"partition":0,"offset":0},\
                {"topic":"seeds","key":null,"value":[1.50],"partition":0,"offset":1}]
                """)
        #expect(records.contentType == "application/vnd.kafka.json.v2+json")
        // The request carries the offset of the last processed record.
        let offset = #"{"offsets":[{"topic":"seeds","partition":0,"offset":0}]}"#
        #expect(try await ask(.post, "\(path)/offsets", offset).status == 200)
        let committed = try await ask(.get, "\(path)/offsets")
        #expect(committed["offsets"]?.array?.first?.object?["offset"]?.integer == 1, "\(committed)")
        let cluster = try await cluster()
        let lag = try await ask(.get, "\(cluster)/consumer-groups/g/lags/seeds/partitions/0")
        #expect(lag["lag"]?.integer == 1, "\(lag)")
        #expect(try await ask(.post, "\(path)/positions/beginning", partition).status == 204)
        let small = try await ask(.get, "\(path)/records?timeout=20000&max_bytes=1")
        #expect(small.json.array?.count == 1, "\(small)")
        let rest = try await ask(.get, "\(path)/records?timeout=20000")
        #expect(rest.json.array?.first?.object?["offset"]?.integer == 1, "\(rest)")
        let other = try await ask(
            .get, "\(path)/records", nil, [.accept: "application/vnd.kafka.binary.v2+json"])
        #expect(other["error_code"]?.integer == 40601)
        #expect(try await ask(.delete, path).status == 204)
        #expect(try await ask(.delete, path)["error_code"]?.integer == 40403)
    }

    private func produceSeeds() async throws {
        let records = (0..<5).map { #"{"value":\#($0)}"# }.joined(separator: ",")
        let body = #"{"records":[\#(records)]}"#
        try #require(try await ask(.post, "/topics/seeds", body, Self.json).status == 200)
    }

    /// Returns the path of an instance that has read five records, by assignment or subscription.
    private func readSeeds(_ how: String, _ setting: String) async throws -> String {
        try await produceSeeds()
        let instance = #"{"name":"i","format":"json","auto.offset.reset":"earliest",\#(setting)}"#
        _ = try await ask(.post, "/consumers/g", instance)
        let path = "/consumers/g/instances/i"
        let selection =
            how == "subscription"
            ? #"{"topics":["seeds"]}"# : #"{"partitions":[{"topic":"seeds","partition":0}]}"#
        _ = try await ask(.post, "\(path)/\(how)", selection)
        #expect(try await ask(.get, "\(path)/records?timeout=30000").json.array?.count == 5)
        return path
    }

    private func recreateSeeds() async throws {
        let topics = "\(try await cluster())/topics"
        #expect(try await ask(.delete, "\(topics)/seeds").status == 204)
        _ = try await ask(.post, topics, #"{"topic_name":"seeds"}"#)
    }

    private func committedSeeds() async throws -> [Int64] {
        let admin = try Admin(bootstrap: try #require(Martlet.current).bootstrap)
        let offsets = try await admin.listGroupOffsets("g")
        await admin.close()
        return offsets.values.map(\.offset.rawValue)
    }

    @Test func commitsNoOldOffsetToARecreatedTopic() async throws {
        let path = try await readSeeds("assignments", #""auto.commit.enable":true"#)
        try await recreateSeeds()
        #expect(try await ask(.get, "\(path)/records?timeout=1500").text == "[]")
        // It fails if the consumer has not noticed the new topic yet.
        _ = try await ask(.post, "\(path)/offsets")
        #expect(try await ask(.get, "\(path)/offsets")["offsets"]?.array?.isEmpty == true)
    }

    @Test(arguments: ["assignments", "subscription"], [false, true])
    func rejectsTheOffsetOfARecordOfADeletedTopic(how: String, readsAgain: Bool) async throws {
        let path = try await readSeeds(how, #""auto.commit.enable":false"#)
        try await recreateSeeds()
        if readsAgain { _ = try await ask(.get, "\(path)/records?timeout=1500") }
        let offsets = #"{"offsets":[{"topic":"seeds","partition":0,"offset":4}]}"#
        #expect(try await ask(.post, "\(path)/offsets", offsets).status >= 400)
        #expect(try await committedSeeds().isEmpty)
        // Once it has records of the new topic, the instance commits again.
        try await produceSeeds()
        try await eventually {
            try await ask(.get, "\(path)/records?timeout=1000").json.array?.isEmpty == false
        }
        #expect(try await ask(.post, "\(path)/offsets", offsets).status == 200)
        #expect(try await committedSeeds() == [5])
    }

    @Test func aBatchedCommitNamesTheTopicThatWasRead() async throws {
        try await produceSeeds()
        let bootstrap = try #require(Martlet.current).bootstrap
        let id = TopicPartition(topic: "seeds", partition: 0)
        let consumer = try Consumer(bootstrap: bootstrap) { $0.offsetReset = .earliest }
        try consumer.assign([id])
        _ = try #require(try await consumer.poll(timeout: .seconds(30)))
        let topicIDs = consumer.topicIDs(of: [id])
        await consumer.close()
        let admin = try Admin(bootstrap: bootstrap)
        let offsets = [id: CommittedOffset(Offset(5))]
        try #require(try await admin.alterGroupOffsets("g", offsets, topicIDs: topicIDs)[id]).get()
        #expect(try await committedSeeds() == [5])
        try await recreateSeeds()
        let late = try #require(
            try await admin.alterGroupOffsets("g", offsets, topicIDs: topicIDs)[id])
        #expect(throws: ClientError.self) { try late.get() }
        #expect(try await committedSeeds().isEmpty)
        await admin.close()
    }

    @Test func respondsToDocumentsInOrder() async throws {
        let cluster = try await cluster()
        let path = "\(cluster)/topics/stream/records"
        let documents = (0..<200).map { #"{"value":{"type":"JSON","data":\#($0)}}"# }
        let body = documents.joined(separator: "\n") + #"{"value":{"type":"BINARY","data":"?"}}{"#
        let reply = try await ask(.post, path, body, [.contentType: "application/json"])
        let lines = reply.text.split(separator: "\r\n").map {
            (try? JSONValue(parsing: String($0)))?.object
        }
        #expect(reply.status == 200 && lines.count == 202)
        #expect(lines.prefix(200).map { $0?["offset"]?.integer } == (0..<200).map { $0 })
        #expect(lines.suffix(2).map { $0?["error_code"]?.integer } == [400, 400])
        let batch =
            #"{"entries":[{"id":"x","value":{"type":"STRING","data":"é"}},{"id":"y","value":1}]}"#
        let result = try await ask(.post, "\(path):batch", batch)
        #expect(result.status == 207, "\(result)")
        #expect(result["successes"]?.array?.first?.object?["id"]?.string == "x")
        #expect(result["failures"]?.array?.first?.object?["id"]?.string == "y")
    }

    @Test func canonicallyEquivalentGroupsAndInstancesAreDistinct() async throws {
        for group in ["%C3%A9", "e%CC%81"] {
            for name in [#"\u00e9"#, #"e\u0301"#] {
                let created = try await ask(.post, "/consumers/\(group)", #"{"name":"\#(name)"}"#)
                #expect(created.status == 200, "\(created)")
            }
        }
        #expect(service.instances.count == 4)
    }

    @Test func instanceNamesAreLimited() async throws {
        let name = String(repeating: "n", count: RESTService.maxNameBytes)
        #expect(try await ask(.post, "/consumers/n", #"{"name":"\#(name)"}"#).status == 200)
        #expect(try await ask(.post, "/consumers/n", #"{"name":"\#(name)n"}"#).status == 422)
    }

    @Test func dataWithSchemaIsLimited() async throws {
        func produce(_ topic: String, _ schema: String, _ values: [String]) async throws -> Reply {
            let text = String(decoding: JSONValue.string(schema).bytes, as: UTF8.self)
            let records = values.map { #"{"value":\#($0)}"# }.joined(separator: ",")
            return try await ask(
                .post, "/topics/\(topic)", #"{"value_schema":\#(text),"records":[\#(records)]}"#,
                [.contentType: "application/vnd.kafka.avro.v2+json"])
        }
        let zeros = "[\(String(repeating: "0,", count: SchemaRecords.maxValues - 1))0]"
        let many = try await produce("zeros", #"{"type":"array","items":"int"}"#, [zeros])
        #expect(many.status == 413 && many.text.contains("1000001 JSON values"), "\(many)")
        let padding = String(repeating: "x", count: 8 << 10)
        let schema = """
            {"type":"record","name":"R",
             "fields":[{"name":"f","type":"string","default":"\(padding)"}]}
            """
        let count = SchemaRecords.maxEncodedBytes / padding.utf8.count + 1
        let large = try await produce("padded", schema, Array(repeating: "{}", count: count))
        #expect(large.status == 413 && large.text.contains("encoded records"), "\(large.status)")
        await service.stop()
    }

    @Test(.timeLimit(.minutes(2))) func unusedClientsAreClosed() async throws {
        let closed = AsyncStream<Int>.makeStream()
        let table = IdleTable<String, Int>(timeout: .milliseconds(20)) {
            closed.continuation.yield($0)
        }
        var iterator = closed.stream.makeAsyncIterator()
        // The entry is idle until it is entered, so it may already have timed out.
        while table.add("a", 1), table.enter("a") == nil {
            let early = await iterator.next()
            try #require(early == 1)
        }
        #expect(!table.add("a", 2))
        #expect(table.enter("a") == 1 && table.enter("b") == nil)
        table.leave("a")
        #expect(table.add("b", 3))
        // The entry that is in use does not expire.
        #expect(await iterator.next() == 3)
        #expect(table.count == 1)
        table.leave("a")
        #expect(await iterator.next() == 1)
        #expect(table.add("c", 4))
        await table.closeAll()
        #expect(await iterator.next() == 4)
        #expect(!table.add("d", 5))
    }
}
