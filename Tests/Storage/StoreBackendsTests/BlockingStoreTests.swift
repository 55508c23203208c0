import RemoteLog
import Synchronization
import Testing

@testable import StoreBackends

@Suite struct BlockingStoreTests {
    /// Fails with the given errors, and then succeeds. It responds once `batch` requests are in
    /// flight.
    private final class Fake: RemoteStore {
        let location = "fake"
        let failures: Mutex<[StoreError.Kind]>
        private let batch: Int
        private let waiting = Mutex<[@Sendable (StoreOutcome) -> Void]>([])

        init(failures: [StoreError.Kind] = [], batch: Int = 1) {
            self.failures = Mutex(failures)
            self.batch = batch
        }

        func close() {}

        func perform(
            _ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void
        ) {
            let due = waiting.withLock { waiting in
                waiting.append(completion)
                return waiting.count < batch ? [] : exchange(&waiting, with: [])
            }
            for completion in due {
                let kind = failures.withLock { $0.isEmpty ? nil : $0.removeFirst() }
                completion(kind.map { .failure(StoreError($0, "failed")) } ?? .success(.done))
            }
        }
    }

    @Test func runsParallelRequestsJobsAndTimers() throws {
        let value: Int = try BlockingStore(Fake(batch: 3)).wait { client, done in
            var open = 3
            for _ in 0..<3 {
                client.delete([]) { _ in
                    open -= 1
                    guard open == 0 else { return }
                    client.scheduler.after(ms: 1) {
                        client.scheduler.inBackground({ 7 }, then: done)
                    }
                }
            }
        }
        #expect(value == 7)
    }

    @Test func runsOnlyTheTimersThatWereNotCancelled() {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var fired: [Int64] = []
        for delay in 0..<Int64(5000) {
            let timer = scheduler.after(ms: delay) { fired.append(delay) }
            if !delay.isMultiple(of: 1000) { scheduler.cancel(timer) }
        }
        scheduler.setTime(monotonicMs: 5000, wallMs: 0)
        scheduler.advance()
        #expect(fired == [0, 1000, 2000, 3000, 4000] && scheduler.nextDeadline == nil)
    }

    @Test func failsWhenTheStoreDoesNotRespond() {
        let blocking = BlockingStore(Fake(batch: 2), timeoutMs: 10)
        let error = #expect(throws: StoreError.self) {
            try blocking.run { $0.delete([], then: $1) }
        }
        #expect(error == StoreError(.unavailable, "no response from fake in 10 ms"))
    }

    @Test func retriesOnlyWhileTheStoreIsUnavailable() async {
        func result(_ failures: [StoreError.Kind]) async -> Observed {
            await RetryingStore(Fake(failures: failures), maxAttempts: 3, backoffMs: 1)
                .observe(.delete([]))
        }
        #expect(await result([.unavailable, .unavailable]) == .done)
        #expect(await result([.unavailable, .unavailable, .unavailable]) == .failed(.unavailable))
        #expect(await result([.unavailable, .rejected]) == .failed(.rejected))
    }

    @Test func aReadOnlyStoreSendsNoChange() async {
        let store = ReadOnlyStore(base: Fake())
        #expect(await store.observe(.put("x", [])) == .failed(.rejected))
        #expect(await store.observe(.delete(["x"])) == .failed(.rejected))
        #expect(await store.error(.list("")) == nil)
    }
}
