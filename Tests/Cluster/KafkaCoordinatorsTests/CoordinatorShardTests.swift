import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

/// Tests the runtime shared by all coordinators: when responses are released, and which state a
/// failure discards.
@Suite struct CoordinatorShardTests {
    let now = ClockReading(wallMs: 1000, monotonicMs: 5)
    let shard = CoordinatorShard<CounterMachine>()
    var log = MemoryCoordinatorLog()

    private mutating func activate(_ machine: CounterMachine = CounterMachine()) {
        _ = shard.beginLoading(LeaderEpoch(1))
        _ = shard.finishLoading(LeaderEpoch(1), machine, &log, now: now)
    }

    private mutating func run(
        _ operation: (CounterMachine) -> Void
    ) -> CoordinatorShard<CounterMachine>.Output {
        shard.run(&log, now: now, operation)
    }

    private func sums(_ output: CoordinatorShard<CounterMachine>.Output) -> [Int32] {
        output.replies.compactMap { $0.result.heartbeat?.throttleTimeMs }
    }

    private func errors(_ output: CoordinatorShard<CounterMachine>.Output) -> [KafkaError] {
        output.replies.compactMap {
            $0.result.heartbeat.flatMap { KafkaError(rawValue: $0.errorCode) }
        }
    }

    @Test mutating func responseWaitsForEarlierWritesToCommit() {
        activate()
        let first = run { $0.add([1, 2], for: Caller(loop: 0, request: 1)) }
        #expect(first.replies.isEmpty)
        #expect(shard.waitsFor == Offset(2))
        // A read sees uncommitted state, so its response also waits.
        let second = run { $0.tell(Caller(loop: 0, request: 2)) }
        #expect(second.replies.isEmpty)
        #expect(sums(shard.committed(upTo: Offset(1))) == [])
        log.highWatermark = Offset(2)
        #expect(sums(shard.committed(upTo: Offset(2))) == [3, 3])
        #expect(sums(run { $0.tell(Caller(loop: 0, request: 3)) }) == [3])
    }

    @Test mutating func responseTimesOutOnceAndItsWriteStays() {
        shard.settings.commitTimeoutMs = 100
        let machine = CounterMachine()
        activate(machine)
        machine.deadline = nil
        _ = run { $0.add([1], for: Caller(loop: 0, request: 1)) }
        let later = ClockReading(wallMs: 1050, monotonicMs: 55)
        _ = shard.run(&log, now: later) { $0.add([2], for: Caller(loop: 0, request: 2)) }
        #expect(shard.nextDeadline == 105 && shard.takeOverdue(now: later).isEmpty)
        var output = CoordinatorShard<CounterMachine>.Output()
        output.replies = shard.takeOverdue(now: ClockReading(wallMs: 1100, monotonicMs: 105))
        #expect(errors(output) == [.coordinatorNotAvailable] && shard.nextDeadline == 155)
        #expect(sums(shard.committed(upTo: Offset(2))) == [3])
    }

    @Test mutating func freesReleasedResponsesWhileOthersWait() throws {
        activate()
        _ = run { $0.add([1], for: Caller(loop: 0, request: 1)) }
        for number in 1...Int32(100) {
            _ = run { $0.add([1], for: Caller(loop: 0, request: 1)) }
            #expect(sums(shard.committed(upTo: Offset(Int64(number)))) == [number])
        }
        #expect(shard.waitsFor == Offset(101))
        let held = try #require(Mirror(reflecting: shard).descendant("held"))
        #expect(Mirror(reflecting: held).children.count <= 2)
    }

    @Test mutating func logFailureUnloadsMachine() {
        let machine = CounterMachine()
        activate(machine)
        _ = run { $0.add([1], for: Caller(loop: 0, request: 1)) }
        log.refusal = .kafkaStorageError
        let output = run { $0.add([2], for: Caller(loop: 0, request: 2)) }
        #expect(errors(output) == [.notCoordinator, .notCoordinator])
        #expect(output.failure == .kafkaStorageError)
        #expect(machine.unloadedWith == .notCoordinator)
        #expect(shard.refusal == .notCoordinator)
    }

    @Test mutating func rejectedProducerDoesNotAffectOthers() {
        activate()
        log.refusal = .invalidProducerEpoch
        let writer = RecordWriter.producer(ProducerID(9), epoch: 1)
        let rejected = run { $0.add([5], for: Caller(loop: 0, request: 1), as: writer) }
        #expect(errors(rejected) == [.invalidProducerEpoch])
        log.refusal = nil
        log.highWatermark = Offset(10)
        #expect(sums(run { $0.add([1], for: Caller(loop: 0, request: 2)) }) == [1])
    }

    @Test mutating func replayRestoresState() throws {
        activate()
        log.highWatermark = Offset(100)
        let writer = RecordWriter.producer(ProducerID(9), epoch: 1)
        func end(_ isCommit: Bool) -> CoordinatorMarker {
            CoordinatorMarker(
                producerID: ProducerID(9), producerEpoch: 1,
                marker: TransactionMarker(isCommit: isCommit, coordinatorEpoch: 3))
        }
        _ = run { $0.add([1, 2], for: Caller(loop: 0, request: 1)) }
        _ = run { $0.add([10], for: Caller(loop: 0, request: 2), as: writer) }
        _ = run { $0.write(end(true)) }
        _ = run { $0.add([20], for: Caller(loop: 0, request: 3), as: writer) }
        _ = run { $0.write(end(false)) }
        #expect(sums(run { $0.tell(Caller(loop: 0, request: 4)) }) == [13])
        let machine = CounterMachine()
        var replay = CoordinatorReplay()
        let next = try replay.replay(log.batches.span.bytes, from: .zero, into: machine)
        #expect(next == Offset(6))
        #expect(machine.sum == 13 && machine.pending == 0 && replay.skipped == 0)
        #expect(machine.offsets == [Offset(0), Offset(1), Offset(2), Offset(4)])
    }

    @Test mutating func shardRunsTimers() {
        activate()
        #expect(shard.nextDeadline == 15)
        let due = ClockReading(wallMs: 1010, monotonicMs: 15)
        _ = run { $0.timersDue(due, expiryMs: due.wallMs) }
        #expect(shard.nextDeadline == nil)
        #expect(log.endOffset == Offset(1))
    }

    @Test mutating func ignoresStaleLoad() {
        _ = shard.beginLoading(LeaderEpoch(1))
        _ = shard.beginLoading(LeaderEpoch(2))
        _ = shard.finishLoading(LeaderEpoch(1), CounterMachine(), &log, now: now)
        #expect(shard.refusal == .coordinatorLoadInProgress)
    }

    @Test func partitioningMatchesJava() {
        // Java: "ab".hashCode() is 97 * 31 + 98.
        #expect(CoordinatorPartition.of("ab", partitions: 50) == 3105 % 50)
        #expect(CoordinatorPartition.of("", partitions: 50) == 0)
        // This string's Java hash code is `Int32.min`.
        #expect(CoordinatorPartition.of("polygenelubricants", partitions: 50) == 0)
    }
}

extension WaitResult {
    fileprivate var heartbeat: HeartbeatResponse? {
        if case .response(let message) = self { message as? HeartbeatResponse } else { nil }
    }
}
