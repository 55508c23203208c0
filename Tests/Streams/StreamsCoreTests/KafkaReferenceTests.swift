import StreamsCore
import Testing

/// Expects the results that Kafka Streams 4.3 produces for small inputs with its own test driver.
@Suite struct KafkaReferenceTests {
    private func counting(
        _ windows: Windows, emit: Emission = .everyUpdate,
        to topic: Topic<Windowed<String>, Int64>
    ) throws -> TopologyTest {
        TopologyTest(
            try Topology("app") {
                $0.stream(input).windows(windows).count("counts", emit: emit).to(topic)
            })
    }

    @Test func hoppingWindowsCloseIndependently() throws {
        let topic = windowed(100)
        let test = try counting(
            .hopping(.milliseconds(100), every: .milliseconds(50), grace: .milliseconds(20)),
            to: topic)
        try test.send("", key: "time", at: 125, to: input)
        _ = try test.seen(topic)
        try test.send("", key: "a", at: 60, to: input)
        #expect(try test.seen(topic) == ["a[50,150]=1@60"])
        try test.send("", key: "time", at: 170, to: input)
        _ = try test.seen(topic)
        try test.send("", key: "a", at: 60, to: input)
        #expect(try test.seen(topic) == [])
        #expect(test.skipped[.late] == 3)
    }

    @Test func recordBetweenSessionsMergesThem() throws {
        let test = try counting(
            .sessions(gap: .milliseconds(10), grace: .seconds(1)), to: sessions)
        try test.send("", key: "a", at: 0, to: input)
        try test.send("", key: "a", at: 20, to: input)
        _ = try test.seen(sessions)
        try test.send("", key: "a", at: 10, to: input)
        #expect(try test.seen(sessions) == ["a[0,0]=-@0", "a[20,20]=-@20", "a[0,20]=3@20"])
    }

    @Test func slidingWindowsAlignWithRecords() throws {
        let topic = windowed(10)
        let test = try counting(.sliding(.milliseconds(10), grace: .seconds(1)), to: topic)
        try test.send("", key: "a", at: 20, to: input)
        #expect(try test.seen(topic) == ["a[10,20]=1@20"])
        try test.send("", key: "a", at: 25, to: input)
        #expect(try test.seen(topic) == ["a[21,31]=1@25", "a[15,25]=2@25"])
    }

    @Test func emitsFinalResultsAfterGracePeriod() throws {
        let topic = windowed(100)
        let test = try counting(
            .tumbling(.milliseconds(100), grace: .milliseconds(10)), emit: .onClose, to: topic)
        try test.send("", key: "a", at: 5, to: input)
        try test.send("", key: "a", at: 109, to: input)
        #expect(try test.seen(topic) == [])
        try test.send("", key: "a", at: 110, to: input)
        #expect(try test.seen(topic) == ["a[0,100]=1@5"])
    }

    @Test func emitsUnmatchedRecordsWhenWindowCloses() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).leftJoin(
                    "pairs", flow.stream(other),
                    .within(.milliseconds(10), grace: .milliseconds(5))
                ) { "\($0)+\($1 ?? "null")" }.to(texts)
            })
        try test.send("b", key: "k", at: 5, to: input)
        try test.send("x", key: "time", at: 20, to: other)
        #expect(try test.seen(texts) == [])
        try test.send("x", key: "time", at: 21, to: other)
        #expect(try test.seen(texts) == ["k=b+null@5"])
    }

    @Test func joinsTablesOnCommonKeys() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.table(input, store: "left").join(flow.table(other, store: "right")) {
                    "\($0)+\($1)"
                }.to(texts)
            })
        try test.send("l", key: "k", at: 5, to: input)
        #expect(try test.seen(texts) == [])
        try test.send("r", key: "k", at: 3, to: other)
        #expect(try test.seen(texts) == ["k=l+r@5"])
        try test.send(nil, key: "k", at: 6, to: input)
        #expect(try test.seen(texts) == ["k=-@6"])
        // Only Java's cache suppresses a repeated deletion.
        try test.send(nil, key: "k", at: 7, to: input)
        #expect(try test.seen(texts) == ["k=-@7"])
    }

    @Test func tableFilterDeletesOnlyRowsThatHadPassed() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.table(input, store: "table").filter { $1 != "bad" }.to(texts)
            })
        for (time, value) in ["bad", "good", "bad"].enumerated() {
            try test.send(value, key: "k", at: Int64(time), to: input)
        }
        #expect(try test.seen(texts) == ["k=good@1", "k=-@2"])
    }

    /// The first letter is the group.
    @Test func regroupSubtractsBeforeAdding() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.table(input, store: "rows")
                    .regroup("by-letter", as: .utf8) { String($1.prefix(1)) }
                    .aggregate(
                        "texts", as: .utf8, initial: "", add: { $0 += "+\($1)" },
                        subtract: { $0 += "-\($1)" }
                    ).to(texts)
            })
        try test.send("A1", key: "k", at: 1, to: input)
        #expect(try test.seen(texts) == ["A=+A1@1"])
        try test.send("A2", key: "k", at: 2, to: input)
        #expect(try test.seen(texts) == ["A=+A1-A1+A2@2"])
        try test.send("B1", key: "k", at: 3, to: input)
        #expect(try test.seen(texts) == ["A=+A1-A1+A2-A2@3", "B=+B1@3"])
    }

    @Test func joinsByForeignKey() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let orders = flow.table(input, store: "orders")
                let customers = flow.table(other, store: "customers")
                let name: @Sendable (String, String) -> String? = { _, order in
                    order.split(separator: " ").first.map(String.init)
                }
                orders.join("inner", customers, by: name, as: .utf8) { "\($0)+\($1)" }.to(texts)
                orders.leftJoin("left", customers, by: name, as: .utf8) { "\($0)+\($1 ?? "-")" }
                    .to(Topic("left", key: .utf8, value: .utf8))
            }, partitions: 3)
        let left = Topic("left", key: .utf8, value: .utf8)
        try test.send("ann 5", key: "1", at: 1, to: input)
        #expect(try test.seen(texts) == [])
        #expect(try test.seen(left) == ["1=ann 5+-@1"])
        try test.send("Ann", key: "ann", at: 2, to: other)
        #expect(try test.seen(texts) == ["1=ann 5+Ann@2"])
        #expect(try test.seen(left) == ["1=ann 5+Ann@2"])
        try test.send("bob 5", key: "1", at: 3, to: input)
        #expect(try test.seen(texts) == ["1=-@3"], "there is no user bob")
        #expect(try test.seen(left) == ["1=bob 5+-@3"])
        try test.send("ann 6", key: "1", at: 4, to: input)
        try test.restart()
        try test.send(nil, key: "ann", at: 5, to: other)
        #expect(try test.seen(texts) == ["1=ann 6+Ann@4", "1=-@5"])
        try test.send(nil, key: "1", at: 6, to: input)
        #expect(try test.seen(texts) == ["1=-@6"], "a second deletion")
        #expect(try test.seen(left) == ["1=ann 6+Ann@4", "1=ann 6+-@5", "1=-@6"])
    }
}
