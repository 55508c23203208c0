import StreamsCore
import Synchronization
import Testing

/// The stores and clocks that the closure of `process` sees.
@Suite struct StepSetupTests {
    private let counter = Store("counter", key: .utf8, value: .int64)

    @Test(arguments: [false, true]) func readsRestoredStores(usesStorage: Bool) throws {
        let topology = try Topology("app") { flow in
            let numbers = flow.stream(input).process("number", stores: counter) {
                (step: StepContext<String, Int64>) in
                var number = step[counter]["last"] ?? 0
                return { record in
                    number += 1
                    step[counter]["last"] = number
                    try step.send(number, key: record.key, at: record.timestamp)
                }
            }
            numbers.to(counts)
        }
        let test = TopologyTest(topology, usesStorage: usesStorage)
        for _ in 0..<2 {
            for key in ["a", "b"] { try test.send("order", key: key, to: input) }
            try test.restart()
        }
        #expect(try test.read(counts).map(\.value) == [1, 2, 3, 4])
    }

    @Test func seesClocksAndTimersAndSendsToLaterSteps() throws {
        let store = TimerStore("timers", key: .utf8, clock: .streamTime)
        let topology = try Topology("app") { flow in
            let first = flow.stream(input).process("first", stores: store) { step in
                let timers = step.timers(store) { _, _, _ in }
                let seen = "\(step.streamTime ?? -1) \(timers["a"] ?? -1)"
                do { try step.send(seen, key: "setup", at: step.timeOfDay) } catch {
                    Issue.record(error)
                }
                return { _ in try timers.set("a", at: 99) }
            }
            let second = first.process("second") { step in
                { try step.send($0.value, key: $0.key, at: $0.timestamp) }
            }
            second.to(texts)
        }
        let test = TopologyTest(topology, now: 500)
        try test.send("v", key: "a", at: 7, to: input)
        try test.advance(by: .milliseconds(100))
        try test.restart()
        #expect(try test.seen(texts) == ["setup=-1 -1@500", "setup=7 99@600"])
    }

    @Test func runsOnceWhenTheTaskBecomesActive() throws {
        let times = Mutex<[Int64]>([])
        let topology = try Topology("app") { flow in
            _ = flow.stream(input).process("p", stores: counter) { step in
                times.withLock { $0.append(step.timeOfDay) }
                return { _ in }
            }
        }
        let task = StreamTask(topology, topology.parts[0], partition: 0)
        try task.restored(from: [:])
        for time: Int64 in [40, 50] { try task.advance(to: time) }
        #expect(times.withLock { $0 } == [40])
    }

    @Test func restoresAStoreWithACustomDeclaration() throws {
        struct Declaration: StateDeclaration { let name = "counter" }
        let topology = try Topology("app") { flow in
            _ = flow.stream(input).process("p", stores: Declaration()) { step in
                let store = step[counter]
                return { _ in store["last"] = 1 }
            }
        }
        let test = TopologyTest(topology)
        try test.send("v", key: "a", to: input)
        try test.restart()
        #expect(try test.value(of: "last", in: counter) == 1)
    }
}
