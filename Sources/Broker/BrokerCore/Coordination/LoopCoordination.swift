import Coordinators
import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// The event loop's interface to coordinator shards.
extension BrokerLoop {
    /// Runs a coordinator operation for a request. The state machine responds through the `Caller`.
    ///
    /// - Parameters:
    ///   - found: the shard, or the error if the request has none.
    ///   - check: the check that the log applies to transactional records.
    ///   - failed: builds the response for an operation that did not run or was lost.
    func coordinate<Machine>(
        _ found: Result<ShardCell<Machine>, KafkaError>, _ context: RequestContext,
        check: TransactionCheck = .none, failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, Moment) -> Void
    ) {
        let cell: ShardCell<Machine>
        switch found {
        case .success(let shard): cell = shard
        case .failure(let error): return answer(failed(error), to: context)
        }
        let ticket = newTicket()
        delay(PendingRequest(context: context, kind: .elsewhere), ticket: ticket, deadline: nil)
        let refusal = cell.run(on: self, now: context.now, check: check) { machine, now in
            operation(machine, Caller(ticket), now)
        }
        if let refusal { completed(ticket, message: failed(refusal), now: context.now) }
    }

    /// Runs a coordinator operation on behalf of this loop and passes the state machine's response
    /// to `then`.
    func consult<Machine>(
        _ cell: ShardCell<Machine>?, now: ClockReading,
        failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, Moment) -> Void,
        then: @escaping (any KafkaMessage, ClockReading) -> Void
    ) {
        guard let cell else { return then(failed(.notCoordinator), now) }
        let ticket = newTicket()
        continuations[ticket.request] = then
        let refusal = cell.run(on: self, now: now) { machine, moment in
            operation(machine, Caller(ticket), moment)
        }
        if let refusal { completed(ticket, message: failed(refusal), now: now) }
    }

    /// Submits work to the node's controller thread on behalf of this loop and passes the response
    /// to `then`.
    func consultController(
        _ work: ControllerWork,
        then: @escaping (any KafkaMessage, ClockReading) -> Void
    ) {
        let ticket = newTicket()
        continuations[ticket.request] = then
        emit(.controller(ControllerJob(ticket: ticket, work: work)))
    }

    /// Emits the effects that appends to a coordinator's log require.
    func follow(_ log: CellLog) {
        if !log.wakes.isEmpty { emit(.wake(log.wakes)) }
        if log.appended, view.settings.durability == .flushed { emit(.flush(log.cell)) }
        if let fault = log.fault {
            emit(.directoryFailed(path: log.cell.logDirectory, fault))
        }
    }

    /// Delivers a response to a request on this loop or another.
    func deliver(_ message: any KafkaMessage, to ticket: WaitTicket, now: ClockReading) {
        if ticket.loop == index {
            completed(ticket, message: message, now: now)
        } else {
            emit(.complete(ticket, message))
        }
    }

    /// Resumes `shard` here once the high watermark of its partition reaches `required`.
    func resume<Machine>(_ shard: ShardCell<Machine>, whenCommitted required: Offset) {
        let ticket = newTicket()
        resumptions[ticket.request] = shard
        let isThere = shard.partition.locked { replica in
            if replica.highWatermark >= required { return true }
            // If this node is no longer the leader, the shard is about to be unloaded, which
            // completes all pending requests.
            if replica.leaderEpoch != nil {
                replica.awaitHighWatermark(required, ticket: ticket)
            }
            return false
        }
        if isThere { emit(.wake([ticket])) }
    }

    /// Resumes `shard` here at an instant (monotonic ms).
    func resume<Machine>(_ shard: ShardCell<Machine>, atMs instant: Int64) {
        let ticket = newTicket()
        resumptions[ticket.request] = shard
        deadlines.add(ticket.request, at: instant * 1_000_000)
    }

    /// Runs a task handed over by the controller or by the load of a coordinator's log.
    public func run(_ task: CoordinatorTask, now: ClockReading) { task.run(self, now) }
}
