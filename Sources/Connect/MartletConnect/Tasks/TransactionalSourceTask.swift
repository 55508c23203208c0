import ClientCore
import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient
import Synchronization

/// Runs one exactly-once source task (KIP-618). Records and their offsets are written in the same
/// transaction, so `read_committed` consumers see both or neither.
///
/// A failure aborts the transaction and ends the task. The next task resumes from the last
/// committed transaction.
final class TransactionalSourceTask<Source: SourceConnector>: Sendable {
    private typealias Ended = (record: SourceRecord, place: RecordMetadata?)
    private struct State {
        var transaction: SourceTransaction<ConnectMap, ConnectMap, Ended>
        var isOpen = false
        /// The approximate size of the transaction's records, which are kept until it ends.
        var bytes = 0
        /// The first failed send. If set, the transaction must not be committed.
        var failure: ProduceFailure?
        /// Whether the source has delivered records since the last commit.
        var isWriting = false
        var progress: TaskProgress
    }

    private let task: TaskRun
    private let takeover: TaskTakeover
    private let producer: Producer
    private let writer: RecordWriter
    private let boundary: TransactionBoundary
    private let state: Mutex<State>
    /// Serializes batch writes and commits.
    private let mutex = AsyncMutex()
    /// Delivers the error of a commit before a pause to the task.
    private let failures = AsyncStream<any Error>.makeStream(bufferingPolicy: .bufferingOldest(1))
    /// Started when the task stops. After `offset.flush.timeout.ms` it closes the producer without
    /// flushing, to unblock calls that wait for Kafka.
    private let abandonTimer = Mutex<Task<Void, Never>?>(nil)

    init(_ task: TaskRun, _ takeover: TaskTakeover) throws {
        self.task = task
        self.takeover = takeover
        let id = task.id.transactionalID(group: task.worker.groupID)
        producer = try TopicCreator.producer(
            task, task.clients.producer(task.id, transactionalID: id))
        writer = try RecordWriter(task, producer)
        boundary = TransactionBoundary(task.config, worker: task.worker)
        var interval = task.worker.flushInterval
        if case .interval(let own) = boundary { interval = own }
        let progress = TaskProgress(commitInterval: interval)
        state = Mutex(State(transaction: SourceTransaction(boundary), progress: progress))
    }

    /// Runs until the task is cancelled, or throws on a fatal error.
    func run() async throws {
        let outcome = await withTaskCancellationHandler {
            await result {
                try await task.retrying { try await takeOver() }
                let source = try await task.connector(Source.self)
                task.started()
                let outcome = await result { try await self.run(source) }
                await unlessCancelled { await self.end(source, outcome) }
                try outcome.get()
            }
        } onCancel: {
            abandonLater()
        }
        await unlessCancelled {
            await self.producer.abandon()
            await self.writer.close()
        }
        abandonTimer.withLock { $0?.cancel() }
        try outcome.get()
    }

    /// Schedules closing the producer without flushing after `offset.flush.timeout.ms`, which
    /// bounds all waits for Kafka during shutdown.
    private func abandonLater() {
        let limit = task.worker.flushTimeout
        let producer = producer
        abandonTimer.withLock { abandonTimer in
            guard abandonTimer == nil else { return }
            abandonTimer = Task {
                let wait = await result { try await Task.sleep(for: limit) }
                if case .success = wait { await producer.abandon() }
            }
        }
    }

    /// Fences earlier tasks, then confirms that this task should still run.
    private func takeOver() async throws {
        try await takeover.fenceEarlierTasks()
        try Task.checkCancellation()
        try await producer.initTransactions()
        guard try await takeover.isConfirmed() else {
            task.log.info(
                "task \(task.id) is not starting because its assignment or config has changed")
            // Idle until the worker cancels this outdated task, which it is about to do.
            while true { try await Task.sleep(for: .seconds(3600)) }
        }
    }

    private func run(_ source: Source) async throws {
        task.gate.onPause { await self.pause(source) }
        defer { task.gate.onPause(nil) }
        try await task.watchingProgress(stall) {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await self.write(allOf: source) }
                if case .interval(let interval) = boundary {
                    group.addTask { try await self.commitPeriodically(interval, source) }
                }
                group.addTask {
                    for await failure in self.failures.stream { throw failure }
                }
                defer { group.cancelAll() }
                _ = try await group.next()
            }
        }
    }

    /// Commits the open transaction on a clean stop, or aborts it after a failure.
    private func end(_ source: Source, _ outcome: Result<Void, any Error>) async {
        abandonLater()
        var hasFailed = state.withLock { $0.failure != nil } || !task.isCurrent()
        if case .failure(let error) = outcome, !(error is CancellationError) { hasFailed = true }
        if !hasFailed {
            let last = await result { try await self.mutex.take { try await self.commit(source) } }
            if case .failure(let error) = last {
                task.log.error(
                    "task \(task.id) is stopping without committing its last records: \(error)")
            }
        }
        if producer.isInTransaction {
            let end = await result { try await self.producer.abortTransaction() }
            if case .failure(let error) = end {
                task.log.warning("task \(task.id) cannot abort its open transaction: \(error)")
            }
        }
        await source.stop()
    }

    // MARK: Records

    private func write(allOf source: Source) async throws {
        var delays = Backoff.connect(longest: task.errors.maxDelay)
        while !Task.isCancelled {
            do {
                let offsets = try await takeover.offsets.offsets(of: task.id.connector)
                var pipeline = task.pipeline
                for try await batch in try await source.batches(after: offsets) {
                    try await task.gate.whenOpen(holding: mutex) {
                        try await write(batch, of: source, &pipeline)
                    }
                    if !batch.isEmpty { delays.reset() }
                    task.retries.clear()
                }
                if !Task.isCancelled { try await finish(source) }
            } catch let error as RetriableError {
                // Commit the open transaction before retrying, because the source restarts from the
                // committed offsets.
                try await mutex.take { try await commit(source) }
                try await task.context.wait(&delays, after: error)
            }
        }
    }

    /// Commits the last records of an exhausted source, then idles until the task is cancelled.
    private func finish(_ source: Source) async throws {
        try await mutex.take { try await commit(source) }
        task.log.info("task \(task.id) has reached the end of its source")
        task.finished()
        while true { try await Task.sleep(for: .seconds(3600)) }
    }

    private func write(
        _ batch: [SourceRecord], of source: Source, _ pipeline: inout RecordPipeline
    ) async throws {
        if !batch.isEmpty { state.withLock { $0.isWriting = true } }
        for record in batch {
            if Task.isCancelled { return }
            try await write(record, &pipeline)
        }
        let now = ClientLoop<ProducerCore>.now
        let size = batch.reduce(0) { $0 + $1.record.approximateSize }
        let isDue = state.withLock { state in
            state.bytes += size
            return state.bytes > RecordWriter.maxPendingBytes || state.transaction.isDue(now)
        }
        if isDue { try await commit(source) }
    }

    private func write(_ record: SourceRecord, _ pipeline: inout RecordPipeline) async throws {
        let converted: KafkaRecord?
        do {
            converted = try await task.convert(with: &pipeline) { pipeline throws(RecordFailure) in
                try pipeline.toKafka(record.record)
            }
        } catch let error as RecordFailure {
            guard task.errors.toleratesErrors else { throw error }
            task.skip(error, record.location)
            converted = nil
        }
        if converted != nil { try await begin() }
        let now = ClientLoop<ProducerCore>.now
        let place = state.withLock {
            $0.transaction.add(
                (record, nil), of: record.sourcePartition, at: record.sourceOffset, now: now)
        }
        guard let converted else { return }
        do throws(ProduceFailure) {
            try await writer.send(converted, isLost: { state.withLock { $0.failure != nil } }) {
                [self] result in
                switch result {
                case .success(let found):
                    state.withLock { $0.transaction.records[place].place = found }
                    task.usesTopic(converted.topic)
                case .failure(let error): recordSendFailure(ProduceFailure(converted.topic, error))
                }
            }
        } catch {
            recordSendFailure(error)
            throw error
        }
    }

    private func recordSendFailure(_ failure: ProduceFailure) {
        state.withLock { $0.failure = $0.failure ?? failure }
    }

    // MARK: Transactions

    /// Opens a transaction, unless one is open.
    private func begin() async throws(ClientError) {
        guard !state.withLock({ $0.isOpen }) else { return }
        _ = try await producer.beginTransaction()
        state.withLock { $0.isOpen = true }
    }

    private func commitPeriodically(_ interval: Duration, _ source: Source) async throws {
        while true {
            let now = ClientLoop<ProducerCore>.now
            let end = state.withLock { $0.transaction.end } ?? now + interval
            try await Task.sleep(for: max(end - now, .milliseconds(1)))
            try await mutex.take {
                let now = ClientLoop<ProducerCore>.now
                if state.withLock({ $0.transaction.isDue(now) }) { try await commit(source) }
            }
        }
    }

    /// Writes the offsets of the transaction's records and commits it. The caller must hold
    /// `mutex`.
    private func commit(_ source: Source) async throws {
        guard state.withLock({ !$0.transaction.records.isEmpty }) else { return }
        if let failure = state.withLock({ $0.failure }) { throw failure }
        guard task.isCurrent() else { throw CancellationError() }
        // Open a transaction if all records were filtered out or skipped, since their offsets must
        // still be committed.
        try await begin()
        let offsets = state.withLock { $0.transaction.positions }.filter { !$0.position.isEmpty }
            .map { (partition: $0.partition, offset: Optional($0.position)) }
        for record in takeover.offsets.records(task.id.connector, offsets) {
            try await producer.enqueue(record)
        }
        do throws(ClientError) { try await producer.commitTransaction() } catch {
            throw RunFailure(
                "cannot commit a transaction: \(error). If it timed out, raise "
                    + "producer.override.transaction.timeout.ms or set transaction.boundary=poll"
            )
        }
        let ended = state.withLock { state in
            state.isOpen = false
            state.bytes = 0
            state.isWriting = false
            state.progress.commit()
            return state.transaction.finish()
        }
        await takeover.offsets.committed(task.id.connector, offsets)
        for (record, place) in ended {
            if let place { source.delivered(record, at: place) } else { source.leftOut(record) }
        }
        source.stored(offsets.compactMap { one in one.offset.map { (one.partition, $0) } })
    }

    /// Commits the open transaction, so that a paused task has written all that it will.
    private func pause(_ source: Source) async {
        do { try await mutex.take { try await commit(source) } } catch {
            failures.continuation.yield(error)
        }
    }

    /// Returns why the task is stalled, or nil if it is not.
    @Sendable private func stall() -> String? {
        let now = ClientLoop<ProducerCore>.now
        return state.withLock { state in
            state.progress.observe(hasInput: state.isWriting, now: now)
            return state.progress.stall(at: now)
        }
    }
}

/// The offset storage and the zombie fencing steps that an exactly-once source task needs before it
/// writes (KIP-618).
struct TaskTakeover: Sendable {
    /// The storage for the task's offsets.
    let offsets: any TransactionalOffsets
    /// Waits until the producers of the connector's earlier tasks are fenced.
    let fenceEarlierTasks: @Sendable () async throws -> Void
    /// Reads the config topic to the end, and returns whether the task should still run.
    let isConfirmed: @Sendable () async throws -> Bool
}
