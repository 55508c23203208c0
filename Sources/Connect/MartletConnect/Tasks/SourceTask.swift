import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient
import Synchronization

/// Runs one source task. It transforms, converts and sends the source's records, and stores their
/// offsets once they are acknowledged.
final class SourceTask<Source: SourceConnector>: Sendable {
    private let task: TaskRun
    private let producer: Producer
    private let writer: RecordWriter
    /// Sent records whose offsets have not been stored yet.
    private let submitted = Mutex(SubmittedRecords<ConnectMap, ConnectMap>())
    /// The approximate size of the records in flight.
    private let pendingBytes = Atomic(0)
    /// The source, or nil until it has started.
    private let source = Mutex<Source?>(nil)
    /// Offsets that could not be stored yet, oldest first.
    private let unstored = Mutex<[(partition: ConnectMap, offset: ConnectMap?)]>([])
    /// Serializes offset commits, so that they stay in order.
    private let storing = AsyncMutex()
    /// Started when the task is cancelled. After `offset.flush.timeout.ms` it closes the producer
    /// without flushing, to unblock calls that wait for Kafka.
    private let abandonTimer = Mutex<Task<Void, Never>?>(nil)
    /// The first failed send that `errors.tolerance` does not skip. It ends this run of the task.
    private let failure = Mutex<ProduceFailure?>(nil)
    /// Delivers an asynchronous send failure to the task, so that it fails even while its source is
    /// idle.
    private let failures = AsyncStream<ProduceFailure>.makeStream(
        bufferingPolicy: .bufferingOldest(1))
    /// Topics whose records are sent one at a time, so that a rejection identifies its record.
    private let unbatchedTopics: Set<String>

    private init(_ task: TaskRun, unbatchedTopics: Set<String>) throws {
        self.task = task
        self.unbatchedTopics = unbatchedTopics
        producer = try Producer(task.clients.producer(task.id), logger: task.log)
        writer = try RecordWriter(task, producer)
    }

    /// Runs a task until it is cancelled or fails.
    ///
    /// A broker rejects a whole batch for one invalid record. To skip only that record, the source
    /// restarts from its stored offsets, which keeps the order, and stops batching for that topic.
    static func run(_ task: TaskRun) async throws {
        var unbatchedTopics: Set<String> = []
        while true {
            do {
                return try await SourceTask(task, unbatchedTopics: unbatchedTopics).run()
            } catch let failure as ProduceFailure
                where failure.cause == .batch && task.errors.toleratesErrors
            {
                try Task.checkCancellation()
                unbatchedTopics.insert(failure.topic)
                task.log.warning(
                    """
                    task \(task.id) is restarting and will send records to \(failure.topic) one at \
                    a time, to isolate the invalid ones: \(failure)
                    """
                )
            }
        }
    }

    private func run() async throws {
        let outcome = await withTaskCancellationHandler {
            await result {
                let source = try await task.connector(Source.self)
                task.started()
                let outcome = await result { try await self.run(source) }
                await unlessCancelled {
                    // Flush before `stop`: the source may need to acknowledge records to the
                    // external system.
                    await self.producer.abandon(afterFlushingFor: self.task.worker.flushTimeout)
                    await source.stop()
                }
                try outcome.get()
            }
        } onCancel: {
            abandonTimer.withLock { $0 = Task { await self.abandonLater() } }
        }
        // Store the offsets of acknowledged records, so that they are not redelivered.
        await unlessCancelled { await self.storeLastOffsets() }
        abandonTimer.withLock { $0?.cancel() }
        try outcome.get()
    }

    private func abandonLater() async {
        let wait = await result { try await Task.sleep(for: task.worker.flushTimeout) }
        if case .success = wait { await producer.abandon() }
    }

    private func run(_ source: Source) async throws {
        self.source.withLock { $0 = source }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.send(allOf: source) }
            group.addTask { try await self.storeOffsetsPeriodically() }
            group.addTask {
                for await failure in self.failures.stream { throw failure }
            }
            defer { group.cancelAll() }
            _ = try await group.next()
        }
    }

    // MARK: Records

    private func send(allOf source: Source) async throws {
        var delays = Backoff.connect(longest: task.errors.maxDelay)
        while !Task.isCancelled {
            do {
                let offsets = try await task.offsets.offsets(of: task.id.connector)
                var pipeline = task.pipeline
                for try await batch in try await source.batches(after: offsets) {
                    await task.gate.pass()
                    // Cancellation opens the gate, and a source may keep yielding after it.
                    if Task.isCancelled { return }
                    for record in batch { try await send(record, of: source, &pipeline) }
                    if !batch.isEmpty { delays.reset() }
                    task.retries.clear()
                }
                if !Task.isCancelled { try await finish() }
            } catch let error as RetriableError {
                // Flush and store the offsets before retrying, because the source restarts from the
                // stored offsets.
                try await flush()
                try await storeOffsets()
                try await task.wait(&delays, after: error)
            }
        }
    }

    /// Stores the final offsets of an exhausted source, then idles until the task is cancelled.
    private func finish() async throws {
        try await flush()
        try await storeOffsets()
        task.log.info("task \(task.id) has reached the end of its source")
        task.finished()
        while !Task.isCancelled { try await Task.sleep(for: .seconds(3600)) }
    }

    private func send(
        _ record: SourceRecord, of source: Source, _ pipeline: inout RecordPipeline
    ) async throws {
        let ticket = submitted.withLock {
            $0.submit(record.sourcePartition, record.sourceOffset)
        }
        var converted: KafkaRecord?
        do {
            converted = try await task.convert(with: &pipeline) { pipeline throws(RecordFailure) in
                try pipeline.toKafka(record.record)
            }
        } catch let error as RecordFailure where task.errors.toleratesErrors {
            task.skip(error, record.location)
        }
        guard let converted else { return drop(record, ticket, of: source) }
        let topic = converted.topic
        let size = record.record.approximateSize
        let pending = pendingBytes.add(size, ordering: .relaxed).newValue
        do throws(ProduceFailure) {
            try await writer.send(converted) { [self] result in
                pendingBytes.subtract(size, ordering: .relaxed)
                switch result {
                case .success(let metadata):
                    source.delivered(record, at: metadata)
                    task.usesTopic(topic)
                    submitted.withLock { $0.acknowledge(ticket) }
                case .failure(let error):
                    handle(ProduceFailure(topic, error), record, ticket, of: source)
                }
            }
        } catch {
            pendingBytes.subtract(size, ordering: .relaxed)
            guard isTolerated(error) else { throw error }
            handle(error, record, ticket, of: source)
        }
        if pending > RecordWriter.maxPendingBytes || unbatchedTopics.contains(topic) {
            try await flush()
        }
    }

    private typealias Ticket = SubmittedRecords<ConnectMap, ConnectMap>.Ticket

    /// Lets the offsets advance past a record that is not written to Kafka.
    private func drop(_ record: SourceRecord, _ ticket: Ticket, of source: Source) {
        source.leftOut(record)
        submitted.withLock { $0.acknowledge(ticket) }
    }

    private func isTolerated(_ failure: ProduceFailure) -> Bool {
        guard task.errors.toleratesErrors else { return false }
        switch failure.cause {
        case .record: return true
        case .batch: return unbatchedTopics.contains(failure.topic)
        case .environment: return false
        }
    }

    /// Handles a failed send: skips the record if the failure is tolerated, or else fails the task
    /// without storing the record's offset. May run on an event loop.
    private func handle(
        _ error: ProduceFailure, _ record: SourceRecord, _ ticket: Ticket, of source: Source
    ) {
        guard isTolerated(error) else {
            failure.withLock { $0 = $0 ?? error }
            failures.continuation.yield(error)
            return
        }
        task.skip(error.recordFailure, record.location)
        drop(record, ticket, of: source)
    }

    /// Waits for all records in flight. Throws if one of them failed and was not skipped.
    private func flush() async throws {
        try await producer.flush()
        if let failure = failure.withLock({ $0 }) { throw failure }
    }

    // MARK: Offsets

    private func storeOffsetsPeriodically() async throws {
        while true {
            try await Task.sleep(for: task.worker.flushInterval)
            do { try await storeOffsets() } catch {
                // The offsets are kept and included in the next attempt.
                task.log.error("task \(task.id) cannot commit its source offsets: \(error)")
            }
        }
    }

    /// Stores the source offsets of the acknowledged records.
    private func storeOffsets() async throws {
        try await storing.take {
            let found = submitted.withLock { $0.takeCommittable() }.filter { !$0.position.isEmpty }
            let offsets = unstored.withLock { offsets in
                for one in found { offsets.append((one.partition, one.position)) }
                return offsets
            }
            guard !offsets.isEmpty, task.isCurrent() else { return }
            try await task.offsets.store(task.id.connector, offsets)
            unstored.withLock { $0 = [] }
            source.withLock { $0 }?.stored(
                offsets.compactMap { one in one.offset.map { (one.partition, $0) } })
        }
    }

    private func storeLastOffsets() async {
        // Close the producer, which is still open if the source connector never started.
        await producer.abandon()
        if case .failure(let error) = await result({ try await self.storeOffsets() }) {
            task.log.error("task \(task.id) cannot commit its final source offsets: \(error)")
        }
        await writer.close()
    }
}

/// Returns the outcome of `body` as a `Result`.
func result<Value: Sendable>(_ body: () async throws -> Value) async -> Result<Value, any Error> {
    do { return .success(try await body()) } catch { return .failure(error) }
}

/// Runs `body` to completion, even if the calling task is cancelled.
func unlessCancelled(_ body: @escaping @Sendable () async -> Void) async {
    await Task { await body() }.value
}
