import RESTCore
import Testing

@testable import MartletGateway

@Suite struct SubscriptionPatternTests {
    @Test(arguments: [
        ("b.*", "birds", true), ("b", "birds", false), ("a|birds", "birds", true),
        ("b|s", "birds", false), ("^(?!_).*", "_schemas", false), ("^(?!_).*", "birds", true),
        (#".*(?<!\.dlq)"#, "birds.dlq", false), ("(?i)BIRDS-\\d{1,3}$", "birds-12", true),
    ])
    func wholeNamesAreMatched(_ text: String, _ topic: String, _ isMatch: Bool) throws {
        #expect(try SubscriptionPattern(text).matches(topic) == isMatch)
    }

    @Test func nestedRepetitionTakesLinearTime() throws {
        let pattern = try SubscriptionPattern("(a*)*b")
        #expect(!pattern.matches(String(repeating: "a", count: 249)) && pattern.failure == nil)
    }

    @Test func backtrackingBeyondTheLimitIsReported() throws {
        let pattern = try SubscriptionPattern("(?!_)(a|aa)+b")
        #expect(pattern.matches("aab"))
        #expect(!pattern.matches(String(repeating: "a", count: 249)))
        #expect(pattern.failure?.status == 422 && !pattern.matches("aab"))
    }

    @Test func invalidAndOversizedPatternsAreRejected() {
        let longest = String(repeating: "a", count: SubscriptionPattern.maxBytes)
        #expect(throws: Never.self) { try SubscriptionPattern(longest) }
        for text in [longest + "a", "a)(b", "[", String(repeating: "(", count: 30_000)] {
            let error = #expect(throws: RESTError.self) { try SubscriptionPattern(text) }
            #expect(error?.status == 422)
        }
    }
}
