import ClientCore
import KafkaWire
import Synchronization

/// The reading side of a consumer, used by one task at a time. It takes fetched data from the
/// consumer's state machine, decodes it on the reading task, and reports the position back.
final class ConsumerReader: @unchecked Sendable {
    // Sendable: the properties marked below are accessed only by the reading task, and `isReading`
    // ensures that there is only one.
    private let loop: ClientLoop<ConsumerCore>
    private let waiters: ConsumerWaiters
    private let settings: ConsumerSettings
    private let isReading = Atomic(false)
    // Accessed only by the reading task.
    private var chunk: (whole: FetchedChunk, reader: ChunkReader)?
    /// The records of the current batch; `given` counts those already returned.
    private var records: ConsumerBatch.Records?
    private var given = 0
    private var serial: UInt64 = 0
    private var seenChanges = 0
    private let hooks: ConsumerHooks?

    /// The current batch and its serial number.
    private struct Progress {
        var batch: ConsumerBatch?
        var serial: UInt64 = 0
    }
    private let progress = Mutex(Progress())
    /// The batch's serial number in the high 32 bits, and the index of the first record that may be
    /// unprocessed in the low 32 bits. It is separate from `progress` because it changes with every
    /// record.
    private let place = Atomic<UInt64>(0)
    /// Counts the seeks and assignment changes that may invalidate the current batch.
    private let changes = Atomic(0)
    private let isClosed = Atomic(false)

    init(
        _ loop: ClientLoop<ConsumerCore>, _ waiters: ConsumerWaiters,
        _ settings: ConsumerSettings, _ hooks: ConsumerHooks?
    ) {
        self.hooks = hooks
        self.loop = loop
        self.waiters = waiters
        self.settings = settings
    }

    // MARK: Reading

    /// Returns the next record, or `nil` when reading has ended.
    nonisolated(nonsending) func nextRecord() async throws(ClientError) -> ConsumerRecord? {
        begin()
        defer { isReading.store(false, ordering: .releasing) }
        guard !isClosed.load(ordering: .acquiring) else { return nil }
        dropIfChanged()
        while true {
            if let records, given < records.count {
                let record = records[given]
                place.store(serial << 32 | UInt64(given), ordering: .releasing)
                given += 1
                return record
            }
            guard try await advance(until: nil) else { return nil }
        }
    }

    /// Returns the next non-empty batch, or the rest of a batch that `nextRecord` has started.
    /// Returns `nil` when reading has ended or `timeout` expires.
    nonisolated(nonsending)
        func next(within timeout: Duration?) async throws(ClientError) -> ConsumerBatch?
    {
        begin()
        defer { isReading.store(false, ordering: .releasing) }
        guard !isClosed.load(ordering: .acquiring) else { return nil }
        dropIfChanged()
        let deadline = timeout.map { ClientLoop<ConsumerCore>.now + $0 }
        if given == records?.count ?? 0 {
            guard try await advance(until: deadline) else { return nil }
        }
        guard let batch = progress.withLock({ $0.batch }) else { return nil }
        let first = given
        place.store(serial << 32 | UInt64(first), ordering: .releasing)
        given = batch.records.count
        return first == 0 ? batch : batch.dropFirst(first)
    }

    private func begin() {
        let wasReading = isReading.exchange(true, ordering: .acquiring)
        precondition(!wasReading, "two tasks must not read from one consumer at the same time")
    }

    /// Drops the rest of the current batch after a seek or revocation of its partition.
    private func dropIfChanged() {
        let now = changes.load(ordering: .acquiring)
        guard now != seenChanges else { return }
        seenChanges = now
        guard let batch = progress.withLock({ $0.batch }) else { return }
        let isCurrent = loop.enterUntimed { core in
            (core.isCurrent(batch.partition, generation: batch.generation), false)
        }
        if !isCurrent { (records, given) = (nil, 0) }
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
                if let hooks, let batch = progress.withLock({ $0.batch }) {
                    hooks.endPoll(batch, since: began)
                }
                return true
            }
            let taken = take()
            if let error = taken.error { throw error }
            if let whole = taken.chunk {
                chunk = (whole, ChunkReader(whole, settings))
                continue
            }
            loop.enter { core, now in (core.readerWaits(now), false) }
            let isReadable = await waiters.waitReadable(loop, until: deadline)
            loop.enter { core, now in (core.readerStoppedWaiting(now), false) }
            guard isReadable else { return false }
        }
    }

    private func take() -> (chunk: FetchedChunk?, error: ClientError?) {
        loop.enterUntimed { core in
            if let error = core.takeError() { return ((nil, error), false) }
            return ((core.takeChunk(), nil), false)
        }
    }

    private func nextOfChunk() throws(ClientError) -> Bool {
        while let (whole, before) = chunk {
            var reader = before
            let isCurrent = loop.enterUntimed { core in
                (core.isCurrent(whole.partition, generation: whole.generation), false)
            }
            var batch: ConsumerBatch?
            if isCurrent {
                do throws(ClientError) { batch = try reader.next() } catch {
                    loop.enterUntimed { core in (core.failPartition(of: whole), false) }
                    dropChunk(whole)
                    throw error
                }
            }
            guard let batch else {
                dropChunk(whole)
                return false
            }
            chunk = (whole, reader)
            hold(batch)
            if !batch.records.isEmpty { return true }
            finishBatch()
        }
        return false
    }

    private func dropChunk(_ whole: FetchedChunk) {
        chunk = nil
        loop.enterUntimed { core in (core.release(whole), true) }
    }

    private func hold(_ batch: ConsumerBatch) {
        serial = (serial + 1) & 0xFFFF_FFFF
        (records, given) = (batch.records, 0)
        progress.withLock { $0 = Progress(batch: batch, serial: serial) }
        place.store(serial << 32, ordering: .releasing)
    }

    // MARK: Progress

    /// Marks the current batch as processed.
    private func finishBatch() {
        (records, given) = (nil, 0)
        let batch = progress.withLock { progress in
            defer { progress.batch = nil }
            return progress.batch
        }
        if let batch { emit(batch, batch.nextOffset, count: batch.records.count) }
    }

    private func emit(_ batch: ConsumerBatch, _ offset: Offset, count: Int = 0) {
        loop.enterUntimed { core in
            core.consumed(
                batch.partition, generation: batch.generation, to: offset,
                epoch: batch.leaderEpoch, count: count)
            return ((), false)
        }
    }

    /// Updates the consumer's position to the first record of the current batch that the
    /// application may not have processed yet.
    func reportProgress() {
        let progress = progress.withLock { $0 }
        guard let batch = progress.batch else { return }
        // If the recorded index still belongs to the previous batch, reading of this batch has only
        // just started, so use index 0.
        let place = place.load(ordering: .acquiring)
        let index = place >> 32 == progress.serial ? Int(place & 0xFFFF_FFFF) : 0
        let isEmpty = batch.records.isEmpty
        emit(batch, isEmpty ? batch.nextOffset : batch.records[index].offset)
    }

    /// Reports the final position and stops returning records.
    func close() {
        reportProgress()
        isClosed.store(true, ordering: .releasing)
    }

    /// Records a seek or revocation, which may invalidate the current batch.
    func invalidateBatch() { changes.add(1, ordering: .acquiringAndReleasing) }
}
