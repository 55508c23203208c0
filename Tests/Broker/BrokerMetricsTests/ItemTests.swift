import KafkaWire
import Testing

@testable import BrokerMetrics

/// Tests the reports about the state that clients create.
@Suite struct ItemTests {
    private func client(_ id: String, _ user: String = "User:a") -> ClientName {
        ClientName(principal: user, clientID: id)
    }

    @Test func numberedClientIDsCountAsOneClient() {
        var creators = TopCreators()
        for number in 0..<100 { creators.add(1, by: client("app-7f\(number)c-x"), now: 0) }
        creators.add(7, by: client("s3-sink"), now: 0)
        creators.add(3, by: client("s3-sink", "User:b"), now: 0)
        func top(days: Int64) -> [String] {
            creators.top(2, now: days * TopCreators.halfLifeMs).map { "\($0.clientID) \($1)" }
        }
        #expect(top(days: 0) == ["app-*-x 100", "s3-sink 7"])
        #expect(top(days: 3) == ["app-*-x 12"])
    }

    @Test func theMostActiveClientSurvivesManyOthers() throws {
        var random = SplitMix64(seed: 1)
        var creators = TopCreators()
        var exact = 0
        for _ in 0..<6600 {
            let other = Int.random(in: 0..<10, using: &random) > 0
            if !other { exact += 1 }
            creators.add(1, by: client("x", other ? "User:\(random.next())" : "User:a"), now: 0)
        }
        let all = creators.top(.max, now: 0)
        let first = try #require(all.first)
        #expect(all.count <= TopCreators.capacity && first.client.principal == "User:a")
        #expect((exact - 200...exact).contains(first.count))
    }

    @Test func longClientIDsAreCut() {
        for length in [ClientName.maxBytes, ClientName.maxBytes + 1] {
            #expect(client(String(repeating: "a", count: length)).clientID.count == 128)
        }
    }

    @Test func theWarningPrecedesTheLimitAndTheEndOfMemory() {
        let kind = ItemKind.producerIDs
        #expect(kind.warningLevel(limit: nil, memoryBytes: 64 << 30) == 671_088)
        #expect(kind.warningLevel(limit: nil, memoryBytes: 200_000_000) == 100_000)
        #expect(kind.warningLevel(limit: 2_000_000, memoryBytes: 64 << 30) == 1_800_000)
        #expect(kind.warningLevel(limit: 2_000_000, memoryBytes: 200_000_000) == 500_000)
    }

    @Test func eachLimitHasItsOwnRateLimit() {
        var filter = EventFilter()
        let admitted = ["a.max", "a.max", "b.max"].map { key in
            let event = NodeEvent.limit(.reached(key: key, value: 1, effect: "")).words
            return filter.admit(event, EventLevels(), now: 0) != nil
        }
        #expect(admitted == [true, false, true])
    }
}
