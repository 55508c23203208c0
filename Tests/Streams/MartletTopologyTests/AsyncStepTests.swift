import MartletTopology
import Synchronization
import TestSupport
import Testing

/// Async steps in the test driver.
@Suite struct AsyncStepTests {
    private let input = Topic("in", key: .utf8, value: .int64)
    private let output = Topic("out", key: .utf8, value: .int64)

    private struct Failure: Error {}

    /// A service whose calls complete when the test releases them.
    private final class Service: Sendable {
        private let state = Mutex((started: [Int64](), released: Set<Int64>(), cancelled: 0))
        var started: [Int64] { state.withLock { $0.started.sorted() } }
        var cancelled: Int { state.withLock { $0.cancelled } }

        func release(_ values: some Sequence<Int64>) {
            state.withLock { $0.released.formUnion(values) }
        }

        func call(_ value: Int64) async throws -> Int64 {
            state.withLock { $0.started.append(value) }
            while !state.withLock({ $0.released.contains(value) }) {
                do { try await Task.sleep(for: .milliseconds(2)) } catch {
                    state.withLock { $0.cancelled += 1 }
                    throw error
                }
            }
            return value
        }
    }

    private func test(
        partitions: Int32 = 1, faults: FaultDecision = .stop, commitsAlways: Bool = true,
        _ steps: (StreamsCore.Stream<String, Int64>) -> StreamsCore.Stream<String, Int64>
    ) throws -> TopologyTest {
        TopologyTest(
            try Topology("app") { steps($0.stream(input)).to(output) }, partitions: partitions,
            faults: faults, commitsAlways: commitsAlways)
    }

    @Test(arguments: [CallOrder.byKey, .unordered], [1, 7, 1000])
    func emitsWhatTheSynchronousStepsEmit(order: CallOrder, concurrency: Int) async throws {
        @Sendable func later<Value>(_ delay: Int64, _ value: Value) async throws -> Value {
            try await Task.sleep(for: .microseconds(delay * 37 % 500))
            return value
        }
        let plain = try test(partitions: 2) {
            $0.mapValues { $0 * 3 }.flatMapValues { [$0, $0 + 1] }.filter { $0.value % 4 != 0 }
                .reduce("sum") { $0 + $1 }.changes()
        }
        let calling = try test(partitions: 2) {
            $0.mapValues(concurrency: concurrency, order: order) { try await later($0, $0 * 3) }
                .flatMapValues(concurrency: 3) { try await later($0, [$0, $0 + 1]) }
                .filter(concurrency: 50) { try await later($0.value, $0.value % 4 != 0) }
                .reduce("sum") { $0 + $1 }.changes()
        }
        for number in Int64(0)..<150 {
            for test in [plain, calling] {
                try test.send(
                    number % 9 == 4 ? nil : number, key: "k\(number % 7)", at: number, to: input)
            }
        }
        try await calling.finishCalls()
        let expected = try plain.read(output)
        let found = try calling.read(output)
        #expect(expected.count > 150)
        #expect(found.map(\.key) == expected.map(\.key))
        #expect(found.map(\.value) == expected.map(\.value))
        #expect(found.map(\.timestamp) == expected.map(\.timestamp))
    }

    @Test func rejectsAJoinWithOnlyOneSideBehindAnAsyncStep() throws {
        let window = JoinWindow.within(.seconds(5))
        let error = #expect(throws: TopologyError.self) {
            _ = try test { $0.mapValues(concurrency: 2) { $0 }.join("j", $0, window) { $0 + $1 } }
        }
        #expect(error?.problems.map { $0.contains("join first") } == [true])
        _ = try test {
            let called = $0.mapValues(concurrency: 2) { $0 }
            return called.join("j", called, window) { $0 + $1 }
        }
    }

    @Test func tombstonesKeepTheirPosition() async throws {
        let test = try test { $0.compactMapValues(concurrency: 4) { $0 == 2 ? nil : $0 } }
        for value: Int64? in [1, nil, 2, 3, nil] { try test.send(value, key: "k", to: input) }
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == [1, nil, 3, nil])
    }

    @Test(arguments: [(CallOrder.byKey, [Int64(0), 2]), (.unordered, [0, 1, 2])])
    func ordersTheCallsOfAKey(order: CallOrder, started: [Int64]) async throws {
        let service = Service()
        let test = try test {
            $0.mapValues(concurrency: 10, order: order) { try await service.call($0) }
        }
        for (value, key) in ["a", "a", "b"].enumerated() {
            try test.send(Int64(value), key: key, to: input)
        }
        service.release([2])
        try await eventually { service.started == started }
        #expect(throws: AsyncCallsPending.self) { try test.read(output) }
        service.release([0, 1])
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == [0, 1, 2])
    }

    @Test func tasksShareTheConcurrencyAndStopReading() async throws {
        let service = Service()
        let read = Mutex(0)
        let test = try test(partitions: 2) {
            $0.peek { _ in read.withLock { $0 += 1 } }
                .mapValues(concurrency: 4) { try await service.call($0) }
        }
        for number in Int64(0)..<100 { try test.send(number, key: "k\(number)", to: input) }
        try await eventually { service.started.count == 4 }
        #expect(service.started == [0, 1, 2, 3])
        #expect(read.withLock { $0 } <= 12)
        service.release(0..<100)
        try await test.finishCalls()
        #expect(try test.read(output).count == 100)
    }

    @Test func stopsReadingBehindABusyKey() async throws {
        let service = Service()
        let read = Mutex(0)
        let test = try test {
            $0.peek { _ in read.withLock { $0 += 1 } }
                .mapValues(concurrency: 1000) { try await service.call($0) }
        }
        for number in Int64(0)..<150 { try test.send(number, key: "k", to: input) }
        #expect(read.withLock { $0 } == 101)
        service.release(0..<150)
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == Array(0..<150))
    }

    @Test func restartCancelsCallsAndRepeatsUncommittedRecords() async throws {
        let service = Service()
        let test = try test {
            $0.count("before").changes().mapValues(concurrency: 4) { try await service.call($0) }
        }
        service.release([1])
        try test.send(0, key: "k", to: input)
        try await test.finishCalls()
        try test.send(0, key: "k", to: input)
        try test.commit()
        try await eventually { service.started == [1, 2] }
        try test.restart()
        try await eventually { service.cancelled == 1 && service.started == [1, 2, 2] }
        service.release([2])
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == [1, 2])
    }

    @Test func commitWaitsForCallsThatItStarts() async throws {
        let test = try test {
            $0.count("n", emit: .onCommit).changes().mapValues(concurrency: 2) { $0 * 10 }
        }
        try test.send(0, key: "k", to: input)
        try await test.finishCalls()
        try test.restart()
        #expect(try test.read(output).map(\.value) == [10])
    }

    @Test(arguments: [FaultDecision.stop, .skip, .send(to: "letters")])
    func appliesTheFaultRuleToTheFailedRecord(decision: FaultDecision) async throws {
        let service = Service()
        let test = try test(faults: decision) {
            $0.mapValues(concurrency: 4) { value in
                guard try await service.call(value) != 11 else { throw Failure() }
                return value
            }
        }
        for value: Int64 in 10...12 { try test.send(value, key: "k\(value)", to: input) }
        service.release(10...12)
        guard decision != .stop else {
            let failure = await #expect(throws: TaskFailure.self) { try await test.finishCalls() }
            return #expect(failure?.fault.offset.rawValue == 1 && failure?.fault.cause == .failed)
        }
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == [10, 12])
        #expect(test.skipped == [.failed: 1])
        let letters = try test.read(Topic("letters", key: .utf8, value: .int64))
        #expect(letters.map(\.value) == (decision == .skip ? [] : [11]))
    }

    @Test func cancelsACallThatTimesOut() async throws {
        let service = Service()
        let test = try test {
            $0.mapValues(concurrency: 1, timeout: .milliseconds(20)) { try await service.call($0) }
        }
        try test.send(1, key: "k", to: input)
        let failure = await #expect(throws: TaskFailure.self) { try await test.finishCalls() }
        #expect(failure?.fault.reason.contains("did not complete within 0.02 seconds") == true)
        try await eventually { service.cancelled == 1 }
    }

    @Test func forEachAndKeyedMappersReceiveTheKey() async throws {
        let seen = Mutex<[String]>([])
        let test = try test { stream in
            stream.forEach(concurrency: 1) { record in seen.withLock { $0.append(record.key ?? "") }
            }
            return stream.mapValues(concurrency: 1) { key, value in Int64(key?.count ?? 0) + value }
        }
        try test.send(10, key: "abc", to: input)
        try await test.finishCalls()
        #expect(try test.read(output).map(\.value) == [13])
        #expect(seen.withLock { $0 } == ["abc"])
    }

    @Test(arguments: [(0, false), (1, true), (100_000, true), (100_001, false)])
    func limitsTheConcurrency(concurrency: Int, isValid: Bool) {
        let test = try? test { $0.mapValues(concurrency: concurrency) { $0 } }
        #expect((test != nil) == isValid)
    }
}
