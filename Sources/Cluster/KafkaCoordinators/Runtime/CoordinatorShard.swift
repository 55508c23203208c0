public import KafkaProtocol
import KafkaRecords
public import KafkaWire

/// One partition of a coordinator: its machine, its load state, and the responses that wait for the
/// log to be committed.
///
/// States: `inactive` (this broker is not the leader), `loading` (the log is being replayed),
/// `active`. Becoming the leader starts a load. A failed append makes the shard inactive until it
/// is reloaded.
///
/// Invariants: the active machine's state is the replay of the whole log, and a response is
/// released only once all earlier writes are below the high watermark. No response, even to a read,
/// therefore exposes state that a failover could revert, and the state needs no versioning for
/// rollback.
///
/// This class is not thread-safe; the owner holds a lock.
public final class CoordinatorShard<Machine: CoordinatorMachine> {
    public enum State: Equatable, Sendable {
        case inactive
        case loading(LeaderEpoch)
        case active(LeaderEpoch)
    }

    /// The actions that the owner must perform after a call, in order.
    public struct Output {
        /// The responses that can now be sent.
        public var replies: [(caller: Caller, result: WaitResult)] = []
        /// The commands to run outside the coordinator.
        public var commands: [Machine.Command] = []
        /// The error with which the log failed, if any. The partition must then be reloaded.
        public var failure: KafkaError?
        public init() {}
    }

    private enum HeldEffect {
        /// A response, and when it times out (monotonic ms).
        case reply(CoordinatorReply, deadlineMs: Int64)
        case command(Machine.Command)
        /// A response that has timed out.
        case overdue
    }

    public private(set) var state = State.inactive
    public var settings = ShardSettings()
    private var machine: Machine?
    private var held: [(required: Offset, item: HeldEffect)] = []
    private var heldStart = 0
    /// The earliest deadline of a waiting response, or an earlier instant (monotonic ms).
    private var nextTimeoutMs = Int64.max

    public init() {}

    /// The offset that the high watermark must reach before the next waiting response or command is
    /// released, or `nil` if none is waiting.
    public var waitsFor: Offset? { heldStart < held.count ? held[heldStart].required : nil }
    /// When `timersDue` and `takeOverdue` are to be called, in monotonic milliseconds.
    public var nextDeadline: Int64? {
        guard isActive else { return nil }
        let next = min(machine?.nextDeadline ?? .max, nextTimeoutMs)
        return next == .max ? nil : next
    }
    public var isActive: Bool { if case .active = state { true } else { false } }

    /// The error with which operations are currently rejected, or `nil` if the shard is active.
    public var refusal: KafkaError? {
        switch state {
        case .inactive: .notCoordinator
        case .loading: .coordinatorLoadInProgress
        case .active: nil
        }
    }

    /// Runs `body` on the machine's state. Returns `nil` if the shard is not active.
    public func read<R>(_ body: (Machine) -> R) -> R? { isActive ? machine.map(body) : nil }

    // MARK: Loading

    /// Starts loading as the leader in `epoch`, discarding any previous state.
    public func beginLoading(_ epoch: LeaderEpoch) -> Output {
        let output = deactivate(.notCoordinator)
        state = .loading(epoch)
        return output
    }

    /// Activates `machine`, into which the log has been replayed. Does nothing if leadership has
    /// changed since.
    public func finishLoading(
        _ epoch: LeaderEpoch, _ machine: Machine, _ log: inout some CoordinatorLog,
        now: ClockReading
    ) -> Output {
        guard state == .loading(epoch) else { return Output() }
        state = .active(epoch)
        self.machine = machine
        return run(&log, now: now) { $0.loaded(now) }
    }

    /// Deactivates the shard and fails all pending requests with `error`.
    public func deactivate(_ error: KafkaError) -> Output {
        var output = Output()
        machine?.unload(error)
        lose(error, machine?.outbox.takeItems() ?? [], &output)
        machine = nil
        state = .inactive
        return output
    }

    // MARK: Operations

    /// Runs an operation on the machine, appends its records, and returns the releasable responses
    /// and commands.
    ///
    /// - Precondition: The shard is active (`refusal` is `nil`).
    public func run(
        _ log: inout some CoordinatorLog, now: ClockReading, _ operation: (Machine) -> Void
    ) -> Output {
        guard let machine, isActive else {
            preconditionFailure("the coordinator shard must be active")
        }
        machine.outbox.nextOffset = log.endOffset
        operation(machine)
        var output = Output()
        let items = machine.outbox.takeItems()
        var rejected: KafkaError?
        for index in 0..<items.count {
            guard let error = take(items[index], machine, &log, now, &rejected) else { continue }
            sometimes(.coordinatorCannotAppend)
            machine.unload(.notCoordinator)
            lose(.notCoordinator, items[index...] + machine.outbox.takeItems(), &output)
            self.machine = nil
            state = .inactive
            output.failure = error
            return output
        }
        release(upTo: log.highWatermark, &output)
        return output
    }

    /// Returns the responses and commands released by a new high watermark.
    public func committed(upTo highWatermark: Offset) -> Output {
        var output = Output()
        release(upTo: highWatermark, &output)
        return output
    }

    /// Fails the responses that have waited for `commitTimeoutMs`. Their writes stay in the log,
    /// and may still be committed.
    public func takeOverdue(now: ClockReading) -> [(caller: Caller, result: WaitResult)] {
        guard nextTimeoutMs <= now.monotonicMs else { return [] }
        nextTimeoutMs = .max
        var replies: [(caller: Caller, result: WaitResult)] = []
        for index in heldStart..<held.count {
            guard case .reply(let reply, let deadlineMs) = held[index].item else { continue }
            guard deadlineMs <= now.monotonicMs else {
                nextTimeoutMs = deadlineMs
                break
            }
            replies.append((reply.caller, reply.onLoss(.coordinatorNotAvailable)))
            held[index].item = .overdue
        }
        return replies
    }

    /// Appends one queued write to the log, or holds a queued response or command until the log is
    /// committed. Returns an error if the machine's state no longer matches the log.
    ///
    /// - Parameter rejected: The error with which the log rejected a producer's last write. It
    ///   replaces the next response.
    private func take(
        _ item: CoordinatorOutbox<Machine.Record, Machine.Command>.Item, _ machine: Machine,
        _ log: inout some CoordinatorLog, _ now: ClockReading, _ rejected: inout KafkaError?
    ) -> KafkaError? {
        do {
            switch item {
            case .append(let records, .coordinator):
                let batch = try CoordinatorBatch.encode(
                    records, .coordinator, compression: settings.compression, now: now.wallMs)
                if case .failure(let error) = log.append(batch, transactionVersion: 0) {
                    return error
                }
            case .append(let records, let writer):
                let batch = try CoordinatorBatch.encode(
                    records, writer, compression: settings.compression, now: now.wallMs)
                switch log.append(batch, transactionVersion: 0) {
                case .success(let base):
                    for (index, record) in records.enumerated() {
                        machine.replay(record, at: base + Int64(index), by: writer)
                    }
                case .failure(let error): rejected = error
                }
            case .appendMarker(let marker):
                switch log.append(
                    marker.batch(now: now.wallMs), transactionVersion: marker.transactionVersion)
                {
                case .success: machine.replay(marker)
                case .failure(let error): rejected = error
                }
            case .reply(let reply): hold(reply, at: log.endOffset, &rejected, now)
            case .perform(let command): held.append((log.endOffset, .command(command)))
            }
            return nil
        } catch {
            preconditionFailure("cannot encode a coordinator record: \(error)")
        }
    }

    private func hold(
        _ reply: CoordinatorReply, at offset: Offset, _ rejected: inout KafkaError?,
        _ now: ClockReading
    ) {
        var reply = reply
        if let error = rejected.take() {
            reply = CoordinatorReply(
                caller: reply.caller, result: reply.onLoss(error), onLoss: reply.onLoss)
        }
        let deadlineMs = settings.commitTimeoutMs.map { now.monotonicMs + $0 } ?? .max
        nextTimeoutMs = min(nextTimeoutMs, deadlineMs)
        held.append((offset, .reply(reply, deadlineMs: deadlineMs)))
    }

    private func release(upTo highWatermark: Offset, _ output: inout Output) {
        while heldStart < held.count,
            held[heldStart].required <= highWatermark || PlantedBug.earlyAnswer.isPlanted
        {
            switch held[heldStart].item {
            case .reply(let reply, _): output.replies.append((reply.caller, reply.result))
            case .command(let command): output.commands.append(command)
            case .overdue: break
            }
            heldStart += 1
        }
        // Overlapping writes may never let the queue drain. Waiting until half of it is released
        // keeps the amortized cost per entry constant.
        if heldStart > 0, heldStart * 2 >= held.count {
            held.removeFirst(heldStart)
            heldStart = 0
        }
    }

    /// Fails all unreleased responses with `error`.
    private func lose(
        _ error: KafkaError,
        _ items: some Sequence<CoordinatorOutbox<Machine.Record, Machine.Command>.Item>,
        _ output: inout Output
    ) {
        sometimes(.coordinatorLosesAnswers, when: heldStart < held.count)
        for (_, item) in held[heldStart...] {
            if case .reply(let reply, _) = item {
                output.replies.append((reply.caller, reply.onLoss(error)))
            }
        }
        held.removeAll()
        heldStart = 0
        for case .reply(let reply) in items {
            output.replies.append((reply.caller, reply.onLoss(error)))
        }
    }
}
