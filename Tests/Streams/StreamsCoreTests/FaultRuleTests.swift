import KafkaRecords
import KafkaWire
import StreamsCore
import Testing

/// The fault rule in timers and delayed results, and extreme timestamps.
@Suite struct FaultRuleTests {
    private struct Rejected: Error {}

    enum Delay: CaseIterable {
        case window, settled, commit, unmatched, grace

        /// Returns a stream that emits each key once, some time after its record.
        func apply(to stream: Stream<String, String>, _ flow: Flow) -> Stream<String, String> {
            switch self {
            case .window:
                stream.windows(.tumbling(.milliseconds(10))).reduce("s", emit: .onClose) { $1 }
                    .changes().rekey("k", as: .utf8) { $0.key?.key }
            case .settled: stream.table("t").settled("s", after: .milliseconds(10)).changes()
            case .commit: stream.reduce("s", emit: .onCommit) { $1 }.changes()
            case .unmatched:
                stream.leftJoin("s", flow.stream(other), .within(.milliseconds(10))) { value, _ in
                    value
                }
            case .grace:
                stream.leftJoin(
                    "s", flow.table(other, store: "t", history: .seconds(1)),
                    grace: .milliseconds(10)
                ) {
                    value, _ in value
                }
            }
        }
    }

    @Test(arguments: Delay.allCases, [FaultDecision.skip, .stop])
    func appliesToDelayedResults(delay: Delay, decision: FaultDecision) throws {
        let topology = try Topology("app") { flow in
            delay.apply(to: flow.stream(input), flow)
                .peek { if $0.key == "a" { throw Rejected() } }.to(texts)
        }
        let test = TopologyTest(topology, faults: decision, commitsAlways: false)
        for key in ["a", "b"] { try test.send("v", key: key, at: 1, to: input) }
        func finish() throws {
            try test.advanceStreamTime(by: .seconds(1))
            try test.commit()
        }
        guard decision == .skip else {
            #expect(throws: TaskFailure.self, performing: finish)
            return
        }
        try finish()
        #expect(try test.seen(texts) == ["b=v@1"])
        #expect(test.skipped == [.failed: 1])
    }

    @Test(arguments: [TimerClock.streamTime, .timeOfDay])
    func appliesToTimers(clock: TimerClock) throws {
        let topology = try Topology("app") { flow in
            flow.stream(input).process("p") { (step: StepContext<String, String>) in
                step.every(.milliseconds(10), of: clock) { _ in throw Rejected() }
                return { try step.send($0.value, key: $0.key, at: $0.timestamp) }
            }.to(texts)
        }
        func run(_ faults: any FaultRule) throws -> TopologyTest {
            let test = TopologyTest(topology, faults: faults)
            for time: Int64 in [0, 20] {
                try test.send("v", key: "a", at: time, to: input)
                try test.advance(by: .milliseconds(10))
            }
            return test
        }
        #expect(try run(.skip).seen(texts) == ["a=v@0", "a=v@20"])
        let letters = try run(.send(to: "other")).read(other)
        #expect(letters.map(\.value) == [nil, nil])
        #expect(letters.first?.headers.first?.key == "streams.error")
        let failure = #expect(throws: TaskFailure.self) { try run(.stop) }
        #expect(failure?.description.contains("in a timer") == true)
    }

    @Test func failedAggregatorKeepsTheSessionsThatItWouldMerge() throws {
        let topology = try Topology("app") { flow in
            flow.stream(input).windows(.sessions(gap: .milliseconds(10)))
                .sum("s") { (value: String) -> Int64 in
                    guard let number = Int64(value) else { throw Rejected() }
                    return number
                }.to(sessions)
        }
        let test = TopologyTest(topology, faults: .skip)
        for (time, value) in ["1", "bad", "2"].enumerated() {
            try test.send(value, key: "a", at: Int64(time), to: input)
        }
        #expect(try test.seen(sessions) == ["a[0,0]=1@0", "a[0,0]=-@0", "a[0,2]=3@2"])
    }

    @Test func sumOverflowAndNegativeTimestampFailTheRecord() throws {
        let topology = try Topology("app") { flow in
            flow.stream(input).sum("s") { Int64($0) ?? 0 }.to(counts)
            _ = flow.stream(other).process("p") { (step: StepContext<String, String>) in
                { try step.send($0.value, key: $0.key, at: -1) }
            }
        }
        let test = TopologyTest(topology, faults: .skip)
        for value in [Int64.max - 1, 1, 1] { try test.send("\(value)", key: "a", to: input) }
        try test.send("v", key: "a", to: other)
        #expect(try test.read(counts).map(\.value) == [.max - 1, .max])
        #expect(test.skipped == [.failed: 2])
    }

    @Test(arguments: [10, Int64.max], [false, true])
    func extremeTimesNeverTrap(length: Int64, usesStorage: Bool) throws {
        let span = Duration.milliseconds(length)
        let topology = try Topology("app") { flow in
            let stream = flow.stream(input)
            let kinds: [Windows] = [
                .tumbling(span), .hopping(span, every: span / 2, grace: span),
                .sliding(span), .sliding(span, grace: span), .sessions(gap: span, grace: span),
            ]
            for (number, windows) in kinds.enumerated() {
                stream.windows(windows).count("w\(number)").changes().repartition("r\(number)")
                    .forEach { _ in }
                _ = stream.windows(windows).count("c\(number)", emit: .onClose)
            }
            _ = stream.outerJoin("j", stream, .within(span, grace: span)) { $0 ?? $1 ?? "" }
            _ = stream.leftJoin("s", stream, .between(before: .zero - span, after: span)) {
                $1 ?? $0
            }
            _ = stream.join("g", stream.table("v", history: span), grace: span) { $0 + $1 }
            _ = stream.table("t").settled("held", after: span)
            let store = Store("ttl", key: .utf8, value: .utf8, timeToLive: span)
            stream.process("p", stores: store) { (step: StepContext<String, String>) in
                step.every(span, of: .streamTime) { _ in }
                return { record in
                    step[store]["k"] = record.value
                    try step.send(record.value, key: record.key, at: record.timestamp)
                }
            }.to(texts)
        }
        let test = TopologyTest(topology, usesStorage: usesStorage)
        let times: [Int64] = [0, .max - 11, .max - 1, .max, .max, 0, .max - 5]
        for time in times {
            try test.send("v", key: "a", at: time, to: input)
            try test.restart()
        }
        try test.advanceStreamTime(by: span)
        #expect(try test.read(texts).map(\.timestamp) == times)
    }
}
