import HeapModule

/// Tracks the store requests, background jobs and timers of code that runs on one thread, and runs
/// the continuation of each when it completes.
///
/// A continuation never runs before the call that registered it returns. The owner performs
/// `takeEffects()` after each call, returns each result once, and calls `advance` at
/// `nextDeadline`.
package final class StoreScheduler {
    /// Identifies a request or job in flight.
    package typealias Ticket = UInt64

    /// An action that the owner must perform.
    package enum Effect: Sendable {
        /// Send a request, and pass its outcome to `completed`.
        case request(Ticket, StoreRole, StoreRequest)
        /// Run blocking work on another thread, and pass its result to `finished`.
        case job(Ticket, @Sendable () -> any Sendable)
    }

    private struct Timer: Comparable {
        let due: Int64
        let ticket: Ticket

        static func < (a: Timer, b: Timer) -> Bool { (a.due, a.ticket) < (b.due, b.ticket) }
    }

    /// The number of cancelled timers that the heap may keep, beyond one for each pending timer.
    private static let maxCancelledTimers = 1024

    /// The monotonic time of the current event, in ms.
    package private(set) var monotonicMs: Int64
    /// The time of the current event, in ms since 1970. It may jump.
    package private(set) var wallMs: Int64
    private var effects: [Effect] = []
    private var lastTicket: Ticket = 0
    private var requests: [Ticket: (StoreOutcome) -> Void] = [:]
    private var jobs: [Ticket: (any Sendable) -> Void] = [:]
    private var timers = Heap<Timer>()
    private var actions: [Ticket: () -> Void] = [:]

    package init(monotonicMs: Int64, wallMs: Int64) {
        self.monotonicMs = monotonicMs
        self.wallMs = wallMs
    }

    // MARK: Starting work

    /// Returns the requests to one of the node's stores.
    package func client(_ role: StoreRole = .own) -> StoreClient {
        StoreClient(scheduler: self, role: role)
    }

    func send(_ request: StoreRequest, to role: StoreRole, then: @escaping (StoreOutcome) -> Void) {
        lastTicket += 1
        requests[lastTicket] = then
        effects.append(.request(lastTicket, role, request))
    }

    /// Runs `work`, which may wait for a disk, on another thread.
    package func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    ) {
        lastTicket += 1
        jobs[lastTicket] = { result in
            guard let value = result as? Value else {
                preconditionFailure("the owner returned the result of another job")
            }
            then(value)
        }
        effects.append(.job(lastTicket, work))
    }

    /// Runs `action` after a delay. Returns the ticket with which it can be cancelled.
    @discardableResult
    package func after(ms delay: Int64, _ action: @escaping () -> Void) -> Ticket {
        lastTicket += 1
        actions[lastTicket] = action
        let (due, overflows) = monotonicMs.addingReportingOverflow(max(0, delay))
        timers.insert(Timer(due: overflows ? .max : due, ticket: lastTicket))
        return lastTicket
    }

    /// Cancels a timer, unless it has run.
    package func cancel(_ timer: Ticket) {
        actions[timer] = nil
        // A cancelled timer stays in the heap while an earlier one is pending, which may be days.
        if timers.count > 2 * actions.count + Self.maxCancelledTimers {
            timers = Heap(timers.unordered.filter { actions[$0.ticket] != nil })
        }
        while let first = timers.min, actions[first.ticket] == nil { timers.removeMin() }
    }

    // MARK: Events

    /// Sets the time of the next event without running timers.
    package func setTime(monotonicMs: Int64, wallMs: Int64) {
        self.monotonicMs = monotonicMs
        self.wallMs = wallMs
    }

    /// Runs the timers that are due, except those that they start.
    package func advance() {
        let last = lastTicket
        while let first = timers.min, first.due <= monotonicMs, first.ticket <= last {
            timers.removeMin()
            actions.removeValue(forKey: first.ticket)?()
        }
    }

    /// Handles the outcome of a request.
    package func completed(_ ticket: Ticket, _ outcome: StoreOutcome) {
        requests.removeValue(forKey: ticket)?(outcome)
    }

    /// Handles the result of a job.
    package func finished(_ ticket: Ticket, _ result: any Sendable) {
        jobs.removeValue(forKey: ticket)?(result)
    }

    /// When `advance` must be called, in monotonic ms; `nil` if no timer is pending.
    package var nextDeadline: Int64? { timers.min?.due }

    /// Whether a request or job is in flight.
    package var isBusy: Bool { !requests.isEmpty || !jobs.isEmpty }

    /// Returns the effects accumulated since the last call.
    package func takeEffects() -> [Effect] {
        defer { effects = [] }
        return effects
    }

    /// Drops all continuations, which usually retain the scheduler's owner.
    package func stop() {
        effects = []
        requests = [:]
        jobs = [:]
        actions = [:]
        timers = Heap()
    }
}
