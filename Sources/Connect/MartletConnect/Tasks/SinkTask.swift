import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
import KafkaWire
import MartletClient
import Synchronization

/// Runs one sink task. It consumes records as a member of the connector's group, then converts,
/// transforms and writes them. It commits offsets once the external system has stored the records.
///
/// Polls, writes and rebalances are serialized, so a connector never sees concurrent calls or
/// records of a revoked partition.
final class SinkTask<Sink: SinkConnector>: Sendable {
    private struct Progress {
        var offsets = SinkOffsets()
        var open: Set<TopicPartition> = []
        /// Partitions whose pending records must be discarded, because they were revoked or
        /// rewound.
        var dropped: Set<TopicPartition> = []
        /// The last written batch of each partition.
        var written: [TopicPartition: ConsumedInput] = [:]
        var nextCommit: ContinuousClock.Instant

        /// Drops a partition's offsets if they belong to a deleted topic with the same name.
        mutating func checkTopic(of partition: TopicPartition, _ consumer: Consumer) {
            guard let last = written[partition], !consumer.owns(last) else { return }
            written[partition] = nil
            offsets.revoke([partition])
            offsets.assign([partition])
        }
    }
    private typealias Item = (original: ConsumerRecord, record: SinkRecord)
    /// Records that were consumed but not yet written.
    private struct Pending {
        var items: [Item] = []
        /// The first offset and the end of each batch.
        var batches: [(first: Int64, end: ConsumedInput)] = []
    }

    private let task: TaskRun
    private let consumer: Consumer
    private let deadLetters: DeadLetterQueue?
    private let mutex = AsyncMutex()
    private let progress: Mutex<Progress>

    init(_ task: TaskRun) throws {
        self.task = task
        consumer = try Consumer(task.clients.consumer(task.id), logger: task.log)
        deadLetters = try DeadLetterQueue(task)
        progress = Mutex(Progress(nextCommit: .now + task.worker.flushInterval))
    }

    /// Runs until the task is cancelled, or throws on a fatal error.
    func run() async throws {
        let sink: Sink
        do {
            try await deadLetters?.create()
            sink = try await task.connector(Sink.self)
        } catch {
            await end(nil)
            throw error
        }
        let outcome = await result {
            try subscribe(sink)
            task.started()
            try await run(sink)
        }
        await end(sink)
        try outcome.get()
    }

    /// Attempts a final commit of the written records, and leaves the group.
    private func end(_ sink: Sink?) async {
        await unlessCancelled {
            if let sink { await self.commitLast(sink) }
            await self.consumer.close()
            await sink?.stop()
            await self.deadLetters?.close()
        }
    }

    private func run(_ sink: Sink) async throws {
        var pipeline = task.pipeline
        var delays = Backoff.connect(longest: task.errors.maxDelay)
        var pending = Pending()
        while !Task.isCancelled {
            await task.gate.pass()
            // Cancellation opens the gate of a paused task, which must not write.
            if Task.isCancelled { return }
            let failure = try await mutex.take { () -> RetriableError? in
                if pending.batches.isEmpty {
                    let batches: [ConsumerBatch]
                    do { batches = try await read() } catch let error as ClientError
                        where error.isRetriable
                    {
                        return RetriableError(error.description)
                    }
                    if task.gate.isPaused {
                        unread(batches)
                    } else {
                        pending = try await convert(batches, sink, &pipeline)
                    }
                }
                let failure = try await write(&pending, to: sink)
                try await commitWhenDue(sink)
                return failure
            }
            guard let failure else {
                delays.reset()
                task.retries.clear()
                continue
            }
            // Back off outside the mutex, so that rebalances proceed while the external system is
            // down.
            try await task.wait(&delays, after: failure)
        }
    }

    // MARK: Rebalances

    private func subscribe(_ sink: Sink) throws {
        let rebalance: @Sendable (RebalanceEvent) async -> Void = { event in
            await self.mutex.take { await self.handle(event, sink) }
        }
        let topics = (task.config["topics"] ?? "").commaSeparated.filter { !$0.isEmpty }
        guard topics.isEmpty else {
            return try consumer.subscribe(to: topics, onRebalance: rebalance)
        }
        let pattern = task.config["topics.regex"] ?? ""
        let regex = try JavaPattern(pattern, of: "topics.regex")
        try consumer.subscribe(
            pattern: pattern, matching: { regex.matches($0) }, onRebalance: rebalance)
    }

    private func handle(_ event: RebalanceEvent, _ sink: Sink) async {
        switch event {
        case .assigned(let partitions):
            // Resume the partitions, since those that this task owned before were paused when they
            // were revoked.
            try? consumer.resume(partitions)
        case .revoked(let partitions):
            // Pause the revoked partitions, so that none of their records arrives between the
            // offset commit and the revocation.
            try? consumer.pause(partitions)
            if case .failure(let error) = await result({ try await commit(sink, partitions) }) {
                task.log.warning(
                    """
                    task \(task.id) could not commit offsets before its partitions were revoked: \
                    \(error)
                    """
                )
            }
            await forget(partitions, sink)
        case .lost(let partitions): await forget(partitions, sink)
        }
    }

    private func forget(_ partitions: [TopicPartition], _ sink: Sink) async {
        let closed = progress.withLock { progress in
            progress.offsets.revoke(partitions)
            for partition in partitions { progress.written[partition] = nil }
            progress.dropped.formUnion(partitions)
            defer { progress.open.subtract(partitions) }
            return partitions.filter(progress.open.contains)
        }
        if !closed.isEmpty { await sink.close(closed) }
    }

    // MARK: Records

    /// Polls for up to `max.poll.records` records. Returns none if a commit is due or a rebalance
    /// is waiting.
    private func read() async throws -> [ConsumerBatch] {
        let wait = progress.withLock { $0.nextCommit } - .now
        let consumer = consumer
        let first = Task { try await consumer.poll(timeout: max(wait, .zero)) }
        mutex.onContention { first.cancel() }
        let found = await withTaskCancellationHandler {
            await first.result
        } onCancel: {
            first.cancel()
        }
        guard var next = try found.get() else { return [] }
        var batches: [ConsumerBatch] = []
        var count = 0
        while true {
            batches.append(next)
            count += next.records.count
            guard count < task.clients.pollLimit else { return batches }
            do {
                guard let more = try await consumer.poll(timeout: .zero) else { return batches }
                next = more
            } catch {
                // The task continues after a retriable error.
                unread(batches)
                throw error
            }
        }
    }

    /// Seeks back to the first records of batches that the task does not process.
    private func unread(_ batches: [ConsumerBatch]) {
        for batch in batches.reversed() {
            guard let first = batch.records.first else { continue }
            // Ignore a failed seek: the partition was revoked, and its new owner reads it from the
            // last commit.
            try? consumer.seek(batch.partition, to: first.offset)
        }
    }

    private func convert(
        _ batches: [ConsumerBatch], _ sink: Sink, _ pipeline: inout RecordPipeline
    ) async throws -> Pending {
        var pending = Pending()
        progress.withLock { $0.dropped = [] }
        for batch in batches {
            guard let first = batch.records.first else { continue }
            try await open(batch.partition, sink)
            for original in batch.records {
                if let record = try await convert(original, &pipeline) {
                    pending.items.append((original, record))
                }
            }
            pending.batches.append((first.offset.rawValue, ConsumedInput(after: batch)))
        }
        return pending
    }

    private func open(_ partition: TopicPartition, _ sink: Sink) async throws {
        let isNew = progress.withLock { progress in
            progress.offsets.assign([partition])
            return progress.open.insert(partition).inserted
        }
        guard isNew else { return }
        task.usesTopic(partition.topic)
        try await sink.open([partition])
    }

    /// Converts and transforms a record. Returns nil if it is filtered out or skipped.
    private func convert(
        _ record: ConsumerRecord, _ pipeline: inout RecordPipeline
    ) async throws -> SinkRecord? {
        do {
            return try await task.convert(with: &pipeline) { pipeline throws(RecordFailure) in
                try pipeline.fromKafka(
                    KafkaRecord(record), partition: record.partition,
                    offset: record.offset.rawValue, timestampType: record.timestampType)
            }
        } catch let error as RecordFailure {
            try await reject(record, error)
            return nil
        }
    }

    /// Skips a failed record if errors are tolerated; otherwise fails the task.
    private func reject(_ record: ConsumerRecord, _ failure: RecordFailure) async throws {
        let place = "\(record.topic)-\(record.partition) at offset \(record.offset.rawValue)"
        try await deadLetters?.send(record, failure)
        guard task.errors.toleratesErrors else {
            throw RunFailure("cannot process the record from \(place): \(failure)")
        }
        task.skip(failure, "\(place), timestamp \(record.timestamp)")
    }

    /// Writes the pending records and marks them delivered. Returns the error if the write must be
    /// retried.
    private func write(_ pending: inout Pending, to sink: Sink) async throws -> RetriableError? {
        let dropped = progress.withLock { $0.dropped }
        if !dropped.isEmpty {
            pending.items.removeAll { dropped.contains($0.original.place) }
            pending.batches.removeAll { dropped.contains($0.end.partition) }
        }
        do {
            if !pending.items.isEmpty { try await sink.write(pending.items.map(\.record)) }
        } catch let error as RetriableError {
            return error
        } catch let error as RejectedRecords {
            for (index, reason) in error.reasons.sorted(by: { $0.key < $1.key })
            where pending.items.indices.contains(index) {
                let failure = RecordFailure(
                    .write, Sink.className,
                    exception: "org.apache.kafka.connect.errors.ConnectException", reason)
                try await reject(pending.items[index].original, failure)
            }
        }
        progress.withLock { progress in
            for (first, end) in pending.batches {
                progress.checkTopic(of: end.partition, consumer)
                progress.offsets.deliver(end.partition, from: first, to: end.next.offset.rawValue)
                progress.written[end.partition] = end
            }
        }
        pending = Pending()
        return nil
    }

    // MARK: Commits

    private func commitWhenDue(_ sink: Sink) async throws {
        let isDue = progress.withLock { progress in
            guard ContinuousClock.now >= progress.nextCommit else { return false }
            progress.nextCommit = .now + task.worker.flushInterval
            return true
        }
        if isDue { try await commit(sink) }
    }

    /// Commits the offsets of the records that the external system has stored.
    ///
    /// - Parameter partitions: the partitions to commit, or nil for all.
    private func commit(_ sink: Sink, _ partitions: [TopicPartition]? = nil) async throws {
        let delivered = progress.withLock { $0.offsets.uncommitted(of: partitions) }
        guard !delivered.isEmpty else { return }
        try await deadLetters?.flush()
        let reply: [TopicPartition: Int64]
        do {
            try await sink.flush()
            reply = try await sink.committable(delivered)
        } catch {
            guard partitions == nil else { throw error }
            return rewind(error)
        }
        let offsets = progress.withLock { progress in
            for partition in delivered.keys { progress.checkTopic(of: partition, consumer) }
            return progress.offsets.committable(reply, of: delivered)
                .filter { progress.written[$0.key] != nil }
        }
        guard !offsets.isEmpty else { return }
        do throws(ClientError) {
            try await consumer.commit(offsets.mapValues { CommittedOffset(Offset($0)) })
            progress.withLock { $0.offsets.commit(offsets) }
        } catch {
            // Only log a failed offset commit; the next commit includes these offsets.
            task.log.warning("task \(task.id) cannot commit its offsets: \(error)")
        }
    }

    /// Seeks back to the last commit, to redeliver records that the external system may have lost.
    private func rewind(_ error: any Error) {
        task.log.warning(
            "task \(task.id) is rewinding to its last committed offsets after an error: \(error)")
        let starts = progress.withLock { progress in
            for partition in progress.open { progress.checkTopic(of: partition, consumer) }
            let starts = progress.offsets.rewind()
            progress.dropped.formUnion(starts.keys)
            return starts
        }
        for (partition, offset) in starts {
            // Ignore a failed seek: the partition was revoked, and its new owner reads it from the
            // last commit.
            try? consumer.seek(partition, to: Offset(offset))
        }
    }

    private func commitLast(_ sink: Sink) async {
        let outcome = await mutex.take { await result { try await self.commit(sink) } }
        if case .failure(let error) = outcome {
            task.log.error("task \(task.id) is stopping without committing its offsets: \(error)")
        }
    }
}

extension ConsumerRecord {
    fileprivate var place: TopicPartition { TopicPartition(topic: topic, partition: partition) }
}

extension KafkaRecord {
    fileprivate init(_ record: ConsumerRecord) {
        self.init(
            topic: record.topic, key: record.key, value: record.value, headers: record.headers,
            timestamp: record.timestamp < 0 ? nil : record.timestamp)
    }
}
