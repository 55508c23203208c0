import Foundation
import RemoteLog
import Synchronization

/// Runs callback code on a `StoreScheduler` to completion on the calling thread, for tools and
/// startup checks. Its requests and background jobs run in parallel, and its timers in real time.
package final class BlockingStore {
    private enum Event: Sendable {
        case completed(StoreScheduler.Ticket, StoreOutcome)
        case finished(StoreScheduler.Ticket, any Sendable)
    }

    /// Passes the results of requests and jobs to the calling thread.
    private final class Inbox: Sendable {
        let events = Mutex<[Event]>([])
        let arrival = DispatchSemaphore(value: 0)

        func add(_ event: Event) {
            events.withLock { $0.append(event) }
            arrival.signal()
        }
    }

    /// The scheduler of the code that `run` and `wait` start.
    package let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    private let store: any RemoteStore
    private let timeoutMs: Int64?
    private let inbox = Inbox()
    private let workers = WorkerThreads(name: "store-job", maxThreads: 8)

    /// - Parameters:
    ///   - store: receives the requests of both roles. Tools wrap it in a `RetryingStore`.
    ///   - timeoutMs: the time without any result after which a call fails while requests are in
    ///     flight; `nil` for no limit beyond that of each request.
    package init(_ store: any RemoteStore, timeoutMs: Int64? = nil) {
        self.store = store
        self.timeoutMs = timeoutMs
        setTime()
    }

    /// Calls `start`, and returns the value that it passes to its continuation:
    /// `try blocking.run { client, done in client.list("", then: done) }`.
    package func run<Value>(
        _ start: (StoreClient, @escaping StoreClient.Then<Value>) -> Void
    ) throws(StoreError) -> Value {
        let result: Result<Value, StoreError> = try wait(start)
        return try result.get()
    }

    /// Calls `start`, and returns the value that it passes to its continuation. Work that is still
    /// in flight then continues during the next call.
    ///
    /// - Throws: `unavailable` after the timeout, which abandons all work in flight.
    package func wait<Value>(
        _ start: (StoreClient, @escaping (Value) -> Void) -> Void
    ) throws(StoreError) -> Value {
        var result: Value?
        setTime()
        start(scheduler.client()) { result = $0 }
        // The time that the caller's own code takes does not count towards the timeout.
        setTime()
        var lastProgress = scheduler.monotonicMs
        while true {
            for effect in scheduler.takeEffects() { perform(effect) }
            if let result { return result }
            precondition(
                scheduler.isBusy || scheduler.nextDeadline != nil,
                "the work ended without calling its continuation")
            let limit = scheduler.isBusy ? timeoutMs.map { lastProgress + $0 } : nil
            let hasResults = receive(until: min(limit ?? .max, scheduler.nextDeadline ?? .max))
            if hasResults || limit == nil {
                setTime()
                lastProgress = scheduler.monotonicMs
            } else if let limit, limit <= scheduler.monotonicMs {
                scheduler.stop()
                throw StoreError(
                    .unavailable, "no response from \(store.location) in \(limit - lastProgress) ms"
                )
            }
            scheduler.advance()
        }
    }

    private func perform(_ effect: StoreScheduler.Effect) {
        switch effect {
        case .request(let ticket, _, let request):
            store.perform(request) { [inbox] in inbox.add(.completed(ticket, $0)) }
        case .job(let ticket, let work):
            workers.submit { [inbox] in inbox.add(.finished(ticket, work())) }
        }
    }

    /// Waits for results until `deadline` (monotonic ms), and runs their continuations. Returns
    /// whether there were any.
    private func receive(until deadline: Int64) -> Bool {
        setTime()
        let delay = max(0, min(deadline - scheduler.monotonicMs, 60_000))
        _ = inbox.arrival.wait(timeout: .now() + .milliseconds(Int(delay)))
        setTime()
        let events = inbox.events.withLock { exchange(&$0, with: []) }
        for event in events {
            switch event {
            case .completed(let ticket, let outcome): scheduler.completed(ticket, outcome)
            case .finished(let ticket, let result): scheduler.finished(ticket, result)
            }
        }
        return !events.isEmpty
    }

    private func setTime() {
        scheduler.setTime(
            monotonicMs: Int64(DispatchTime.now().uptimeNanoseconds / 1_000_000),
            wallMs: Int64(Date().timeIntervalSince1970 * 1000))
    }
}
