import MartletConnect
import Testing

@testable import HTTPConnector

private func settings(_ more: [String: String] = [:]) throws -> WebhookSettings {
    try WebhookSettings(config: ["port": "0", "topic.default": "t"].merging(more) { $1 })
}

@Suite struct WebhookTests {
    @Test func resolvesJSONPaths() throws {
        let body = ConnectValue.map([
            "a": .map(["b c": .array(["x", .map(["d": .int64(4)])])]), "n": .null,
        ])
        #expect(try BodyPath("$.a['b c'][1].d").value(in: body) == .int64(4))
        #expect(try BodyPath("$").value(in: body) == body)
        for missing in ["$.b", "$.a.b", "$.a[0]", "$.a['b c'][2]", "$.n"] {
            #expect(try BodyPath(missing).value(in: body) == nil)
        }
        for wrong in ["a", "$..a", "$.*", "$[", "$[-1]", "$[?(@.a)]", "$a"] {
            #expect(throws: DataError.self) { try BodyPath(wrong) }
        }
    }

    @Test func authenticatesSenders() throws {
        func allows(_ config: [String: String], _ headers: [String: String]) throws -> Bool {
            WebhookAuthenticator(try settings(config)).allows { headers[$0] }
        }
        #expect(try allows([:], [:]))
        let token = ["auth.token": "abc"]
        #expect(try allows(token, ["authorization": "Bearer abc"]))
        #expect(try allows(token, ["x-api-key": "abc"]))
        for header in ["Bearer abd", "Bearer ab", "abc", ""] {
            #expect(try !allows(token, ["authorization": header]))
        }
        let user = ["auth.user": "u", "auth.password": "p"]
        #expect(try allows(user, ["authorization": "Basic dTpw"]) && !allows(user, [:]))
        #expect(WebhookSource.check(try settings(["auth.user": "u"])).count == 1)
    }

    private let record = ConnectRecord(topic: "t", value: .init(nil, "x"))

    @Test func respondsAfterKafkaAcknowledges() async throws {
        let requests = WaitingRequests(limit: 10)
        async let first = requests.deliver(record, size: 8)
        let records = try await requests.next()
        #expect(records.map(\.record) == [record])
        // The limit allows only one request of this size.
        #expect(await requests.deliver(record, size: 8) == .busy)
        requests.end(records[0])
        #expect(await first == .stored)
        async let second = requests.deliver(record, size: 100)
        _ = try await requests.next()
        requests.stop()
        #expect(await second == .stopped)
        #expect(await requests.deliver(record, size: 1) == .stopped)
        await #expect(throws: CancellationError.self) { try await requests.next() }
    }

    @Test func failsWaitingRequestsWhenTaskStops() async {
        let requests = WaitingRequests(limit: 10)
        let reader = Task { try await requests.next() }
        reader.cancel()
        await #expect(throws: CancellationError.self) { try await reader.value }
    }
}
