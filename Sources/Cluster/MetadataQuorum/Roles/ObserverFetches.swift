import DequeModule
import KafkaWire

/// The delayed fetches of observers, which the leader serves in rounds (ADR 49).
///
/// A round sends all newly committed records to every waiting observer. The first commit after a
/// quiet period starts one immediately. The next round waits in proportion to the number of
/// observers, so that a burst of changes costs a few responses per observer instead of one per
/// change. A large round is spread over time, so that it does not delay voters and heartbeats.
///
/// The pause is longer if most observers are slow to fetch again, so that the rounds do not take
/// the CPU that overloaded brokers need for their other work (ADR 96).
struct ObserverFetches {
    /// A round after which half of its observers have yet to fetch again.
    private struct Round {
        /// The number of waiting fetches that ends the round.
        let awaited: Int
        /// When its last responses are sent.
        var sent: QuorumInstant
        let start: QuorumInstant
        /// The shortest pause, from `start`.
        let pauseMs: Int64
    }

    /// The fetches, in order of deadline.
    private var waiting = Deque<ParkedFetch>()
    /// The high watermark of the last round. An observer below it is served without delay.
    private(set) var released = Offset.zero
    private var nextRound = QuorumInstant.min
    private var round: Round?
    /// The fetches that are due, but wait for the byte rate.
    private var due = Deque<ParkedFetch>()
    /// The bytes that may still be sent in the current period, and the end of that period.
    private var allowance = 0
    private var periodEnd = QuorumInstant.min

    /// Rounds are not delayed for fewer observers than this.
    static let minPacedObservers = 16
    /// The maximum time between rounds while records are being committed, and observers keep up.
    static let maxPauseMs: Int64 = 1000
    /// A pause is at least this multiple of the time in which half of the observers fetched again.
    static let slowdownFactor: Int64 = 4
    /// Slow observers extend a pause to at most this multiple, and to at most `maxSlowPauseMs`,
    /// which is well below the time after which a broker's metadata counts as stalled.
    static let maxSlowdown: Int64 = 6
    static let maxSlowPauseMs: Int64 = 3000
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

    mutating func park(_ fetch: ParkedFetch, now: QuorumInstant) {
        waiting.insert(fetch, at: waiting.partitionPoint { $0.deadline <= fetch.deadline })
        guard let round, waiting.count >= round.awaited else { return }
        let pauseMs = max(round.pauseMs, (now - round.sent) * Self.slowdownFactor)
        nextRound = min(nextRound, round.start + pauseMs)
        self.round = nil
    }

    /// Marks all fetches as due if a round is, or else those that have expired.
    mutating func release(_ highWatermark: Offset?, observers: Int, now: QuorumInstant) {
        if let highWatermark, highWatermark > released, now >= nextRound {
            released = highWatermark
            startPause(observers: observers, now: now)
            due.append(contentsOf: waiting)
            waiting.removeAll(keepingCapacity: true)
        }
        while let first = waiting.first, first.deadline <= now { due.append(waiting.removeFirst()) }
    }

    /// Starts the longest pause, which `park` shortens.
    private mutating func startPause(observers: Int, now: QuorumInstant) {
        let pauseMs =
            observers < Self.minPacedObservers ? 0 : min(Int64(observers / 2), Self.maxPauseMs)
        let awaited = waiting.count / 2
        round = Round(awaited: awaited, sent: now, start: now, pauseMs: pauseMs)
        let longestMs = min(pauseMs * Self.maxSlowdown, Self.maxSlowPauseMs)
        nextRound = now + (awaited > 0 ? longestMs : pauseMs)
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

    mutating func sent(bytes: Int) {
        allowance -= bytes
        // The time that a large round waits for the byte rate is not the observers' delay.
        if allowance <= 0 { round?.sent = periodEnd }
    }

    /// Removes and returns the fetches that satisfy `isTaken`.
    mutating func take(where isTaken: (ParkedFetch) -> Bool) -> [ParkedFetch] {
        let taken = Array(due.filter(isTaken)) + Array(waiting.filter(isTaken))
        due.removeAll(where: isTaken)
        waiting.removeAll(where: isTaken)
        return taken
    }
}
