import DequeModule
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire

/// Everything that waits on one event loop; the counterpart of Kafka's purgatory.
///
/// Each waiter is registered under a ticket that is never reused, so a late wake-up, deadline or
/// response is ignored. There are three kinds of waiter: client requests (`PendingRequest`),
/// internal operations (`Resumable`), and callbacks for work that the loop started itself.
///
/// No method calls a waiter. The loop takes the waiter out first, so that it can register again.
struct DelayedRequests {
    private let loop: Int32
    private var nextNumber: UInt64 = 1
    private var pending: [WaitTicket: PendingRequest] = [:]
    private var resumptions: [UInt64: any Resumable] = [:]
    private var callbacks: [UInt64: (CallbackValue, ClockReading) -> Void] = [:]
    private var deadlines = DeadlineQueue()
    /// The requests sampled for latency metrics that were delayed since the last clock reading. The
    /// next reading becomes the start of their wait.
    private var parked: [PendingRequest] = []

    /// The next slices of long tasks, in the order in which they run.
    var slices = Deque<(BrokerLoop, ClockReading) -> Void>()

    /// - Parameter loop: the index of the event loop.
    init(loop: Int32) { self.loop = loop }

    /// Returns a new ticket: a unique id under which a request or operation waits and is woken.
    mutating func newTicket() -> WaitTicket {
        defer { nextNumber += 1 }
        return WaitTicket(loop: loop, request: nextNumber)
    }

    /// Whether no request or operation is waiting.
    var isEmpty: Bool { pending.isEmpty && resumptions.isEmpty }

    // MARK: Client requests

    /// Holds `request` until it is removed. It expires at `deadline` (monotonic, ns).
    mutating func add(_ request: PendingRequest, ticket: WaitTicket, deadline: Int64?) {
        pending[ticket] = request
        if request.context.times.isTimed { parked.append(request) }
        if let deadline { deadlines.add(ticket.request, at: deadline) }
    }

    /// Registers a delayed request that has no timeout. Returns the new ticket that identifies it.
    mutating func add(_ context: RequestContext, kind: PendingRequest.Kind) -> WaitTicket {
        let ticket = newTicket()
        add(PendingRequest(context: context, kind: kind), ticket: ticket, deadline: nil)
        return ticket
    }

    /// The request that waits under `ticket`; `nil` once it has completed or its client has
    /// disconnected.
    subscript(ticket: WaitTicket) -> PendingRequest? { pending[ticket] }

    /// Removes and returns the request that waits under `ticket`.
    @discardableResult mutating func remove(_ ticket: WaitTicket) -> PendingRequest? {
        pending.removeValue(forKey: ticket)
    }

    /// Returns the tickets of a connection's requests, oldest first.
    func tickets(of connection: ConnectionID) -> [WaitTicket] {
        pending.filter { $0.value.context.connection == connection }.keys
            .sorted { $0.request < $1.request }
    }

    // MARK: Internal operations

    /// Resumes `operation` once, when `ticket` is woken or at `deadline` (monotonic, ns).
    mutating func resume(
        _ operation: any Resumable, whenWoken ticket: WaitTicket, orAt deadline: Int64? = nil
    ) {
        resumptions[ticket.request] = operation
        if let deadline { deadlines.add(ticket.request, at: deadline) }
    }

    /// Resumes `operation` at `deadline` (monotonic, ns). Returns the ticket that cancels this.
    @discardableResult
    mutating func resume(_ operation: any Resumable, at deadline: Int64) -> WaitTicket {
        let ticket = newTicket()
        resume(operation, whenWoken: ticket, orAt: deadline)
        return ticket
    }

    /// Runs `body` after a delay of `milliseconds`.
    mutating func after(
        _ milliseconds: Int64, now: ClockReading,
        _ body: @escaping (BrokerLoop, ClockReading) -> Void
    ) {
        resume(DelayedAction(body), at: now.deadline(afterMs: milliseconds))
    }

    /// Runs `body` once, when the returned ticket is woken or at `deadline` (monotonic, ns).
    mutating func whenWoken(
        orAt deadline: Int64? = nil, _ body: @escaping (BrokerLoop, ClockReading) -> Void
    ) -> WaitTicket {
        let ticket = newTicket()
        resume(DelayedAction(body), whenWoken: ticket, orAt: deadline)
        return ticket
    }

    /// Returns whether an operation waits under `ticket`.
    func hasOperation(_ ticket: WaitTicket) -> Bool { resumptions[ticket.request] != nil }

    /// Removes and returns the operation that waits under `ticket`.
    @discardableResult mutating func removeOperation(_ ticket: WaitTicket) -> (any Resumable)? {
        resumptions.isEmpty ? nil : resumptions.removeValue(forKey: ticket.request)
    }

    // MARK: Callbacks

    /// Registers `body` for one value. Returns the address to which the value must be delivered.
    mutating func callback<Value>(
        _ body: @escaping (Value, ClockReading) -> Void
    ) -> Callback<Value> {
        let callback = Callback<Value>(newTicket())
        callbacks[callback.ticket.request] = { body(callback.value(in: $0), $1) }
        return callback
    }

    /// Removes and returns the callback that waits under `ticket`.
    @discardableResult
    mutating func removeCallback(_ ticket: WaitTicket) -> ((CallbackValue, ClockReading) -> Void)? {
        callbacks.removeValue(forKey: ticket.request)
    }

    // MARK: Deadlines

    /// The earliest deadline (monotonic, ns). A slice is always due.
    var nextDeadline: Int64? { slices.isEmpty ? deadlines.next : 0 }

    /// The number of deadlines, including those of waiters that have completed.
    var deadlineCount: Int { deadlines.count }

    /// Removes a deadline that has passed at `now` (monotonic, ns) and returns its ticket.
    mutating func popExpired(by now: Int64) -> WaitTicket? {
        guard let number = deadlines.popDue(by: now) else { return nil }
        return WaitTicket(loop: loop, request: number)
    }

    /// Discards the earliest deadlines whose waiters have completed, so that no timer is set for
    /// them.
    mutating func skipStaleDeadlines() {
        while let number = deadlines.first, !isWaiting(number) { deadlines.removeFirst() }
    }

    /// Discards all deadlines whose waiters have completed, once there are enough of them.
    mutating func pruneDeadlines() {
        guard deadlines.isCrowded else { return }
        var pruned = deadlines
        pruned.prune(keeping: isWaiting)
        deadlines = pruned
    }

    private func isWaiting(_ number: UInt64) -> Bool {
        pending[WaitTicket(loop: loop, request: number)] != nil || resumptions[number] != nil
    }

    // MARK: Metrics

    /// Whether a request sampled for latency metrics has been delayed since the last clock reading,
    /// so that the start of its wait must still be recorded.
    var needsClockReading: Bool { !parked.isEmpty }

    /// Records `now` (monotonic, ns) as the start of the wait of the newly delayed requests.
    mutating func recordWaitStart(_ now: Int64) {
        while let request = parked.popLast() {
            if request.context.times.parked == 0 { request.context.times.parked = now }
        }
    }

    /// Adds the number of delayed requests of each kind to `report`.
    func count(into report: inout LoopReport) {
        for request in pending.values {
            switch request.kind {
            case .produce: report.delayedProduces += 1
            case .fetch: report.delayedFetches += 1
            case .external, .part: report.delayedOthers += 1
            }
        }
    }
}

private final class DelayedAction: Resumable {
    private let body: (BrokerLoop, ClockReading) -> Void

    init(_ body: @escaping (BrokerLoop, ClockReading) -> Void) { self.body = body }

    func resume(on loop: BrokerLoop, now: ClockReading) { body(loop, now) }
}
