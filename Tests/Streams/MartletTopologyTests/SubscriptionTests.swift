import MartletTopology
import Testing

/// Streams of several topics, in the test driver.
@Suite struct SubscriptionTests {
    private func topic(_ name: String) -> Topic<String, String> {
        Topic(name, key: .utf8, value: .utf8)
    }

    @Test func readsEachTopicOfAListOnce() throws {
        let topology = try Topology("app") {
            $0.stream(["a", "b", "a"].map(topic)).to(topic("out"))
        }
        let test = TopologyTest(topology)
        for name in ["b", "a"] { try test.send(name, to: topic(name)) }
        #expect(try test.read(topic("out")).map(\.value) == ["b", "a"])
    }

    @Test func patternSkipsOwnAndInternalTopics() throws {
        let declared = try Topology("app") { flow in
            flow.stream(matching: ".*", key: .utf8, value: .utf8).repartition("r")
                .reduce("s") { $0 + $1 }.to(topic("out"))
        }
        let topology = try declared.subscribed(to: [
            "b", "a", "out", "app-r-repartition", "app-s-changelog", "__consumer_offsets",
        ])
        #expect(topology.parts.map(\.sources) == [["a", "b"], []])
        let test = TopologyTest(topology)
        for name in ["b", "a"] { try test.send(name, key: "k", to: topic(name)) }
        #expect(try test.read(topic("out")).map(\.value) == ["b", "ba"])
    }

    @Test func rejectsUnusablePatterns() throws {
        func topology(_ pattern: String) throws -> Topology {
            try Topology("app") { flow in
                flow.stream(matching: pattern, key: .utf8, value: .utf8)
                    .merge(flow.stream(topic("orders"))).to(topic("out"))
            }
        }
        #expect(throws: TopologyError.self) { try topology("(") }
        for (pattern, problem) in [("order", "no topic matches"), ("ord.*", "also reads it")] {
            let error = #expect(throws: TopologyError.self) {
                try topology(pattern).subscribed(to: ["orders"])
            }
            #expect(error?.description.contains(problem) == true)
        }
    }
}
