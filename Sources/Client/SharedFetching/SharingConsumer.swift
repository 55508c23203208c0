import KafkaWire
import MartletClient
import Synchronization

/// A consumer that reads from a `SharedFetch` while it is at the end of a partition, and fetches on
/// its own while it lags.
///
/// A shared partition is paused, so the underlying consumer's position does not advance.
package final class SharingConsumer: Sendable {
    private struct State {
        /// The consumed input of each partition that uses the shared fetch, and whether the
        /// partition is queued as possibly having records.
        var shared: [TopicPartition: (read: ConsumedInput, isReady: Bool)] = [:]
        /// The shared partitions that may have records, in round-robin order.
        var ready: [TopicPartition] = []
        var isSharedFirst = false
        var nextJoin = ContinuousClock.now + joinInterval
        var isClosed = false
    }

    /// The interval between checks for partitions that can be shared.
    private static let joinInterval = Duration.seconds(1)

    /// The underlying consumer. Change its positions and assignment only through `move`.
    package let consumer: Consumer
    private let fetch: SharedFetch
    private let state = Mutex(State())

    package init(_ consumer: Consumer, _ fetch: SharedFetch) {
        self.consumer = consumer
        self.fetch = fetch
    }

    /// Stops sharing all partitions, restores the consumer's own positions, then calls `body`. Also
    /// call it when the group changes the assignment.
    package func move(
        _ body: (Consumer) throws(ClientError) -> Void = { _ in }
    ) throws(ClientError) {
        try state.withLock { state throws(ClientError) in
            // Interrupt a pending poll, which could otherwise wait indefinitely.
            consumer.interrupt()
            for id in Array(state.shared.keys) { try leave(id, &state) }
            try body(consumer)
        }
    }

    /// Assigns exactly these partitions and seeks to the given offsets.
    package func assign(from positions: [TopicPartition: Offset]) throws(ClientError) {
        try move { consumer throws(ClientError) in
            try consumer.assign(Array(positions.keys))
            for (id, offset) in positions { try consumer.seek(id, to: offset) }
        }
    }

    package func close() async {
        state.withLock { state in
            for id in state.shared.keys { fetch.leave(self, id) }
            state.shared = [:]
            state.ready = []
            state.isClosed = true
        }
        await consumer.close()
    }

    // MARK: Reading

    /// Polls like `Consumer.poll`.
    package func poll(timeout: Duration) async throws(ClientError) -> ConsumerBatch? {
        let end = ContinuousClock.now + timeout
        // Alternate between trying the shared fetch and this consumer's own fetches first, so that
        // neither starves the other.
        let isSharedFirst = state.withLock { state in
            state.isSharedFirst.toggle()
            return state.isSharedFirst
        }
        if isSharedFirst, let batch = try nextShared() { return batch }
        while true {
            if let batch = try await consumer.poll(timeout: .zero) { return batch }
            if let batch = try nextShared() { return batch }
            let now = ContinuousClock.now
            guard !Task.isCancelled, !state.withLock({ $0.isClosed }) else { return nil }
            let nextJoin = try join(now)
            guard now < end else { return nil }
            // New records in a shared partition interrupt this wait.
            let wait = min(end, nextJoin ?? end) - now
            if let batch = try await consumer.poll(timeout: wait) { return batch }
        }
    }

    private func nextShared() throws(ClientError) -> ConsumerBatch? {
        try state.withLock { state throws(ClientError) in
            while !state.ready.isEmpty {
                let id = state.ready.removeFirst()
                state.shared[id]?.isReady = false
                guard let read = state.shared[id]?.read else { continue }
                switch consumer.owns(read) ? fetch.next(for: self, id) : .gone {
                case .nothingYet: break
                case .gone: try leave(id, &state)
                case .batch(var batch, let isLast):
                    // The batch counts as a delivery of this reader's own consumer.
                    batch.generation = read.generation
                    state.shared[id] = (ConsumedInput(after: batch), isReady: !isLast)
                    if !isLast { state.ready.append(id) }
                    if !batch.records.isEmpty { return batch }
                }
            }
            return nil
        }
    }

    /// Marks a partition of the shared fetch as possibly having new records, and interrupts a
    /// waiting poll.
    func wake(_ id: TopicPartition) {
        state.withLock { state in
            guard state.shared[id]?.isReady == false else { return }
            state.shared[id]?.isReady = true
            state.ready.append(id)
            consumer.interrupt()
        }
    }

    // MARK: Joining and leaving

    /// The partitions that are currently read through the shared fetch.
    var shared: Set<TopicPartition> { state.withLock { Set($0.shared.keys) } }

    /// Starts sharing the partitions that have been read to the end. Returns when to check again,
    /// or nil if all are shared. No batch may be outstanding, or the consumer's position would
    /// precede it.
    private func join(_ now: ContinuousClock.Instant) throws(ClientError) -> ContinuousClock
        .Instant?
    {
        try state.withLock { state throws(ClientError) in
            let own = consumer.assignment.filter { state.shared[$0] == nil }
            guard !own.isEmpty || state.shared.isEmpty else { return nil }
            guard state.nextJoin <= now else { return state.nextJoin }
            state.nextJoin = now + Self.joinInterval
            // Pausing a partition would hide its error, and its lag is outdated then.
            guard consumer.readErrors.allSatisfy(\.isMissingTopic) else { return state.nextJoin }
            for id in own where consumer.lag(of: id) == 0 {
                try whileAssigned { () throws(ClientError) in
                    guard let read = consumer.processed(id),
                        try fetch.join(self, id, at: read.next.offset)
                    else { return }
                    state.shared[id] = (read, isReady: false)
                    try consumer.pause([id])
                }
            }
            return state.nextJoin
        }
    }

    private func leave(_ id: TopicPartition, _ state: inout State) throws(ClientError) {
        guard let (read, _) = state.shared.removeValue(forKey: id) else { return }
        state.ready.removeAll { $0 == id }
        fetch.leave(self, id)
        try whileAssigned { () throws(ClientError) in
            try consumer.seek(after: read)
            try consumer.resume([id])
        }
    }

    /// Runs an operation on a partition, ignoring the error if the group has just revoked it.
    private func whileAssigned(_ body: () throws(ClientError) -> Void) throws(ClientError) {
        do { try body() } catch {
            guard case .invalidState = error else { throw error }
        }
    }
}
