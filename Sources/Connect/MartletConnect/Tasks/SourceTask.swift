import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient
import Synchronization

/// Runs one source task. It passes the source's records to a `SourceSender`, and stores their
/// offsets once they are acknowledged.
final class SourceTask<Source: SourceConnector>: Sendable {
    private typealias Sender = SourceSender<Source>

    /// The longest time in milliseconds between two attempts to write to a denied topic.
    private static var maxDenialDelay: Int64 { 10_000 }

    private let task: TaskRun
    private let producer: Producer
    private let writer: RecordWriter
    private let commits: SourceCommits
    /// The source, or nil until it has started.
    private let source = Mutex<Source?>(nil)
    /// Serializes batches, retries of denied records, and pauses.
    private let sending = AsyncMutex()
    /// Started when the task is cancelled. After `offset.flush.timeout.ms` it closes the producer
    /// without flushing, to unblock calls that wait for Kafka.
    private let abandonTimer = Mutex<Task<Void, Never>?>(nil)
    /// Topics whose records are sent one at a time, so that a rejection identifies its record.
    private let unbatchedTopics: Set<String>

    private init(_ task: TaskRun, unbatchedTopics: Set<String>) throws {
        self.task = task
        self.unbatchedTopics = unbatchedTopics
        producer = try TopicCreator.producer(task, task.clients.producer(task.id))
        writer = try RecordWriter(task, producer)
        commits = SourceCommits(task)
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
        let sender = Sender(
            task, source, producer, writer, commits, unbatchedTopics: unbatchedTopics)
        task.gate.onPause { await self.pause(sender) }
        defer { task.gate.onPause(nil) }
        try await task.watchingProgress(stall) {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await self.send(allOf: source, sender) }
                group.addTask { try await self.retryDenials(sender) }
                group.addTask { try await self.storeOffsetsPeriodically() }
                group.addTask {
                    for await failure in sender.failures.stream { throw failure }
                }
                defer { group.cancelAll() }
                _ = try await group.next()
            }
        }
    }

    /// Returns why the task is stalled, or nil if it is not.
    @Sendable private func stall() -> String? {
        let stall = commits.stall()
        task.context.report(stall == nil ? nil : producer.obstacle, of: "its producer")
        return stall
    }

    // MARK: Records

    private func send(allOf source: Source, _ sender: Sender) async throws {
        var delays = Backoff.connect(longest: task.errors.maxDelay)
        while !Task.isCancelled {
            do {
                let offsets = try await task.offsets.offsets(of: task.id.connector)
                var pipeline = task.pipeline
                for try await batch in try await source.batches(after: offsets) {
                    try await task.gate.whenOpen(holding: sending) {
                        for record in batch { try await sender.send(record, &pipeline) }
                    }
                    if !batch.isEmpty { delays.reset() }
                    task.retries.clear()
                    await sender.waitForRoom()
                }
                if !Task.isCancelled { try await finish(sender) }
            } catch let error as RetriableError {
                // The source restarts from the stored offsets.
                try await storeAll(sender)
                commits.restart()
                try await task.context.wait(&delays, after: error)
            }
        }
    }

    private func retryDenials(_ sender: Sender) async throws {
        var pipeline = task.pipeline
        var delays = Backoff.connect(longest: min(task.errors.maxDelay, Self.maxDenialDelay))
        while true {
            await sender.waitForDenial()
            try await Task.sleep(for: .milliseconds(delays.next()))
            try await task.gate.whenOpen(holding: sending) {
                if try await sender.retryDenials(&pipeline) { delays.reset() }
            }
        }
    }

    /// Stores the final offsets of an exhausted source, then idles until the task is cancelled.
    private func finish(_ sender: Sender) async throws {
        try await storeAll(sender)
        task.log.info("task \(task.id) has reached the end of its source")
        task.finished()
        while !Task.isCancelled { try await Task.sleep(for: .seconds(3600)) }
    }

    /// Waits for the batch in progress and the records in flight, and stores their offsets.
    private func pause(_ sender: Sender) async {
        // A failed flush reaches the task through `failures`.
        let flush = await sending.take { await result { try await sender.flush() } }
        if case .success = flush { await commits.storeOrReport(whenStored: notifySource) }
    }

    // MARK: Offsets

    private func storeOffsetsPeriodically() async throws {
        while true {
            try await Task.sleep(for: task.worker.flushInterval)
            await commits.storeOrReport(whenStored: notifySource)
        }
    }

    /// Waits until all of the source's records are written and their offsets are stored.
    private func storeAll(_ sender: Sender) async throws {
        while try await !sending.take({ try await sender.finishSends() }) {
            await sender.waitForRelease()
            try Task.checkCancellation()
        }
        var delays = Backoff.connect(longest: task.errors.maxDelay)
        while await !commits.storeOrReport(whenStored: notifySource) {
            try await Task.sleep(for: .milliseconds(delays.next()))
        }
    }

    private func notifySource(_ offsets: SourceCommits.Offsets) {
        source.withLock { $0 }?.stored(offsets)
    }

    private func storeLastOffsets() async {
        // Close the producer, which is still open if the source connector never started.
        await producer.abandon()
        do { try await commits.store(whenStored: notifySource) } catch {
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
