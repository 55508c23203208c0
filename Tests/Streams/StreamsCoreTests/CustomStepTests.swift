import StreamsCore
import Testing

/// The timers and stores of custom steps.
@Suite struct CustomStepTests {
    private typealias Step = StepContext<String, String>

    private func driver(
        _ store: any StateDeclaration = Store("unused", key: .utf8, value: .utf8),
        commitsAlways: Bool = true, usesStorage: Bool = false,
        _ begin: @escaping @Sendable (Step) -> (Record<String, String?>) throws -> Void
    ) throws -> TopologyTest {
        let topology = try Topology("app") {
            $0.stream(input).includingTombstones.process("p", stores: store) { begin($0) }.to(texts)
        }
        return TopologyTest(topology, commitsAlways: commitsAlways, usesStorage: usesStorage)
    }

    @Test func stepEmitsTheInputTypesByDefault() throws {
        let store = Store("seen", key: .utf8, value: .utf8)
        let topology = try Topology("app") { flow in
            let repeated = flow.stream(input).process("p", stores: store) { step in
                { record in
                    // The store is first used here, after the task has started.
                    if step[store]["last"] == record.value {
                        try step.send(record.value, key: record.key, at: record.timestamp)
                    }
                    step[store]["last"] = record.value
                }
            }
            repeated.to(texts)
        }
        let test = TopologyTest(topology)
        for time: Int64 in [1, 2] {
            try test.send("v", key: "a", at: time, to: input)
            try test.restart()
        }
        #expect(try test.seen(texts) == ["a=v@2"])
    }

    @Test func streamTimeTimerFiresAtOnceAndThenAtMultiples() throws {
        let test = try driver { step in
            step.every(.seconds(10), of: .streamTime) { try step.send("tick", key: "t", at: $0) }
            return { _ in }
        }
        for time: Int64 in [7000, 10_000, 17_000, 20_000, 55_000, 55_001, 60_000] {
            try test.send("v", key: "a", at: time, to: input)
        }
        #expect(try test.read(texts).map(\.timestamp) == [7000, 10_000, 20_000, 55_000, 60_000])
    }

    @Test func wallClockTimerSkipsMissedIntervalsUntilCancelled() throws {
        let test = try driver { step in
            let timer = step.every(.milliseconds(10), of: .timeOfDay) {
                try step.send("tick", key: "t", at: $0)
            }
            return { _ in timer.cancel() }
        }
        for step in [10, 25, 1, 4] { try test.advance(by: .milliseconds(step)) }
        try test.send("stop", key: "a", to: input)
        try test.advance(by: .seconds(1))
        #expect(try test.read(texts).map(\.timestamp) == [10, 35, 40])
    }

    @Test(arguments: [false, true]) func keyTimersMoveCancelAndSurviveRestarts(usesStorage: Bool)
        throws
    {
        let store = TimerStore("timers", key: .utf8, clock: .streamTime)
        let test = try driver(store, usesStorage: usesStorage) { step in
            let timers = step.timers(store) { key, time, timers in
                try step.send("due", key: key, at: time)
                if key == "repeat", time < 40 { try timers.set(key, at: time + 30) }
            }
            return { record in
                guard let key = record.key else { return }
                guard let time = record.value.flatMap({ Int64($0) }) else {
                    return timers.cancel(key)
                }
                try timers.set(key, at: time)
            }
        }
        let changes: [(String, String?)] = [
            ("later", "10"), ("earlier", "90"), ("gone", "15"), ("repeat", "20"), ("later", "45"),
            ("earlier", "5"), ("gone", nil), ("twice", "25"), ("twice", nil), ("twice", "25"),
        ]
        for (key, time) in changes { try test.send(time, key: key, at: 1, to: input) }
        try test.send(nil, key: "none", at: 30, to: input)
        #expect(try test.seen(texts) == ["earlier=due@5", "repeat=due@20", "twice=due@25"])
        try test.restart()
        try test.advanceStreamTime(by: .seconds(1))
        #expect(try test.seen(texts) == ["later=due@45", "repeat=due@50"])
    }

    @Test func wallClockKeyTimerFiresWithoutRecords() throws {
        let store = TimerStore("timers", key: .utf8, clock: .timeOfDay)
        let test = try driver(store) { step in
            let timers = step.timers(store) { key, time, _ in
                try step.send("due", key: key, at: time)
            }
            // Each earlier time leaves an outdated entry, more of them than the heap keeps.
            return { _ in
                for delay in (100..<1300).reversed() {
                    try timers.set("a", at: step.timeOfDay + Int64(delay))
                }
            }
        }
        try test.advance(by: .milliseconds(50))
        try test.send("v", key: "a", to: input)
        try test.advance(by: .milliseconds(99))
        #expect(try test.seen(texts) == [])
        try test.advance(by: .seconds(9))
        #expect(try test.seen(texts) == ["a=due@150"])
    }

    @Test(arguments: [false, true]) func entriesExpireAfterTheirLastWrite(usesStorage: Bool) throws
    {
        let store = Store("seen", key: .utf8, value: .utf8, timeToLive: .milliseconds(100))
        let test = try driver(store, usesStorage: usesStorage) { step in
            { record in
                let rows = step[store]
                if let value = record.value { return rows[record.key ?? ""] = value }
                let found = "\(rows["a"] ?? "-") \(rows.count) \(try rows.entries().count)"
                try step.send(found, key: "found", at: record.timestamp)
            }
        }
        try test.send("1", key: "a", at: 0, to: input)
        try test.send("1", key: "b", at: 0, to: input)
        try test.send("2", key: "b", at: 80, to: input)
        try test.restart()
        for time: Int64 in [99, 100, 150] { try test.send(nil, key: "ask", at: time, to: input) }
        #expect(try test.read(texts).map(\.value) == ["1 2 2", "- 1 1", "- 1 1"])
        try test.restart()
        #expect(try test.entries(in: store).map(\.key) == ["b"])
    }

    @Test(arguments: [false, true]) func scansMatchASortedDictionary(usesStorage: Bool) throws {
        let store = Store("rows", key: .utf8, value: .utf8)
        let test = try driver(store, commitsAlways: false, usesStorage: usesStorage) { step in
            { record in
                guard record.key == nil, let first = record.value else {
                    return step[store][record.key ?? ""] = record.value
                }
                let found =
                    try step[store].entries(from: first, through: "8", limit: 300)
                    + step[store].entries(withPrefix: first)
                try step.send(
                    found.map { $0.key + $0.value }.joined(separator: " "), key: nil, at: 0)
            }
        }
        var random = Seeded(1)
        var model = [String: String]()
        for round in 1...12 {
            for _ in 0..<100 {
                let key = "\(Int.random(in: 0..<900, using: &random))"
                model[key] = Int.random(in: 0..<4, using: &random) == 0 ? nil : "=\(round)"
                try test.send(model[key], key: key, to: input)
            }
            if round % 3 == 0 { try test.commit() }
            if round == 9 { try test.restart() }
            let first = "\(round)"
            let rows = model.sorted { $0.key < $1.key }
            let expected =
                Array(rows.filter { first <= $0.key && $0.key <= "8" }.prefix(300))
                + rows.filter { $0.key.hasPrefix(first) }
            try test.send(first, to: input)
            let text = expected.map { $0.key + $0.value }.joined(separator: " ")
            #expect(try test.read(texts).map(\.value) == [text])
        }
    }

    @Test(arguments: [false, true]) func windowStoreDropsOldWindows(usesStorage: Bool) throws {
        let store = WindowStore(
            "w", key: .utf8, value: .utf8, size: .milliseconds(10), retention: .milliseconds(30))
        let test = try driver(store, usesStorage: usesStorage) { step in
            { record in
                step[store][record.key ?? "", start: record.timestamp / 10 * 10] = record.value
                let all = step[store].allWindows().map(\.key.text).joined()
                try step.send(all + (step[store]["a", start: 0] ?? ""), key: nil, at: 0)
            }
        }
        for (key, time) in [("a", 0), ("b", 29), ("a", 30), ("a", 9)] {
            try test.send("v", key: key, at: Int64(time), to: input)
            try test.restart()
        }
        let last = "b[20,30]a[30,40]"
        #expect(try test.read(texts).map(\.value) == ["a[0,10]v", "a[0,10]b[20,30]v", last, last])
    }

    @Test func rejectsInvalidStoresAndUnknownNames() throws {
        let stores: [any StateDeclaration] = [
            Store("s", key: .utf8, value: .utf8, timeToLive: .zero),
            WindowStore("s", key: .utf8, value: .utf8, size: .seconds(2), retention: .seconds(1)),
        ]
        for store in stores {
            #expect(throws: TopologyError.self) { try driver(store) { _ in { _ in } } }
        }
        let test = try driver { _ in { _ in } }
        #expect(try test.value(of: "a", in: Store("unused", key: .utf8, value: .utf8)) == nil)
        #expect(throws: StateStorageError.self) {
            try test.value(of: "a", in: Store("typo", key: .utf8, value: .utf8))
        }
    }
}
