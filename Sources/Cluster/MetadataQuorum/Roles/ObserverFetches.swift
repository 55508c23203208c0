import DequeModule
import KafkaWire

/// The delayed fetches of observers, which the leader serves in rounds (ADR 49).
///
/// A round sends all newly committed records to every waiting observer. The first commit after a
/// quiet period starts one immediately. The next round waits in proportion to the number of
/// observers, so that a burst of changes costs a few responses per observer instead of one per
/// change. A large round is spread over time, so that it does not delay voters and heartbeats.
struct ObserverFetches {
    /// The fetches, in order of deadline.
    private var waiting = Deque<ParkedFetch>()
    /// The high watermark of the last round. An observer below it is served without delay.
    private(set) var released = Offset.zero
    private var nextRound = QuorumInstant.min
    /// The fetches that are due, but wait for the byte rate.
    private var due = Deque<ParkedFetch>()
    /// The bytes that may still be sent in the current period, and the end of that period.
    private var allowance = 0
    private var periodEnd = QuorumInstant.min

    /// Rounds are not delayed for fewer observers than this.
    static let minPacedObservers = 16
    /// The maximum time between rounds while records are being committed.
    static let maxPauseMs: Int64 = 1000
    /// The bytes of records after which the rest of a round waits for the end of a period.
    static let periodBytes = 8 << 20
    static let periodMs: Int64 = 20

    var count: Int { waiting.count + due.count }

    /// Returns the time of the next round or expiry.
    func nextDeadline(_ highWatermark: Offset?) -> QuorumInstant {
        guard due.isEmpty else { return periodEnd }
        guard let first = waiting.first else { return .max }
        return (highWatermark ?? .zero) > released ? min(first.deadline, nextRound) : first.deadline
    }

    mutating func park(_ fetch: ParkedFetch) {
        waiting.insert(fetch, at: waiting.partitionPoint { $0.deadline <= fetch.deadline })
    }

    /// Marks all fetches as due if a round is, or else those that have expired.
    mutating func release(_ highWatermark: Offset?, observers: Int, now: QuorumInstant) {
        if let highWatermark, highWatermark > released, now >= nextRound {
            released = highWatermark
            let pause = observers < Self.minPacedObservers ? 0 : Int64(observers / 2)
            nextRound = now + min(pause, Self.maxPauseMs)
            due.append(contentsOf: waiting)
            waiting.removeAll(keepingCapacity: true)
        }
        while let first = waiting.first, first.deadline <= now { due.append(waiting.removeFirst()) }
    }

    /// Removes and returns a due fetch, unless this period's bytes have been sent. Report the size
    /// of its response with `sent`.
    mutating func takeDue(now: QuorumInstant) -> ParkedFetch? {
        guard !due.isEmpty else { return nil }
        if now >= periodEnd {
            allowance = Self.periodBytes
            periodEnd = now + Self.periodMs
        }
        return allowance > 0 ? due.removeFirst() : nil
    }

    mutating func sent(bytes: Int) { allowance -= bytes }

    /// Removes and returns the fetches that satisfy `isTaken`.
    mutating func take(where isTaken: (ParkedFetch) -> Bool) -> [ParkedFetch] {
        let taken = Array(due.filter(isTaken)) + Array(waiting.filter(isTaken))
        due.removeAll(where: isTaken)
        waiting.removeAll(where: isTaken)
        return taken
    }
}
