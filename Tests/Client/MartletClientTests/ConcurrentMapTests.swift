import MartletClient
import Synchronization
import Testing

/// Tests the order, the bound and the errors of `concurrentMap`.
@Suite struct ConcurrentMapTests {
    private struct Rejected: Error {}

    @Test func keepsTheOrderAndTheLimit() async {
        let running = Mutex((now: 0, max: 0))
        let results = await Array(0..<1000).concurrentMap(limit: 8) { number -> Int? in
            running.withLock { $0 = ($0.now + 1, max($0.max, $0.now + 1)) }
            await Task.yield()
            running.withLock { $0.now -= 1 }
            return number.isMultiple(of: 2) ? number : nil
        }
        let expected: [Int?] = (0..<1000).map { $0.isMultiple(of: 2) ? $0 : nil }
        #expect(results == expected)
        #expect(running.withLock { $0.max } <= 8)
    }

    @Test func slowElementDoesNotDelayTheOthers() async {
        let (lastStarted, signal) = AsyncStream<Void>.makeStream()
        let results = await Array(0..<100).concurrentMap(limit: 2) { number -> Int in
            if number == 0 { for await _ in lastStarted {} }
            if number == 99 { signal.finish() }
            return number
        }
        #expect(results == Array(0..<100))
    }

    @Test func startsNothingAfterAnError() async {
        let started = Mutex(0)
        await #expect(throws: Rejected.self) {
            try await Array(0..<100).concurrentMap(limit: 1) { number throws -> Int in
                started.withLock { $0 += 1 }
                if number == 3 { throw Rejected() }
                return number
            }
        }
        #expect(started.withLock { $0 } == 4)
    }

    @Test func splitsIntoBatches() {
        #expect([1, 2, 3, 4].batches(of: 2) == [[1, 2], [3, 4]])
        #expect([1, 2, 3].batches(of: 2) == [[1, 2], [3]])
        #expect([Int]().batches(of: 2).isEmpty)
    }
}
