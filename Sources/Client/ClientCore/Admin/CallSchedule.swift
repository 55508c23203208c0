import HeapModule
import KafkaWire

/// Indexes an admin client's calls by their wait reason, so that an event visits only the calls
/// that it affects. Entries of completed calls are dropped once they are first.
struct CallSchedule {
    /// A kind of connection. If the oldest call that waits for one cannot be sent, no other can.
    enum Route: Hashable {
        case any
        case controller
        case broker(BrokerID)
        /// Any broker that supports FindCoordinator.
        case lookup
        case coordinator(BrokerID)
    }

    private struct Timer: Comparable {
        let time: ClientInstant
        let call: UInt64

        static func < (a: Timer, b: Timer) -> Bool { (a.time, a.call) < (b.time, b.call) }
    }

    /// The waiter ids of the calls that wait for each route. No queue is empty.
    private var queues: [Route: Heap<UInt64>] = [:]
    /// The calls' deadlines, and the ends of their backoffs.
    private var timers = Heap<Timer>()

    // MARK: Routes

    /// The routes that calls wait for, starting with that of the oldest call.
    var routes: [Route] { queues.sorted { $0.value.min ?? 0 < $1.value.min ?? 0 }.map(\.key) }

    /// Adds a call to the queue of a route.
    mutating func add(_ call: UInt64, to route: Route) {
        queues[route, default: Heap()].insert(call)
    }

    /// Returns the oldest call that waits for a route.
    func first(of route: Route) -> UInt64? { queues[route]?.min }

    /// Removes the oldest call that waits for a route.
    mutating func removeFirst(of route: Route) {
        _ = queues[route]?.popMin()
        if queues[route]?.isEmpty == true { queues[route] = nil }
    }

    // MARK: Timers

    /// Sets a timer for a call, in addition to any that it has.
    mutating func wake(_ call: UInt64, at time: ClientInstant) {
        timers.insert(Timer(time: time, call: call))
    }

    /// Removes the earliest timer if it is due, and returns its call.
    mutating func takeDue(_ now: ClientInstant) -> UInt64? {
        guard let first = timers.min, first.time <= now else { return nil }
        return timers.removeMin().call
    }

    /// Returns the time of the earliest timer whose call `isPending`.
    mutating func nextTime(where isPending: (UInt64) -> Bool) -> ClientInstant? {
        while let first = timers.min, !isPending(first.call) { _ = timers.removeMin() }
        return timers.min?.time
    }
}
