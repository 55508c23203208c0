import Synchronization
import TestSupport
import Testing

@testable import MartletTopology

/// Failed calls of async steps, and their retries.
@Suite struct AsyncFailureTests {
    private let input = Topic("in", key: .utf8, value: .utf8)

    private struct Transient: Error {}
    private struct Permanent: Error {}

    /// A service that records its calls.
    private final class Service: Sendable {
        private let state = Mutex((calls: [String](), isOpen: false))
        var calls: [String] { state.withLock { $0.calls } }

        func open() { state.withLock { $0.isOpen = true } }

        func call(_ name: String) async throws {
            state.withLock { $0.calls.append(name) }
            switch name {
            case "slow": try await eventually { state.withLock { $0.isOpen } }
            case "flaky" where calls.count(where: { $0 == name }) < 3: throw Transient()
            case "down": throw Transient()
            case "invalid": throw Permanent()
            default: break
            }
        }
    }

    private let service = Service()

    private func driver(
        concurrency: Int = 2, timeout: Duration = .seconds(600), retry: CallRetry = .never,
        faults: FaultDecision = .stop
    ) throws -> TopologyTest {
        let topology = try Topology("app") { flow in
            flow.stream(input).includingTombstones
                .forEach(concurrency: concurrency, timeout: timeout, retry: retry) {
                    try await service.call($0.value ?? "delete")
                }
        }
        return TopologyTest(topology, faults: faults)
    }

    @Test(arguments: [FaultDecision.stop, .skip, .send(to: "letters")])
    func failedCallHoldsItsKeyUntilItIsSkipped(decision: FaultDecision) async throws {
        let test = try driver(faults: decision)
        // "slow" delays the fault rule and leaves one call in flight, which "delete" would get
        // before "other" if its key were free.
        for (key, value) in [("a", "slow"), ("b", "invalid"), ("b", nil), ("c", "other")] {
            try test.send(value, key: key, to: input)
        }
        try await eventually { Set(service.calls).isSuperset(of: ["slow", "other"]) }
        #expect(!service.calls.contains("delete"))
        service.open()
        guard decision == .stop else {
            try await test.finishCalls()
            return #expect(service.calls.last == "delete" && test.skipped == [.failed: 1])
        }
        for _ in 0..<2 { await #expect(throws: TaskFailure.self) { try await test.finishCalls() } }
        #expect(!service.calls.contains("delete"))
    }

    @Test func retriesBeforeTheNextCallOfTheKey() async throws {
        let retry = CallRetry.upTo(attempts: 3, backoff: .milliseconds(5)) { $0 is Transient }
        let test = try driver(retry: retry, faults: .skip)
        let start = ContinuousClock.now
        for value in ["flaky", "invalid", "down", nil] { try test.send(value, key: "a", to: input) }
        try await test.finishCalls()
        #expect(
            service.calls.joined(separator: " ")
                == "flaky flaky flaky invalid down down down delete")
        #expect(test.skipped == [.failed: 2])
        #expect(ContinuousClock.now - start >= .milliseconds(24))
    }

    @Test func retriesAfterATimeout() async throws {
        let retried = Mutex<[Bool]>([])
        let retry = CallRetry.upTo(attempts: 3, backoff: .milliseconds(1)) { error in
            retried.withLock { $0.append(error is CallTimedOut) }
            return true
        }
        let test = try driver(timeout: .milliseconds(10), retry: retry, faults: .skip)
        try test.send("slow", key: "a", to: input)
        try await test.finishCalls()
        #expect(retried.withLock { $0 } == [true, true] && test.skipped == [.failed: 1])
    }

    @Test func restartEndsABackoff() async throws {
        let hour = Duration.seconds(3600)
        let test = try driver(
            concurrency: 1, retry: .upTo(attempts: 2, backoff: hour, maxBackoff: hour))
        try test.send("flaky", key: "a", to: input)
        for count in 1...2 {
            try await eventually { service.calls.count == count }
            try test.restart()
        }
        try await test.finishCalls()
        #expect(service.calls.count == 3)
    }

    @Test(arguments: [(1, 100), (2, 200), (7, 6400), (8, 10_000), (Int.max, 10_000)])
    func backoffDoublesUpToItsMaximum(failures: Int, milliseconds: Int) {
        let pause = CallRetry.upTo(attempts: .max).pause(after: failures)
        #expect(pause >= .milliseconds(milliseconds * 4 / 5))
        #expect(pause <= .milliseconds(milliseconds * 6 / 5))
    }

    @Test(arguments: [(0, 1, 1), (2, 0, 1), (2, 2, 1), (2, 1, 3_600_001)])
    func rejectsInvalidRetries(attempts: Int, backoff: Int, maxBackoff: Int) {
        let retry = CallRetry.upTo(
            attempts: attempts, backoff: .milliseconds(backoff),
            maxBackoff: .milliseconds(maxBackoff))
        #expect(throws: TopologyError.self) { try driver(retry: retry) }
    }
}
