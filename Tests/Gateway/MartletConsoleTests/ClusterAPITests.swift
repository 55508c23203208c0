import KafkaText
import MartletTesting
import Testing

@testable import MartletConsole

@Suite(.martlet, .serialized) struct ClusterAPITests {
    @Test func listsBrokersWithLogDirectories() async throws {
        try await ConsolePage.with { page in
            try await page.post("topics", ["name": "birds", "partitions": .integer(3)])
            let broker = try #require(try await page.get("brokers").rows.first)
            #expect(broker["leaders"]?.integer == 3)
            let disk = try #require(broker["disks"]?.array?.first?.object)
            #expect(try #require(disk["total"]?.integer) > 0)
            #expect(try await page.get("quorum").rows.first?["role"]?.string == "leader")
            #expect(try await page.get("reassignments").json["total"]?.integer == 0)
            let summary = try await page.get("cluster").json
            #expect(summary["partitions"]?.integer == 3)
            #expect(summary["underReplicated"]?.integer == 0)
        }
    }

    @Test func createsAndDeletesScramCredentials() async throws {
        try await ConsolePage.with { page in
            let alice: JSONObject = [
                "name": "alice", "password": "secret", "mechanism": "SCRAM-SHA-256",
            ]
            try await page.post("users", alice)
            #expect(try await page.get("users").rows.first?["name"]?.string == "alice")
            try await page.post("users/delete", alice)
            #expect(try await page.get("users").rows.isEmpty)
            var other = alice
            other["mechanism"] = "MD5"
            let rejected = try await page.send("POST", "/console/api/users", other)
            #expect(rejected.status == 400)
        }
    }

    @Test func reportsMissingAuthorizer() async throws {
        try await ConsolePage.with { page in
            let response = try await page.get("acls").json
            #expect(response["lacks"]?.string?.contains("SECURITY_DISABLED") == true)
            #expect(response["remedy"]?.string?.contains("authorizer.class.name") == true)
        }
    }
}
