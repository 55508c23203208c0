import KafkaWire
import LogStorage

/// The delayed requests that wait on a replica.
struct Waiters {
    typealias Wakes = PartitionReplica.Wakes

    /// The requests waiting for the high watermark to reach an offset, sorted by offset.
    private var produces: [(offset: Offset, ticket: WaitTicket)] = []
    /// Consumers' fetches that wait for the high watermark to move.
    var consumers = TicketSet()
    /// Followers' fetches that wait for an append, and the lag check while it does.
    var replicas = TicketSet()
    /// The leader's next check of its followers' lag.
    var lagCheck: WaitTicket?
    /// The readers and replica fetchers of this node that wait for the log to be flushed up to an
    /// offset.
    private var syncs: [(offset: Offset, ticket: WaitTicket, urgency: FlushUrgency)] = []

    /// Whether a consumer waits for records.
    var hasFetches: Bool { !consumers.isEmpty || syncs.contains { $0.urgency == .awaited } }

    /// The highest offset that must be committed or flushed immediately.
    var lastAwaitedOffset: Offset? {
        var last = produces.last?.offset
        for sync in syncs where sync.urgency == .required {
            last = max(sync.offset, last ?? sync.offset)
        }
        return last
    }

    mutating func awaitHighWatermark(_ offset: Offset, _ ticket: WaitTicket) {
        guard let last = produces.last, last.offset > offset else {
            return produces.append((offset, ticket))
        }
        let position = produces.lastIndex { $0.offset <= offset }.map { $0 + 1 } ?? 0
        produces.insert((offset, ticket), at: position)
    }

    mutating func cancelHighWatermark(_ ticket: WaitTicket) {
        produces.removeAll { $0.ticket == ticket }
    }

    mutating func awaitSync(
        _ offset: Offset, _ ticket: WaitTicket, _ urgency: FlushUrgency = .required
    ) {
        syncs.append((offset, ticket, urgency))
    }

    // MARK: Waking

    mutating func takeAll() -> Wakes {
        let wakes = produces.map(\.ticket) + takeFetches() + syncs.map(\.ticket)
        produces.removeAll()
        syncs.removeAll()
        return wakes
    }

    /// Removes and returns all consumer and follower fetches.
    mutating func takeFetches() -> Wakes { takeConsumers() + takeReplicas() }

    mutating func takeConsumers() -> Wakes { consumers.takeAll() }

    mutating func takeReplicas() -> Wakes { replicas.takeAll() }

    /// Removes and returns the lag check.
    mutating func takeLagCheck() -> Wakes {
        guard let ticket = lagCheck else { return [] }
        lagCheck = nil
        replicas.remove(ticket)
        return [ticket]
    }

    /// Removes and returns the waiters that depend on the ISR: the lag check and follower fetches.
    mutating func takeAfterIsrChange() -> Wakes { takeLagCheck() + takeReplicas() }

    /// Removes and returns the requests whose offset the high watermark has reached, and all
    /// consumer fetches.
    mutating func takeSatisfied(_ highWatermark: Offset) -> Wakes {
        let count = produces.firstIndex { $0.offset > highWatermark } ?? produces.count
        guard count > 0 else { return takeConsumers() }
        var wakes: Wakes = []
        wakes.reserveCapacity(count + consumers.count)
        for index in 0..<count { wakes.append(produces[index].ticket) }
        produces.removeFirst(count)
        consumers.moveAll(to: &wakes)
        return wakes
    }

    /// Removes and returns the sync waiters whose offset is at most `flushed`.
    mutating func takeSynced(_ flushed: Offset) -> Wakes {
        guard !syncs.isEmpty else { return [] }
        let wakes = syncs.filter { $0.offset <= flushed }.map(\.ticket)
        syncs.removeAll { $0.offset <= flushed }
        return wakes
    }

    /// Adds the memory of the lists.
    func recordFootprint(in recorder: inout MemoryFootprint.Recorder) {
        recorder.add(produces)
        recorder.add(syncs)
    }
}
