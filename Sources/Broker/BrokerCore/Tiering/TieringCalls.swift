import KafkaWire

extension NodeTiering {
    /// Work for the tiering thread, with the receiver of its result.
    typealias Call<Value> = @Sendable (NodeTiering, @escaping (Value) -> Void) -> Void
}

extension BrokerLoop {
    /// Implements the method of `RequestServices`.
    func onTiering<Value: Sendable>(
        until deadline: Int64?, _ work: @escaping NodeTiering.Call<Value>,
        then: @escaping (Value?, ClockReading) -> Void
    ) {
        let ticket = delayed.newTicket()
        delayed.resume(TieringWait(then), whenWoken: ticket, orAt: deadline)
        let job = TieringJob { tiering in
            work(tiering) { [unowned tiering] value in
                tiering.context.onLoop(ticket.loop) { loop, now in
                    (loop.delayed.removeOperation(ticket) as? TieringWait<Value>)?.then(value, now)
                }
            }
        }
        emit(.tiering(job))
    }
}

/// A wait for the tiering thread, which is resumed only by its deadline.
private final class TieringWait<Value>: Resumable {
    let then: (Value?, ClockReading) -> Void

    init(_ then: @escaping (Value?, ClockReading) -> Void) { self.then = then }

    func resume(on loop: BrokerLoop, now: ClockReading) { then(nil, now) }
}
