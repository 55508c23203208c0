import BrokerMetrics
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Polls the source of one read-only partition, and applies the result to the replica.
final class SourcePoller {
    /// The number of failures after which an unresolved source is reported. The active controller
    /// needs a moment to resolve that of a new topic.
    private static let quietFailures = 5

    let cell: PartitionCell
    private let context: TieringContext
    private let queue: StoreQueue
    private var known: SourcePartition?
    /// The source and the replica's role at the last poll. Its result is obsolete if they change.
    private var polled: (source: SourceTopic?, role: PartitionReplica.Role)?
    /// When the next poll is due, in monotonic ms.
    private var dueMs = Int64.min
    private var failures = 0
    /// The partition's `bytesOut` at the last check for readers.
    private var bytesOut = 0
    /// The callbacks of the poll in flight; `nil` if there is none.
    private var current: [(StoreError?) -> Void]?
    /// The callbacks that need a poll which has yet to start.
    private var next: [(StoreError?) -> Void] = []

    init(_ cell: PartitionCell, _ context: TieringContext, queue: StoreQueue) {
        self.cell = cell
        self.context = context
        self.queue = queue
    }

    private var situation: (source: SourceTopic?, role: PartitionReplica.Role) {
        cell.locked { replica in
            guard case .readOnly(let text)? = replica.log.config.tiering?.mode else {
                return (nil, replica.role)
            }
            return (SourceTopic(text), replica.role)
        }
    }

    private var isDue: Bool {
        guard let polled, context.scheduler.monotonicMs < dueMs else { return true }
        return polled != situation
    }

    // MARK: Requests

    /// Polls if this replica leads, a poll is due, and the partition was read since the last check
    /// or has never been loaded.
    func pollIfRead() {
        guard current == nil else { return }
        let isWanted = cell.locked { replica in
            defer {
                bytesOut = cell.traffic.bytesOut
                replica.hasIdleConsumer = false
            }
            let isRead =
                replica.hasIdleConsumer || replica.hasWaitingConsumers
                || cell.traffic.bytesOut != bytesOut
            return replica.leaderEpoch != nil && (isRead || replica.isSourceUnknown(cell.remote))
        }
        if isWanted, isDue { poll { _ in } }
    }

    /// Calls `then` after the poll that is in flight or due; immediately if there is none.
    func pollIfDue(then: @escaping (StoreError?) -> Void) {
        if current != nil {
            current?.append(then)
        } else if isDue {
            poll(then: then)
        } else {
            then(nil)
        }
    }

    /// Calls `then` after a poll that starts after this call.
    func poll(then: @escaping (StoreError?) -> Void) {
        next.append(then)
        if current == nil { start() }
    }

    // MARK: Polling

    private func start() {
        current = next
        next = []
        let startMs = context.scheduler.monotonicMs
        let situation = situation
        polled = situation
        let done: StoreClient.Then<Void> = { [self] in finish($0, startedAt: startMs) }
        guard let source = situation.source, let id = source.id else {
            let reason =
                "its source topic is not resolved. Check that the topic exists, and that all "
                + "nodes, including controllers, have martlet.remote.source"
            context.scheduler.after(ms: 0) { done(.failure(StoreError(.unavailable, reason))) }
            return
        }
        let client = context.scheduler.client(.source)
        let partition = cell.topicPartition.partition
        let loaded: StoreClient.Then<SourcePartition?> = { [self] result in
            result.continuing(done) { found in
                guard found != nil || cell.locked({ $0.log.logEndOffset }) == .zero else {
                    let reason =
                        "the source topic \(source) was deleted, or no longer uses tiered "
                        + "storage. Delete the read-only topic"
                    return done(.failure(StoreError(.notFound, reason)))
                }
                if let name = found?.catalog.topic, name != source.name {
                    let reason =
                        "the ID in \(source) is that of the topic \(name). Create the read-only "
                        + "topic again, with the correct ID or none"
                    return done(.failure(StoreError(.notFound, reason)))
                }
                apply(
                    found ?? SourcePartition(empty: source.name, id: id, partition: partition),
                    then: done)
            }
        }
        queue.run(loaded) { [known] in
            SourcePartition.load(partition, of: id, known: known, from: client, then: $0)
        }
    }

    private func apply(_ found: SourcePartition, then: @escaping StoreClient.Then<Void>) {
        let (leads, end) = cell.locked { ($0.leaderEpoch != nil, $0.log.logEndOffset) }
        if leads, known.map({ !found.continues($0) }) ?? (found.catalog.endOffset < end) {
            report(.truncated(cell.topicPartition, end: end))
        }
        known = found
        let cell = cell
        let durability = context.host.durability
        let nowMs = context.scheduler.wallMs
        context.scheduler.inBackground({ cell.serve(found, durability, nowMs: nowMs) }) {
            [context] result in
            switch result {
            case .success(let wakes):
                context.effects.outcome.wakes += wakes
                then(.success(()))
            case .failure(let error):
                if case .io(let cause) = error {
                    context.effects.outcome.failures.append((cell.logDirectory, cause))
                }
                then(.failure(StoreError(.localFile, "\(error)")))
            }
        }
    }

    private func finish(_ result: Result<Void, StoreError>, startedAt startMs: Int64) {
        var failure: StoreError?
        let interval = context.number(.martletRemoteSourcePollMs)
        switch result {
        case .success:
            failures = 0
            dueMs = startMs.saturatingSum(interval)
        case .failure(let error):
            failure = error
            failures += 1
            let delay = min(interval, context.backoffMs(afterFailures: failures))
            dueMs = context.scheduler.monotonicMs + delay
            if polled?.source?.id != nil || failures == Self.quietFailures {
                report(.pollFailed(cell.topicPartition, reason: error.description))
            }
        }
        let callbacks = current ?? []
        current = nil
        if !next.isEmpty { start() }
        for callback in callbacks { callback(failure) }
    }

    private func report(_ event: SourceEvent) { context.host.report(.source(event)) }
}

extension PartitionReplica {
    /// Returns whether this is a read-only partition whose source has never been loaded, so that it
    /// has no offsets.
    package func isSourceUnknown(_ remote: RemoteTier?) -> Bool {
        log.config.isReadOnly && log.logEndOffset == .zero && remote == nil
    }
}

extension PartitionCell {
    /// Sets the remote segments and, on the leader, advances the log's offsets to the source's.
    /// Returns the requests to wake. Blocks on the disk.
    fileprivate func serve(
        _ source: SourcePartition, _ durability: Durability, nowMs: Int64
    ) -> Result<[WaitTicket], LogError> {
        let wakes: [WaitTicket]
        do throws(LogError) {
            wakes = try betweenFlushes { () throws(LogError) -> [WaitTicket] in
                let replica = enter()
                defer { leave() }
                let hasMoved = try Self.advance(replica, to: source.stableOffsets, nowMs: nowMs)
                remote = RemoteTier(catalog: source.catalog, store: .source)
                replica.log.uploadedEnd = replica.log.logEndOffset
                guard hasMoved else { return [] }
                return replica.logStartOffsetMoved() + replica.appended(durability: durability)
            }
        } catch {
            return .failure(error)
        }
        do throws(FileError) {
            let synced = try flush(durability) {
                $0.leaderEpoch != nil && $0.log.flushedOffset < $0.log.logEndOffset
            }
            return .success(wakes + synced)
        } catch {
            return .failure(.io(error))
        }
    }

    /// Returns whether an offset has changed. Neither ever decreases.
    private static func advance(
        _ replica: PartitionReplica, to offsets: Range<Offset>, nowMs: Int64
    ) throws(LogError) -> Bool {
        guard let epoch = replica.leaderEpoch else { return false }
        let log = replica.log
        let start = max(log.logStartOffset, offsets.lowerBound)
        let end = max(log.logEndOffset, offsets.upperBound)
        guard start > log.logStartOffset || end > log.logEndOffset else { return false }
        sometimes(.tierSourceStartRaised, when: start > log.logStartOffset)
        try log.restart(.readOnly(start..<end), now: nowMs)
        // A follower that has led in an earlier epoch needs the end of that epoch.
        log.begin(epoch: epoch)
        return true
    }
}

extension LogRestart {
    /// Returns the state of a read-only partition that serves these offsets, all in epoch 0.
    package static func readOnly(_ offsets: Range<Offset>) -> LogRestart {
        LogRestart(
            offset: offsets.upperBound, logStartOffset: offsets.lowerBound,
            epochs: [EpochStart(epoch: LeaderEpoch(0), startOffset: offsets.lowerBound)],
            producerSnapshot: nil)
    }
}
