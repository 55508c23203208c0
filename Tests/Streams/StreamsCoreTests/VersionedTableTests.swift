import StreamsCore
import Testing

/// Tests versioned tables (KIP-889) and joins with them (KIP-914).
@Suite struct VersionedTableTests {
    private func joining(history: Duration) throws -> Topology {
        try Topology("app") { flow in
            let prices = flow.table(other, store: "prices", history: history)
            flow.stream(input).leftJoin(prices) { "\($0) \($1 ?? "-")" }.to(texts)
        }
    }

    @Test func joinsTableAsOfRecordTimestamp() throws {
        let test = TopologyTest(try joining(history: .milliseconds(100)))
        for (value, time) in [("a", 10), ("c", 30), ("b", 20)] {
            try test.send(value, key: "k", at: Int64(time), to: other)
        }
        for time in [9, 10, 29, 30, 99] { try test.send("t", key: "k", at: Int64(time), to: input) }
        #expect(
            try test.seen(texts) == ["k=t -@9", "k=t a@10", "k=t b@29", "k=t c@30", "k=t c@99"])
        try test.send(nil, key: "k", at: 25, to: other)
        for time in [24, 25, 30] { try test.send("t", key: "k", at: Int64(time), to: input) }
        #expect(try test.seen(texts) == ["k=t b@24", "k=t -@25", "k=t c@30"])
        try test.restart()
        for time in [24, 25, 30] { try test.send("t", key: "k", at: Int64(time), to: input) }
        #expect(try test.seen(texts) == ["k=t b@24", "k=t -@25", "k=t c@30"])
    }

    @Test func dropsVersionsOlderThanHistory() throws {
        let test = TopologyTest(try joining(history: .milliseconds(100)))
        for (key, time) in [("k", 10), ("k", 50), ("old", 60), ("new", 160)] {
            try test.send("\(time)", key: key, at: Int64(time), to: other)
        }
        try test.send("late", key: "k", at: 59, to: other)
        #expect(test.skipped == [.late: 1])
        for (key, time) in [("k", 49), ("k", 50), ("old", 61)] {
            try test.send("t", key: key, at: Int64(time), to: input)
        }
        // A key's latest value is always retained.
        #expect(try test.seen(texts) == ["k=t -@49", "k=t 50@50", "old=t 60@61"])
    }

    /// A late update changes the history but not the table's current value.
    @Test func lateUpdatesSkipJoinsAndAggregates() throws {
        let test = TopologyTest(
            try Topology("app") { flow in
                let left = flow.table(input, store: "left", history: .seconds(1))
                left.join(flow.table(other, store: "right", history: .seconds(1))) {
                    "\($0)+\($1)"
                }.to(texts)
                left.mapValues { $0 }.regroup("all", as: .utf8) { _, _ in "all" }.count("rows")
                    .to(Topic("rows", key: .utf8, value: .int64))
                left.to(Topic("changes", key: .utf8, value: .utf8))
            })
        try test.send("r", key: "k", at: 5, to: other)
        try test.send("l2", key: "k", at: 20, to: input)
        try test.send("l1", key: "k", at: 10, to: input)
        try test.send("r0", key: "k", at: 1, to: other)
        try test.send("r2", key: "k", at: 30, to: other)
        #expect(try test.seen(texts) == ["k=l2+r@20", "k=l2+r2@30"])
        #expect(try test.seen(Topic("rows", key: .utf8, value: .int64)) == ["all=1@20"])
        let changes = Topic("changes", key: .utf8, value: .utf8)
        #expect(try test.seen(changes) == ["k=l2@20", "k=l1@10"], "a stream has all of them")
    }

    /// The changelog has plain keys and values with the time in the record timestamp, and its topic
    /// retains the data that a restart needs.
    @Test func changelogMatchesKafkaStreams() throws {
        let topology = try joining(history: .seconds(3600))
        let changelog = try #require(topology.parts.first?.changelogs.first)
        #expect(
            changelog.configs == ["cleanup.policy": "compact", "min.compaction.lag.ms": "90000000"])
        let test = TopologyTest(topology)
        for (value, time) in [("b", 20), ("a", 10)] {
            try test.send(value, key: "k", at: Int64(time), to: other)
        }
        try test.send(nil, key: "k", at: 30, to: other)
        let records = Topic(changelog.name, key: .utf8, value: .utf8)
        // The latest value is written again after a late one, so that compaction keeps it.
        #expect(try test.seen(records) == ["k=b@20", "k=a@10", "k=b@20", "k=-@30"])
    }

    @Test func rejectsSuppressionOfVersionedTable() throws {
        let error = #expect(throws: TopologyError.self) {
            try Topology("app") { flow in
                flow.table(input, store: "t", history: .seconds(1))
                    .settled("calm", after: .seconds(1)).to(texts)
            }
        }
        #expect(error?.problems.first?.contains("versioned") == true)
    }

    @Test func processorsUseVersionedStores() throws {
        let prices = VersionedStore("prices", key: .utf8, value: .utf8, history: .seconds(1))
        let test = TopologyTest(
            try Topology("app") { flow in
                flow.stream(input).process("ask", stores: prices, value: .utf8) { step in
                    let prices = step[prices]
                    return { record in
                        guard let key = record.key else { return }
                        if record.value.hasPrefix("set") {
                            prices.set(record.value, for: key, from: record.timestamp)
                        } else {
                            let then = prices.get(key, asOf: record.timestamp) ?? "-"
                            try step.send(
                                "\(then) \(prices[key] ?? "-")", key: key, at: record.timestamp)
                        }
                    }
                }.to(texts)
            }, usesStorage: true)
        for (value, time) in [("set 1", 10), ("set 2", 20), ("ask", 15)] {
            try test.send(value, key: "k", at: Int64(time), to: input)
        }
        try test.restart()
        try test.send("ask", key: "k", at: 12, to: input)
        #expect(try test.seen(texts) == ["k=set 1 set 2@15", "k=set 1 set 2@12"])
    }
}
