import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// The event loop's interface to coordinator shards.
extension BrokerLoop: CoordinatorServices {
    func coordinate<Machine>(
        _ found: Result<ShardCell<Machine>, KafkaError>, _ context: RequestContext,
        check: TransactionCheck, failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, ClockReading) -> Void
    ) {
        let cell: ShardCell<Machine>
        switch found {
        case .success(let shard): cell = shard
        case .failure(let error): return respond(failed(error), to: context)
        }
        let ticket = suspend(context)
        let failure = cell.run(on: self, now: context.now, check: check) { machine, now in
            operation(machine, ticket, now)
        }
        if let failure { completed(ticket, message: failed(failure), now: context.now) }
    }

    func join(
        _ addition: PartitionAddition, verifyOnly: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        guard !addition.transactionalID.isEmpty else {
            return then(addition.partitions.mapped { _ in .invalidRequest }, now)
        }
        func finish(_ result: Result<[TopicPartition: KafkaError], KafkaError>, _ now: ClockReading)
        {
            switch result {
            case .success(let errors):
                then(addition.partitions.mapped { errors[$0, default: .none] }, now)
            case .failure(let error): then(addition.partitions.mapped { _ in error }, now)
            }
        }
        let shard = view.transactionShard(of: addition.transactionalID)
        if verifyOnly {
            consult(
                shard, now: now, { machine, reply, _ in machine.verifyPartitions(addition, reply) },
                then: finish)
        } else if let error = shard?.writeError {
            finish(.failure(error), now)
        } else {
            consult(shard, now: now, { $0.addPartitions(addition, $1, $2) }) { result, now in
                finish(result.map { [:] }, now)
            }
        }
    }

    func joinViaAnyBroker(
        _ addition: PartitionAddition, verifyOnly: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        // Use the local coordinator unless the metadata names another broker as the leader of the
        // `__transaction_state` partition. Having a local shard proves nothing: a former leader
        // keeps an inactive one.
        guard view.remoteCoordinator(ofTransaction: addition.transactionalID) != nil else {
            return join(addition, verifyOnly: verifyOnly, now: now, then: then)
        }
        let timeout = addition.waits ? view.transactionSettings.additionTimeoutMs : 0
        RemoteJoin(
            addition, verifyOnly: verifyOnly, until: now.deadline(afterMs: timeout), done: then
        ).resume(on: self, now: now)
    }

    func write(
        _ marker: CoordinatorMarker, to partitions: [TopicPartition], now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        let write = MarkerWrite(
            marker, deadline: now.deadline(afterMs: view.transactionSettings.markerTimeoutMs),
            done: then)
        write.start(partitions, on: self, now: now)
    }

    // MARK: Operations of the loop itself

    /// Runs a coordinator operation on behalf of this loop. `then` receives the value with which
    /// the state machine replies, or the error with which the coordinator failed.
    func consult<Machine, Value: Sendable>(
        _ cell: ShardCell<Machine>?, now: ClockReading,
        _ operation: (Machine, Respondent<Value>, ClockReading) -> Void,
        then: @escaping (Result<Value, KafkaError>, ClockReading) -> Void
    ) {
        guard let cell else { return then(.failure(.notCoordinator), now) }
        let callback = delayed.callback(then)
        let error = cell.run(on: self, now: now) { machine, moment in
            operation(machine, Respondent(callback), moment)
        }
        if let error {
            completed(callback.ticket, with: callback.result(.failure(error)), now: now)
        }
    }

    /// Creates topics on behalf of this loop, and passes the controller's response to `then`.
    func createTopics(
        _ request: CreateTopicsRequest, then: @escaping (CreateTopicsResponse, ClockReading) -> Void
    ) {
        let callback = delayed.callback(then)
        let work = ControllerWork.createTopics(request) { created, _ in callback.result(created) }
        emit(.controller(ControllerJob(ticket: callback.ticket, work: work)))
    }

    /// Allocates a producer id from this broker's block, and passes it to `then`.
    func allocateProducerID(then: @escaping (Result<ProducerID, KafkaError>, ClockReading) -> Void)
    {
        let callback = delayed.callback(then)
        let work = ControllerWork.producerID { callback.result($0) }
        emit(.controller(ControllerJob(ticket: callback.ticket, work: work)))
    }

    /// Requests the follow-up work for appends to a coordinator's log: wakes delayed requests,
    /// schedules a flush and reports a disk failure.
    func follow(_ log: CellLog) {
        if !log.wakes.isEmpty { emit(.wake(log.wakes)) }
        if log.appended { traffic.countInternalAppend() }
        if log.appended, view.settings.durability == .flushed { emit(.flush(log.cell)) }
        if let fault = log.fault {
            emit(.directoryFailed(path: log.cell.logDirectory, fault))
        }
    }

    /// Delivers a result to a request or callback on this loop or another.
    func deliver(_ result: WaitResult, to ticket: WaitTicket, now: ClockReading) {
        if ticket.loop == index {
            completed(ticket, with: result, now: now)
        } else {
            emit(.complete(ticket, result))
        }
    }

    /// Resumes a coordinator shard on this event loop once the high watermark of its partition
    /// reaches `required`, so that it can send the responses that waited for the commit.
    func resume<Machine>(_ shard: ShardCell<Machine>, whenCommitted required: Offset) {
        let ticket = delayed.newTicket()
        delayed.resume(shard, whenWoken: ticket)
        let isPresent = shard.partition.locked { replica in
            if replica.highWatermark >= required { return true }
            // If this node is no longer the leader, the shard is about to be unloaded, which
            // completes all pending requests.
            if replica.leaderEpoch != nil {
                replica.awaitHighWatermark(required, ticket: ticket)
            }
            return false
        }
        if isPresent { emit(.wake([ticket])) }
    }

    /// Resumes a coordinator shard on this event loop at `instant` (monotonic ms), to run its
    /// timers.
    func resume<Machine>(_ shard: ShardCell<Machine>, atMs instant: Int64) {
        // The timers of many shards can be due together, so each takes its turn as a slice.
        _ = delayed.whenWoken(orAt: instant * 1_000_000) { loop, _ in
            loop.delayed.slices.append(shard.timersDue)
        }
    }

    /// Runs a coordinator task on this event loop, such as activating a coordinator whose log has
    /// been loaded, or deleting the committed offsets of a deleted topic.
    public func run(_ task: CoordinatorTask, now: ClockReading) { task.run(self, now) }
}
