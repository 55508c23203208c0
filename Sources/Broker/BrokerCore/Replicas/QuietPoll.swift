import KafkaProtocol
import KafkaWire

/// The rules for a quiet poll: a follower's fetch that waits much longer than
/// `replica.fetch.wait.max.ms`, because none of its partitions has anything to replicate (ADR 48).
///
/// The follower offers the long wait. The leader accepts it only while the whole session is quiet,
/// and shortens it to fit its own timeouts.
enum QuietPoll {
    /// The `rack_id` that marks a follower's `max_wait_ms` as an offer. The field has no other
    /// meaning in a follower's fetch.
    static let marker = "martlet.quiet"
    /// The wait of a fetch whose offer is declined, in ms: the default of
    /// `replica.fetch.wait.max.ms`.
    static let normalWaitMs: Int64 = 500
    /// The longest wait, in ms. It is well below the idle time that allows a session's eviction.
    static let maxWaitMs: Int64 = 60_000
    /// The least part of a timeout that a quiet poll leaves unused, in ms. It exceeds the default
    /// `broker.session.timeout.ms`, so a broker that stalls for so long is fenced in any case.
    static let reserveMs: Int64 = 10_000

    /// Returns the longest wait that leaves a third of `timeoutMs`, and at least `reserveMs`.
    /// Returns `normalWaitMs` if the timeout is too short for a longer one.
    static func waitMs(within timeoutMs: Int64) -> Int64 {
        let timeoutMs = max(0, timeoutMs)
        let waitMs = timeoutMs - max(reserveMs, timeoutMs / 3)
        return min(max(waitMs, normalWaitMs), maxWaitMs)
    }

    /// Returns the monotonic instant, in ns, at which the wall clock next shows a multiple of
    /// `waitMs`. The quiet polls of all leaders then expire together, so leaders and followers
    /// handle many in one wakeup. A wrong clock costs only that saving.
    ///
    /// - Parameter waitMs: must be positive.
    static func deadline(within waitMs: Int64, now: ClockReading) -> Int64 {
        let elapsedMs = (now.wallMs % waitMs + waitMs) % waitMs
        return (now.monotonicMs + waitMs - elapsedMs).saturatingProduct(1_000_000)
    }
}

extension FetchRequest {
    /// Whether a follower's request offers a quiet poll.
    var offersQuietPoll: Bool { rackID == QuietPoll.marker }

    /// Offers the leader to hold the request for up to `waitMs`.
    mutating func offerQuietPoll(waitMs: Int64) {
        rackID = QuietPoll.marker
        maxWaitMs = Int32(clamping: waitMs)
    }
}
