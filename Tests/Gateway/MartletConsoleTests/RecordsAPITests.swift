import BlockingAdmin
import ConsoleCore
import KafkaText
import MartletClient
import MartletTesting
import Synchronization
import TestSupport
import Testing

@testable import MartletConsole

@Suite(.martlet, .serialized) struct RecordsAPITests {
    private func texts(_ rows: [JSONObject], _ part: String = "value") -> [String] {
        rows.map { $0[part]?.object?["text"]?.string ?? "" }
    }

    private func rows(_ response: JSONObject) -> [JSONObject] {
        response["rows"]?.array?.compactMap(\.object) ?? []
    }

    private func fill(_ page: ConsolePage, partitions: Int32 = 1, count: Int) async throws {
        try await page.post("topics", ["name": "birds", "partitions": .integer(partitions)])
        let producer = try Producer(bootstrap: try #require(Martlet.current).bootstrap)
        for number in 0..<count {
            var record = ProducerRecord(
                topic: "birds", key: "k\(number)", value: #"{"id": \#(number), "kind": "Dodo"}"#)
            record.partition = Int32(number) % partitions
            record.timestamp = 1_000_000 + Int64(number)
            record.headers = [RecordHeader(key: "source", value: Array("web\(number % 2)".utf8))]
            try await producer.enqueue(record)
        }
        try await producer.close()
    }

    @Test func aCancelledSearchEndsBeforeItsDeadline() async throws {
        try await ConsolePage.with { page in
            try await fill(page, count: 1)
            let consumer = try Consumer(bootstrap: try #require(Martlet.current).bootstrap)
            let ranges = [TopicPartition(topic: "birds", partition: 0): Int64(0)..<2]
            let search = Task {
                try await RangeReader(consumer: consumer).read(ranges, until: .now + .seconds(60)) {
                    _ in
                    withUnsafeCurrentTask { $0?.cancel() }
                    return true
                }
            }
            await #expect(throws: ClientError.cancelled) { try await search.value }
            await consumer.close()
        }
    }

    @Test func extremeRangesDoNotOverflow() async throws {
        try await ConsolePage.with { page in
            try await fill(page, partitions: 2, count: 200)
            func search(from start: Int64) async throws -> ConsolePage.PageResponse {
                let rest = (0..<2).map {
                    JSONValue.object([
                        "partition": .integer($0), "from": .integer(start),
                        "to": .integer(Int64.max),
                    ])
                }
                return try await page.send(
                    "POST", "/console/api/topics/birds/search",
                    ["from": "oldest", "rest": .array(rest)])
            }
            #expect(try await search(from: .min).status == 400)
            #expect(try await search(from: 0).json["left"]?.integer == .max)
        }
    }

    @Test func matchesBeyondTheMemoryLimitAreReadAgain() async throws {
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds", "partitions": .integer(1)])
            let producer = try Producer(bootstrap: try #require(Martlet.current).bootstrap)
            // Each is estimated at over 8 KiB, so the newest 200 are not kept.
            for number in 0..<1200 {
                var record = ProducerRecord(topic: "birds", key: "k\(number)", value: "dodo")
                record.headers = Array(repeating: RecordHeader(key: "h", value: nil), count: 30)
                try await producer.enqueue(record)
            }
            try await producer.close()
            let response = try await page.post(
                "topics/birds/search", ["filter": "dodo", "limit": .integer(400)])
            #expect(texts(rows(response), "key") == (800..<1200).reversed().map { "k\($0)" })
        }
    }

    @Test func listsOmitHeadersBeyondTheLimit() async throws {
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds", "partitions": .integer(1)])
            let headers = [JSONValue](repeating: .object(["key": ""]), count: 129)
            try await page.post("topics/birds/records", ["headers": .array(headers)])
            let row = rows(try await page.post("topics/birds/search", [:])).first
            #expect(row?["headers"]?.array?.count == 128 && row?["omittedHeaders"]?.integer == 1)
            let whole = try await page.get("topics/birds/records/0/0").json
            #expect(whole["headers"]?.array?.count == 129 && whole["omittedHeaders"]?.integer == 0)
        }
    }

    @Test func returnsNewestFirstWithoutDuplicates() async throws {
        try await ConsolePage.with { page in
            try await fill(page, partitions: 3, count: 100)
            var found: [String] = []
            var rest = JSONValue.null
            repeat {
                let response = try await page.post(
                    "topics/birds/search", ["limit": .integer(7), "rest": rest])
                found += texts(rows(response), "key")
                rest = response["rest"] ?? .null
            } while rest.array?.isEmpty == false
            #expect(found == (0..<100).reversed().map { "k\($0)" })
        }
    }

    @Test(
        arguments: [
            (["from": "oldest"], 0, 50), (["from": "offset", "at": .integer(90)], 90, 10),
            (["from": "time", "at": .integer(1_000_095)], 95, 5),
        ] as [(JSONObject, Int, Int)])
    func searchStartsAtRequestedPosition(
        _ start: JSONObject, _ first: Int, _ count: Int
    ) async throws {
        try await ConsolePage.with { page in
            try await fill(page, count: 100)
            let response = try await page.post("topics/birds/search", start)
            #expect(texts(rows(response), "key") == (first..<first + count).map { "k\($0)" })
        }
    }

    @Test(arguments: [
        ("key=k7", 1), ("key:K7", 11), ("value:dodo", 50), (".id=42", 1), (".kind:do", 50),
        ("header.source:web1 key:k9", 6), ("header.other:web1", 0), ("k99", 1),
        ("\"kind\\\": \\\"Dodo\"", 50), ("source:web", 0),
    ])
    func filtersSelectMatchingRecords(_ filter: String, _ count: Int) async throws {
        try await ConsolePage.with { page in
            try await fill(page, count: 100)
            let response = try await page.post(
                "topics/birds/search", ["filter": .string(filter), "limit": .integer(50)])
            #expect(rows(response).count == count, "\(texts(rows(response), "key"))")
        }
    }

    @Test func producedRecordsRoundTrip() async throws {
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds"])
            let script = "<script>alert(1)</script>"
            try await page.post(
                "topics/birds/records",
                [
                    "key": .object(["text": "dodo"]), "value": .object(["text": .string(script)]),
                    "headers": .array([.object(["key": "a", "value": .null])]),
                ])
            try await page.post(
                "topics/birds/records",
                ["value": .object(["base64": "AP8="]), "partition": .integer(0)])
            try await page.post("topics/birds/records", ["key": .object(["text": "dodo"])])

            let first = try await page.get("topics/birds/records/0/0").json
            #expect(first["value"]?.object?["text"]?.string == script)
            #expect(first["headers"]?.array?.first?.object?["key"]?.string == "a")
            let second = try await page.get("topics/birds/records/0/1").json
            #expect(second["value"]?.object?["base64"]?.string == "AP8=")
            #expect(try await page.get("topics/birds/records/0/2").json["value"] == .null)
            #expect(try await page.get("topics/birds/records/0/3").status == 404)
        }
    }

    @Test func offsetBeyondEndReportsLastOffset() async throws {
        try await ConsolePage.with { page in
            try await fill(page, count: 10)
            let rejected = try await page.send(
                "POST", "/console/api/topics/birds/search",
                ["from": "offset", "at": .integer(10), "partition": .integer(0)])
            #expect(rejected.status == 400)
            #expect(rejected.json["remedy"]?.string == "The last record is at offset 9.")
        }
    }

    @Test func recordsAreFollowedAsTheyAreWritten() async throws {
        let martlet = try #require(Martlet.current)
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds"])
            let clients = try ClusterClients(
                NetworkSettings(bootstrap: try BrokerAddress.list(martlet.bootstrap)),
                log: .init(label: "test"))
            let follower = RecordFollower(
                clients: clients, starts: [TopicPartition(topic: "birds", partition: 0): 0],
                filter: try RecordFilter("key=wanted"),
                formats: RecordFormats("birds", key: .raw, value: .raw, nil, hidesSecrets: false))
            let found = Mutex<[JSONObject]>([])
            let run = Task {
                try await follower.run { event in
                    if let event { found.withLock { $0 += rows(event.object ?? [:]) } }
                }
            }
            for key in ["other", "wanted"] {
                try await page.post(
                    "topics/birds/records", ["key": .object(["text": .string(key)])])
            }
            try await eventually("a followed record") { found.withLock { !$0.isEmpty } }
            run.cancel()
            _ = await run.result
            #expect(texts(found.withLock { $0 }, "key") == ["wanted"])
            #expect(RecordFollower.count.load(ordering: .relaxed) == 0)
            await clients.close()
        }
    }
}
