import KafkaText
import MartletTesting
import Testing

@testable import MartletConsole

/// Pages of other sites cannot act for the user, and text cannot become a script.
@Suite(.martlet, .serialized) struct GuardTests {
    private let change: JSONObject = ["name": "birds"]

    @Test func changesRequireOriginAndCSRFToken() async throws {
        try await ConsolePage.with { page in
            let wrong: [[String: String?]] = [
                ["Origin": nil], ["Origin": "http://evil.example"], ["Origin": "null"],
                ["Origin": "http://127.0.0.1:1"], ["X-Martlet-Token": nil],
                ["X-Martlet-Token": "00000000000000000000000000000000"],
                ["Sec-Fetch-Site": "cross-site"], ["Sec-Fetch-Site": "same-site"],
            ]
            for headers in wrong {
                let rejected = try await page.send(
                    "POST", "/console/api/topics", change, headers: headers)
                #expect(rejected.status == 403, "\(headers): \(rejected.text)")
            }
            #expect(try await page.get("topics").rows.isEmpty)
            try await page.post("topics", change)
            #expect(try await page.get("topics").rows.count == 1)
        }
    }

    @Test func rejectsCrossSiteReads() async throws {
        try await ConsolePage.with { page in
            let rejected = try await page.send(
                "GET", "/console/api/topics", headers: ["Sec-Fetch-Site": "cross-site"])
            #expect(rejected.status == 403)
        }
    }

    @Test(arguments: [
        "/console", "/console/files/main.js", "/console/api/topics", "/console/api/x",
    ])
    func everyResponseHasContentSecurityPolicy(_ path: String) async throws {
        try await ConsolePage.with { page in
            let headers = try await page.send("GET", path).headers
            let policy = try #require(headers["content-security-policy"])
            #expect(policy.contains("default-src 'none'") && !policy.contains("unsafe"))
            #expect(headers["x-content-type-options"] == "nosniff")
            #expect(headers["x-frame-options"] == "DENY")
        }
    }

    @Test func rejectsForeignHostName() throws {
        let requestGuard = RequestGuard(hosts: ["kafka.example.com"])
        for name in ["localhost:8082", "127.0.0.1:8082", "[::1]:8082", "Kafka.example.com"] {
            #expect(throws: Never.self, "\(name)") { try requestGuard.checkHost(name) }
        }
        for name in ["evil.example:8082", "localhost.evil.example", "1.2.3.4.evil.example"] {
            #expect(throws: ConsoleError.self, "\(name)") { try requestGuard.checkHost(name) }
        }
        #expect(throws: Never.self) { try RequestGuard().checkHost("any.example") }
    }

    @Test func theConsoleOwnsItsPathsAndNoOthers() {
        for path in ["/", "/console", "/console/", "/console/topics/a"] {
            #expect(ConsoleResponder.owns(path), "\(path)")
        }
        for path in ["/consoles", "/topics", "/subjects", ""] {
            #expect(!ConsoleResponder.owns(path), "\(path)")
        }
    }

    @Test func servesEveryReferencedFile() async throws {
        try await ConsolePage.with { page in
            var open = ["/console"]
            var seen: Set<String> = []
            while let path = open.popLast() {
                guard seen.insert(path).inserted else { continue }
                let response = try await page.send("GET", path)
                #expect(response.status == 200, "\(path)")
                for match in response.text.matches(of: /(?:src|href)="(\/console\/files\/[^"]+)"/) {
                    open.append(String(match.1))
                }
                for match in response.text.matches(of: /from '\.\/([^']+)'/) {
                    open.append("/console/files/\(match.1)")
                }
            }
            #expect(seen.count > 15)
        }
    }
}
