import KafkaRecords
import StreamsCore

/// An application with timers, expiring and windowed stores, means, suppression and joins.
///
/// `Golden/aa34933.txt` contains its state, so the topology and the input must not change.
enum StoredStateFixture {
    /// The results of all operators. Each key starts with the operator's label.
    static let results = texts

    static func topology() throws -> Topology {
        try Topology("stored") { flow in
            let events = flow.stream(input)
            addTimers(events, "event-timers", .streamTime)
            addTimers(events, "clock-timers", .timeOfDay)
            addStores(events)
            report("mean", events.mean("mean") { $0.count }.changes())
            let windows = events.windows(.tumbling(.seconds(25)))
            report("means", windows.mean("means", emit: .onClose) { $0.count }.changes())
            report("settled", events.count("raw").settled("held", after: .seconds(15)).changes())
            addJoins(events, flow)
        }
    }

    private static func addTimers(
        _ events: Stream<String, String>, _ name: String, _ clock: TimerClock
    ) {
        let store = TimerStore(name, key: .utf8, clock: clock)
        let fired = events.process("set-\(name)", stores: store) { step in
            let timers = step.timers(store) { key, time, _ in
                try step.send("due", key: key, at: time)
            }
            return { try timers.set($0.key ?? "", at: $0.timestamp + 15_000) }
        }
        report(name, fired)
    }

    private static func addStores(_ events: Stream<String, String>) {
        let recent = Store("recent", key: .utf8, value: .utf8, timeToLive: .seconds(12))
        let slots = WindowStore(
            "slots", key: .utf8, value: .utf8, size: .seconds(5), retention: .seconds(20))
        let contents = events.process("list", stores: recent, slots) { step in
            { record in
                let key = record.key ?? ""
                let time = record.timestamp
                let entries = try step[recent].entries().map { $0.key + $0.value }
                let windows = step[slots].allWindows().map { $0.key.text + $0.value }
                try step.send(entries.joined(separator: ","), key: "recent", at: time)
                try step.send(windows.joined(separator: ","), key: "slots", at: time)
                step[recent][key] = record.value
                step[slots][key, start: time / 5000 * 5000] = record.value
            }
        }
        report("store", contents)
    }

    private static func addJoins(_ events: Stream<String, String>, _ flow: Flow) {
        @Sendable func pair(_ left: String?, _ right: String?) -> String {
            "\(left ?? "-")+\(right ?? "-")"
        }
        let others = flow.stream(other)
        let window = JoinWindow.within(.seconds(8))
        report("inner", events.join("inner", others, window) { pair($0, $1) })
        report("left", events.leftJoin("left", others, window) { pair($0, $1) })
        report("outer", events.outerJoin("outer", others, window) { pair($0, $1) })
        let history = flow.table(other, store: "history", history: .seconds(3600))
        report("grace", events.leftJoin("grace", history, grace: .seconds(6)) { pair($0, $1) })
        let rows = flow.table(input, store: "rows")
        let names = flow.table(other, store: "names")
        report("tables", rows.outerJoin(names) { pair($0, $1) }.changes())
        let foreign = rows.leftJoin("foreign", names, by: { String($1.prefix(1)) }, as: .utf8) {
            pair($0, $1)
        }
        report("foreign", foreign.changes())
    }

    private static func report<Key, Value>(_ label: String, _ stream: Stream<Key, Value>) {
        func text<Item>(_ prefix: String) -> Format<Item> {
            Format(
                write: { $1 += (prefix + (($0 as? Windowed<String>)?.text ?? "\($0)")).utf8 },
                read: { _ in throw FormatError("results are read as text") })
        }
        stream.to(Topic(results.name, key: text("\(label):"), value: text("")))
    }

    /// Leaves timers pending, windows open, updates suppressed and records unmatched.
    static func sendInputBeforeUpgrade(to test: TopologyTest) throws {
        try send(
            [
                (other, "a", "A1", 1), (input, "a", "b", 2), (input, "z", "aaa", 3),
                (other, "b", "B1", 9), (input, "b", "aa", 12), (input, "a", "bbbb", 19),
                (other, "a", "A2", 20), (other, "d", "D1", 20), (input, "c", "d", 21),
                (input, "z", nil, 21), (input, "e", "ee", 22),
            ], to: test)
    }

    /// Uses the stored keys, and then advances both clocks until nothing is pending.
    static func sendInputAfterUpgrade(to test: TopologyTest) throws {
        try send(
            [
                (input, "b", "late", 4), (input, "a", "bb", 23), (other, "c", "C1", 24),
                (other, "d", nil, 25), (other, "b", "B2", 26), (input, "b", "a", 33),
                (input, "y", "y", 90),
            ], to: test)
        try test.advance(by: .seconds(200))
        try test.advanceStreamTime(by: .seconds(200))
    }

    private static func send(
        _ records: [(Topic<String, String>, String, String?, Int64)], to test: TopologyTest
    ) throws {
        for (topic, key, value, second) in records {
            let header = RecordHeader(key: "second", value: Array("\(second)".utf8))
            try test.send(value, key: key, at: second * 1000, headers: [header], to: topic)
        }
    }
}
