import DequeModule
import KafkaWire

/// The delayed fetches of observers, which the leader serves in rounds (ADR 49).
///
/// A round sends all newly committed records to every waiting observer. The first commit after a
/// quiet period starts one immediately. The next round waits in proportion to the number of
/// observers, so that a burst of changes costs a few responses per observer instead of one per
/// change.
struct ObserverFetches {
    /// The fetches, in order of deadline.
    private var waiting = Deque<ParkedFetch>()
    /// The high watermark of the last round. An observer below it is served without delay.
    private(set) var released = Offset.zero
    private var nextRound = QuorumInstant.min

    /// Rounds are not delayed for fewer observers than this.
    static let minPacedObservers = 16
    /// The maximum time between rounds while records are being committed.
    static let maxPauseMs: Int64 = 1000

    var count: Int { waiting.count }

    /// Returns the time of the next round or expiry.
    func nextDeadline(_ highWatermark: Offset?) -> QuorumInstant {
        guard let first = waiting.first else { return .max }
        return (highWatermark ?? .zero) > released ? min(first.deadline, nextRound) : first.deadline
    }

    mutating func park(_ fetch: ParkedFetch) {
        var (low, high) = (0, waiting.count)
        while low < high {
            let middle = (low + high) / 2
            if waiting[middle].deadline <= fetch.deadline {
                low = middle + 1
            } else {
                high = middle
            }
        }
        waiting.insert(fetch, at: low)
    }

    /// Removes and returns all fetches if a round is due, or else those that have expired.
    mutating func takeDue(
        _ highWatermark: Offset?, observers: Int, now: QuorumInstant
    ) -> [ParkedFetch] {
        if let highWatermark, highWatermark > released, now >= nextRound {
            released = highWatermark
            let pause = observers < Self.minPacedObservers ? 0 : Int64(observers / 2)
            nextRound = now + min(pause, Self.maxPauseMs)
            defer { waiting.removeAll(keepingCapacity: true) }
            return Array(waiting)
        }
        var expired: [ParkedFetch] = []
        while let first = waiting.first, first.deadline <= now {
            expired.append(waiting.removeFirst())
        }
        return expired
    }

    /// Removes and returns the fetches that satisfy `isTaken`.
    mutating func take(where isTaken: (ParkedFetch) -> Bool) -> [ParkedFetch] {
        let taken = Array(waiting.filter(isTaken))
        if !taken.isEmpty { waiting.removeAll(where: isTaken) }
        return taken
    }
}
