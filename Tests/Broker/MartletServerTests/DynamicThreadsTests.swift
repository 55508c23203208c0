import KafkaProtocol
import NIOConcurrencyHelpers
import Synchronization
import TestSupport
import Testing

@testable import MartletServer

/// Thread pools and rates that change while the node runs.
@Suite struct DynamicThreadsTests {
    @Test func resizingLosesNoWork() throws {
        let threads = IOThreads(count: 1)
        let done = Atomic(0)
        let active = Atomic(0)
        for number in 0..<2000 {
            if number % 200 == 0 { threads.resize(to: 1 + number / 200) }
            threads.submit { state in
                if case .active = state { active.add(1, ordering: .relaxed) }
                done.add(1, ordering: .relaxed)
            }
        }
        try blockUntil("all work is done") { done.load(ordering: .relaxed) == 2000 }
        #expect(active.load(ordering: .relaxed) == 2000)
        #expect(threads.count == 10)
        threads.stop()
    }

    /// Each piece of work waits for all the others: with fewer threads it would never end.
    @Test func limitsConcurrencyToThreadCount() throws {
        let threads = IOThreads(count: 1)
        threads.resize(to: 3)
        let arrived = Atomic(0)
        let met = Atomic(0)
        for _ in 0..<3 {
            threads.submit { _ in
                arrived.add(1, ordering: .relaxed)
                #expect(throws: Never.self) {
                    try blockUntil("three run at once") { arrived.load(ordering: .relaxed) == 3 }
                }
                met.add(1, ordering: .relaxed)
            }
        }
        try blockUntil("all jobs are running") { met.load(ordering: .relaxed) == 3 }
        threads.stop()
    }

    @Test func startsThreadsOnlyForWorkAndEndsSurplusOnes() throws {
        let threads = IOThreads(count: 4)
        #expect(threads.startedCount == 0)
        let gate = ConditionLock(value: false)
        let done = Atomic(0)
        for expected in [1, 2, 3, 4, 4, 4] {
            threads.submit { _ in
                gate.lock(whenValue: true)
                gate.unlock()
                done.add(1, ordering: .relaxed)
            }
            #expect(threads.startedCount == expected)
        }
        threads.resize(to: 1)
        gate.lock()
        gate.unlock(withValue: true)
        try blockUntil("all work is done") { done.load(ordering: .relaxed) == 6 }
        try blockUntil("one thread is left") { threads.startedCount == 1 }
        threads.stop()
        #expect(threads.startedCount == 0)
    }

    @Test func rejectsWorkAfterShutdown() {
        let threads = IOThreads(count: 1)
        threads.stop()
        let wasCancelled = ConditionLock(value: false)
        threads.submit { state in
            wasCancelled.lock()
            if case .cancelled = state { return wasCancelled.unlock(withValue: true) }
            wasCancelled.unlock()
        }
        #expect(wasCancelled.lock(whenValue: true, timeoutSeconds: 30))
        wasCancelled.unlock()
    }

    @Test func cleanersRespectRateLimit() {
        let clock = Clock()
        let pace = CleanerThrottle { 1_000_000 }
        let begin = clock.now.monotonicNs
        for _ in 0..<10 { pace.use(20_000) }
        // 200 kB at 1 MB/s, minus a remainder that is too short to sleep for.
        #expect(clock.now.monotonicNs - begin >= 195_000_000)
    }

    @Test func rateChangeAndShutdownWakeWaiters() throws {
        let rate = Mutex(1.0)
        let pace = CleanerThrottle { rate.withLock { $0 } }
        let threads = IOThreads(count: 2)
        let done = Atomic(0)
        threads.submit { _ in
            pace.use(1_000_000)
            done.add(1, ordering: .relaxed)
        }
        rate.withLock { $0 = .greatestFiniteMagnitude }
        try blockUntil("the new rate is noticed") { done.load(ordering: .relaxed) == 1 }
        rate.withLock { $0 = 1 }
        threads.submit { _ in
            pace.use(1_000_000)
            done.add(1, ordering: .relaxed)
        }
        pace.stop()
        try blockUntil("the end is noticed") { done.load(ordering: .relaxed) == 2 }
        threads.stop()
    }

    @Test func runningNodeAppliesThreadCounts() throws {
        let running = try RunningServer { $0.intervals.cleaning = .milliseconds(10) }
        let client = try running.connect()
        #expect(running.server.ioThreads == 2)
        try blockUntil("there is a cleaner") { running.server.cleanerThreads == 1 }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "1",
                configs: [
                    .init(name: "num.io.threads", configOperation: 0, value: "4 "),
                    .init(name: "log.cleaner.threads", configOperation: 0, value: " 2"),
                ])
        ])
        let response = try client.call(request, version: 1)
        #expect(response.responses.map(\.errorMessage) == [nil])
        try blockUntil("there are four threads") { running.server.ioThreads == 4 }
        try blockUntil("there are two cleaners") { running.server.cleanerThreads == 2 }
        try running.stop()
    }
}
