import ClientCore
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
import KafkaWire
import MartletClient
import Synchronization

/// Runs one sink task: the I/O shell around `SinkCore`. It consumes records as a member of the
/// connector's group, and commits offsets once the external system has stored the records.
///
/// Steps, rebalances and pauses are serialized, so a connector never sees concurrent calls or
/// records of a revoked partition.
final class SinkTask<Sink: SinkConnector>: Sendable {
    private let task: TaskRun
    private let consumer: Consumer
    private let deadLetters: DeadLetterQueue?
    private let input: InputErrors
    private let mutex = AsyncMutex()
    private let core: Mutex<SinkCore>

    private static var now: ClientInstant { ClientLoop<ConsumerCore>.now }

    init(_ task: TaskRun) throws {
        self.task = task
        var settings = try task.clients.consumer(task.id)
        var commitInterval = task.worker.flushInterval
        // The consumer's own commits would include records that are not written yet.
        if let group = settings.group, group.commitsAutomatically {
            commitInterval = min(commitInterval, group.commitInterval)
            settings.group?.commitsAutomatically = false
        }
        let size = WriteSize(
            limit: task.clients.maxPollRecords,
            pollInterval: settings.group?.rebalanceTimeout ?? .seconds(300),
            stopTimeout: task.worker.stopTimeout)
        core = Mutex(
            SinkCore(
                size: size, commitInterval: commitInterval, maxBackoffMs: task.errors.maxDelay,
                now: Self.now))
        consumer = try Consumer(settings, logger: task.log)
        deadLetters = try DeadLetterQueue(task)
        input = InputErrors(consumer, task.context)
    }

    /// Runs until the task is cancelled, or throws on a fatal error.
    func run() async throws {
        let writer: SinkWriter<Sink>
        do {
            try await task.retrying { try await deadLetters?.create() }
            writer = SinkWriter(try await task.connector(Sink.self), task, deadLetters)
        } catch {
            await end(nil)
            throw error
        }
        let outcome = await result {
            try subscribe(writer)
            task.gate.onPause { await self.pause(writer) }
            task.started()
            try await task.watchingProgress {
                self.input.update()
                let stall = self.core.withLock { $0.stall(at: Self.now) }
                self.deadLetters?.reportObstacle(isStalled: stall != nil)
                return stall
            } during: {
                try await run(writer)
            }
        }
        await end(writer)
        try outcome.get()
    }

    /// Attempts a final commit of the written records, and leaves the group.
    private func end(_ writer: SinkWriter<Sink>?) async {
        task.gate.onPause(nil)
        await unlessCancelled {
            if let writer {
                await self.mutex.take {
                    await self.commit(writer, before: "it stopped")
                    // A pause that is still waiting must not flush a connector that is stopping.
                    self.core.withLock { $0.finishPause() }
                }
            }
            await self.consumer.close()
            await writer?.sink.stop()
            await self.deadLetters?.close()
        }
    }

    private func run(_ writer: SinkWriter<Sink>) async throws {
        while !Task.isCancelled {
            let wait = try await mutex.take { () -> (time: Duration, isPause: Bool)? in
                // The task may have been cancelled while this call waited for a rebalance.
                if Task.isCancelled { return nil }
                let isPaused = task.gate.isPaused
                switch core.withLock({ $0.next(isPaused: isPaused, now: Self.now) }) {
                case .read(let deadline): try await read(until: deadline)
                case .write: try await finishingStep { try await self.write(writer) }
                case .commit: try await finishingStep { try await self.commit(writer) }
                case .wait(let deadline): return (deadline - Self.now, isPaused)
                }
                return nil
            }
            // Wait outside the mutex, so that rebalances proceed.
            guard let wait else { continue }
            await consumer.keepingMembership {
                await task.gate.sleep(for: wait.time, isPause: wait.isPause)
            }
        }
    }

    /// Runs a step that a stop interrupts only after `task.shutdown.graceful.timeout.ms`, because
    /// the records of an interrupted write are written again.
    private func finishingStep(_ step: @escaping @Sendable () async throws -> Void) async throws {
        let work = Task { try await step() }
        let grace = task.worker.stopTimeout
        try await withTaskCancellationHandler {
            try await work.value
        } onCancel: {
            Task {
                try await Task.sleep(for: grace)
                work.cancel()
            }
        }
    }

    /// Waits for the step in progress, and commits. The connector is not called again until the
    /// task resumes, except to close partitions.
    private func pause(_ writer: SinkWriter<Sink>) async {
        await mutex.take {
            guard task.gate.isPaused, !consumer.isClosed else { return }
            await commit(writer, before: "it paused")
            core.withLock { $0.finishPause() }
        }
    }

    // MARK: Rebalances

    private func subscribe(_ writer: SinkWriter<Sink>) throws {
        let rebalance: @Sendable (RebalanceEvent) async -> Void = { event in
            await self.mutex.take { await self.handle(event, writer) }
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

    private func handle(_ event: RebalanceEvent, _ writer: SinkWriter<Sink>) async {
        switch event {
        case .assigned: break
        case .revoked(let partitions):
            input.reportResets()
            await commit(writer, before: "its partitions were revoked")
            await forget(partitions, writer)
        case .lost(let partitions): await forget(partitions, writer)
        }
    }

    private func forget(_ partitions: [TopicPartition], _ writer: SinkWriter<Sink>) async {
        core.withLock { $0.revoke(partitions, now: Self.now) }
        await writer.close(partitions)
    }

    // MARK: Records

    /// Polls until the next write is full or no more records are ready. The wait for the first
    /// batch also ends if a rebalance or a pause needs the mutex.
    private func read(until deadline: ClientInstant) async throws {
        let consumer = consumer
        let first = Task { try await consumer.poll(timeout: max(deadline - Self.now, .zero)) }
        mutex.onContention { first.cancel() }
        do {
            var next = try await withTaskCancellationHandler {
                try await first.value
            } onCancel: {
                first.cancel()
            }
            while let batch = next {
                let wantsInput = core.withLock { core in
                    core.receive(batch)
                    return core.wantsInput
                }
                next = wantsInput ? try await consumer.poll(timeout: .zero) : nil
            }
        } catch let error as ClientError where error.mayBeCorrected {
            // The consumer repeats the request by itself, and continues with its other partitions.
            // Its error is in the status until then.
            input.update()
        }
        input.reportResets()
        core.withLock { $0.finishRead() }
    }

    private func write(_ writer: SinkWriter<Sink>) async throws {
        // A large batch takes many writes, with no poll between them.
        await consumer.keepingMembership {}
        if let records = core.withLock({ $0.startWrite(owns: consumer.owns) }) {
            await writer.begin(records)
        }
        let start = Self.now
        do { try await writer.write() } catch let error as RetriableError {
            var random = SystemRandomNumberGenerator()
            let delay = core.withLock { $0.failWrite(now: Self.now, using: &random) }
            return task.context.reportRetry(error, in: delay)
        }
        core.withLock { $0.finishWrite(took: Self.now - start, owns: consumer.owns) }
        task.retries.clear()
    }

    // MARK: Commits

    /// Commits the offsets of the records that the external system has stored.
    ///
    /// - Throws: `RunFailure` if a record could not be written to the dead letter queue.
    private func commit(_ writer: SinkWriter<Sink>) async throws {
        let delivered = core.withLock { $0.unflushed }
        if !delivered.isEmpty {
            try await deadLetters?.flush()
            do {
                try await writer.sink.flush()
                let reply = try await writer.sink.committable(delivered)
                core.withLock { $0.flushed(reply, now: Self.now) }
                task.context.reportRecovery(of: "its flush")
            } catch {
                return await rewind(after: error, writer)
            }
        }
        let offsets = core.withLock { core in
            // The offsets of a deleted topic can never be committed.
            core.committable { consumer.owns($0) && !consumer.isMissing(topic: $0.partition.topic) }
        }
        do throws(ClientError) {
            if !offsets.isEmpty {
                try await consumer.commit(offsets.mapValues { CommittedOffset(Offset($0)) })
            }
            core.withLock { $0.finishCommit(succeeded: true, now: Self.now) }
            task.context.reportRecovery(of: "its offset commit")
        } catch {
            core.withLock { $0.finishCommit(succeeded: false, now: Self.now) }
            let message = "cannot commit its offsets: \(error)"
            guard !error.isRebalance else { return task.log.warning("task \(task.id) \(message)") }
            task.context.reportError(message, of: "its offset commit")
        }
    }

    /// Commits outside a step. An error is only logged, because it recurs at the next commit.
    private func commit(_ writer: SinkWriter<Sink>, before event: String) async {
        do { try await commit(writer) } catch {
            task.log.error("task \(task.id) could not commit its offsets before \(event): \(error)")
        }
    }

    /// Seeks back to the last commit, to redeliver records that the external system may have lost.
    private func rewind(after error: any Error, _ writer: SinkWriter<Sink>) async {
        task.context.reportError(
            "rewinding to the last committed offsets after an error: \(error)", of: "its flush")
        let starts = core.withLock { $0.failFlush(now: Self.now, owns: consumer.owns) }
        await writer.discard(Set(starts.keys))
        for (partition, offset) in starts {
            // Ignore a failed seek: the partition was revoked, and its new owner reads it from the
            // last commit.
            try? consumer.seek(partition, to: Offset(offset))
        }
    }
}
