import KafkaText
import MartletClient
import MartletTesting
import Testing

@testable import MartletConsole

@Suite(.martlet, .serialized) struct GroupsAPITests {
    /// A topic of two partitions, with ten records in the first, of which a group has read four.
    private func read(_ page: ConsolePage) async throws {
        try await page.post("topics", ["name": "birds", "partitions": .integer(2)])
        for _ in 0..<10 {
            try await page.post(
                "topics/birds/records", ["value": .object(["text": "v"]), "partition": .integer(0)])
        }
        let admin = try Admin(bootstrap: try #require(Martlet.current).bootstrap)
        let first = TopicPartition(topic: "birds", partition: 0)
        for result in try await admin.alterGroupOffsets(
            "watchers/1", [first: CommittedOffset(Offset(4))]
        ).values { try result.get() }
        await admin.close()
    }

    @Test func reportsLagInRecordsAndTime() async throws {
        try await ConsolePage.with { page in
            try await read(page)
            let group = try #require(try await page.get("groups?search=watch").rows.first)
            #expect(group["id"]?.string == "watchers/1")
            #expect(group["lag"]?.int64 == 6)
            var offsets = try await page.get("groups/watchers%2F1/offsets?sort=lag&order=desc")
            // Ages are looked up in the background and appear within a few seconds.
            while offsets.rows.first?["age"]?.int64 == nil {
                offsets = try await page.get("groups/watchers%2F1/offsets?sort=lag&order=desc")
            }
            #expect(offsets.json["lag"]?.int64 == 6)
            let row = try #require(offsets.rows.first)
            #expect(row["committed"]?.int64 == 4)
            #expect(try #require(row["age"]?.int64) >= 0)
        }
    }

    @Test(
        arguments: [
            (["to": "earliest"], [0]), (["to": "latest"], [10]),
            (["to": "shift", "at": .integer(-3)], [1]),
            (["to": "offset", "at": .integer(99), "topic": "birds"], [10, 0]),
            (["to": "time", "at": .integer(0), "topic": "birds", "partition": .integer(0)], [0]),
        ] as [(JSONObject, [Int64])])
    func resetsOffsetsAsPlanned(_ plan: JSONObject, _ offsets: [Int64]) async throws {
        try await ConsolePage.with { page in
            try await read(page)
            let rows = try await page.post("groups/watchers%2F1/plan", plan)["rows"]
            let planned = rows?.array?.compactMap { $0.object?["offset"]?.int64 }
            #expect(planned == offsets)
            #expect(try await committed(page) == [4])
            try await page.post("groups/watchers%2F1/offsets", ["offsets": rows ?? .null])
            #expect(try await committed(page) == offsets)
        }
    }

    private func committed(_ page: ConsolePage) async throws -> [Int64] {
        try await page.get("groups/watchers%2F1/offsets").rows.compactMap {
            $0["committed"]?.int64
        }
    }

    @Test func rejectsResetOfActiveGroup() async throws {
        try await ConsolePage.with { page in
            try await read(page)
            let consumer = try Consumer(bootstrap: try #require(Martlet.current).bootstrap) {
                $0.group = GroupSettings(id: "watchers/1")
            }
            try consumer.subscribe(to: ["birds"])
            _ = try await consumer.poll(timeout: .seconds(120))
            let members = try await page.get("groups/watchers%2F1/members").rows
            #expect(members.first?["partitions"]?.int64 == 2)
            let path = "/console/api/groups/watchers%2F1"
            let rejected = try await page.send(
                "POST", path + "/offsets",
                [
                    "offsets": .array([
                        .object(["topic": "birds", "partition": .integer(0), "offset": .integer(0)])
                    ])
                ])
            #expect(rejected.status == 409, "\(rejected.text)")
            #expect(rejected.json["remedy"]?.string?.contains("Stop the members") == true)
            #expect(try await page.send("DELETE", path).status == 409)
            await consumer.close()
            #expect(try await page.send("DELETE", path).status == 200)
            #expect(try await page.get("groups/watchers%2F1").status == 404)
        }
    }
}
