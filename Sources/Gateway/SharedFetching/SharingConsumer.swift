import KafkaWire
import MartletClient
import Synchronization

/// A consumer that has its records from a `SharedFetch` where it is at the end of a partition, and
/// fetches by itself where it is behind.
///
/// A shared partition is paused, and the consumer's own position in it stands still.
package final class SharingConsumer: Sendable {
    private struct State {
        /// Where shared partitions go on, and whether they are among the ready ones.
        var shared: [TopicPartition: (position: Offset, isReady: Bool)] = [:]
        /// Those that may have records, in the order of their turns.
        var ready: [TopicPartition] = []
        var isSharedFirst = false
        var nextJoin = ContinuousClock.now + joinInterval
        var isClosed = false
    }

    /// How often it looks for partitions that can be shared.
    private static let joinInterval = Duration.seconds(1)

    /// Its positions and its assignment are changed by `move`.
    package let consumer: Consumer
    private let fetch: SharedFetch
    private let state = Mutex(State())

    package init(_ consumer: Consumer, _ fetch: SharedFetch) {
        self.consumer = consumer
        self.fetch = fetch
    }

    /// Has the consumer fetch all by itself from where it has read to, then calls `body`. It is due
    /// when a group changes the assignment, too.
    package func move(
        _ body: (Consumer) throws(ClientError) -> Void = { _ in }
    ) throws(ClientError) {
        try state.withLock { state throws(ClientError) in
            // A wait without an end in sight gets one.
            consumer.interrupt()
            for id in Array(state.shared.keys) { try leave(id, &state) }
            try body(consumer)
        }
    }

    /// Reads these partitions and no others, each from an offset on.
    package func assign(from positions: [TopicPartition: Offset]) throws(ClientError) {
        try move { consumer throws(ClientError) in
            try consumer.assign(Array(positions.keys))
            for (id, offset) in positions { try consumer.seek(id, to: offset) }
        }
    }

    package func close() async {
        state.withLock { state in
            for id in state.shared.keys { fetch.leave(self, id) }
            (state.shared, state.ready, state.isClosed) = ([:], [], true)
        }
        await consumer.close()
    }

    // MARK: Reading

    /// As `Consumer.poll`.
    package func poll(timeout: Duration) async throws(ClientError) -> ConsumerBatch? {
        let end = ContinuousClock.now + timeout
        // By turns, so that neither kind of partition starves the other.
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
            // A shared partition that gets records interrupts it.
            let wait = min(end, nextJoin ?? end) - now
            if let batch = try await consumer.poll(timeout: wait) { return batch }
        }
    }

    private func nextShared() throws(ClientError) -> ConsumerBatch? {
        try state.withLock { state throws(ClientError) in
            while !state.ready.isEmpty {
                let id = state.ready.removeFirst()
                state.shared[id]?.isReady = false
                // The group may have taken it away.
                switch consumer.lag(of: id) == nil ? .gone : fetch.next(for: self, id) {
                case .nothingYet: break
                case .gone: try leave(id, &state)
                case .batch(let batch, let isLast):
                    state.shared[id] = (batch.nextOffset, isReady: !isLast)
                    if !isLast { state.ready.append(id) }
                    if !batch.records.isEmpty { return batch }
                }
            }
            return nil
        }
    }

    /// A shared partition has news.
    func wake(_ id: TopicPartition) {
        state.withLock { state in
            guard state.shared[id]?.isReady == false else { return }
            state.shared[id]?.isReady = true
            state.ready.append(id)
            consumer.interrupt()
        }
    }

    // MARK: Joining and leaving

    /// The partitions that it does not fetch by itself now.
    var shared: Set<TopicPartition> { state.withLock { Set($0.shared.keys) } }

    /// Shares the partitions that are read to their ends; tells when to look again, if any are
    /// left. The consumer must have no batch out: its position would be before that.
    private func join(_ now: ContinuousClock.Instant) throws(ClientError) -> ContinuousClock
        .Instant?
    {
        try state.withLock { state throws(ClientError) in
            let own = consumer.assignment.filter { state.shared[$0] == nil }
            guard !own.isEmpty || state.shared.isEmpty else { return nil }
            guard state.nextJoin <= now else { return state.nextJoin }
            state.nextJoin = now + Self.joinInterval
            for id in own where consumer.lag(of: id) == 0 {
                try whileAssigned { () throws(ClientError) in
                    guard let position = try consumer.position(of: id),
                        try fetch.join(self, id, at: position)
                    else { return }
                    state.shared[id] = (position, isReady: false)
                    try consumer.pause([id])
                }
            }
            return state.nextJoin
        }
    }

    private func leave(_ id: TopicPartition, _ state: inout State) throws(ClientError) {
        guard let (position, _) = state.shared.removeValue(forKey: id) else { return }
        state.ready.removeAll { $0 == id }
        fetch.leave(self, id)
        try whileAssigned { () throws(ClientError) in
            try consumer.seek(id, to: position)
            try consumer.resume([id])
        }
    }

    /// Does something with a partition that the group may take away at any moment.
    private func whileAssigned(_ body: () throws(ClientError) -> Void) throws(ClientError) {
        do { try body() } catch {
            guard case .invalidState = error else { throw error }
        }
    }
}
