import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// An in-progress write of one transaction marker to partitions of this node.
///
/// A marker for `__consumer_offsets` goes through the partition's group shard, which then commits
/// or discards the transaction's offsets. Other partitions are appended to directly.
final class MarkerWrite: Resumable {
    /// A partition that has appended the marker but not yet replicated it.
    private struct Wait {
        let partition: TopicPartition
        let cell: PartitionCell
        let required: Offset
        /// The replica's `stepDowns` before the append.
        let stepDowns: Int
        let ticket: WaitTicket
    }
    private let marker: CoordinatorMarker
    /// The time at which unreplicated markers count as failed (monotonic ns).
    private let deadline: Int64
    private var done: (([TopicPartition: KafkaError], ClockReading) -> Void)?
    private var waits: [Wait] = []
    /// The number of group coordinators that are still writing the marker to `__consumer_offsets`,
    /// plus one until the writes to all partitions have been started.
    private var outstanding = 1
    private var results: [TopicPartition: KafkaError] = [:]
    private var alarm: WaitTicket?

    init(
        _ marker: CoordinatorMarker, deadline: Int64,
        done: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        self.marker = marker
        self.deadline = deadline
        self.done = done
    }

    /// Appends the marker to each partition and waits for its replication.
    func start(_ partitions: [TopicPartition], on loop: BrokerLoop, now: ClockReading) {
        for partition in partitions {
            guard let cell = loop.view.topic(named: partition.topic)?[partition.partition] else {
                results[partition] = .unknownTopicOrPartition
                continue
            }
            if partition.topic == TopicName.consumerOffsets {
                write(to: partition, throughShardOn: loop, now)
            } else if cell.locked({ $0.log.config.isReadOnly || $0.log.config.access.isLinked }) {
                // The partition has no records of the transaction, and an error would keep the
                // coordinator from ever completing it.
                results[partition] = KafkaError.none
            } else {
                append(to: partition, cell, on: loop, now)
            }
        }
        outstanding -= 1
        if !waits.isEmpty { alarm = loop.delayed.resume(self, at: deadline) }
        finishIfDone(on: loop, now)
    }

    func resume(on loop: BrokerLoop, now: ClockReading) { finishIfDone(on: loop, now) }

    // MARK: Writing

    private func append(
        to partition: TopicPartition, _ cell: PartitionCell, on loop: BrokerLoop,
        _ now: ClockReading
    ) {
        var log = CellLog(
            cell, durability: loop.view.settings.durability, now: now.wallMs)
        let stepDowns = cell.locked { $0.stepDowns }
        switch log.append(
            marker.batch(now: now.wallMs), transactionVersion: marker.transactionVersion)
        {
        case .failure(let error): results[partition] = error
        case .success(let offset):
            let ticket = loop.delayed.newTicket()
            loop.delayed.resume(self, whenWoken: ticket)
            waits.append(
                Wait(
                    partition: partition, cell: cell, required: offset + 1, stepDowns: stepDowns,
                    ticket: ticket))
            cell.locked { replica in
                guard replica.highWatermark <= offset, replica.leaderEpoch != nil else { return }
                replica.awaitHighWatermark(offset + 1, ticket: ticket)
            }
        }
        loop.follow(log)
    }

    private func write(
        to partition: TopicPartition, throughShardOn loop: BrokerLoop, _ now: ClockReading
    ) {
        outstanding += 1
        let shard = loop.view.coordinators.groups[partition.partition]
        loop.afterCommit(shard, now: now) { machine, _ in
            machine.write(marker)
        } then: { [self, unowned loop] result, now in
            switch result {
            case .success: results[partition] = KafkaError.none
            case .failure(let error): results[partition] = Self.translated(error)
            }
            outstanding -= 1
            finishIfDone(on: loop, now)
        }
    }

    /// Maps group coordinator errors to a partition error, which is all that the transaction
    /// coordinator expects.
    private static func translated(_ error: KafkaError) -> KafkaError {
        switch error {
        case .coordinatorNotAvailable, .coordinatorLoadInProgress, .notCoordinator:
            .notLeaderOrFollower
        default: error
        }
    }

    // MARK: Waiting

    private func finishIfDone(on loop: BrokerLoop, _ now: ClockReading) {
        waits.removeAll { wait in
            guard let result = result(of: wait, now) else { return false }
            results[wait.partition] = result
            loop.delayed.removeOperation(wait.ticket)
            return true
        }
        guard waits.isEmpty, outstanding == 0, let done else { return }
        self.done = nil
        if let alarm { loop.delayed.removeOperation(alarm) }
        done(results, now)
    }

    private func result(of wait: Wait, _ now: ClockReading) -> KafkaError? {
        wait.cell.locked { replica in
            switch replica.outcome(ofAppendEndingAt: wait.required, stepDowns: wait.stepDowns) {
            case .committed: return KafkaError.none
            case .unknown: return replica.unavailableError
            case .pending:
                guard now.monotonicNs >= deadline else { return nil }
                replica.cancelAwaitHighWatermark(ticket: wait.ticket)
                return .requestTimedOut
            }
        }
    }
}
