import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Fetches new records once for all of a user's readers that are at the end of a partition, and
/// caches the latest batches for them. Its consumer exists only while it has readers.
package final class SharedFetch: Sendable {
    /// The result of reading a partition's next batch from the cache that consumers share.
    enum Found {
        case batch(ConsumerBatch, isLast: Bool)
        case nothingYet
        /// The reader is too far behind, or the partition is unreadable. The reader must fetch on
        /// its own.
        case gone
    }

    /// The most recently fetched batches of a partition, and the consumers that read them.
    private struct Tail {
        /// The offset after the last fetched record.
        var end: Offset
        var batches: [ConsumerBatch] = []
        var readers: [ObjectIdentifier: (reader: SharingConsumer, position: Offset)] = [:]
        /// Whether a reader has tried to share this partition since partitions without readers were
        /// last dropped.
        var isWanted = true
    }

    private struct State {
        var consumer: Consumer?
        var tails: [TopicPartition: Tail] = [:]
        /// The partition and size of each cached batch, oldest first, for eviction.
        var kept: [(id: TopicPartition, bytes: Int)] = []
        var keptBytes = 0
    }

    /// The interval at which partitions without readers are dropped.
    private static let sweepInterval = Duration.seconds(5)
    /// The maximum size in bytes and number of the cached batches of all partitions combined.
    static let mostBytes = 2 << 20
    static let mostBatches = 1000

    private let settings: @Sendable () throws(ClientError) -> ConsumerSettings
    private let log: Logger
    private let state = Mutex(State())

    /// - Parameter settings: the readers' settings that determine which records are visible.
    package init(
        log: Logger, settings: @escaping @Sendable () throws(ClientError) -> ConsumerSettings
    ) {
        self.settings = settings
        self.log = log
    }

    // MARK: Readers

    /// Registers a reader to be woken whenever the partition has records at or after `position`.
    ///
    /// - Returns: `false` if the shared fetch is ahead of the reader or has only just started on
    ///   the partition.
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

    /// Returns the reader's next unread batch.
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
        settings.group = nil
        settings.offsetReset = .none
        settings.bufferBytes = 1 << 20
        settings.fetchMaxBytes = 1 << 20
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
                if let error = consumer.readErrors.first(where: { !$0.isMissingTopic }) {
                    throw error
                }
            } while try dropUnused(consumer)
        } catch {
            // Wake all readers so that they fetch separately. Each then finds out whether the error
            // affects it.
            log.debug("shared fetch failed; its readers now fetch separately: \(error)")
            let tails = state.withLock { state in
                defer { state = State() }
                return state.tails
            }
            for (id, tail) in tails {
                for (reader, _) in tail.readers.values { reader.wake(id) }
            }
        }
    }

    /// Appends a fetched batch to its partition's cache and evicts the oldest batches over the
    /// limits. Returns the readers to wake.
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
                // Unregister the readers that have not read the evicted batch. They were already
                // woken for it, and their next read makes them fetch on their own.
                for (name, one) in tail.readers where one.position < start {
                    tail.readers[name] = nil
                }
                state.tails[oldest.id] = tail
            }
            return waiting
        }
    }

    /// Stops fetching partitions without readers. Returns whether any partition remains.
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
