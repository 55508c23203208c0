import MartletStreams

/// The jobs of `Golden/TakeOver.java`.
struct TakeOverJobs {
    static let names = [
        "count", "unnamed", "cogroup", "regroup", "tables", "lookup", "versioned", "grace",
        "foreign-key",
        "inner-join", "left-join", "outer-join", "suppress", "process", "tumbling",
        "tumbling-final", "tumbling-suppressed", "sliding", "sliding-final", "sliding-suppressed",
        "sessions", "sessions-final", "sessions-suppressed",
    ]

    /// The `javaStores` setting of a job.
    static func javaStores(_ name: String) -> [String: String] {
        name == "unnamed" ? ["s": "KSTREAM-REDUCE-STATE-STORE-0000000001"] : [:]
    }

    static func topology(_ name: String) throws -> Topology {
        try Topology(name) { TakeOverJobs(name: name, flow: $0).build() }
    }

    private let name: String
    private let flow: Flow

    private func topic(_ side: String) -> Topic<String, String> {
        Topic("\(name)-\(side)", key: .utf8, value: .utf8)
    }
    private func stream(_ side: String) -> Stream<String, String> { flow.stream(topic(side)) }
    private func table(_ side: String) -> Table<String, String> {
        flow.table(topic(side), store: side)
    }

    private func write(_ table: Table<String, some Sendable>) {
        table.changes().mapValues(as: .utf8) { "\($0)" }.to(topic("out"))
    }

    private func build() {
        let pair: @Sendable (String?, String?) -> String = { "\($0 ?? "null")+\($1 ?? "null")" }
        let near = JoinWindow.within(.milliseconds(20), grace: .milliseconds(20))
        let out = topic("out")
        switch name {
        case "count": write(stream("a").count("s"))
        case "unnamed": write(stream("a").reduce("s") { pair($0, $1) })
        case "cogroup": cogroup()
        case "regroup":
            write(table("a").regroup("g", as: .utf8) { String($1.prefix(1)) }.count("s"))
        case "tables": write(table("a").join(table("b")) { pair($0, $1) })
        case "lookup": stream("a").join(table("b")) { pair($0, $1) }.to(out)
        case "versioned":
            let rows = flow.table(topic("b"), store: "b", history: .milliseconds(200))
            stream("a").join(rows) { pair($0, $1) }.to(out)
        case "grace":
            let rows = flow.table(topic("b"), store: "b", history: .milliseconds(200))
            stream("a").join("j", rows, grace: .milliseconds(40)) { pair($0, $1) }.to(out)
        case "foreign-key":
            write(
                table("a").join("j", table("b"), by: { String($1.prefix(1)) }, as: .utf8) {
                    pair($0, $1)
                })
        case "inner-join": stream("a").join("j", stream("b"), near) { pair($0, $1) }.to(out)
        case "left-join": stream("a").leftJoin("j", stream("b"), near) { pair($0, $1) }.to(out)
        case "outer-join": stream("a").outerJoin("j", stream("b"), near) { pair($0, $1) }.to(out)
        case "suppress": write(table("a").settled("s", after: .milliseconds(40)))
        case "process": process()
        default: windows()
        }
    }

    private func cogroup() {
        let one = stream("a")
        let two = stream("b")
        write(
            flow.cogroup("s", key: .utf8, as: .utf8, initial: "") { group in
                group.add(one) { $0 += $1 }
                group.add(two) { $0 = $1 + $0 }
            })
    }

    private func process() {
        let last = Store("s", key: .utf8, value: .utf8)
        stream("a").process("p", stores: last) { (step: StepContext<String, String>) in
            let store = step[last]
            return { (record: Record<String, String>) in
                let key = record.key ?? ""
                try step.send(
                    "\(store[key] ?? "null")+\(record.value)", key: key, at: record.timestamp)
                store[key] = record.value
            }
        }.to(topic("out"))
    }

    private func windows() {
        let grace = Duration.milliseconds(20)
        let windows: Windows =
            name.hasPrefix("tumbling")
            ? .tumbling(.milliseconds(50), grace: grace)
            : name.hasPrefix("sliding")
                ? .sliding(.milliseconds(40), grace: grace)
                : .sessions(gap: .milliseconds(25), grace: grace)
        let keys = Format<Windowed<String>>(
            write: { $1 += Array("\($0.key)@\($0.window.start)-\($0.window.end)".utf8) },
            read: { _ in throw FormatError("the tests read these keys as strings") })
        stream("a").windows(windows).count("s", emit: name.contains("-") ? .onClose : .everyUpdate)
            .changes().mapValues(as: .utf8) { "\($0)" }
            .to(Topic("\(name)-out", key: keys, value: .utf8))
    }
}
