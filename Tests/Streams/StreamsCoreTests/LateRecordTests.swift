import StreamsCore
import Testing

/// Late records, window bounds, and joins that depend on time.
@Suite struct LateRecordTests {
    @Test(arguments: [
        Windows.tumbling(.milliseconds(10)), .hopping(.milliseconds(10), every: .milliseconds(5)),
        .sliding(.milliseconds(10)), .sessions(gap: .milliseconds(10)),
    ])
    func sideOutputReceivesRecordsThatNoWindowAccepts(windows: Windows) throws {
        let test = TopologyTest(
            try Topology("app") {
                _ = $0.stream(input).windows(windows).late { $0.to(texts) }.count("n")
            })
        for time: Int64 in [107, 101, 80] { try test.send("v", key: "a", at: time, to: input) }
        #expect(try test.seen(texts) == ["a=v@80"])
    }

    @Test func closedSessionIsNotMergedByALaterRecord() throws {
        let test = TopologyTest(
            try Topology("app") {
                $0.stream(input).windows(.sessions(gap: .milliseconds(10))).count("n").to(sessions)
            })
        for (key, time) in [("a", 100), ("z", 108), ("z", 111), ("a", 105)] {
            try test.send("v", key: key, at: Int64(time), to: input)
        }
        #expect(
            try test.seen(sessions).filter { $0.hasPrefix("a") } == [
                "a[100,100]=1@100", "a[105,105]=1@105",
            ])
    }

    @Test func sessionWithoutGapHoldsEqualTimestamps() throws {
        let test = TopologyTest(
            try Topology("app") {
                $0.stream(input).windows(.sessions(gap: .zero)).count("n").to(sessions)
            })
        for time: Int64 in [5, 5, 6] { try test.send("v", key: "a", at: time, to: input) }
        #expect(try test.seen(sessions) == ["a[5,5]=1@5", "a[5,5]=2@5", "a[6,6]=1@6"])
    }

    @Test func shiftedJoinWindowMatchesOnlyLaterRecords() throws {
        func topology(before: Int) throws -> Topology {
            try Topology("app") { flow in
                let window = JoinWindow.between(
                    before: .milliseconds(before), after: .milliseconds(20))
                flow.stream(input).join("j", flow.stream(other), window) { $0 + $1 }.to(texts)
            }
        }
        let test = TopologyTest(try topology(before: -5))
        try test.send("l", key: "a", at: 100, to: input)
        for time: Int64 in [104, 105, 120, 121] {
            try test.send("l", key: "z", at: time, to: input)
            try test.send("r", key: "a", at: time, to: other)
        }
        #expect(try test.seen(texts) == ["a=lr@105", "a=lr@120"])
        _ = try topology(before: -20)
        #expect(throws: TopologyError.self) { try topology(before: -21) }
    }

    @Test func unmatchedRecordSurvivesARestartAfterATombstoneClosedItsWindow() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).leftJoin("j", flow.stream(other), .within(.milliseconds(10))) {
                    $1 ?? $0
                }
                .to(texts)
            })
        try test.send("alone", key: "a", at: 0, to: input)
        try test.send(nil, key: "z", at: 50, to: other)
        try test.restart()
        try test.send("r", key: "z", at: 50, to: other)
        #expect(try test.seen(texts) == ["a=alone@0"])
    }

    @Test func joinSeesOnlyTheValuesThatSettledHasEmitted() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let rates = flow.table(other, store: "rates").settled(
                    "held", after: .milliseconds(10))
                flow.stream(input).join(rates) { $1 }.to(texts)
            })
        for (key, value, time) in [("k", "one", 0), ("z", "held", 10), ("k", "two", 11)] {
            try test.send(value, key: key, at: Int64(time), to: other)
        }
        for key in ["k", "z"] { try test.send("x", key: key, at: 12, to: input) }
        #expect(try test.seen(texts) == ["k=one@12"])
    }

    @Test(arguments: [nil, Duration.milliseconds(9)])
    func gracePeriodNeedsEnoughHistory(history: Duration?) {
        #expect(throws: TopologyError.self) {
            try Topology("app") { flow in
                let table = flow.table(other, store: "t", history: history)
                _ = flow.stream(input).join("j", table, grace: .milliseconds(10)) { $0 + $1 }
            }
        }
    }

    @Test func windowedStatisticsMergeSessions() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let windows = flow.stream(input).mapValues(as: .double) { Double($0) ?? 0 }
                    .windows(.sessions(gap: .milliseconds(10), grace: .seconds(1)))
                _ = [
                    windows.sum("sum") { $0 }, windows.min("min") { $0 }, windows.max("max") { $0 },
                    windows.mean("mean") { $0 },
                ]
            })
        for (value, time) in [("1", 0), ("8", 20), ("3", 10)] {
            try test.send(value, key: "a", at: Int64(time), to: input)
        }
        let results = try ["sum", "min", "max"].map {
            try test.windows(of: "a", in: Store($0, key: .utf8, value: .double)).map(\.value)
        }
        #expect(results == [[12], [1], [8]])
        let means = try test.windows(of: "a", in: Store("mean", key: .utf8, value: .mean))
        #expect(means.map(\.value.value) == [4])
    }
}
