import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A coordinator state machine hosted by this node: how it receives the node's state and how its
/// commands are executed.
protocol HostedMachine: CoordinatorMachine {
    /// Copies the cluster metadata and settings that the machine needs. Called before each
    /// operation.
    func adopt(_ view: BrokerView)

    /// Executes a command of the machine in `cell`, on the loop that has just run the machine.
    static func perform(
        _ command: Command, of cell: ShardCell<Self>, on loop: BrokerLoop, now: ClockReading)

    /// Catches up on the metadata changes that the machine in `cell` missed while it was not
    /// active. The loop's view has every topic that the shard's previous leaders knew, or its
    /// deletion.
    static func catchUp(_ cell: ShardCell<Self>, on loop: BrokerLoop, now: ClockReading)
}

extension HostedMachine {
    static func catchUp(_ cell: ShardCell<Self>, on loop: BrokerLoop, now: ClockReading) {}
}

/// The group, transaction or share coordinator for one partition of its internal topic (a shard),
/// protected by a lock.
///
/// Any event loop with a request for the shard takes the lock, runs the machine, appends to the
/// partition and unlocks. Responses for callers on other loops are emitted as effects. The shard's
/// lock is always taken before the partition's.
final class ShardCell<Machine: HostedMachine>: Resumable, @unchecked Sendable {
    // Sendable: all state is accessed only with `lock` held.
    let partition: PartitionCell
    private let lock: any PartitionLock
    private let shard = CoordinatorShard<Machine>()
    /// The high watermark that an event loop is already waiting for on behalf of this coordinator,
    /// and the deadline of the timer already set (monotonic ms). They prevent duplicate
    /// registrations.
    private var awaited: Offset?
    private var armed: Int64?

    init(_ partition: PartitionCell, lock: any PartitionLock, settings: ShardSettings) {
        self.partition = partition
        self.lock = lock
        shard.settings = settings
    }

    /// The error for a write that must fail instead of waiting for more in-sync replicas.
    var writeError: KafkaError? {
        partition.locked { $0.leaderEpoch != nil && $0.lacksReplicas }
            ? .coordinatorNotAvailable : nil
    }

    var state: CoordinatorShard<Machine>.State { lock.locked { shard.state } }

    /// The work that the event loop does after it releases the coordinator's lock: sending
    /// responses, executing commands, and registering for the next commit and timer.
    private struct Outcome {
        var output = CoordinatorShard<Machine>.Output()
        var log: CellLog
        var required: Offset?
        var arm: Int64?
    }

    // MARK: Operations

    /// Runs `operation` on the coordinator's state machine under its lock. Returns `nil` if it ran,
    /// or the error for the client if the coordinator is still loading or is not active on this
    /// node.
    ///
    /// - Parameter check: the check that the log applies to transactional records.
    func run(
        on loop: BrokerLoop, now: ClockReading, check: TransactionCheck = .none,
        _ operation: (Machine, ClockReading) -> Void
    ) -> KafkaError? {
        var error: KafkaError?
        let outcome = locked(loop, now) { outcome in
            error = shard.refusal
            guard error == nil else { return }
            outcome.log.check = check
            outcome.output = shard.run(&outcome.log, now: now) {
                $0.adopt(loop.view)
                operation($0, now)
            }
        }
        deliver(outcome, on: loop, now)
        return error
    }

    /// Reads the machine's state; returns `nil` while the shard is inactive. `body` must be brief.
    @discardableResult
    func read<R>(_ body: (Machine) -> R) -> R? {
        lock.enter()
        defer { lock.leave() }
        return shard.read(body)
    }

    /// Sends the responses whose writes have been committed.
    func resume(on loop: BrokerLoop, now: ClockReading) {
        let outcome = locked(loop, now) { outcome in
            // `locked` registers the wait again if the coordinator still needs it.
            awaited = nil
            guard shard.isActive else { return }
            outcome.output = shard.committed(upTo: outcome.log.highWatermark)
        }
        deliver(outcome, on: loop, now)
    }

    /// Runs one slice of the machine's timers, and fails the responses that have waited too long.
    func timersDue(on loop: BrokerLoop, now: ClockReading) {
        let outcome = locked(loop, now) { outcome in
            // `locked` registers both again if the coordinator still needs them.
            awaited = nil
            if let due = armed, due <= now.monotonicMs { armed = nil }
            guard let due = shard.nextDeadline, due <= now.monotonicMs else { return }
            let expiryMs = loop.view.expiryTime(of: partition, now)
            outcome.output = shard.run(&outcome.log, now: now) {
                $0.adopt(loop.view)
                $0.timersDue(now, expiryMs: expiryMs)
            }
            outcome.output.replies += shard.takeOverdue(now: now)
        }
        deliver(outcome, on: loop, now)
    }

    private func locked(
        _ loop: BrokerLoop, _ now: ClockReading, _ body: (inout Outcome) -> Void
    ) -> Outcome {
        let log = CellLog(
            partition, durability: loop.view.settings.durability, now: now.wallMs)
        var outcome = Outcome(log: log)
        lock.enter()
        defer { lock.leave() }
        body(&outcome)
        if let required = shard.waitsFor, awaited == nil {
            awaited = required
            outcome.required = required
        }
        if let deadline = shard.nextDeadline, armed.map({ deadline < $0 }) ?? true {
            armed = deadline
            outcome.arm = deadline
        }
        return outcome
    }

    private func deliver(_ outcome: Outcome, on loop: BrokerLoop, _ now: ClockReading) {
        loop.follow(outcome.log)
        for (caller, result) in outcome.output.replies {
            loop.deliver(result, to: caller, now: now)
        }
        if let required = outcome.required { loop.resume(self, whenCommitted: required) }
        if let deadline = outcome.arm { loop.resume(self, atMs: deadline) }
        for command in outcome.output.commands {
            Machine.perform(command, of: self, on: loop, now: now)
        }
        if outcome.output.failure != nil { loop.emit(.reloadCoordinator(partition)) }
    }

    /// Returns whether this shard is already active or loading in `epoch`.
    func serves(_ epoch: LeaderEpoch) -> Bool { [.active(epoch), .loading(epoch)].contains(state) }

    // MARK: Leadership, on the controller's thread

    /// Marks the coordinator as loading its log for leader epoch `epoch`. Returns the error
    /// responses for the requests that were still waiting.
    func beginLoading(_ epoch: LeaderEpoch) -> [(caller: Caller, result: WaitResult)] {
        lock.enter()
        defer { lock.leave() }
        awaited = nil
        armed = nil
        return shard.beginLoading(epoch).replies
    }

    /// Unloads the shard. Returns the responses for the callers that were still waiting.
    func deactivate() -> [(caller: Caller, result: WaitResult)] {
        lock.enter()
        defer { lock.leave() }
        awaited = nil
        armed = nil
        return shard.deactivate(.notCoordinator).replies
    }

    /// Activates the shard after its log has been replayed into `machine`.
    func finishLoading(
        _ epoch: LeaderEpoch, _ machine: Machine, on loop: BrokerLoop, now: ClockReading
    ) {
        machine.adopt(loop.view)
        let outcome = locked(loop, now) { outcome in
            outcome.output = shard.finishLoading(
                epoch, machine, &outcome.log, now: now)
        }
        deliver(outcome, on: loop, now)
        // A view from before the election could lack a topic that exists.
        let isCurrent = loop.view.partition(ReplicaKey(partition))?.leaderEpoch == epoch.rawValue
        if isCurrent, state == .active(epoch) {
            Machine.catchUp(self, on: loop, now: now)
        }
    }
}
