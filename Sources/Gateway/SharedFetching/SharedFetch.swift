import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Fetches new records once for all readers of one user who are at the ends of partitions, and
/// keeps the latest for them. It has a consumer for as long as it has readers.
package final class SharedFetch: Sendable {
    /// What there is for a reader.
    enum Found {
        case batch(ConsumerBatch, isLast: Bool)
        case nothingYet
        /// The reader is too far behind, or the partition cannot be read: it has to fetch itself.
        case gone
    }

    /// The end of a partition.
    private struct Tail {
        /// The offset after what has been fetched.
        var end: Offset
        var batches: [ConsumerBatch] = []
        var readers: [ObjectIdentifier: (reader: SharingConsumer, position: Offset)] = [:]
        /// Whether anybody has asked to join since the last sweep.
        var isWanted = true
    }

    private struct State {
        var consumer: Consumer?
        var tails: [TopicPartition: Tail] = [:]
        /// The batches of all tails, the oldest first.
        var kept: [(id: TopicPartition, bytes: Int)] = []
        var keptBytes = 0
    }

    /// How soon it finds out that nobody reads a partition any more.
    private static let sweepInterval = Duration.seconds(5)
    /// Of all tails together.
    static let (mostBytes, mostBatches) = (2 << 20, 1000)

    private let settings: @Sendable () throws(ClientError) -> ConsumerSettings
    private let log: Logger
    private let state = Mutex(State())

    /// - Parameter settings: those of the readers, as far as they decide what can be read.
    package init(
        log: Logger, settings: @escaping @Sendable () throws(ClientError) -> ConsumerSettings
    ) {
        self.settings = settings
        self.log = log
    }

    // MARK: Readers

    /// Has a reader woken whenever a partition has records at `position` or after.
    ///
    /// - Returns: `false` where it is ahead of the reader, or only begins to fetch the partition.
    func join(
        _ reader: SharingConsumer, _ id: TopicPartition, at position: Offset
    ) throws(ClientError) -> Bool {
        try state.withLock { state throws(ClientError) in
            guard let end = state.tails[id]?.end else {
                let consumer = if let known = state.consumer { known } else { try start() }
                state.consumer = consumer
                try consumer.assign(state.tails.keys + [id])
                try consumer.seek(id, to: position)
                state.tails[id] = Tail(end: position)
                return false
            }
            state.tails[id]?.isWanted = true
            guard end <= position else { return false }
            state.tails[id]?.readers[ObjectIdentifier(reader)] = (reader, position)
            return true
        }
    }

    func leave(_ reader: SharingConsumer, _ id: TopicPartition) {
        state.withLock { $0.tails[id]?.readers[ObjectIdentifier(reader)] = nil }
    }

    /// The next batch that a reader has not had.
    func next(for reader: SharingConsumer, _ id: TopicPartition) -> Found {
        state.withLock { state in
            let name = ObjectIdentifier(reader)
            guard let position = state.tails[id]?.readers[name]?.position,
                let batches = state.tails[id]?.batches
            else { return .gone }
            let index = (batches.lastIndex { $0.nextOffset <= position } ?? -1) + 1
            guard index < batches.count else { return .nothingYet }
            let batch = batches[index]
            state.tails[id]?.readers[name]?.position = batch.nextOffset
            let known = batch.records.prefix { $0.offset < position }.count
            return .batch(
                known == 0 ? batch : batch.dropFirst(known), isLast: index == batches.count - 1)
        }
    }

    // MARK: Fetching

    private func start() throws(ClientError) -> Consumer {
        var settings = try settings()
        (settings.group, settings.offsetReset) = (nil, .none)
        (settings.bufferBytes, settings.fetchMaxBytes) = (1 << 20, 1 << 20)
        settings.partitionMaxBytes = 256 << 10
        let consumer = try Consumer(settings, logger: log)
        Task {
            await fetch(with: consumer)
            await consumer.close()
        }
        return consumer
    }

    private func fetch(with consumer: Consumer) async {
        do throws(ClientError) {
            repeat {
                let sweep = ContinuousClock.now + Self.sweepInterval
                while .now < sweep, let batch = try await consumer.poll(timeout: sweep - .now) {
                    for reader in keep(batch) { reader.wake(batch.partition) }
                }
            } while try dropUnused(consumer)
        } catch {
            // Each finds out by itself whether it is concerned.
            log.debug("readers fetch by themselves again: \(error)")
            let tails = state.withLock { state in
                defer { state = State() }
                return state.tails
            }
            for (id, tail) in tails {
                for (reader, _) in tail.readers.values { reader.wake(id) }
            }
        }
    }

    /// Adds a batch to its tail, and makes room for it; tells who waits for it.
    private func keep(_ batch: ConsumerBatch) -> [SharingConsumer] {
        let bytes = batch.records.reduce(0) { $0 + ($1.keySize ?? 0) + ($1.valueSize ?? 0) + 64 }
        return state.withLock { state in
            let id = batch.partition
            guard state.tails[id] != nil else { return [] }
            state.tails[id]?.batches.append(batch)
            state.tails[id]?.end = batch.nextOffset
            state.kept.append((id, bytes))
            state.keptBytes += bytes
            let waiting = state.tails[id]?.readers.values.map(\.reader) ?? []
            while state.kept.count > (state.keptBytes > Self.mostBytes ? 1 : Self.mostBatches) {
                let oldest = state.kept.removeFirst()
                state.keptBytes -= oldest.bytes
                guard var tail = state.tails.removeValue(forKey: oldest.id) else { continue }
                let start = tail.batches.removeFirst().nextOffset
                // They were woken for it, and learn that it is gone when they ask.
                for (name, one) in tail.readers where one.position < start {
                    tail.readers[name] = nil
                }
                state.tails[oldest.id] = tail
            }
            return waiting
        }
    }

    /// Fetches no more what nobody reads; tells whether anything is left.
    private func dropUnused(_ consumer: Consumer) throws(ClientError) -> Bool {
        try state.withLock { state throws(ClientError) in
            let used = state.tails.filter { $1.isWanted || !$1.readers.isEmpty }
            guard !used.isEmpty else {
                state = State()
                return false
            }
            if used.count < state.tails.count { try consumer.assign(Array(used.keys)) }
            state.tails = used
            state.kept.removeAll { used[$0.id] == nil }
            state.keptBytes = state.kept.reduce(0) { $0 + $1.bytes }
            for id in used.keys { state.tails[id]?.isWanted = false }
            return true
        }
    }
}
