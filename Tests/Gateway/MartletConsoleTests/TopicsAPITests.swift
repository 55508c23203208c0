import KafkaText
import MartletTesting
import Testing

@testable import MartletConsole

@Suite(.martlet, .serialized) struct TopicsAPITests {
    private func names(_ response: ConsolePage.PageResponse) -> [String] {
        response.rows.compactMap { $0["name"]?.string }
    }

    @Test func createsListsAltersAndDeletesTopics() async throws {
        try await ConsolePage.with { page in
            for name in ["birds", "orders", "orders.dead"] {
                try await page.post(
                    "topics", ["name": .string(name), "partitions": .integer(name.count)])
            }
            #expect(names(try await page.get("topics")) == ["birds", "orders", "orders.dead"])
            #expect(names(try await page.get("topics?search=ORD")) == ["orders", "orders.dead"])
            let largest = try await page.get("topics?sort=partitions&order=desc&count=1")
            #expect(names(largest) == ["orders.dead"])
            #expect(largest.json["total"]?.integer == 3)
            #expect(names(try await page.get("topics?from=1&count=1")) == ["orders"])

            try await page.post("topics/birds/partitions", ["count": .integer(7)])
            let last = try await page.get(
                "topics/birds/partitions?sort=partition&order=desc&count=1")
            #expect(last.rows.first?["partition"]?.integer == 6)
            #expect(last.rows.first?["leader"]?.integer == 1)

            let deleted = try await page.send("DELETE", "/console/api/topics/birds")
            #expect(deleted.status == 200)
            #expect(names(try await page.get("topics")) == ["orders", "orders.dead"])
        }
    }

    @Test func configsIncludeDocumentation() async throws {
        try await ConsolePage.with { page in
            try await page.post(
                "topics", ["name": "birds", "configs": .object(["retention.ms": "60000"])])
            func row(_ key: String) async throws -> JSONObject? {
                try await page.get("configs/topics/birds").rows.first { $0["name"]?.string == key }
            }
            let retention = try #require(try await row("retention.ms"))
            #expect(retention["value"]?.string == "60000")
            #expect(retention["isOwn"]?.boolean == true)
            #expect(retention["inherited"]?.string == "604800000")
            #expect(retention["documentation"]?.string?.contains("milliseconds") == true)

            try await page.post(
                "configs/topics/birds",
                [
                    "set": .object(["cleanup.policy": "compact"]),
                    "reset": .array(["retention.ms"]),
                ])
            #expect(try await row("cleanup.policy")?["value"]?.string == "compact")
            #expect(try await row("retention.ms")?["isOwn"]?.boolean == false)
        }
    }

    @Test(arguments: [
        ("topics", 409, "already exists"), ("topics/none/partitions", 404, "UNKNOWN_TOPIC"),
        ("configs/topics/birds", 400, "retention.ms"),
        ("configs/birds/birds", 404, "expected topics"),
    ])
    func errorsNameTheCause(_ path: String, _ status: Int, _ part: String) async throws {
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds"])
            let rejected = try await page.send(
                "POST", "/console/api/\(path)",
                [
                    "name": "birds", "count": .integer(3),
                    "set": .object(["retention.ms": "for ever"]),
                ])
            #expect(rejected.status == status, "\(rejected.text)")
            #expect(rejected.json["error"]?.string?.contains(part) == true, "\(rejected.text)")
        }
    }

    @Test func rejectsInvalidQueriesAndBodies() async throws {
        try await ConsolePage.with { page in
            for query in ["count=0", "count=501", "from=-1", "from=x", "sort=colour"] {
                #expect(try await page.get("topics?\(query)").status == 400, "\(query)")
            }
            #expect(try await page.get("nothing").status == 404)
            #expect(try await page.get("topics/none").status == 404)
            let wrong: [JSONObject] = [
                [:], ["name": .integer(3)], ["name": "a", "partitions": "x"],
            ]
            for body in wrong {
                let rejected = try await page.send("POST", "/console/api/topics", body)
                #expect(rejected.status == 400, "\(rejected.text)")
            }
        }
    }
}
