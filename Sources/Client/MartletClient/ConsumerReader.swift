public import ClientCore
import KafkaWire
import ServiceLifecycle
import Synchronization

/// The reading side of a consumer, used by one task at a time. It takes fetched data from the
/// consumer's state machine, decodes it on the reading task, and reports the position back.
///
/// Only the `Consumer` and its sequences retain it, so its end closes the consumer.
@usableFromInline final class ConsumerReader: @unchecked Sendable {
    // Sendable: the properties marked below are accessed only by the reading task, and `isReading`
    // ensures that there is only one.
    private let runner: ConsumerRunner
    private let progress: ReadProgress
    private let settings: ConsumerSettings
    private let hooks: ConsumerHooks?
    private let isReading = Atomic(false)
    // Accessed only by the reading task.
    private var chunk: (whole: FetchedChunk, reader: ChunkReader)?
    /// The current batch, and the chunk's reader before it.
    private var current: (batch: ConsumerBatch, before: ChunkReader)?
    /// The records of the current batch; `given` counts those already returned.
    private var records: ConsumerBatch.Records?
    private var given = 0
    private var serial: UInt64 = 0
    private var seenChanges = 0

    private var loop: ClientLoop<ConsumerCore> { runner.loop }

    init(_ runner: ConsumerRunner, _ settings: ConsumerSettings, _ hooks: ConsumerHooks?) {
        self.runner = runner
        progress = runner.progress
        self.settings = settings
        self.hooks = hooks
    }

    // The loop's timer and connections retain it, so it would remain a member of its group.
    deinit {
        guard !runner.isClosed else { return }
        Task { [runner] in await runner.close(timeout: Consumer.closeTimeout) }
    }

    // MARK: Reading

    /// Returns the next record if the current batch has one. It takes far fewer instructions than
    /// an asynchronous call.
    @usableFromInline func readyRecord() throws(ClientError) -> ConsumerRecord? {
        try begin()
        defer { isReading.store(false, ordering: .releasing) }
        return mayContinue(isSequence: true) ? takeRecord() : nil
    }

    /// Returns the next record, or `nil` when the sequence has ended.
    @usableFromInline @inline(never)
    nonisolated(nonsending) func nextRecord() async throws(ClientError) -> ConsumerRecord? {
        try begin()
        defer { isReading.store(false, ordering: .releasing) }
        while mayContinue(isSequence: true) {
            if let record = takeRecord() { return record }
            guard try await advance(until: nil) else { return nil }
        }
        return nil
    }

    /// Returns the next non-empty batch, or the rest of a batch that `nextRecord` has started.
    /// Returns `nil` when reading has ended or `timeout` expires.
    ///
    /// - Parameter timeout: `nil` for a sequence, which also ends at a graceful shutdown.
    nonisolated(nonsending)
        func next(within timeout: Duration?) async throws(ClientError) -> ConsumerBatch?
    {
        try begin()
        defer { isReading.store(false, ordering: .releasing) }
        let deadline = timeout.map { ClientLoop<ConsumerCore>.now + $0 }
        while mayContinue(isSequence: timeout == nil) {
            if let batch = current?.batch, given < batch.records.count {
                let first = exchange(&given, with: batch.records.count)
                progress.setProcessed(first, serial: serial)
                return first == 0 ? batch : batch.dropFirst(first)
            }
            guard try await advance(until: deadline) else { return nil }
        }
        return nil
    }

    @inline(__always) private func takeRecord() -> ConsumerRecord? {
        guard given < records?.count ?? 0 else { return nil }
        progress.setProcessed(given, serial: serial)
        given += 1
        return records?[given - 1]
    }

    private func begin() throws(ClientError) {
        guard isReading.exchange(true, ordering: .acquiring) else { return }
        throw .invalidState(
            "another task is reading from this consumer; wait until that task has finished, or "
                + "give each task a consumer of its own")
    }

    /// Returns whether reading continues, and releases any records that must not be handed out.
    private func mayContinue(isSequence: Bool) -> Bool {
        // A cancellation may have interrupted the work on the last record, so it stays unprocessed.
        if Task.isCancelled || runner.isClosed { return false }
        if isSequence, Task.isShuttingDownGracefully {
            progress.setProcessed(given, serial: serial)
            return false
        }
        let changes = progress.changeCount
        if changes != seenChanges {
            seenChanges = changes
            if let whole = chunk?.whole, !mayDeliver(whole) { putBack() }
        }
        return true
    }

    /// Advances to the next non-empty batch. Returns `false` when reading has ended or `deadline`
    /// passes.
    nonisolated(nonsending)
        private func advance(until deadline: ClientInstant?) async throws(ClientError) -> Bool
    {
        finishBatch()
        let began = hooks?.beginPoll()
        while true {
            if try nextOfChunk() {
                if let hooks, let batch = current?.batch { hooks.endPoll(batch, since: began) }
                return true
            }
            let taken = take()
            if let error = taken.error { throw error }
            if let whole = taken.chunk {
                chunk = (whole, ChunkReader(whole, settings))
                continue
            }
            guard await waitForRecords(until: deadline) else { return false }
        }
    }

    nonisolated(nonsending) private func waitForRecords(until deadline: ClientInstant?) async
        -> Bool
    {
        loop.enter { core, now in (core.readerWaits(now), core.hasLeftForStall) }
        defer { loop.enter { core, now in (core.readerStoppedWaiting(now), false) } }
        let waiters = runner.waiters
        guard deadline == nil else { return await waiters.waitReadable(loop, until: deadline) }
        return await withGracefulShutdownHandler {
            await waiters.waitReadable(loop, until: nil)
        } onGracefulShutdown: {
            waiters.interrupt()
        }
    }

    private func take() -> (chunk: FetchedChunk?, error: ClientError?) {
        loop.enterUntimed { core in
            if let error = core.takeError() ?? core.terminalError { return ((nil, error), false) }
            return ((core.takeChunk(), nil), core.hasLeftForStall)
        }
    }

    private func mayDeliver(_ whole: FetchedChunk) -> Bool {
        loop.enterUntimed { core in (core.mayDeliver(whole), false) }
    }

    private func nextOfChunk() throws(ClientError) -> Bool {
        while let (whole, before) = chunk {
            guard mayDeliver(whole) else {
                putBack()
                return false
            }
            var reader = before
            let batch: ConsumerBatch?
            do throws(ClientError) { batch = try reader.next() } catch {
                loop.enterUntimed { core in (core.failPartition(of: whole, error), false) }
                dropChunk(whole)
                throw error
            }
            guard let batch else {
                dropChunk(whole)
                return false
            }
            chunk = (whole, reader)
            hold(batch, before: before)
            if !batch.records.isEmpty { return true }
            finishBatch()
        }
        return false
    }

    private func dropChunk(_ whole: FetchedChunk) {
        chunk = nil
        loop.enterUntimed { core in (core.release(whole), true) }
    }

    /// Returns the records that were not handed out to the state machine.
    private func putBack() {
        guard var rest = chunk?.reader.remainder() else { return }
        if let (batch, before) = current, given < batch.records.count {
            rest = before.remainder(from: batch.offset(after: given))
        }
        finishBatch()
        chunk = nil
        loop.enterUntimed { core in (core.putBack(rest), true) }
    }

    // MARK: Progress

    private func hold(_ batch: ConsumerBatch, before: ChunkReader) {
        serial = (serial + 1) & 0xFFFF_FFFF
        current = (batch, before)
        records = batch.records
        given = 0
        progress.hold(batch, serial: serial)
    }

    /// Marks the records that were handed out as processed, and ends the current batch.
    private func finishBatch() {
        guard let batch = current.take()?.batch else { return }
        let count = exchange(&given, with: 0)
        records = nil
        loop.enterUntimed { core in
            core.consumed(
                batch.partition, generation: batch.generation, to: batch.offset(after: count),
                epoch: batch.leaderEpoch, count: count)
            return ((), false)
        }
        progress.hold(nil, serial: serial)
    }
}
