extension BrokerLoop {
    /// Runs `body` after a delay of `milliseconds`.
    func after(
        _ milliseconds: Int64, now: ClockReading,
        _ body: @escaping (BrokerLoop, ClockReading) -> Void
    ) {
        let ticket = newTicket()
        resumptions[ticket.request] = DelayedAction(body)
        deadlines.add(ticket.request, at: now.deadline(afterMs: milliseconds))
    }
}

private final class DelayedAction: Resumable {
    private let body: (BrokerLoop, ClockReading) -> Void

    init(_ body: @escaping (BrokerLoop, ClockReading) -> Void) { self.body = body }

    func resume(on loop: BrokerLoop, now: ClockReading) { body(loop, now) }
}
