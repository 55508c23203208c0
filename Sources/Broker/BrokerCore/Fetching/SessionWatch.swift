import KafkaReplication
import KafkaWire
import PartitionCells

/// Tracks which partitions of a fetch session must be read, so that the cost of fetching from one
/// does not depend on the number of idle ones (ADR 26).
///
/// A partition is either *dirty*, so that the next pass reads it, or *quiet*. A pass leaves it
/// quiet only if the reader is up to date and, if it is a follower, in sync. A quiet partition is
/// registered with its replica or has a wake in flight. It is marked dirty by a request that names
/// it, by a wake, and periodically. New metadata marks all partitions of a consumer, and wakes
/// those of a follower that it changes.
final class SessionWatch {
    let session: FetchSession
    let reader: FetchReader
    /// The change-tracking state of each partition, indexed by its slot in the fetch session.
    private var partitions: [WatchedPartition?] = []
    private var dirty: [WatchedPartition] = []
    /// The number of the view at the last request; `nil` before the first.
    private var viewNumber: Int?
    /// When the last request arrived (monotonic ms).
    fileprivate var lastRequestMs: Int64 = 0
    /// The position of the round-robin sweep that periodically rereads idle partitions, and the
    /// time up to which it has run (monotonic, ns).
    private var cursor = 0
    private var sweptUntil: Int64 = 0
    /// Whether the session has received a Fetch request since the last idle check.
    var isUsed = true
    /// When `isUsed` is next checked (monotonic ms).
    var idleCheckMs: Int64 = 0

    /// Each partition of a follower's fetch session is read at least once in this many ms. This is
    /// only a safeguard, because every change that concerns a follower causes a wake.
    static let followerSweepMs: Int64 = 600_000
    /// Each partition of a consumer's fetch session is read at least once in this many ms, even if
    /// it is idle, so that the consumer learns of a new log start offset.
    static let consumerSweepMs: Int64 = 3000

    init(_ session: FetchSession, _ reader: FetchReader) {
        self.session = session
        self.reader = reader
    }

    // MARK: Change notifications

    /// Whether no partition is marked for reading.
    var isQuiet: Bool { dirty.isEmpty }

    /// Marks for reading the partitions that a new Fetch request names and the idle ones that are
    /// due for their periodic read, or all of a consumer's after a metadata change.
    ///
    /// - Parameter view: a number that changes with each view.
    func requested(
        _ named: [FetchInterest], view: Int, now: Int64, _ delayed: inout DelayedRequests
    ) {
        isUsed = true
        lastRequestMs = now / 1_000_000
        guard let viewNumber, viewNumber == view || reader.isReplica else {
            self.viewNumber = view
            sweptUntil = now
            for place in session.inOrder { markDirty(place, &delayed) }
            return
        }
        for interest in named {
            if let place = session.place(of: interest.key) { markDirty(place, &delayed) }
        }
        sweep(every: reader.isReplica ? Self.followerSweepMs : Self.consumerSweepMs, now: now)
    }

    /// Stops tracking partitions that a request is about to remove from the session, so that later
    /// requests do not count as fetches of them.
    func forget(_ keys: [FetchInterest.Key], _ delayed: inout DelayedRequests) {
        for key in keys {
            guard let slot = session.place(of: key)?.slot, slot < partitions.count else { continue }
            partitions[slot]?.leave(&delayed)
        }
    }

    /// Marks idle partitions for reading in round-robin order, at a rate that covers all of the
    /// session's partitions once per `periodMs`.
    private func sweep(every periodMs: Int64, now: Int64) {
        let eachNs = max(1, periodMs.saturatingProduct(1_000_000) / Int64(max(1, partitions.count)))
        let due = max(0, now - sweptUntil) / eachNs
        sweptUntil += due * eachNs
        for _ in 0..<min(Int(due), partitions.count) {
            cursor = (cursor + 1) % partitions.count
            if let partition = partitions[cursor] { markDirty(partition) }
        }
    }

    func markDirty(_ place: FetchSession.Place, _ delayed: inout DelayedRequests) {
        markDirty(at(place, &delayed))
    }

    fileprivate func markDirty(_ partition: WatchedPartition) {
        guard !partition.isDirty else { return }
        partition.isDirty = true
        dirty.append(partition)
    }

    // MARK: Fetch passes

    /// Returns the partitions that are marked for reading, in serving order, and clears their
    /// marks.
    func takeDirty(_ delayed: inout DelayedRequests) -> [FetchSession.Place] {
        var places: [FetchSession.Place] = []
        places.reserveCapacity(dirty.count)
        for partition in dirty {
            partition.isDirty = false
            if session.has(partition.place) {
                places.append(partition.place)
            } else {
                partition.leave(&delayed)
            }
        }
        dirty.clear()
        places.sort(by: session.isServedBefore)
        return places
    }

    /// Returns the ticket that the partition's replica must wake when it changes, which marks the
    /// partition for reading. The caller must hold no lock.
    func ticket(
        for place: FetchSession.Place, in cell: PartitionCell, _ delayed: inout DelayedRequests
    ) -> WaitTicket {
        let partition = at(place, &delayed)
        if partition.cell !== cell {
            partition.leave(&delayed)
            partition.cell = cell
            delayed.resume(partition, whenWoken: partition.ticket)
        }
        return partition.ticket
    }

    /// Unregisters the session's wake-ups from all of its partitions.
    func end(_ delayed: inout DelayedRequests) {
        for partition in partitions { partition?.leave(&delayed) }
    }

    private func at(_ place: FetchSession.Place, _ delayed: inout DelayedRequests)
        -> WatchedPartition
    {
        while partitions.count <= place.slot { partitions.append(nil) }
        if let known = partitions[place.slot] { return known }
        let partition = WatchedPartition(place, of: self, ticket: delayed.newTicket())
        partitions[place.slot] = partition
        return partition
    }
}

private final class WatchedPartition: Resumable {
    let place: FetchSession.Place
    let ticket: WaitTicket
    /// The tracker that owns this partition. The reference is unowned, which is safe because the
    /// event loop references the partition only until the tracker ends.
    private unowned let watch: SessionWatch
    /// The local replica that wakes `ticket` when it changes; `nil` while no wake-up is registered.
    var cell: PartitionCell?
    var isDirty = false

    init(_ place: FetchSession.Place, of watch: SessionWatch, ticket: WaitTicket) {
        self.place = place
        self.watch = watch
        self.ticket = ticket
    }

    /// Marks the changed partition for reading and queues a wake-up of the session's delayed fetch.
    /// That fetch resumes after all wake-ups delivered with this one, so that one response carries
    /// the records of all those partitions.
    func resume(on loop: BrokerLoop, now: ClockReading) {
        leave(&loop.delayed, wokenAt: now.monotonicMs)
        watch.markDirty(self)
        if let poll = loop.fetchSessions.poll(of: watch.session.id) { loop.wake(poll) }
    }

    /// Unregisters the wake-up, and reports a quiet follower's last fetch to the replica.
    func leave(_ delayed: inout DelayedRequests, wokenAt: Int64? = nil) {
        guard let cell else { return }
        self.cell = nil
        let lastFetch = watch.lastRequestMs
        cell.locked {
            $0.cancelAwaitData(ticket: ticket)
            $0.endQuiet(ticket: ticket, lastFetch: lastFetch, now: wokenAt ?? lastFetch)
        }
        delayed.removeOperation(ticket)
    }
}
