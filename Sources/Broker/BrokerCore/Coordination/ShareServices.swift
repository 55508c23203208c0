import KafkaCoordinators
import KafkaProtocol
import KafkaWire

/// The operations of an event loop that the handlers of share group APIs may use. Each callback
/// runs exactly once, on the same loop, possibly before the call returns.
protocol ShareServices: CoordinatorServices {
    /// Runs an operation on a local coordinator. `then` receives its result once the coordinator's
    /// log is committed up to that point, or the error with which the coordinator failed.
    func afterCommit<Machine, Value: Sendable>(
        _ cell: ShardCell<Machine>?, now: ClockReading,
        _ operation: (Machine, ClockReading) -> Value,
        then: @escaping (Result<Value, KafkaError>, ClockReading) -> Void
    )

    /// Runs an operation once on a share coordinator of this broker. It fails with
    /// COORDINATOR_NOT_AVAILABLE after `share.coordinator.write.timeout.ms`.
    func performLocally(
        _ operation: ShareStateOperation, now: ClockReading,
        then: @escaping (ShareStateResult, ClockReading) -> Void
    )

    /// Runs operations on the share coordinators of any brokers, with retries. `then` receives the
    /// results in the order of `operations`.
    func persist(
        _ operations: [ShareStateOperation], now: ClockReading,
        then: @escaping ([ShareStateOutcome], ClockReading) -> Void
    )

    /// Looks up the end offsets of partitions at their leaders. `then` omits those that failed.
    ///
    /// - Parameter isReadable: whether to return the high watermark of a local partition, instead
    ///   of its log end offset.
    func endOffsets(
        of partitions: [TopicPartition], isReadable: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    )
}

extension BrokerLoop: ShareServices {
    func afterCommit<Machine, Value: Sendable>(
        _ cell: ShardCell<Machine>?, now: ClockReading,
        _ operation: (Machine, ClockReading) -> Value,
        then: @escaping (Result<Value, KafkaError>, ClockReading) -> Void
    ) {
        consult(
            cell, now: now,
            { machine, respondent, moment in
                let value = operation(machine, moment)
                machine.outbox.reply(respondent.reply(.success(value)))
            }, then: then)
    }

    func endOffsets(
        of partitions: [TopicPartition], isReadable: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        EndOffsetLookup(partitions, isReadable: isReadable, done: then).resume(on: self, now: now)
    }
}

/// A lookup of end offsets, which is retried briefly because leaders may be changing.
private final class EndOffsetLookup: Resumable {
    private var missing: [TopicPartition]
    private var ends: [TopicPartition: Int64] = [:]
    private var attempts = 0
    private let isReadable: Bool
    private let done: ([TopicPartition: Int64], ClockReading) -> Void

    private static let maxAttempts = 8

    init(
        _ partitions: [TopicPartition], isReadable: Bool,
        done: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        missing = Set(partitions).sorted()
        self.isReadable = isReadable
        self.done = done
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        attempts += 1
        let view = loop.view
        var remote: [Int32: [TopicPartition]] = [:]
        for partition in missing {
            guard let leader = view.image.topics[partition.topic]?[partition.partition]?.leader
            else { continue }
            if view.remote(leader) != nil {
                remote[leader, default: []].append(partition)
            } else if let cell = view.topic(named: partition.topic)?[partition.partition] {
                ends[partition] = cell.locked { replica in
                    guard replica.leaderEpoch != nil else { return nil }
                    return (isReadable ? replica.highWatermark : replica.log.logEndOffset).rawValue
                }
            }
        }
        loop.collect(remote.sorted { $0.key < $1.key }, now: now) {
            [unowned loop] item, now, done in
            loop.requestEndOffsets(of: item.value, from: BrokerID(item.key), now: now, then: done)
        } then: { [self, unowned loop] (results: [[TopicPartition: Int64]], now) in
            for result in results { ends.merge(result) { $1 } }
            missing.removeAll { ends[$0] != nil }
            if missing.isEmpty || attempts == Self.maxAttempts { return done(ends, now) }
            let delayMs = Backoff(first: 20, longest: .max).delay(after: attempts)
            loop.delayed.resume(self, at: now.deadline(afterMs: delayMs))
        }
    }
}

extension ShareServices {
    /// Runs Initialize operations of a group, and records their results in its coordinator.
    func initializeShareState(
        _ operations: [ShareStateOperation], in cell: ShardCell<GroupMachine>, now: ClockReading,
        then: @escaping (Result<[ShareStateOutcome], KafkaError>, ClockReading) -> Void
    ) {
        guard let groupID = operations.first?.key.groupID else { return then(.success([]), now) }
        persist(operations, now: now) { [unowned self] outcomes, now in
            afterCommit(cell, now: now) { machine, _ in
                machine.shareStateInitialized(outcomes, of: groupID)
            } then: { result, now in
                then(result.map { outcomes }, now)
            }
        }
    }

    /// Deletes the share state of an empty group. `then` receives the result for each partition of
    /// the topics that had state.
    ///
    /// - Parameter topics: the topics whose state is deleted, or `nil` for all.
    func deleteShareState(
        of groupID: String, topics: Set<KafkaUUID>?, in cell: ShardCell<GroupMachine>,
        now: ClockReading,
        then: @escaping (Result<[ShareStateOutcome], ShareStateError>, ClockReading) -> Void
    ) {
        afterCommit(cell, now: now) { machine, _ in
            machine.deleteShareState(of: groupID, topics: topics)
        } then: { [unowned self] result, now in
            switch result.flattened() {
            case .failure(let error): then(.failure(error), now)
            case .success(let operations):
                persist(operations, now: now) { [unowned self] outcomes, now in
                    afterCommit(cell, now: now) { machine, _ in
                        machine.shareStateDeleted(outcomes, of: groupID)
                    } then: { result, now in
                        then(result.map { outcomes }.mapError { .init(code: $0) }, now)
                    }
                }
            }
        }
    }
}

extension Result where Failure == KafkaError {
    /// Combines a coordinator's error with the error of the operation that it ran.
    func flattened<Value>() -> Result<Value, ShareStateError>
    where Success == Result<Value, ShareStateError> {
        mapError { ShareStateError(code: $0) }.flatMap { $0 }
    }
}
